"""Any file of a data directory is zeroed, cut, deleted or changed in one bit, on a node of any role, running or stopped.

Clients use all nodes meanwhile. Their requests may fail, but no answer may be wrong. Afterwards, the node must restart and
pass a scrub without another repair.
"""
import collections
import contextlib
import itertools
import os
import random
from pathlib import Path

from canaries import must_fail
from damage import BLOBS, LOG, MEMBER_FILES, TABLES, age_repairs, aside, cut, damage, delete, flip, repaired_at, zero
from load import Load
from regent_test import Failed
from regent_test.checks import require
from regent_test.clients import text
from scrub import CHANGING_FILES, CONSTANT_FILES, SCRUB, await_scrub, content_of, is_sound
from unvisited import data_of, id_of, unvisited

NONE, COPY, NEW_ID = "no repair", "a copied store", "a new ID"
# The files of a kind are damaged together; none of them is the source for another one's repair. The second element is
# the largest repair that a stopped node may need.
KINDS = {
    "files without content": (["member/lock", "member/reserve*", "**/this-data-belongs-*", "member/store-*/LOCK", "member/store-*/IDENTITY",
                               "member/store-*/*.log", "member/wal/spare-*", "member/snap/db", "fixtures/key-offer"], NONE),
    "first copies": ([MEMBER_FILES[0], "member/wal/term-and-vote-1", "fixtures/peer/cert.pem", "member/applied"], NONE),
    "second copies": ([MEMBER_FILES[1], "member/wal/term-and-vote-2", "mode"], NONE),
    "key": (["fixtures/peer/key.pem"], NONE),
    "store-current": (["member/store-current"], COPY),
    "tables": ([TABLES], COPY),
    "blobs": ([BLOBS], COPY),
    "MANIFEST": (["member/store-*/MANIFEST-*"], COPY),
    "CURRENT": (["member/store-*/CURRENT"], COPY),
    "OPTIONS": (["member/store-*/OPTIONS-*"], COPY),  # a checkpoint needs it
    "identity": (["member/identity"], NEW_ID),
    "log": ([LOG], NEW_ID),
}
CHANGES = [zero, cut, delete, flip]
ROLES = ["leader", "voter", "standby"]
SAMPLE = 6  # cases in tier ci
VALUES = {f"stored/{size}": random.Random(size).randbytes(size) for size in (10, 500, 2_000, 30_000)}  # in tables and in blobs


def check_kinds(machine):
    """A new file in the data directory must get a place in KINDS."""
    data = data_of(machine)
    known = {path for patterns, _ in KINDS.values() for pattern in patterns for path in data.glob(pattern)}
    files = [Path(folder, name) for folder, _, names in os.walk(data) if "/snap/outgoing-" not in folder for name in names]  # not those of a scrub
    unknown = [str(path) for path in files if path.is_file() and path not in known and path.suffix != ".new"]
    require(not unknown, f"no case damages {unknown}")


def reads_values(machine):
    """Returns whether the node answers. Fails if the answer is wrong."""
    with contextlib.closing(machine.client(timeout=2)) as client:
        answer = client.post("/v3/kv/range", {"key": text("stored/"), "range_end": text("stored0")})
    if answer is not None:
        found = {kv["key"]: kv.get("value") for kv in answer.get("kvs", [])}
        require(found == {text(key): text(value) for key, value in VALUES.items()}, f"{machine.name} serves wrong values")
    return answer is not None


def store_values(site):
    for key, value in VALUES.items():
        site.put(site.members[0], key, value)


def damage_kind(machine, kind, change):
    patterns = [pattern for pattern in KINDS[kind][0] if kind != "files without content" or any(data_of(machine).glob(pattern))]
    for pattern in patterns:
        damage(machine, pattern, lambda path: path.is_dir() or change(path))


def await_sound(site, machine):
    site.wait(lambda: reads_values(machine), f"the values on {machine.name}")
    await_scrub(site, machine)
    site.wait(lambda: reads_values(machine) and site.is_whole(), "a whole cluster")
    for name in CHANGING_FILES:
        site.wait(lambda name=name: is_sound(data_of(machine) / name), f"a sound {name}")


def play(site, machine, kind, change, is_running):
    """Returns the repair that the damage has caused."""
    site.flush(machine)
    former, data = site.row(machine)["id"], data_of(machine)
    site.wait(lambda: is_sound(data / "member/applied"), "the record of the applied entries")
    if not is_running:
        site.stop(machine)
    before, sound = repaired_at(machine), {name: content_of(data / name) for name in CONSTANT_FILES}
    damage_kind(machine, kind, change)
    if not is_running:
        site.switch_on(machine)
    await_sound(site, machine)
    site.wait(lambda: not aside(machine), "the deletion of the damaged data")
    repair = NEW_ID if site.row(machine)["id"] != former else COPY if repaired_at(machine) != before else NONE
    largest = NONE if is_running and kind in ("identity", "store-current") else KINDS[kind][1]
    require(repair in (NONE, largest), f"the damage has caused {repair}")
    for name in CONSTANT_FILES if repair == NONE else []:
        site.wait(lambda name=name: content_of(data / name) == sound[name], f"the former content of {name}")
    restart_cleanly(site, machine)
    return repair


def restart_cleanly(site, machine):
    former = site.row(machine)["id"]
    site.stop(machine)
    age_repairs(machine)
    before = repaired_at(machine)
    site.switch_on(machine)
    await_sound(site, machine)
    require((id_of(machine), repaired_at(machine)) == (former, before), "the restart has caused another repair")
    site.await_whole()


def choose_cases(options):
    chance = random.Random(options.seed)
    if options.tier == "full":
        cases = list(itertools.product(KINDS, [True, False], CHANGES))
    else:
        cases = list(zip(chance.sample(list(KINDS), SAMPLE), itertools.cycle([True, False]), chance.sample(CHANGES * 2, SAMPLE), strict=False))
    return [(ROLES[(options.seed + number) % len(ROLES)], *case) for number, case in enumerate(cases)]


def any_file(options):
    repairs = collections.Counter()
    with unvisited(options, "any_file", 4, SCRUB) as site:
        first, *_ = site.build()
        store_values(site)
        site.flush(first)
        check_kinds(first)
        with Load(site, pause=1) as load:
            for role, kind, is_running, change in choose_cases(options):
                machine = site.with_role(role)
                case = f"{change.__name__}: {kind} of the {'running' if is_running else 'stopped'} {role} {machine.name}"
                try:
                    repair = play(site, machine, kind, change, is_running)
                except Failed as failure:
                    raise Failed(f"{case}: {failure}") from None
                repairs[repair] += 1
                site.note(f"{case}: {repair}")
        site.put(first, "stored/10", "planted")
        must_fail(lambda: site.wait(lambda: reads_values(first), "the values"), "wrong values")
        (data_of(first) / "member/planted").touch()
        must_fail(lambda: check_kinds(first), "no case damages")
        return f"{repairs.total()} cases: {', '.join(f'{count} with {repair}' for repair, count in repairs.items())}; {site.result()}; {load}"


SCENARIOS = [any_file]
