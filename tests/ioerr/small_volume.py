"""A volume that is smaller than the quota. The server must never exit, and deleted data must give its space back."""
import contextlib
import functools
import glob
import os
import random
import shutil
import signal
import time

from full_disk import NO_SPACE, SmallDisk, call, disarm, expect, goes_on
from harness import Loss, crash_node, start_server, stop_server
from regent_test import Failed
from regent_test.clients import text

VOLUME_MEGABYTES = 600
TXN_BYTES = 100_000
PATIENCE = 120


@contextlib.contextmanager
def serving(folder, options, kind):
    with SmallDisk(folder, kind, VOLUME_MEGABYTES) as disk:
        server = crash_node(options.server, os.path.join(disk.path, "data"), os.path.join(folder, "server.log"))
        try:
            start_server(server)
            yield disk, server
        finally:
            stop_server(server)


def put_megabytes(server, chance, megabytes, value_bytes):
    """Puts random keys from "0" to "f" until it is refused for lack of space. Returns the megabytes that got in."""
    for done in range(0, megabytes * 10**6, TXN_BYTES):
        puts = [{"request_put": {"key": text(f"{chance.getrandbits(64):016x}"),
                                 "value": text(chance.randbytes(value_bytes))}}
                for _ in range(TXN_BYTES // value_bytes)]
        _, error = call(server, "kv/txn", {"success": puts}, PATIENCE)
        if error is not None and NO_SPACE not in error:
            raise Loss(f"after {done} bytes: {error}; {server.log_tail()}")
        if error is not None:
            return done // 10**6
    return megabytes


def store_megabytes(server):
    total = 0
    for path in glob.glob(os.path.join(server.data, "member/store-0*/*")):
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total // 10**6


def delete_below(server, end):
    deleted = expect(call(server, "kv/deleterange", {"key": text("0"), "range_end": text(end)}, PATIENCE), "deleting")
    expect(call(server, "kv/compaction", {"revision": deleted["header"]["revision"]}, PATIENCE), "compacting")


def await_store_below(server, megabytes):
    deadline = time.monotonic() + PATIENCE
    while store_megabytes(server) >= megabytes:
        if time.monotonic() > deadline or server.process.poll() is not None:
            raise Loss(f"the store keeps {store_megabytes(server)} MB: {server.log_tail()}")
        time.sleep(0.1)


def survives_a_kill(server):
    before = expect(call(server, "maintenance/hashkv", {}, PATIENCE), "hashing")["hash"]
    server.kill()
    start_server(server)
    if expect(call(server, "maintenance/hashkv", {}, PATIENCE), "hashing")["hash"] != before:
        raise Loss("the data differs after a restart")


def space_returns(kind, value_bytes, folder, options):
    chance = random.Random(options.seed)
    with serving(folder, options, kind) as (_, server):
        filled = put_megabytes(server, chance, 1000, value_bytes)
        if not 100 <= filled < 1000:
            raise Failed(f"{filled} MB got in")
        survives_a_kill(server)
        delete_below(server, "8")  # half of every file; its space returns without a defragmentation
        await_store_below(server, 0.7 * filled)
        delete_below(server, "g")
        expect(call(server, "maintenance/defragment", {}, PATIENCE), "defragmenting")
        disarm(server)
        await_store_below(server, 5)
        if (again := put_megabytes(server, chance, 100, value_bytes)) < 100:
            raise Loss(f"only {again} MB fit into the emptied store")
        survives_a_kill(server)
    return f"refused after {filled} MB; the space returned"


def flush_waits(folder, options):
    """Other files take the space that a flush was meant to get, also across a restart."""
    chance = random.Random(options.seed)
    with serving(folder, options, "tmpfs") as (disk, server):
        put_megabytes(server, chance, 1, 50_000)
        stop_server(server)
        store = glob.glob(os.path.join(server.data, "member/store-0*"))[0]
        shutil.copytree(store, os.path.join(folder, "early"))
        start_server(server)
        put_megabytes(server, chance, 50, 50_000)  # more than a memtable, less than a segment of the log
        before = expect(call(server, "maintenance/hashkv", {}, PATIENCE), "hashing")["hash"]
        server.kill()
        shutil.rmtree(store)  # as if the kill had come before the flush
        shutil.copytree(os.path.join(folder, "early"), store)
        disk.fill()
        for is_last in (False, True):
            os.remove(server.log)
            start_server(server)
            deadline = time.monotonic() + PATIENCE
            while "the store waits for free space" not in server.logged():
                if time.monotonic() > deadline or server.process.poll() is not None:
                    raise Loss(f"the flush does not wait: {server.log_tail()}")
                time.sleep(0.1)
            if expect(call(server, "maintenance/hashkv", {}, PATIENCE), "hashing")["hash"] != before:
                raise Loss("the data differs after a start on the full disk")
            if not is_last:
                server.process.terminate()
                if server.process.wait(PATIENCE) != -signal.SIGTERM:
                    raise Loss(f"the stop ends with {server.process.returncode}: {server.log_tail()}")
        disk.free()
        goes_on(server)
        expect(call(server, "maintenance/defragment", {}, PATIENCE), "defragmenting")
        survives_a_kill(server)
    return "it served reads, stopped, started, and flushed when there was space"


CASES = {"volume-flush-waits": flush_waits,
         **{f"volume-{kind}-{value_bytes}": functools.partial(space_returns, kind, value_bytes)
            for kind in ("ext4", "btrfs") for value_bytes in (50_000, 900)}}
