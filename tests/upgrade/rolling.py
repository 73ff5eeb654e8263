"""The steps of docs/operate/upgrade.md for an upgrade from the last release, on self-healing nodes."""
import signal

from regent_test.checks import PATIENCE_SECONDS, require, until
from regent_test.clusters import leader_of
from regent_test.nodes import Node
from regent_test.releases import RAISING


def replace_program(node, program):
    code = node.stop(signal.SIGTERM)
    require(code in (0, -signal.SIGTERM), f"{node.name} exits with {code} after SIGTERM: see {node.log}")
    node.program = program
    node.start()


def await_synced(node):
    node.regent("status", "--wait=synced", f"--timeout={PATIENCE_SECONDS}s")


def in_turn(nodes, program, chance):
    """Yields each node, whose program the caller replaces. The leader is the second, and the rest of the order is random.
    At the end, it finishes the upgrade."""
    raises, order = count_raises(nodes), chance.sample(nodes, len(nodes))
    for turn in range(len(nodes)):
        require(count_raises(nodes) == raises, "the command format has risen before the last node was upgraded")
        leader, old = leader_of(nodes), [node for node in order if node.program != program]
        yield leader if turn > 0 and leader in old else next((node for node in old if node is not leader), leader)
    require(count_raises(nodes) == raises, "the command format has risen without a rollback period")
    finish_upgrade(nodes)


def finish_upgrade(nodes: list[Node]) -> None:
    raises = count_raises(nodes)
    until(lambda: nodes[0].run("set", "upgrade=finish")[0] == 0, "regent set upgrade=finish")
    until(lambda: count_raises(nodes) > raises, "the new command format")


def count_raises(nodes):
    return sum(node.logged().count(RAISING) for node in nodes)
