"""A cluster of an older release reaches this program through the previous release. tests/formats starts such clusters directly."""
import argparse
import contextlib
import json
import signal
from pathlib import Path

from contents import put, read_state, require_equal
from fixed_nodes import fixed_node, own_addresses
from regent_test import ROOT
from regent_test.checks import output_of, require, until
from regent_test.nodes import Node
from regent_test.releases import last_release
from regent_test.runner import Workspace

FIXTURE, FORMAT = ROOT / "tests/formats/fixtures/commands5-spares.tar.xz", 5


def status_of(node: Node) -> dict:
    return json.loads(node.regent("status", "--json", "--wait=ha"))


def install(nodes: list[Node], program: str, states: dict) -> None:
    for node in nodes:
        node.stop(signal.SIGTERM)
        node.program = program
        node.serve()
        require_equal(f"{node.name} with {program}", states[node.name], data_of(node))


def data_of(node: Node) -> dict:
    """A restart may move a vote."""
    return {name: fact for name, fact in read_state(node).items() if not name.startswith(("member ", "changes of voters"))}


def held_at_an_older_format(options: argparse.Namespace) -> str:
    """The hold survives the upgrade and the way back. The status says how to end it, and clients are served meanwhile."""
    with Workspace("upgrade", "held_at_an_older_format") as place, own_addresses(), contextlib.ExitStack() as stack:
        output_of("tar", "-xJf", FIXTURE, "-C", place.folder)
        count = len(json.loads(Path(place.folder, "expected.json").read_text()))
        nodes = [stack.enter_context(fixed_node(last_release(), place.folder, number, healing=True)) for number in range(1, count + 1)]
        first = nodes[0]
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_serving()
        first.regent("set", "upgrade=hold")
        for program in options.binary, last_release(), options.binary:
            for node in nodes:
                put(node, "held", node.name)
            install(nodes, program, {node.name: data_of(node) for node in nodes})
            upgrade = status_of(first)["upgrade"]
            require((upgrade["from_format"], upgrade["setting"]) == (FORMAT, "hold"), f"with {program}, the status has {upgrade}")
        require("a later release, run regent set upgrade=finish" in first.regent("status"), "the status lacks the instruction")
        before = data_of(first)
        first.regent("set", "upgrade=finish")
        until(lambda: "upgrade" not in status_of(first), "the newest format")
        require_equal("after the upgrade", before, data_of(first))
        first.regent("set", "name=shop-17")
        return f"{len(before)} facts"


SCENARIOS = [held_at_an_older_format]
