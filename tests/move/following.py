"""The copy becomes equal to etcd after any interruption, and a copy that differs is never served."""
import os
from pathlib import Path

from regent_test import processes
from regent_test.checks import refused, require, until
from regent_test.clients import text
from sides import QUIET, Etcd, Regent


def put_all(member, keys):
    member.call("kv/txn", success=[{"request_put": {"key": text(key), "value": text("value")}} for key in keys])


def compact(etcd):
    etcd.do(f"compact --physical {etcd.first.revision()}")


def overtaken(site, version):
    """The first compaction ends at a delete, which a watch of etcd 3.4 omits."""
    etcd, regent = Etcd(site, version=version), Regent(site)
    for lease in 1, 2, 3:
        etcd.first.call("lease/grant", ID=lease, TTL=10_000 + lease)
    etcd.do("put gone 1", "put again 1", "put stays 1", "put revoked 1 --lease=1", "put moved 1 --lease=2")
    regent.follow(etcd)
    for missed in ["del gone"], ["del again", "put again 2", "lease revoke 1", "put moved 2 --lease=3", "put new 1"]:
        regent.kill()
        etcd.do(*missed)
        compact(etcd)
        etcd.do("put later 1")
        regent.start()
        regent.await_copy(etcd)
    require("copying a snapshot" in Path(regent.first.log).read_text(), "the follower was not overtaken")
    return regent.switch_and_compare(etcd)


def overtaken_by_3_4(site):
    return overtaken(site, "3.4")


def overtaken_by_3_7(site):
    return overtaken(site, "3.7")


def killed_while_copying(site):
    """Before the copy goes on, etcd deletes a key that was copied, and compacts that delete."""
    etcd, regent = Etcd(site), Regent(site, 3)
    for number in range(100):
        last = etcd.first.put(f"large/{number}", os.urandom(1 << 20))
    command = [regent.last.program, "move", "start", "--from=" + etcd.urls, f"--data-dir={regent.last.data}"]
    site.callback(processes.kill, processes.start(command, site.folder / "start.log"))
    copied = until(lambda: (revision := int(regent.first.call("maintenance/status")["header"]["revision"])) > 2 and revision, "a part of the copy", 0.005)
    regent.kill()
    require(copied < last, "the copy was complete before the kill")
    etcd.do("del large/0", "put large/1 changed", "put later 1")
    compact(etcd)
    etcd.do("put later 2")
    regent.start()
    regent.await_copy(etcd)
    return f"killed at revision {copied} of {last}; {regent.switch_and_compare(etcd)}"


def many_deletes(site):
    count, batch = 100_000, 5_000
    etcd, regent = Etcd(site, flags=[f"--max-txn-ops={batch}"]), Regent(site, 3)
    etcd.do("put stays 1")
    regent.follow(etcd)
    for first in range(0, count, batch):
        put_all(etcd.first, (f"/registry/events/default/{number}" for number in range(first, first + batch)))
    many = {"key": text("/registry/"), "range_end": text("/registry0")}
    revision = int(regent.first.call("kv/deleterange", **many)["header"]["revision"])
    said = regent.switch_and_compare(etcd)
    counts = [int(regent.first.call("kv/range", **many, count_only=True, revision=at).get("count", 0)) for at in (revision - 1, revision)]
    require(counts == [count, 0], f"the keys before and after the delete number {counts}")
    return said


def bumped_source(site):
    """A restore with --bump-revision leaves a row without a key in etcd, which its hash includes from then on."""
    etcd, regent = Etcd(site), Regent(site)
    etcd.do("put k/first 1", f"snapshot save {site.folder}/early.db")
    etcd.restore(site.folder / "early.db", "--bump-revision=1000", "--mark-compacted")
    etcd.do("put k/later 1", "put k/later 2")
    compact(etcd)
    regent.follow(etcd)
    regent.switch()
    state = regent.first.change("switched")
    regent.go_back(etcd)
    require(etcd.first.state() == state and len(state.kvs) == 3, "the move has lost a key")
    regent.switch()
    return f"switched twice at revision {state.revision}"


def rewritten_source(site, keys):
    """Regent copies a revision that puts k/a. While it is stopped, etcd loses that revision, and puts `keys` instead."""
    etcd, regent = Etcd(site), Regent(site)
    etcd.do("put k/first 1", f"snapshot save {site.folder}/early.db")
    put_all(etcd.first, ["k/a"])
    regent.follow(etcd)
    regent.evidence(lambda seen: seen["equal_hashes"], "the first comparison")
    regent.kill()
    etcd.restore(site.folder / "early.db")
    put_all(etcd.first, keys)
    regent.start()
    return etcd, regent


def require_difference(etcd, regent, words):
    difference = regent.evidence(lambda seen: seen["phase"] == "differs" and words in seen["difference"], "the difference")["difference"]
    refused(regent.move("status"), "differs")
    refused(regent.move("switch", QUIET), "differs")
    require(regent.first.change("forwarded") == etcd.first.state(), "the calls do not reach etcd any more")
    return difference


def dropped_event(site):
    etcd, regent = rewritten_source(site, ["k/a", "k/dropped"])
    state = etcd.first.state()
    require(all(regent.first.state() == state for _ in range(300)), "a read was answered from the copy")
    regent.evidence(lambda seen: seen["different_reads"], "a different read")
    refused(regent.move("switch", QUIET))
    return require_difference(etcd, regent, f"at revision {state.revision}")


def source_lost_writes(site):
    return require_difference(*rewritten_source(site, []), "has lost data")


SCENARIOS = [overtaken_by_3_4, overtaken_by_3_7, killed_while_copying, many_deletes, bumped_source, dropped_event, source_lost_writes]
