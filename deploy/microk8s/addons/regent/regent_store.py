"""Regent as a system service, which the static program installs. stores.py describes the methods."""
from __future__ import annotations

import contextlib
import http.client
import json
import platform
import re
import sqlite3
from pathlib import Path
from socket import AF_UNIX, socket
from typing import Any

import export
from decisions import Member, regent_members, seconds_to_live, with_port, without_membership, zone_flags
from machine import DATA, Failure, move_aside, read, run, write

ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())
PROGRAM = Path(__file__).with_name("bin") / f"regent-{ARCHITECTURE}"
SETTINGS = Path("/etc/default/regent")


class Regent:
    folder = Path("/var/lib/regent")
    socket = folder / "client/client.sock"
    port = 2380

    def members(self) -> list[Member]:
        status = self.status()
        if not status["quorum"]:
            raise Failure("Regent has no quorum. regent status says what to do.")
        return regent_members(status)

    def revision(self) -> int:
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket(AF_UNIX)
            connection.sock.settimeout(30)
            connection.sock.connect(str(self.socket))
            connection.request("POST", "/v3/kv/range", '{"key": "Lw=="}')
            response = connection.getresponse()
            if response.status != http.client.OK:
                raise Failure(f"Regent refuses a read: {response.read()!r}")
            return int(json.load(response)["header"]["revision"])

    def check_unused(self) -> None:
        if files := self.files():
            raise Failure(f"Regent was used on this machine before. Stop it, and move these away: {' '.join(map(str, files))}")
        if setting := re.search(r"(?m)^\s*(ETCD_(DATA_DIR|WAL_DIR|MEMBER_FILE_DIR|JOIN))\s*=", read(SETTINGS)):
            raise Failure(f"The add-on does not support {setting[1]}. Remove it from {SETTINGS}.")

    def create(self, exported: Path, revision: int, address: str) -> None:
        # Unlike an archive of dbctl, kine's format has a revision for each key. So no resourceVersion decreases.
        file = exported.with_suffix(".db")
        with contextlib.closing(sqlite3.connect(file)) as database, database:
            database.execute("CREATE TABLE kine(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, created INTEGER, deleted INTEGER, "
                             "create_revision INTEGER, prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB)")
            database.executemany("INSERT INTO kine VALUES(?, CAST(? AS TEXT), 1, 0, 0, 0, ?, ?, NULL)",
                                 ((row, key, seconds_to_live(key), value)
                                  for row, (key, value) in enumerate(export.entries(exported), revision + 1)))
        run(PROGRAM, "restore", file, "--self-healing", "--data-dir", self.folder)
        self.start()

    def start(self) -> None:
        run(PROGRAM, "init", *zone_flags(read(DATA / "args/ha-conf")))

    def invite(self, address: str) -> dict[str, str]:
        token = json.loads(run(PROGRAM, "token", "--json", "--uses=1"))["join"].split("/", 1)[1]
        return {"join": f"{with_port(address, self.port)}/{token}", "cluster_id": self.status()["cluster_id"]}

    def join(self, invitation: dict[str, str], address: str) -> None:
        run(PROGRAM, "join", "-", *zone_flags(read(DATA / "args/ha-conf")), stdin=invitation["join"] + "\n")
        run(PROGRAM, "status", "--wait=synced,settled", "--timeout=300s")

    def retire(self) -> None:
        if run("systemctl", "show", "--property=LoadState", "regent").strip() != "LoadState=not-found":
            run("systemctl", "disable", "--now", "regent")
        move_aside(self.files(), "regent")
        if SETTINGS.exists():
            write(SETTINGS, without_membership(read(SETTINGS)))

    def status(self) -> dict[str, Any]:
        return dict(json.loads(run(PROGRAM, "status", "--json", accepted=(0, 1, 2))))

    def files(self) -> list[Path]:
        return [path for folder in (self.folder, Path("/var/lib/regent-member")) for path in folder.glob("*") if path.name != "lost+found"]
