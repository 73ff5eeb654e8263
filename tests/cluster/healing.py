"""Voters are lost, and the cluster replaces them with standbys by itself."""
import datetime
import math
import statistics
import time

from failover import Probe
from load import Load
from membership import etcdctl, settled
from operators import await_ready, await_status, leader_name, spread, standbys, status, voters
from regent_test import Failed
from regent_test.nodes import EXISTING
from time_limits import allowed, enforced

BETWEEN = 0.04  # seconds between two requests of a client, so that the load does not occupy the machine
HEALED_SECONDS = {"median": 12, "p99": 15}  # from the kill of a voter until the cluster is highly available again
PAUSE_SECONDS = {"median": 0.15, "p99": 1.2}
ZONE_HEALED_SECONDS = {"p99": 20}
ZONE_PAUSE_SECONDS = {"p99": 3}
ROUNDS = {"ci": 1, "full": 30}
ROUNDS_FOR_A_MEDIAN = 5


def judge(load, *measured):
    """Describes measurements, and checks them against their limits. Each one has a name, the seconds and the limits."""
    lines, broken = [""], False
    for what, seconds, limits in measured:
        ordered = sorted(seconds)
        found = {"median": statistics.median(ordered), "p99": ordered[math.ceil(len(ordered) * 0.99) - 1]}
        lines.append(f"{what}: {found['median']:.2f} s (median of {len(ordered)}), {found['p99']:.2f} s (p99)")
        for kind, limit in limits.items():
            if found[kind] > allowed(limit):
                broken = True
                lines[-1] += f"; the limit is {limit} s ({kind})"
    text = "\n  ".join([*lines, str(load)])
    if broken:
        raise Failed(text)
    return text


def lose(cluster, load, victims, kill):
    """Calls `kill` and waits until the victims' votes have moved and the cluster is highly available again. Returns the
    seconds until then and the longest pause of writes."""
    names = {victim.name for victim in victims}
    observer = next(member for member in cluster.members if member not in victims and member.running())
    load.await_served()
    moment = time.monotonic()
    kill()
    await_status(observer, lambda seen: seen["failure_tolerance"] >= 1 and not names & voters(seen),
                 f"a highly available cluster without the votes of {', '.join(sorted(names))}", 60)
    healed = time.monotonic() - moment
    load.await_write_after(time.monotonic(), patience=5)
    return healed, load.gap_around(moment, seconds=healed)


def choose_victim(cluster, leads):
    """Returns the leader, or a voter that does not lead."""
    seen = await_status(next(member for member in cluster.members if member.running()), leader_name, "a leader", 20)
    leader = leader_name(seen)
    name = leader if leads else min(voters(seen) - {leader})
    return next(member for member in cluster.members if member.name == name)


def await_standby(cluster, names):
    """Waits until these members have come back as standbys."""
    def back(seen):
        return all(member["role"] == "standby" and member["state"] in ("settling", "ready") for member in seen["members"] if member["name"] in names)
    await_status(cluster.members[0], back, f"{' and '.join(names)} as standbys in sync", 30)


def lost_voters(cluster, options):
    """Kills a voter, and the leader as soon as the cluster is highly available again, before the first one returns."""
    healed, pauses = [], {False: [], True: []}
    spread(cluster, "aabbc")
    with Load(cluster, BETWEEN) as load, Probe(cluster, load):
        for number in range(max(ROUNDS[options.tier], ROUNDS_FOR_A_MEDIAN if enforced() else 1)):
            if number > 0:
                await_ready(cluster)
            victims = []
            for leads in (False, True):
                victim = choose_victim(cluster, leads)
                victims.append(victim)
                seconds, pause = lose(cluster, load, victims, victim.stop)
                healed.append(seconds)
                pauses[leads].append(pause)
            for victim in victims:
                victim.start()
            await_standby(cluster, [victim.name for victim in victims])
    return judge(load, ("highly available again after", healed, HEALED_SECONDS),
                 ("writes paused after the loss of a follower", pauses[False], PAUSE_SECONDS),
                 ("writes paused after the loss of the leader", pauses[True], PAUSE_SECONDS))


def lost_zone(cluster, options):
    """Cuts off the leader's zone, and reconnects it. Afterwards, the voters spread over the zones again. That happens at
    most five times in ten minutes."""
    healed, pauses = [], []
    spread(cluster, "aabbcc")
    with Load(cluster, BETWEEN) as load, Probe(cluster, load):
        for number in range(6 if options.tier == "full" else 1):
            if number > 0:
                await_ready(cluster, any_zone=True, patience=11 * 60)
            first = cluster.members.index(choose_victim(cluster, leads=True)) // 2 * 2
            zone = cluster.members[first:first + 2]
            rest = [member for member in cluster.members if member not in zone]

            def cut():
                for one in zone:
                    for other in rest:
                        cluster.network.separate(one.name, other.name)

            seconds, pause = lose(cluster, load, zone, cut)
            healed.append(seconds)
            pauses.append(pause)
            cluster.network.heal()
            cluster.await_serving(zone)
    return judge(load, ("highly available again after", healed, ZONE_HEALED_SECONDS), ("writes paused", pauses, ZONE_PAUSE_SECONDS))


def healing_off(cluster, options):
    """A cluster that was made with etcd's flags and calls only advises, until healing is turned on."""
    with Load(cluster, BETWEEN):
        joiner = cluster.add_member()
        others = cluster.members[:-1]
        settled(lambda: etcdctl(others, "member", "add", joiner.name, "--learner", "--peer-urls=" + joiner.peer_url))
        joiner.start(EXISTING)
        observer, victim = others[0], others[-1]
        before = voters(await_status(observer, lambda seen: joiner.name in standbys(seen), f"{joiner.name} as a ready standby", 30))
        victim.stop()
        advised = await_status(observer, lambda seen: seen["next"]["voters"], "what it would change", 20)
        time.sleep(5)
        seen = status(observer)
        if voters(seen) != before or advised["next"]["blocked_by"] != "healing is off" or seen["changes"]:
            raise Failed(f"healing is off, and the status is\n{observer.run('status')[1]}")
        begun = time.monotonic()
        observer.regent("set", "healing=on")
        await_status(observer, lambda seen: joiner.name in voters(seen) and victim.name not in voters(seen) and seen["highly_available"],
                     f"{joiner.name} in the place of {victim.name}", 10)
    return f"\"{advised['next']['why']}\" {time.monotonic() - begun:.1f} s after healing=on"


def changes_within(seen, seconds):
    """Returns the largest number of changes of the voters within this time."""
    moments = [datetime.datetime.fromisoformat(change["at"].rstrip("Z")).timestamp() for change in seen["changes"]]
    return max((sum(moment <= other < moment + seconds for other in moments) for moment in moments), default=0)


def restless_member(cluster, options):
    """A member ends and starts every 15 s for 20 minutes. The best choice includes it, because it is alone in its zone.
    """
    spread(cluster, "aabbc")
    restless, observer = cluster.members[-1], cluster.members[0]
    with Load(cluster, BETWEEN) as load:
        begun = time.monotonic()
        while time.monotonic() < begun + 20 * 60:
            restless.stop()
            time.sleep(15)
            restless.start()
            time.sleep(15)
            if not status(observer)["quorum"]:
                raise Failed(f"the quorum is lost:\n{observer.run('status')[1]}")
        pause = load.gap_around(begun, seconds=20 * 60)
    seen = status(observer)
    changes = changes_within(seen, 600)
    if changes > 5 or pause > allowed(3):
        raise Failed(f"{changes} changes of the voters in 10 minutes, and writes paused {pause:.1f} s: {seen['changes']}")
    return f"{len(seen['changes'])} changes, at most {changes} in 10 minutes; writes paused {pause:.2f} s at most; {load}"
