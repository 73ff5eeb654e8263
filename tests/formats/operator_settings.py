"""A node that holds its upgrades, and whose archive has an operator's settings."""
import contextlib
import signal
from collections.abc import Callable
from pathlib import Path
from typing import Any

import archiving
from contents import write_round
from fixed_nodes import fixed_node
from regent_test import Failed
from regent_test.checks import output_of
from regent_test.nodes import Node


def set_and_archive(node: Node, folder: Path) -> None:
    (folder / "bucket").mkdir()
    with contextlib.chdir(folder):
        node.serve()
        write_round(node, 1)
        for setting in "upgrade=hold", "archive-keep=3650d":
            node.regent("set", setting)
        node.regent("archive", "start", "site.archive", f"--to={archiving.BUCKET}")
        node.stop(signal.SIGTERM)  # flushes the store
        node.serve()
        write_round(node, 2)
        node.regent("set", "voters=5")
        archiving.await_archive(node, lambda archive: archive["age_seconds"] == 0)


def require_settings(node: Node, *settings: str) -> None:
    if not set(settings) <= set((found := node.regent("get")).split()):
        raise Failed(f"{node.name} has the settings {found}")


def check_settings(check_data: Callable[..., None], program: Path, folder: Path, states: dict[str, Any]) -> None:
    with contextlib.chdir(folder):
        with fixed_node(program, folder, 2) as node:
            output_of(program, "restore", "site.archive", *node.identity())
            node.serve()
            require_settings(node, "archive-keep=3650d", "voters=5")
        with fixed_node(program, folder) as node:
            node.serve()
            require_settings(node, "upgrade=hold")
        check_data(program, folder, states)
