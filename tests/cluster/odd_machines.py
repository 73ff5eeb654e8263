"""File systems and settings that few machines have."""
import json
import mmap
import os
import subprocess
from pathlib import Path

from heavy_clients import fresh_folder, metric, script
from regent_test.checks import require, until
from regent_test.mounts import mounted
from regent_test.nodes import Node

NO_LINKS = """
#include <errno.h>
int link(const char* from, const char* to) { return errno = EPERM, -1; }
int linkat(int from_folder, const char* from, int to_folder, const char* to, int flags) { return errno = EPERM, -1; }
"""
VALUE = os.urandom(50_000).hex()


def fill(node):
    node.settle()
    require(node.client().put("key", VALUE) and node.client().post("/v3/maintenance/defragment", {}) is not None, "the node does not store a value")


def check_copy_and_backup(program, folder):
    (folder / "backups").mkdir()
    with Node(program, folder, "n1") as first, Node(program, folder, "n2") as second:
        first.start(f"--backup-dir={folder}/backups", "--snapshot-count=10", "--snapshot-catchup-entries=5")
        fill(first)
        require(all(first.client().put(f"key/{number}", "value") for number in range(50)), "a put has failed")
        first.regent("backup")
        second.start("--join=" + first.token())
        until(lambda: second.roles().get("n2") == "standby" and metric(second, "etcd_debugging_mvcc_keys_total") == 51, "the copy")
        require(second.client().get("key")[0] == VALUE, "the copy differs")
        require(not first.client().post("/v3/maintenance/alarm", {}).get("alarms"), "there is an alarm")
    return "a backup and a copy were made"


def without_hard_links(options):
    """As FAT answers."""
    folder = fresh_folder(options, "without_hard_links")
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", folder / "no_links.so"], input=NO_LINKS, text=True, check=True)
    return check_copy_and_backup(script(folder / "regent", f'LD_PRELOAD="{folder}/no_links.so" exec "{options.binary}" "$@"'), folder)


def without_a_size(options):
    with mounted(fresh_folder(options, "without_a_size") / "disk", "-t", "ramfs", "ramfs") as disk:
        return check_copy_and_backup(options.binary, disk)


def first_start_without_inodes(options):
    folder = fresh_folder(options, "first_start_without_inodes")
    with mounted(folder / "n1", "-t", "tmpfs", "-o", "size=100m,nr_inodes=3", "tmpfs"), Node(options.binary, folder, "n1") as node:
        node.start()
        node.await_log("no free inodes")
    return "the error names the inodes"


def damage_below_the_cache(options):
    folder = fresh_folder(options, "damage_below_the_cache")
    image = folder / "image"
    subprocess.run(["mkfs.ext4", "-q", image, "1G"], check=True, stdout=subprocess.DEVNULL)
    with mounted(folder / "disk", "-o", "loop", image) as disk, Node(options.binary, disk, "n1") as node:
        node.start("--scrub-interval=1s")
        fill(node)
        [blob] = disk.glob("n1/member/**/*.blob")
        sound = blob.read_bytes()
        with image.open("r+b") as file, mmap.mmap(file.fileno(), 0) as blocks:
            blocks[blocks.find(sound[:4096]) + 2000] ^= 1
        require(blob.read_bytes() == sound, "the page cache does not hide the damage")
        node.await_log("the store is damaged")
    image.unlink()
    return "the scrub has found it"


def zone_that_is_no_label(options):
    with Node(options.binary, fresh_folder(options, "zone_that_is_no_label"), "n1") as node:
        node.start("--zone=Zürich")
        require(node.process.wait(20) != 0 and "must be a Kubernetes label value" in node.logged(), "a new node starts")
        node.start("--zone=zurich")
        node.settle()
        node.stop()
        Path(node.log).unlink()
        node.start("--zone=Zürich")
        node.settle()
        require(node.logged().count("label value") == 1, "there is not exactly one warning")
        require(json.loads(node.run("status", "--json")[1])["members"][0]["zone"] == "", "the node has a zone")
    return "a new node refuses it, and an existing one starts"


def too_few_threads(options):
    """Large stacks leave room for only 20 threads. A limit on processes would not apply to root."""
    folder = Path(fresh_folder(options, "too_few_threads"))
    folder.mkdir(parents=True, exist_ok=True)
    command = ["prlimit", "--stack=1000000000", "--as=20000000000", options.binary, "--self-healing", f"--data-dir={folder}",
               "--listen-peer-urls=https://127.0.0.1:0", "--listen-metrics-urls=http://127.0.0.1:0"]
    done = subprocess.run([*command, "--cpus=16"], env={}, capture_output=True, text=True, timeout=60, check=False)
    require(done.returncode == 1 and "lower --cpus" in done.stderr, f"the server exits with {done.returncode}: {done.stderr[-500:]}")
    done = subprocess.run([*command, "--cpus=500m"], env={}, capture_output=True, text=True, timeout=60, check=False)
    require("must be a whole number" in done.stderr, f"the server says: {done.stderr}")
    return "the server has named the cause"


SCENARIOS = [without_hard_links, without_a_size, first_start_without_inodes, damage_below_the_cache, zone_that_is_no_label, too_few_threads]
