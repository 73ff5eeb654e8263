"""MicroK8s' own datastore, k8s-dqlite. stores.py describes the methods."""
from __future__ import annotations

import json
from pathlib import Path

import export
from decisions import EVENT_SECONDS, EVENTS, Member, host_of, with_port
from machine import DATA, LOCKS, SNAP, STATE, Failure, daemon, move_aside, read, remove, retry, run, write

CREDENTIALS = ("cluster.crt", "cluster.key")
SETTINGS = (*CREDENTIALS, "failure-domain", "tuning.yaml")  # k8s-dqlite accepts only these beside init.yaml
BLOCKS = (LOCKS / "no-k8s-dqlite", STATE / "no-dqlite")  # the second one also outlasts "snap revert"


class Dqlite:
    folder = DATA / "var/kubernetes/backend"
    socket = folder / "kine.sock:12379"
    port = 19001

    def members(self) -> list[Member]:
        return sorted(Member(node["Address"], host_of(node["Address"])) for node in json.loads(self.shell(".cluster")))

    def revision(self) -> int:
        return int(self.shell("SELECT COALESCE(MAX(id), 0) FROM kine").split()[-1])  # newer shells print a heading

    def check_unused(self) -> None:
        for name in CREDENTIALS:
            if not (self.folder / name).exists():
                raise Failure(f"{self.folder / name} is missing. Copy cluster.crt and cluster.key from another node.")

    def create(self, exported: Path, revision: int, address: str) -> None:
        self.start_empty(address, [])
        # The highest row ID is the revision. The row compact_rev_key holds the compacted revision in prev_revision.
        self.shell("INSERT INTO kine(id, name, created, deleted, create_revision, prev_revision, lease, value, old_value) "
                   f"VALUES({revision}, 'compact_rev_key', 1, 0, 0, {revision}, 0, x'', x'')")
        self.shell(f"DELETE FROM kine WHERE id < {revision}")
        self.restart()
        export.migrator("restore-to-dqlite", self.socket, exported)
        # The migrator drops leases. k8s-dqlite reads them when it starts.
        self.shell(f"UPDATE kine SET lease = {EVENT_SECONDS} WHERE name LIKE '{EVENTS}%'")
        self.restart()

    def invite(self, address: str) -> dict[str, str]:
        return {"peer": with_port(address, self.port), **{name: read(self.folder / name) for name in CREDENTIALS}}

    def join(self, invitation: dict[str, str], address: str) -> None:
        for name in CREDENTIALS:
            write(self.folder / name, invitation[name])
        self.start_empty(address, [invitation["peer"]])

    def retire(self) -> None:
        """Without cluster.yaml, "microk8s leave" fails before it changes anything."""
        for block in BLOCKS:
            write(block)
        daemon("stop", "k8s-dqlite")
        remove(self.socket)
        move_aside([path for path in self.folder.iterdir() if path.name not in SETTINGS], "dqlite")

    def start_empty(self, address: str, peers: list[str]) -> None:
        self.retire()
        write(self.folder / "init.yaml", json.dumps({"Address": with_port(address, self.port), "Cluster": peers}))
        for block in BLOCKS:
            remove(block)
        self.restart()

    def restart(self) -> None:
        daemon("stop", "k8s-dqlite")
        remove(self.socket)
        daemon("start", "k8s-dqlite")
        try:
            retry(self.socket.stat)
        except FileNotFoundError:
            raise Failure("k8s-dqlite does not start. See journalctl --unit=snap.microk8s.daemon-k8s-dqlite.") from None
        retry(self.revision)

    def shell(self, statement: str) -> str:
        return run(SNAP / "bin/dqlite", "-s", f"file://{self.folder}/cluster.yaml", "-c", self.folder / "cluster.crt",
                   "-k", self.folder / "cluster.key", "-f", "json", "k8s", statement, seconds=30)
