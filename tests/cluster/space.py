"""Full disks and a reached quota stop the writes only while they must."""
import contextlib
import itertools
import json
import os
import time

from disks import fill
from regent_test.checks import require
from regent_test.clients import plain, text
from regent_test.mounts import tmpfs
from unvisited import alarms_of, log_of, row_of, status_of, unvisited

QUOTA = "ETCD_QUOTA_BACKEND_BYTES=8000000\n"
DISK_MEGABYTES = 600
ROOMY_QUOTA_BYTES = 16_000_000
VALUE_BYTES = 200_000
COMPACTED = "compacted the oldest history"


@contextlib.contextmanager
def small_disks(folders):
    """Mounts an empty disk on each folder."""
    with contextlib.ExitStack() as mounted:
        for folder in folders:
            mounted.enter_context(tmpfs(folder, f"{DISK_MEGABYTES}m"))
        yield


@contextlib.contextmanager
def full(*folders):
    for folder in folders:
        fill(folder + "/ballast")
    yield
    for folder in folders:
        os.remove(folder + "/ballast")


def write_until_refused(site, machine, keys=None, after_each=lambda: None):
    """Overwrites one key, unless `keys` yields others."""
    keys = keys or itertools.repeat("history")

    def is_refused():
        with contextlib.closing(machine.client()) as client:
            for key in itertools.islice(keys, 10):
                if client.put(key, os.urandom(VALUE_BYTES)) is None:
                    return "space exceeded" in client.error
                after_each()
        return False
    site.wait(is_refused, "a refused write")
    site.wait(lambda: "NOSPACE" in alarms_of(machine), "the alarm")


def fill_quota(site, machine, after_each=lambda: None):
    """With live data, which no compaction frees."""
    write_until_refused(site, machine, (f"history/{number}" for number in itertools.count()), after_each)


def free_quota(site, machine):
    """Deletes the data of fill_quota. With healing on, the leader then compacts it, and ends the alarm."""
    site.call(machine, "kv/deleterange", key=text("history/"), range_end=text("history0"))


def compact(site, machine):
    site.call(machine, "kv/compaction", revision=site.revision(machine))


def boot_with_full_disk(site, machine, disk, seconds):
    """The other members must accept writes all the time."""
    other = next(one for one in site.members if one is not machine)
    identifier = site.row(machine)["id"]

    def accepts_writes():
        with contextlib.closing(machine.client(timeout=1)) as client:
            client.put("through the full disk", "may fail")
        require(not alarms_of(other), "the full disk of one member raises an alarm")
        site.write(other)
        return True
    site.switch_off(machine)
    with full(disk):
        site.switch_on(machine)
        site.wait(lambda: accepts_writes() and row_of(status_of(other), identifier).get("state") == "disk_full", "the report of the full disk")
        site.hold(seconds, accepts_writes, "writes")


def full_disk_at_boot(options):
    """One voter of four nodes. At last, the power of all fails, and the node with the full disk boots first."""
    with unvisited(options, "full_disk_at_boot", 4) as site, small_disks(one.folder + "/lib" for one in site.machines):
        site.build()
        for role in ("voter", "leader"):
            machine = site.with_role(role)
            boot_with_full_disk(site, machine, machine.folder + "/lib", seconds=6)
            site.await_whole()
        site.switch_off(*site.members)
        with full(site.members[0].folder + "/lib"):
            for machine in site.members:
                site.switch_on(machine)
                site.wait(lambda machine=machine: machine.runs() and status_of(machine), f"the start of {machine.name}")
            site.revision(machine)
            site.hold(3, lambda: not alarms_of(machine), "the full disk of one member raises an alarm after a power failure")
            site.write(machine)
        site.await_whole()
        return site.result()


def most_disks_full(options):
    """The alarm ends when a majority has space again. The quota that the leader has set is at least etcd's."""
    with unvisited(options, "most_disks_full", 3) as site, small_disks(one.folder + "/lib" for one in site.machines):
        first, second, third = site.build()
        quotas = site.wait(lambda: all(found := {status_of(one).get("quota_bytes") for one in site.members}) and found, "the quota")
        require(quotas == {2 << 30}, f"with small disks, the quotas are {quotas}")
        with full(third.folder + "/lib"):
            with full(second.folder + "/lib"):
                write_until_refused(site, first)
                site.hold(3, lambda: "NOSPACE" in alarms_of(first), "the alarm has ended while most disks are full")
            site.write(first)
        site.await_whole()
        return site.result()


def size_of(site, machine):
    return int(site.call(machine, "maintenance/status")["dbSize"])


def is_compacted(machine, revision):
    with contextlib.closing(machine.client()) as client:
        return client.post("/v3/kv/range", {"key": text("history"), "revision": revision, "count_only": True}) is None and "compacted" in client.error


def compactions_in_logs(site):
    return [json.loads(line) for machine in site.members for line in log_of(machine).splitlines() if COMPACTED in line]


def overwrite_up_to(site, machine, percent):
    """Returns the revisions of the writes."""
    revisions = []
    while size_of(site, machine) < ROOMY_QUOTA_BYTES * percent // 100:
        revisions.append(site.put(machine, "history", os.urandom(VALUE_BYTES)))
    return revisions


def quota_reached(options):
    """Live data stops the writes until an operator deletes some. With healing off, so does history, as in etcd."""
    with unvisited(options, "quota_reached", 3, QUOTA) as site:
        first, *_ = site.build()
        fill_quota(site, first)
        require(first.run("regent", "status")[0] == 1, "regent status does not exit with 1 during the alarm")
        site.hold(4, lambda: alarms_of(first), "the alarm has ended although the data is as large as before")
        require(not compactions_in_logs(site), "the leader has compacted although that frees nothing")
        free_quota(site, first)
        site.await_whole()
        first.regent("set", "healing=off")
        before = site.revision(first)
        write_until_refused(site, first)
        site.hold(4, lambda: alarms_of(first) and not is_compacted(first, before), "the cluster has helped itself although healing is off")
        first.regent("set", "healing=on")
        site.wait(lambda: is_compacted(first, before), "the compaction")
        return site.result()


def never_compacted(options):
    """An application writes three times the quota without a failure, also under a new leader. Recent history goes only near the quota."""
    with unvisited(options, "never_compacted", 3, f"ETCD_QUOTA_BACKEND_BYTES={ROOMY_QUOTA_BYTES}\n") as site:
        site.build()
        site.switch_off(leader := site.with_role("leader"))
        site.switch_on(leader)
        site.await_whole()
        machine, begun = site.members[0], time.monotonic()
        revisions = overwrite_up_to(site, machine, 90)
        site.hold(4, lambda: not is_compacted(machine, revisions[0]) or time.monotonic() > begun + 300, "recent history is compacted at 90%")
        while len(revisions) * VALUE_BYTES < 3 * ROOMY_QUOTA_BYTES:
            revisions.append(site.put(machine, "history", value := os.urandom(VALUE_BYTES // 2).hex()))
            require(not alarms_of(machine), "history has raised the alarm")
            site.wait(lambda: size_of(site, machine) < ROOMY_QUOTA_BYTES * 0.95, "a compaction")
        require(plain(site.call(machine, "kv/range", key=text("history"))["kvs"][0]["value"]) == value, "the last value is lost")
        last = max(compactions_in_logs(site), key=lambda line: line["compact-revision"])
        oldest = last["compact-revision"]
        require(is_compacted(machine, oldest - 1) and not is_compacted(machine, oldest) and last["freed-bytes"] > 0, f"the log says {last}")
        require((revisions[-1] - oldest) * VALUE_BYTES > ROOMY_QUOTA_BYTES / 2, f"only {revisions[-1] - oldest} revisions are left")
        return f"{len(revisions)} writes, {len(compactions_in_logs(site))} compactions"


def old_history_goes(options):
    """After five minutes, history goes from 80% of the quota, but only the oldest. A new leader knows its age."""
    with unvisited(options, "old_history_goes", 3, f"ETCD_QUOTA_BACKEND_BYTES={ROOMY_QUOTA_BYTES}\n") as site:
        machine, *_ = site.build()
        old = overwrite_up_to(site, machine, 75)
        site.hold(320, lambda: not is_compacted(machine, old[0]), "history is compacted below 80% of the quota")
        site.switch_off(leader := site.with_role("leader"))
        machine = next(one for one in site.members if one is not leader)
        for _ in range(ROOMY_QUOTA_BYTES // 10 // VALUE_BYTES):
            site.put(machine, "history", os.urandom(VALUE_BYTES))
        site.wait(lambda: compactions_in_logs(site) and size_of(site, machine) < ROOMY_QUOTA_BYTES * 0.8, "the compaction")
        require(is_compacted(machine, old[0]) and not is_compacted(machine, old[len(old) // 2]), "not just the oldest history is compacted")
        return f"the log says {compactions_in_logs(site)[0]['msg']}"


def alarm_of_a_client(options):
    """It stays until a client ends it, also after a restart of all members."""
    with unvisited(options, "alarm_of_a_client", 3) as site:
        first, *_ = site.build()
        alarm = {"memberID": int(site.row(first)["id"], 16), "alarm": "NOSPACE"}
        site.call(first, "maintenance/alarm", action="ACTIVATE", **alarm)
        for _ in range(2):
            site.hold(6, lambda: alarms_of(first) == ["NOSPACE"], "the alarm of a client has ended by itself")
            site.switch_off(*site.members)
            site.switch_on(*site.members)
            site.revision(first)
        site.call(first, "maintenance/alarm", action="DEACTIVATE", **alarm)
        site.await_whole()
        return site.result()


SCENARIOS = [full_disk_at_boot, most_disks_full, quota_reached, never_compacted, alarm_of_a_client]
