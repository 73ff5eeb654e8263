"""A store follows a real etcd by its snapshots alone, with interruptions and compactions. Their hashes must become equal."""
import collections
import shutil
import subprocess

from etcd_cluster import WORK, EtcdCluster
from regent_test import Failed
from regent_test.clients import text

ROUNDS = 120
HUGE = 100_000
ALL = {"key": text("\0"), "range_end": text("\0")}


def change_something(etcd):
    def any_key():
        return "k" + "".join(etcd.random.choices("\0abc", k=etcd.random.randint(1, 4)))

    kind, key = etcd.random.randrange(10), any_key()
    if kind == 0:
        etcd.call("kv/deleterange", key=text(key), range_end=text(key + "z"))
    elif kind == 1:
        for lease in etcd.call("lease/leases").get("leases", [])[:1]:
            etcd.call("lease/revoke", ID=lease["ID"])
    else:
        lease = etcd.call("lease/grant", TTL=3600)["ID"] if kind == 2 else 0
        keys = sorted({any_key() for _ in range(kind)})
        etcd.call("kv/txn", success=[{"request_put": {"key": text(one), "value": text(key), "lease": lease}} for one in keys])


class Follower:
    def __init__(self, etcd, process, bug):
        self.etcd, self.process, self.bug, self.compacted, self.counters = etcd, process, bug, -1, collections.Counter()

    def compact(self, back):
        """It does not wait for the purge, so snapshots contain unfinished ones."""
        revision = int(self.etcd.call("kv/range", key=text("any"))["header"]["revision"]) - back
        if revision > max(self.compacted, 0):
            self.etcd.call("kv/compaction", revision=revision)
            self.compacted = revision

    def copy(self, file, batches=-1):
        print(f'"{file}"', batches, self.bug, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def difference(self, batches=-1):
        answer = self.copy(self.etcd.save(), batches)
        if answer == "interrupted":
            self.counters["interruptions"] += 1
            return None
        if not answer[:1].isdigit():
            raise Failed(f"the copy has failed: {answer}")
        revision, compacted, copied_hash, keys, invented = map(int, answer.split())
        self.counters.update({"invented deletes": invented, "hashes": revision > compacted, "ends at a compaction": revision == compacted})
        counted = self.etcd.call("kv/range", count_only=True, **ALL)
        # At its compacted revision, etcd returns an older hash.
        real_hash = self.etcd.hash_at(revision) if revision > compacted else copied_hash
        real = int(counted["header"]["revision"]), self.compacted, real_hash, int(counted.get("count", 0))
        return None if real == (revision, compacted, copied_hash, keys) else f"etcd has {real}, but the copy {answer}"


def differences(follower):
    etcd, chance = follower.etcd, follower.etcd.random
    first = shutil.copy(etcd.save(), WORK / "first")
    for _ in range(ROUNDS):
        for _ in range(chance.choice([0, 1, 2, 30])):
            change_something(etcd)
        if chance.random() < 0.6:
            follower.compact(chance.choice([0, 1, 2, 20]))
        yield follower.difference(chance.choice([-1, -1, 1, 2, 8]))
    for begin in range(0, HUGE, 10_000):
        etcd.call("kv/txn", success=[{"request_put": {"key": text(f"huge{number}")}} for number in range(begin, begin + 10_000)])
    yield follower.difference()
    etcd.call("kv/deleterange", key=text("huge"), range_end=text("hugf"))
    yield follower.difference()
    if "it has lost data" not in follower.copy(first):
        yield "an older snapshot is accepted"
    print(dict(follower.counters))
    for name in ("interruptions", "invented deletes", "hashes", "ends at a compaction"):
        yield None if follower.counters[name] else f"this seed has no {name}"


def first_difference(options, bug):
    help_text = subprocess.run([options.etcd, "--help"], capture_output=True, text=True, check=False)
    experimental = "experimental-" if "--experimental-compaction-batch-limit" in help_text.stdout + help_text.stderr else ""
    with (EtcdCluster(options, 1, ["--max-txn-ops=10000", f"--{experimental}compaction-batch-limit=60"]) as etcd,
          subprocess.Popen([options.programs / "copy_snapshots"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process):
        return next(filter(None, differences(Follower(etcd, process, bug))), None)
