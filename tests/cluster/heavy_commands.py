"""Large commands neither exhaust the memory nor stop a member."""
import concurrent.futures
import contextlib
import http
import json
import os
import shutil
import signal
import time

from regent_test import ROOT, Failed
from regent_test.cgroup import MemoryCgroup
from regent_test.checks import require
from regent_test.clients import NO_ANSWER, Connection, fetch, text
from regent_test.clusters import Cluster

PATIENCE = 300
MEMORY_BYTES = 128 << 20
PUTS_AT_ONCE = 1000
FLAGS = (f"--max-txn-ops={PUTS_AT_ONCE}", "--bcrypt-cost=4")
KEYS = {"key": text("k"), "range_end": text("l")}
HOLDS = {**KEYS, "target": "MOD", "result": "GREATER", "mod_revision": -1}  # for every key, so it reads all of them
MARK = {"request_put": {"key": text("mark"), "value": text("written")}}
LEASE = 7


def folder_of(options, name):
    return os.path.join(ROOT, "out/cluster", options.server, name)


def attempt(member, method, token="", **message):
    """Returns the response, which has an "error" if the call has failed."""
    with contextlib.closing(Connection(member.host, member.client_port, PATIENCE)) as connection:
        try:
            status, body = connection.request("POST", f"/v3/{method}", json.dumps(message), {"Authorization": token} if token else {})
        except NO_ANSWER as error:
            return {"error": f"no answer: {error}"}
    answer = json.loads(body)
    return answer if status == http.HTTPStatus.OK else {"error": answer.get("error", answer)["message"]}  # a stream nests it


def call(member, method, token="", **message):
    answer = attempt(member, method, token, **message)
    require("error" not in answer, f"{method} fails on {member.name}: {answer.get('error')}; see {member.log}")
    return answer


def require_error(answer, words, what):
    require(words in answer.get("error", ""), f"{what}: expected an error with \"{words}\", but got {str(answer)[:200]}")


def wait(cluster, holds, what):
    end = time.monotonic() + PATIENCE
    while not holds():
        for member in cluster.members:
            require(member.running(), f"{member.name} has ended with {member.process.returncode} before {what}")
        if time.monotonic() > end:
            raise Failed(f"waited in vain for {what}")
        time.sleep(0.05)


def fill(member, keys, key_bytes, lease=0):
    at_once = min(PUTS_AT_ONCE, (256 << 10) // key_bytes)
    for first in range(0, keys, at_once):
        names = (f"k{number:08}".ljust(key_bytes, "x") for number in range(first, min(first + at_once, keys)))
        call(member, "kv/txn", success=[{"request_put": {"key": text(name), "lease": lease}} for name in names])


def count_keys(member, token=""):
    """None if the member does not answer."""
    answer = attempt(member, "kv/range", token, **KEYS, count_only=True)
    return None if "error" in answer else int(answer.get("count", 0))


def metric(member, name):
    page = fetch(member.host, member.client_port, "/metrics", timeout=PATIENCE)[1]
    return next(float(line.split()[-1]) for line in page.splitlines() if line.startswith(name + " "))


class LeasedKeys:
    """The data of a member with many keys on one lease. Each trial starts from a copy of it."""

    def __init__(self, options, name, keys, key_bytes):
        self.keys = keys
        with Cluster(options.binary, folder_of(options, name), 1, FLAGS) as self.cluster:
            self.member = self.cluster.members[0]
            call(self.member, "lease/grant", ID=LEASE, TTL=100_000)
            fill(self.member, keys, key_bytes, LEASE)
            self.member.stop(signal.SIGTERM)
        self.data, self.original = self.member.data, self.cluster.folder / "original"
        self.data.rename(self.original)

    @contextlib.contextmanager
    def limited(self, what):
        """Runs the member with little memory."""
        shutil.rmtree(self.data, ignore_errors=True)
        shutil.copytree(self.original, self.data)
        with MemoryCgroup(MEMORY_BYTES) as group:
            self.member.program = group.launcher(self.cluster.program, self.cluster.folder)
            try:
                with self.cluster:
                    yield self.member
            finally:
                require(not group.killed(), f"{what}: the kernel has killed the member for lack of memory")

    def await_deletion(self, token=""):
        """A slow machine may time the request out, but the command is applied nevertheless."""
        wait(self.cluster, lambda: count_keys(self.member, token) == 0, "the deletion of the keys")


def large_revoke(options):
    """The member is killed in the middle of the revoke, so that its start replays it."""
    store = LeasedKeys(options, "large_revoke", 300_000, 90)
    with store.limited("a revoke and its replay") as member, concurrent.futures.ThreadPoolExecutor(1) as pool:
        tables = set(store.data.rglob("*.sst"))
        revoke = pool.submit(attempt, member, "lease/revoke", ID=LEASE)
        wait(store.cluster, lambda: len(set(store.data.rglob("*.sst")) - tables) > 2 or revoke.done(), "a flush during the revoke")
        member.stop()
        member.start()
        store.await_deletion()
        # A link that is left over, or a key that has lost its link, would show now.
        call(member, "lease/grant", ID=LEASE, TTL=100)
        require("keys" not in call(member, "lease/timetolive", ID=LEASE, keys=True), "the lease has kept keys")
    return f"{store.keys} keys revoked within {MEMORY_BYTES >> 20} MiB"


def log_in_without_root(member):
    """Enables users. Returns the token of one who may use only the keys."""
    for name in "root", "app":
        call(member, "auth/user/add", name=name, password=name)
        call(member, "auth/role/add", name=name)
        call(member, "auth/user/grant", user=name, role=name)
    call(member, "auth/role/grant", name="app", perm={"permType": "READWRITE", **KEYS})
    call(member, "auth/enable")
    return call(member, "auth/authenticate", name="app", password="app")["token"]


def large_deletes(options):
    """Every other way to delete or to list the keys of a large lease. Long keys take the same memory in less time."""
    store = LeasedKeys(options, "large_deletes", 80_000, 400)
    with store.limited("a range delete with a watcher") as member:
        with contextlib.closing(Connection(member.host, member.client_port, PATIENCE).connect()) as watcher:
            watcher.request("POST", "/v3/watch", json.dumps({"create_request": {**KEYS, "prev_kv": True}}))
            responses = watcher.getresponse()
            require(json.loads(responses.readline())["result"]["created"], "the watch was not created")
            attempt(member, "kv/deleterange", **KEYS)
            store.await_deletion()
            require("compact_revision" in json.loads(responses.readline())["result"], "the watcher is not told to read the keys again")
    with store.limited("a transaction that deletes and returns the keys") as member:
        attempt(member, "kv/txn", compare=[HOLDS], success=[{"request_delete_range": {**KEYS, "prev_kv": True}}, MARK])
        store.await_deletion()
        require(member.client().get("mark")[0] == "written", "the transaction was applied in part")
    with store.limited("lists of the keys, and checks of their permissions") as member:
        token = log_in_without_root(member)
        require_error(attempt(member, "lease/timetolive", token, ID=LEASE, keys=True), "response is too large", "the lease's keys")
        require(len(call(member, "lease/leases", token)["leases"]) == 1, "the lease is not listed")
        call(member, "kv/txn", token, success=[{"request_put": {"key": text(f"k-{i}"), "lease": LEASE}} for i in range(PUTS_AT_ONCE)])
        attempt(member, "lease/revoke", token, ID=LEASE)
        store.await_deletion(token)
    return f"{store.keys} keys deleted in three ways within {MEMORY_BYTES >> 20} MiB"


def large_expiry(options):
    keys = 80_000
    folder = folder_of(options, "large_expiry")
    cluster = Cluster(options.binary, folder, 1, FLAGS)
    member = cluster.members[0]
    with MemoryCgroup(MEMORY_BYTES) as group, concurrent.futures.ThreadPoolExecutor(1) as pool:
        member.program = group.launcher(options.binary, folder)
        with cluster:
            call(member, "lease/grant", ID=LEASE, TTL=10)
            filled = pool.submit(fill, member, keys, 400, LEASE)
            wait(cluster, lambda: attempt(member, "lease/keepalive", ID=LEASE) and filled.done(), "all keys")
            filled.result()
            wait(cluster, lambda: count_keys(member) == 0, "the expiry")
        require(not group.killed(), "the kernel has killed the member for lack of memory")
    return f"{keys} keys expired within {MEMORY_BYTES >> 20} MiB"


def many_small_results(options):
    """A replay gets thousands of entries at once, and computes a result of 30 kB for each."""
    entries, clients = 6000, 8
    folder = folder_of(options, "many_small_results")
    cluster = Cluster(options.binary, folder, 1, FLAGS)
    member = cluster.members[0]
    # The nested transaction sends this read through the log.
    read = [{"request_txn": {"success": [{"request_range": {"key": text("k")}}]}}]
    with MemoryCgroup(MEMORY_BYTES) as group, concurrent.futures.ThreadPoolExecutor(clients) as pool:
        member.program = group.launcher(options.binary, folder)
        with cluster:
            call(member, "kv/put", key=text("k"), value=text("x" * 30_000))
            for done in pool.map(lambda _: call(member, "kv/txn", success=read)["succeeded"], range(entries)):
                require(done, "a transaction without compares has failed")
            member.stop()
            member.start()
            wait(cluster, lambda: count_keys(member) == 1, "the end of the replay")
        require(not group.killed(), "the kernel has killed the member for lack of memory")
    return f"{entries} entries replayed within {MEMORY_BYTES >> 20} MiB"


def too_much_work(options):
    keys = 40_000
    with Cluster(options.binary, folder_of(options, "too_much_work"), 3, FLAGS) as cluster:
        first = cluster.leader()
        fill(first, keys, 20)
        revision = first.client().get("mark")[2]
        requests = {"compares": {"compare": [HOLDS] * 300, "success": [MARK]},
                    "nested compares": {"success": [MARK, *[{"request_txn": {"compare": [HOLDS] * 20}}] * 15]},
                    "deletes": {"success": [{"request_delete_range": KEYS}] * 300},
                    "compares that only read": {"compare": [HOLDS] * 300},
                    "sorted reads": {"success": [{"request_range": {**KEYS, "limit": 1, "sort_order": "DESCEND"}}] * 300}}
        for member in cluster.members:
            for name, request in requests.items():
                require_error(attempt(member, "kv/txn", **request), "use fewer or smaller ranges", f"{name} on {member.name}")
        for member in cluster.members:
            require(member.client().get("mark") == (None, 0, revision), f"a refused request has changed {member.name}")
        counts = call(first, "kv/txn", success=[{"request_range": {**KEYS, "count_only": True}}] * 300)["responses"]
        require({one["response_range"]["count"] for one in counts} == {str(keys)}, "the counts are wrong")
        attempt(first, "kv/txn", compare=[HOLDS], success=[{"request_delete_range": KEYS}])
        wait(cluster, lambda: all(count_keys(member) == 0 for member in cluster.members), "the deletion of the keys")
    return f"{len(requests)} kinds of requests refused by each member"


def slow_compares(member, seconds):
    """Returns compares that take about this long. They pass over deleted keys, which the limit of the work does not count."""
    fill(member, 40_000, 20)
    call(member, "kv/deleterange", **KEYS)
    took = []
    for _ in range(3):
        begun = time.monotonic()
        call(member, "kv/txn", compare=[HOLDS] * 2)
        took.append((time.monotonic() - begun) / 2)
    return [HOLDS] * min(int(seconds / min(took)) + 1, PUTS_AT_ONCE)


def log_runs_beside_apply(cluster, compares):
    """Returns whether the leader commits a put while it still applies the compares."""
    leader = cluster.leader()
    committed, applied = "etcd_server_proposals_committed_total", "etcd_server_proposals_applied_total"
    wait(cluster, lambda: metric(leader, committed) == metric(leader, applied), "an idle log")
    before = metric(leader, applied)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        pool.submit(attempt, leader, "kv/txn", compare=compares, success=[MARK])
        wait(cluster, lambda: metric(leader, committed) > before, "the commit of the compares")
        pool.submit(attempt, leader, "kv/put", key=text("next"))
        wait(cluster, lambda: metric(leader, committed) > before + 1, "the commit of the put")
        beside = metric(leader, applied) == before
    wait(cluster, lambda: all(metric(member, applied) > before + 1 for member in cluster.members), "the end of the compares")
    return beside


def long_apply(options):
    """A single member always applies on the log's thread. In a cluster, the leader could also lose its role."""
    for size in 1, 3:
        with Cluster(options.binary, folder_of(options, f"long_apply-{size}"), size, FLAGS) as cluster:
            leader = cluster.leader()
            compares = slow_compares(leader, 3)
            term = leader.client().status()["raftTerm"]
            require(log_runs_beside_apply(cluster, compares), f"with {size} members, the log waits for the apply loop")
            call(leader, "kv/txn", compare=compares)
            for member in cluster.members:
                require("has not responded" not in member.log.read_text(encoding="utf-8"),
                        f"{member.name} takes its disk for hung")
                require(member.client().status()["raftTerm"] == term, f"{member.name} has seen an election")
    return "the log and the leader went on"


SCENARIOS = [large_revoke, large_deletes, large_expiry, many_small_results, too_much_work, long_apply]
