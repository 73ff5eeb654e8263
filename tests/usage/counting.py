"""`regent usage` and `regent inspect usage`."""
import base64
import contextlib
import json
import signal
import socket
from pathlib import Path

from keys import BINARY_KEY, PRIVATE, fill, put_many, usage_of
from regent_test.checks import PATIENCE_SECONDS, execute, require, succeeded, until
from regent_test.clients import fetch, text


def keys_by_group(usage):
    return {group["name"]: group["keys"] for group in usage["groups"]}


def require_totals(node):
    """Compares the totals with what etcd's API reports, and returns them."""
    count = int(node.call("kv/range", key=text("\0"), range_end=text("\0"), count_only=True).get("count", 0))
    size, usage = int(node.call("maintenance/status")["dbSizeInUse"]), usage_of(node)
    total = usage["total"]
    require(total["keys"] == count and total["live_bytes"] + total["history_bytes"] + usage["overhead_bytes"] == size == usage["used_bytes"],
            f"the store has {count} keys and {size} bytes, but the usage is {usage}")
    return total


def totals_and_groups(nodes):
    node, = nodes.start(1)
    require_totals(node)
    resources = fill(node)
    node.call("lease/grant", TTL=3600)
    require_totals(node)
    usage = usage_of(node)
    require(list(keys_by_group(usage).items()) == list(resources.items()), f"by resource: {usage}")
    require(usage["largest_keys"][0]["name"].endswith("/w0") and usage["most_written_keys"][0]["writes"] == 30, f"the keys: {usage}")
    for flag, expected in {"--by=namespace": {f"{PRIVATE}-a": 340, f"{PRIVATE}-b": 2, "": resources[""]},
                           f"--namespace={PRIVATE}-b": {"example.com/widgets": 1, "leases": 1},
                           "--prefix=/registry/e": {"/registry/events/": 300, "/registry/example.com/": 1}, "--prefix=a b&c": {}}.items():
        require((found := keys_by_group(usage_of(node, flag))) == expected, f"{flag} gives {found}")
    require(base64.b64decode(usage_of(node, "--prefix=\x1b")["groups"][0]["name_base64"]) == BINARY_KEY, "JSON changes a binary key")
    require(r"$'\x1b[2J\n\xff\x00" in (said := node.regent("usage", "--by=prefix")), f"a binary key is not escaped: {said!r}")
    require(PRIVATE not in node.regent("usage", "--json", "--keys=0"), "--keys=0 shows a name")

    deleted = node.call("kv/deleterange", key=text("/registry/events/"), range_end=text("/registry/events0"))
    require(require_totals(node)["history_bytes"] > 300_000, "deleted keys are no history")
    node.call("kv/compaction", revision=deleted["header"]["revision"])
    total = require_totals(node)
    require(total["history_bytes"] == total["writes"] == 0, f"after a compaction: {total}")


def stopped_node(nodes):
    node, = nodes.start(1)
    fill(node)
    node.call("lease/grant", TTL=3600)
    running = {flags: usage_of(node, *flags) for flags in ((), ("--by", "namespace"), ("--prefix=/registry/pods", "--keys=1"))}
    node.stop(signal.SIGTERM)
    for flags, usage in running.items():
        stopped = json.loads(succeeded(execute(node.program, "inspect", "usage", node.data, "--json", *flags)))
        require(stopped == usage | {"quota_bytes": 0}, f"inspect gives {stopped} instead of {usage}")
    for result, code, words in ((node.run("usage"), 3, "no server answers"), (node.run("usage", "--by=size"), 3, "--by must be"),
                                (node.run("usage", "pods"), 3, "unexpected argument pods"),
                                (execute(node.program, "inspect", "usage", node.data), 0, "example.com/widgets\n"),
                                (execute(node.program, "inspect", "usage", node.data, "--keys"), 2, "--keys needs a value"),
                                (execute(node.program, "inspect", "log", node.data, "--keys=1"), 2, "only for regent inspect usage")):
        require(result[0] == code and words in result[1], f"expected {code} and {words!r}, got {result}")


def on_a_spare(nodes):
    first, *_, spare = nodes.start(4)
    resources = fill(spare)
    until(lambda: keys_by_group(usage_of(spare)) == resources, "the usage on the spare")
    until(lambda: "example.com/widgets" in spare.page("/"), "the usage on the spare's page")
    for node in (first, spare):
        for port in (node.client_port, node.metrics_port):
            require(fetch("127.0.0.1", port, "/usage", timeout=PATIENCE_SECONDS)[0] == 404, f"{node.name} serves /usage without a login")
        require(PRIVATE not in node.page("/?by=namespace&keys=5"), f"the page of {node.name} shows a name")


def stop_during_scans(nodes):
    node, = nodes.start(1)
    put_many(node, "k", 5000, 10_000)
    for job in range(4):
        with contextlib.closing(socket.socket(socket.AF_UNIX)) as control:
            control.connect(str(next(path for path in Path(node.data).iterdir() if path.is_socket())))
            control.sendall(f"GET /usage?job={job} HTTP/1.1\r\nHost: regent\r\n\r\n".encode())
            require(control.recv(1000).startswith(b"HTTP/1.1 202"), "the scan does not start")
    code = node.stop(signal.SIGTERM)
    require(code in (0, -signal.SIGTERM), f"the node ends with {code}: see {node.log}")


def damaged_store(nodes):
    """A client's read of the damaged value would end the process. A visitor of the page must not."""
    node, = nodes.start(1)
    put_many(node, "k", 100, 10_000)
    node.stop(signal.SIGTERM)
    node.start()
    node.settle()
    blob = max(Path(node.data).glob("member/store-*/*.blob"), key=lambda path: path.stat().st_size)
    with blob.open("r+b") as file:
        file.seek(blob.stat().st_size // 2)
        file.write(bytes(100))
    until(lambda: "The store cannot be read" in node.page("/"), "the failure on the page")
    code, said = node.run("usage")
    require(code == 3 and blob.name in said, f"regent usage exits with {code}: {said}")
    node.put("after", "x")


SCENARIOS = [totals_and_groups, stopped_node, on_a_spare, stop_during_scans, damaged_store]
