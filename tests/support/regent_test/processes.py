"""Starts and ends processes. A process is a subprocess.Popen, or None if it was never started."""
import signal
import subprocess

from regent_test import programs


def start(command, log_path, *, env=None, own_session=True):
    """Appends the output to the log. `env` replaces all variables except the options of the sanitizers. A process in its own
    session gets no signals from the terminal."""
    env = None if env is None else programs.environment(**env)
    with open(log_path, "ab") as log:
        return subprocess.Popen(command, stdout=log, stderr=log, env=env, start_new_session=own_session)


def running(process):
    return process is not None and process.poll() is None


def end(process, how, patience):
    """Sends the signal and returns the exit code. Raises subprocess.TimeoutExpired if the process goes on."""
    if process is None:
        return None
    process.send_signal(how)
    return process.wait(patience)


def kill(process):
    end(process, signal.SIGKILL, None)


def stop(process, how, patience):
    """Sends the signal, and kills the process if it goes on."""
    try:
        end(process, how, patience)
    except subprocess.TimeoutExpired:
        kill(process)
