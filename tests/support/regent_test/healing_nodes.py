"""Self-healing nodes on the loopback interface, which join each other with a token."""
import json
import os
import subprocess
import time

from regent_test import Failed
from regent_test.clients import Client
from regent_test.ports import free_ports
from regent_test.server_process import PATIENCE_SECONDS, ServerProcess


def until(holds, what, pause=0.1):
    """Returns the first true result of `holds`."""
    end = time.monotonic() + PATIENCE_SECONDS
    while not (result := holds()):
        if time.monotonic() > end:
            raise Failed(f"waited in vain for {what}")
        time.sleep(pause)
    return result


def form_cluster(nodes, *flags):
    """Starts the first node with the flags, and lets the others join it. All nodes after the third become spares."""
    first, *others = nodes
    first.start(*flags)
    first.settle()
    first.regent("set", "standbys=0")
    for node in others:
        node.start("--join=" + first.token())
        node.settle()
    until(lambda: list(first.roles().values()).count("voter") == (3 if len(nodes) >= 3 else 1), "all voters")


class HealingNode(ServerProcess):
    def __init__(self, program, folder, name, flags=()):
        super().__init__(name, os.path.join(folder, name + ".log"))
        self.program, self.flags, self.data = program, flags, os.path.join(folder, name)
        self.client_port, self.peer_port, self.metrics_port = free_ports(3)
        self.client_url = f"http://127.0.0.1:{self.client_port}"

    def start(self, *flags):
        self.spawn([
            self.program, "--self-healing", f"--name={self.name}", f"--data-dir={self.data}", f"--listen-client-urls={self.client_url}",
            f"--advertise-client-urls={self.client_url}", f"--listen-peer-urls=https://127.0.0.1:{self.peer_port}",
            f"--listen-metrics-urls=http://127.0.0.1:{self.metrics_port}", *self.flags, *flags])

    def client(self, timeout=8):
        return Client("127.0.0.1", self.client_port, timeout)

    def run(self, *words):
        """Returns the exit code and what the command printed."""
        done = subprocess.run([self.program, *words, f"--data-dir={self.data}"], capture_output=True, text=True, check=False,
                              timeout=2 * PATIENCE_SECONDS)
        return done.returncode, done.stdout + done.stderr

    def regent(self, *words):
        """Runs a command that must succeed."""
        code, said = self.run(*words)
        if code != 0:
            raise Failed(f"on {self.name}, regent {' '.join(words)} exits with {code}: {said}\nsee {self.log}")
        return said

    def settle(self):
        self.regent("status", "--wait=settled", f"--timeout={PATIENCE_SECONDS}s")

    def token(self):
        return json.loads(self.regent("token", "--json"))["join"]

    def roles(self):
        """The role of each node that responds, by name. Empty while this node has no status."""
        said = self.run("status", "--json")[1]
        seen = json.loads(said) if said.startswith("{") else {"members": [], "spares": []}
        return {one["name"]: one["role"] for one in seen["members"] + seen["spares"] if one["state"] in ("ready", "settling")}
