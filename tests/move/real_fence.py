"""Compares the model of a move's source (source_model.h) with three members of a real etcd."""
import itertools
import random
import subprocess

from etcd_cluster import EtcdCluster
from regent_test.clients import text

FENCE_IDS = 0xF000_0000_0000_0000  # no member has them
# The model's kind of each operation.
KINDS = {"put": "keys", "delete": "keys", "txn": "keys", "grant": "leases", "revoke": "leases", "compact": "history", "add_role": "users",
         "read_txn": "read", "renew": "read", "restart": "read", "restore": "read", "raise_fence": "raise", "lift_fence": "lift"}


class Source(EtcdCluster):
    """Operations take a number, and return None if etcd has refused them."""

    def __init__(self, options, alarm):
        super().__init__(options, 3)
        self.alarm, self.compacted = alarm, 0

    def survey(self):
        """Returns the fences, the revision, the leases and the number of roles."""
        member = self.random.choice(self.members)
        return (sorted(int(alarm["memberID"]) - FENCE_IDS for alarm in self.call("maintenance/alarm", member).get("alarms", [])),
                int(self.call("kv/range", member, key=text("any"))["header"]["revision"]),
                {lease["ID"] for lease in self.call("lease/leases", member).get("leases", [])},
                len(self.call("auth/role/list", member).get("roles", [])))

    def put(self, number):
        return self.call("kv/put", key=text(f"k{number}"))

    def delete(self, _):
        return self.call("kv/deleterange", key=self.call("kv/range", key=text("k"), range_end=text("l"))["kvs"][0]["key"])

    def txn(self, number):
        return self.call("kv/txn", success=[{"request_put": {"key": text(f"k{number}")}}])

    def read_txn(self, _):
        return self.call("kv/txn", success=[{"request_range": {"key": text("any")}}])

    def grant(self, number):
        return self.call("lease/grant", ID=number, TTL=3600)

    def revoke(self, _):
        return self.call("lease/revoke", ID=min(self.survey()[2]))

    def renew(self, _):
        return self.call("lease/keepalive", ID=min(self.survey()[2]))["result"].get("TTL")

    def compact(self, _):
        self.compacted += 1
        return self.call("kv/compaction", revision=self.compacted)

    def add_role(self, number):
        return self.call("auth/role/add", name=f"r{number}")

    def raise_fence(self, number):
        return self.call("maintenance/alarm", action="ACTIVATE", alarm=self.alarm, memberID=str(FENCE_IDS + number))

    def lift_fence(self, number):
        return self.call("maintenance/alarm", action="DEACTIVATE", alarm=self.alarm, memberID=str(FENCE_IDS + number))


def script(seed):
    """All quick operations follow each change of the fences, in a random order."""
    chance, numbers = random.Random(seed), itertools.count(1)
    quick = [name for name in KINDS if name not in ("restart", "restore") and "fence" not in name]
    for name in ["put", "grant"] * 20:
        yield name, next(numbers)
    for change in [("raise_fence", 1), ("raise_fence", 1), ("lift_fence", 1), ("lift_fence", 2), ("raise_fence", 2), ("lift_fence", 1),
                   ("raise_fence", 1), ("lift_fence", 1), ("restart", 0), ("restore", 0), ("raise_fence", 3), ("lift_fence", 2),
                   ("lift_fence", 3), ("restart", 0)]:
        yield change
        for name in chance.sample(quick, len(quick)):
            yield name, next(numbers)


def first_difference(options, alarm):
    with (Source(options, alarm) as source,
          subprocess.Popen([options.programs / "source_model"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as model):
        leases_before, lease_changes = set(), 0
        for step, (name, number) in enumerate(script(options.seed)):
            print(KINDS[name], number, file=model.stdin, flush=True)
            expected = [int(word) for word in model.stdout.readline().split()]
            succeeded = getattr(source, name)(number) is not None
            fences, revision, leases, roles = source.survey()
            leases_before, lease_changes = leases, lease_changes + len(leases ^ leases_before)
            if (seen := [int(succeeded), revision, lease_changes, roles, *fences]) != expected:
                return f"step {step}, {name} {number}: the model has {expected}, but etcd {seen}"
    return None
