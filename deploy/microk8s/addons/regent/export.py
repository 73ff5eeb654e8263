"""A store's keys as files, in the format of k8s-dqlite's migrator: 0.key, 0.data, 1.key and so on, without gaps."""
from __future__ import annotations

import hashlib
from pathlib import Path
from typing import Iterator

from decisions import is_copied
from machine import SNAP, run


def migrator(mode: str, socket: Path, folder: Path) -> None:
    run(SNAP / "bin/k8s-dqlite", "migrator", "--mode", mode, "--endpoint", f"unix://{socket}", "--db-dir", folder)


def save(socket: Path, folder: Path) -> dict[bytes, bytes]:
    """Exports the keys that a move copies, and returns the digests of their values."""
    # This mode suits both stores. backup-etcd asks for a descending order, which Regent would have to build in memory.
    migrator("backup-dqlite", socket, folder)
    digests: dict[bytes, bytes] = {}
    for index, (key, value) in enumerate(entries(folder)):
        for suffix in ("key", "data"):
            if is_copied(key):
                (folder / f"{index}.{suffix}").rename(folder / f"{len(digests)}.{suffix}")
            else:
                (folder / f"{index}.{suffix}").unlink()
        if is_copied(key):
            digests[key] = hashlib.sha256(value).digest()
    return digests


def entries(folder: Path) -> Iterator[tuple[bytes, bytes]]:
    for index in range(len(list(folder.glob("*.key")))):
        yield (folder / f"{index}.key").read_bytes(), (folder / f"{index}.data").read_bytes()
