"""Damages the files of a machine. The server may be running, so the files are changed in place."""
import os
import time
from pathlib import Path

from checked_files import read_checked, write_checked
from regent_test.checks import require
from unvisited import data_of

MEMBER_FILES = ["membership-1", "../regent-member/membership-2"]
LOG, TABLES, BLOBS = "member/wal/0*", "member/store-*/*.sst", "member/store-*/*.blob"
MONTH_SECONDS = 30 * 24 * 3600


def used_bytes(path):
    """A segment of the log ends with zeroes."""
    return path.read_bytes().rstrip(b"\0")


def zero(path):
    with path.open("r+b") as file:
        file.write(bytes(len(used_bytes(path))))


def empty(path):
    os.truncate(path, 0)


def cut(path):
    os.truncate(path, len(used_bytes(path)) // 2)


def delete(path):
    path.unlink()


def flip(path):
    """Changes one bit near the middle, outside of any padding."""
    content = used_bytes(path) or b"\0"
    offset = min(len(content) - len(content[len(content) // 2:].lstrip(b"\0")), len(content) - 1)
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), bytes([content[offset] ^ 1]), offset)


def damage(machine, pattern, change):
    paths = list(data_of(machine).glob(pattern))
    require(paths, f"{machine.name} has no file {pattern}")
    for path in paths:
        change(path)


def aside(machine):
    """Returns the directories with data that the node has moved aside."""
    return list(Path(machine.folder, "lib").glob("*/member-*"))


def repaired_at(machine):
    """Returns the time of the node's last repair according to its member file; 0 if there was none."""
    lines = read_checked(data_of(machine) / MEMBER_FILES[0])
    require(lines, f"{machine.name} has no sound member file")
    return next(int(line.split()[1], 16) for line in lines if line.startswith("repaired-at "))


def age_repairs(machine):
    """Dates the last repair of a stopped node back by a month, so that its next repair does not back off."""
    aged = f"repaired-at {int(time.time()) - MONTH_SECONDS:016x}"
    for name in MEMBER_FILES:
        if lines := read_checked(data_of(machine) / name):
            write_checked(data_of(machine) / name, [aged if line.startswith("repaired-at ") else line for line in lines])
