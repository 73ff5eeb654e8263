"""The steps that one node performs, for itself or at the request of another control-plane node.

A node is *frozen* while the file FROZEN exists: systemd does not start its API server. The file names the move, its
coordinator, and the stores that are complete on this node. Steps of any other move have no effect.
"""
from __future__ import annotations

import contextlib
import json
import shutil
import socket
from pathlib import Path
from typing import Any, Callable

import following
from decisions import DQLITE, MIB, OTHER, REGENT, settle_problem, store_in, with_port, with_store
from machine import DATA, LOCKS, STATE, Failure, daemon, locked, read, read_record, remove, run, sync_services, write
from regent_store import PROGRAM
from stores import STORES

ARGUMENTS = DATA / "args/kube-apiserver"
FROZEN = STATE / "frozen"
ENABLED = STATE / "enabled"  # for "microk8s status"
HA_CLUSTER = LOCKS / "ha-cluster"


def current_store() -> str:
    if (LOCKS / "clustered.lock").exists():
        raise Failure("This node is a worker, which needs no add-on. Run the command on a control-plane node.")
    store = store_in(read(ARGUMENTS))
    if store is None:
        raise Failure(f"--etcd-servers in {ARGUMENTS} names neither dqlite nor Regent's socket. The add-on moves only these two.")
    return store


def version() -> str:
    return run(PROGRAM, "version").splitlines()[0]


def refuse_frozen() -> None:
    if frozen := read_record(FROZEN):
        raise Failure(f"A change is unfinished. Run on {frozen['coordinator']}: microk8s regent {frozen['command']}")


def check(target: str, addresses: list[str], release: str, free_bytes: int) -> None:
    """Fails if this node cannot take part in a move. Changes nothing."""
    refuse_frozen()
    if version() != release:
        raise Failure(f"The add-on has {version()} instead of {release}. Install the same release on all nodes.")
    if current_store() == target or [member.address for member in STORES[OTHER[target]].members()] != addresses:
        raise Failure("The node does not use this cluster's datastore. If it has left, remove it with remove-node.")
    if not HA_CLUSTER.exists():
        raise Failure("The add-on ha-cluster is disabled, but Regent's add-on needs it.")
    STORES[target].check_unused()
    for folder in (STATE, STORES[target].folder if STORES[target].folder.exists() else Path("/var/lib")):
        if shutil.disk_usage(folder).free < free_bytes:
            raise Failure(f"The move needs {free_bytes // MIB} MiB of free space in {folder}.")
    for address in addresses:
        check_port(address, STORES[target].port)


def check_port(address: str, port: int) -> None:
    try:
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection((address, port), timeout=5):
            raise Failure(f"Another program listens on {with_port(address, port)}. Stop it.")
    except OSError as error:
        raise Failure(f"{with_port(address, port)} is unreachable ({error}). Start that node, or open the port in the firewall.") from None


def freeze(move: str, coordinator: str, command: str, *, keeps_running: bool = False) -> None:
    """With `keeps_running`, an API server that runs goes on until stop()."""
    if not frozen_for(move):
        refuse_frozen()
        write(FROZEN, json.dumps({"move": move, "coordinator": coordinator, "command": command, "complete": [current_store()]}))
    # Without this lock, MicroK8s refuses joins and dbctl, which could now meet an outdated or half-filled store.
    remove(HA_CLUSTER)
    if not keeps_running:
        daemon("stop", "kubelite")


def stop(move: str) -> None:
    require_frozen(move)
    daemon("stop", "kubelite")


def invite(store: str, address: str) -> dict[str, str]:
    refuse_frozen()
    if current_store() != store:
        raise Failure(f"The node does not use {store}.")
    return STORES[store].invite(address)


def join(move: str, store: str, invitation: dict[str, str], address: str, *, follows: bool = False) -> None:
    require_frozen(move)
    STORES[store].join(invitation, address)
    if follows:
        following.open_source()


def prepare(move: str, store: str) -> None:
    """Confirms that the node has stayed frozen, and records that it can continue with the new store."""
    frozen = require_frozen(move)
    sync_services()
    write(FROZEN, json.dumps({**frozen, "complete": [*frozen["complete"], store]}))


def settle(move: str, store: str) -> None:
    """Ends the move on this node. With the old store, that is a rollback."""
    if frozen_for(move):
        continue_with(store)


def serving() -> str | None:
    """The store that this node's API server uses, unless it is frozen."""
    return None if FROZEN.exists() else current_store()


def continue_with(store: str) -> None:
    frozen = read_record(FROZEN)
    if problem := settle_problem(store, REGENT if ENABLED.exists() else DQLITE, frozen):
        raise Failure(problem)
    if frozen:
        write(FROZEN, json.dumps({**frozen, "complete": [store]}))
    following.close_source()
    STORES[OTHER[store]].retire()
    write(ARGUMENTS, with_store(read(ARGUMENTS), store))
    if store == REGENT:
        STORES[DQLITE].socket.symlink_to(STORES[REGENT].socket)  # "microk8s dbctl" knows only this path
        write(ENABLED)
    else:
        remove(ENABLED)
    write(HA_CLUSTER)
    sync_services()
    remove(FROZEN)
    daemon("restart", "kubelite")


def frozen_for(move: str) -> dict[str, Any] | None:
    frozen = read_record(FROZEN)
    return frozen if frozen and frozen["move"] == move else None


def require_frozen(move: str) -> dict[str, Any]:
    if frozen := frozen_for(move):
        return frozen
    raise Failure("The node no longer takes part in this move.")


STEPS: dict[str, Callable[..., Any]] = {
    "check": check, "freeze": freeze, "stop": stop, "invite": invite, "join": join, "prepare": prepare, "settle": settle, "serving": serving}


def perform(step: str, arguments: dict[str, Any]) -> Any:
    """A rollback waits here for a step whose coordinator has died."""
    with locked("step", wait=True):
        return STEPS[step](**arguments)
