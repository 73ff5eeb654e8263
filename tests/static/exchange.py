"""The deb's program and the static one take turns on one data directory. With --arm64, they also differ in their architecture."""
import signal

from contents import differences, put, read_state, require_equal, write_round
from fixed_nodes import fixed_node
from regent_test import ROOT, programs
from regent_test.checks import require


def data_is_exchangeable(program, _work, logs):
    folder = logs / "exchange"
    folder.mkdir()
    of_deb = ROOT / programs.SHIPPED
    written = None
    # After a stop, the next program finds the writes in the store's tables. After a kill, it also replays the log.
    turns = [(writer, ending) for ending in (signal.SIGTERM, signal.SIGKILL) for writer in (of_deb, program)]
    for number, (writer, ending) in enumerate([*turns, turns[0]], start=1):
        with fixed_node(writer, folder) as node:
            node.serve()
            if written:
                require_equal(f"{writer} in turn {number}", written, read_state(node))
            write_round(node, number)
            put(node, "changing", "after the compaction")
            before, written = written, read_state(node)
            require(not before or differences(before, written), "the comparison misses a round of writes")
            node.stop(ending)
    require(any(folder.rglob("*.sst")) and any(folder.rglob("*.blob")), "the store lacks tables or blob files")
    return f"{len(written)} facts"
