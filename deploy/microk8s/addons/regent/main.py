"""Keeps the data of a MicroK8s cluster in Regent instead of dqlite."""
from __future__ import annotations

import argparse
import signal
import sys

import membership
import move
import peers
import steps
from decisions import DQLITE, REGENT, host_of, printable
from machine import STATE, Failure, locked, read_record, remove


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="microk8s regent", description=__doc__)
    add = parser.add_subparsers(dest="command", metavar="COMMAND", required=True).add_parser
    add("enable", help="move the cluster to Regent, also after an interruption")
    add("disable", help="move the cluster back to dqlite, also after an interruption")
    add("status", help="show this node's datastore, and any unfinished change")
    add("join", help="add this control-plane node, after microk8s join").add_argument(
        "address", type=lambda text: text if text.count(":") > 1 and "[" not in text else host_of(text), help="of another such node")
    leave = add("leave", help="take this control-plane node out of the cluster")
    leave.add_argument("--yes", action="store_true", help="even if the cluster loses its high availability")
    leave.add_argument("--force", action="store_true", help="even if Regent does not answer here, as after the removal of this node")
    add("remove-node", help="remove a node that has left").add_argument("name")
    alone = add("settle", help="end a move on this node alone, if another node is lost for good")
    alone.add_argument("store", choices=(DQLITE, REGENT))
    alone.add_argument("--yes", action="store_true", help="even though this node does not know the outcome of the move")
    add("serve")
    return parser.parse_args()


def status() -> None:
    frozen, journal = read_record(steps.FROZEN), read_record(move.JOURNAL)
    print(f"Datastore: {' or '.join(frozen['complete']) if frozen else steps.current_store()}")
    if journal:
        raise Failure(f"A move is unfinished, and ends with {journal['store']}. Run here: microk8s regent {move.COMMANDS[journal['store']]}")
    steps.refuse_frozen()
    if steps.current_store() == REGENT and not steps.ENABLED.exists():
        raise Failure("This node has not joined Regent yet. Run: microk8s regent join ADDRESS\n"
                      "If its cluster has gone back to dqlite, run microk8s regent leave --force, and join that again.")


def settle(store: str, *, yes: bool) -> None:
    journal = read_record(move.JOURNAL)
    if journal and journal["store"] != store and not (yes and any(move.uses(node, store) for node in journal["nodes"][1:])):
        raise Failure(f"The other nodes continue with {journal['store']}, so this one must do the same.")
    with locked("step", wait=True):
        frozen = read_record(steps.FROZEN)
        if frozen and len(frozen["complete"]) > 1 and not journal and not yes:
            raise Failure(f"Only {frozen['coordinator']} knows the outcome of the move, and the wrong store loses writes. If that node is "
                          "lost for good, compare microk8s regent status on all others, and add --yes.")
        if frozen or steps.ENABLED.exists():  # the second one for "snap revert"
            steps.continue_with(store)
        elif not journal:
            raise Failure("No move is unfinished on this node.")
    remove(move.JOURNAL)
    print(f"This node continues with {store}.")


def change(options: argparse.Namespace) -> None:
    if options.command == "join":
        membership.join(options.address)
    elif options.command == "leave":
        membership.leave(yes=options.yes, force=options.force)
    elif options.command == "remove-node":
        membership.remove_node(options.name)
    elif options.command == "settle":
        settle(options.store, yes=options.yes)
    else:
        move.move_to(REGENT if options.command == "enable" else DQLITE)


def main() -> None:
    options = parse()
    if not STATE.exists():
        raise Failure("The add-on is not set up on this node. Run the program install from its archive.")
    if options.command == "serve":
        peers.serve()
    elif options.command == "status":
        status()
    else:
        for number in (signal.SIGTERM, signal.SIGHUP):
            if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
                signal.signal(number, signal.default_int_handler)
        with locked("command", wait=False):
            change(options)


if __name__ == "__main__":
    try:
        main()
    except (Failure, OSError) as problem:
        sys.exit(printable(str(problem)))
    except KeyboardInterrupt:
        sys.exit("The command was interrupted. microk8s regent status shows whether anything is unfinished.")
