"""One flipped bit in a store of real size, at the start of a table that a scan reaches from the previous table."""
import glob
import os
import random
import shutil
import subprocess
import time

import folders
from full_disk import call, expect
from harness import Loss, crash_node, start_server, stop_server
from regent_test import Failed, programs
from regent_test.clients import text

KEYS, VALUE_BYTES, KEYS_PER_TXN = 150_000, 900, 125


def tables(data):
    return sorted(glob.glob(os.path.join(data, "member/store-0*/*.sst")))


def fill(server, seed):
    """Returns when a compaction has replaced the first table."""
    chance, first = random.Random(seed), []
    for _ in range(KEYS // KEYS_PER_TXN):
        puts = [{"request_put": {"key": text(f"k{chance.getrandbits(64):016x}"),
                                 "value": text(chance.randbytes(VALUE_BYTES))}}
                for _ in range(KEYS_PER_TXN)]
        expect(call(server, "kv/txn", {"success": puts}, seconds=60), "filling the store")
        first = first or tables(server.data)
    deadline = time.monotonic() + 300
    while os.path.exists(first[0]):
        if time.monotonic() > deadline:
            raise Failed("the store was not compacted")
        time.sleep(0.1)


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False)


def damaged_table(folder, options):
    original, data, backups = (os.path.join(folder, name) for name in ("original", "data", "backups"))
    server = crash_node(options.server, original, os.path.join(folder, "server.log"))
    etcdctl = [programs.tool("etcdctl"), "--endpoints", server.endpoint, "--command-timeout=120s"]
    scans = (["get", "k", "--prefix", "--keys-only"], ["del", "k", "--prefix"],
             ["snapshot", "save", os.path.join(folder, "snapshot")])
    try:
        start_server(server)
        fill(server, options.seed)
        stop_server(server)
        folders.flip(tables(original)[1], 100)
        name = os.path.basename(tables(original)[1])
        server.data = data
        for scan in scans:
            shutil.rmtree(data, ignore_errors=True)
            shutil.copytree(original, data)
            os.remove(server.log)
            start_server(server)
            with subprocess.Popen(etcdctl + scan, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as client:
                while client.poll() is None and server.process.poll() is None:
                    time.sleep(0.05)
                client.kill()  # it would wait for the server to return
            stop_server(server)
            with open(server.log, errors="replace") as log:
                if client.returncode == 0 or name not in log.read():
                    raise Loss(f"{scan[0]} ends with {client.returncode}, and must fail with {name} in the log")
        os.mkdir(backups)
        server.flags = ["--backup-dir", backups]
        start_server(server)
        backup = run(options.server, "backup", "--data-dir", data)
        if backup.returncode != 0:
            raise Failed(f"no backup was made: {backup.stderr}")
        restore = run(options.server, "restore", backups, "--data-dir", os.path.join(folder, "restored"))
        if restore.returncode == 0 or name not in restore.stderr:
            raise Loss(f"the restore of a damaged backup ends with {restore.returncode}: {restore.stderr}")
    finally:
        stop_server(server)
    return f"a list, a delete, a snapshot and a restore fail and name {name}"
