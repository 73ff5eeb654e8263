"""Starts members as real processes with etcd's flags, on the loopback interface or in a test network."""
import os
import shutil
import signal
import time

from regent_test import Failed, programs
from regent_test.clients import Client
from regent_test.ports import free_ports
from regent_test.server_process import ServerProcess

PATIENCE = 60


def binary_of(server):
    return programs.tool("etcd") if server == "etcd" else programs.under_test()


class Member(ServerProcess):
    def __init__(self, cluster, number):
        self.cluster, self.number, self.name = cluster, number, f"m{number}"
        network = cluster.network
        self.host = network.address(self.name) if network else "127.0.0.1"
        self.client_port, self.peer_port = free_ports(2)
        self.folder = os.path.join(cluster.folder, self.name)
        self.binary = cluster.binary
        super().__init__(self.name, os.path.join(self.folder, "server.log"))

    @property
    def peer_url(self):
        return f"{'https' if self.cluster.peer_tls else 'http'}://{self.host}:{self.peer_port}"

    @property
    def client_url(self):
        return f"http://{self.host}:{self.client_port}"

    def start(self, state="new", initial=None, flags=()):
        os.makedirs(self.folder, exist_ok=True)
        command = [self.binary, f"--name={self.name}", f"--data-dir={self.folder}/data",
                   f"--listen-client-urls={self.client_url}", f"--advertise-client-urls={self.client_url}",
                   f"--listen-peer-urls={self.peer_url}", f"--initial-advertise-peer-urls={self.peer_url}",
                   f"--initial-cluster={initial or self.cluster.initial()}", f"--initial-cluster-state={state}",
                   "--initial-cluster-token=tests", *self.cluster.peer_tls, *self.cluster.flags, *flags]
        self.spawn(command, namespace=self.cluster.network and self.name)

    def end(self, name="SIGKILL", patience=PATIENCE):
        """Sends the signal, waits for the process to end and returns its exit code."""
        return self.stop(getattr(signal, name), patience)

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
            member.kill()

    def initial(self):
        return ",".join(f"{member.name}={member.peer_url}" for member in self.members)

    def await_serving(self, members=None, patience=PATIENCE):
        """Waits until each member answers a linearizable read."""
        end = time.monotonic() + patience
        for member in members or self.members:
            client = member.client(timeout=2)
            while client.keys("serving") is None:
                member.require_running()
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
