"""A node that crashed while its bucket was away. Its spool has changes that its store has compacted, so a later program must
read the archive's rows, commands and spool in order to continue the timeline without a hole."""

import contextlib
import json
import signal
import time

from contents import ALL_KEYS, put, write_round
from fixed_nodes import fixed_node
from regent_test import Failed
from regent_test.checks import PATIENCE_SECONDS, output_of

BUCKET = "/proc/self/cwd/bucket"  # the store contains this path, and the fixture is unpacked anywhere
FILES = ["bucket", "site.archive"]


def await_archive(node, holds):
    end = time.monotonic() + PATIENCE_SECONDS
    while not holds(archive := json.loads(node.regent("status", "--json", "--wait=synced"))["archive"]):
        if time.monotonic() > end:
            raise Failed(f"the archive stays at {archive}")
        time.sleep(0.1)
    return archive


def fill_spool(node, folder):
    """Leaves the node running, and its bucket under the name "away"."""
    (folder / "bucket").mkdir()
    with contextlib.chdir(folder):
        node.serve()
        put(node, "in the base", "stays")
        node.regent("archive", "start", "site.archive", f"--to={BUCKET}")
        node.regent("set", "archive-keep=3650d")
        await_archive(node, lambda archive: archive["verified_time"])
        (folder / "bucket").rename(folder / "away")
        write_round(node, 1)  # compacts its first changes
        await_archive(node, lambda archive: archive["spool_bytes"])
        node.stop(signal.SIGTERM)  # flushes the store
        node.serve()
    node.regent("set", "archive-interval=1s")
    write_round(node, 2)
    last = put(node, "marked", "only in the log")
    await_archive(node, lambda archive: archive["newest_revision"] == last)


def check_timeline(check_data, program, folder, states):
    """Also runs `check_data`, and restores what that has written."""
    with contextlib.chdir(folder):
        with fixed_node(program, folder) as node:
            node.serve()
            await_archive(node, lambda archive: archive["age_seconds"] == 0 and archive["spool_bytes"] == 0)
        timelines = json.loads(output_of(program, "archive", "list", "site.archive", "--json"))["timelines"]
        if [len(timeline["spans"]) for timeline in timelines] != [1]:
            raise Failed(f"the timeline was not continued: {timelines}")
        check_data(program, folder, states)
        with fixed_node(program, folder) as node:
            node.serve()
            await_archive(node, lambda archive: archive["age_seconds"] == 0)
            expected = node.call_once("kv/range", **ALL_KEYS)["kvs"]
        with fixed_node(program, folder, 2) as node:
            output_of(program, "restore", "site.archive", *node.identity())
            node.serve()
            if node.call_once("kv/range", **ALL_KEYS)["kvs"] != expected:
                raise Failed("the restored keys differ")
