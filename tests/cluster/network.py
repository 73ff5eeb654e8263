"""A private test network whose links can be cut in one direction.

The program restarts itself in new network, mount and process namespaces, so that everything it creates disappears when
it ends. Each member gets a network namespace, connected to the others and to the test by a bridge. To cut a link, the
sender gets a permanent neighbour entry with a hardware address that does not exist. Its packets to that member are then
lost without an error on either side. This needs no kernel module.
"""
import os
import subprocess
import sys
import threading

from regent_test import Failed

MARK = "CLUSTER_TEST_NAMESPACES"
INSIDE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
NOBODY = "02:00:00:00:ff:ff"


def ip(*words, namespace=None):
    done = subprocess.run(["ip", *(["-n", namespace] if namespace else []), *words], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise OSError(f"ip {' '.join(words)}: {done.stderr.strip()}")


def enter():
    """Restarts this program inside new namespaces and prepares them. Returns an error message, or "" if the program is
    inside."""
    if MARK not in os.environ:
        try:
            probe = subprocess.run(INSIDE + ["mount", "-t", "tmpfs", "tmpfs", "/run"], capture_output=True, text=True, check=False)
        except FileNotFoundError as missing:
            return f"this test needs {missing.filename} to create namespaces; deploy/install-dependencies installs it"
        if probe.returncode != 0:
            return f"this test cannot create namespaces; it needs root with CAP_SYS_ADMIN and CAP_NET_ADMIN: {probe.stderr.strip()}"
        os.environ[MARK] = "1"
        os.execvp(INSIDE[0], INSIDE + [sys.executable] + sys.argv)
    try:
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)  # for the names of "ip netns"
        ip("link", "set", "lo", "up")
    except (OSError, subprocess.CalledProcessError) as refused:
        return f"cannot set up the test network: {refused}"
    return ""


def require_entered():
    """Like enter, but raises the error."""
    if refused := enter():
        raise Failed(refused)


def outside():
    """Returns the environment for a program that creates namespaces of its own."""
    return {name: value for name, value in os.environ.items() if name != MARK}


class Network:
    """A namespace for each member, with the member's name, connected to the test by a bridge. Each scenario creates a
    new network. Names and addresses are fixed, so a second one waits for the end of the first."""

    turn = threading.Lock()

    def __init__(self, names):
        self.names = names

    def __enter__(self):
        self.turn.acquire()
        try:
            self.create()
        except BaseException:
            self.turn.release()
            raise
        return self

    def __exit__(self, *unused):
        try:
            self.delete()
        finally:
            self.turn.release()

    def create(self):
        ip("link", "add", "name", "cluster", "type", "bridge")
        ip("addr", "add", "10.77.0.254/24", "dev", "cluster")
        ip("link", "set", "cluster", "up")
        for name in self.names:
            ip("netns", "add", name)
            ip("link", "add", "name", f"to-{name}", "type", "veth", "peer", "name", "eth0", "address", self.hardware(name), "netns", name)
            ip("link", "set", f"to-{name}", "master", "cluster", "up")
            ip("link", "set", "lo", "up", namespace=name)
            ip("link", "set", "eth0", "up", namespace=name)
            ip("addr", "add", f"{self.address(name)}/24", "dev", "eth0", namespace=name)
        self.heal()

    def delete(self):
        for name in self.names:
            ip("link", "delete", f"to-{name}")
            ip("netns", "delete", name)
        ip("link", "delete", "cluster")

    def address(self, name):
        return f"10.77.0.{self.names.index(name) + 1}"

    def hardware(self, name):
        return f"02:00:00:00:00:{self.names.index(name) + 1:02x}"

    def deliver(self, sender, receiver, hardware):
        ip("neigh", "replace", self.address(receiver), "lladdr", hardware, "dev", "eth0", "nud", "permanent", namespace=sender)

    def cut(self, sender, receiver):
        """From now on, packets from `sender` to `receiver` are lost."""
        self.deliver(sender, receiver, NOBODY)

    def separate(self, one, other):
        self.cut(one, other)
        self.cut(other, one)

    def heal(self):
        for sender in self.names:
            for receiver in self.names:
                if sender != receiver:
                    self.deliver(sender, receiver, self.hardware(receiver))
