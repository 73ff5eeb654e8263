"""Membership changes with etcdctl, as kubeadm makes them and as operators replace a member with a broken disk."""
import json
import signal
import subprocess
import time

from load import Load
from regent_test import Failed, programs
from regent_test.nodes import EXISTING

PROMOTE_PATIENCE = 60
NOT_IN_SYNC = "etcdserver: can only promote a learner member which is in sync with leader"


class Refused(Failed):
    """etcdctl returned an error, which is the message."""


def etcdctl(members, *words):
    endpoints = ",".join(member.client_url for member in members)
    done = subprocess.run([programs.tool("etcdctl"), "--endpoints=" + endpoints, *words],
                          capture_output=True, text=True, timeout=60, check=False)
    if done.returncode != 0:
        raise Refused(f"etcdctl {' '.join(words)}: {done.stderr.strip()}")
    return done.stdout


def member_list(members):
    return json.loads(etcdctl(members, "member", "list", "-w", "json"))["members"]


def id_of(members, name):
    """A member publishes its name when it begins to serve, so the name may appear a moment later."""
    end = time.monotonic() + 20
    while time.monotonic() < end:
        for member in member_list(members):
            if member.get("name") == name:
                return format(member["ID"], "x")
        time.sleep(0.1)
    raise Failed(f"no member is listed as {name}")


def expect_error(text, members, *words):
    try:
        etcdctl(members, *words)
    except Refused as refused:
        if text not in str(refused):
            raise Failed(f"expected \"{text}\", got: {refused}") from None
        return
    raise Failed(f"etcdctl {' '.join(words)} succeeds; expected the error \"{text}\"")


def settled(action):
    """Runs `action`, and retries while the cluster refuses it because a member has been connected for less than five
    seconds."""
    end = time.monotonic() + 30
    while True:
        try:
            return action()
        except Refused as refused:
            if "unhealthy cluster" not in str(refused) or time.monotonic() > end:
                raise
            time.sleep(0.5)


def other_second():
    """Waits for the next second. etcd derives the ID of an added member from its URLs and the current second, so two
    additions within one second would get the same ID."""
    time.sleep(1.1)


def promote(members, identifier):
    """Promotes a learner like kubeadm: retries every 500 ms until the learner is in sync; any other error is final.
    Returns the number of refusals."""
    end, refusals = time.monotonic() + PROMOTE_PATIENCE, 0
    while True:
        try:
            etcdctl(members, "member", "promote", identifier)
            return refusals
        except Refused as refused:
            if NOT_IN_SYNC not in str(refused) or time.monotonic() > end:
                raise
            refusals += 1
            time.sleep(0.5)


def join_as_learner(cluster, joiner):
    """Adds a member with the requests of "kubeadm join --control-plane". Returns how often the promotion was refused.
    """
    before = list(cluster.members)
    other_second()
    settled(lambda: etcdctl(before, "member", "add", joiner.name, "--learner", "--peer-urls=" + joiner.peer_url))
    other_second()
    expect_error("etcdserver: Peer URLs already exists", before, "member", "add", joiner.name, "--learner", "--peer-urls=" + joiner.peer_url)
    listed = member_list(before)
    added = next(member for member in listed if member.get("isLearner"))
    if added["peerURLs"] != [joiner.peer_url] or added.get("name"):
        raise Failed(f"the added member is listed as {added}")
    identifier = format(added["ID"], "x")
    expect_error(NOT_IN_SYNC, before, "member", "promote", identifier)  # the member has not been started yet
    cluster.members.append(joiner)
    joiner.start(EXISTING, "--initial-cluster=" + ",".join(f"{member.get('name') or joiner.name}={member['peerURLs'][0]}" for member in listed))
    refusals = 1 + promote(before, identifier)
    cluster.await_serving([joiner])
    id_of(cluster.members, joiner.name)  # waits until it is listed with its name and its URLs
    expect_error("etcdserver: can only promote a learner member", before, "member", "promote", identifier)
    if any(member.get("isLearner") for member in member_list(cluster.members)):
        raise Failed("the promoted member is listed as a learner")
    etcdctl(cluster.members, "endpoint", "health")
    return refusals


def remove(members, leaver):
    """Removes a member with the request of "kubeadm reset"."""
    identifier = id_of(members, leaver.name)
    settled(lambda: etcdctl(members, "member", "remove", identifier))


def shrink_like_kubeadm(cluster, leave):
    """Lets two of three members leave, the leader first."""
    third = cluster.members[2]
    if cluster.leader() is not third:
        etcdctl([cluster.leader()], "move-leader", id_of(cluster.members, third.name))
    for leaver in (third, cluster.members[1]):
        rest = [member for member in cluster.members if member is not leaver]
        identifier = id_of(rest, leaver.name)
        leave(rest, leaver)
        cluster.members.remove(leaver)
        leaver.stop(signal.SIGTERM)
        cluster.await_serving()
        expect_error("etcdserver: member not found", rest, "member", "remove", identifier)
        etcdctl(rest, "endpoint", "health")


def kubeadm_sequence(cluster, options, at_three=lambda: None, join=join_as_learner, leave=remove):
    """Grows a cluster from one member to three and shrinks it again, like two "kubeadm join" followed by "kubeadm
    reset" of the leader and another member. Calls `at_three` in between."""
    refusals = 0
    with Load(cluster) as load:
        time.sleep(0.5)
        for number in (2, 3):
            refusals += join(cluster, cluster.make_member(number))
        expect_error("etcdserver: member not found", cluster.members, "member", "remove", "1234567890abcdef")
        at_three()
        shrink_like_kubeadm(cluster, leave)
        load.await_write_after(time.monotonic())
    return f"{refusals} promotions refused until in sync; {load}"


def replaced_member(cluster, options):
    """Replaces a member whose data is lost: removes it, adds it again and starts it with
    --initial-cluster-state=existing. First as a voter, then as a learner."""
    with Load(cluster) as load:
        for learner in (False, True):
            victim = cluster.followers()[0]
            victim.stop()
            victim.wipe()
            rest = [member for member in cluster.members if member is not victim]
            identifier = id_of(rest, victim.name)
            settled(lambda: etcdctl(rest, "member", "remove", identifier))
            if learner:
                cluster.members.remove(victim)
                join_as_learner(cluster, victim)
            else:
                other_second()
                settled(lambda: etcdctl(rest, "member", "add", victim.name, "--peer-urls=" + victim.peer_url))
                victim.start(EXISTING)
                cluster.await_serving([victim])
    return str(load)
