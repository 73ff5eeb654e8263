"""Nodes that form a cluster, on the loopback interface or in a test network."""
import shutil
from pathlib import Path

from regent_test.checks import until
from regent_test.nodes import Node

PATIENCE = 60


def form_cluster(nodes, *flags):
    """Starts the first self-healing node with the flags, and lets the others join it. All nodes after the third become spares."""
    first, *others = nodes
    first.start(*flags)
    first.settle()
    first.regent("set", "standbys=0")
    for node in others:
        node.start("--join=" + first.token())
        node.settle()
    until(lambda: list(first.roles().values()).count("voter") == (3 if len(nodes) >= 3 else 1), "all voters")


def leader_of(nodes, **waiting):
    """Waits until one of the nodes reports itself as the leader, and returns it."""
    return until(lambda: next((node for node in nodes if node.leads()), None), "a leader", pause=0.02, **waiting)


class Cluster:
    """Members with etcd's flags, or with `healing` self-healing nodes, in a new `folder`. They run during a `with` block.

    `network` is a Network with a namespace for each member, or None. `peer_tls` are the flags for TLS between members. The names are
    `prefix` and a number from 1. `kind` makes a member from the arguments of Node."""

    def __init__(self, program, folder, size=3, flags=(), *, healing=False, network=None, peer_tls=(), prefix="m", kind=Node):
        self.program, self.folder, self.flags, self.healing = program, Path(folder), flags, healing
        self.network, self.peer_tls, self.prefix, self.kind = network, peer_tls, prefix, kind
        shutil.rmtree(folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        self.members = []
        for _ in range(size):
            self.add_member()

    def make_member(self, number):
        name = f"{self.prefix}{number}"
        place = {"host": self.network.address(name), "namespace": name} if self.network else {}
        member = self.kind(self.program, self.folder, name, (*self.peer_tls, *self.flags), healing=self.healing, **place)
        member.cluster = self
        if self.peer_tls:
            member.peer_scheme = "https"
        return member

    def add_member(self):
        """Adds a member without starting it."""
        self.members.append(self.make_member(len(self.members) + 1))
        return self.members[-1]

    def __enter__(self):
        try:
            if self.healing:
                form_cluster(self.members)
            else:
                self.start()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *unused):
        self.kill()

    def start(self):
        """Starts the members that do not run, and waits until all have a quorum."""
        for member in self.members:
            if not member.running():
                member.start()
        self.await_serving()

    def kill(self):
        for member in self.members:
            member.kill()

    def initial(self):
        return ",".join(f"{member.name}={member.peer_url}" for member in self.members)

    def await_serving(self, members=None, patience=PATIENCE):
        for member in members or self.members:
            member.await_serving(patience)

    def leader(self, patience=PATIENCE, among=None):
        return leader_of(among or self.members, patience=patience)

    def followers(self):
        leader = self.leader()
        return [member for member in self.members if member is not leader]
