"""A node that holds its upgrades, and whose archive has an operator's settings."""
import contextlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

import archiving
from contents import write_round
from nodes import Node, execute
from regent_test import Failed


def set_and_archive(node: Node, folder: Path) -> None:
    (folder / "bucket").mkdir()
    with contextlib.chdir(folder):
        node.start()
        write_round(node, 1)
        for setting in "upgrade=hold", "archive-keep=3650d":
            node.control("set", setting)
        node.control("archive", "start", "site.archive", f"--to={archiving.BUCKET}")
        node.stop()  # flushes the store
        node.start()
        write_round(node, 2)
        node.control("set", "voters=5")
        archiving.await_archive(node, lambda archive: archive["age_seconds"] == 0)


def require_settings(node: Node, *settings: str) -> None:
    if not set(settings) <= set((found := node.control("get")).split()):
        raise Failed(f"{node.name} has the settings {found}")


def check_settings(check_data: Callable[..., None], program: Path, folder: Path, states: dict[str, Any]) -> None:
    with contextlib.chdir(folder):
        with Node(program, folder, 2) as node:
            execute(program, "restore", "site.archive", *node.membership())
            node.start()
            require_settings(node, "archive-keep=3650d", "voters=5")
        with Node(program, folder) as node:
            node.start()
            require_settings(node, "upgrade=hold")
        check_data(program, folder, states)
