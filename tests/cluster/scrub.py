"""The scrub finds damage in the files of a running node that no client reads."""
import os
import re

from checked_files import crc32c, read_checked
from copies import LARGE, check_copied
from damage import BLOBS, LOG, MEMBER_FILES, damage, delete, empty, flip, repaired_at, zero
from regent_test.checks import require
from repairs import await_repair
from unvisited import data_of, id_of, log_of, metric_of, unvisited

SCRUB = "ETCD_SCRUB_INTERVAL=1s\n"
CONSTANT_FILES = ["member/identity", "member/store-current", "mode", "fixtures/peer/key.pem"]
CHANGING_FILES = ["member/wal/term-and-vote-1", "member/wal/term-and-vote-2", "member/applied", *MEMBER_FILES]
STARTING = "starting regent"  # in the log, once for each start


def count_starts(machine):
    return log_of(machine).count(STARTING)


def await_scrub(site, machine):
    """Waits for a scrub that begins from now on. A restart of the server resets the count."""
    lowest = float("inf")

    def has_scrubbed():
        nonlocal lowest
        count = metric_of(machine, "regent_scrubs_total")
        lowest = 0 if count is None else min(lowest, count)
        return count is not None and count >= lowest + 2
    site.wait(has_scrubbed, f"a scrub on {machine.name}")


def content_of(path):
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None


def is_sound(path):
    """For CHANGING_FILES. applied_file.h, log_hard_state.h and checked_file.h have the formats."""
    content = content_of(path) or b""
    if path.name == "applied":
        end = 8 + 24 * int.from_bytes(content[4:8], "little")
        return content.startswith(b"Apl1") and content[end:end + 4] == crc32c(content[:end]).to_bytes(4, "little")
    if path.name.startswith("term-and-vote"):
        return len(content) >= 512 and content[12:16] == crc32c(content[:12] + content[16:64]).to_bytes(4, "little")
    return read_checked(path) is not None


def scrubbed_small_files(options):
    """They are written again without a restart. Damage to unused bytes causes no repair."""
    with unvisited(options, "scrubbed_small_files", 3, SCRUB) as site:
        _, second, _ = site.build()
        await_scrub(site, second)
        starts, data = count_starts(second), data_of(second)
        sound = {name: content_of(data / name) for name in CONSTANT_FILES}
        site.wait(lambda: all(is_sound(data / name) for name in CHANGING_FILES), "all small files")
        for name, change in zip(CONSTANT_FILES + CHANGING_FILES, [flip, delete, zero, empty] * 3, strict=False):
            change(data / name)
            site.wait(lambda name=name: content_of(data / name) == sound[name] if name in sound else is_sound(data / name), name)
        damage(second, "member/reserve*", flip)
        damage(second, LOG, flip_rest_of_first_page)
        await_scrub(site, second)
        site.await_whole()
        require(starts > 0 and count_starts(second) == starts and repaired_at(second) == 0, "the node has restarted or was repaired")
        return site.result()


def flip_rest_of_first_page(path):
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), b"\1", 4000)


def scrubbed_store_and_log(options):
    """The server restarts itself for the repair, but not while the quorum needs it."""
    with unvisited(options, "scrubbed_store_and_log", 3, SCRUB) as site:
        first, second, third = site.build()
        site.put(second, "large", LARGE)
        site.flush(second)
        former, pid, starts = id_of(second), second.pid(), count_starts(second)
        site.switch_off(third)
        site.wait(lambda: not site.row(second)["stoppable"], "the loss of n3")
        damage(second, BLOBS, flip)
        site.wait(lambda: site.row(second)["problem"], "the finding of the scrub")
        site.hold(4, lambda: count_starts(second) == starts, "the node has restarted although the quorum needs it")
        site.write(first)
        site.switch_on(third)
        site.wait(lambda: metric_of(second, "regent_repairs") == 1, "the repair of the store")
        site.await_whole()
        check_copied(second, former, 0)
        require(re.search(r"the store is damaged: .* in \d+\.blob", log_of(second)), "the scrub does not name the damaged file")
        require(count_starts(second) > starts and second.client().get("large")[0] == LARGE, "the value differs")
        damage(second, LOG, flip)  # not in the header, which the node would notice at once
        site.wait(lambda: id_of(second) not in (None, former), "the repair of the log")
        await_repair(site, second, former)
        require(second.pid() == pid, "the server has ended instead of restarting itself")
        return site.result()


SCENARIOS = [scrubbed_small_files, scrubbed_store_and_log]
