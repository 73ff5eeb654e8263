"""Disks that are full, slow, or do not respond, while clients write."""
import contextlib
import os
import shutil
import signal
import subprocess
import time

from healing import BETWEEN, choose_victim
from load import Load
from membership import etcdctl, id_of
from operators import await_status, spread, status, voters
from regent_test import ROOT, Failed
from regent_test.clusters import Cluster
from regent_test.mounts import tmpfs
from regent_test.tracing import traced
from time_limits import allowed

LARGE_VALUES, LARGE_BYTES = 700, 200_000
HUNG_STOP_SECONDS_MAX = 10  # while the disk for the backups does not respond


@contextlib.contextmanager
def small_disk(cluster, victim, megabytes):
    """Moves the member's data to a small disk of its own. Yields the path of a file on that disk that can be used to
    fill it."""
    disk = victim.data
    victim.stop(signal.SIGTERM)
    os.rename(disk, f"{victim.data}-before")
    with tmpfs(disk, f"{megabytes}m"):
        subprocess.run(["cp", "-a", f"{victim.data}-before/.", disk], check=True)
        victim.start()
        cluster.await_serving([victim])
        yield f"{disk}/ballast"
        victim.stop(signal.SIGTERM)


def fill(path):
    """Fills the disk to the last byte."""
    with open(path, "ab", buffering=0) as ballast:
        for size in (1 << 20, 4096, 1):
            with contextlib.suppress(OSError):
                while ballast.write(b"b" * size):
                    pass


def put_large_values(client):
    """Returns how many puts succeeded; client.error describes the failure of the next one."""
    for number in range(LARGE_VALUES):
        if client.put(f"large/{number}", f"{number} " + "x" * LARGE_BYTES) is None:
            return number
    return LARGE_VALUES


def full_disk_of_a_follower(cluster, options):
    """The other members keep accepting writes, more than the victim's reserved space holds. Once its disk has free
    space again, the victim catches up completely."""
    victim = cluster.followers()[0]
    with small_disk(cluster, victim, 500) as ballast:
        with Load(cluster) as load:
            time.sleep(1)
            fill(ballast)
            full = time.monotonic()
            client = cluster.leader().client()
            if put_large_values(client) < LARGE_VALUES:
                raise Failed(f"a put fails while the disk of one follower is full: {client.error}")
            behind = applied(cluster.leader()) - applied(victim) if victim.running() else None
            ended = not victim.running()
            os.remove(ballast)
            if ended:  # etcd ends when its disk is full
                victim.start()
            cluster.await_serving([victim])
            gap = load.gap_around(full)
        found = victim.client().keys("large/")
        if found is None or len(found) != LARGE_VALUES:
            raise Failed(f"the member has {found and len(found)} of {LARGE_VALUES} values that were put while its disk was full")
    if not ended and behind < LARGE_VALUES / 10:
        raise Failed(f"the member is only {behind} entries behind: its disk was not full")
    return f"the member {'ended' if ended else f'fell {behind} entries behind'}; writes paused {gap:.1f} s; {load}"


def full_disk_of_the_leader(cluster, options):
    """Another member becomes the leader and accepts all writes. Once its disk has free space again, the old leader
    catches up completely."""
    victim = cluster.members[0]
    with small_disk(cluster, victim, 500) as ballast:
        with Load(cluster) as load:
            if cluster.leader() is not victim:
                etcdctl([cluster.leader()], "move-leader", id_of(cluster.members, victim.name))
            time.sleep(1)
            fill(ballast)
            full = time.monotonic()
            with contextlib.suppress(Failed):  # it may end during the request
                put_large_values(victim.client())
            deadline = time.monotonic() + allowed(10)
            while victim.running() and cluster.leader() is victim:
                if time.monotonic() > deadline:
                    raise Failed("the member with a full disk is still the leader")
                time.sleep(0.1)
            ended = not victim.running()
            others = [member for member in cluster.members if member is not victim]
            cluster.await_serving(others)
            client = others[0].client(timeout=10)
            if put_large_values(client) < LARGE_VALUES:
                raise Failed(f"a put fails while the disk of the former leader is full: {client.error}")
            if "alarm:NOSPACE" in etcdctl(others, "alarm", "list"):
                raise Failed("there is a NOSPACE alarm although two members have free space")
            os.remove(ballast)
            if ended:
                victim.start()
            cluster.await_serving()
            gap = load.gap_around(full)
        found = victim.client().keys("large/")
        if found is None or len(found) != LARGE_VALUES:
            raise Failed(f"the member has {found and len(found)} of {LARGE_VALUES} values that were put while its disk was full")
    return f"the member {'ended' if ended else 'handed its leadership over'}; writes paused {gap:.1f} s; {load}"


def applied(member):
    return int(member.client().status()["raftAppliedIndex"])


@contextlib.contextmanager
def throttled_disk(victim, milliseconds, system_call="fdatasync"):
    """Delays each such call of the member."""
    with traced([victim.process.pid], "-f", f"--inject={system_call}:delay_enter={milliseconds * 1000}") as tracer:
        yield
        if tracer.poll() is not None:
            raise Failed(f"strace ended with {tracer.returncode}, so the disk was not throttled")


def throttled_disk_of_a_voter(cluster, options):
    """The vote moves to a fit standby by one change. Nothing moves back, neither while the disk is slow nor soon after.
    """
    before = len(spread(cluster, "abcd")["changes"])
    victim = choose_victim(cluster, leads=False)
    observer = next(member for member in cluster.members if member is not victim)
    with Load(cluster, BETWEEN) as load:
        begun = time.monotonic()
        with throttled_disk(victim, 200):
            await_status(observer, lambda seen: victim.name not in voters(seen), f"that {victim.name} has lost its vote", 120)
            moved = time.monotonic() - begun
            time.sleep(120)
        time.sleep(120)
        seen = status(observer)
        if len(seen["changes"]) != before + 1 or victim.name in voters(seen):
            raise Failed(f"there must be one change of the voters:\n{observer.run('status')[1]}\n{seen['changes']}")
    return f"the vote moved after {moved:.0f} s: {seen['changes'][0]['why']}; {load}"


@contextlib.contextmanager
def disk_in_user_space(folder):
    """Mounts a file system. Yields its directory, and its process: while that is stopped, the disk does not respond."""
    shutil.rmtree(folder, ignore_errors=True)
    backing, mounted = folder + "/backing", folder + "/mounted"
    os.makedirs(backing)
    os.makedirs(mounted)
    disk = subprocess.Popen([os.path.join(ROOT, "build/release/tests/crash/dropfs"), backing, mounted], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if disk.stdout.readline().strip() != "mounted":
        raise Failed("cannot mount a file system in user space")
    try:
        yield mounted, disk
    finally:
        disk.send_signal(signal.SIGCONT)
        subprocess.run(["umount", "--lazy", mounted], check=False)
        disk.kill()
        disk.wait()


def hung_backup_disk(options):
    """The disk of --backup-dir stops responding during a backup, as a file server in the network can. Clients notice
    nothing, and the member can be stopped. When the disk responds again, there are backups again."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "hung_backup_disk")
    with disk_in_user_space(folder) as (backups, disk):
        with Cluster(options.binary, folder + "/members", 1, flags=[f"--backup-dir={backups}"]) as cluster:
            member = cluster.members[0]
            client = member.client()
            client.put("key", "value")
            member.regent("backup")
            disk.send_signal(signal.SIGSTOP)
            with subprocess.Popen([member.program, "backup", f"--data-dir={member.data}"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as pending:
                for number in range(100):
                    if client.put(f"meanwhile/{number}", "value") is None:
                        raise Failed(f"no write while the disk for the backups hangs: {client.error}")
                    time.sleep(0.02)
                if pending.poll() is not None:
                    raise Failed(f"the disk hangs, and the backup has ended: {pending.stdout.read()}")
                begun = time.monotonic()
                member.stop(signal.SIGTERM, patience=allowed(2 * HUNG_STOP_SECONDS_MAX))
                took = time.monotonic() - begun
            if took > allowed(HUNG_STOP_SECONDS_MAX):
                raise Failed(f"the member stopped after {took:.1f} s")
            disk.send_signal(signal.SIGCONT)
            member.start()
            cluster.await_serving()
            member.regent("backup")
    return f"100 writes meanwhile; stopped within {took:.1f} s"
