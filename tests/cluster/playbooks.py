"""Commands that a playbook runs again and again, or on a slow link."""
import concurrent.futures
import shutil
from pathlib import Path

from failed_starts import fill, join_slowly
from machines import target_in
from regent_test.checks import require, until
from unvisited import data_of, id_of, log_of, unvisited

UNCHANGED = "Nothing has changed"


def traces_of(machine):
    """What a restart of the server or a new settings file changes."""
    settings = Path(machine.folder, "default/regent")
    return machine.pid(), settings.stat().st_mtime_ns, settings.read_text(encoding="ascii")


def repeat(machine, *words):
    before = traces_of(machine)
    said = machine.regent(*words)
    require(traces_of(machine) == before and machine.runs(), f"regent {words[0]} has restarted {machine.name}, or changed its settings")
    require(UNCHANGED in said, f"regent {words[0]} says: {said}")
    return said


def change(machine, *words):
    """Returns what the command says, which must start a new process."""
    before = machine.pid() if machine.runs() else None
    said = machine.regent(*words)
    require(machine.pid() != before and UNCHANGED not in said, f"regent {words[0]} has not started {machine.name} anew: {said}")
    return said


def await_role(asked, machine, role):
    until(lambda: f'"role":"{role}"' in asked.run("regent", "status", machine.name, "--json")[1], f"{machine.name} to become a {role}")


def repeated_init(options):
    """A new flag and a stopped service are changes. The place of a line in the settings is not."""
    with unvisited(options, "repeated_init", 1) as site:
        machine, = site.machines
        require("/status" in change(machine, "init", "--zone=a"), "regent init does not name the status page's path for curl")
        for flags in ["--zone=a"], ["--zone=a"], []:
            target_in(repeat(machine, "init", *flags))
        with open(machine.folder + "/default/regent", "a", encoding="ascii") as settings:
            settings.write("# managed by a playbook\n")
        repeat(machine, "init")
        change(machine, "init", "--zone=b")
        repeat(machine, "init", "--zone=b")
        machine.kill()
        change(machine, "init")
        return "5 repetitions changed nothing"


def repeated_init_without_disk(options):
    """An empty data directory gets no new cluster if /etc/fstab lists a missing disk, or if the member file remembers data."""
    with unvisited(options, "repeated_init_without_disk", 1) as site:
        machine, = site.machines
        fstab = Path(machine.folder, "fstab")
        fstab.write_text("# the data\nLABEL=data  /var/lib/regent/  ext4  nofail  0 2\n", encoding="ascii")

        def require_refusal():
            code, said = machine.run("sh", "-c", 'mount --bind "$0" /etc/fstab && regent init', str(fstab))
            require(code == 1 and "is not mounted" in said and not machine.runs(), f"regent init exits with {code}: {said}")
        settings = Path(machine.folder, "default/regent")
        settings.write_text("ETCD_DATA_DIR=/var/lib/other\nETCD_WAL_DIR=/var/lib/regent/log\n", encoding="ascii")
        require_refusal()  # only the log is on the missing disk
        settings.unlink()
        require_refusal()
        machine.regent("init")
        until(lambda: list(Path(machine.folder, "lib").glob("*/membership*")), "the member file")
        machine.kill()
        shutil.rmtree(machine.folder + "/lib/regent/member")
        require_refusal()
        code, said = machine.run("regent", "init")
        require(code == 1 and "mount its disk" in said and not machine.runs(), f"regent init exits with {code}: {said}")
        machine.run("rm", *said.rpartition("delete ")[2].split(" and "))
        change(machine, "init")
        return "only the machine without an entry and without a member file has begun a new cluster"


def repeated_init_on_a_new_disk(options):
    """The first node waits for its repair while the others are off, and a playbook repeats its command."""
    with unvisited(options, "repeated_init_on_a_new_disk", 3) as site:
        first, *others = site.build()
        site.wait(lambda: (data_of(first).parent / "regent-member/membership-2").read_text(encoding="ascii").count("\npeer ") == 2, "the member file")
        site.switch_off(first, *others)
        shutil.rmtree(data_of(first))
        site.switch_on(first)
        site.wait(lambda: "waiting for a repair" in log_of(first), "the wait for a repair")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            repeated = pool.submit(first.run, "regent", "init")
            site.switch_on(*others)
            said = repeated.result()[1]
        require(id_of(first) is None or first.client().keys("key") == set(site.keys), f"the first node serves an empty store: {said}")
        require("returns to its cluster" in said, f"regent init says: {said}")
        site.await_whole()
        target_in(repeat(first, "init"))
        return site.result()


def repeated_join(options):
    """A member and a spare, with the same token, and with the new one that each run of the playbook gets, also from another
    node. The first machine may have become a spare."""
    with unvisited(options, "repeated_join", 4) as site:
        first, second, third, spare = site.machines
        target = target_in(first.regent("init"))
        for machine in second, third:
            change(machine, "join", target)
        first.regent("set", "standbys=0")
        require("as a spare" in change(spare, "join", target), "the fourth machine is no spare")
        for again in target, target_in(repeat(first, "init")):
            for machine in second, spare:
                repeat(machine, "join", again)
        from_third = third.token()
        for machine in first, second, spare:
            repeat(machine, "join", from_third)
        change(second, "join", from_third, "--zone=b")
        second.regent("set", "standbys=1")
        await_role(second, spare, "standby")
        second.regent("status", spare.name, "--wait=settled")
        second.regent("drain", first.name)
        await_role(second, first, "standby")
        second.regent("undrain", first.name)
        second.regent("set", "standbys=0")
        await_role(second, first, "spare")
        until(lambda: "is a spare" in first.run("regent", "recover")[1], "its restart as a spare")
        target_in(repeat(first, "init"))
        return "9 repetitions changed nothing"


def join_of_young_cluster(options):
    """`regent join` waits longer than its usual 30 seconds for the log, which needs at least 38 on this link."""
    with unvisited(options, "join_of_young_cluster", 2) as site:
        first, new = site.build(1)
        fill(site, first)
        seconds = join_slowly(first, new)
        require("snapshot" not in log_of(new), "the node has got a snapshot")
        return f"joined after {seconds:.0f} s"


def removal_after_a_reboot(options):
    """The status says "highly available" before etcd's rule for a change of the voters allows one."""
    with unvisited(options, "removal_after_a_reboot", 3) as site:
        site.build()
        leader, (rebooted, _), _ = site.roles()
        site.switch_off(rebooted)
        site.switch_on(rebooted)
        rebooted.regent("status", "--wait=synced")
        leader.regent("status", "--wait=ha")
        return leader.regent("remove", rebooted.name, "--yes").strip()


SCENARIOS = [repeated_init, repeated_init_without_disk, repeated_init_on_a_new_disk, repeated_join, removal_after_a_reboot, join_of_young_cluster]
