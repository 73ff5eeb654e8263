"""The archive in daily use: outages, retention, mistakes, credentials and secrets."""
import base64
import json
import os
import re
import shutil
import signal
import time
from pathlib import Path

import certificates
from canaries import must_fail
from regent_test.checks import refused, require, succeeded, until
from regent_test.clients import text
from regent_test.clusters import leader_of
from regent_test.object_stores import MinIO
from regent_test.ports import free_ports
from stage import PREFIX, names_in


def outage(stage):
    """Compacted changes wait in the spools of two leaders, and survive a restart of all members."""
    store, nodes = stage.store(MinIO), stage.cluster(3)
    stage.begin(nodes[0], store)
    states = [nodes[0].archived(nodes[0].change("before"))]
    store.stop()
    for turn in range(2):
        leader = leader_of(nodes)
        for _ in range(3):
            size = 1000 * 3 ** len(states)  # more than all earlier values together
            leader.put("k/large", stage.random.randbytes(size))
            states.append(leader.state())
            leader.call("kv/compaction", revision=states[-1].revision, physical=True)
            until(lambda size=size: any(node.archive()["spool_bytes"] >= size for node in nodes), "the value in a spool", pause=0.5)
        for node in nodes:
            seen = node.archive(lambda seen: seen["error"] and seen["age_seconds"] > 0, "the outage in each status")
            require(seen["restorable_revision"] == states[0].revision, f"the status calls a spooled revision restorable: {seen}")
        victims = nodes if turn else [leader]
        for node in victims:
            node.stop()
        if not turn:
            leader_of(nodes)
        for node in victims:
            node.start()
    store.start()
    states.append(nodes[0].archived(nodes[0].change("after")))
    for node in nodes:
        node.archive(lambda seen: not (seen["spool_bytes"] or seen["error"] or seen["holes"] or seen["age_seconds"]), "the end of the outage")
    stage.expect_each(states)
    succeeded(stage.verify())
    return seen["error"]


def lost_spool(stage):
    """Changes that only a lost spool had are a hole. A restore refuses it, and names the states on both sides."""
    store, (node,) = stage.store(MinIO), stage.cluster(1)
    stage.begin(node, store)
    before = node.archived(node.change("key"))
    store.stop()
    lost, _, after = (node.change("key") for _ in range(3))
    node.call("kv/compaction", revision=after.revision, physical=True)
    node.archive(lambda seen: seen["spool_bytes"], "a spool")
    node.stop(signal.SIGTERM)
    shutil.rmtree(Path(node.data, "member/archive"))
    store.start()
    node.start()
    hole, = node.archive(lambda seen: seen["holes"], "a hole")["holes"]
    require((hole["from_revision"], hole["to_revision"]) == (before.revision, after.revision), f"the hole is wrong: {hole}")
    stage.expect_each([before, after])
    stage.expect(node.archived(node.change("key")))
    return stage.expect_no_restore([f"--revision={lost.revision}"], f"revision {before.revision}", f"revision {after.revision}").strip()


def hanging_bucket(stage):
    """Neither writes nor an orderly stop wait for a bucket that accepts connections, but never answers."""
    store, (node,) = stage.store(MinIO), stage.cluster(1)
    stage.begin(node, store)
    store.process.send_signal(signal.SIGSTOP)
    states = []
    for number in range(3):
        states.append(node.change(f"hanging{number}"))
        node.archive(lambda seen: seen["newest_revision"] >= states[-1].revision > seen["restorable_revision"], "a mark that waits")
    require(node.stop(signal.SIGTERM) in (0, -signal.SIGTERM), f"the node does not stop in order: see {node.log}")
    node.start()
    states.append(node.change("restarted"))
    store.process.send_signal(signal.SIGCONT)
    node.archived(states[-1])
    stage.expect_each(states)
    return f"{len(states)} states"


def retention(stage):
    """Old objects go. Everything within archive-keep stays, and so do an earlier timeline and a stranger's object."""
    keep = 20
    store, (node,) = stage.store(MinIO), stage.cluster(1)
    stage.begin(node, store)
    node.regent("archive", "stop", "--yes")
    store.put(PREFIX + "/notes.txt", b"of the operator")
    others = set(store.objects(PREFIX))
    states = [node.change("first")]
    node.regent("archive", "start", stage.site)
    node.regent("set", f"archive-keep={keep}s")
    first = node.archive()

    def has_pruned():
        states.append(node.archived(node.change(f"key{len(states) % 5}")))
        return node.archive()["oldest_time"] > first["base_time"]
    until(has_pruned, "a deletion", pause=1)
    node.regent("archive", "stop", "--yes")
    stopped_at = time.time()
    bases, logs = ([name for name in names_in(store, kind) if name.timeline == first["timeline"]] for kind in ("base", "log"))
    require(bases[0].number > first["base_mark"] and logs[0].number > first["base_mark"] + 1, "the oldest objects are still there")
    require(bases[0].time <= stopped_at - keep and bases[0].number < bases[-1].number, f"too much was deleted: {bases}")
    require(others <= set(store.objects(PREFIX)), "objects outside the timeline were deleted")
    kept = [state for state in states if state.revision >= bases[0].revision]
    stage.expect_each(kept)
    stage.expect_no_restore([f"--revision={states[0].revision}"], f"revision {bases[0].revision}")
    succeeded(stage.verify())
    return f"{len(kept)} of {len(states)} states kept"


def wrong_place(stage):
    """Each mistake is named, and leaves no site file, no archive and no object."""
    store, (node,) = stage.store(MinIO, tls=True), stage.cluster(1)
    certificates.make_authority(stage.folder / "other")
    for name, right in ("id", store.access_key), ("password", store.secret_key):
        (stage.folder / name).write_text(store.credentials.read_text().replace(right, right[::-1]))
    mistakes = {
        "--to=s3://missing/site": ["missing", "not exist"],
        f"--credentials={stage.folder}/id": ["access key"],
        f"--credentials={stage.folder}/password": ["secret"],
        f"--credentials={stage.folder}/absent": ["absent", "no such file"],
        f"--cacert={stage.folder}/other/ca.crt": ["certificate", "--cacert"],
        f"--endpoint=https://localhost:{store.port}": ["certificate", "localhost"],
        f"--endpoint=https://127.0.0.1:{free_ports(1)[0]}": ["refused"],
    }
    for wrong, words in mistakes.items():
        flags = [flag for flag in store.flags(PREFIX) if flag.split("=")[0] != wrong.split("=")[0]]
        said = refused(node.run("archive", "start", stage.site, wrong, *flags), *words)
        require(store.secret_key not in said and store.secret_key[::-1] not in said, f"the error for {wrong} has the secret")
        require(not (os.path.exists(stage.site) or node.status()["archive"] or store.objects()), f"{wrong} has left something behind")
    stage.begin(node, store)
    return f"{len(mistakes)} mistakes"


def new_credentials(stage):
    """The old credentials end first. The timeline goes on with the new ones, and has the changes from between."""
    store, (node,) = stage.store(MinIO), stage.cluster(1)
    stage.begin(node, store)
    states = [node.archived(node.change("before"))]
    store.stop()
    store.change_credentials()
    store.start()
    states.append(node.change("between"))
    failing = node.archive(lambda seen: "access key" in seen["error"], "an error that names the credentials")
    stage.expect_no_restore([], "access key")
    node.regent("archive", "start", stage.site, f"--credentials={store.credentials}")
    states.append(node.archived(node.change("after")))
    seen = node.archive(lambda seen: not seen["error"], "the end of the error")
    require(seen["timeline"] == failing["timeline"] and not seen["holes"], f"the timeline does not go on: {seen}")
    stage.expect_each(states)
    return failing["error"]


def users_and_leases(stage):
    """One of each comes from the base, and one from the log."""
    node, = stage.cluster(1)
    root, ttls = "--user=root:first", {1: 3000, 2: 5000}
    succeeded(node.etcdctl("user", "add", "root:first"))
    for lease, ttl in ttls.items():
        node.call("lease/grant", ID=lease, TTL=ttl)
        node.call("kv/put", key=text(f"k/{lease}"), value=text("leased"), lease=lease)
        if lease == 1:
            stage.begin(node, stage.directory())
    unprotected = node.archived(node.state())
    node.change("later")
    for command in ("user grant-role root root", "user add reader:second", "role add readers", "user grant-role reader readers",
                    "role grant-permission readers read k/1", "auth enable"):
        succeeded(node.etcdctl(*command.split()))
    node.archive(lambda seen: seen["age_seconds"] == 0, "the users in the archive")
    stage.expect_each([unprotected])
    with stage.restored() as restored:
        until(lambda: restored.etcdctl(root, "get", "k/1")[0] == 0, "a login")
        refused(restored.etcdctl("get", "k/1"), "user name is empty")
        refused(restored.etcdctl("--user=reader:second", "get", "k/2"), "permission denied")
        require("leased" in succeeded(restored.etcdctl("--user=reader:second", "get", "k/1")), "the reader's key is lost")
        for lease, ttl in ttls.items():
            found = json.loads(succeeded(restored.etcdctl(root, "lease", "timetolive", str(lease), "--keys", "--write-out=json")))
            require(found["granted-ttl"] == ttl and found["keys"] == [text(f"k/{lease}")], f"lease {lease} is restored as {found}")
            succeeded(restored.etcdctl(root, "lease", "revoke", str(lease)))
            require(not succeeded(restored.etcdctl(root, "get", f"k/{lease}")), f"a key outlives lease {lease}")
    return "2 users and 2 leases"


def spellings(secret):
    """A part of the secret as it is, in hexadecimal, and in Base64 at each alignment."""
    return [secret[:24], secret[:24].hex().encode(), *(base64.b64encode(secret[skipped:skipped + 24]) for skipped in range(3))]


def files_in(folder):
    return {str(path): path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}


def require_hidden(secrets, places):
    for place, content in places.items():
        data = content.encode() if isinstance(content, str) else content
        require(not any(spelling in data for secret in secrets for spelling in spellings(secret)), f"a secret is in {place}")


def secrets_through_a_spare(stage):
    """A spare starts and stops the archive. Only the site file, the members' data directories and their backups have its secrets."""
    backups = stage.folder / "backups"
    backups.mkdir()
    store, nodes = stage.store(MinIO), stage.cluster(4, f"--backup-dir={backups}")
    member, spare = nodes[0], nodes[3]
    until(lambda: spare.roles().get(spare.name) == "spare", "a spare")
    places = {"start": stage.begin(spare, store)}
    require(os.stat(stage.site).st_mode & 0o077 == 0, "others may read the site file")
    key = re.search(r"^key\W+(\S+)", Path(stage.site).read_text(), re.MULTILINE)[1]
    value = stage.random.randbytes(32)
    secrets = [store.secret_key.encode(), key.encode(), bytes.fromhex(key.replace("-", ""))]
    spare.put("k/value", value)
    state = spare.archived(spare.state())
    require_hidden([*secrets, value], {name: store.get(name) for name in store.objects()})
    places |= {command: succeeded(stage.run("archive", command, stage.site)) for command in ("list", "verify")}
    snapshot = stage.folder / "snapshot.db"
    succeeded(member.etcdctl("snapshot", "save", snapshot))
    places["backup"] = member.regent("backup")
    places["the snapshot"] = snapshot.read_bytes()
    for source in stage.site, snapshot, backups:
        with stage.restored(source=source) as restored:
            require(restored.state().kvs == state.kvs and not restored.status()["archive"], f"{source} is not restored without an archive")
            require(source != backups or "had an archive" in restored.restore_said, "the end of the archive is not mentioned")
            restored.stop()
            places[f"the restore of {source}"] = restored.restore_said + succeeded(stage.run("inspect", "store", restored.data))
            if source != backups:  # its table files are copied, and keep deleted rows until RocksDB rewrites them
                require_hidden(secrets, files_in(restored.data))

    places["stop"] = spare.regent("archive", "stop", "--yes")
    until(lambda: nodes[1].status()["archive"] is None, "the end of the archive")
    places["second start"] = spare.regent("archive", "start", stage.site)
    store.stop()  # errors must not have them either
    spare.change("unsent")
    for node in nodes:
        node.archive(lambda seen: seen["error"], "an error")
        shown = {"status": node.run("status")[1], "JSON": node.run("status", "--json")[1], "page": node.page("/"), "metrics": node.page("/metrics")}
        for what, said in shown.items():
            require("archive" in said.lower() or (node, what) == (spare, "metrics"), f"the {what} of {node.name} lacks the archive")
            places[f"the {what} of {node.name}"] = said
    spare.stop()  # it would replace the member
    member.stop(signal.SIGTERM)
    for part in "log", "store":
        places[f"inspect {part}"] = succeeded(stage.run("inspect", part, member.data))
        require('"archive' in places[f"inspect {part}"], f"regent inspect {part} lacks the archive")
    require_hidden(secrets, places | files_in(spare.data) | {node.log: Path(node.log).read_bytes() for node in nodes})
    for secret in secrets[:2]:
        must_fail(lambda secret=secret: require_hidden([secret], files_in(member.data)), "a secret is in")
    return f"{len(places)} outputs, and all logs"


SCENARIOS = [retention, outage, lost_spool, hanging_bucket, secrets_through_a_spare, wrong_place, new_credentials, users_and_leases]
