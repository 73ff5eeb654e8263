"""The archive of a node whose disk fills up. The disk is a tmpfs, so only root runs these."""
import os
import shutil

from regent_test.checks import require, succeeded, until
from regent_test.mounts import tmpfs
from stage import PREFIX

MIB = 1 << 20


def node_on_small_disk(stage):
    node = stage.node("n1")
    disk = stage.enter_context(tmpfs(stage.folder / "disk", "500m"))
    node.data = str(disk / "data")
    node.start()
    node.settle()
    node.regent("set", "archive-interval=1s")
    return node


def leave_free(stage, size):
    """Returns the file that takes the rest."""
    other = stage.folder / "disk/other"
    with other.open("ab") as file:
        os.posix_fallocate(file.fileno(), file.tell(), max(shutil.disk_usage(other).free - size, 1))
    return other


def full_disk_in_outage(stage):
    """Without a compaction, the store keeps what neither the bucket nor the spool can take."""
    store, node = stage.directory(), node_on_small_disk(stage)
    stage.begin(node, store)
    away = store.folder.rename(stage.folder / "away")
    states = [node.change("first"), node.change("second")]
    node.archive(lambda seen: seen["error"], "the outage")

    def failures():
        return float(node.page("/metrics").split("\nregent_archive_failures_total ")[1].split()[0])

    other, before = leave_free(stage, MIB), failures()
    until(lambda: failures() >= before + 3, "attempts with a full disk")
    other.unlink()
    away.rename(store.folder)
    node.archived(states[-1])
    require(not node.archive()["holes"], "the archive has a hole")
    stage.expect_each(states)
    return "no hole"


def write_ballast(node):
    for number in range(100):
        node.put(f"ballast/{number}", os.urandom(MIB))
    succeeded(node.etcdctl("defrag"))


def fill_disk_and_free_ballast(stage, node):
    """The node must take writes again by itself."""
    # The log frees some of its files first.
    until(lambda: "NOSPACE" in node.etcdctl("alarm", "list")[1] or not leave_free(stage, 25 * MIB), "the alarm", pause=1)
    succeeded(node.etcdctl("del", "--prefix", "ballast/"))
    code, said = node.etcdctl("compact", "--physical", str(node.state().revision))
    require(code == 0 or "has been compacted" in said, f"the compaction has failed: {said}")  # a lasting alarm makes the node compact
    until(lambda: shutil.disk_usage(node.data).free > 100 * MIB, "free space")
    return node.change("after")


def compaction_on_full_disk(stage):
    """Writes do not wait for the bucket, even if that costs a hole."""
    store, node = stage.directory(), node_on_small_disk(stage)
    stage.begin(node, store)
    away = store.folder.rename(stage.folder / "away")
    write_ballast(node)
    state = fill_disk_and_free_ballast(stage, node)
    away.rename(store.folder)
    stage.expect(node.archived(state))
    require(node.archive()["holes"], "the hole is not reported")
    return "writes resumed during the outage"


def slow_base_on_full_disk(stage):
    """A base that would take long must not keep the space that an operator frees."""
    store, node = stage.directory(), node_on_small_disk(stage)
    write_ballast(node)
    node.regent("set", "archive-rate=200000")
    node.run("archive", "start", stage.site, *store.flags(PREFIX), "--timeout=1s")
    node.archive(lambda seen: seen["base_sent_bytes"] > 0, "the first part")
    stage.expect(node.archived(fill_disk_and_free_ballast(stage, node)))
    return "the base began again"


SCENARIOS = [full_disk_in_outage, compaction_on_full_disk, slow_base_on_full_disk] if os.geteuid() == 0 else []
