"""Restored members meet members with other data or none, and are forced into a cluster of their own."""
import contextlib
import json
import os
import time
from pathlib import Path

from checked_files import write_checked
from regent_test import ROOT, Failed
from regent_test.clusters import PATIENCE, Cluster
from regent_test.nodes import EXISTING

OTHER_ORIGIN = "does not come from the same restore"
RETRY_SECONDS = 2  # in which a refused member tries again


@contextlib.contextmanager
def new_cluster(options, scenario, size):
    """A running cluster whose members make backups on request. Unlike snapshot files, these need no etcdctl."""
    folder = os.path.join(ROOT, "out/cluster", options.server, scenario)
    cluster = Cluster(options.binary, folder, size, flags=[f"--backup-dir={folder}/backups", "--backup-interval=0"])
    os.mkdir(f"{folder}/backups")
    with cluster:
        yield cluster


def write(member, color):
    client = member.client(timeout=20)
    if client.put("color", color) is None:
        raise Failed(f"{member.name} accepts no write: {client.error}")


def expect_color(members, color):
    for member in members:
        member.cluster.await_serving([member])
        found = member.client(timeout=20).get("color")
        if found is None or found[0] != color:
            raise Failed(f"{member.name} reads {found} instead of {color}")


def backup_with(member, color):
    write(member, color)
    return json.loads(member.regent("backup", "--json"))["path"]


def start(members, *flags):
    """Each start gets a new log, so that no check finds a line of an earlier one."""
    for member in members:
        if member.process is not None:
            os.rename(member.log, member.log.with_suffix(f".{member.process.pid}.log"))
        member.start(*flags)


def kill(members):
    for member in members:
        member.stop()


def restore(members, backup, initial=None):
    for member in members:
        member.wipe()
        member.regent("restore", backup, f"--name={member.name}", f"--initial-advertise-peer-urls={member.peer_url}",
               f"--initial-cluster={initial or member.cluster.initial()}")


def grow(cluster):
    """Adds a member to a cluster of one, and returns it when it serves."""
    client, added = cluster.members[0].client(timeout=20), cluster.add_member()
    if client.post("/v3/cluster/member/add", {"peerURLs": [added.peer_url]}) is None:
        raise Failed(f"{added.name} cannot be added: {client.error}")
    start([added], EXISTING)
    cluster.await_serving()
    return added


def expect_running(members):
    for member in members:
        if not member.running():
            raise Failed(f"{member.name} has ended with {member.process.returncode}: see {member.log}")


def expect_refusals(members, outsider):
    """All `members` log that the origins differ, and continue. The `outsider` gets no quorum."""
    end = time.monotonic() + PATIENCE
    while True:
        silent = [member.name for member in members if OTHER_ORIGIN not in member.log.read_text()]
        next_look = time.monotonic() + RETRY_SECONDS
        if found := outsider.client(timeout=RETRY_SECONDS).get("color"):
            raise Failed(f"{outsider.name} serves {found[0]} together with members of another origin")
        time.sleep(max(0, next_look - time.monotonic()))
        expect_running(members)
        if not silent:
            return
        if time.monotonic() > end:
            raise Failed(f'"{OTHER_ORIGIN}" is not in the log of {" and ".join(silent)}')


def expect_exit(member, code, words):
    """The member ends, and acknowledges no write until then."""
    end = time.monotonic() + PATIENCE
    while member.running():
        if member.client(timeout=1).put("color", "stray") is not None:
            raise Failed(f"{member.name} acknowledges a write, but must end with {code}")
        if time.monotonic() > end:
            raise Failed(f"{member.name} still runs after {PATIENCE} s: see {member.log}")
        time.sleep(0.02)
    if member.process.returncode != code:
        raise Failed(f"{member.name} ends with {member.process.returncode} instead of {code}: see {member.log}")
    member.await_log(words)


def to_format_1(members):
    """Rewrites the identity files as the release c97e74c wrote them after a restore: with a flag, and without an origin."""
    for member in members:
        path = Path(member.data, "member/identity")
        title, *lines = path.read_text().splitlines()
        kept = [line for line in lines if line.split()[0] in ("cluster", "node", "incarnation", "name", "complete")]
        write_checked(path, [title, "format 1", *kept, "restored 1"])


def force_restored(cluster, rewrite):
    first, *others = members = cluster.members
    backup = backup_with(first, "green")
    kill(members)
    restore(members, backup)
    rewrite(members)
    start(members)
    expect_color(members, "green")
    kill(members)
    rewrite(members)  # c97e74c never changed the file
    start([first], "--force-new-cluster")
    expect_color([first], "green")
    write(first, "blue")
    start(others)
    for member in others:
        expect_exit(member, 0, "permanently removed")
    expect_color([first], "blue")
    return "m2 and m3 ended as removed members"


def forced_after_restore(options):
    """One of three restored members continues with --force-new-cluster. The others must not form a cluster beside it."""
    with new_cluster(options, "forced_after_restore", 3) as cluster:
        return force_restored(cluster, lambda members: None)


def forced_after_old_restore(options):
    """The same with directories that the release c97e74c has restored."""
    with new_cluster(options, "forced_after_old_restore", 3) as cluster:
        return force_restored(cluster, to_format_1)


def restore_first_alone(cluster, backup):
    """The first of two members gets the IDs with which it began the cluster. The second one keeps its data."""
    first, second = cluster.members
    alone = f"{first.name}={first.peer_url}"
    backup_with(second, "red")  # flushes the store, so that it remembers the first member after a kill
    kill(cluster.members)
    restore([first], backup, alone)
    start([first], "--initial-cluster=" + alone)
    expect_color([first], "green")
    start([second], EXISTING)
    expect_refusals(cluster.members, outsider=second)
    write(first, "blue")
    kill([first])
    start([first], "--initial-cluster=" + alone)
    expect_refusals(cluster.members, outsider=second)
    expect_color([first], "blue")
    return "the restored member served, also after a restart, and the old one stayed out"


def restored_alone(options):
    """A cluster grows from one node. That node is restored alone, and an old member starts."""
    with new_cluster(options, "restored_alone", 1) as cluster:
        grow(cluster)
        return restore_first_alone(cluster, backup_with(cluster.members[0], "green"))


def restored_alone_twice(options):
    """A member joins a restored node and keeps its origin. A second restore of the same backup has another one."""
    with new_cluster(options, "restored_alone_twice", 1) as cluster:
        first = cluster.members[0]
        backup = backup_with(first, "green")
        kill([first])
        restore([first], backup)
        start([first])
        cluster.await_serving()
        second = grow(cluster)
        kill([second])
        start([second], EXISTING)
        expect_color(cluster.members, "green")
        return restore_first_alone(cluster, backup)


def restored_twice(options):
    """Three members are restored, and later two of them again from the same backup."""
    with new_cluster(options, "restored_twice", 3) as cluster:
        *again, left_over = members = cluster.members
        backup = backup_with(left_over, "green")
        kill(members)
        restore(members, backup)
        start(members)
        cluster.await_serving()
        for _ in range(50):  # the old log must be longer than the new one
            write(left_over, "red")
        left_over.regent("backup")  # flushes the store, so that it remembers the others after a kill
        kill(members)
        restore(again, backup)
        start(again)
        cluster.await_serving(again)
        start([left_over])
        expect_refusals(again, outsider=left_over)
        expect_color(again, "green")
        write(again[0], "blue")
    return "the restored members continued without the one that was left over"


def different_backups(options):
    """One of three members is restored from another backup, and then from the right one."""
    with new_cluster(options, "different_backups", 3) as cluster:
        *majority, odd = members = cluster.members
        older, newer = backup_with(odd, "red"), backup_with(odd, "green")
        kill(members)
        restore(majority, newer)
        restore([odd], older)
        start(members)
        expect_color(majority, "green")
        expect_refusals(members, outsider=odd)
        write(majority[0], "blue")
        kill([odd])
        restore([odd], newer)
        start([odd])
        expect_color(members, "blue")
    return "the member stayed out until it had the same backup"


def restore_only_first(cluster):
    """Leaves all members stopped, and all but the first one empty. Returns the backup."""
    first, *others = cluster.members
    backup = backup_with(first, "green")
    kill(cluster.members)
    restore([first], backup)
    for member in others:
        member.wipe()
    return backup


def empty_after_restored(options):
    """Empty members must not give a restored one its first quorum. They may join once the restored cluster serves."""
    with new_cluster(options, "empty_after_restored", 3) as cluster:
        first, second, third = cluster.members
        backup = restore_only_first(cluster)
        start([first])
        first.await_log("waiting for a quorum")
        for state in ("new", "existing"):
            start([second, third], f"--initial-cluster-state={state}")
            for member in (second, third):
                expect_exit(member, 1, "was restored from a backup")
        expect_running([first])
        restore([second], backup)
        start([second])
        expect_color([first, second], "green")
        start([third])
        expect_color(cluster.members, "green")
    return "empty members were refused until two of three were restored"


def empty_before_restored(options):
    """Two empty members have formed a cluster when the only restored one starts. It must keep its data."""
    with new_cluster(options, "empty_before_restored", 3) as cluster:
        first, *empty = cluster.members
        restore_only_first(cluster)
        start(empty)
        expect_color(empty, None)
        write(empty[0], "red")
        start([first])
        expect_refusals(cluster.members, outsider=first)
        expect_color(empty, "red")
        kill(cluster.members)
        start([first], "--force-new-cluster")
        expect_color([first], "green")
    return "both sides refused each other and kept their data"


def forced_with_outdated_request(cluster, options):
    """A request of `regent recover` is a day old when the member starts with --force-new-cluster."""
    first = cluster.members[0]
    write(first, "green")
    revision = first.client().get("color")[2]
    kill(cluster.members)
    request = Path(first.data, "member/recover")
    write_checked(request, [f"regent recover at {int(time.time()) - 24 * 3600}"])
    start([first], "--force-new-cluster")
    first.await_log("an unfinished regent recover is not carried out")
    expect_color([first], "green")
    if request.exists():
        raise Failed("the outdated request is still there")
    if first.client().get("color")[2] != revision:
        raise Failed("the revision has jumped, so the outdated request was carried out")
    write(first, "blue")
    return "the request was dropped, and the member continued alone"
