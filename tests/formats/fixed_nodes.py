"""The nodes of the fixtures, which have fixed addresses on the loopback interface."""

import contextlib
import errno
import socket
import subprocess
import time

from regent_test import programs
from regent_test.checks import PATIENCE_SECONDS
from regent_test.nodes import Node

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


def fixed_node(program, folder, number=1, *, healing=False):
    """Member n<number>, at the address that the fixtures know."""
    node = Node(program, folder, f"n{number}", healing=healing, host=f"127.0.77.{number}", ports=(CLIENT_PORT, PEER_PORT, METRICS_PORT), env={})
    node.root_password, node.advertises, node.flags = PASSWORD, True, (f"--zone=zone-{node.name}",) if healing else ()
    return node


@contextlib.contextmanager
def watch_all(node, revision):
    """Yields the responses as lines of JSON. The JSON API of the first releases has no watches."""
    command = ["timeout", str(PATIENCE_SECONDS), ETCDCTL, f"--endpoints={node.client_url}", "--write-out=json",
               f"--dial-timeout={PATIENCE_SECONDS}s"]  # which also limits the check of the password
    command += ["watch", "", "--prefix", "--prev-kv", f"--rev={revision}", *([f"--user=root:{PASSWORD}"] if node.login else [])]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env={}) as watch:
        try:
            yield watch.stdout
        finally:
            watch.terminate()
