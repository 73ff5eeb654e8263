"""Watches all keys through one machine. Every revision has an event, so a missed event shows as a gap."""
import concurrent.futures
import json
import re
import subprocess
import tempfile
import threading
import zlib

from regent_test import processes, programs
from regent_test.checks import require
from regent_test.clients import plain

RESUMABLE = re.compile(r"watch was canceled \(etcdserver: no leader\)|^Error: .*(deadline exceeded|connect)", re.M)  # or no server at first


class Watcher:
    """Runs until the `with` block ends. etcd's client resumes the watch when the server restarts. When the server cancels it
    for lack of a leader, this class resumes it at the next revision."""

    def __init__(self, machine, first, endpoint=None, flags=()):
        self.endpoint, self.flags = endpoint or "unix://" + machine.client_socket, flags
        self.machine, self.first, self.stopping, self.process = machine, first, threading.Event(), None
        self.events = []  # the revision, the key, and a checksum of the event

    def __enter__(self):
        self.pool = concurrent.futures.ThreadPoolExecutor(1)
        self.reader = self.pool.submit(self.follow)
        return self

    def __exit__(self, *unused):
        self.stopping.set()
        while concurrent.futures.wait([self.reader], timeout=0.1).not_done:
            processes.kill(self.process)
        self.pool.shutdown()

    def follow(self):
        while not self.stopping.is_set():
            said = self.read(self.events[-1][0] + 1 if self.events else self.first)
            require(RESUMABLE.search(said), f"the watch on {self.machine.name} has ended: {said[-500:]}")
            self.stopping.wait(1)

    def read(self, revision):
        """Returns the errors of etcdctl when it ends."""
        command = [programs.tool("etcdctl"), "--endpoints=" + self.endpoint, "--write-out=json", *self.flags,
                   "watch", "", "--prefix", f"--rev={revision}"]
        with tempfile.TemporaryFile("w+") as errors:
            with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=errors) as self.process:
                for line in self.process.stdout:
                    self.events += [(event["kv"]["mod_revision"], plain(event["kv"]["key"]), zlib.crc32(json.dumps(event).encode()))
                                    for event in json.loads(line)["Events"] or []]
            errors.seek(0)
            return errors.read()

    def has_reached(self, revision):
        if self.reader.done():
            self.reader.result()
        return bool(self.events) and self.events[-1][0] >= revision

    def until(self, revision):
        return [event for event in self.events if event[0] <= revision]


def check_events(streams, revisions, load):
    """Checks that all watches have the same events, each once and in order, and among them all acknowledged writes.
    `streams` has the events by the name of the machine."""
    first = next(iter(streams.values()))
    for name, events in streams.items():
        found = [revision for revision, _, _ in events]
        missed = set(revisions) - set(found)
        require(not missed, f"the watch on {name} has missed the revisions {sorted(missed)[:5]}")
        require(found == sorted(found) and len(set(events)) == len(events), f"the watch on {name} repeats or reorders events")
        require(events == first, f"the watch on {name} has other events than the first one: {sorted(set(events) ^ set(first))[:4]}")
    lost = load.acknowledged - {key for _, key, _ in first}
    lost |= {(op.revision, op.key) for op in load.history if op.kind == "put" and op.revision} - {event[:2] for event in first}
    require(not lost, f"the watches have no event for the acknowledged writes {list(lost)[:3]}")
