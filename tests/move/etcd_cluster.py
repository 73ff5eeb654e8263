"""Members of a real etcd on the loopback interface."""
import contextlib
import json
import random
import shutil
import subprocess
import time
from pathlib import Path

from regent_test import Failed, processes
from regent_test.clients import Client, text
from regent_test.ports import free_ports

ROOT = Path(__file__).resolve().parents[2]
TOOLS = ROOT / "out/tools"
WORK = ROOT / "out/model/source"
PATIENCE_SECONDS = 120
REFUSALS = ("etcdserver: corrupt cluster", "etcdserver: mvcc: database space exceeded")


class EtcdCluster:
    def __init__(self, options, size, flags=()):
        self.options, self.flags, self.random = options, flags, random.Random(options.seed)
        self.ports, self.processes = free_ports(size), []
        self.peers = [f"http://127.0.0.1:{port}" for port in free_ports(size)]
        shutil.rmtree(WORK, ignore_errors=True)
        WORK.mkdir(parents=True)

    def identity(self, member):
        return [f"--name=m{member}", f"--data-dir={WORK}/m{member}", f"--initial-advertise-peer-urls={self.peers[member]}",
                "--initial-cluster=" + ",".join(f"m{number}={url}" for number, url in enumerate(self.peers))]

    def close(self):
        while self.processes:
            processes.kill(self.processes.pop())

    def restart(self, _=None):
        self.close()
        for member, port in enumerate(self.ports):
            flags = [f"--listen-peer-urls={self.peers[member]}", *(f"--{name}-client-urls=http://127.0.0.1:{port}" for name in ("listen", "advertise"))]
            self.processes.append(processes.start([self.options.etcd, *self.identity(member), *flags, *self.flags], WORK / f"m{member}.log"))
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not all(Client("127.0.0.1", port).get("ready") for port in self.ports):
            if time.monotonic() > deadline:
                raise Failed(f"etcd does not start: see {WORK}")
            time.sleep(0.1)
        return True

    def etcdctl(self, *words):
        return subprocess.run([TOOLS / "etcdctl", f"--endpoints=127.0.0.1:{self.ports[0]}", *words], check=True, capture_output=True).stdout

    def hash_at(self, revision):
        """The JSON gateway of etcd 3.4 lacks this call."""
        return json.loads(self.etcdctl("endpoint", "hashkv", f"--rev={revision}", "--write-out=json"))[0]["HashKV"]["hash"]

    def save(self):
        self.call("kv/range", self.ports[0], key=text("catch up"))
        self.etcdctl("snapshot", "save", WORK / "db")
        return WORK / "db"

    def restore(self, _):
        file = self.save()
        self.close()
        for member in range(len(self.ports)):
            shutil.rmtree(WORK / f"m{member}")
            subprocess.run([self.options.etcdutl, "snapshot", "restore", file, *self.identity(member)], check=True, capture_output=True)
        return self.restart()

    def call(self, path, port=None, **body):
        """Returns None if an alarm has refused the call."""
        with contextlib.closing(Client("127.0.0.1", port or self.random.choice(self.ports), PATIENCE_SECONDS)) as client:
            answer = client.post("/v3/" + path, body)
        if answer is None and client.error not in REFUSALS:
            raise Failed(f"{path}: {client.error}")
        return answer
