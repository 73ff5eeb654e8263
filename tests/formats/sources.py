"""Restores data as people have it: in directories and archives, on read-only mounts, with missing or damaged parts."""

import contextlib
import gzip
import io
import os
import random
import re
import shutil
import signal
import sqlite3
import subprocess
import tarfile
import tempfile
import threading
from pathlib import Path

from contents import put
from fixed_nodes import ETCDCTL, fixed_node
from foreign import FOLDER, check_continues, pack, replay, stored, zipped
from regent_test import programs
from regent_test.checks import PATIENCE_SECONDS, output_of, require

PAGE = 4096
BUMP = ("--bump-revision=1000", "--mark-compacted")


def write_tree(top, files):
    top.mkdir(exist_ok=True)
    for name, content in files.items():
        path = top / name.lstrip("/")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    return top


def read_tree(top, prefix):
    return {prefix + str(path.relative_to(top)): path.read_bytes() for path in top.rglob("*") if path.is_file()}


def fixture(name):
    with tarfile.open(FOLDER / name) as archive:
        return {member.name: archive.extractfile(member).read() for member in archive if member.isfile()}


def change_times(top):
    return {path: path.lstat().st_ctime_ns for path in (top, *top.rglob("*"))}


class Restores:
    """Each restore must leave its source as it was, and a refused one must leave nothing else."""

    def __init__(self, program, folder):
        self.program, self.folder, self.count = program, folder, 0

    def place(self):
        return Path(tempfile.mkdtemp(dir=self.folder))

    def file(self, content):
        return write_tree(self.place(), {"source": content}) / "source"

    def directory(self, files):
        return write_tree(self.place() / "source", files)

    def containers(self, files):
        yield self.directory(files)
        packed = pack(files)
        yield from map(self.file, (packed, gzip.decompress(packed), zipped(files)))

    def run(self, source, flags, wrapper=()):
        self.count += 1
        before = change_times(source.parent)
        done = subprocess.run([*wrapper, self.program, "restore", source, *flags], capture_output=True, text=True,
                              timeout=PATIENCE_SECONDS, check=False)
        require(change_times(source.parent) == before, f"the restore has changed {source}")
        require("restoring/" not in done.stdout + done.stderr, f"a temporary file is named: {done.stdout}{done.stderr}")
        return done

    def accepts(self, source, expected, *warnings, wrapper=(), is_incomplete=False):
        with fixed_node(self.program, self.place()) as node:
            if is_incomplete:
                done = self.run(source, node.identity())
                require(done.returncode == 1 and all(words in done.stderr for words in (*warnings, "--allow-incomplete")) and not node.data.exists(),
                        f"an incomplete source is not refused: {done.stderr}")
            done = self.run(source, [*node.identity(), *BUMP, *["--allow-incomplete"] * is_incomplete], wrapper)
            require(done.returncode == 0, f"{source} is refused: {done.stderr}")
            require(all(words in done.stderr for words in warnings) and bool(warnings) == ("warning" in done.stderr),
                    f"expected the warnings {warnings}, got: {done.stderr}")
            require(not (node.data / "restoring").exists(), "unpacked files remain")
            node.serve()
            keys = stored(node)
            require(values(keys) == expected, f"the keys of {source} differ")
            check_continues(node, max(facts[2] for facts in keys.values()) + 999)
        shutil.rmtree(node.data)

    def refuses(self, source, *words):
        target = self.place()
        done = self.run(source, [f"--data-dir={target}/new/data"])
        require(done.returncode == 1 and all(one in done.stderr for one in (str(source), *words)),
                f"expected a refusal with {words}, got {done.returncode}: {done.stderr}")
        require(not any(target.iterdir()), "a refused restore leaves files")

    def rows(self, files, name="db/state.db"):
        """Returns the values and the revision that SQLite finds in a copy."""
        with contextlib.closing(sqlite3.connect(self.directory(files) / name)) as database:
            keys, revision = replay(database)
        return values(keys), revision

    def changed(self, content, script):
        path = self.file(content)
        with contextlib.closing(sqlite3.connect(path)) as database:
            database.executescript(script)
        return path.read_bytes()

    def vacuumed(self):
        """kine's database as k0s backs it up."""
        copy = self.place() / "copy"
        self.changed(gzip.decompress((FOLDER / "kine.db.gz").read_bytes()), f"VACUUM INTO '{copy}'")
        return copy.read_bytes()


def values(keys):
    return {key: facts[0] for key, facts in keys.items()}


def etcd_snapshot(etcd):
    put(etcd, "state", "old")
    output_of(ETCDCTL, f"--endpoints={etcd.client_url}", "snapshot", "save", etcd.data.with_name("snapshot"))
    return etcd.data.with_name("snapshot").read_bytes(), values(stored(etcd))


def check_containers(program, folder):
    restores = Restores(program, folder)
    with fixed_node(programs.tool("etcd"), restores.place()) as etcd:
        etcd.serve()
        snapshot, expected = etcd_snapshot(etcd)
    kine, k3s = restores.vacuumed(), fixture("kine-killed.tar.gz")
    kine_keys = restores.rows({"db/state.db": kine})[0]
    k0s = {"k0s.yaml": b"spec:", "pki/sa.key": b"key", "images/bundle.tar": pack({"index.json": b"{}"})}
    for files, keys in (({"/backup/daily": snapshot, "/etc/kubernetes/daily.rkestate": b"{}"}, expected),
                        (k0s | {"etcd-snapshot.db": snapshot}, expected),
                        (k0s | {"kine-state-backup.db": kine}, kine_keys),
                        ({"Größe 1/on-demand.zip": zipped({"on-demand": snapshot})}, expected),
                        (k3s | {"__MACOSX/db/._state.db": b"\0\5\26\7", "db/.DS_Store": b""}, restores.rows(k3s)[0])):
        for source in restores.containers(files):
            restores.accepts(source, keys)
    restores.accepts(restores.file(gzip.compress(kine)), kine_keys)
    restores.accepts(restores.file(zipped({"saved/": b"", "saved/x": snapshot})), expected)
    forced = restores.directory({"a": kine})
    output_of("zip", "--force-zip64", "--junk-paths", forced / "a.zip", forced / "a")  # zip also writes this format for a pipe
    zip64 = (forced / "a.zip").read_bytes()
    restores.accepts(restores.file(zip64), kine_keys)
    restores.refuses(restores.file(zip64.replace(zip64[14:18], b"\1\2\3\4")), "damaged")  # both copies of the checksum
    for name in ("../" * 20 + f"{folder}/escaped", f"{folder}/escaped"):
        for content in (pack({name: snapshot}), zipped({name: snapshot})):
            restores.accepts(restores.file(content), expected)
            require(not (folder / "escaped").exists(), f"{name} is unpacked outside the data directory")
    for files, words in (({"notes\n\x1b[2J": b"x", "b/c": b""}, ("no backup", "notes??[2J", "b/c")),
                         ({f"n{number}": b"" for number in range(20)}, ("and 8 more",)),
                         ({"monday": snapshot, "tuesday.zip": zipped({"a": snapshot})}, ("monday, tuesday.zip",)),
                         ({"state.db": bytes(PAGE), "snapshots/old": snapshot}, ("snapshots/old, state.db",)),
                         ({"cut": snapshot[:-1]}, ("/cut: snapshot missing hash",)),
                         ({"a.xz": b"\xfd7zXZ\0"}, ("compressed with xz",))):
        for source in restores.containers(files):
            restores.refuses(source, *words)
    restores.refuses(restores.file(pack({"a": snapshot, "./a": snapshot})), "a twice")
    restores.refuses(restores.file(gzip.decompress(pack({"a": kine, "a-wal": b""}))[:512 + len(kine)]), "ends too early")
    for _ in range(5):
        snapshot = zipped({"a": snapshot})
    restores.refuses(restores.file(snapshot), "too many archives")
    return restores.count


def check_own_backups(program, folder):
    restores = Restores(program, folder)
    backups = restores.directory({})
    with fixed_node(program, restores.place()) as node:
        node.serve(f"--backup-dir={backups}")
        for value in ("old", "new"):
            put(node, "state", value)
            node.regent("backup")
        expected = values(stored(node))
    for source in restores.containers(read_tree(backups, "")):
        restores.accepts(source, expected)
    restores.refuses(node.data, "data directory of Regent")
    with fixed_node(program, restores.place(), healing=True) as node:
        output_of(program, "restore", backups, "--self-healing", *node.identity())
        require((node.data / "mode").read_text().startswith("self-healing 1"), "the restore does not store --self-healing")
    return restores.count


def check_etcd_directory(program, folder):
    """k3s with etcd. All other data in its directory is older."""
    restores = Restores(program, folder)
    with fixed_node(programs.tool("etcd"), restores.place()) as etcd:
        etcd.serve()
        snapshot, _ = etcd_snapshot(etcd)
        put(etcd, "state", "new")
        expected = values(stored(etcd))
        done = subprocess.run([program, "restore", etcd.data, f"--data-dir={folder}/early"], capture_output=True, text=True, check=False)
        require("still running" in done.stderr, f"a running etcd is restored: {done.stderr}")
        etcd.stop(signal.SIGTERM)
        # The log's files are mostly preallocated zeroes.
        current = {name: content[:1 << 20] for name, content in read_tree(etcd.data, "db/etcd/").items()}
        etcd.serve()
        etcd.call_once("cluster/member/add", peerURLs=["http://127.0.77.2:23800"], isLearner=True)
        etcd.stop(signal.SIGTERM)
    restores.accepts(etcd.data, expected, "one of 2 members")
    stale, database = {"db/state.db": restores.vacuumed()}, "db/etcd/member/snap/db"
    old = stale | {"db/snapshots/daily": snapshot, "db/etcd-old-1/member/snap/db": snapshot[:-32]}
    for source in restores.containers(old | current):
        restores.accepts(source, expected, "and not db/etcd-old-1/, db/snapshots/daily, db/state.db")
    for files, words in ((current | {database: snapshot[:-32]}, "only in its log"), (current | {database: bytes(4 * PAGE)}, "db/etcd"),
                         ({database: current[database]}, "log is missing")):
        for source in restores.containers(stale | files):
            restores.refuses(source, words)
    linked, packed = restores.directory(stale), io.BytesIO()
    (linked / "db/etcd").symlink_to(restores.directory(current) / "db/etcd")
    restores.accepts(linked, expected, "and not db/state.db")
    with tarfile.open(fileobj=packed, mode="w") as archive:
        archive.add(linked, ".")
    restores.refuses(restores.file(packed.getvalue()), "db/etcd is only a link")
    restores.accepts(restores.directory({"state.db.migrated": stale["db/state.db"]}), restores.rows(stale)[0], "moved to etcd", is_incomplete=True)
    return restores.count


def read_only(top):
    """Returns a command that runs another one without the right to write to `top`."""
    if os.geteuid() == 0:
        return ("unshare", "--mount", "sh", "-c", 'mount --bind -o ro "$0" "$0" && exec "$@"', top)
    output_of("chmod", "-R", "a-w", top)
    return ()


def check_kine_log(program, folder):
    restores, files = Restores(program, folder), fixture("kine-killed.tar.gz")
    alone, log = {"db/state.db": files["db/state.db"]}, files["db/state.db-wal"]
    (expected, _), (older, revision) = restores.rows(files), restores.rows(alone)
    require(older != expected, "the fixture's log has no keys")
    for copied, keys in ((files, expected), (alone | {"db/state.db-wal": log}, expected),
                         (files | {"db/state.db-wal": b""}, older), (files | {"db/state.db-wal": log[:32]}, older)):
        top = restores.directory(copied)
        restores.accepts(top / "db/state.db", keys)
        restores.accepts(top / "db/state.db", keys, wrapper=read_only(top))
    for source in (restores.file(alone["db/state.db"]), *restores.containers(alone)):
        restores.accepts(source, older, "-wal is missing", f"is {revision}, and later writes may be lost")
    for damaged in (log[:100], bytes(len(log))):
        restores.accepts(restores.directory(alone | {"db/state.db-wal": damaged}), older, "-wal is cut or damaged", is_incomplete=True)
    last_frame = len(log) - 24 - int.from_bytes(log[8:12], "big")
    for offset in (17, last_frame + 9, len(log) - 1, *random.Random(1).sample(range(last_frame), 8)):  # both salts, a page, any
        copied = alone | {"db/state.db-wal": overwritten(log, offset, bytes([log[offset] ^ 1]))}
        restores.accepts(restores.directory(copied), restores.rows(copied)[0], "-wal is cut or damaged", is_incomplete=True)
    former_frame = overwritten(log[last_frame:], 8, b"old salt")
    restores.accepts(restores.directory(alone | {"db/state.db-wal": log + former_frame}), expected)
    restores.refuses(restores.directory(files | {"db/state.db": b""}), "ends within its header")
    return restores.count


def check_kine_in_use(program, folder):
    """Each transaction adds two keys, and checkpoints are frequent."""
    restores, files = Restores(program, folder), fixture("kine-killed.tar.gz")
    source, first = restores.directory(files) / "db/state.db", len(restores.rows(files)[0])
    stop, added = threading.Event(), []
    database = sqlite3.connect(source, isolation_level=None, check_same_thread=False)
    database.executescript("PRAGMA wal_autocheckpoint=5; PRAGMA synchronous=OFF; SELECT COUNT(*) FROM kine")

    def write():
        while not stop.wait(0.001):
            names = [f"/a{len(added)}", f"/b{len(added)}"]
            database.execute("INSERT INTO kine VALUES (NULL, ?, 1, 0, 0, 0, 0, 'v', NULL), (NULL, ?, 1, 0, 0, 0, 0, 'v', NULL)", names)
            added.extend(names)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        for _ in range(5):
            before = len(added)
            said = output_of(program, "restore", source, f"--data-dir={restores.place()}")
            found = int(re.search(r"with (\d+) keys", said)[1]) - first
            require(found >= before and found % 2 == 0, f"{found} new keys are restored after {before} were written")
    finally:
        stop.set()
        writer.join()
        database.close()
    require(added, "nothing was written meanwhile")
    return len(added)


def overwritten(content, offset, new):
    return content[:offset] + new + content[offset + len(new):]


def check_kine_damage(program, folder):
    restores = Restores(program, folder)
    row = "INSERT INTO kine VALUES (NULL, '{}', 1, 0, 0, 0, 0, zeroblob({}), NULL)"
    before = restores.changed(restores.vacuumed(), row.format("/large", 20000))
    content = restores.changed(before, row.format("/marked", 1))
    expected = restores.rows({"db/state.db": content})[0]
    with contextlib.closing(sqlite3.connect(restores.file(content))) as database:
        pages = database.execute(f"SELECT name, pagetype, (pageno - 1) * {PAGE} FROM dbstat").fetchall()
    marked = {name: at for name, kind, at in pages if kind == "leaf" and b"/marked" in content[at:at + PAGE]}
    leaves = {name: at for name, kind, at in pages if kind == "leaf" and name.startswith("kine_")}
    overflow = [at for name, kind, at in pages if (name, kind) == ("kine", "overflow")]

    def damages(at):
        """A page is zeroed, has a wrong byte in a key, or has lost its last cell."""
        cells = int.from_bytes(content[at + 3:at + 5], "big")
        return [overwritten(content, at, bytes(PAGE)), overwritten(content, content.index(b"/marked", at), b"/marker"),
                overwritten(content, at + 3, (cells - 1).to_bytes(2, "big"))]

    def lost_write(at):
        return overwritten(content, at, before[at:at + PAGE])

    without_indexes = content
    for at in leaves.values():
        without_indexes = overwritten(without_indexes, at, bytes(PAGE))
    table = marked.pop("kine")
    for damaged in (without_indexes, lost_write(leaves["kine_id_deleted_index"]), *(one for at in marked.values() for one in damages(at))):
        restores.accepts(restores.file(damaged), expected, "restored from the table")
    wrong_chain = overwritten(content, overflow[-2], (overflow[-3] // PAGE + 1).to_bytes(4, "big"))
    for damaged in (*damages(table), lost_write(table), wrong_chain, overwritten(without_indexes, table, bytes(PAGE))):
        restores.refuses(restores.file(damaged), "is damaged")
    return restores.count


def check_dqlite(program, folder):
    """k8s-dqlite has other constraints and indexes than kine. A dump of dqlite consists of the files k8s and k8s-wal."""
    restores, files = Restores(program, folder), fixture("kine-killed.tar.gz")
    top = restores.place()
    with contextlib.closing(sqlite3.connect(top / "k8s")) as database:
        database.executescript(f"""
            PRAGMA journal_mode=WAL;
            CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL, created INTEGER, deleted INTEGER,
                               create_revision INTEGER NOT NULL, prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB);
            CREATE UNIQUE INDEX by_previous ON kine (prev_revision, name);
            CREATE UNIQUE INDEX by_name ON kine (name, id DESC, deleted);
            ATTACH '{restores.directory(files)}/db/state.db' AS former;
            INSERT INTO kine SELECT * FROM former.kine;
            UPDATE kine SET value = NULL WHERE deleted""")
        dump = {name: (top / name).read_bytes() for name in ("k8s", "k8s-wal")}
    restores.accepts(restores.directory(dump) / "k8s", restores.rows(files)[0])
    return restores.count


def check_microk8s_forms(program, folder):
    restores, files = Restores(program, folder), fixture("microk8s.tar.gz")
    pairs = [(files[f"backup/{number}.key"], files[f"backup/{number}.data"]) for number in range(len(files) // 2)]
    for source in (*restores.containers(files | {"backup/._0.key": b"x", "README": b""}), restores.directory(files) / "backup"):
        restores.accepts(source, dict(pairs))
    for written, missing in ((pairs[:100], "namespaces/kube-system"), (pairs[:-1], "default/kubernetes"), (pairs[:0:-1], "apiservices/v1.")):
        cut = {f"b/{number}.{end}": content for number, pair in enumerate(written) for end, content in zip(("key", "data"), pair, strict=True)}
        restores.accepts(restores.file(pack(cut)), dict(written), "probably incomplete", missing, is_incomplete=True)
    for lost in ("7.key", "7.data"):
        restores.refuses(restores.directory({name: content for name, content in files.items() if name != f"backup/{lost}"}), f"{lost} is missing")
    return restores.count


CHECKS = {"containers": check_containers, "own-backups": check_own_backups, "etcd-directory": check_etcd_directory,
          "kine-log": check_kine_log, "kine-in-use": check_kine_in_use, "kine-damage": check_kine_damage, "dqlite": check_dqlite,
          "microk8s-forms": check_microk8s_forms}
