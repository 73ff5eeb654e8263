"""Disks that are mounted after the node has started. No supervisor runs, so a node that exits fails the scenario."""
import contextlib
import hashlib
import json
import os
import shutil
import signal
import subprocess
from pathlib import Path

from checked_files import read_checked, write_checked
from heavy_clients import fresh_folder, metric, script, start_with
from hung_files import hanging
from regent_test.checks import refused, require, until
from regent_test.clusters import Cluster, form_cluster
from regent_test.mounts import mounted, tmpfs
from regent_test.nodes import FAST_FLAGS, Node

REPLACED = "was replaced, for example by a mount"
KEYS = {f"kept/{number}" for number in range(20)}


@contextlib.contextmanager
def healing_nodes(options, scenario, count=3, has_separate_logs=False):
    """Yields a cluster that has KEYS. As with systemd, a copy of each member file is outside the data directory."""
    folder = fresh_folder(options, scenario)
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(Node(options.binary, folder, f"n{number}", (*FAST_FLAGS, f"--member-file-dir={folder}/system{number}")))
                 for number in range(1, count + 1)]
        for node in nodes if has_separate_logs else ():
            node.flags += (f"--wal-dir={wal_dir_of(node)}",)
        form_cluster(nodes)
        write_keys(nodes[0])
        for number in range(1, count + 1):
            until((folder / f"system{number}/membership-2").exists, "the member file")
        yield nodes, stack


def wal_dir_of(node):
    return f"{node.data}-wal"


def write_keys(node):
    for key in KEYS:
        until(lambda key=key: node.client().put(key, "value"), f"a put on {node.name}")


def await_keys(node):
    def answer():
        node.require_running()
        return node.client(timeout=2).keys("kept/") == KEYS
    until(answer, f"all keys on {node.name}; see {node.log}")


def await_whole(nodes):
    for node in nodes:
        await_keys(node)
    until(lambda: nodes[0].roles() == {node.name: "voter" for node in nodes}, "all voters")


def id_of(node):
    return until(node.client().status, f"the status of {node.name}")["header"]["member_id"]


def take_disk(data):
    """Leaves an empty mount point, and returns a function that mounts the data there."""
    os.rename(data, f"{data}-disk")
    os.mkdir(data)
    return lambda: mounted(data, "--bind", f"{data}-disk")


def all_disks_late(options):
    with healing_nodes(options, "all_disks_late") as (nodes, stack):
        ids = [id_of(node) for node in nodes]
        for node in nodes:
            node.kill()
        disks = [take_disk(node.data) for node in nodes]
        for node in nodes:
            node.start()
        for node in nodes:
            node.await_log("waiting for a repair")
        for disk in disks:
            stack.enter_context(disk())
        await_whole(nodes)
        require([id_of(node) for node in nodes] == ids, "an intact member has got another ID")
    return "the members have kept their IDs and their data"


def one_disk_late(options):
    with healing_nodes(options, "one_disk_late") as (nodes, stack):
        late = nodes[1]
        former = id_of(late)
        late.kill()
        disk = take_disk(late.data)
        late.start()
        await_whole(nodes)
        require(id_of(late) != former, "the node has not repaired itself onto the root disk")
        stack.enter_context(disk())
        until(lambda: late.run("status")[0] < 3 or not late.running(), "the control socket on the mounted disk")
        late.await_log(REPLACED)
        late.await_log("older copy")  # that ending is for a supervisor
        until(lambda: not late.running(), "the exit")
        late.start()
        await_whole(nodes)
    return "the node has moved to its disk"


def data_disk_late_beside_its_log(options):
    """The repair onto the root disk replaces the log in --wal-dir, so the store on the late disk meets the log of another member."""
    with healing_nodes(options, "data_disk_late_beside_its_log", has_separate_logs=True) as (nodes, stack):
        late = nodes[1]
        ids = [id_of(late)]
        late.stop(signal.SIGTERM)
        disk = take_disk(late.data)
        late.start()
        await_whole(nodes)
        require("mount it" in late.logged(), "the node does not advise mounting its disk")
        ids.append(id_of(late))
        until(lambda: nodes[0].client().put("later", "value"), "a put")
        stack.enter_context(disk())
        late.await_log("this node was repaired while its data disk was away")
        await_whole(nodes)
        ids.append(id_of(late))
        require(len(set(ids)) == 3, f"a member that has lost its log or its store has kept its ID: {ids}")
        until(lambda: len(json.loads(nodes[0].run("status", "--json")[1])["members"]) == 3, "the removal of the former members")
        late.kill()
        late.start()
        await_whole(nodes)
        require(id_of(late) == ids[-1] and late.client().keys("later") == {"later"}, "the repair has not lasted")
    return "the node has moved to its disk"


def data_disk_mounted_during_the_repair(options):
    """The mount comes after the log in --wal-dir was moved aside, and hides the record that allows its deletion."""
    with healing_nodes(options, "data_disk_mounted_during_the_repair", has_separate_logs=True) as (nodes, stack):
        late = nodes[1]
        late.stop(signal.SIGTERM)
        disk, former_log = take_disk(late.data), Path(wal_dir_of(late), "member-0000000000000000")
        late.start()
        late.process.send_signal(signal.SIGSTOP)
        with hanging(late, "rmdir,unlink", *(former_log / path.name for path in Path(wal_dir_of(late)).iterdir())) as hangs:
            late.process.send_signal(signal.SIGCONT)
            until(lambda: hangs("unlink") or hangs("rmdir"), "the first attempt to delete the former log")
            late.process.kill()
        late.kill()
        require(former_log.exists(), "the former log is gone before the mount")
        stack.enter_context(disk())
        late.start()
        await_whole(nodes)
        until(lambda: not former_log.exists(), "the deletion of the former log")
    return "the former log is deleted"


def restore_with_a_separate_log(options):
    """The identity is lost. Only the log in --wal-dir has the last write."""
    with healing_nodes(options, "restore_with_a_separate_log", count=1, has_separate_logs=True) as ([node], _):
        node.stop(signal.SIGTERM)
        node.start()
        node.await_serving()
        applied = (node.data / "member/applied").read_bytes()
        node.put("later", "value")
        until(lambda: (node.data / "member/applied").read_bytes() != applied, "the record of the applied entry")
        node.kill()
        data, log = f"{node.data}-harmed", wal_dir_of(node) + "-harmed"
        os.rename(node.data, data)
        os.rename(wal_dir_of(node), log)
        Path(data, "member/identity").unlink()
        Path(node.data).with_name("system1").joinpath("membership-2").unlink()
        restore = ("restore", data, f"--wal-dir={wal_dir_of(node)}")
        code, said = node.run(*restore, f"--source-wal-dir={log}-mistyped")
        require(code == 1 and "has no intact log" in said, f"with a wrong path, regent restore exits with {code}: {said}")
        refused(node.run(*restore), "Acknowledged writes", "--source-wal-dir", "--allow-incomplete")
        node.regent(*restore, f"--source-wal-dir={log}")
        form_cluster([node])
        await_keys(node)
        require(node.client().keys("later") == {"later"}, "the write in the log is lost")
    return "the restore has the writes of the log"


def overwritten_identity(options):
    """After a late mount, Regent 0.3.0 has written a new incarnation into each identity, and has deleted the member files."""
    with healing_nodes(options, "overwritten_identity") as (nodes, _):
        first, *others = nodes
        first.stop(signal.SIGTERM)
        first.start()
        await_whole(nodes)
        revision = until(lambda: first.client().put("later", "value"), "a put")  # only the log has it
        for node in nodes:
            node.kill()
        for number, node in enumerate(nodes, 1):
            identity, changed = Path(node.data, "member/identity"), {"format": "1", "incarnation": f"{number:016x}"}
            write_checked(identity, [f"{word} {changed.get(word, value)}" for word, value in (line.split(" ", 1) for line in read_checked(identity))])
            for segment in Path(node.data, "member/wal").glob("*.seg"):
                segment.rename(segment.with_suffix(".log"))
            Path(node.data, "membership-1").unlink()
            Path(node.data, f"../system{number}/membership-2").unlink()
        first.start()
        until(lambda: not first.running(), "the exit")
        require("regent recover" in first.logged().partition("has already been bootstrapped")[2], "the log does not point to regent recover")
        code, said = first.run("recover", "--yes")
        require(code == 1 and "give that copy to regent restore" in said, f"regent recover exits with {code}: {said}")
        for node in nodes:
            os.rename(node.data, f"{node.data}-harmed")
        first.regent("restore", f"{first.data}-harmed")
        form_cluster(nodes)
        await_whole(nodes)
        require(others[0].client().get("later")[:2] == ("value", revision), "the write in the log is lost")
    return "the restore has all writes of the store and the log"


def data_copied_during_the_start(options):
    """An operator copies the data into the directories in which the nodes wait."""
    with healing_nodes(options, "data_copied_during_the_start") as (nodes, _):
        for node in nodes:
            node.kill()
        for node in nodes:
            take_disk(node.data)
            node.start()
        for node in nodes:
            until(lambda node=node: "mount it" in node.run("status")[1], "the advice to mount the disk")
            node.process.send_signal(signal.SIGSTOP)  # or it might look at half of the copy
            shutil.copytree(f"{node.data}-disk", node.data, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.sock"))
            node.process.send_signal(signal.SIGCONT)
        await_whole(nodes)
    return "the members have taken the copied data"


def digests(folder):
    return {path: hashlib.sha256(path.read_bytes()).hexdigest() for path in Path(folder).glob("member/store-*/*") if path.is_file()}


def stop_after_a_late_mount(options):
    """With etcd's flags, a node without its disk begins an empty cluster. A stop flushes its store, by the paths of the real one."""
    with Cluster(options.binary, fresh_folder(options, "stop_after_a_late_mount"), size=1) as cluster:
        [member] = cluster.members
        data = member.data
        write_keys(member)
        member.stop(signal.SIGTERM)
        before, disk = digests(data), take_disk(data)
        member.start()
        until(lambda: member.client().put("other", "value"), "a put in the empty cluster")
        member.process.send_signal(signal.SIGSTOP)
        with disk():
            member.process.send_signal(signal.SIGTERM)
            member.stop(signal.SIGCONT)
            require(digests(data) == before or "restarting: " in member.logged(), "the stop has changed the store on the disk")
            member.start()
            await_keys(member)
    return "the store on the disk is intact"


def late_disks_with_etcd_flags(options):
    """The members form an empty cluster with the same IDs, and get their disks one after the other."""
    with Cluster(options.binary, fresh_folder(options, "late_disks_with_etcd_flags"), flags=FAST_FLAGS) as cluster, contextlib.ExitStack() as stack:
        write_keys(cluster.members[0])
        for member in cluster.members:
            member.kill()
        disks = [take_disk(member.data) for member in cluster.members]
        for member in cluster.members:
            member.start()
        for number in range(3 * len(KEYS)):  # a longer log than the real one
            until(lambda number=number: cluster.members[0].client().put(f"other/{number}", "value"), "a put in the empty cluster")
        for member, disk in zip(cluster.members, disks, strict=True):
            stack.enter_context(disk())
            until(lambda member=member: REPLACED in member.logged() or not member.running(), "the end of the process")

        def have_keys():
            for member in cluster.members:
                if not member.running():  # the two clusters refuse each other, which is left to a supervisor
                    member.start()
            return all(member.client(timeout=2).keys("kept/") == KEYS for member in cluster.members)
        until(have_keys, "the real cluster")
        require(not cluster.members[0].client().keys("other/"), "the real cluster has writes of the empty one")
    return "the real cluster is back"


def require_refused_backup(node, directory, advice):
    """The scheduled backup and a requested one fail, and nothing is written below the mount point."""
    before = sorted(directory.rglob("*"))
    until(lambda: metric(node, "regent_backup_failures_total") or sorted(directory.rglob("*")) != before, "the scheduled backup")
    require(sorted(directory.rglob("*")) == before, "the node has backed up below the mount point")
    until(lambda: "Warning: The last backup has failed" in node.run("status")[1], "the warning of the status")
    for words in ["backup"], ["backup", "--list"]:
        code, said = node.run(*words)
        require(code == 1 and advice in said, f"regent {' '.join(words)} exits with {code}: {said}")


def backup_disk_late(options):
    """The mount point has backups from before the first mount. The disk is missing after a boot, returns, and is given up."""
    folder = fresh_folder(options, "backup_disk_late")
    directory, record = folder / "backups", folder / "n1/member/backup-disk"
    directory.mkdir()
    with tmpfs(folder / "disk", "1g") as disk, Node(options.binary, folder, "n1", [f"--backup-dir={directory}"]) as node:
        node.start()
        node.settle()
        node.regent("backup")
        shutil.rmtree(directory / "n1")  # on the data's own disk, that needs no confirmation
        node.regent("backup")
        with mounted(directory, "--bind", disk):
            node.regent("backup")
            node.stop()
        node.start("--backup-interval=2s")
        node.settle()
        require_refused_backup(node, directory, f"mount it. If you have changed the disk or moved the backups on purpose, delete {record}")
        node.stop()
        node.start("--backup-interval=0")
        node.settle()
        with mounted(directory, "--bind", disk):
            require("backup-000002" in node.regent("backup") and (disk / "n1/backup-000002").exists(), "the backups do not return to their disk")
        with tmpfs(directory, "1g"):
            require(node.run("backup")[0] == 1, "another disk is accepted without the operator")
            record.unlink()
            node.regent("backup")
        require(node.run("backup")[0] == 1, "the new disk is not remembered")
        record.write_text("damaged", encoding="ascii")
        require(f"{record} is damaged" in node.run("backup")[1], "a damaged record is not reported")
        record.unlink()
        node.regent("backup")
        require("Warning: The last backup" not in node.run("status")[1], "the warning stays")
        subprocess.run([options.binary, "restore", disk, f"--data-dir={folder}/restored"], check=True, capture_output=True)  # beside the marker
    return "backups failed without their disk, until it returned or the operator accepted the change"


def backup_disk_never_mounted(options):
    """Only /etc/fstab knows of the disk."""
    folder = fresh_folder(options, "backup_disk_never_mounted")
    directory = folder / "backups"
    directory.mkdir()
    (folder / "fstab").write_text(f"LABEL=backups {directory} ext4 nofail 0 2\n", encoding="utf-8")
    launcher = script(folder / "regent", f"""exec unshare --mount sh -c 'mount --bind "$0" /etc/fstab && exec "$@"' {folder}/fstab {options.binary} "$@" """)
    with Node(options.binary, folder, "n1") as node:
        start_with(node, launcher, f"--backup-dir={directory}", "--backup-interval=2s")
        node.settle()
        require_refused_backup(node, directory, f"/etc/fstab lists {directory}, but nothing is mounted there")
    return "the backups have failed, and named the mount"


SCENARIOS = [all_disks_late, one_disk_late, data_disk_late_beside_its_log, data_disk_mounted_during_the_repair, restore_with_a_separate_log,
             overwritten_identity, data_copied_during_the_start, stop_after_a_late_mount, late_disks_with_etcd_flags, backup_disk_late,
             backup_disk_never_mounted]
