"""Servers on loopback addresses, used through their JSON API."""

import contextlib
import errno
import http
import json
import signal
import socket
import subprocess
import time
from pathlib import Path

from regent_test import Failed, programs
from regent_test.clients import Connection
from regent_test.server_process import PATIENCE_SECONDS, ServerProcess

ETCDCTL = programs.tool("etcdctl")
CLIENT_PORT, PEER_PORT, METRICS_PORT = 23790, 23800, 23810
PASSWORD = "fixture"  # of all users
CLUSTER_SIZE = 4  # three voters and a standby


@contextlib.contextmanager
def own_addresses():
    """The fixtures contain the members' addresses, so concurrent runs take turns."""
    with socket.socket(socket.AF_UNIX) as lock:
        while True:
            try:
                lock.bind("\0regent-formats")
                break
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                time.sleep(0.2)
        yield


def execute(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(map(str, command))}: {done.stdout}{done.stderr}")
    return done.stdout


class Node(ServerProcess):
    """Member n<number> with its data in <folder>/n<number>."""

    def __init__(self, program, folder, number=1, *, healing=False):
        super().__init__(f"n{number}", Path(folder) / f"n{number}.log")
        self.program = program
        self.healing = healing
        self.host = f"127.0.77.{number}"
        self.data = Path(folder) / self.name
        self.client_url = f"http://{self.host}:{CLIENT_PORT}"
        self.peer_url = f"{'https' if healing else 'http'}://{self.host}:{PEER_PORT}"
        self.token = {}

    def membership(self):
        """The flags that the server and a restore have in common."""
        flags = [f"--name={self.name}", f"--data-dir={self.data}", f"--initial-advertise-peer-urls={self.peer_url}"]
        return flags if self.healing else [*flags, f"--initial-cluster={self.name}={self.peer_url}"]

    def launch(self, *flags):
        command = [self.program, *self.membership(), *flags, f"--listen-peer-urls={self.peer_url}"]
        command += [f"--listen-client-urls={self.client_url}", f"--advertise-client-urls={self.client_url}"]
        if self.healing:
            command += ["--self-healing", f"--zone=zone-{self.name}"]
            command += [f"--listen-metrics-urls=http://{self.host}:{METRICS_PORT}"]
        self.spawn(command, env={}, own_session=False)

    def serves(self):
        with contextlib.suppress(Failed):
            self.call("kv/range", key="AA==")
            return True
        return False

    def wait(self):
        """Waits for a linearizable read."""
        self.await_ready(self.serves)

    def start(self, *flags):
        self.launch(*flags)
        self.wait()

    def stop(self, how=signal.SIGTERM):
        return super().stop(how)

    def control(self, *arguments):
        return execute(self.program, *arguments, f"--data-dir={self.data}")

    def request(self, path, message=None):
        """Logs in as root if the server asks for it."""
        method, body = ("GET", None) if message is None else ("POST", json.dumps(message))
        with contextlib.closing(Connection(self.host, CLIENT_PORT, PATIENCE_SECONDS)) as connection:
            status, answer = connection.request(method, path, body, self.token)
            if b"user name is empty" in answer or b"invalid auth token" in answer:
                self.token = {"Authorization": self.call("auth/authenticate", name="root", password=PASSWORD)["token"]}
                status, answer = connection.request(method, path, body, self.token)
        if status != http.HTTPStatus.OK:
            raise Failed(f"{self.name} {path}: {answer.decode()}")
        return answer.decode()

    @contextlib.contextmanager
    def watch_all(self, revision):
        """Yields the responses as lines of JSON. The JSON API of the first releases has no watches."""
        command = ["timeout", str(PATIENCE_SECONDS), ETCDCTL, f"--endpoints={self.client_url}", "--write-out=json",
                   f"--dial-timeout={PATIENCE_SECONDS}s"]  # which also limits the check of the password
        command += ["watch", "", "--prefix", "--prev-kv", f"--rev={revision}", *([f"--user=root:{PASSWORD}"] if self.token else [])]
        with subprocess.Popen(command, stdout=subprocess.PIPE, env={}) as watch:
            try:
                yield watch.stdout
            finally:
                watch.terminate()

    def call(self, method, **message):
        return json.loads(self.request(f"/v3/{method}", message))
