"""Row 24: the latency of clients on all three members while each sync of one member is slow."""
import contextlib
import functools
import time

from metrics import at_most, failed_requests, lower, path
from regent_test import Failed, processes
from rows import Group, Row
from servers import RunningCluster
from session import Program, Session
from sizes import Sizes
from slow_syncs import SlowSyncs

RATE = 200  # of puts, and of linearizable reads, on each member
LEAD_IN_SECONDS = 2
GRACE_SECONDS = 10
WARMUP_SECONDS = 0.5


def start_clients(session: Session, seconds: float) -> list[Program]:
    """One program for each member and kind of request, so that each has its own p99."""
    return [session.start("bench_loader", ["--workload", workload, "--keys", 1000, "--rate", RATE, "--clients", 4000, "--connections", 4,
                                           "--seconds", seconds, "--warmup", WARMUP_SECONDS], urgent=True, members=[member])
            for member in session.server.members for workload in ("put", "range")]


def restart_with_slow_syncs(cluster: RunningCluster, leads: bool) -> SlowSyncs:
    """Restarts a follower, and makes it the leader if it `leads`."""
    victim = cluster.members[cluster.members.index(cluster.leader()) - 1]
    victim.stop("SIGTERM")
    syncs = SlowSyncs(victim.launch)
    victim.wait_until_ready()
    if leads:
        cluster.move_leader(victim)
    if (cluster.leader() is victim) != leads:
        raise Failed("the leader has changed before the disk became slow")
    return syncs


def measure(session: Session, leads: bool, delay_seconds: float) -> dict:
    """The usual latency is measured before the restart, because the filter adds a little to each sync. The measured period
    covers at least one whole sync. A failed request counts with 15 s."""
    usual = [clients.result() for clients in start_clients(session, session.sizes.seconds)]
    for result in usual:
        session.refuse_errors(result)
    with contextlib.ExitStack() as stack:
        syncs = restart_with_slow_syncs(session.server, leads)
        stack.callback(syncs.heal)
        for clients in start_clients(session, LEAD_IN_SECONDS + GRACE_SECONDS - 2 * WARMUP_SECONDS):
            stack.callback(processes.kill, clients.process)
        time.sleep(LEAD_IN_SECONDS)
        syncs.slow_down(delay_seconds)
        time.sleep(GRACE_SECONDS - WARMUP_SECONDS)
        slow = [clients.result() for clients in start_clients(session, max(session.sizes.seconds, delay_seconds))]
    if not syncs.delayed:
        raise Failed("no sync was delayed")
    usual_us, slow_us = ([result["latency_us"]["p99"] for result in results] for results in (usual, slow))
    return {"p99_ms": max(slow_us) / 1000, "slow_to_usual": max(slow_us) / max(usual_us), "usual_p99s_us": usual_us,
            "slow_p99s_us": slow_us, "delayed_syncs": syncs.delayed} | session.count_failures(slow)


def groups(sizes: Sizes) -> list[Group]:
    def group(name: str, leads: bool, delay_seconds: float) -> Group:
        title = f"3 members: each sync of {'the leader' if leads else 'a follower'} takes {delay_seconds:g} s"
        metrics = [lower("worst p99", "ms", None, None, path("p99_ms")), at_most("p99 / usual", 3, None, path("slow_to_usual")),
                   failed_requests()]
        seconds = 8 + sizes.seconds + LEAD_IN_SECONDS + GRACE_SECONDS + max(sizes.seconds, delay_seconds)
        return Group([Row(name, title, metrics, functools.partial(measure, leads=leads, delay_seconds=delay_seconds))],
                     seconds, members=3, with_peer_tls=True)
    return [group("24a", True, 0.2), group("24b", False, 0.2), group("24c", True, 8), group("24d", False, 8)]
