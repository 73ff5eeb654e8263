"""Control-plane nodes join and leave a cluster that uses Regent. Only an operator's command removes a member."""
from __future__ import annotations

import json
import socket

import peers
import steps
from decisions import DQLITE, REGENT, members_like
from dqlite_store import Dqlite
from machine import LOCKS, SNAP, Failure, is_local, kubectl, remove, run, write
from move import await_api_server
from regent_store import PROGRAM, Regent


def join(address: str) -> None:
    """Follows "microk8s join", which has brought the CA's key and pointed the API server to Regent's socket."""
    if steps.current_store() != REGENT:
        raise Failure("This node has not joined a cluster that uses Regent. First run the command that microk8s add-node prints there.")
    if not steps.frozen_for("join"):
        steps.refuse_frozen()
    invitation = peers.call(address, "invite", store=REGENT, address=address)
    if steps.frozen_for("join") or needs_join(invitation["cluster_id"]):
        steps.freeze("join", socket.gethostname(), f"join {address}")
        if steps.ENABLED.exists():
            Regent().retire()
            remove(steps.ENABLED)
        Regent().join(invitation, "")
        steps.settle("join", REGENT)
    await_api_server()
    print("This node is a member of the cluster's Regent.")


def needs_join(cluster_id: str) -> bool:
    """A single node gives up its own Regent, as it would give up its dqlite."""
    if not steps.ENABLED.exists():
        Regent().check_unused()
    elif Regent().status()["cluster_id"] == cluster_id:
        return False
    elif len(Regent().members()) > 1:
        raise Failure("This node is still a member of another cluster's Regent. Run microk8s regent leave, and join again.")
    return True


def leave(*, yes: bool, force: bool) -> None:
    """Gives this node an empty dqlite of its own, with which "microk8s leave" works."""
    if force:
        steps.settle("join", REGENT)  # gives up a join that has failed
    if not steps.frozen_for("leave"):
        require_regent("leave")
        remove_own_member(yes=yes, force=force)
    steps.freeze("leave", socket.gethostname(), "leave")
    Dqlite().start_empty("127.0.0.1", [])
    steps.prepare("leave", DQLITE)
    write(LOCKS / "no-cert-reissue")  # by this lock, "microk8s leave" recognises a node of a cluster
    steps.settle("leave", DQLITE)
    print("This node has left Regent. Running microk8s leave.")
    run("/snap/bin/microk8s", "leave")
    print(f"Now run on a remaining node: microk8s regent remove-node {socket.gethostname().lower()}")


def remove_own_member(*, yes: bool, force: bool) -> None:
    try:
        members = Regent().members()
    except Failure as error:
        if force:
            return
        raise Failure(f"{error}\nIf the cluster has removed this node already, add --force.") from None
    if len(members) == 1:
        raise Failure("This is the only control-plane node. To go back to dqlite, run: microk8s disable regent")
    own = [member.name for member in members if is_local(member.address)]
    if len(own) != 1:
        raise Failure(f"{len(own)} members have an address of this machine. Remove the right one with regent remove, then add --force.")
    run(PROGRAM, "remove", own[0], *(["--yes"] if yes else []))


def remove_node(name: str) -> None:
    require_regent("remove-node")
    node = json.loads(kubectl("get", f"node/{name}", "--output=json"))
    if members := members_like(node, Regent().members()):
        raise Failure(f"{name} is still a member of Regent. First run microk8s regent leave there. "
                      f"If the machine is lost for good, run here: regent remove {members[0].name}")
    # This is the part of "microk8s remove-node" that does not ask dqlite. It also revokes the node's tokens.
    run(SNAP / "usr/bin/python3", "-c", "import sys; sys.path.insert(0, sys.argv[1]); import remove_node as r; r.remove_node(sys.argv[2])",
        SNAP / "scripts/wrappers", name)
    print(f"{name} is removed.")


def require_regent(command: str) -> None:
    steps.refuse_frozen()
    if steps.current_store() != REGENT:
        raise Failure(f"This node does not use Regent. Run: microk8s {command}")
