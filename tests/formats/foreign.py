"""Restores the files of other systems (foreign/, see its README), whole, cut and damaged."""

import base64
import contextlib
import gzip
import io
import random
import sqlite3
import subprocess
import tarfile
import time
import zipfile
from pathlib import Path

from contents import put
from fixed_nodes import ETCDCTL, fixed_node
from regent_test import Failed
from regent_test.checks import output_of, require

FOLDER = Path(__file__).resolve().parent / "foreign"


def stored(node):
    """Returns the value, both revisions and the time to live of each key."""
    def ttl(lease):
        return int(node.call_once("lease/timetolive", ID=lease)["grantedTTL"]) if lease else 0

    return {base64.b64decode(one["key"]): (base64.b64decode(one.get("value", "")), int(one["create_revision"]), int(one["mod_revision"]), ttl(one.get("lease")))
            for one in node.call_once("kv/range", key="AA==", range_end="AA==").get("kvs", [])}


@contextlib.contextmanager
def restored(program, folder, source, *flags):
    with fixed_node(program, folder) as node:
        before = set(source.parent.iterdir())
        output_of(program, "restore", source, *node.identity(), *flags)
        require(set(source.parent.iterdir()) - {node.data} == before - {node.data}, f"the restore has left files beside {source.name}")
        node.serve()
        yield node


def refused(program, folder, content, words):
    """Returns False if the file is restored."""
    source, target = folder / "source", folder / "refused"
    source.write_bytes(content)
    before = set(folder.iterdir())
    done = subprocess.run([program, "restore", source, f"--data-dir={target}"], capture_output=True, text=True, errors="replace", timeout=120, check=False)
    if done.returncode == 0:
        output_of("rm", "-r", target)
        return False
    require(done.returncode == 1 and words in done.stderr, f"the restore exits with {done.returncode}: {done.stderr}")
    require(set(folder.iterdir()) == before, f"a refused restore leaves {set(folder.iterdir()) - before}")
    return True


def check_cut(program, folder, content, words):
    for size in (len(content) // 3, len(content) - 4096, len(content) - 1):
        require(refused(program, folder, content[:size], words), f"a file is restored with {size} of {len(content)} bytes")


def check_flipped(program, folder, content):
    """The formats of archives have checksums, but not for all bytes. No damage may end the program otherwise."""
    chance, count = random.Random(1), 0
    for _ in range(12):
        damaged = bytearray(content)
        damaged[chance.randrange(len(content))] ^= 1 << chance.randrange(8)
        count += refused(program, folder, damaged, "regent restore: ")
    return count


def check_continues(node, revision):
    """A watch from a revision of the former database must fail, so that its client lists again."""
    require(put(node, "new", "1") > revision, "the revision has fallen")
    try:
        node.call_once("kv/range", key="AA==", revision=revision)
    except Failed as error:
        require("has been compacted" in str(error), str(error))
    else:
        raise Failed(f"the revision {revision} is not compacted")


def replay(database):
    """Returns the keys after all rows of kine's log, and the last revision."""
    keys, revision = {}, 0
    for revision, name, created, deleted, first, lease, value in database.execute(
            "SELECT id, name, created, deleted, create_revision, lease, value FROM kine ORDER BY id"):
        keys[name.encode()] = None if deleted else (value or b"", revision if created else first, revision, lease)
    return {key: facts for key, facts in keys.items() if facts and key.startswith(b"/") and key != b"/registry/health"}, revision


def check_kine(program, folder):
    """The newest rows are only in the write-ahead log, as after a stop of k3s."""
    content, source = gzip.decompress((FOLDER / "kine.db.gz").read_bytes()), folder / "state #1?.db"
    source.write_bytes(content)
    with contextlib.closing(sqlite3.connect(source)) as database, database:
        expected, revision = replay(database)
    (folder / "whole").mkdir()
    with restored(program, folder / "whole", source) as node:
        require(stored(node) == expected and any(facts[3] for facts in expected.values()), "the keys differ from kine's")
        check_continues(node, revision)
    with contextlib.closing(sqlite3.connect(source, isolation_level=None)) as database:
        database.execute("PRAGMA journal_mode=WAL")
        database.execute("INSERT INTO kine VALUES (NULL, '/brief', 1, 0, 0, 0, 3, 'v', NULL), (NULL, '/late', 1, 0, 0, 0, 0, NULL, NULL)")
        with restored(program, folder, source, "--bump-revision=1000", "--mark-compacted") as node:
            require(b"/late" in stored(node), "the write-ahead log is ignored")
            check_continues(node, revision + 1000)
            end = time.monotonic() + 60
            while node.call_once("kv/range", key=base64.b64encode(b"/brief").decode()).get("kvs"):
                require(time.monotonic() < end, "a key with a lease does not expire")
                time.sleep(0.2)
        database.execute("ALTER TABLE kine RENAME TO other")
    require(refused(program, folder, source.read_bytes(), "is not a database of kine: SQLite says: no such table"), "another database is restored")
    check_cut(program, folder, content, "is not a database of kine")
    check_flipped(program, folder, content)
    return len(expected)


def pack(files):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
    return packed.getvalue()


def check_microk8s(program, folder):
    """Older versions of MicroK8s write the files in any order."""
    content, words = (FOLDER / "microk8s.tar.gz").read_bytes(), "is not an archive of microk8s dbctl backup"
    with tarfile.open(FOLDER / "microk8s.tar.gz") as archive:
        files = {member.name: archive.extractfile(member).read() for member in archive if member.isfile()}
    expected = {key: files[name.removesuffix(".key") + ".data"] for name, key in files.items() if name.endswith(".key")}
    for name, packed in (("original", content), ("shuffled", pack(dict(random.Random(1).sample(sorted(files.items()), len(files)))))):
        (folder / name).mkdir()
        (folder / name / "backup").write_bytes(packed)
        with restored(program, folder / name, folder / name / "backup") as node:
            keys = stored(node)
            require({key: facts[0] for key, facts in keys.items()} == expected, f"the keys of the {name} archive differ")
            leases = {key.split(b"/")[2]: facts[3] for key, facts in keys.items() if facts[3]}
            require(leases == {b"events": 300, b"masterleases": 15}, f"the leases are {leases}")
            check_continues(node, 10**12)
    pair = {"b/0.key": b"/k", "b/0.data": b"v"}
    for bad in ({"b/0.key": b"/k"}, pair | {"b/2.key": b"/l", "b/2.data": b""}, pair | {"b/1.key": b"/k", "b/1.data": b""},
                {"b/0.key": b"", "b/0.data": b"v"}):
        require(refused(program, folder, pack(bad), words), f"an archive with {bad} is restored")
    for bad, cause in (({"notes.txt": b"x"}, "It contains notes.txt"), (pair | {"c/0.key": b"/l"}, "2 possible backups: b/, c/")):
        require(refused(program, folder, pack(bad), cause), f"an archive with {bad} is restored")
    check_cut(program, folder, content, "source is damaged or incomplete")
    require(check_flipped(program, folder, content) == 12, "a damaged archive is restored")
    return len(expected)


def zipped(files):
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return packed.getvalue()


def check_compressed(program, folder):
    with fixed_node(program, folder) as node:
        node.serve()
        for number in range(20):
            put(node, f"key{number}", random.Random(number).randbytes(40_000).hex())
        expected = stored(node)
        output_of(ETCDCTL, f"--endpoints={node.client_url}", "snapshot", "save", folder / "snapshot")
    snapshot, words = (folder / "snapshot").read_bytes(), "source is damaged or incomplete"
    for name, content in (("zip", zipped({"etcd-snapshot-n1-1767225600": snapshot})), ("gzip", gzip.compress(snapshot))):
        (folder / name).mkdir()
        (folder / name / "packed").write_bytes(content)
        with restored(program, folder / name, folder / name / "packed") as node:
            require(stored(node) == expected, f"the keys differ after {name}")
        for size in (len(content) // 3, len(content) - 30):
            require(refused(program, folder, content[:size], words), f"a cut {name} file is restored")
        require(check_flipped(program, folder, content) == 12, f"a damaged {name} file is restored")
    for bad, cause in ((zipped({"a": snapshot, "b": snapshot}), "2 possible backups: a, b"), (zipped({"notes": b"text"}), "It contains notes"),
                       (gzip.compress(bytes(10**7)), "there is no backup in it")):
        require(refused(program, folder, bad, cause), "a foreign archive is restored")
    return len(expected)


CHECKS = {"kine": check_kine, "microk8s": check_microk8s, "compressed": check_compressed}
