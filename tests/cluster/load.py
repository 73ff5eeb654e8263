"""Generates client load on every member during a scenario, and checks the responses."""
import concurrent.futures
import itertools
import threading
import time

from history import FOREVER, Operation, violations
from regent_test import Failed
from time_limits import allowed

WRITERS_EACH = 2
REGISTERS = 3


class Load:
    """Runs writers and a reader on every member until the `with` block ends.

    Each writer alternates between two kinds of puts. Puts to keys of its own must all be present at the end. Puts to a
    few registers, which all writers share and all readers read, must form a linearizable history. Each of them waits for
    `pause` seconds between two requests.
    """

    numbers = itertools.count(1)

    def __init__(self, cluster, pause=0):
        self.number = next(self.numbers)  # a scenario may have several loads, which must not find each other's values
        self.registers = [f"register/{self.number}/{register}" for register in range(REGISTERS)]
        self.cluster, self.pause, self.stopping, self.lock = cluster, pause, threading.Event(), threading.Lock()
        self.acknowledged, self.times, self.history, self.errors = set(), [], [], set()
        self.newest_begun = -FOREVER  # when the newest acknowledged write was sent
        self.clients = []  # futures

    def write(self, member, writer):
        client = member.client(timeout=3)
        for count in itertools.count(1):
            if self.stopping.is_set():
                return
            value = f"{self.number}/{member.name}/{writer}/{count}"
            key = f"load/{value}" if count % 3 else self.registers[count // 3 % REGISTERS]
            begun = time.monotonic()
            if key in self.registers:
                with self.lock:  # a reader may find the value before this thread has the answer
                    place = len(self.history)
                    self.history.append(Operation("put", key, value, begun, FOREVER, 0))
            revision = client.put(key, value)
            ended = time.monotonic()
            if revision is not None:
                self.record_write(begun, ended)
                with self.lock:
                    if key in self.registers:
                        self.history[place] = Operation("put", key, value, begun, ended, revision)
                    else:
                        self.acknowledged.add(key)
            else:
                self.errors.add(client.error)
            if self.pause or revision is None:
                time.sleep(self.pause or 0.005)

    def record_write(self, begun, ended):
        with self.lock:
            self.times.append(ended)
            self.newest_begun = max(self.newest_begun, begun)

    def read(self, member):
        client = member.client(timeout=3)
        for key in itertools.cycle(self.registers):
            if self.stopping.is_set():
                return
            begun = time.monotonic()
            found = client.get(key)
            if found is not None:
                value, mod_revision, revision = found
                with self.lock:
                    self.history.append(Operation("range", key, value, begun, time.monotonic(), revision, mod_revision))
            time.sleep(self.pause or 0.005)

    def __enter__(self):
        members = self.cluster.members
        self.pool = concurrent.futures.ThreadPoolExecutor(len(members) * (WRITERS_EACH + 1))
        self.clients = [self.pool.submit(self.write, member, writer) for member in members for writer in range(WRITERS_EACH)]
        self.clients += [self.pool.submit(self.read, member) for member in members]
        return self

    def __exit__(self, kind, *unused):
        try:
            if kind is None:
                self.await_served()
                self.await_write_after(time.monotonic())
        finally:
            self.stopping.set()
            self.pool.shutdown()
        if kind is None:
            self.check()

    def served(self):
        """True if there are writes and reads to check."""
        with self.lock:
            return bool(self.acknowledged) and any(operation.kind == "range" and operation.value for operation in self.history)

    def await_served(self):
        end = time.monotonic() + allowed(30)
        while not self.served():
            if time.monotonic() > end:
                raise Failed(f"no client was served: {sorted(self.errors)[:3]}")
            time.sleep(0.02)

    def check(self):
        for client in self.clients:
            if client.done() and client.exception():
                raise Failed(f"a client has ended with {client.exception()!r}")
        if not self.served():
            raise Failed(f"the clients have not both written and read a value: {sorted(self.errors)[:3]}")
        running = [member for member in self.cluster.members if member.running()]
        if not running:
            raise Failed("no member runs, so the acknowledged writes cannot be checked")
        for member in running:
            client = member.client(timeout=20)
            with self.lock:
                acknowledged = set(self.acknowledged)
            keys = client.keys("load/")
            if keys is None:
                raise Failed(f"{member.name} does not answer: {client.error}")
            lost = acknowledged - keys
            if lost:
                raise Failed(f"{len(lost)} acknowledged writes are not seen through {member.name}, {sorted(lost)[:3]} among them")
        with self.lock:
            history = list(self.history)
        broken = list(itertools.islice(violations(history), 5))
        if broken:
            raise Failed("the history is not linearizable:\n  " + "\n  ".join(broken))

    def __str__(self):
        return f"{len(self.acknowledged)} writes kept, {len(self.history)} operations linearizable"

    def await_write_after(self, moment, patience=30):
        """Waits until a write that was sent after `moment` is acknowledged. A late response to an earlier one does not
        show that the cluster still works."""
        begun = time.monotonic()
        while self.newest_begun <= moment:
            waited = time.monotonic() - begun
            if self.stopping.is_set() or waited > allowed(patience):
                raise Failed(f"writes have not resumed after {waited:.0f} s: {sorted(self.errors)[:3]}")
            time.sleep(0.002)

    def gap_around(self, moment, seconds=FOREVER):
        """Returns the longest time without an acknowledged write, of the pauses that include `moment` or have begun within
        `seconds` after it. Waits for the end of the last pause, and fails if writes do not resume."""
        end = min(moment + seconds, time.monotonic())
        self.await_write_after(end)
        with self.lock:
            times = sorted(self.times)
        times.insert(0, min(moment, times[0]))  # the wait for the very first write is a pause, too
        return max(later - earlier for earlier, later in itertools.pairwise(times) if later > moment and earlier <= end)
