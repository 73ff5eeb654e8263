"""Lets a new Regent follow dqlite while the API servers still run, so that they stop only for the switch.

No client uses Regent before the journal names it, so a rollback loses nothing.
"""
from __future__ import annotations

from dqlite_store import Dqlite
from machine import retry, run
from regent_store import PROGRAM, Regent

UNIT = "regent-microk8s-source"
SOCKET = f"/run/{UNIT}.sock"


def open_source() -> None:
    """Only root may use dqlite's socket, so Regent gets a proxy. Each node needs one, because any of them may lead."""
    close_source()
    properties = (f"ListenStream={SOCKET}", "SocketUser=regent", "SocketMode=0600", "RemoveOnStop=yes")
    run("systemd-run", f"--unit={UNIT}", "--collect", *(f"--socket-property={one}" for one in properties),
        "/lib/systemd/systemd-socket-proxyd", Dqlite.socket)


def close_source() -> None:
    run("systemctl", "stop", f"{UNIT}.socket", f"{UNIT}.service", accepted=(0, 5))  # 5: there is no such unit


def start() -> None:
    """Returns when this node has a complete copy, which a comparison has confirmed."""
    Regent().start()
    open_source()
    run(PROGRAM, "move", "start", f"--from=unix://{SOCKET}", "--timeout=15m")
    switch("--dry-run")


def finish() -> None:
    """The API servers must be stopped."""
    switch("--no-fence")
    run(PROGRAM, "move", "finish")


def switch(mode: str) -> None:
    """Compares all keys first. A busy machine may need several attempts."""
    retry(lambda: run(PROGRAM, "move", "switch", mode, "--quiet-time=0s", "--timeout=15m"), 30)
