"""Moves a cluster from one store to the other, as a two-phase commit that this node coordinates.

The journal names the store with which all nodes continue. That is the old one until every API server is stopped, the copy
is verified and every node has joined it. Success, failure and the next command after a crash all end in finish().
"""
from __future__ import annotations

import contextlib
import json
import shutil
import socket
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import export
import following
import peers
import steps
from decisions import DQLITE, OTHER, REGENT, differing_keys, first_revision, machines, membership_problems, needed_bytes, printable
from machine import STATE, Failure, is_local, kubectl, read_record, remove, retry, run, write
from stores import STORES

JOURNAL = STATE / "journal"
SCRATCH = STATE / "scratch"
COMMANDS = {REGENT: "enable", DQLITE: "disable"}


def move_to(target: str) -> None:
    finish()
    steps.refuse_frozen()
    if steps.current_store() == target:
        print(f"The cluster's data is in {target}.")
        return
    nodes = check_nodes(target)
    move = uuid.uuid4().hex
    write(JOURNAL, json.dumps({"move": move, "nodes": nodes, "store": OTHER[target]}))
    try:
        print(f"If this command is interrupted, run on this node: microk8s regent {COMMANDS[target]}")
        prepare_store(target, nodes, move)
        write(JOURNAL, json.dumps({"move": move, "nodes": nodes, "store": target}))
    except (Failure, OSError) as error:
        print(printable(str(error)), file=sys.stderr)  # now, because the rollback may fail, too
        raise Failure(f"The move has failed and was rolled back. The cluster's data is in {OTHER[target]}.") from None
    finally:
        finish()
    print(f"The cluster's data is in {target}. Each node keeps its old data in {STATE}/old-*.")


def check_nodes(target: str) -> list[str]:
    """Returns the addresses of all control-plane nodes, this one first."""
    print("Checking all control-plane nodes.")
    source = STORES[OTHER[target]]
    members = source.members()
    control_plane = kubectl("get", "nodes", "--selector=node.kubernetes.io/microk8s-controlplane", "--output=name").split()
    addresses = [member.address for member in members]
    nodes = sorted(machines(members), key=is_local, reverse=True)
    if not is_local(nodes[0]):
        raise Failure(f"This machine has none of the datastore's addresses: {', '.join(nodes)}. Run the command on one of those.")
    size = int(run("du", "-sk", f"{source.folder}/", accepted=(0, 1)).split()[0]) * 1024  # files may vanish meanwhile
    refuse(membership_problems(members, control_plane)
           or on_all(nodes, "check", target=target, addresses=addresses, release=steps.version(), free_bytes=needed_bytes(size)),
           "Nothing was changed.")
    return nodes


def prepare_store(target: str, nodes: list[str], move: str) -> None:
    """Afterwards, the API servers are stopped, and each node can continue with either store."""
    refuse(on_all(nodes, "freeze", move=move, coordinator=socket.gethostname(), command=COMMANDS[target], keeps_running=True))
    follows = target == REGENT and begin_following()
    if follows:
        join_nodes(target, nodes, move, follows=True)
    print("Stopping the API servers.")
    refuse(on_all(nodes, "stop", move=move))
    if follows:
        following.finish()
    else:
        copy_data(target, nodes[0])
        join_nodes(target, nodes, move, follows=False)
    if {member.address for member in STORES[OTHER[target]].members()} - set(nodes):
        raise Failure("A node has joined the cluster or changed its address meanwhile. Run the command again.")
    refuse(on_all(nodes, "prepare", move=move, store=target))


def begin_following() -> bool:
    """Older versions of k8s-dqlite list and watch in other ways, but their own migrator can read them."""
    print("Copying the keys to regent. The API servers keep running.")
    try:
        following.start()
    except Failure as error:
        print(f"Regent cannot follow dqlite, so the API servers must stop for the copy. {printable(str(error))}")
        STORES[REGENT].retire()
        return False
    return True


def copy_data(target: str, address: str) -> None:
    old, new = STORES[OTHER[target]], STORES[target]
    SCRATCH.mkdir(mode=0o700)
    revision = first_revision(retry(old.revision))
    digests = export.save(old.socket, SCRATCH / "old")
    print(f"Copying {len(digests)} keys to {target}.")
    # A single dqlite listens on loopback, so that it survives a new address. MicroK8s changes that when a node joins.
    new.create(SCRATCH / "old", revision, address if len(old.members()) > 1 else "127.0.0.1")
    # The migrator reports success even if it could not write a key.
    if keys := differing_keys(digests, export.save(new.socket, SCRATCH / "new")):
        raise Failure(f"The copy differs in {len(keys)} of the keys, such as {keys[0].decode(errors='replace')!r}.")
    if new.revision() < revision:
        raise Failure(f"The copy has the revision {new.revision()} instead of at least {revision}.")


def join_nodes(target: str, nodes: list[str], move: str, *, follows: bool) -> None:
    for node in nodes[1:]:
        print(f"Adding {node}.")
        peers.call(node, "join", move=move, store=target, invitation=STORES[target].invite(nodes[0]), address=node, follows=follows)


def finish() -> None:
    """Lets all nodes continue with the journal's store. A node that is down does not hold up the others."""
    shutil.rmtree(SCRATCH, ignore_errors=True)
    journal = read_record(JOURNAL)
    if journal is None:
        return
    move, store = journal["move"], journal["store"]
    refuse([f"{node} uses {OTHER[store]}, but this node has decided on {store}." for node in journal["nodes"][1:] if uses(node, OTHER[store])],
           "Compare microk8s regent status on the cluster's other nodes, and run here with their store: microk8s regent settle STORE --yes")
    with contextlib.suppress(OSError):  # the terminal may be gone
        print(f"Starting the API servers with {store}.")
    # This node is the last, so that the others show the outcome if it is lost.
    problems = on_all(journal["nodes"][1:], "settle", move=move, store=store) + on_all(["127.0.0.1"], "settle", move=move, store=store)
    refuse(problems, f"These nodes may have no API server. When they are repaired, run here: microk8s regent {COMMANDS[store]}")
    remove(JOURNAL)
    await_api_server()


def uses(node: str, store: str) -> bool:
    """An operator may have given this node up, and ended the move on the others."""
    try:
        return bool(peers.call(node, "serving") == store)
    except Failure:
        return False


def await_api_server() -> None:
    try:
        retry(lambda: kubectl("get", "--raw=/readyz"), 300)
    except Failure as error:
        raise Failure(f"The API server is not ready. See journalctl --unit=snap.microk8s.daemon-kubelite. {error}") from None


def on_all(nodes: list[str], step: str, **arguments: Any) -> list[str]:
    """Performs a step on all nodes at once, and returns their problems."""
    with ThreadPoolExecutor() as pool:
        calls = [pool.submit(peers.call, node, step, **arguments) for node in nodes]
    return [str(call.exception()) for call in calls if call.exception()]


def refuse(problems: list[str], *advice: str) -> None:
    if problems:
        raise Failure("\n".join([*problems, *advice]))
