"""Damages data directories and starts the real server on them."""
import os
import re
import subprocess

import folders
from harness import Loss, Writers, stop_server
from regent_test import Failed

PLACED = r"%s at offset %s, index \d+"


def refused(place, base, pattern):
    """The start must exit with 1 and log the pattern, without changing the damaged files."""
    before = folders.digest(place)
    code = base.start(place)
    if code is None:
        stop_server(base.server)
        raise Loss("the damaged folder was served")
    if code != 1:
        raise Loss(f"exit code {code}: {base.server.log_tail()}")
    if not re.search(pattern, base.log_text()):
        raise Loss(f"no {pattern} in {base.server.log_tail()}")
    if folders.digest(place) != before:
        raise Loss("a refused start changed the files")
    return re.search(pattern, base.log_text()).group(0)


def served(place, base, words=""):
    """The start must succeed, all data must be there, and the log must contain `words`."""
    code = base.start(place)
    if code is not None:
        raise Loss(f"not served, exit code {code}: {base.server.log_tail()}")
    try:
        base.verify()
        if words and words not in base.log_text():
            raise Loss(f"no {words!r} in the log")
    finally:
        stop_server(base.server)
    return words or "served"


def log_header(place, base):
    path = folders.segment(place)
    folders.flip(path, 20)
    return refused(place, base, PLACED % (re.escape(path), 0))


def log_first_batch(place, base):
    path = folders.segment(place)
    offset, size = folders.batches(path)[1]
    folders.flip(path, offset + size - 1)
    return refused(place, base, PLACED % (re.escape(path), offset))


def log_cut(place, base):
    """The store has none of the lost writes, so only the log can tell that they are missing."""
    if base.start(place) is not None:
        raise Failed(f"the intact copy does not start: {base.server.log_tail()}")
    writers = Writers(base.server.endpoint, os.path.join(place, "record.txt"), "cut", count=1)
    writers.wait_for(178)
    base.server.kill()
    writers.process.kill()
    writers.process.communicate()
    path = folders.segment(place)
    offset, _ = folders.batches(path)[-155]
    os.truncate(path, offset)
    return refused(place, base, PLACED % (re.escape(path), offset) + ": the file was cut")


def log_record_type(place, base):
    """RK-58: the checksum of a record covers its type."""
    path = folders.segment(place)
    offset, _ = folders.batches(path)[3]
    folders.flip(path, offset + 56 + 24)
    return refused(place, base, PLACED % (re.escape(path), offset))


def log_length(place, base):
    """RK-57: an impossible length is reported and does not cause an out-of-range access."""
    path = folders.segment(place)
    offset, _ = folders.batches(path)[2]
    folders.overwrite(path, offset + 8, b"\xff" * 8)
    return refused(place, base, PLACED % (re.escape(path), offset))


def log_zeroed_sector(place, base):
    """RK-56: a zeroed sector does not end the log."""
    path = folders.segment(place)
    found = folders.batches(path)
    offset, _ = found[len(found) // 2]
    folders.overwrite(path, offset, b"\0" * 512)
    return refused(place, base, PLACED % (re.escape(path), offset))


def log_torn_tail(place, base):
    """RK-54: half a batch after the last one is the result of a crash. It is discarded, and the log says so."""
    path = folders.segment(place)
    found = folders.batches(path)
    end = found[-1][0] + -(-found[-1][1] // folders.SECTOR) * folders.SECTOR
    with open(path, "rb") as file:
        file.seek(found[2][0])
        torn = file.read(300)
    folders.overwrite(path, end, torn)
    return served(place, base, "discarded a torn tail of the log")


def log_older_than_store(place, base):
    """An old copy of the log was put over a newer one. The log says what is wrong and what to do."""
    path = folders.segment(place)
    found = folders.batches(path)
    offset, _ = found[len(found) // 2]
    folders.overwrite(path, offset, b"\0" * (os.path.getsize(path) - offset))
    folders.overwrite(path, folders.SECTOR, bytes(folders.SECTOR))  # an older log has no newer reach
    words = refused(place, base, r"the store has applied entry \d+, but the log ends at \d+")
    if "into an empty directory, not over newer files" not in base.log_text():
        raise Loss(f"no advice in {base.server.log_tail()}")
    return words


def log_missing(place, base):
    os.remove(folders.segment(place))
    return refused(place, base, "all segments of the log in .* are missing")


def vote_one_copy(place, base):
    folders.flip(os.path.join(place, "member/wal/term-and-vote-1"), 41)
    return served(place, base, "repaired from the other copy")


def vote_both_copies(place, base):
    for number in "12":
        folders.flip(os.path.join(place, "member/wal/term-and-vote-" + number), 41)
    return refused(place, base, "both copies of this member's term and vote .*term-and-vote-1 at offset 0")


def identity(place, base):
    path = os.path.join(place, "member/identity")
    folders.flip(path, 40)
    return refused(place, base, re.escape(path) + " is damaged")


def store_pointer(place, base):
    path = os.path.join(place, "member/store-current")
    folders.flip(path, 10)
    return refused(place, base, re.escape(path) + " is damaged")


def store_current(place, base):
    folders.overwrite(folders.store_file(place, "CURRENT"), 0, b"MANIFEST-999999\n")
    return refused(place, base, "the store in .* cannot be opened")


def store_manifest(place, base):
    folders.overwrite(folders.store_file(place, "MANIFEST"), 0, b"\0" * 64)
    return refused(place, base, "the store in .* cannot be opened")


def store_table(place, base):
    """RK-62: a damaged block is detected when it is read, at the start or later, and never served."""
    path = folders.store_file(place, suffix=".sst")
    for offset in range(100, os.path.getsize(path) - 2000, 4000):
        folders.flip(path, offset)
    code = base.start(place)
    if code is None:
        try:
            base.verify()
            raise Failed("the damaged table file is never read")
        except Loss as loss:
            if "another value" in str(loss) or "its revision is" in str(loss) or ": lost" in str(loss):
                raise
        code = base.server.process.wait(20)
    if code == 0 or not re.search("the store.*(cannot be read|cannot be opened|failed)", base.log_text()):
        raise Loss(f"exit code {code}: {base.server.log_tail()}")
    return f"exit code {code}: " + re.search("the store.*(cannot be read|cannot be opened|failed).{0,60}", base.log_text()).group(0)


def harmless_files(place, base):
    folders.overwrite(os.path.join(place, "member/lock"), 0, b"garbage" * 9)
    folders.overwrite(os.path.join(place, "member/reserve"), 4096, b"garbage" * 9)
    return served(place, base)


def untouched(place, base):
    """The control: no damage."""
    return served(place, base)


DAMAGES = [untouched, log_header, log_first_batch, log_cut, log_record_type, log_length, log_zeroed_sector, log_torn_tail,
           log_older_than_store, log_missing, vote_one_copy, vote_both_copies, identity, store_pointer, store_current, store_manifest,
           store_table, harmless_files]


def real_server(folder, options):
    """Applies each kind of damage to a copy of one directory, and checks the exit code, the log and the served data."""
    base = folders.Folder(folder, options.server)
    try:
        for damage in DAMAGES:
            words = damage(base.copy(), base)
            print(f"  {damage.__name__}: {words.replace(folder, '')[:150]}", flush=True)
        canaries(base)
    finally:
        stop_server(base.server)
    return f"{len(DAMAGES)} damages, 2 planted faults found"


def canaries(base):
    """The checks must detect a damaged directory that is served, and one that has lost all data."""
    for name, check in (("served", lambda place: refused(place, base, "damaged")), ("lost", lambda place: served(place, base))):
        place = base.copy()
        if name == "lost":
            subprocess.run(["rm", "-rf", os.path.join(place, "member")], check=True)
        try:
            check(place)
        except Loss:
            continue
        raise Failed(f"the planted fault was not found: {name}")


# ---- leftovers -----------------------------------------------------------------------------------------------------

STORE = "member/store-0000000000000001/"
# All temporary names that a start, a new log segment, a flush or a compaction writes to.
LEFTOVERS = ["member/identity.new", "member/store-current.new", "member/reserve", "member/lock",
             "member/wal/spare-0000000000000001", "member/wal/spare-00000000000000ff",
             "member/store-0000000000000002/CURRENT", "member/store-0000000000000002/000009.sst",
             "member/snap/00000001.part", STORE + "000099.dbtmp", STORE + "OPTIONS-000099.dbtmp", STORE + "000099.sst",
             STORE + "MANIFEST-000099", STORE + "LOG.old.1700000000000000", STORE + "000098.log"]


def leave(path, content):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(content)


def contents_like(base):
    """Three contents for leftover files: empty, a part of real data, and complete real data."""
    real = subprocess.run(["cat", folders.segment(base.original), folders.store_file(base.original, "MANIFEST")],
                          capture_output=True, check=True).stdout[:200_000]
    return {"empty": b"", "half": real[:777], "full": real}


def leftovers(folder, options):
    """RK-18: leftover temporary and spare files, individually and together, in a used and in a new directory."""
    base = folders.Folder(folder, options.server)
    starts = 0
    try:
        for kind, content in contents_like(base).items():
            for names in [[name] for name in LEFTOVERS] + [LEFTOVERS]:
                # Individual files: with all contents only in tier full.
                if len(names) == 1 and options.tier != "full" and kind != "half":
                    continue
                place = base.copy()
                for name in names:
                    leave(os.path.join(place, name), content)
                try:
                    for _ in names[:2]:
                        served(place, base)
                        starts += 1
                except Failed as failure:
                    raise Loss(f"{kind} {names}: {failure}") from None
            starts += new_folder(base, kind, content)
    finally:
        stop_server(base.server)
    return f"{len(LEFTOVERS)} names, 3 contents, {starts} starts"


def new_folder(base, kind, content):
    """Starts on a new directory with the leftovers of an interrupted first start."""
    place = base.copy()
    subprocess.run(["rm", "-rf", place], check=True)
    for name in ("member/identity.new", "member/reserve", "member/lock", "member/wal/spare-0000000000000001"):
        leave(os.path.join(place, name), content)
    code = base.start(place)
    if code is not None:
        raise Loss(f"{kind} leftovers in a new folder: exit code {code}; {base.server.log_tail()}")
    stop_server(base.server)
    return 1


CASES = {"real-server": real_server, "RK-18-leftovers": leftovers}
