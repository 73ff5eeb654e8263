"""A long apply neither delays the renewals of leases nor lets them expire."""
import concurrent.futures
import os
import signal
import time

from disks import throttled_disk
from heavy_commands import FLAGS, KEYS, LEASE, attempt, call, count_keys, fill, folder_of, log_in_without_root, wait
from regent_test.checks import require
from regent_test.clients import text
from regent_test.clusters import Cluster

PAUSE_SECONDS = 0.05
RENEWALS_DURING_APPLY_MIN = 5


def hold_lock(member, ttl, token):
    """Returns the ID of a new lease that has one key."""
    lease = call(member, "lease/grant", token, TTL=ttl)["ID"]
    call(member, "kv/put", token, key=text(f"k-lock-{lease}"), lease=lease)
    return lease


def renew_during(command, has_applied, members, ttl, token=""):
    """Renews a lease through each member, from before the command until it is applied. Returns how many rounds of renewals began and
    ended while the first member applied it."""
    leases = {member: hold_lock(member, ttl, token) for member in members}

    def renew():
        for member, lease in leases.items():
            answer = attempt(member, "lease/keepalive", token, ID=lease)
            require(answer.get("result", {}).get("TTL") == str(ttl), f"a renewal through {member.name} returns {answer}")

    rounds = 0
    renew()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        pool.submit(command)  # it may time out, and is applied nevertheless
        while not has_applied(members[0]):
            rounds += 1
            time.sleep(PAUSE_SECONDS)
            renew()
    while not all(has_applied(member) for member in members):  # a read would wait for a slower member, and nobody would renew meanwhile
        time.sleep(PAUSE_SECONDS)
        renew()
    renew()
    for member, lease in leases.items():
        require("kvs" in call(member, "kv/range", token, key=text(f"k-lock-{lease}")), f"the lock of {member.name}'s client is gone")
    require(rounds > RENEWALS_DURING_APPLY_MIN, f"only {rounds - 1} rounds of renewals were answered during the apply")
    return rounds - 1


def is_gone_on(member, key, token=""):
    return "kvs" not in call(member, "kv/range", token, key=text(key), serializable=True, keys_only=True)


def renewals_beside_large_revoke(options):
    """The renewals come from a user other than root, whose permission depends on the keys of the lease."""
    with Cluster(options.binary, folder_of(options, "renewals_beside_large_revoke"), 3, FLAGS) as cluster:
        leader, follower = cluster.leader(), cluster.followers()[0]
        call(leader, "lease/grant", ID=LEASE, TTL=100_000)
        fill(leader, 400_000, 9, LEASE)
        token = log_in_without_root(leader)
        wait(cluster, lambda: count_keys(follower, token) == 400_000, "the keys on a follower")
        rounds = renew_during(lambda: attempt(leader, "lease/revoke", token, ID=LEASE), lambda member: is_gone_on(member, "k00000000", token),
                              (leader, follower), 2, token)
    return f"{rounds} rounds of renewals during the revocation of 400,000 keys"


def renewals_beside_slow_reads(options):
    """The leader deletes 500 keys that it must read from its disk, which takes 30 ms a read."""
    keys = [f"k{number:08}" for number in range(50_000)]
    with Cluster(options.binary, folder_of(options, "renewals_beside_slow_reads"), 3, FLAGS) as cluster:
        for first in range(0, len(keys), 1000):
            call(cluster.leader(), "kv/txn", success=[{"request_put": {"key": text(key), "value": text(os.urandom(300))}}
                                                      for key in keys[first:first + 1000]])
        for member in cluster.members:  # empties the caches
            member.stop(signal.SIGTERM)
            member.start()
            cluster.await_serving()
        leader, follower = cluster.leader(), cluster.followers()[0]
        deletes = [{"request_delete_range": {"key": text(key)}} for key in keys[::100]]
        with throttled_disk(leader, 30, "pread64"):
            rounds = renew_during(lambda: attempt(leader, "kv/txn", success=deletes), lambda member: is_gone_on(member, keys[0]),
                                  (leader, follower), 5)
        left = int(call(leader, "kv/range", **KEYS | {"key": text(keys[0])}, count_only=True)["count"])
        require(left == len(keys) - len(deletes), f"{left} keys are left")
    return f"{rounds} rounds of renewals during the deletion"


SCENARIOS = [renewals_beside_large_revoke, renewals_beside_slow_reads]
