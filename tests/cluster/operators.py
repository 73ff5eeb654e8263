"""Runs the operators' commands, such as `regent status` and `regent drain`, on a member's machine."""
import concurrent.futures
import json
import threading
import time

from regent_test import Failed
from time_limits import allowed

DONE, NOT_DONE, NO_QUORUM, NO_ANSWER = range(4)  # exit codes


def expect_refusal(words, member, *command):
    code, said = member.run(*command)
    if code != NOT_DONE or words not in said:
        raise Failed(f"regent {' '.join(command)} must be refused with \"{words}\"; it exits with {code}: {said}")


def status(member):
    """Returns the status as this member knows it, or None if it does not answer."""
    code, said = member.run("status", "--json")
    return None if code == NO_ANSWER else json.loads(said)


def voters(seen):
    return {member["name"] for member in seen["members"] if member["role"] == "voter"}


def standbys(seen):
    """Returns the standbys that may become voters."""
    return {member["name"] for member in seen["members"] if member["role"] == "standby" and member["state"] == "ready"}


def without_quorum(seen):
    """True if `regent recover` may begin: the other voters have been silent for long enough."""
    silent = [member for member in seen["members"] if member["role"] == "voter" and member["state"] == "unreachable"]
    return not seen["quorum"] and len(silent) > len(voters(seen)) // 2


def leader_name(seen):
    return next((member["name"] for member in seen["members"] if member["id"] == seen["leader"]), "")


def await_status(member, holds, what, patience):
    """Waits until `holds` is true for the status that this member shows. Returns that status."""
    patience = allowed(patience)
    end = time.monotonic() + patience
    while True:
        seen = status(member)
        if seen is not None and holds(seen):
            return seen
        if time.monotonic() > end:
            raise Failed(f"after {patience} s, {member.name} still does not show {what}:\n{member.run('status')[1]}")
        time.sleep(0.1)


def spread(cluster, zones):
    """Distributes the members over zones, turns healing on, and waits until all members are ready and any zone may fail.
    """
    first = cluster.members[0]
    for member, zone in zip(cluster.members, zones):
        first.regent("set", member.name, f"zone={zone}")
    first.regent("set", "healing=on")
    return await_ready(cluster, any_zone=True)


def await_ready(cluster, any_zone=False, patience=90):
    """Waits until there are three voters and all members are ready; with `any_zone`, also until any zone may fail. Asks
    the leader, which decides: a member that has restarted does not know who was lost before."""
    def ready(seen):
        return (seen["failure_tolerance"] >= 1 and len(voters(seen)) == 3 and len(seen["members"]) == len(cluster.members)
                and all(member["state"] == "ready" for member in seen["members"]) and (not any_zone or all(seen["zones"].values())))
    return await_status(cluster.leader(), ready, f"three voters{' that may lose any zone' if any_zone else ''}, and only ready members", patience)


class Watch:
    """Reads the status of all running members until the `with` block ends, and checks that it always shows a highly
    available cluster. The moment without a leader when the leadership moves does not count."""

    def __init__(self, cluster):
        self.cluster, self.stopping, self.readings, self.worse = cluster, threading.Event(), 0, []
        self.pool = concurrent.futures.ThreadPoolExecutor(1)

    def read(self):
        while not self.stopping.wait(0.2):
            for member in list(self.cluster.members):
                seen = status(member)
                # A member that has just started does not know yet how the others are.
                if seen is None or not seen["leader"] or self.begins(seen, member):
                    continue
                self.readings += 1
                if not seen["highly_available"]:
                    self.worse.append(f"{member.name}: {seen}")

    @staticmethod
    def begins(seen, member):
        return next((one["state"] != "ready" for one in seen["members"] if one["name"] == member.name), True)

    def __enter__(self):
        self.reader = self.pool.submit(self.read)
        return self

    def __exit__(self, kind, *unused):
        self.stopping.set()
        self.pool.shutdown()
        self.reader.result()
        if kind is None and (self.worse or self.readings == 0):
            raise Failed(f"{len(self.worse)} of {self.readings} readings do not show a highly available cluster. {''.join(self.worse[:1])}")
