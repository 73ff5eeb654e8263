"""Ports on the loopback interface."""
import itertools
import random
import socket

from regent_test import Failed

# Below the kernel's range for clients. Otherwise a client of a server that is not yet up could connect to itself.
PORTS = range(20000, 30000)
_turns = itertools.count(random.SystemRandom().randrange(len(PORTS)))  # concurrent runs begin at different ports


def free_ports(count):
    """Returns ports that are free at the moment. They are handed out in turn, so a server that is down keeps its own."""
    return [_free_port() for _ in range(count)]


def _free_port():
    for _ in PORTS:
        port = PORTS[next(_turns) % len(PORTS)]
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port
    raise Failed(f"no port from {PORTS[0]} to {PORTS[-1]} is free on 127.0.0.1")
