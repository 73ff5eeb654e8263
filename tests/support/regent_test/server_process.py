"""The process of a server: Regent, etcd, kine or an S3 server."""
import os
import signal
import subprocess
import time
from pathlib import Path

from regent_test import Failed, processes
from regent_test.checks import PATIENCE_SECONDS


class ServerProcess:
    """A subclass knows the command line, and when its server is ready. All starts append to the same log. `process` is the
    subprocess.Popen of the last start, or None. The end of a `with` block kills it."""

    def __init__(self, name, log):
        self.name, self.log, self.process = name, log, None
        self.log_start = 0  # the offset in the log at which the last start has begun

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.kill()

    def spawn(self, command, *, namespace=None, env=None):
        """Does not wait. `namespace` names a network namespace; `env` is that of processes.start."""
        inside = ["ip", "netns", "exec", namespace] if namespace else []
        self.log_start = os.path.getsize(self.log) if os.path.exists(self.log) else 0
        self.process = processes.start([*inside, *command], self.log, env=env)

    def running(self):
        return processes.running(self.process)

    def require_running(self):
        if not self.running():
            raise Failed(f"{self.name} has ended with {self.process and self.process.returncode}: see {self.log}")

    def await_ready(self, is_ready, patience=PATIENCE_SECONDS, pause=0.05):
        """Polls `is_ready`, for which an OSError counts as false. The server must not end meanwhile."""
        end, error = time.monotonic() + patience, ""
        while self.running() and time.monotonic() < end:
            try:
                if is_ready():
                    return
            except OSError as refused:
                error = f" ({refused})"
            time.sleep(pause)
        why = f"it is not ready after {patience} s{error}" if self.running() else f"it has ended with {self.process.returncode}"
        raise Failed(f"{self.name} does not serve: {why}. The end of {self.log}:\n{self.log_tail()}")

    def await_log(self, words, patience=60):
        """Waits until the server has logged these words. It must not end before."""
        end = time.monotonic() + patience
        while True:
            running = self.running()
            if words in self.logged():
                return
            if not running or time.monotonic() > end:
                raise Failed(f"{self.name} {'logs nothing with' if running else 'has ended without'} \"{words}\": see {self.log}")
            time.sleep(0.1)

    def logged(self):
        return Path(self.log).read_text(encoding="utf-8", errors="replace")

    def log_tail(self):
        return "".join(self.logged().splitlines(keepends=True)[-15:])

    def stop(self, how=signal.SIGKILL, patience=PATIENCE_SECONDS):
        """Sends the signal and returns the exit code. Fails if the server goes on."""
        try:
            return processes.end(self.process, how, patience)
        except subprocess.TimeoutExpired:
            raise Failed(f"{self.name} did not end within {patience} s of {signal.Signals(how).name}") from None

    def kill(self):
        processes.kill(self.process)
