"""A program that a test talks to, on a terminal or through pipes."""
import contextlib
import os
import re
import select
import subprocess
import time

from regent_test import Failed, processes
from regent_test.checks import PATIENCE_SECONDS


class Dialog(contextlib.AbstractContextManager):
    """Without `stdin`, the program gets a controlling terminal. The end of a `with` block kills it."""

    def __init__(self, command, stdin=None, **options):
        self.said, self.mark = "", 0
        command = ["env", "--default-signal", *command]
        if stdin is None:
            own, other = os.openpty()
            self.process = subprocess.Popen(["setsid", "--ctty", *command], stdin=other, stdout=other, stderr=other, **options)
            os.close(other)
            self.input = self.output = os.fdopen(own, "r+b", buffering=0)
        else:
            self.process = subprocess.Popen(command, stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0, **options)
            self.input, self.output = self.process.stdin, self.process.stdout

    def __exit__(self, *unused):
        processes.kill(self.process)
        self.output.close()

    def type(self, text):
        self.mark = len(self.said)
        self.input.write(text.encode())

    def expect(self, pattern):
        """Waits for a match in the output since the last input."""
        end = time.monotonic() + PATIENCE_SECONDS
        while not (match := re.search(pattern, self.said[self.mark:])):
            more = b""
            with contextlib.suppress(OSError):  # the end of a terminal
                if time.monotonic() < end and select.select([self.output], [], [], PATIENCE_SECONDS)[0]:
                    more = self.output.read(65536)
            if not more:
                raise Failed(f"waited in vain for {pattern!r} after:\n{self.said[-6000:]}")
            self.said += more.decode(errors="replace").replace("\r", "")
        return match
