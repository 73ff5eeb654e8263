"""Conditions that a scenario requires or waits for, and the commands that it runs."""
import subprocess
import time

from regent_test import Failed

PATIENCE_SECONDS = 120  # only ends a test that hangs


def require(holds, what):
    if not holds:
        raise Failed(str(what))


def until(holds, what, pause=0.1, patience=PATIENCE_SECONDS):
    """Returns the first true result of `holds`."""
    end = time.monotonic() + patience
    while not (result := holds()):
        if time.monotonic() > end:
            raise Failed(f"waited in vain for {what}")
        time.sleep(pause)
    return result


def execute(*command, **how):
    """Returns the exit code and what the command printed. `how` has further arguments of subprocess.run."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=2 * PATIENCE_SECONDS, check=False, **how)
    return done.returncode, done.stdout


def succeeded(result):
    """Takes the result of `execute`, and returns what the command printed."""
    require(result[0] == 0, f"a command exits with {result[0]}: {result[1]}")
    return result[1]


def refused(result, *words):
    code, said = result
    require(code == 1 and all(word in said for word in words), f"a command must fail with {words}; it exits with {code}: {said}")
    return said


def output_of(*command, **how):
    """Runs a command that must succeed, and returns its standard output. `how` has further arguments of subprocess.run."""
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False, **how)
    require(done.returncode == 0, f"{' '.join(map(str, command))[-300:]} exits with {done.returncode}:\n{(done.stdout + done.stderr)[-3000:]}")
    return done.stdout
