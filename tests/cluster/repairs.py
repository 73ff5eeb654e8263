"""Nodes whose log or identity is damaged, lost or too old get a new ID and new data without a command."""
import itertools
import shutil
import time
from pathlib import Path

from canaries import must_fail
from damage import LOG, aside, cut, damage, empty, flip, zero
from joining import etcdctl
from regent_test.checks import require
from unvisited import FAST, data_of, log_of, metric_of, unvisited


def copy_tree(source, target):
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target, ignore=shutil.ignore_patterns("*.sock"))


def await_repair(site, machine, former):
    site.await_whole()
    require(site.row(machine)["id"] != former, f"{machine.name} has kept its ID")
    site.wait(lambda: not aside(machine), "the deletion of the damaged data")


def repair_each(options, scenario, kinds, settings=""):
    with unvisited(options, scenario, 4, settings) as site:
        site.build()
        for (pattern, change), role in zip(kinds, itertools.cycle(["leader", "voter", "standby"]), strict=False):
            machine = site.with_role(role)
            former = site.row(machine)["id"]
            site.stop(machine)
            damage(machine, pattern, change)
            site.switch_on(machine)
            await_repair(site, machine, former)
        etcdctl(machine, "del", site.keys[0])
        must_fail(lambda: site.write(machine), "instead of")
        return site.result()


def damaged_log(options):
    return repair_each(options, "damaged_log", [(LOG, zero), (LOG, cut), (LOG, Path.unlink), ("member/wal/term-*", empty)])


def damaged_identity(options):
    """With the log in a directory of its own."""
    return repair_each(options, "damaged_identity", [("member/identity", empty), ("member/identity", Path.unlink), ("member", shutil.rmtree)],
                       "ETCD_WAL_DIR=/var/lib/regent-log\n")


def successor(options):
    """It inherits zone, drain and the count of repairs."""
    with unvisited(options, "successor", 4) as site:
        first, second, *_ = site.build()
        first.regent("set", "n2", "zone=cellar")
        second.regent("drain")
        for _ in range(2):
            former = site.row(second)["id"]
            site.stop(second)
            damage(second, LOG, zero)
            site.switch_on(second)
            await_repair(site, second, former)
        row = site.row(second)
        require((row["zone"], row["drained"], row["repairs"]) == ("cellar", True, 2), f"the successor has lost its settings: {row}")
        require(metric_of(second, "regent_repairs") == 2, "the metric does not show the repairs")
        return site.result()


def damaged_small_files(options):
    """They are written again, also while the node runs, and it keeps its ID."""
    with unvisited(options, "damaged_small_files", 2) as site:
        _, second = site.build()
        former, key = site.row(second)["id"], data_of(second) / "fixtures/peer/key.pem"
        sound = key.read_bytes()
        for pattern, change in [("fixtures/peer/key.pem", flip), ("fixtures/peer/cert.pem", Path.unlink), ("fixtures", shutil.rmtree)]:
            site.switch_off(second)
            damage(second, pattern, change)
            damage(second, "membership-1", zero)
            site.switch_on(second)
            site.await_whole()
        empty(key)
        site.wait(lambda: key.read_bytes() == sound, "the key")
        require(site.row(second)["id"] == former, "the node has a new ID")
        return site.result()


def wiped_first_node(options):
    """It has only the setting that the manual names, and the power fails again and again during its repair."""
    with unvisited(options, "wiped_first_node", 3) as site:
        first, second, _ = site.build()
        former = site.row(first)["id"]
        site.switch_off(first)
        Path(first.folder, "default/regent").write_text(FAST + "ETCD_SELF_HEALING=true\n", encoding="ascii")
        shutil.rmtree(data_of(first))
        site.wait(lambda: any(one["lost"] for one in second.status()["members"]), "the loss")
        for step in range(10):
            site.switch_on(first)
            time.sleep(0.2 + step * 0.04)
            site.switch_off(first)
        site.switch_on(first)
        await_repair(site, first, former)
        return site.result()


def older_copy(options):
    """A disk goes back in time, and then once more, to before its repair."""
    with unvisited(options, "older_copy", 3) as site:
        *_, third = site.build()
        site.stop(third)
        copy_tree(data_of(third), third.folder + "/old")
        site.switch_on(third)
        site.await_whole()
        for _ in range(2):
            former = site.row(third)["id"]
            site.stop(third)
            copy_tree(third.folder + "/old", data_of(third))
            site.switch_on(third)
            site.await_whole()
            require(site.row(third)["id"] != former, "the older copy takes part")
        return site.result()


def damaged_majority(options):
    """Two of three wait and keep their data, also when they join the recovered third one."""
    with unvisited(options, "damaged_majority", 3) as site:
        first, *damaged = site.build()
        site.switch_off(*damaged)
        for machine in damaged:
            damage(machine, LOG, zero)
        site.switch_on(*damaged)
        site.wait(lambda: all("needs a quorum" in one.run("regent", "status")[1] for one in damaged), "an explanation")
        require(not any(map(aside, damaged)), "data was moved without a quorum")
        site.wait(lambda: first.run("regent", "recover", "--yes")[0] == 0, "the recovery")
        site.await_whole()
        require(all(map(aside, damaged)), "data from before the recovery was deleted")
        return site.result()


def no_repair(options):
    """For a clone, a removed node, and with healing off."""
    with unvisited(options, "no_repair", 4) as site:
        first, second, third, clone = site.build(3)
        former = site.row(third)["id"]
        for name in ("default", "units", "tools", "lib/regent-member"):
            copy_tree(Path(third.folder, name), Path(clone.folder, name))
        before = 0
        for _ in range(2):
            clone.start()  # succeeds: a node that waits does not hold up the boot
            site.wait(lambda: not clone.runs(), "the end of the clone")
            require("copy of a running member" in log_of(clone)[before:], "the clone does not say why it gives up")
            before = len(log_of(clone))
        require(site.row(third)["id"] == former, "the clone has replaced the original")
        site.switch_off(third)
        site.wait(lambda: first.run("regent", "remove", "n3", "--yes")[0] == 0, "the removal")
        shutil.rmtree(data_of(third))
        site.switch_on(third)
        site.wait(lambda: "may have been removed" in log_of(third), "the refusal")
        site.members.remove(third)
        site.await_whole()
        first.regent("set", "healing=off")
        site.wait(lambda: not list(Path(second.folder, "lib").glob("*/membership-*")), "the end of the member file")
        site.switch_off(second)
        damage(second, "member/identity", empty)
        require(second.start()[0] != 0 and not aside(second), "a node is repaired with healing off")
        return "all three stayed out"


SCENARIOS = [damaged_log, damaged_identity, successor, damaged_small_files, wiped_first_node, older_copy,
             damaged_majority, no_repair]
