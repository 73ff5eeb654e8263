"""The add-on's decisions, as pure functions."""
from __future__ import annotations

import re
from typing import Any, NamedTuple
from urllib.parse import urlsplit

DQLITE, REGENT = "dqlite", "regent"
OTHER = {DQLITE: REGENT, REGENT: DQLITE}
# MicroK8s recognises dqlite by this text. A shell expands the variable.
ENDPOINTS = {DQLITE: "unix://${SNAP_DATA}/var/kubernetes/backend/kine.sock:12379", REGENT: "unix:///var/lib/regent/client/client.sock"}
ETCD_SERVERS = re.compile(r"^[ \t]*--etcd-servers[= \t]+(\S+)", re.MULTILINE)
EVENTS, EVENT_SECONDS = "/registry/events/", 300  # MicroK8s' --event-ttl
MIB = 1 << 20


class Member(NamedTuple):
    """A node of a store. API servers use the store's local socket, so only members can have a working one."""
    name: str
    address: str  # empty for a retired member of Regent


def store_in(arguments: str) -> str | None:
    """The store that the API server's arguments name, or None for any other datastore."""
    endpoint = ",".join(value.strip("\"'") for value in ETCD_SERVERS.findall(arguments))
    if re.fullmatch(r"unix://[^,]*/var/kubernetes/backend/kine\.sock:12379", endpoint):
        return DQLITE
    return REGENT if endpoint == ENDPOINTS[REGENT] else None


def with_store(arguments: str, store: str) -> str:
    return ETCD_SERVERS.sub(f"--etcd-servers={ENDPOINTS[store]}", arguments)


def zone_flags(ha_conf: str) -> list[str]:
    return [f"--zone={domain}" for domain in re.findall(r"^\ufeff?failure-domain[= \t]+(\d+)", ha_conf, re.MULTILINE)[-1:]]


def without_membership(settings: str) -> str:
    """Removes from /etc/default/regent what ties the machine to one cluster."""
    return re.sub(r"(?m)^ETCD_(JOIN|INITIAL_CLUSTER_STATE)=.*\n?", "", settings)


def host_of(url: str) -> str:
    return urlsplit(url if "//" in url else f"//{url}").hostname or ""


def with_port(address: str, port: int) -> str:
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def regent_members(status: dict[str, Any]) -> list[Member]:
    nodes = [node for kind in ("members", "spares") for node in status.get(kind, [])]
    names = {node["name"] for node in nodes}
    nodes += [node for node in status.get("retired", []) if node["name"] not in names]  # the others were replaced
    return sorted(Member(node["name"], host_of((node.get("peer_urls") or [""])[0])) for node in nodes)


def machines(members: list[Member]) -> list[str]:
    """Each address once. A machine that has lost its data and joined again is listed twice for a while."""
    return list(dict.fromkeys(member.address for member in members))


def membership_problems(members: list[Member], control_plane: list[str]) -> list[str]:
    """Finds signs of an API server that a move would not stop. `control_plane` has the names of Kubernetes' Nodes."""
    problems = [f"{name} has no address. Start it, or remove it with regent remove." for name, address in members if not address]
    if len(control_plane) > len(machines(members)):
        problems.append(f"Kubernetes has the control-plane nodes {', '.join(control_plane)}, but the datastore has only "
                        f"{', '.join(member.name for member in members)}. Start the missing nodes, or remove them with remove-node.")
    return problems


def members_like(node: dict[str, Any], members: list[Member]) -> list[Member]:
    """The members that may run on the machine of a Kubernetes Node."""
    addresses = {entry["address"] for entry in node.get("status", {}).get("addresses", [])}
    return [member for member in members if member.name.lower() == node["metadata"]["name"] or member.address in addresses]


def needed_bytes(store_bytes: int) -> int:
    """Space for two exports, the file to restore from, the new store and its reserve."""
    return 4 * store_bytes + 600 * MIB


def first_revision(last_revision: int) -> int:
    """Where the new store begins. The old one still expires keys, so there is a margin."""
    return last_revision + 1_000_000_000


def is_copied(key: bytes) -> bool:
    """API servers and k8s-dqlite write these keys again when they start. A copy of a lease would never expire."""
    return key != b"/registry/health" and not key.startswith((b"/registry/masterleases/", b"/registry/peerserverleases/"))


def seconds_to_live(key: bytes) -> int:
    return EVENT_SECONDS if key.startswith(EVENTS.encode()) else 0


def differing_keys(source: dict[bytes, bytes], copy: dict[bytes, bytes]) -> list[bytes]:
    """Compares the digests of two stores. An event may have expired in the copy."""
    return sorted(key for key in source.keys() | copy.keys()
                  if source.get(key) != copy.get(key) and (key in copy or not seconds_to_live(key)))


def settle_problem(store: str, current: str, frozen: dict[str, Any] | None) -> str | None:
    """Why a node must not continue with `store`. `frozen` is its record of an unfinished move."""
    if store in (frozen["complete"] if frozen else [current]):
        return None
    return f"{store} does not have the cluster's current data on this node. Continue with {OTHER[store]}."


def printable(text: str) -> str:
    return "".join(letter if letter.isprintable() or letter == "\n" else "?" for letter in text)
