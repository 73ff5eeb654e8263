"""Self-healing nodes on the loopback interface, which join each other with a token."""
import json
import os
import signal
import subprocess
import time

from regent_test import Failed, processes
from regent_test.clients import Client
from regent_test.ports import free_ports

PATIENCE_SECONDS = 120  # only ends a test that hangs


def until(holds, what, pause=0.1):
    """Returns the first true result of `holds`."""
    end = time.monotonic() + PATIENCE_SECONDS
    while not (result := holds()):
        if time.monotonic() > end:
            raise Failed(f"waited in vain for {what}")
        time.sleep(pause)
    return result


class HealingNode:
    """The end of a `with` block kills it."""

    def __init__(self, program, folder, name, flags=()):
        self.program, self.name, self.flags = program, name, flags
        self.data, self.log = os.path.join(folder, name), os.path.join(folder, name + ".log")
        self.client_port, self.peer_port, self.metrics_port = free_ports(3)
        self.client_url = f"http://127.0.0.1:{self.client_port}"
        self.process = None

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        processes.kill(self.process)

    def start(self, *flags):
        self.process = processes.start([
            self.program, "--self-healing", f"--name={self.name}", f"--data-dir={self.data}", f"--listen-client-urls={self.client_url}",
            f"--advertise-client-urls={self.client_url}", f"--listen-peer-urls=https://127.0.0.1:{self.peer_port}",
            f"--listen-metrics-urls=http://127.0.0.1:{self.metrics_port}", *self.flags, *flags], self.log)

    def stop(self, how=signal.SIGKILL):
        return processes.end(self.process, how, PATIENCE_SECONDS)

    def running(self):
        return processes.running(self.process)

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
