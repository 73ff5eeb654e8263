"""The nodes and the keys of a scenario."""
import contextlib
import json
import os
import shutil
from pathlib import Path

from members import ROOT, binary_of
from regent_test.clients import text
from regent_test.healing_nodes import until
from stage import Node

PRIVATE = "private"  # is in the name of every key and namespace
MARKUP = f'"><img src=x onerror=window.injected=1 id={PRIVATE}>'
ODD_KEYS = [f"/registry/{MARKUP}/a", f"/registry/<script>window.injected=1</script>{PRIVATE}", MARKUP, f"{PRIVATE}/plain/key"]
BINARY_KEY = b"\x1b[2J\n\xff\x00" + PRIVATE.encode()
PUTS_IN_TXN = 100


def put_many(node, prefix, count, value_bytes):
    for first in range(0, count, PUTS_IN_TXN):
        node.call("kv/txn", success=[{"request_put": {"key": text(f"{prefix}{number}"), "value": text(os.urandom(value_bytes))}}
                                     for number in range(first, min(count, first + PUTS_IN_TXN))])


def fill(node):
    """Returns the number of keys of each resource, the largest resource first."""
    put_many(node, f"/registry/events/{PRIVATE}-a/e", 300, 1000)
    put_many(node, f"/registry/pods/{PRIVATE}-a/{MARKUP}", 40, 4000)
    put_many(node, f"/registry/example.com/widgets/{PRIVATE}-b/w", 1, 90_000)
    for _ in range(30):
        node.put(f"/registry/leases/{PRIVATE}-b/leader", "x" * 1000)
    for key in (*ODD_KEYS, BINARY_KEY):
        node.put(key, "x")
    return {"events": 300, "pods": 40, "example.com/widgets": 1, "leases": 1, "": len(ODD_KEYS) + 1}


def usage_of(node, *flags):
    return json.loads(node.regent("usage", "--json", *flags))


class Nodes(contextlib.ExitStack):
    """All processes end with the `with` block."""

    def __init__(self, name):
        super().__init__()
        self.folder = Path(ROOT, "out/usage", name)
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)

    def start(self, count, *flags):
        """All nodes after the third are spares."""
        first, *others = nodes = [self.enter_context(Node(binary_of("regent"), self.folder, f"n{n + 1}", flags)) for n in range(count)]
        first.start()
        first.settle()
        first.regent("set", "standbys=0")
        for node in others:
            node.start("--join=" + first.token())
            node.settle()
        until(lambda: list(first.roles().values()).count("spare") == max(count - 3, 0), "the spares")
        return nodes

    def remove_data(self):
        for path in self.folder.iterdir():
            if path.is_dir():
                shutil.rmtree(path)
