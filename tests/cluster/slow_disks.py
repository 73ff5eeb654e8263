"""A member with a slow disk gives up the leadership and forwards its clients' calls, which notice nothing wrong."""
import concurrent.futures
import contextlib
import itertools
import os
import threading
import time

from canaries import must_fail
from disks import throttled_disk
from load import Load
from regent_test import ROOT, Failed
from regent_test.checks import require
from regent_test.clients import fetch, plain, text
from regent_test.clusters import Cluster
from time_limits import allowed
from watches import Watcher, check_events

PAUSE_SECONDS = 0.01
HANG_MILLISECONDS = 8000
DRAIN_SECONDS = 8  # then the forwarded streams have returned


def wait(holds, what):
    end = time.monotonic() + allowed(60)
    while not holds():
        if time.monotonic() > end:
            raise Failed(f"waited in vain for {what}")
        time.sleep(0.1)


def forwards(member):
    with contextlib.closing(member.client()) as client:
        return b"\nregent_forwarding 1\n" in client.request("GET", "/metrics")[1]


def read_own_writes(writer, reader, stopping):
    """Returns the number of serializable reads. Each must find the write before it."""
    writing, reading, reads = writer.client(timeout=3), reader.client(timeout=3), 0
    for count in itertools.count(1):
        if stopping.wait(PAUSE_SECONDS):
            break
        key = f"own/{reader.name}/{writer.name}/{count}"
        if writing.put(key, "value") is None:
            continue
        answer = reading.post("/v3/kv/range", {"key": text(key), "serializable": True})
        require(answer is None or [plain(kv["key"]) for kv in answer.get("kvs", [])] == [key], f"a serializable read has missed {key}")
        reads += answer is not None
    return reads


def serves_without_its_disk(member, watcher):
    revision = member.client(timeout=allowed(2)).put("forwarded", "value")
    require(revision is not None, "a put waits for the disk")
    wait(lambda: watcher.has_reached(revision), "the event of the put")
    require(fetch(member.host, member.client_port, "/livez", timeout=allowed(2))[0] == 200, "the member counts as dead")


def slow_disk(options):
    """Each sync of the leader takes 200 ms. After its recovery, each sync of the same member hangs."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "slow_disk")
    with Cluster(options.binary, folder, 3, peer_tls=("--peer-auto-tls",)) as cluster, contextlib.ExitStack() as stack:
        victim, stopping = cluster.leader(), threading.Event()
        other = cluster.followers()[0]
        watchers = [stack.enter_context(Watcher(member, 2, member.client_url)) for member in (victim, other)]
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1))
        stack.callback(stopping.set)
        with Load(cluster, PAUSE_SECONDS) as load:
            reader = pool.submit(read_own_writes, victim, victim, stopping)
            for milliseconds in (200, HANG_MILLISECONDS):
                with throttled_disk(victim, milliseconds):
                    wait(lambda: forwards(victim) and cluster.leader() is not victim, "forwarding and another leader")
                    serves_without_its_disk(victim, watchers[0])
                    time.sleep(2)
                wait(lambda: not forwards(victim), "the end of forwarding")
                time.sleep(DRAIN_SECONDS)
            stopping.set()
            reads = reader.result()
        last = victim.client().put("last", "value")
        require(last is not None, "the last put has failed")
        wait(lambda: all(watcher.has_reached(last) for watcher in watchers), "the last event")
        check_events({watcher.machine.name: watcher.until(last) for watcher in watchers}, range(2, last + 1), load)
        with throttled_disk(other, 50):  # too little to forward
            stopping.clear()
            timer = threading.Timer(allowed(20), stopping.set)
            timer.start()
            stack.callback(timer.cancel)
            must_fail(lambda: read_own_writes(victim, other, stopping), "has missed")
    return f"{load}; {reads} reads found their writes; {last - 1} events in order"
