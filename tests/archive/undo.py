"""regent archive undo, without Kubernetes. undo_objects.py has the real controllers."""
import base64
import os
import re
import signal
import time

from canaries import must_fail
from regent_test import processes
from regent_test.checks import PATIENCE_SECONDS, execute, refused, require, succeeded, until
from regent_test.clients import text
from regent_test.nodes import COMPARED

SHOP = "/registry/namespaces/shop"
ACTIVE, TERMINATING = '{"metadata": {}}', '{"metadata": {"deletionTimestamp": "2026-01-02T03:04:05Z"}}'
REGISTRY = {"key": text("/registry/"), "range_end": text("/registry0")}
LEASE, ENCRYPTED = "/registry/leases/kube-system/kube-controller-manager", "k8s:enc:aescbc:v1:key:"
MANY = 6000


class Running:
    """An undo in the background."""

    def __init__(self, stage, node, *flags):
        self.log = stage.folder / f"undo-{time.monotonic_ns()}.log"
        self.process = processes.start([stage.program, "archive", "undo", f"--data-dir={node.data}", "--yes", *flags], self.log)
        stage.callback(processes.kill, self.process)

    def reach(self, words):
        until(lambda: words in self.log.read_text() or not processes.running(self.process), f"{words!r} in {self.log}")
        return self

    def end(self, how=0):
        return processes.end(self.process, how, PATIENCE_SECONDS), self.log.read_text()


def undo_without_check(stage, node, *flags):
    return Running(stage, node, *flags).reach("Checking in").end(signal.SIGINT)


def way_back(said):
    """Returns the flag that takes back the undo which has printed this."""
    return "--take-back=" + re.search(r"--take-back (\S+)", said)[1]


def by_creation(node, keys):
    kvs = sorted(node.call("kv/range", **keys).get("kvs", []), key=lambda kv: int(kv["create_revision"]))
    return [(base64.b64decode(kv["key"]), kv.get("value")) for kv in kvs]


def expect(node, keys, expected):
    found = by_creation(node, keys)
    require(found == expected, f"the keys, their values or their order differ: {[key for key, _ in found[:20]]}")


def expect_words(said, *words):
    require(all(word in said for word in words), f"the output lacks one of {words}: {said}")


def archiving(stage, size=1):
    """Only the undo can bring later changes into the archive."""
    nodes = stage.cluster(size)
    refused(nodes[-1].run("archive", "undo", "--prefix=k/"), "no archive")
    stage.begin(nodes[0], stage.directory())
    nodes[0].archive_hourly()
    return nodes


def restart(node, *flags):
    require(node.stop(signal.SIGTERM) in (0, -signal.SIGTERM), f"the node does not stop in order: see {node.log}")
    node.start(*flags)
    node.settle()


def undo_namespace(stage):
    node, = archiving(stage)
    owner, dependent = "/registry/z.example/widgets/shop/a", "/registry/pods/shop/a"
    for key, value in (SHOP, ACTIVE), (owner, "old"), (dependent, ""), (owner, "new"), (SHOP, ACTIVE):
        node.put(key, value)
    before = by_creation(node, REGISTRY)
    node.put("/registry/clusterroles/shop", "x")
    node.call("kv/put", key=text("/registry/events/shop/a"), lease=node.call("lease/grant", TTL=3600)["ID"])
    begun = node.put(SHOP, TERMINATING)
    node.call("kv/deleterange", key=text(dependent))
    node.put(SHOP, TERMINATING)
    refused(node.run("archive", "undo", "--namespace=shop"), "still terminating")
    node.call("kv/compaction", revision=node.call("kv/deleterange", **REGISTRY)["header"]["revision"], physical=True)
    expect_words(node.regent("archive", "undo", "--namespace=shop"), f"--revision {begun - 1} --yes", f"as of revision {begun - 1} (20", "lease (1 key)")
    refused(node.run("archive", "undo", "--namespace=shop", f"--revision={begun}", "--yes"), "already terminating")
    refused(node.run("archive", "undo", "--namespace=shop", f"--revision={begun + 100}"), "a moment before the deletion")
    refused(node.run("archive", "undo", "--namespace=shpo", "--yes"), "shpo was not deleted")
    expect(node, REGISTRY, [])
    running = Running(stage, node, "--namespace=shop").reach("Created 3 of 3")
    expect(node, REGISTRY, before)
    must_fail(lambda: expect(node, REGISTRY, sorted(before)), "order differ")
    node.call("kv/deleterange", key=text(dependent))
    refused(node.run("archive", "undo", "--namespace=shop"), "another undo")
    refused(running.end(), f"deleted again by a client or a controller (1 key):\n  {dependent}\n", "differs from the plan")
    expect_words(succeeded(undo_without_check(stage, node, "--namespace=shop")), "Created 1 of 1")
    expect(node, REGISTRY, before)
    return f"{len(before)} keys"


def undo_prefix(stage):
    """The printed command works in a shell, with authentication, and leaves a key alone that was written after the plan."""
    node, = archiving(stage)
    prefix = b"k/'\x1b[2J\n$(false) &=+%\xffa"
    for name in b"2", b"1", b"3":
        node.put(prefix + name, name)
    before = by_creation(node, COMPARED)
    time.sleep(3)
    second = int(time.time())
    time.sleep(3)
    for name in b"1", b"2", b"3":
        node.call("kv/deleterange", key=text(prefix + name))
    flag = "--prefix=" + os.fsdecode(prefix)
    expect_words(node.regent("archive", "undo", flag), "To create (1 key)")
    plan = node.regent("archive", "undo", flag, f"--time=@{second}")
    require(plan.replace("\n", "").isprintable(), f"the plan has control characters: {plan!r}")
    node.put(prefix + b"3", "later")
    for words in ("user", "add", "root:word"), ("user", "grant-role", "root", "root"), ("auth", "enable"):
        succeeded(node.etcdctl(*words))
    said = succeeded(execute("bash", "-c", plan.splitlines()[-1].replace("regent", '"$0"', 1), stage.program))
    expect_words(said, "Created 2 of 2", "all created keys still exist")
    succeeded(node.etcdctl("--user=root:word", "auth", "disable"))
    expect(node, COMPARED, [(prefix + b"3", text("later")), *before[:2]])
    node.call("kv/deleterange", key=text(prefix + b"3"))
    node.put(prefix + b"3", b"3")
    expect_words(node.regent("archive", "undo", flag, f"--time=@{second}", way_back(said), "--yes"), "Deleted 2 of 2 keys")
    expect(node, COMPARED, before[2:])
    return plan.splitlines()[-1].strip()


def undo_beyond_limits(stage):
    node, = archiving(stage)
    node.put("k/large", bytes(2 << 20))
    node.put("k/small", "x")
    before = by_creation(node, COMPARED)
    node.call("kv/deleterange", **COMPARED)
    restart(node, f"--max-request-bytes={1 << 20}")
    refused(undo_without_check(stage, node, "--prefix=k/"), "Too large to write (1 key):\n  k/large", "--max-request-bytes", "Created 1 of 2")
    restart(node, f"--quota-backend-bytes={3 << 20}")
    refused(node.run("archive", "undo", "--prefix=k/", "--yes"), "stopped at k/large", "quota", "--revision")
    restart(node)
    succeeded(node.etcdctl("alarm", "disarm"))
    running = Running(stage, node, "--prefix=k/").reach("Created 1 of 1")
    restart(node)
    running.end(signal.SIGINT)
    expect(node, COMPARED, before[::-1])
    return "a large value, the quota, and a stop"


def encrypting(stage):
    """Returns a node whose keys look like those of a Kubernetes with encrypted Secrets."""
    node, = archiving(stage)
    node.put(SHOP, ACTIVE)
    node.put("/registry/secrets/default/other", ENCRYPTED)
    return node


def undo_family_without_one(stage):
    """A client creates one key of a family while the undo waits for a new controller manager. The others still come together."""
    node = encrypting(stage)
    keys = [f"/registry/secrets/shop/{name}" for name in "abc"]
    node.put(LEASE, '{"metadata": {}, "spec": {"holderIdentity": "first"}}')
    for key in keys:
        node.put(key, ENCRYPTED + key)
    shop = {"key": text("/registry/secrets/shop/"), "range_end": text("/registry/secrets/shop0")}
    node.call("kv/deleterange", **shop)
    running = Running(stage, node, "--prefix=/registry/secrets/shop/").reach("Waiting up to")
    node.put(keys[1], ENCRYPTED)
    node.put(LEASE, '{"metadata": {}, "spec": {"holderIdentity": "second"}}')
    refused(running.reach("Checking in").end(signal.SIGINT), "Created 2 of 3", "differs from the plan in 1 key")
    first, _, last = node.call("kv/range", **shop)["kvs"]
    require(first["create_revision"] == last["create_revision"], "the family was written in parts")
    require(first["mod_revision"] != last["mod_revision"], "a watcher that resumes after the first key would miss the last one")
    return "one transaction"


def undo_without_proof_of_a_stop(stage):
    node = encrypting(stage)
    for name in "ab":
        node.put(f"/registry/secrets/shop/{name}", ENCRYPTED + "x" * (5 << 20))
    node.call("kv/deleterange", key=text("/registry/secrets/shop/"), range_end=text("/registry/secrets/shop0"))
    flags = ["--prefix=/registry/secrets/shop/", "--skip-restart-check"]
    refused(Running(stage, node, *flags).end(), "has no Lease", "nothing was written", "--force")
    expect_words(succeeded(undo_without_check(stage, node, *flags, "--force")), "Created 2 of 2")
    return "the operator confirms the stop"


def undo_across_a_crash(stage):
    """A client replaces a key, and the new job must still compare the result with the first plan."""
    node, = archiving(stage)
    for name in "ab":
        node.put("k/" + name, "former")
    node.call("kv/deleterange", **COMPARED)
    running = Running(stage, node, "--prefix=k/").reach("Checking in")
    node.call("kv/deleterange", key=text("k/b"))
    node.put("k/b", "other")
    node.stop()
    node.start()
    return refused(running.reach("Created 1 of 2").end(signal.SIGINT), "differs from the plan in 1 key").splitlines()[-1]


def undo_through_spare(stage):
    """The keys exceed the memory for sorting. First the command is interrupted, then the member that runs the job is killed."""
    *members, spare = archiving(stage, 4)
    for first in reversed(range(0, MANY, 100)):
        puts = [{"key": text(f"k/{number:05}"), "value": text(stage.random.randbytes(1000))} for number in range(first, first + 100)]
        spare.call("kv/txn", success=[{"request_put": put} for put in puts])
    before = by_creation(spare, COMPARED)
    spare.call("kv/deleterange", **COMPARED)
    refused(Running(stage, spare, "--prefix=k/").reach("Plan for").end(signal.SIGINT), "interrupted", "--revision")
    written = len(by_creation(spare, COMPARED))
    expect(spare, COMPARED, before[:written])
    running = Running(stage, spare, "--prefix=k/").reach("Plan for")
    next(node for node in members if "undo" in execute("ps", "-T", "-o", "comm=", str(node.process.pid))[1].split()).stop()
    expect_words(succeeded(running.reach("Checking in").end(signal.SIGINT)), "Starting again", f"Created {MANY - written} of {MANY - written}")
    expect(spare, COMPARED, before)
    return f"interrupted after {written} of {MANY} keys"


def take_back_loses_a_race(stage):
    """The first key is deleted last, so a client has the time of all other deletions to replace it."""
    node, = archiving(stage)
    for first in range(0, MANY, 100):
        node.call("kv/txn", success=[{"request_put": {"key": text(f"k/{number:05}")}} for number in range(first, first + 100)])
    node.call("kv/deleterange", **COMPARED)
    said = succeeded(undo_without_check(stage, node, "--prefix=k/"))
    target = "--revision=" + re.search(r"as of revision (\d+)", said)[1]
    running = Running(stage, node, "--prefix=k/", target, way_back(said)).reach("Plan for")
    for key in ("k/00000", "k/00001"):
        node.call("kv/deleterange", key=text(key))
    node.put("k/00000", "other")
    said = refused(running.end(), "Made again by a client meanwhile, and left (1 key):\n  k/00000", "differs from the plan in 1 key")
    expect(node, COMPARED, [(b"k/00000", text("other"))])
    return said.splitlines()[-1]


SCENARIOS = [undo_namespace, undo_prefix, undo_beyond_limits, undo_family_without_one, undo_without_proof_of_a_stop,
             undo_across_a_crash, undo_through_spare, take_back_loses_a_race]
