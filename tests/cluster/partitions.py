"""Cuts network links under load, in one direction or in both."""
import concurrent.futures
import time

from load import Load
from regent_test import Failed
from time_limits import allowed

ELECTED_SECONDS_MAX = 5
# Errors of etcd without a quorum. Which one a client gets depends on what the member knew at the moment, and on whether
# its gateway timed out first.
WITHOUT_QUORUM = {"etcdserver: request timed out", "context deadline exceeded", "etcdserver: no leader", "etcdserver: leader changed",
                  "etcdserver: request timed out, possibly due to previous leader failure",
                  "etcdserver: request timed out, possibly due to connection lost"}


def expect_refused(client, call, what):
    """Checks that the call fails with an error of WITHOUT_QUORUM. Returns a description with the error and the time."""
    begun = time.monotonic()
    answer = call()
    seconds = time.monotonic() - begun
    if answer is not None:
        raise Failed(f"{what} without a quorum is answered: {answer}")
    if client.error not in WITHOUT_QUORUM:
        raise Failed(f"{what} without a quorum fails with \"{client.error}\" after {seconds:.1f} s")
    return f"{what}: \"{client.error}\" after {seconds:.1f} s"


def partitioned(cluster, directions):
    """Cuts the leader off. The others must elect a new leader within seconds, the old leader must not serve stale
    reads, and after the network is healed it must follow the new one."""
    network = cluster.network
    with Load(cluster) as load:
        time.sleep(1)
        old = cluster.leader()
        others = [member for member in cluster.members if member is not old]
        moment = time.monotonic()
        for other in others:
            if "from" in directions:
                network.cut(old.name, other.name)
            if "to" in directions:
                network.cut(other.name, old.name)
        new = cluster.leader(among=others, patience=allowed(ELECTED_SECONDS_MAX + 5))
        elected = time.monotonic() - moment
        if elected > allowed(ELECTED_SECONDS_MAX):
            raise Failed(f"{new.name} became the leader only {elected:.1f} s after the partition")
        if new.client().put("partition", "seen by the majority") is None:
            raise Failed("the new leader does not accept a write")
        reader, writer = old.client(timeout=20), old.client(timeout=20)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            refusals = [pool.submit(expect_refused, reader, lambda: reader.get("partition"), "a range through the old leader"),
                        pool.submit(expect_refused, writer, lambda: writer.put("partition", "lost"), "a put through the old leader")]
        said = [refusal.result() for refusal in refusals]
        time.sleep(3)  # meanwhile the load keeps sending requests to the old leader
        network.heal()
        cluster.await_serving([old], patience=allowed(15))
        gap = load.gap_around(moment)
    found = old.client().get("partition")
    if found is None or found[0] != "seen by the majority":
        raise Failed(f"after the partition the old leader answers {found}")
    return f"a leader after {elected:.1f} s, writes paused {gap:.1f} s; {'; '.join(said)}; {load}"


def leader_cut_off(cluster, options):
    return partitioned(cluster, {"from", "to"})


def leader_that_cannot_send(cluster, options):
    return partitioned(cluster, {"from"})


def leader_that_cannot_receive(cluster, options):
    return partitioned(cluster, {"to"})


def without_a_follower(cluster, others):
    """Cuts a follower off and reconnects it. Its return must not depose the leader, because a member that cannot win an
    election must not raise the term."""
    with Load(cluster) as load:
        time.sleep(1)
        leader = cluster.leader()
        before = leader.client().status()
        follower = cluster.followers()[0]
        for other in others(leader, follower):
            cluster.network.separate(follower.name, other.name)
        time.sleep(5)
        client = follower.client(timeout=20)
        said = expect_refused(client, lambda: client.get("register/0"), "a range through the follower")
        moment = time.monotonic()
        cluster.network.heal()
        cluster.await_serving([follower], patience=allowed(15))
        back = time.monotonic() - moment
        time.sleep(2)
        after = leader.client().status()
    if after is None or (after["leader"], after["raftTerm"]) != (before["leader"], before["raftTerm"]):
        raise Failed(f"the follower's return changed the leader: {before} and then {after}")
    return f"serves again after {back:.1f} s; {said}; {load}"


def follower_cut_off(cluster, options):
    return without_a_follower(cluster, lambda leader, follower: [member for member in cluster.members if member is not follower])


def follower_cut_off_from_the_leader(cluster, options):
    """The third member still reaches both others and must keep its leader."""
    return without_a_follower(cluster, lambda leader, follower: [leader])
