"""The real kine as the source of a move, and the few calls that it accepts. KINE names another program with its flags."""
import contextlib
import json
import os
import sqlite3
import subprocess

from regent_test import programs
from regent_test.checks import PATIENCE_SECONDS, execute, succeeded
from regent_test.clients import text
from regent_test.ports import free_ports
from regent_test.server_process import ServerProcess

HEALTH = text("/registry/health")


def comparable(kvs):
    return [kv | {"version": 0} for kv in kvs if kv["key"] != HEALTH]


def change(key, revision, value=None, lease=0):
    """A transaction of kube-apiserver, for the JSON API. Revision 0 creates the key; without a value, it is deleted."""
    name = {"key": text(key)}
    operation = {"request_delete_range": name} if value is None else {"request_put": name | {"value": text(value), "lease": lease}}
    return {"compare": [name | {"target": "MOD", "mod_revision": revision}], "success": [operation],
            "failure": [{"request_range": name}] if revision else []}


class Kine(ServerProcess):
    """Has the methods that Regent needs from the other side. Servers with the same `database` share their data."""

    def __init__(self, site, name="kine", database="state", socket=None):
        super().__init__(name, site.folder / f"{name}.log")
        self.file, self.namespace = site.folder / f"{database}.db", site.network and name
        host = site.network.address(name) if site.network else "127.0.0.1"
        self.address = f"unix://{socket}" if socket else f"tcp://{host}:{free_ports(1)[0]}"
        self.first, self.urls = self, self.address.replace("tcp:", "http:")
        site.enter_context(self).start()

    def start(self):
        self.spawn([os.environ.get("KINE", programs.tool("kine")), f"--listen-address={self.address}", "--metrics-bind-address=0",
                    f"--endpoint=sqlite://{self.file}?_journal=WAL&_busy_timeout=30000&_txlock=immediate"], namespace=self.namespace)
        self.await_ready(lambda: self.etcdctl("get", "/")[0] == 0, pause=0.1)

    def etcdctl(self, *words):
        return execute(programs.tool("etcdctl"), "--endpoints=" + self.urls, f"--command-timeout={PATIENCE_SECONDS}s", *words)

    def ask(self, *words):
        return json.loads(succeeded(self.etcdctl(*words, "--write-out=json")))

    def revision(self):
        return self.ask("get", "/")["header"]["revision"]

    def create(self, key):
        subprocess.run([programs.tool("etcdctl"), "--endpoints=" + self.urls, f"--command-timeout={PATIENCE_SECONDS}s", "txn"],
                       input=f'mod("{key}") = "0"\n\nput {key} direct\n\n\n', text=True, capture_output=True, check=True)

    def sql(self, script):
        with contextlib.closing(sqlite3.connect(self.file, timeout=PATIENCE_SECONDS)) as database:
            database.executescript(f"BEGIN IMMEDIATE; {script}; COMMIT")

    def fill(self, prefix, count, size=100):
        """As another kine on the same database would."""
        self.sql(f"""WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT {count})
            INSERT INTO kine(name, created, deleted, create_revision, prev_revision, lease, value)
            SELECT '{prefix}' || n, 1, 0, 0, 0, 0, randomblob({size}) FROM numbers""")

    def compact(self):
        """At the newest revision, which kine's own compactions never reach."""
        self.sql("""UPDATE kine SET prev_revision = (SELECT MAX(id) FROM kine) WHERE name = 'compact_rev_key';
            DELETE FROM kine WHERE id < (SELECT MAX(id) FROM kine) AND (deleted OR id NOT IN (SELECT MAX(id) FROM kine GROUP BY name))""")
