"""Upgrades a static cluster of three under load, member by member, from the previous release to this program, and back."""
import os
import re
import signal
import subprocess
import time

from load import Load
from regent_test import ROOT, Failed
from regent_test.clusters import Cluster
from regent_test.releases import RAISING, last_release
from time_limits import allowed

PATIENCE = 120  # seconds; the machine may be busy
TOO_OLD = re.compile("the data needs Regent|needs command format|but the cluster has format")  # in the older program's log
PAUSE_SECONDS_MAX = 10  # between acknowledged writes

# The errors of writes while a member stops or the leader changes. "no answer" is an error of the connection.
ORDINARY = re.compile("no answer: |etcdserver: (leader changed|no leader|server stopped|request timed out)")


def check_writes(load):
    """Checks that writes failed and paused only as they do when a member stops or the leader changes. Returns the
    longest pause in seconds."""
    with load.lock:
        errors, times = sorted(load.errors), sorted(load.times)
    strange = [error for error in errors if not ORDINARY.match(error)]
    if strange:
        raise Failed(f"writes failed with errors that no leader change explains: {strange[:3]}")
    pause = max(later - earlier for earlier, later in zip(times, times[1:]))
    if pause > allowed(PAUSE_SECONDS_MAX):
        raise Failed(f"writes paused for {pause:.1f} s, longer than {PAUSE_SECONDS_MAX} s")
    return pause


def restart_with(member, program):
    """Stops the member as an operator does, starts the program on its data directory, and waits until the member is in
    sync: a linearizable read waits for all earlier writes."""
    status = member.stop(signal.SIGTERM)
    if status != -signal.SIGTERM:  # like etcd, a member that has stopped in order ends by the signal
        raise Failed(f"{member.name} exits with {status} after SIGTERM: see {member.log}")
    member.program = program
    member.start()
    member.cluster.await_serving([member])
    time.sleep(1)  # under load


def finish_upgrade(cluster, program):
    raises = sum(member.logged().count(RAISING) for member in cluster.members)
    subprocess.run([program, "set", "upgrade=finish", f"--data-dir={cluster.members[0].data}"], check=True, capture_output=True)
    end = time.monotonic() + PATIENCE
    while sum(member.logged().count(RAISING) for member in cluster.members) == raises:
        if time.monotonic() > end:
            raise Failed(f"no leader raises the command format within {PATIENCE} s")
        time.sleep(0.05)
    cluster.await_serving()


def check_refused(victim, older):
    """Starts the older program on the member's data. It must say why it cannot run, and serve no client. Then the member returns
    to its own program."""
    since = len(victim.logged())
    newer, victim.program = victim.program, older
    victim.start()
    end = time.monotonic() + PATIENCE
    while not TOO_OLD.search(victim.logged()[since:]):
        if time.monotonic() > end:
            raise Failed(f"the older program runs on data with a newer command format: see {victim.log}")
        time.sleep(0.05)
    if victim.client(timeout=10).put("older", "value") is not None:
        raise Failed("the older program accepts writes for a cluster with a newer command format")
    victim.stop()
    victim.program = newer
    victim.start()
    victim.cluster.await_serving([victim])


def static_cluster(options):
    """After the second upgrade is finished, the older program is refused: first with the raise only in the log of a killed member,
    and then with the raise in the store."""
    older = last_release()
    with Cluster(older, os.path.join(ROOT, "out/cluster", options.server, "static_cluster")) as cluster:
        with Load(cluster) as load:
            for program in options.binary, older, options.binary:
                for member in cluster.members:
                    restart_with(member, program)
            finish_upgrade(cluster, options.binary)
            for ending in signal.SIGKILL, signal.SIGTERM:
                victim = cluster.followers()[0]
                victim.stop(ending)
                check_refused(victim, older)
        return f"writes paused {check_writes(load):.1f} s at most; {load}"
