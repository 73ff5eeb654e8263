"""A node with text settings in its store, its log and its archive, and the report that it has written to the fleet."""
import contextlib
import json
import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "archive"))

import archiving
from contents import write_round
from fixed_nodes import fixed_node
from mock_bucket import MockBucket
from regent_test import Failed
from regent_test.checks import PATIENCE_SECONDS, output_of
from regent_test.nodes import Node
from site_reports import PLACE, access, sites
from witnessing import ADDRESS

REPORTS = "reports.json"
FILES = [*archiving.FILES, REPORTS]
SETTINGS = f"name=in-the-log\nfleet={PLACE}\n"


def report_and_archive(node: Node, folder: Path) -> None:
    (folder / "bucket").mkdir()
    with contextlib.chdir(folder), MockBucket(folder, ADDRESS) as bucket:
        node.serve()
        write_round(node, 1)
        node.regent("set", "name=in-the-store")
        node.regent("set", f"fleet={PLACE}", *access(bucket))
        node.regent("archive", "start", "site.archive", f"--to={archiving.BUCKET}")
        node.regent("set", "archive-keep=3650d")
        node.stop(signal.SIGTERM)  # flushes the store
        node.serve()
        write_round(node, 2)
        node.regent("set", "name=in-the-log")
        node.regent("set", f"fleet={PLACE}")
        archiving.await_archive(node, lambda archive: archive["age_seconds"] == 0)
        (folder / REPORTS).write_text(json.dumps({name: body.decode() for name, body in dict(bucket.stored).items()}))


def require_settings(node: Node) -> None:
    if SETTINGS not in (found := node.regent("get")):
        raise Failed(f"{node.name} has the settings {found}")


def check_reports(check_data: Callable[..., None], program: Path, folder: Path, states: dict[str, Any]) -> None:
    """The old reports must be readable, and the node must report again with the old credentials."""
    with contextlib.chdir(folder), MockBucket(folder, ADDRESS) as bucket:
        old = {name: text.encode() for name, text in json.loads((folder / REPORTS).read_text()).items()}
        bucket.stored, bucket.modified = dict(old), dict.fromkeys(old, time.time())
        site = sites(str(program), bucket)["in-the-log"]
        if (site["health"], site["nodes"], len(site["versions"])) != ("not_ha", 1, 1) or site["backup_age_seconds"] is None:
            raise Failed(f"the old report is read as {site}")
        with fixed_node(program, folder, 2) as node:
            output_of(program, "restore", "site.archive", *node.identity())
            node.serve()
            require_settings(node)
        with fixed_node(program, folder) as node:
            node.serve()
            require_settings(node)
            end = time.monotonic() + PATIENCE_SECONDS
            while set(bucket.objects()) <= old.keys():
                if time.monotonic() > end:
                    raise Failed("the node does not report")
                time.sleep(0.2)
        check_data(program, folder, states)
