"""Shared by all cases of the crash suite: the server process, the crash client, the check of acknowledged writes."""
import json
import os
import re
import signal
import subprocess
import time
from pathlib import Path

from regent_test import ROOT, Failed, processes
from regent_test.nodes import Node


class Loss(Failed):
    """The server lost, changed or refused acknowledged data. A canary must provoke exactly this failure."""


def tool(name):
    """The path of a binary of this suite. TOOLS names a folder that is searched first."""
    folders = [os.environ.get("TOOLS", ""), os.path.join(ROOT, "build/release/tests/crash")]
    for folder in folders:
        path = os.path.join(folder, name)
        if folder and os.path.exists(path):
            return path
    raise Failed(f"{name} is not built")


def crash_node(binary, data, log, wrapper=(), flags=()):
    """A single member, with its data and its log at these paths."""
    node = Node(binary, os.path.dirname(data), "crash", flags, healing=False, wrapper=wrapper)
    node.data, node.log = data, Path(log)
    return node


def start_server(server, seconds=60):
    """Waits until the crash client is served, and returns the revision."""
    server.start()
    ready = subprocess.Popen([tool("crash_client"), "ready", "--endpoint", server.endpoint, "--seconds", str(seconds)],
                             stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, start_new_session=True)
    while ready.poll() is None and server.running():
        time.sleep(0.01)
    if not server.running():  # nobody to wait for
        ready.kill()
    output, _ = ready.communicate()
    if ready.returncode != 0:
        raise Failed(f"the server did not start; the end of {server.log}:\n{server.log_tail()}")
    return int(output)


def stop_server(server):
    processes.stop(server.process, signal.SIGTERM, 20)


def error_lines(server):
    """Log lines of level error and above since the last start."""
    found = []
    with open(server.log, errors="replace") as log:
        log.seek(server.log_start)
        for line in log:
            try:
                level = json.loads(line).get("level", "")
            except (ValueError, AttributeError):
                level = "fatal" if re.match(r"(F\d{4}|terminate called|panic:|==\d+==ERROR)", line) else ""
            if level in ("error", "dpanic", "panic", "fatal"):
                found.append(line.strip())
    return found


def client(verb, endpoint, *arguments):
    return subprocess.run([tool("crash_client"), verb, "--endpoint", endpoint, *arguments], capture_output=True,
                          text=True, check=False)


class Writers:
    """The crash client with many writers, which run until the server is gone."""

    def __init__(self, endpoint, record, prefix, count=64):
        self.record = record
        open(record, "w").close()
        self.process = subprocess.Popen(
            [tool("crash_client"), "write", "--endpoint", endpoint, "--record", record, "--prefix", prefix,
             "--writers", str(count), "--seconds", "120"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            start_new_session=True)

    def acknowledged(self):
        with open(self.record, "rb") as file:
            return file.read().count(b"\n")

    def wait_for(self, count, seconds=60):
        end = time.monotonic() + seconds
        while self.acknowledged() < count:
            if self.process.poll() is not None:
                raise Failed(f"the writers ended early: {self.process.stdout.read()}")
            if time.monotonic() > end:
                self.process.kill()
                raise Failed(f"only {self.acknowledged()} writes acknowledged in {seconds} s")
            time.sleep(0.01)

    def finish(self):
        try:
            output, _ = self.process.communicate(timeout=60)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise Failed("the writers did not end when the server was gone") from None
        return output.strip()


def highest_revision(record):
    highest = 0
    with open(record) as file:
        for line in file:
            if line.endswith("\n"):  # a signal may end the writers in the middle of the last line
                highest = max(highest, int(line.rsplit(" ", 1)[1]))
    return highest


def verify(endpoint, record, after_revision):
    """Checks that every acknowledged write of the record is there. Returns the last line of the client's output."""
    result = client("verify", endpoint, "--record", record, "--after-revision", str(after_revision))
    lines = result.stdout.strip().split("\n")
    if result.returncode != 0:
        kind = Loss if result.returncode == 1 and "PROBLEM" in result.stdout else Failed
        raise kind("\n".join(lines[-12:]) + result.stderr)
    return lines[-1]
