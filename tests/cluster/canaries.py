"""Checks the tools that the scenarios rely on, by planting errors that they must detect."""
import os
import subprocess
import sys
import time
from unittest import mock

import history
from healing import changes_within, judge
from load import Load
from network import Network
from operators import Watch
from partitions import expect_refused
from regent_test import Failed
from time_limits import HANG_SECONDS, SWITCH, allowed
from upgrade import check_writes


def must_fail(check, words):
    try:
        check()
    except Failed as failure:
        if words in str(failure):
            return
        raise Failed(f"a planted error must be reported with \"{words}\": {failure}") from None
    raise Failed(f"a planted error was not detected: {words}")


def history_check(options):
    """Checks the linearizability checker on constructed histories, without servers."""
    wrong = history.checks_itself()
    if wrong:
        raise Failed("; ".join(wrong))
    return f"{len(history.PLANTED)} planted violations detected"


def pause_check(options):
    """Checks the measurement of pauses on constructed writes, without servers."""
    moment = time.monotonic() - 100

    def gap(*ends, took=0.1):
        load = Load(mock.Mock(members=[]))
        for end in ends:
            load.record_write(moment + end - took, moment + end)
        load.stopping.set()
        return round(load.gap_around(moment, seconds=5))

    for ends, expected in {(-20, -1, 3, 4, 6, 30): 4, (-1, 1, 2, 42): 40, (7, 8): 7}.items():
        if gap(*ends) != expected:
            raise Failed(f"writes at {ends} s pause for {expected} s, not {gap(*ends)} s")
    must_fail(gap, "have not resumed")
    must_fail(lambda: gap(-2, -1), "have not resumed")
    must_fail(lambda: gap(-1, 1, 2), "have not resumed")
    must_fail(lambda: gap(-1, 6, took=7), "have not resumed")
    return "3 pauses measured, 4 planted errors detected"


def load_check(cluster, options):
    """Checks that a lost write, a stale read, an unexpected quorum, a strange error and a long pause are detected, and
    that a load does not pass without reads, with a broken client, or without members."""
    with Load(cluster) as load:
        load.await_served()
    load.check()
    load.acknowledged.add("load/lost")
    must_fail(load.check, "1 acknowledged writes are not seen")
    load.acknowledged.remove("load/lost")
    now = time.monotonic()
    load.history.append(history.Operation("range", load.registers[0], None, now, now, 1))
    must_fail(load.check, "not linearizable")
    client = cluster.members[0].client(timeout=HANG_SECONDS)
    must_fail(lambda: expect_refused(client, lambda: client.put("key", "value"), "a put"), "is answered")
    load.errors.add("regent: the request needs command format 2")
    must_fail(lambda: check_writes(load), "no leader change explains")
    load.errors.clear()
    load.times.append(now + 2 * HANG_SECONDS)
    must_fail(lambda: check_writes(load), "writes paused")
    with mock.patch.object(load, "history", [operation for operation in load.history if operation.kind == "put"]):
        must_fail(load.check, "not both written and read")

    def with_broken_client():
        with Load(cluster) as broken:
            broken.clients.append(broken.pool.submit(int, "planted"))
    must_fail(with_broken_client, "a client has ended with ValueError")

    def without_members():
        with Load(cluster) as abandoned:
            abandoned.await_served()
            for member in cluster.members:
                member.stop()
            abandoned.stopping.set()  # saves the wait for the deadline
    must_fail(without_members, "have not resumed")
    must_fail(load.check, "no member runs")
    return "9 planted errors detected"


def limits_check(options):
    """Checks that measurements above a limit and frequent changes of the voters are detected."""
    limits = {"median": 2, "p99": 4}
    with mock.patch.dict(os.environ, {SWITCH: "1"}):
        judge("", ("pauses", [1, 1, 1, 2, 2, 3, 4], limits))
        must_fail(lambda: judge("", ("pauses", [1, 3, 3], limits)), "the limit is 2 s (median)")
        must_fail(lambda: judge("", ("pauses", [1, 1, 1, 5], limits)), "the limit is 4 s (p99)")
    with mock.patch.dict(os.environ, {SWITCH: ""}):
        judge("", ("pauses", [5], limits))
        must_fail(lambda: judge("", ("pauses", [HANG_SECONDS + 1], limits)), "the limit is")
    changes = [{"at": f"2026-01-01T00:{minute:02}:00Z"} for minute in (40, 31, 30, 29, 22, 21, 20, 5)]
    found = changes_within({"changes": changes}, 600)
    if found != 4:
        raise Failed(f"at most 4 of these changes are within 10 minutes, not {found}: {changes}")
    return "3 planted errors detected"


def watch_check(cluster, options):
    """Checks that Watch detects the loss of a voter that nobody replaces."""
    def watch(until, seconds):
        end = time.monotonic() + allowed(seconds)
        with Watch(cluster) as watching:
            while not until(watching) and time.monotonic() < end:
                time.sleep(0.1)
    watch(lambda watching: watching.readings >= 10, 8)  # there are none until the members are ready
    cluster.members[0].stop()
    must_fail(lambda: watch(lambda watching: watching.worse, 5), "do not show a highly available cluster. m")
    return "1 planted error detected"


RECEIVE = """
import socket
with socket.socket(type=socket.SOCK_DGRAM) as here:
    here.bind(("0.0.0.0", 9))
    print("bound", flush=True)
    input()  # wait until the datagram has been sent
    here.settimeout(0.2)
    try:
        print(here.recv(9).decode())
    except TimeoutError:
        print("nothing")
"""


def reaches(cables, sender, receiver):
    inside = ["ip", "netns", "exec"]
    with subprocess.Popen([*inside, receiver, sys.executable, "-c", RECEIVE], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as waiting:
        waiting.stdout.readline()
        send = f"import socket; socket.socket(type=socket.SOCK_DGRAM).sendto(b'hello', ('{cables.address(receiver)}', 9))"
        subprocess.run([*inside, sender, sys.executable, "-c", send], check=True)
        return waiting.communicate("sent\n")[0].strip() == "hello"


def cables_check(options):
    """Checks that a cut affects one direction of one pair of members, and that heal() removes it."""
    with Network(["m1", "m2", "m3"]) as cables:
        pairs = [("m1", "m2"), ("m2", "m1"), ("m1", "m3")]
        for expected, change in [([True, True, True], lambda: None), ([False, True, True], lambda: cables.cut("m1", "m2")),
                                 ([True, True, True], cables.heal), ([False, False, True], lambda: cables.separate("m1", "m2"))]:
            change()
            found = [reaches(cables, *pair) for pair in pairs]
            if found != expected:
                raise Failed(f"connectivity of {pairs} is {found}, expected {expected}")
    return "4 states of the network"
