"""Machines are serviced and removed with the operators' commands, under load."""
import signal
import time

from healing import BETWEEN, choose_victim
from load import Load
from membership import etcdctl, member_list, other_second
from operators import NO_ANSWER, Watch, await_ready, await_status, expect_refusal, spread, standbys, status, voters
from regent_test import Failed
from regent_test.checks import until
from time_limits import allowed

PAUSE_SECONDS_MAX = 3  # of writes


def check_pause(load, begun):
    pause = load.gap_around(begun)
    if pause > allowed(PAUSE_SECONDS_MAX):
        raise Failed(f"writes paused for {pause:.1f} s, longer than {PAUSE_SECONDS_MAX} s")
    return f"writes paused {pause:.2f} s at most; {load}"


def service(node, seconds):
    """Switches the node off for this time."""
    said = node.regent("drain")
    if "has no vote and does not lead" not in said:
        raise Failed(f"a standby is ready, and drain says: {said}")
    node.stop(signal.SIGTERM)
    time.sleep(seconds)
    node.start()
    node.regent("status", "--wait=synced")
    node.regent("undrain")


def serviced_machine(cluster, options):
    """Services a voter and then the leader. The cluster is highly available throughout. Afterwards, restarts all members
    one by one, as docs/operate/maintenance.md describes it."""
    spread(cluster, "abcd")
    begun = time.monotonic()
    with Load(cluster, BETWEEN) as load:
        with Watch(cluster) as watch:
            for leads in (False, True):
                service(choose_victim(cluster, leads), 30 if options.tier == "full" else 2)
                await_ready(cluster)
        for member in cluster.members:
            member.regent("status", "--wait=stoppable")
            member.stop(signal.SIGTERM)
            member.start()
            member.regent("status", "--wait=synced")
        pause = check_pause(load, begun)
    return f"{watch.readings} readings show a highly available cluster; {pause}"


def expect_members(cluster, names):
    """Checks that no entry of a removed member remains."""
    listed = {member.get("name", "") for member in member_list(cluster.members)}
    cluster.await_serving(cluster.members[:1])  # after a linearizable read, the member has applied the change
    shown = {member["name"] for member in status(cluster.members[0])["members"]}
    if listed != names or shown != names:
        raise Failed(f"the members must be {sorted(names)}; etcdctl lists {sorted(listed)}, regent status {sorted(shown)}")


def expect_removed_status(member):
    """The server answers for another second. Afterwards, the command has only the data directory."""
    def has_ended():
        code, said = member.run("status")
        if "This node was removed from the cluster" not in said and "may have stopped" not in said:
            raise Failed(f"the status of {member.name} does not mention its removal:\n{said}")
        return code == NO_ANSWER and "regent join" in said
    until(has_ended, f"the end of {member.name}")


def remove(cluster, member, through):
    """Removes the member with a command on the machine of `through`."""
    through.regent("remove", member.name)
    cluster.members.remove(member)
    if through is member:
        expect_removed_status(member)
    expect_members(cluster, {other.name for other in cluster.members})
    member.stop(signal.SIGTERM)


def removed_members(cluster, options):
    """Removes the leader from its own machine, a standby, a dead voter, and a member that was never started."""
    spread(cluster, "aabbcc")
    begun = time.monotonic()
    with Load(cluster, BETWEEN) as load:
        leader = choose_victim(cluster, leads=True)
        remove(cluster, leader, through=leader)
        first = cluster.members[0]
        name = min(standbys(await_status(first, standbys, "a ready standby", 30)))
        remove(cluster, next(member for member in cluster.members if member.name == name), through=first)
        dead = choose_victim(cluster, leads=False)
        dead.stop()
        remove(cluster, dead, through=next(member for member in cluster.members if member is not dead))
        first = cluster.members[0]
        await_status(first, lambda seen: seen["highly_available"] and len(voters(seen)) == 3, "three voters", 20)
        other_second()
        etcdctl(cluster.members, "member", "add", "ghost", "--learner", "--peer-urls=http://127.0.0.1:1")
        cluster.await_serving([first])
        ghost = next(member for member in status(first)["members"] if member["state"] == "not_started")
        first.regent("remove", ghost["id"])
        expect_members(cluster, {member.name for member in cluster.members})
        expect_refusal("a single machine would acknowledge writes", first, "remove", cluster.members[1].name)
        if not status(first)["highly_available"]:
            raise Failed(f"a refused removal has an effect:\n{first.run('status')[1]}")
        pause = check_pause(load, begun)
    return pause
