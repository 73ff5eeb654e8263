"""Ports that no other test uses, also while several suites run on one machine.

A process reserves blocks of ports by binding an abstract Unix socket for each. Such a name belongs to the network namespace,
as the ports do, and is free again when the process ends.
"""
import contextlib
import itertools
import random
import socket
import threading

from regent_test import Failed

# Above the fixed ports of tests/formats, and below the kernel's range for clients. Otherwise a client of a server that is
# not yet up could connect to itself.
PORTS = range(24000, 32000)
BLOCK_SIZE = 50
BLOCKS_MAX = 20  # of one process, which then uses its ports again

_lock, _turns = threading.Lock(), itertools.count()
_blocks = []  # the first port and the socket of each reservation


def free_ports(count):
    """The ports are handed out in turn, so a server that is down keeps its own."""
    with _lock:
        return [_free_port() for _ in range(count)]


def _free_port():
    for _ in range(BLOCKS_MAX * BLOCK_SIZE):
        block, offset = divmod(next(_turns) % (BLOCKS_MAX * BLOCK_SIZE), BLOCK_SIZE)
        while block >= len(_blocks):
            _blocks.append(_reserve_block())
        port = _blocks[block][0] + offset
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port
    raise Failed("no reserved port is free on 127.0.0.1")


def _reserve_block():
    firsts, reservation = PORTS[::BLOCK_SIZE], socket.socket(socket.AF_UNIX)
    for first in random.SystemRandom().sample(firsts, len(firsts)):
        with contextlib.suppress(OSError):
            reservation.bind(f"\0regent-ports-{first}")
            return first, reservation
    raise Failed(f"other tests have reserved all ports from {PORTS[0]} to {PORTS[-1]}")
