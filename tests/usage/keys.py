"""The nodes and the keys of a scenario."""
import json
import os

from regent_test import programs
from regent_test.checks import until
from regent_test.clients import text
from regent_test.clusters import Cluster
from regent_test.runner import Workspace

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


class Nodes(Workspace):
    def start(self, count, *flags):
        """All nodes after the third are spares."""
        nodes = self.enter_context(Cluster(programs.under_test(), self.folder / "nodes", count, flags, healing=True, prefix="n")).members
        until(lambda: list(nodes[0].roles().values()).count("spare") == max(count - 3, 0), "the spares")
        return nodes
