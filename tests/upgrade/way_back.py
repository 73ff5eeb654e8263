"""Clusters under load go from the last release to this program, run on it, and go back (docs/operate/upgrade.md)."""
import argparse
import contextlib
import functools
import os
import shutil
import time
import types
from pathlib import Path
from typing import Any

from load import Load
from mock_bucket import MockBucket
from regent_test.checks import PATIENCE_SECONDS, require, succeeded, until
from regent_test.clients import Client
from regent_test.nodes import Node
from regent_test.releases import NEWEST_FORMAT, PREVIOUS_FORMAT, last_release
from rolling import await_synced, count_raises, replace_program
from stage import Stage
from two_machines import await_pair, begin_pair
from with_spares import LogsInAsRoot

PERIOD_SECONDS = 7 * 24 * 3600


class RootTcpClient(LogsInAsRoot, Client):
    pass


def root_client(node: Node, timeout: float = PATIENCE_SECONDS) -> Client:
    return RootTcpClient("127.0.0.1", node.client_port, timeout)


def as_root(node: Node, method: str, *arguments: Any) -> Any:
    """Repeats a method of Client until it succeeds."""
    with contextlib.closing(root_client(node)) as client:
        return until(lambda: getattr(client, method)(*arguments), f"{method} on {node.name}")


def ids_by_name(nodes: list[Node]) -> dict[str, str]:
    """The header of a response would not do, because a spare passes on that of a member."""
    status = until(lambda: (seen := nodes[0].status()).get("quorum") and seen, "a quorum")
    return {node["name"]: node["id"] for node in status["members"] + status["spares"]}


def load_on(nodes: list[Node]) -> Load:
    members = [types.SimpleNamespace(name=node.name, running=node.running, client=functools.partial(root_client, node)) for node in nodes]
    return Load(types.SimpleNamespace(members=members), pause=0.2)


def install(nodes: list[Node], program: str, load: Load) -> None:
    for node in nodes:
        replace_program(node, program)
        await_synced(node)
        load.await_write_after(time.monotonic())


def with_data(nodes: list[Node]) -> list[Node]:
    roles = until(lambda: len(found := nodes[0].roles()) == len(nodes) and found, "all nodes")
    return [node for node in nodes if roles[node.name] != "spare"]


def await_equal_stores(nodes: list[Node]) -> None:
    until(lambda: len({as_root(node, "post", "/v3/maintenance/hash", {})["hash"] for node in with_data(nodes)}) == 1, "equal digests")


def require_period(node: Node) -> None:
    """The status has the whole period ahead."""
    until(lambda: "ends" in node.status()["upgrade"], "the date")
    before, upgrade, after = time.time(), node.status()["upgrade"], time.time()
    require(before - 3600 < upgrade["ends"] - PERIOD_SECONDS <= after, f"at {after}, the status has {upgrade}")
    require((upgrade["from_format"], upgrade["to_format"]) == (PREVIOUS_FORMAT, NEWEST_FORMAT), f"the status has {upgrade}")
    for shown in node.run("status")[1], node.page("/"):
        require(f"Nodes can go back to {upgrade['from_version']} until 2" in shown, f"the status lacks the date: {shown}")


def go_back(nodes: list[Node], older: str, load: Load) -> None:
    """No node may need a repair for it, and the release must find nothing to warn of."""
    ids = ids_by_name(nodes)
    install(nodes, older, load)
    require((found := ids_by_name(nodes)) == ids, f"a node has needed a repair: the IDs were {ids}, and are {found}")
    until(lambda: (seen := nodes[0].run("status"))[0] == 0 and "Warning" not in seen[1], "a status without warnings")


def replace_a_voter(nodes: list[Node]) -> None:
    """The new program creates a data directory, and turns another one into that of a spare."""
    lost = with_data(nodes)[-1]
    watcher = next(node for node in nodes if node is not lost)
    lost.stop()
    until(lambda: (roles := watcher.roles()) and lost.name not in roles and list(roles.values()).count("voter") == 3, "a spare to vote")
    lost.start()
    until(lambda: lost.roles().get(lost.name) == "spare", "the former voter to be a spare")


def way_back_with_users_spares_and_an_archive(options: argparse.Namespace) -> str:
    with Stage("way_back_with_users_spares_and_an_archive", options.seed, suite="upgrade") as stage:
        stage.program = older = last_release()
        nodes = stage.cluster(5)
        first = nodes[0]
        stage.begin(first, stage.directory())
        for words in ("user", "add", "root:secret"), ("user", "grant-role", "root", "root"), ("auth", "enable"):
            succeeded(first.etcdctl(*words))
        raises = count_raises(nodes)

        def archive_all() -> int:
            revision: int = as_root(first, "put", "archived", "")
            first.archive(lambda seen: seen["restorable_revision"] >= revision, f"revision {revision} in the archive")
            return revision

        replace_program(first, options.binary)
        await_synced(first)
        first.regent("set", "upgrade=hold")
        await_equal_stores(nodes)
        nodes[1].regent("token", "revoke")
        with load_on(nodes) as load:
            install(stage.random.sample(nodes[1:], 4), options.binary, load)
            require(nodes[-1].regent("get", "upgrade") == "hold\n", "the hold is lost")
            require("no valid join token" in first.regent("token", "list"), "the hold is listed as a token")
            first.regent("set", "upgrade=wait")
            require_period(first)
            first.regent("set", "archive-keep=90d")
            replace_a_voter(nodes)
            for _ in range(18):
                as_root(first, "put", "ballast", os.urandom(1 << 20))
            first.archive(lambda seen: seen["verified_mark"] > 1, "a base that the new program has written")
            written, revision = set(load.acknowledged), archive_all()
            first.regent("set", "upgrade=hold")
            go_back(stage.random.sample(nodes, 5), older, load)
        await_equal_stores(nodes)
        archive_all()
        succeeded(stage.verify())
        with stage.restored(f"--revision={revision}") as restored:
            require(written <= as_root(restored, "keys", "load/"), "the release has not restored all writes")

        with load_on(nodes) as again:
            install(nodes, options.binary, again)
            require(count_raises(nodes) == raises and first.regent("get", "upgrade") == "hold\n", "the hold is lost")
            until(lambda: not first.status()["format_held_by"], "all nodes")
            first.regent("set", "upgrade=finish")
            until(lambda: "upgrade" not in first.status(), "the new command format")
            first.regent("set", "name=shop-17")
        archive_all()
        stage.program = options.binary
        with stage.restored() as restored:
            as_root(restored, "keys", "load/")
            require(restored.regent("get", "archive-keep") == "90d\n", "the setting has not survived the restore")
        return f"{load}; then {again}"


def way_back_with_a_witness(options: argparse.Namespace) -> str:
    """Each machine takes over from the other, with the new program and after the way back."""
    with Stage("way_back_with_a_witness", options.seed, suite="upgrade") as stage:
        stage.program = older = last_release()
        store = stage.enter_context(MockBucket(stage.folder))
        nodes = stage.random.sample(begin_pair(stage, store), 2)
        raises, kinds = count_raises(nodes), set()
        store.before = lambda request: kinds.add(request.body.partition(b"\n")[0]) if request.command == "PUT" else None

        def fail_each() -> None:
            for victim in nodes:
                await_pair(nodes)
                victim.stop()
                load.await_write_after(time.monotonic())
                victim.start()
            await_pair(nodes)

        with load_on(nodes) as load:
            for node in nodes:
                install([node], options.binary, load)
                await_pair(nodes)
            require_period(nodes[0])
            nodes[1].regent("set", "upgrade=hold")
            fail_each()
            go_back(nodes, older, load)
            fail_each()
        await_equal_stores(nodes)
        require(count_raises(nodes) == raises, "the command format has risen")
        formats = {kind for kind in kinds if b"this bucket" not in kind}  # no node reads the objects that test the bucket
        require(formats == {b"regent check-in 2", b"regent bid 1"}, f"the bucket has received {formats}")
        return str(load)


def way_back_after_a_recovery(options: argparse.Namespace) -> str:
    """A bad release may cost the quorum, and the way back is then needed most."""
    with Stage("way_back_after_a_recovery", options.seed, suite="upgrade") as stage:
        stage.program = older = last_release()
        survivor, *others = nodes = stage.cluster(3)
        with load_on(nodes) as load:
            install(nodes, options.binary, load)
        for node in others:
            node.stop()
        until(lambda: not survivor.status()["quorum"], "the loss of the quorum")
        survivor.regent("recover", "--yes")
        as_root(survivor, "put", "recovered", "")
        require("upgrade" in survivor.status(), "the recovery has ended the rollback period")
        for node in others:
            node.start()
        until(lambda: survivor.status()["highly_available"], "the return of the others")
        with load_on(nodes) as load:
            install(nodes, older, load)
        await_equal_stores(nodes)
        require(as_root(others[0], "keys", "recovered") == {"recovered"}, "a write is lost")
        return str(load)


def lose_store(node: Node, load: Load) -> None:
    """The node copies the store of another member, and keeps its ID."""
    before = ids_by_name([node])[node.name]
    node.stop()
    for store in Path(node.data, "member").glob("store-0*"):
        shutil.rmtree(store)
    node.start()
    await_synced(node)
    load.await_write_after(time.monotonic())
    require(ids_by_name([node])[node.name] == before, f"{node.name} has another ID after its repair")


def way_back_after_repairs_and_joins(options: argparse.Namespace) -> str:
    """Each program repairs its store from the other one, and joins through the other one."""
    with Stage("way_back_after_repairs_and_joins", options.seed, suite="upgrade") as stage:
        stage.program = older = last_release()
        first, second, third = nodes = stage.cluster(3)
        with load_on(nodes) as load:
            install([first], options.binary, load)
            lose_store(first, load)
            install([second], options.binary, load)
            lose_store(third, load)
            first.regent("set", "standbys=2")
            for number, (program, issuer) in enumerate([(options.binary, third), (older, first)], 4):
                nodes.append(stage.enter_context(Node(program, stage.folder, f"n{number}", first.flags)))
                nodes[-1].start("--join=" + issuer.token())
                await_synced(nodes[-1])
            install([node for node in nodes if node.program == older], options.binary, load)
            require_period(first)
            go_back(nodes, older, load)
        await_equal_stores(nodes)
        require(len(with_data(nodes)) == len(nodes), "a node that has joined has no data")
        return str(load)


SCENARIOS = [way_back_with_users_spares_and_an_archive, way_back_with_a_witness, way_back_after_a_recovery, way_back_after_repairs_and_joins]
