"""Starts members as real processes with etcd's flags, on the loopback interface or in a test network."""
import os
import shutil
import signal
import subprocess
import time

from regent_test import Failed, processes
from regent_test.clients import Client
from regent_test.ports import free_ports

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PATIENCE = 60


def binary_of(server):
    if server == "etcd":
        return os.path.join(ROOT, "out/tools/etcd")
    return os.environ.get("SERVER") or os.path.join(ROOT, "build/release/tests/regent")


class Member:
    def __init__(self, cluster, number):
        self.cluster, self.number, self.name = cluster, number, f"m{number}"
        network = cluster.network
        self.host = network.address(self.name) if network else "127.0.0.1"
        self.client_port, self.peer_port = free_ports(2)
        self.folder = os.path.join(cluster.folder, self.name)
        self.process, self.binary = None, cluster.binary

    @property
    def peer_url(self):
        return f"{'https' if self.cluster.peer_tls else 'http'}://{self.host}:{self.peer_port}"

    @property
    def client_url(self):
        return f"http://{self.host}:{self.client_port}"

    def start(self, state="new", initial=None, flags=()):
        os.makedirs(self.folder, exist_ok=True)
        inside = ["ip", "netns", "exec", self.name] if self.cluster.network else []
        command = [*inside, self.binary, f"--name={self.name}", f"--data-dir={self.folder}/data",
                   f"--listen-client-urls={self.client_url}", f"--advertise-client-urls={self.client_url}",
                   f"--listen-peer-urls={self.peer_url}", f"--initial-advertise-peer-urls={self.peer_url}",
                   f"--initial-cluster={initial or self.cluster.initial()}", f"--initial-cluster-state={state}",
                   "--initial-cluster-token=tests", *self.cluster.peer_tls, *self.cluster.flags, *flags]
        self.process = processes.start(command, os.path.join(self.folder, "server.log"))

    def running(self):
        return processes.running(self.process)

    def end(self, name="SIGKILL", patience=PATIENCE):
        """Sends the signal, waits for the process to end and returns its exit code."""
        try:
            return processes.end(self.process, getattr(signal, name), patience)
        except subprocess.TimeoutExpired:
            raise Failed(f"{self.name} did not end within {patience} s of {name}") from None

    def await_log(self, words, patience=60):
        """Waits until the server has logged these words. It must not end meanwhile."""
        path, end = f"{self.folder}/server.log", time.monotonic() + patience
        while True:
            running = self.running()
            with open(path, encoding="utf-8") as log:
                if words in log.read():
                    return
            if not running or time.monotonic() > end:
                raise Failed(f"{self.name} {'logs nothing with' if running else 'has ended without'} \"{words}\": see {path}")
            time.sleep(0.1)

    def client(self, timeout=8):
        return Client(self.host, self.client_port, timeout)

    def wipe(self):
        shutil.rmtree(os.path.join(self.folder, "data"), ignore_errors=True)


class Cluster:
    """`network` is a Network with a namespace for each member, or None. `peer_tls` are the flags for TLS between
    members."""

    def __init__(self, binary, folder, size=3, flags=(), network=None, peer_tls=()):
        self.binary, self.folder, self.flags = binary, folder, flags
        self.network, self.peer_tls = network, peer_tls
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        self.members = []
        for _ in range(size):
            self.add_member()

    def make_member(self, number):
        return Member(self, number)

    def add_member(self):
        """Adds a member without starting it."""
        self.members.append(self.make_member(len(self.members) + 1))
        return self.members[-1]

    def __enter__(self):
        try:
            for member in self.members:
                member.start()
            self.await_serving()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *unused):
        for member in self.members:
            processes.kill(member.process)

    def initial(self):
        return ",".join(f"{member.name}={member.peer_url}" for member in self.members)

    def await_serving(self, members=None, patience=PATIENCE):
        """Waits until each member answers a linearizable read."""
        end = time.monotonic() + patience
        for member in members or self.members:
            client = member.client(timeout=2)
            while client.keys("serving") is None:
                if not member.running():
                    raise Failed(f"{member.name} ended with {member.process.returncode}: see {member.folder}/server.log")
                if time.monotonic() > end:
                    raise Failed(f"{member.name} does not answer within {patience} s: {client.error}")
                time.sleep(0.02)

    def leader(self, patience=PATIENCE, among=None):
        """Returns the member that reports itself as the leader."""
        end = time.monotonic() + patience
        while time.monotonic() < end:
            for member in among or self.members:
                status = member.client(timeout=1).status() if member.running() else None
                if status and status.get("leader", "0") == status["header"]["member_id"]:
                    return member
            time.sleep(0.02)
        raise Failed(f"no leader within {patience} s")

    def followers(self):
        leader = self.leader()
        return [member for member in self.members if member is not leader]
