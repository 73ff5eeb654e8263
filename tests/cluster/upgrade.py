"""Upgrades a cluster of three under load, member by member, from an older program to this one, and back.

The older program announces no command format (server/core/replica/command_format.h) and is built from its commit once. The
way back ends when the cluster's format is raised: when all members can read a newer one.
"""
import json
import os
import re
import signal
import subprocess
import time
from pathlib import Path

from load import Load
from members import Cluster
from regent_test import ROOT, Failed
from time_limits import allowed

FIRST_RELEASE = "3d53d3069ceb44664ecb91a09f0328feac123536"
OLDER = "1a4d039817046a1c388faaaf2c1091f6145ea13f"  # the last commit without a command format
PATIENCE = 120  # seconds; the machine may be busy
RAISING = "all members can read a newer command format"  # in the leader's log
REFUSING = "reads command formats up to 1, but the cluster has format"  # in the logs of the other members
UNKNOWN = "the command has an unknown format"  # the older program's reason to stop while it applies the log
NEWER_DIRECTORY = "has format version 3, this program knows version 1"  # its reason not to start
PAUSE_SECONDS_MAX = 10  # between acknowledged writes

# The errors of writes while a member stops or the leader changes. "no answer" is an error of the connection. The older
# program reports a transfer of its leadership as "too many requests".
ORDINARY = re.compile("no answer: |etcdserver: (leader changed|no leader|server stopped|request timed out|too many requests)")


def build_older(commit=OLDER):
    """Returns the path of the program of this commit."""
    done = subprocess.run([ROOT / "tests/tools/release", commit], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"the program of {commit[:7]} cannot be built: see above")
    return done.stdout.strip()


def newest_format(commit=None):
    """Returns the newest command format that this program reads, or that of the commit."""
    line = subprocess.check_output(["git", "-C", ROOT, "grep", "-h", "kCommandFormatNewest = ", *([commit] if commit else []), "--", "storage"], text=True)
    return int(re.search(r"kCommandFormatNewest = (\d+);", line).group(1))


def format_on_disk(member, program):
    """Returns the cluster's command format according to the store of a stopped member."""
    with subprocess.Popen([program, "inspect", "store", member.folder + "/data"], stdout=subprocess.PIPE, text=True) as inspect:
        rows = [json.loads(line) for line in inspect.stdout if line.startswith('{"row":"command_format"')]
    if inspect.returncode != 0:
        raise Failed(f"regent inspect store {member.folder}/data exits with {inspect.returncode}")
    return int(rows[0]["format"]) if rows else 1


def check_writes(load):
    """Checks that writes failed and paused only as they do when a member stops or the leader changes. Returns the
    longest pause in seconds."""
    with load.lock:
        errors, times = sorted(load.errors), sorted(load.times)
    strange = [error for error in errors if not ORDINARY.match(error)]
    if strange:
        raise Failed(f"writes failed with errors that no leader change explains: {strange[:3]}")
    pause = max(later - earlier for earlier, later in zip(times, times[1:]))
    if pause > allowed(PAUSE_SECONDS_MAX):
        raise Failed(f"writes paused for {pause:.1f} s, longer than {PAUSE_SECONDS_MAX} s")
    return pause


def restart_with(member, program):
    """Stops the member as an operator does, starts the program on its data directory, and waits until the member is in
    sync: a linearizable read waits for all earlier writes."""
    status = member.end("SIGTERM")
    if status != -signal.SIGTERM:  # like etcd, a member that has stopped in order ends by the signal
        raise Failed(f"{member.name} exits with {status} after SIGTERM: see {member.folder}/server.log")
    member.binary = program
    member.start()
    member.cluster.await_serving([member])
    time.sleep(1)  # under load


def older_cluster(options, scenario, commit=OLDER):
    return Cluster(build_older(commit), os.path.join(ROOT, "out/cluster", options.server, scenario))


def upgrade_halfway_and_back(options):
    """Two of three members are upgraded. The third holds the format back, so both can return to the older program."""
    with older_cluster(options, "upgrade_halfway_and_back") as cluster:
        older, upgraded = cluster.binary, cluster.members[:2]
        with Load(cluster) as load:
            time.sleep(1)
            for program in (options.binary, older):
                for member in upgraded:
                    restart_with(member, program)
        return f"writes paused {check_writes(load):.1f} s at most; {load}"


def await_raise(cluster, newest):
    """Waits until the cluster has the newest format and every member has applied it."""
    end = time.monotonic() + PATIENCE
    while not any(RAISING in member.logged() for member in cluster.members):
        if time.monotonic() > end:
            raise Failed(f"all members read command format {newest}, but no leader raises the cluster to it within {PATIENCE} s")
        time.sleep(0.05)
    cluster.await_serving()


def refused_before_the_raise_is_flushed(cluster, older):
    """The raise is in the log of a killed member and not in its store. The older program stops when it applies it. If the log
    does not tell that the raise was committed, it never does, because the others refuse it."""
    victim = cluster.members[-1]
    victim.end("SIGKILL")
    if format_on_disk(victim, victim.binary) != 1:
        raise Failed(f"{victim.name} has flushed its store between the raise and its end, so this case was not tested")
    check_refused(victim, older)


def refused_after_the_raise_is_flushed(cluster, older, newest):
    """After an orderly stop, the raise is in the store, where the older program does not look for it."""
    victim = cluster.followers()[0]
    victim.end("SIGTERM")
    if format_on_disk(victim, victim.binary) != newest:
        raise Failed(f"the store of {victim.name} has format {format_on_disk(victim, victim.binary)} instead of {newest}")
    check_refused(victim, older)


def check_refused(victim, older):
    """Starts the older program on the member's data. It must stop because of the command, or be refused by all others and
    serve no client. If the data directory's format has already followed the raise, the program must not even start. Then the member
    returns to its own program."""
    is_newer = "format 3" in Path(victim.folder, "data/member/identity").read_text(encoding="ascii").splitlines()
    reason = NEWER_DIRECTORY if is_newer else UNKNOWN
    others = [member for member in victim.cluster.members if member is not victim]
    since = {member: len(member.logged()) for member in [victim, *others]}
    newer, victim.binary = victim.binary, older
    victim.start()
    end = time.monotonic() + PATIENCE
    while is_newer or not all(REFUSING in member.logged()[since[member]:] for member in others):
        status = victim.process.poll()
        if status is not None:
            if status == 0 or reason not in victim.logged()[since[victim]:]:
                raise Failed(f"the older program exits with {status} and without \"{reason}\": see {victim.folder}/server.log")
            return return_to(victim, newer)
        if time.monotonic() > end:
            raise Failed(f"the other members accept the older program on data with a newer command format: see {victim.folder}/server.log")
        time.sleep(0.05)
    if victim.client(timeout=10).put("older", "value") is not None:
        raise Failed("the older program accepts writes for a cluster with a newer command format")
    victim.end("SIGKILL")
    return_to(victim, newer)


def return_to(member, program):
    member.binary = program
    member.start()
    member.cluster.await_serving([member])


def upgrade(options):
    """All members are upgraded. If this raises the cluster's format, the older program is refused and the newer one
    continues. Otherwise all members return to the older program."""
    newest = newest_format()
    with older_cluster(options, "upgrade") as cluster:
        older = cluster.binary
        with Load(cluster) as load:
            time.sleep(1)
            for member in cluster.members:
                restart_with(member, options.binary)
            if newest == 1:
                for member in cluster.members:
                    restart_with(member, older)
            else:
                await_raise(cluster, newest)
                refused_before_the_raise_is_flushed(cluster, older)
                refused_after_the_raise_is_flushed(cluster, older, newest)
        end = "all members returned" if newest == 1 else f"the format rose to {newest}, and the older program was refused"
        return f"{end}; writes paused {check_writes(load):.1f} s at most; {load}"


def upgrade_from_first_release(options):
    """It has no way back, because it refuses a data directory that is protected from etcd."""
    with older_cluster(options, "upgrade_from_first_release", FIRST_RELEASE) as cluster:
        with Load(cluster) as load:
            time.sleep(1)
            for member in cluster.members:
                restart_with(member, options.binary)
            await_raise(cluster, newest_format())
        return f"writes paused {check_writes(load):.1f} s at most; {load}"
