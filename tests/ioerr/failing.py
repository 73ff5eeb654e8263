"""Lets one disk call fail under the real server. The process may end, but no acknowledged write may be lost."""
import os
import re
import shutil
import signal
import subprocess
import time

import full_disk
from harness import Loss, Writers, crash_node, start_server, stop_server, tool, verify
from regent_test import Failed

WRITERS, WRITES = 8, 60
SECONDS_TO_END = 40


class Run:
    """Starts a new node in which call `number` below `below` fails as `how`, writes, and stops the node."""

    def __init__(self, binary, folder, below, number, how, until_sync=False):
        self.binary, self.folder, self.below, self.number, self.how = binary, folder, below, number, how
        self.until_sync = until_sync  # write until the call has failed, and if it is a sync, until the process has ended
        self.report = os.path.join(folder, "calls.txt")
        self.record = os.path.join(folder, "record.txt")
        self.log = os.path.join(folder, "server.log")
        self.started = self.ended_by_itself = self.stopped_before_fault = False
        self.exit_code = self.server = None

    def __str__(self):
        return f"call {self.number} below {self.below} as {self.how}"

    def go(self):
        shutil.rmtree(self.folder, ignore_errors=True)
        os.makedirs(self.folder)
        open(self.record, "w").close()
        library = os.path.join(os.path.dirname(os.path.dirname(tool("crash_client"))), "ioerr/libfailcall.so")
        # Use the same addresses for all starts, because the member id depends on them.
        self.server = server = crash_node(self.binary, os.path.join(self.folder, "data"), self.log)
        server.wrapper = ["env", f"LD_PRELOAD={library}", f"FAIL_BELOW={self.below}", f"FAIL_NTH={self.number}",
                              f"FAIL_AS={self.how}", f"FAIL_REPORT={self.report}"]
        try:
            try:
                start_server(server, seconds=30)
                self.started = True
            except Failed:
                if server.process.poll() is None:
                    raise Loss(f"{self}: the start hangs; {server.log_tail()}") from None
            if self.started:
                self.write(server)
            self.end(server)
        finally:
            if server.process is not None and server.process.poll() is None:
                server.kill()
        return self

    def write(self, server):
        writers = Writers(server.endpoint, self.record, "w", count=WRITERS)
        try:
            writers.wait_for(WRITES, seconds=40 if self.how == "EIO" else 10)
            if self.until_sync:
                self.await_fault(server)
        except Failed:
            if server.process.poll() is None and writers.acknowledged() == 0:
                writers.process.kill()
                # The disk was full for one call. As in etcd, the alarm remains until it is disarmed.
                if self.how in ("ENOSPC", "SHORT") and full_disk.disarm(server) > 0:
                    return self.write(server)
                raise Loss(f"{self}: alive, and no write is acknowledged; {server.log_tail()}") from None
        self.stopped_before_fault = self.injected() is None
        server.process.send_signal(signal.SIGTERM)
        writers.finish()

    def await_fault(self, server):
        """The control may have made many more calls than WRITES need, because its writers were stopped late."""
        end = time.monotonic() + 30
        while server.process.poll() is None and time.monotonic() < end:
            fault = self.injected()
            if fault is not None and (self.how == "LIE" or fault[0] != "sync"):
                break
            time.sleep(0.01)

    def end(self, server):
        try:
            self.exit_code = server.process.wait(SECONDS_TO_END)
        except subprocess.TimeoutExpired:
            raise Loss(f"{self}: does not end; {server.log_tail()}") from None
        self.ended_by_itself = self.exit_code != -signal.SIGTERM

    def calls(self):
        if not os.path.exists(self.report):
            return []
        with open(self.report) as file:
            return file.read().splitlines()

    def injected(self):
        """The kind and the path of the failed call; None if the call number was never reached."""
        for line in self.calls():
            match = re.match(r"injected \d+ (\w+) (.*)", line)
            if match:
                return match.group(1), match.group(2)
        return None

    def acknowledged(self):
        with open(self.record, "rb") as file:
            return file.read().count(b"\n")

    def check(self):
        """Checks the exit code, a clean restart, and all acknowledged writes. Returns the outcome for the counters."""
        fault = self.injected()
        if fault is None:
            return "not reached"
        kind, path = fault
        if kind == "sync" and self.how != "LIE":
            # The last flush of a stop may find the disk full. The store is then closed, and the log keeps its entries.
            is_last_flush = self.stopped_before_fault and self.how != "EIO" and "/member/store-" in path
            if not is_last_flush and (not self.ended_by_itself or self.exit_code == 0):
                raise Loss(f"{self}: the sync of {path} failed and the process went on (exit {self.exit_code})")
            self.check_never_again(path)
        if self.ended_by_itself and self.exit_code == 0:
            raise Loss(f"{self}: {kind} of {path} failed and the process ended with 0")
        server = self.server
        server.wrapper = []
        try:
            try:
                start_server(server)
            except Failed as failure:
                raise Loss(f"{self}: no start afterwards: {failure}") from None
            if self.acknowledged() > 0:
                verify(server.endpoint, self.record, 0)
        finally:
            stop_server(server)
        return "ended" if self.ended_by_itself else "went on"

    def check_never_again(self, path):
        """After the failed sync, no further sync of that file may follow."""
        seen = False
        for line in self.calls():
            if line.startswith("injected "):
                seen = True
            elif seen and line.split(" ", 2)[1:] == ["sync", path]:
                raise Loss(f"{self}: the sync of {path} was repeated")


def count_calls(binary, folder, below):
    """Runs without a fault and returns the kinds of all counted calls."""
    run = Run(binary, folder, below, 0, "EIO").go()
    if run.exit_code != -signal.SIGTERM or run.acknowledged() < WRITES:
        raise Failed(f"the control run failed: exit {run.exit_code}, {run.acknowledged()} acknowledged")
    return [line.split(" ", 2)[1] for line in run.calls()]
