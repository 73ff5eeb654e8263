"""The segments of the log keep the suffix of 0.3.0 for as long as a node may go back to that release."""
from pathlib import Path

from late_disks import await_whole, id_of, write_keys
from lost_logs import segments
from regent_test.healing_nodes import HealingNode, form_cluster, until
from release_upgrade import FOURTH_RELEASE
from rolling import await_synced, finish_upgrade, replace_program
from spares import FAST_FLAGS
from stage import Stage
from unvisited import require
from upgrade import build_older


def way_back_to_former_suffix(options):
    with Stage("way_back_to_former_suffix", options.seed, suite="upgrade") as stage:
        older = build_older(FOURTH_RELEASE)
        nodes = [stage.enter_context(HealingNode(older, stage.folder, f"n{number}", FAST_FLAGS)) for number in range(1, 4)]

        def move(node, program):
            replace_program(node, program)
            await_synced(node)

        form_cluster(nodes)
        ids = [id_of(node) for node in nodes]
        for program in options.binary, older, options.binary:
            for node in nodes[:2]:
                move(node, program)
                write_keys(node)
        move(nodes[2], options.binary)
        require({path.suffix for node in nodes for path in segments(node.data)} == {".log"}, "a segment was renamed while a node could go back")
        finish_upgrade(nodes)
        until(lambda: {path.suffix for node in nodes for path in segments(node.data)} == {".seg"}, "the new suffix")
        identity = Path(nodes[0].data, "member/identity").read_bytes()
        replace_program(nodes[0], older)
        nodes[0].await_log("has format version 3")
        require(nodes[0].process.wait(60) == 1 and Path(nodes[0].data, "member/identity").read_bytes() == identity, "the release has used the data")
        nodes[0].program = options.binary
        nodes[0].start()
        await_whole(nodes)
        require([id_of(node) for node in nodes] == ids, "a member has needed a repair")


SCENARIOS = [way_back_to_former_suffix]
