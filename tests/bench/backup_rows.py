"""Row 22: puts while a client saves snapshots."""
import os
import subprocess
import tempfile
import threading
import time

from metrics import at_most, higher, latency, path
from regent_test import Failed, programs
from rows import Group, Row
from sizes import MIB, size_text

VALUE_BYTES = 10 * 1024
PUTS_PER_SECOND = 500


class Saves(threading.Thread):
    """Saves one snapshot after the other, in memory and with the lowest priority, until it is told to stop."""

    def __init__(self, endpoint):
        super().__init__()
        self.endpoint, self.stopping = endpoint, False
        self.bytes, self.seconds, self.complaint = 0, 0.0, None
        self.start()

    def run(self):
        with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
            file = os.path.join(folder, "snapshot.db")
            while not self.stopping and self.complaint is None:
                begun = time.monotonic()
                saved = subprocess.run(["nice", "-n", "19", programs.tool("etcdctl"), f"--endpoints={self.endpoint}",
                                        "snapshot", "save", file], capture_output=True, text=True, check=False)
                if saved.returncode != 0:
                    self.complaint = saved.stderr.strip()
                    return
                self.seconds += time.monotonic() - begun
                self.bytes += os.path.getsize(file)

    def stop(self):
        self.stopping = True
        self.join()
        if self.complaint is not None:
            raise Failed(f"etcdctl snapshot save: {self.complaint}")


def prepare(session):
    session.fill(session.sizes.snapshot_bytes // VALUE_BYTES, VALUE_BYTES)
    session.settle(session.sizes.settle_seconds)  # the disk still discards the data of the previous run


def beside_saves(session):
    puts = ["--workload", "put", "--keys", session.sizes.keys // 10, "--value-bytes", 512, "--clients", 16, "--connections", 4,
            "--rate", PUTS_PER_SECOND] + session.duration()
    without = session.load(puts, urgent=True)
    saves = Saves(session.server.endpoint)
    try:
        beside = session.load(puts, urgent=True)
    finally:
        saves.stop()
    beside["saved_per_second"] = saves.bytes / saves.seconds
    beside["beside_to_without"] = beside["latency_us"]["p99"] / max(1, without["latency_us"]["p99"])
    beside["errors"] += without["errors"]
    return beside


def groups(sizes):
    return [Group([Row("22", f"{PUTS_PER_SECOND} puts/s while a snapshot of {size_text(sizes.snapshot_bytes)} is saved",
                       [latency("p99"), at_most("p99 beside it / without", 2, 1.5, path("beside_to_without")),
                        higher("saved", "MB/s", None, None, lambda result: result["saved_per_second"] / MIB)], beside_saves)],
                  2 * (sizes.seconds + sizes.warmup + 1) + sizes.snapshot_bytes / (50 * MIB) + sizes.settle_seconds, prepare)]
