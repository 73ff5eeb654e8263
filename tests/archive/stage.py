"""The nodes, buckets and commands of a scenario."""
import contextlib
import os
import random
import shutil
import time
from typing import NamedTuple

import certificates
from regent_test import programs
from regent_test.checks import execute, refused, require, succeeded
from regent_test.clusters import form_cluster
from regent_test.nodes import FAST_FLAGS, Node
from regent_test.runner import Workspace

PREFIX = "sites/one"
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
        with Node(self.program, self.folder, "restored", healing=False) as node:
            node.restore_said = succeeded(self.run("restore", source or self.site, *target, *node.identity()))
            node.start()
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
