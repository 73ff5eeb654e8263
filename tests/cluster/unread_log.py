"""A member goes on when nobody reads its stderr, as when containerd is stopped."""
import contextlib
import json
import os
import re
import shlex
import signal
from pathlib import Path

from heavy_commands import folder_of, metric
from regent_test import Failed
from regent_test.checks import require
from regent_test.clusters import Cluster
from slow_disks import wait

LOGS_EACH_REQUEST = "--warning-unary-request-duration=1ns"
DROPPED = "regent_log_lines_dropped_total"


class Pipe(contextlib.AbstractContextManager):
    """Becomes the stderr of the member's next processes."""

    def __init__(self, member):
        path, launcher = Path(f"{member.data}-stderr"), Path(f"{member.data}-launcher")
        os.mkfifo(path)
        self.descriptor, self.text = os.open(path, os.O_RDWR | os.O_NONBLOCK), ""
        launcher.write_text(f'#!/bin/sh\nexec {shlex.quote(member.program)} "$@" 2>{shlex.quote(str(path))}\n')
        launcher.chmod(0o755)
        member.program = str(launcher)

    def __exit__(self, *unused):
        os.close(self.descriptor)

    def fill(self):
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(self.descriptor, b"\n")

    def read(self):
        """Returns all that has been read so far."""
        with contextlib.suppress(BlockingIOError):
            while True:
                self.text += os.read(self.descriptor, 1 << 16).decode()
        return self.text


def log_until_lines_are_dropped(member):
    client = member.client()
    for _ in range(100):
        for _ in range(100):
            require(client.put("k" * 1000, "value") is not None, f"a put on {member.name} fails: {client.error}")
        if metric(member, DROPPED) > 0:
            return
    raise Failed(f"{member.name} counts no dropped line")


def unread_stderr(options):
    with Cluster(options.binary, folder_of(options, "unread_stderr"), 3) as cluster:
        leader, (victim, other) = cluster.leader(), cluster.followers()
        victim.stop(signal.SIGTERM)
        with Pipe(victim) as pipe:
            victim.start(LOGS_EACH_REQUEST)
            cluster.await_serving()
            pipe.fill()
            leader.stop()
            wait(lambda: other.client(timeout=2).put("after", "the loss") is not None, "a write without the former leader")

            log_until_lines_are_dropped(victim)
            wait(lambda: "log lines, because" in pipe.read(), "the report of the gap")
            reported = sum(map(int, re.findall(r"dropped (\d+) log lines", pipe.text)))
            require(reported == metric(victim, DROPPED), f"the log reports {reported} dropped lines, and the metric {metric(victim, DROPPED)}")

            pipe.fill()
            code = victim.stop(signal.SIGTERM)
            require(code == -signal.SIGTERM, f"with a full pipe, SIGTERM ends the member with {code}")

            pipe.read()
            victim.start()
            cluster.await_serving([victim])
            victim.stop(signal.SIGTERM)
            other.stop(signal.SIGTERM)
            last = [json.loads(log.splitlines()[-1])["msg"] for log in (pipe.read(), other.logged())]
            require(last[0] == last[1], f"a pipe and a file end with different lines: {last}")
    return f"{reported} lines dropped"
