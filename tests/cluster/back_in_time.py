"""Disks that return to an earlier state during a power failure, as a restored virtual machine or a lying write cache does."""
import contextlib
import os
import shutil
import signal
import struct
import subprocess
import time

from canaries import must_fail
from damage import aside
from regent_test.checks import require
from unvisited import alarms_of, data_of, id_of, log_of, metric_of, status_of, unvisited
from watches import Watcher

DEFAULT_TIMEOUTS = "ETCD_ELECTION_TIMEOUT=1000\nETCD_HEARTBEAT_INTERVAL=100\n"
REVISION_JUMP = 1_000_000_000


@contextlib.contextmanager
def frozen(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def copy_disk(machine):
    """Copies the disk of a running machine as it is at one moment."""
    shutil.rmtree(machine.folder + "/older", ignore_errors=True)
    with frozen(machine.pid()):
        time.sleep(0.05)  # calls in progress end
        subprocess.run(["cp", "-a", machine.folder + "/lib/.", machine.folder + "/older"], check=True)


def turn_back(machine):
    """Returns the disk of a stopped machine to the state of copy_disk."""
    for name in os.listdir(machine.folder + "/lib"):
        shutil.rmtree(f"{machine.folder}/lib/{name}")
    subprocess.run(["cp", "-a", machine.folder + "/older/.", machine.folder + "/lib/"], check=True)


def write_for(site, machine, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        site.write(machine)
        time.sleep(0.15)


def await_record(site, machine):
    """Waits until the node has recorded on its disk that its newest entry is applied. applied_file.h has the format."""
    newest = int(site.call(machine, "maintenance/status")["raftAppliedIndex"])

    def is_recorded():
        content = b"".join(path.read_bytes() for path in data_of(machine).glob("member/applied"))
        entries = content[8:8 + 24 * int.from_bytes(content[4:8], "little")]
        return any(index >= newest for _, _, index in struct.iter_unpack("<3Q", entries))
    site.wait(is_recorded, f"the record of entry {newest} on {machine.name}")


def serves_no_older_state(site, machine):
    with contextlib.closing(machine.client(timeout=1)) as client:
        return client.keys("key") in (None, set(site.keys))


def outlast_older_disk(site, off_seconds, alone_seconds):
    """One voter is off for a while, the power fails, another voter's disk is that much older, and the leader boots last."""
    leader, (absent, older), standbys = site.roles()
    site.switch_off(absent)
    copy_disk(older)
    write_for(site, leader, off_seconds)
    site.switch_off(*site.members)
    turn_back(older)
    site.switch_on(*standbys)
    site.wait(lambda: all(map(status_of, standbys)), "the start of the standbys")
    site.switch_on(absent, older)
    site.hold(alone_seconds, lambda: serves_no_older_state(site, absent) and serves_no_older_state(site, older), "acknowledged writes are lost")
    site.switch_on(leader)


def older_disk(options):
    """The standbys prevent the election of an outdated voter. All nodes keep their IDs."""
    with unvisited(options, "older_disk", 5, DEFAULT_TIMEOUTS) as site:
        first, *_ = site.build()
        former = list(map(id_of, site.members))
        outlast_older_disk(site, off_seconds=6, alone_seconds=10)
        site.await_whole()
        require(list(map(id_of, site.members)) == former, "a node has a new ID")
        require(not status_of(first)["incidents"] and site.revision(first) < REVISION_JUMP, "the cluster reports a loss")
        site.keys.append("key-planted")
        site.wait(lambda: not serves_no_older_state(site, first), "the detection of a planted loss")
        return site.result()


def only_standby_knows(options):
    """Both voters that respond are outdated, and the leader is lost for good. The status says what to do."""
    with unvisited(options, "only_standby_knows", 4) as site:
        site.build()
        leader, older, (standby,) = site.roles()
        for machine in older:
            copy_disk(machine)
        write_for(site, standby, 1)
        await_record(site, standby)
        site.switch_off(*site.members)
        for machine in older:
            turn_back(machine)
        site.members.remove(leader)
        site.switch_on(standby)
        site.wait(lambda: status_of(standby), "the start of the standby")
        site.switch_on(*older)
        site.hold(5, lambda: all(serves_no_older_state(site, one) for one in older), "acknowledged writes are lost")
        for machine in site.members:
            site.wait(lambda one=machine: advises_recovery(one, leader), f"the advice of {machine.name}")
        site.wait(lambda: standby.run("regent", "recover", "--yes")[0] == 0, "the recovery")
        site.await_whole()
        return site.result()


def advises_recovery(machine, missing):
    code, said = machine.run("regent", "status")
    return code == 2 and any(missing.name in line and "regent recover" in line for line in said.splitlines())


def lost_writes(options):
    """The only node that knows better is off, so the others continue without its writes. When it returns, the cluster keeps
    its data, makes the clients read everything again, and reports the loss."""
    with unvisited(options, "lost_writes", 3) as site:
        site.build()
        leader, older, _ = site.roles()
        former, observer = id_of(leader), older[0]
        for machine in older:
            copy_disk(machine)
        site.put(leader, "lost", "value")
        await_record(site, leader)
        site.switch_off(*site.members)
        for machine in older:
            turn_back(machine)
        site.switch_on(*older)
        site.write(observer)
        require(observer.client().get("lost")[0] is None, "the disks did not go back in time")
        before = site.revision(observer)
        with Watcher(observer, before) as watcher:
            site.wait(lambda: watcher.has_reached(before), "the watch")
            site.switch_on(leader)
            site.await_whole()
            must_fail(lambda: site.wait(lambda: watcher.has_reached(float("inf")), "the end of the watch"), "has been compacted")
        require(id_of(leader) != former, "the node with the lost writes has kept its ID")
        jumped = site.revision(observer)
        site.switch_off(*site.members)
        site.switch_on(*site.members)
        site.await_whole()
        require(before + REVISION_JUMP < jumped <= site.revision(observer) < jumped + 100_000,  # a jump is a million for each second
                f"the revision has gone from {before} over {jumped} to {site.revision(observer)}")
        confirm_incident(site, "loss", leader, former)
        return site.result()


def lost_healing_off(options):
    """One of the lost writes turns healing off, so the node that has them cannot repair itself. An operator follows its advice."""
    with unvisited(options, "lost_healing_off", 3) as site:
        site.build()
        leader, older, _ = site.roles()
        former = id_of(leader)
        for machine in older:
            copy_disk(machine)
        leader.regent("set", "healing=off")
        site.flush(leader)
        site.switch_off(*site.members)
        for machine in older:
            turn_back(machine)
        site.switch_on(*older)
        site.write(older[0])
        site.switch_on(leader)
        site.wait(lambda: "regent join --move-data-aside" in log_of(leader), "the advice")
        leader.regent("join", "--move-data-aside", older[0].token())
        site.await_whole()
        confirm_incident(site, "loss", leader, former)
        return site.result()


def confirm_incident(site, kind, machine, former):
    """Checks that all members report the incident until `regent confirm`, and that the node keeps its former data."""
    for observer in site.members:
        found = [(one["kind"], one["member"], one["name"]) for one in status_of(observer)["incidents"] if one["at"]]
        require(found == [(kind, former, machine.name)], f"{observer.name} reports the incidents {found}")
        require(metric_of(observer, f'regent_incidents{{kind="{kind}"}}') == 1, f"the metrics of {observer.name} lack the incident")
        require(not alarms_of(observer), f"{observer.name} has an alarm")
    site.members[0].regent("confirm")
    site.wait(lambda: all(status_of(one).get("incidents") == [] for one in site.members), "the end of the incident")
    kept = [folder for folder in aside(machine) if folder.name == "member-" + former.rjust(16, "0")]
    require(kept and any(kept[0].glob("wal/0*")), f"{machine.name} has not kept its former data")


SCENARIOS = [older_disk, only_standby_knows, lost_writes, lost_healing_off]
