"""RK-53: kills or terminates the server at every 10 ms of its start and of its stop."""
import os
import shutil
import signal
import subprocess
import time

from harness import Loss, Writers, crash_node, highest_revision, start_server, stop_server, verify
from regent_test import Failed, processes

STEP_SECONDS = 0.010
END_SECONDS = 30


class Cycle:
    """One data directory with many starts and stops. Its records contain all acknowledged writes."""

    def __init__(self, folder, binary):
        self.folder = folder
        self.server = crash_node(binary, os.path.join(folder, "data"), os.path.join(folder, "server.log"))
        self.records = []

    def launch(self):
        """Starts the process without waiting until it is ready."""
        self.server.start()

    def signal_after(self, seconds, number, where):
        """Signals the process after a delay and checks how it ends, in bounded time. `where` describes its phase."""
        time.sleep(seconds)
        process = self.server.process
        try:
            code = processes.end(process, number, END_SECONDS)
        except subprocess.TimeoutExpired:
            raise Loss(f"{signal.Signals(number).name} {seconds * 1000:.0f} ms into the {where}: alive after "
                       f"{END_SECONDS} s; {self.server.log_tail()}") from None
        finally:
            if process.poll() is None:
                self.server.kill()
        if code not in (-signal.SIGTERM, -signal.SIGKILL):
            raise Loss(f"{signal.Signals(number).name} {seconds * 1000:.0f} ms into the {where}: ended with {code}; "
                       f"{self.server.log_tail()}")

    def come_up(self, write):
        """Starts the server completely and checks all acknowledged writes; may write more. The server keeps running."""
        start_server(self.server)
        for record in self.records[-3:]:
            verify(self.server.endpoint, record, 0)
        if not write:
            return
        before = max((highest_revision(record) for record in self.records), default=0)
        record = os.path.join(self.folder, f"record-{len(self.records)}.txt")
        writers = Writers(self.server.endpoint, record, f"w{len(self.records)}", count=8)
        writers.wait_for(20)
        writers.process.send_signal(signal.SIGTERM)
        writers.process.communicate()
        verify(self.server.endpoint, record, before)
        self.records.append(record)


def moments(count, longest_seconds):
    """Delays in steps of 10 ms up to the longest one, repeated until there are `count`."""
    steps = int(longest_seconds / STEP_SECONDS) + 1
    return [(number % steps) * STEP_SECONDS for number in range(count)]


def measure(folder, binary):
    """Measures the current duration of a start and of a stop."""
    cycle = Cycle(folder, binary)
    began = time.monotonic()
    cycle.come_up(write=False)
    start = time.monotonic() - began
    began = time.monotonic()
    cycle.signal_after(0, signal.SIGTERM, "measured run")
    return start, time.monotonic() - began


def start_stop(folder, options):
    """New directories and directories with data; SIGKILL and SIGTERM; during the start and during the stop."""
    os.makedirs(os.path.join(folder, "measured"))
    start_seconds, stop_seconds = measure(os.path.join(folder, "measured"), options.server)
    counted = {"fresh": 0, "with data": 0, "start": 0, "stop": 0, "SIGKILL": 0, "SIGTERM": 0}
    old = Cycle(folder, options.server)
    try:
        old.come_up(write=True)
        old.signal_after(0, signal.SIGKILL, "first run")
        for number, seconds in enumerate(moments(options.stops, start_seconds + 2 * STEP_SECONDS)):
            name = signal.SIGTERM if number % 2 else signal.SIGKILL
            # Two of three rounds use the directory with data.
            fresh = number % 3 == 2
            cycle = old
            if fresh:
                place = os.path.join(folder, "fresh")
                shutil.rmtree(place, ignore_errors=True)
                os.makedirs(place)
                cycle = Cycle(place, options.server)
            cycle.launch()
            cycle.signal_after(seconds, name, "start")
            count(counted, fresh, "start", name)
            cycle.come_up(write=fresh or number % 10 == 0)
            # Start a regular stop, and send the signal in the middle of it.
            cycle.server.process.send_signal(signal.SIGTERM)
            cycle.signal_after(seconds % max(stop_seconds, STEP_SECONDS), name, "stop")
            count(counted, fresh, "stop", name)
            if fresh:
                cycle.come_up(write=False)
                cycle.signal_after(0, signal.SIGKILL, "last run")
        for record in old.records:
            old.come_up(write=False)
            verify(old.server.endpoint, record, 0)
            old.signal_after(0, signal.SIGTERM, "last run")
    finally:
        stop_server(old.server)
    if min(counted.values()) == 0:
        raise Failed(f"some combination never occurred: {counted}")
    return (f"{options.stops} times, a start takes {start_seconds * 1000:.0f} ms, a stop {stop_seconds * 1000:.0f} ms: "
            + ", ".join(f"{value} {name}" for name, value in counted.items()))


def count(counted, fresh, phase, number):
    counted["fresh" if fresh else "with data"] += 1
    counted[phase] += 1
    counted[signal.Signals(number).name] += 1


def start_stop_canary(folder, options):
    """The checks must detect a server that ignores SIGTERM, and one that has lost its data directory."""
    deaf = os.path.join(folder, "deaf")
    with open(deaf, "w") as script:
        script.write("#!/bin/sh\ntrap '' TERM\n: >\"$0.ready\"\nwhile true; do sleep 1; done\n")
    os.chmod(deaf, 0o755)
    found = 0
    global END_SECONDS
    patient, END_SECONDS = END_SECONDS, 2
    try:
        cycle = Cycle(folder, deaf)
        cycle.launch()
        while not os.path.exists(deaf + ".ready") and cycle.server.process.poll() is None:
            time.sleep(0.01)
        cycle.signal_after(0, signal.SIGTERM, "start")
    except Loss:
        found += 1
    finally:
        END_SECONDS = patient
    forgetful = Cycle(folder, options.server)
    try:
        forgetful.come_up(write=True)
        forgetful.signal_after(0, signal.SIGKILL, "run")
        shutil.rmtree(os.path.join(folder, "data"))
        forgetful.come_up(write=False)
    except Loss:
        found += 1
    finally:
        stop_server(forgetful.server)
    if found != 2:
        raise Failed(f"{found} of 2 planted faults found")
    return "2 planted faults found"
