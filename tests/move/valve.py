"""A proxy in front of the source of a move, which keeps the move in a phase that would otherwise pass in a moment."""
import contextlib
import math
import socket
import threading
import time

from regent_test.ports import free_ports


class Valve(contextlib.AbstractContextManager):
    """All requests pass. The test controls the responses:

    bytes_max     a connection is cut when it would carry more, so that small calls work and no copy completes
    closes_when   is asked before each piece. From its first true result, responses wait until `open` is called
    changes       maps bytes to others of the same length, which replace them
    delays        maps bytes to the seconds for which a piece that contains them is held back
    """

    def __init__(self, url, host="127.0.0.1", port=None):
        self.target, self.port = ("127.0.0.1", int(url.rpartition(":")[2])), port or free_ports(1)[0]
        self.urls, self.listener = f"http://{host}:{self.port}", socket.create_server((host, self.port))
        self.is_open, self.changes, self.delays = threading.Event(), {}, {}
        self.open()
        threading.Thread(target=self.accept, daemon=True).start()

    def __exit__(self, *unused):
        self.open()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def open(self):
        self.bytes_max, self.closes_when = math.inf, lambda: False
        self.is_open.set()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, near):
        with contextlib.suppress(OSError), near, socket.create_connection(self.target) as far:
            for end in near, far:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            requests = threading.Thread(target=relay, args=[near, far, lambda _: True, {}, {}], daemon=True)
            requests.start()
            relay(far, near, self.lets_pass, self.changes, self.delays)
            requests.join()

    def lets_pass(self, total_bytes):
        condition = self.closes_when
        if self.is_open.is_set() and condition() and condition is self.closes_when:
            self.is_open.clear()
        self.is_open.wait()
        return total_bytes <= self.bytes_max


def relay(sender, receiver, lets_pass, changes, delays):
    """Ends both directions when either ends."""
    total_bytes = 0
    with contextlib.suppress(OSError):
        while (piece := sender.recv(1 << 16)) and lets_pass(total_bytes := total_bytes + len(piece)):
            for old, new in changes.copy().items():
                piece = piece.replace(old, new)
            time.sleep(sum(seconds for part, seconds in delays.items() if part in piece))
            receiver.sendall(piece)
    for end in sender, receiver:
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)
