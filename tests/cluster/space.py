"""Full disks and a reached quota stop the writes only while they must."""
import contextlib
import os

from disks import fill
from regent_test.clients import text
from regent_test.mounts import tmpfs
from unvisited import alarms_of, require, row_of, status_of, unvisited

QUOTA = "ETCD_QUOTA_BACKEND_BYTES=8000000\n"
DISK_MEGABYTES = 600
BEYOND_COMPACTION_SECONDS = 18  # the leader compacts for Kubernetes after 30 election timeouts
KUBERNETES_KEY = "compact_rev_key"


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


def write_until_refused(site, machine):
    """Overwrites one key, so that a compaction frees the space."""
    def is_refused():
        with contextlib.closing(machine.client()) as client:
            return any(client.put("history", os.urandom(200_000)) is None for _ in range(10)) and "space exceeded" in client.error
    site.wait(is_refused, "a refused write")
    site.wait(lambda: "NOSPACE" in alarms_of(machine), "the alarm")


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


def quota_reached(options):
    """The alarm ends once the data is smaller. Only for Kubernetes, the leader compacts the history itself."""
    with unvisited(options, "quota_reached", 3, QUOTA) as site:
        first, *_ = site.build()
        write_until_refused(site, first)
        require(first.run("regent", "status")[0] == 1, "regent status does not exit with 1 during the alarm")
        site.hold(BEYOND_COMPACTION_SECONDS, lambda: alarms_of(first), "the alarm has ended although the data is as large as before")
        compact(site, first)
        site.await_whole()
        before = site.put(first, KUBERNETES_KEY, "0")
        write_until_refused(site, first)
        site.await_whole()
        client = first.client()
        require(client.post("/v3/kv/range", {"key": text("history"), "revision": before}) is None and "compacted" in client.error,
                "the history is not compacted")
        return site.result()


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


SCENARIOS = [full_disk_at_boot, most_disks_full, quota_reached, alarm_of_a_client]
