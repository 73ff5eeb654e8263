#!/usr/bin/env python3
"""Compares the model of a move's source (source_model.h) with three members of a real etcd.

    tests/move/real_source.py [--seed N] [--etcd PROGRAM --etcdutl PROGRAM]

For etcd 3.4, give its etcdctl as --etcdutl. The planted bug is a fence of NOSPACE, which lets deletes and revocations pass.
"""
import argparse
import contextlib
import itertools
import random
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

from regent_test import Failed, processes
from regent_test.clients import Client, text
from regent_test.ports import free_ports

ROOT = Path(__file__).resolve().parents[2]
TOOLS = ROOT / "out/tools"
WORK = ROOT / "out/model/source"
PATIENCE_SECONDS = 120
FENCE_IDS = 0xF000_0000_0000_0000  # no member has them
REFUSALS = ("etcdserver: corrupt cluster", "etcdserver: mvcc: database space exceeded")
# The model's kind of each operation.
KINDS = {"put": "keys", "delete": "keys", "txn": "keys", "grant": "leases", "revoke": "leases", "compact": "history", "add_role": "users",
         "read_txn": "read", "renew": "read", "restart": "read", "restore": "read", "raise_fence": "raise", "lift_fence": "lift"}


class Source:
    """Operations take a number, and return None if etcd has refused them."""

    def __init__(self, options, alarm):
        self.options, self.alarm, self.random = options, alarm, random.Random(options.seed)
        self.ports, self.processes, self.compacted = free_ports(3), [], 0
        self.peers = [f"http://127.0.0.1:{port}" for port in free_ports(3)]
        shutil.rmtree(WORK, ignore_errors=True)
        WORK.mkdir(parents=True)

    def identity(self, member):
        return [f"--name=m{member}", f"--data-dir={WORK}/m{member}", f"--initial-advertise-peer-urls={self.peers[member]}",
                "--initial-cluster=" + ",".join(f"m{number}={url}" for number, url in enumerate(self.peers))]

    def close(self):
        while self.processes:
            processes.kill(self.processes.pop())

    def restart(self, _=None):
        self.close()
        for member, port in enumerate(self.ports):
            flags = [f"--listen-peer-urls={self.peers[member]}", *(f"--{name}-client-urls=http://127.0.0.1:{port}" for name in ("listen", "advertise"))]
            self.processes.append(processes.start([self.options.etcd, *self.identity(member), *flags], WORK / f"m{member}.log"))
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not all(Client("127.0.0.1", port).get("ready") for port in self.ports):
            if time.monotonic() > deadline:
                raise Failed(f"etcd does not start: see {WORK}")
            time.sleep(0.1)
        return True

    def restore(self, _):
        self.call("kv/range", self.ports[0], key=text("catch up"))
        subprocess.run([TOOLS / "etcdctl", f"--endpoints=127.0.0.1:{self.ports[0]}", "snapshot", "save", WORK / "db"], check=True, capture_output=True)
        self.close()
        for member in range(3):
            shutil.rmtree(WORK / f"m{member}")
            subprocess.run([self.options.etcdutl, "snapshot", "restore", WORK / "db", *self.identity(member)], check=True, capture_output=True)
        return self.restart()

    def call(self, path, port=None, **body):
        with contextlib.closing(Client("127.0.0.1", port or self.random.choice(self.ports), PATIENCE_SECONDS)) as client:
            answer = client.post("/v3/" + path, body)
        if answer is None and client.error not in REFUSALS:
            raise Failed(f"{path}: {client.error}")
        return answer

    def survey(self):
        """Returns the fences, the revision, the leases and the number of roles."""
        port = self.random.choice(self.ports)
        return (sorted(int(alarm["memberID"]) - FENCE_IDS for alarm in self.call("maintenance/alarm", port).get("alarms", [])),
                int(self.call("kv/range", port, key=text("any"))["header"]["revision"]),
                {lease["ID"] for lease in self.call("lease/leases", port).get("leases", [])},
                len(self.call("auth/role/list", port).get("roles", [])))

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
    with (contextlib.closing(Source(options, alarm)) as source,
          subprocess.Popen([options.model], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as model):
        source.restart()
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


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--etcd", default=TOOLS / "etcd")
    parser.add_argument("--etcdutl", default=TOOLS / "etcdutl")
    parser.add_argument("--model", default=ROOT / "build/release/tests/move/source_model")
    options = parser.parse_args()
    planted, real = first_difference(options, "NOSPACE"), first_difference(options, "CORRUPT")
    print(f"planted bug: {planted or 'NOT FOUND'}")
    if real:
        print(f"FAILED: {real}\nreplay: {shlex.join(sys.argv)}")
    failed = (planted is None) + (real is not None)
    print(f"source: {2 - failed} passed, {failed} failed")
    return failed


if __name__ == "__main__":
    sys.exit(main())
