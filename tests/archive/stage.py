"""The nodes, buckets and commands of a scenario."""
import contextlib
import json
import os
import random
import shutil
import subprocess
import time
from typing import NamedTuple

import certificates
from regent_test import Failed, programs
from regent_test.clients import Connection, text
from regent_test.healing_nodes import PATIENCE_SECONDS, HealingNode, form_cluster, until
from regent_test.runner import Workspace
from spares import FAST_FLAGS
from unvisited import require

PREFIX = "sites/one"
COMPARED = {"key": text("k/"), "range_end": text("k0")}
START_OF_2026 = 1_767_225_600


class Name(NamedTuple):
    """Of an object below PREFIX, as in storage/archive/names.h."""
    text: str
    timeline: str
    kind: str
    number: int
    revision: int
    time: int

    @property
    def path(self):
        return f"{PREFIX}/{self.text}"


def names_in(store, kind):
    """Returns the objects of all bases or logs in their order."""
    paths = [path.removeprefix(PREFIX + "/").split("/") for path in sorted(store.objects(PREFIX + "/")) if f"/{kind}/0" in path]
    return [Name("/".join(path), *path[:2], *(int(field, 16) for field in path[2].split("-")[:3])) for path in paths]


class Directory:
    """Has the methods of an ObjectStore."""

    def __init__(self, folder):
        self.folder = folder
        (folder / PREFIX).mkdir(parents=True)

    def flags(self, prefix):
        return [f"--to={self.folder / prefix}"]

    def objects(self, prefix):
        return [os.path.relpath(f"{folder}/{name}", self.folder) for folder, _, names in os.walk(self.folder / prefix) for name in names]

    def get(self, name):
        return (self.folder / name).read_bytes()

    def put(self, name, body):
        (self.folder / name).write_bytes(body)

    def delete(self, name):
        (self.folder / name).unlink()


class State(NamedTuple):
    revision: int
    kvs: list


class Node(HealingNode):
    def call(self, method, **message):
        """Repeats a request of the JSON API until it succeeds."""
        with contextlib.closing(self.client()) as client:
            def attempt():
                self.require_running()
                return client.post("/v3/" + method, message)
            return until(attempt, f"{method} on {self.name}")

    def put(self, key, value):
        return int(self.call("kv/put", key=text(key), value=text(value))["header"]["revision"])

    def state(self):
        answer = self.call("kv/range", **COMPARED)
        return State(int(answer["header"]["revision"]), answer.get("kvs", []))

    def change(self, key):
        self.put("k/" + key, self.name)
        return self.state()

    def page(self, path):
        with contextlib.closing(Connection("127.0.0.1", self.metrics_port, PATIENCE_SECONDS)) as browser:
            return browser.request("GET", path, headers={"Accept": "text/html"})[1].decode()

    def status(self):
        said = self.run("status", "--json")[1]
        return json.loads(said) if said.startswith("{") else {}

    def archive(self, holds=bool, what="an archive"):
        """Waits until the status of the archive meets the condition, and returns it."""
        def attempt():
            self.require_running()
            return (seen := self.status().get("archive")) and holds(seen) and seen
        try:
            return until(attempt, what, pause=0.5)
        except Failed as failure:
            raise Failed(f"{failure}: {self.status().get('archive')}\nsee {self.log}") from None

    def archived(self, state):
        """Returns the state once it can be restored."""
        self.archive(lambda seen: seen["restorable_revision"] >= state.revision, f"revision {state.revision} in the archive")
        return state

    def archive_hourly(self) -> None:
        """Returns when the setting itself is archived, so that its restore point covers no later write."""
        before = self.archive(lambda seen: seen["age_seconds"] == 0, "all changes in the archive")["newest_mark"]
        self.regent("set", "archive-interval=1h")
        self.archive(lambda seen: seen["restorable_mark"] > before, "the setting in the archive")

    def outgrow_base(self):
        """Writes so much log, beside the compared keys, that a new base follows."""
        for _ in range(18):
            self.put("ballast", os.urandom(1 << 20))
        self.put("ballast", "")

    def etcdctl(self, *words):
        return execute(programs.tool("etcdctl"), "--endpoints=" + self.client_url, f"--command-timeout={PATIENCE_SECONDS}s", *words)


def execute(*command, **how):
    """Returns the exit code and what the command printed."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=2 * PATIENCE_SECONDS, check=False, **how)
    return done.returncode, done.stdout


def succeeded(result):
    require(result[0] == 0, f"a command exits with {result[0]}: {result[1]}")
    return result[1]


def refused(result, *words):
    code, said = result
    require(code == 1 and all(word in said for word in words), f"a command must fail with {words}; it exits with {code}: {said}")
    return said


def leader_of(nodes):
    def leads(node):
        with contextlib.closing(node.client()) as client:
            return (seen := client.status()) and seen.get("leader") == seen["header"]["member_id"]
    return until(lambda: next(filter(leads, nodes), None), "a leader")


def require_equal(found, expected, what):
    differing = [kv for kv in found + expected if kv not in found or kv not in expected]
    require(found == expected, f"{what} differs from the recorded range: {str(differing)[:600]}")


class Stage(Workspace):
    def __init__(self, name, seed, suite="archive"):
        super().__init__(suite, name)
        self.program, self.random = programs.under_test(), random.Random(seed)
        self.site, self.scratch = str(self.folder / "site.archive"), self.folder / "scratch"
        self.scratch.mkdir()

    def directory(self):
        return Directory(self.folder / "bucket")

    def store(self, kind, tls=False):
        folder = self.folder / "certificates"
        if tls:
            certificates.make_authority(folder)
            certificates.issue(folder, "store", ["127.0.0.1"])
        return self.enter_context(kind(self.folder / "bucket", certificates=folder if tls else None))

    def node(self, name):
        return self.enter_context(Node(self.program, self.folder, name, (*FAST_FLAGS, f"--max-request-bytes={8 << 20}")))

    def cluster(self, size, *flags):
        """All nodes after the third are spares. The flags are for the first one."""
        nodes = [self.node(f"n{number + 1}") for number in range(size)]
        form_cluster(nodes, *flags)
        nodes[0].regent("set", "archive-interval=1s")
        return nodes

    def begin(self, node, store):
        return node.regent("archive", "start", self.site, *store.flags(PREFIX))

    def run(self, *words):
        """Runs a command as on another machine. Whatever it leaves behind is in `scratch`."""
        return execute(os.path.abspath(self.program), *words, cwd=self.scratch, env=os.environ | {"TMPDIR": str(self.scratch)})

    def verify(self):
        return self.run("archive", "verify", self.site)

    @contextlib.contextmanager
    def restored(self, *target, source=None):
        """Yields a running node with the restored data."""
        with Node(self.program, self.folder, "restored") as node:
            peer = f"http://127.0.0.1:{node.peer_port}"
            flags = [f"--data-dir={node.data}", f"--initial-cluster=default={peer}", f"--initial-advertise-peer-urls={peer}"]
            node.restore_said = succeeded(self.run("restore", source or self.site, *target, *flags))
            node.spawn([self.program, *flags, f"--listen-peer-urls={peer}", f"--listen-client-urls={node.client_url}",
                        f"--advertise-client-urls={node.client_url}"])
            yield node
        shutil.rmtree(node.data)

    def expect(self, state, *target):
        """A restore must yield the keys of this state, at a revision that no client has seen."""
        by_clock = 10**6 * (int(time.time()) - 2 - START_OF_2026)  # the bucket's clock has whole seconds
        with self.restored(*target) as node:
            found = node.state()
        require_equal(found.kvs, state.kvs, f"the restore of {' '.join(target) or 'the newest state'}")
        require(found.revision > max(state.revision, by_clock), f"revision {state.revision} is restored as {found.revision}")

    def expect_each(self, states, *target):
        for state in states:
            self.expect(state, f"--revision={state.revision}", *target)

    def expect_no_restore(self, target, *words):
        said = refused(self.run("restore", self.site, *target, f"--data-dir={self.scratch}/data"), *words)
        require(not os.listdir(self.scratch), f"a failed command has left {os.listdir(self.scratch)}")
        return said
