"""Members of a real etcd on the loopback interface."""
import contextlib
import json
import random
import shutil
import subprocess

from regent_test import ROOT, Failed, programs
from regent_test.clients import Client, text
from regent_test.ports import free_ports
from regent_test.server_process import PATIENCE_SECONDS, ServerProcess

WORK = ROOT / "out/model/source"
REFUSALS = ("etcdserver: corrupt cluster", "etcdserver: mvcc: database space exceeded")


class EtcdCluster:
    def __init__(self, options, size, flags=()):
        self.options, self.flags, self.random = options, flags, random.Random(options.seed)
        self.ports, self.servers = free_ports(size), [ServerProcess(f"m{member}", WORK / f"m{member}.log") for member in range(size)]
        self.peers = [f"http://127.0.0.1:{port}" for port in free_ports(size)]
        shutil.rmtree(WORK, ignore_errors=True)
        WORK.mkdir(parents=True)

    def identity(self, member):
        return [f"--name=m{member}", f"--data-dir={WORK}/m{member}", f"--initial-advertise-peer-urls={self.peers[member]}",
                "--initial-cluster=" + ",".join(f"m{number}={url}" for number, url in enumerate(self.peers))]

    def close(self):
        for server in self.servers:
            server.kill()

    def restart(self, _=None):
        self.close()
        for member, port in enumerate(self.ports):
            flags = [f"--listen-peer-urls={self.peers[member]}", *(f"--{name}-client-urls=http://127.0.0.1:{port}" for name in ("listen", "advertise"))]
            self.servers[member].spawn([self.options.etcd, *self.identity(member), *flags, *self.flags])
        for server, port in zip(self.servers, self.ports, strict=True):
            server.await_ready(lambda port=port: Client("127.0.0.1", port).get("ready"), pause=0.1)
        return True

    def etcdctl(self, *words):
        return subprocess.run([programs.tool("etcdctl"), f"--endpoints=127.0.0.1:{self.ports[0]}", *words], check=True, capture_output=True).stdout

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
