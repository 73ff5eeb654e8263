"""Checks that the nodes of year.py end with the memory, descriptors and disk space that they had after its first quarter.

Caches, write buffers and old revisions come and go, so both measurements follow the same steps: the site serves its clients for ten
minutes without a fault, and the store is filled to its quota, compacted and defragmented. The log grows and shrinks by whole segments,
which are larger than everything else here. It has a limit of its own.
"""
import functools
import os
import re
from pathlib import Path

from canaries import must_fail
from power import disk_of
from regent_test.checks import require, until

GROWTH_MAX = 0.1
LOG_BYTES_MAX = 4 * (64 << 20)  # two segments in use, and two to recycle
CALM_SECONDS = 600  # for so long, members keep up to 64 MiB of the log in memory for a machine that has left
SAMPLING_SECONDS = 25  # the allocator returns free memory within 10 s


def disk_bytes(machine):
    """Returns those of the log, and those of all other files."""
    log = other = 0
    for folder, _, names in os.walk(disk_of(machine) + "/files"):
        used = sum(Path(folder, name).lstat().st_blocks * 512 for name in names)
        if folder.endswith("/member/wal"):
            log += used
        else:
            other += used
    return log, other


def sample(machine, log_bytes_max=LOG_BYTES_MAX):
    """None if a file has gone meanwhile."""
    process = Path(f"/proc/{machine.pid()}")
    try:
        log, other = disk_bytes(machine)
    except FileNotFoundError:
        return None
    require(log <= log_bytes_max, f"the log of {machine.name} has {log >> 20} MiB")
    return {"KiB of memory": int(re.search(r"RssAnon:\s*(\d+)", (process / "status").read_text(encoding="ascii"))[1]),
            "descriptors": len(os.listdir(process / "fd")), "KiB on disk": other >> 10}


def measure_use(year):
    """Returns the sums of each node's lowest values, which leave out scrubs and calls in progress."""
    site = year.site
    site.hold(CALM_SECONDS, lambda: True, "")
    year.quota_reached()
    site.await_whole()
    revision = year.await_watches()
    site.await_archive()
    leader, voters, standbys = site.roles()
    site.call(leader, "kv/compaction", revision=revision, physical=True)
    for machine in leader, *voters, *standbys:
        site.flush(machine)
    samples = []
    site.hold(SAMPLING_SECONDS, lambda: not samples.append(list(map(sample, year.nodes))), "")
    lowest = {kind: [min(one[kind] for one in of_node if one) for of_node in zip(*samples, strict=True)]
              for kind in ("KiB of memory", "descriptors", "KiB on disk")}
    must_fail(lambda: until(lambda: sample(leader, log_bytes_max=0), "a sample"), "the log of")
    site.note(f"the nodes use {lowest}")
    return {kind: sum(values) for kind, values in lowest.items()}


def check_use(early, late):
    def compare(use):
        for kind, before in early.items():
            require(use[kind] <= (1 + GROWTH_MAX) * before, f"the use has grown from {before} to {use[kind]} {kind}")
    compare(late)
    for kind, before in early.items():
        must_fail(functools.partial(compare, late | {kind: 1.11 * before}), kind)
    return ", ".join(f"{early[kind]} and {late[kind]} {kind}" for kind in early)
