"""Links that break between two members, while both machines run."""
import concurrent.futures
import contextlib
import itertools
import threading
import time

from half_broken import USUAL_TIMEOUTS
from regent_test.checks import require
from regent_test.clients import text
from time_limits import allowed
from unvisited import id_of, status_of, unvisited

AVAILABLE_SECONDS_MAX = 20
AVAILABLE_WITH_SPARE_SECONDS_MAX = 40
CHANGES_MAX = 2
WAIT_SECONDS_MAX = 3


def build_with_ready_standbys(site):
    site.build()
    site.wait(lambda: all(row["state"] == "ready" for one in site.members for row in status_of(one)["members"]), "ready standbys")
    time.sleep(6)  # a follower learns in its first ten seconds how long a leader may be silent
    return site.roles()


def sound_status(site, broken):
    """Returns the leader's status if it says "highly available", and no broken link lies between its voters."""
    for seen in map(status_of, site.members):
        voters = {row["name"] for row in seen.get("members", []) if row["role"] == "voter"}
        if seen.get("highly_available") and not any({one.name, other.name} <= voters for one, other in broken):
            return seen
    return None


def await_availability(site, broken, seconds):
    """Returns the status, and how long it took. The voters must then stay."""
    begun = time.monotonic()
    seen = site.wait(lambda: sound_status(site, broken), "high availability")
    took = time.monotonic() - begun
    require(took <= allowed(seconds), f"high availability returns only after {took:.0f} s")
    site.hold(12, lambda: (now := site.wait(lambda: sound_status(site, broken), "high availability")) and now["changes"] == seen["changes"],
              "the voters change again")
    return seen, took


def survive_the_leader(site, seen):
    leader = next(one for one in site.members if id_of(one) == seen["leader"])
    voter = next(one for one in site.members for row in seen["members"] if one is not leader and (row["name"], row["role"]) == (one.name, "voter"))
    site.unplug(leader)
    site.switch_off(leader)
    site.write(voter)


def longest_call(machine, method, message, stopping):
    """Each call gets one attempt."""
    longest = 0
    with contextlib.closing(machine.client(timeout=allowed(10))) as client:
        while not stopping.wait(0.05):
            begun = time.monotonic()
            require(client.post("/v3/kv/" + method, message) is not None, f"a {method} on {machine.name} fails: {client.error}")
            longest = max(longest, time.monotonic() - begun)
    return longest


def break_link_of_leader(options, scenario, is_leader_the_sender):
    with unvisited(options, scenario, 5, USUAL_TIMEOUTS) as site, concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        leader, (follower, _), _ = build_with_ready_standbys(site)
        before, stopping = len(status_of(leader)["changes"]), threading.Event()
        stack.callback(stopping.set)
        calls = [pool.submit(longest_call, follower, method, {"key": text("busy")}, stopping) for method in ("put", "range")]
        site.network.cut(*((leader.name, follower.name) if is_leader_the_sender else (follower.name, leader.name)))
        seen, took = await_availability(site, [(leader, follower)], AVAILABLE_SECONDS_MAX)
        stopping.set()
        changes, waited = len(seen["changes"]) - before, max(call.result() for call in calls)
        require(changes <= CHANGES_MAX, f"the voters have changed {changes} times")
        require(waited <= allowed(WAIT_SECONDS_MAX), f"a call on the follower has waited for {waited:.1f} s")
        for end in leader, follower:
            said = end.run("regent", "status")[1]
            require("Next change: none" in said and "wait a moment" not in said, f"{end.name} expects a change that will not come:\n{said}")
        survive_the_leader(site, seen)
    return f"highly available after {took:.1f} s and {changes} changes; the follower's calls waited {waited:.1f} s"


def leader_cannot_reach_a_voter(options):
    return break_link_of_leader(options, "leader_cannot_reach_a_voter", is_leader_the_sender=True)


def voter_cannot_reach_the_leader(options):
    return break_link_of_leader(options, "voter_cannot_reach_the_leader", is_leader_the_sender=False)


def only_one_standby_helps(options):
    """Two followers are separated, and the first standby reaches neither."""
    with unvisited(options, "only_one_standby_helps", 5, USUAL_TIMEOUTS) as site:
        _, followers, (useless, _) = build_with_ready_standbys(site)
        broken = list(itertools.combinations([*followers, useless], 2))
        for one, other in broken:
            site.network.separate(one.name, other.name)
        seen, took = await_availability(site, broken, AVAILABLE_SECONDS_MAX)
        survive_the_leader(site, seen)
    return f"highly available after {took:.1f} s: {seen['changes'][0]['why']}"


def spare_takes_a_vote(options):
    """There is no standby, and two followers are separated. The copy that this costs goes when the link is repaired."""
    with unvisited(options, "spare_takes_a_vote", 5) as site:
        site.build()
        first = site.members[0]
        first.regent("set", "standbys=0")
        site.wait(lambda: [row["state"] for row in status_of(first).get("spares", [])] == ["ready"] * 2, "ready spares")
        seen = site.wait(lambda: sound_status(site, []), "high availability")
        ends = [one for one in site.members for row in seen["members"] if row["name"] == one.name and row["id"] != seen["leader"]]
        leader = next(one for one in site.members for row in seen["members"] if row["name"] == one.name and one not in ends)
        site.network.separate(*(end.name for end in ends))
        seen, took = await_availability(site, [ends], AVAILABLE_WITH_SPARE_SECONDS_MAX)
        require({row["id"] for row in status_of(leader)["members"]} == {row["id"] for row in seen["members"]}, "the copies change again")
        leader.regent("set", "standbys=1")  # there are four copies, but each end sees only three
        for end in ends:
            site.wait(lambda end=end: status_of(end)["standbys"] == 1, "the setting")
            said = end.run("regent", "status")[1]
            require("Next change: none" in said, f"{end.name} expects a change that will not come:\n{said}")
        site.network.heal()
        leader.regent("set", "standbys=0")
        seen = site.wait(lambda: len((seen := status_of(leader))["members"]) == 3 and seen["highly_available"] and seen, "three copies")
        survive_the_leader(site, seen)
    return f"highly available after {took:.1f} s"


SCENARIOS = [leader_cannot_reach_a_voter, voter_cannot_reach_the_leader, only_one_standby_helps, spare_takes_a_vote]
