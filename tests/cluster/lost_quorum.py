"""Voters that stop at the same time, and clusters that are recovered after most of their voters are gone for good."""
import concurrent.futures
import fcntl
import os
import signal
import threading
import time

from healing import BETWEEN
from load import Load
from operators import DONE, NOT_DONE, await_ready, await_status, expect_refusal, leader_name, spread, status, voters, without_quorum
from regent_test import Failed
from regent_test.clients import Client
from time_limits import allowed

STOP_PAUSE_SECONDS_MAX = 1  # of writes, while two of three voters stop
ALL_STOP_SECONDS_MAX = 12  # until the last one has ended, when all members stop; two voters alone wait for 15 s
RECOVERED_SECONDS_MAX = 60
REVISIONS_SKIPPED = 1_000_000_000


def stop_together(members):
    """Sends SIGTERM to all members at once. Returns how long the last one took to end."""
    begun = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(len(members)) as pool:
        list(pool.map(lambda member: member.stop(signal.SIGTERM), members))
    return time.monotonic() - begun


def two_voters_stop(cluster, options):
    """Two of three voters get SIGTERM at the same time while a standby is ready, without and with the leader. At the end,
    all members get it."""
    spread(cluster, "abcd")
    said = []
    for leads in (False, True) if options.tier == "full" else (True,):
        seen = await_ready(cluster)
        leader = leader_name(seen)
        followers = sorted(voters(seen) - {leader})
        names = [leader, followers[0]] if leads else followers
        victims = [member for member in cluster.members if member.name in names]
        with Load(cluster, BETWEEN) as load:
            time.sleep(1)
            moment = time.monotonic()
            took = stop_together(victims)
            load.await_write_after(time.monotonic(), patience=5)
            pause = load.gap_around(moment, seconds=took + 1)
        if pause > allowed(STOP_PAUSE_SECONDS_MAX):
            raise Failed(f"{' and '.join(names)} stop, the leader is {leader}, and writes pause for {pause:.2f} s")
        said.append(f"{'with' if leads else 'without'} the leader: writes paused {pause:.2f} s, the second voter stopped after {took:.1f} s")
        for victim in victims:
            victim.start()
        cluster.await_serving(victims)
    took = stop_together(cluster.members)
    if took > allowed(ALL_STOP_SECONDS_MAX):
        raise Failed(f"all members stop, and the last one ends after {took:.1f} s")
    return "; ".join(said) + f"; all members stopped within {took:.1f} s"


def await_recovered(member, begun):
    """Returns the seconds until the member accepts a write."""
    while time.monotonic() < begun + RECOVERED_SECONDS_MAX:
        client = Client(member.host, member.client_port, timeout=1)
        if client.put("recovered", "value") is not None:
            return time.monotonic() - begun
        time.sleep(0.1)
    raise Failed(f"{member.name} accepts no write {RECOVERED_SECONDS_MAX} s after regent recover: see {member.log}")


def recover(cluster, options):
    """Two of three members are gone for good. The third one continues with all acknowledged writes that it has, under new
    revisions."""
    survivor, *lost = cluster.members
    client = survivor.client()
    for number in range(50):
        if client.put(f"key{number:02}", "value") is None:
            raise Failed(f"no write: {client.error}")
    revision = client.get("key00")[2]
    expect_refusal("The cluster has its quorum", survivor, "recover", "--yes")
    for member in lost:
        member.stop()
    await_status(survivor, without_quorum, "a lost quorum", 20)
    process = survivor.process.pid
    code, said = survivor.run("recover")
    if code != NOT_DONE or "regent recover --yes" not in said or "No response: m2 and m3" not in said:
        raise Failed(f"regent recover exits with {code}: {said}")
    begun = time.monotonic()
    code, said = survivor.run("recover", "--yes")
    if code != DONE:
        raise Failed(f"regent recover --yes exits with {code}: {said}")
    took = await_recovered(survivor, begun)
    if not survivor.running() or survivor.process.pid != process:
        raise Failed("the process must replace itself, because supervisors do not restart every process that ends")
    client = survivor.client()
    if len(client.keys("key")) != 50:
        raise Failed("acknowledged writes are lost")
    if (jumped := client.get("key00")[2]) <= revision + REVISIONS_SKIPPED:
        raise Failed("the revisions do not jump")
    old = client.post("/v3/kv/range", {"key": "a2V5MDA=", "revision": revision})
    if old is not None or "compacted" not in client.error:
        raise Failed(f"a read of a revision from before the recovery: {old} {client.error}")
    if [member["name"] for member in status(survivor)["members"]] != [survivor.name]:
        raise Failed(f"the lost members are still listed:\n{survivor.run('status')[1]}")
    for _ in range(2):
        survivor.stop()
        survivor.start()
        cluster.await_serving([survivor])
    if survivor.client().get("recovered")[2] != jumped:
        raise Failed("a restart repeats the recovery")
    return f"writes {took:.1f} s after regent recover --yes"


def unfinished_recovery(cluster, options):
    """`regent recover` is interrupted, and then the lost members start again. The request must not split the cluster later."""
    survivor, *lost = cluster.members
    for member in lost:
        member.stop()
    await_status(survivor, without_quorum, "a lost quorum", 20)
    with open(f"{survivor.data}/member/lock", "rb") as lock:
        interruption = threading.Thread(target=fcntl.flock, args=(lock, fcntl.LOCK_EX), daemon=True)
        interruption.start()  # gets the lock when the process replaces itself, and keeps the new one waiting
        # The command waits until the server serves again.
        threading.Thread(target=survivor.run, args=("recover", "--yes"), daemon=True).start()
        interruption.join(20)
        survivor.stop()
    if interruption.is_alive() or not os.path.exists(f"{survivor.data}/member/recover"):
        raise Failed("the recovery was not interrupted")
    for member in lost:
        member.start()
    cluster.await_serving(lost)
    if lost[0].client().put("color", "green") is None:
        raise Failed("the other members accept no write")
    survivor.start()
    cluster.await_serving([survivor])
    found = survivor.client().get("color")
    if found is None or found[0] != "green" or len(status(survivor)["members"]) != 3:
        raise Failed(f"the member has split off: {found}\n{survivor.run('status')[1]}")
    return "the member took part again"


def recover_small_side(cluster, options):
    """An operator recovers the member that is cut off from the majority. When the network heals, the majority keeps its
    data, even if both of its members restart at the same time."""
    small, *majority = cluster.members
    for member in majority:
        cluster.network.separate(small.name, member.name)
    client = majority[0].client(timeout=20)
    for number in range(20):
        # The first write can fail because the leader was cut off.
        if client.put(f"after{number:02}", "value") is None and client.put(f"after{number:02}", "value") is None:
            raise Failed(f"the majority does not accept a write: {client.error}")
    await_status(small, without_quorum, "a lost quorum", 20)
    small.regent("recover", "--yes")
    await_recovered(small, time.monotonic())
    cluster.network.heal()
    for member in majority:
        member.stop()
    majority[0].start()
    majority[0].await_log("it keeps the data and stays out")  # the small side refuses it
    time.sleep(5)  # alone, it has no leader, and must not end
    if not majority[0].running():
        raise Failed(f"{majority[0].name} has ended: see {majority[0].log}")
    majority[1].start()
    cluster.await_serving(majority)
    found = majority[0].client().keys("after")
    if found is None or len(found) != 20:
        raise Failed(f"acknowledged writes are lost: {found}")
    terms = [member.client().status()["raftTerm"] for member in majority]
    small.stop()
    small.start()  # until it has applied its log, its store lists the others as members
    cluster.await_serving([small])
    time.sleep(3)
    if not all(member.running() for member in majority) or terms != [member.client().status()["raftTerm"] for member in majority]:
        raise Failed("a restart of the recovered member disturbs the others")
    return "the majority kept its writes"
