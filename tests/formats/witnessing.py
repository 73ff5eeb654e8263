"""Two members with a pact in their stores, a renewed one only in their logs, and the objects of their witness."""
import contextlib
import json
import shutil
import signal
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "archive"))

from contents import differences, read_history, write_round
from fixed_nodes import fixed_node
from mock_bucket import MockBucket
from regent_test import Failed

FILE = "witness.json"
ADDRESS = "127.0.77.9", 23820


def make_pact(nodes, folder):
    backups = [f"--backup-dir={folder}/backups", "--backup-interval=0"]
    (folder / "backups").mkdir()
    with MockBucket(folder, ADDRESS) as bucket:
        nodes[0].serve(*backups)
        nodes[1].serve("--join=" + json.loads(nodes[0].regent("token", "--json"))["join"], *backups)
        write_round(nodes[0], 1)
        nodes[0].regent("witness", "start", *bucket.flags("site"))
        write_round(nodes[1], 2)
        for node in nodes:
            node.regent("backup")  # flushes the store
        nodes[0].regent("drain", "n2")
        nodes[0].regent("undrain", "n2")
        for node in nodes:
            node.regent("status", "--wait=ha")
        write_round(nodes[0], 3)
        (folder / FILE).write_text(json.dumps({name: body.decode() for name, body in dict(bucket.stored).items()}))


@contextlib.contextmanager
def old_bucket(folder):
    with MockBucket(folder, ADDRESS) as bucket:
        bucket.stored = {name: text.encode() for name, text in json.loads((folder / FILE).read_text()).items()}
        yield


def check_pact(check_directories, program, folder, states):
    """One member alone must win with the old setting and the old check-ins."""
    alone = folder / "alone"
    shutil.copytree(folder / "n2", alone / "n2")
    with old_bucket(folder), fixed_node(program, alone, 2, healing=True) as node:
        node.serve()
        found = read_history(node, states["n2"]["revision"])
        node.stop(signal.SIGKILL)
    if not found or (differing := differences({name: states["n2"].get(name) for name in found}, found)):
        raise Failed(f"n2 alone has other keys: {found and differing[:10]}")
    with old_bucket(folder):
        check_directories(program, folder, states, changing=("changes of voters", "member "))  # the other one takes over
