"""Two histories of one cluster never both acknowledge writes."""
import contextlib
import re
import subprocess
import time
from pathlib import Path

from back_in_time import copy_disk, turn_back
from copies import LARGE
from damage import BLOBS, damage, flip
from machines import SOCKET, target_in
from regent_test import ROOT, programs
from regent_test.checks import require
from regent_test.clients import text
from scrub import SCRUB, count_starts
from spares import copies_of, join_all, rows_of
from unvisited import data_of, id_of, metric_of, status_of, unvisited

ELECTION_SECONDS = 4  # enough for several elections
REMEMBERED_SECONDS = 6  # a node writes its files every two seconds, and the disk may be slow


def acknowledges(machine, key="stray"):
    with contextlib.closing(machine.client(timeout=1)) as client:
        return client.post("/v3/kv/put", {"key": text(key), "value": text("value")}) is not None


def has_key(site, machine, key):
    return "kvs" in site.call(machine, "kv/range", key=text(key))


def roles_of(machine):
    return {name: row["role"] for name, row in rows_of(machine).items()}


def voters_of(machine):
    return {name for name, role in roles_of(machine).items() if role == "voter"}


def others_of(machine):
    """The kinds of other histories that the status reports."""
    return {one["kind"] for one in status_of(machine).get("other_histories", [])}


def build_with_spares(site):
    """The first three machines vote, and all others are spares."""
    first, *others = site.machines
    target = target_in(first.regent("init"))
    site.starts[first] = None
    first.regent("set", "standbys=0")
    join_all(site, others[:2], target)
    site.wait(lambda: len(voters_of(first)) == 3, "three voters")
    join_all(site, others[2:], target)
    site.wait(lambda: len(roles_of(first)) == len(site.machines), "the spares")
    site.write(first)
    time.sleep(REMEMBERED_SECONDS)
    return site.machines


def forced_once(options):
    """A node that was started with --force-new-cluster restarts itself for a repair, and stays in its cluster."""
    with unvisited(options, "forced_once", 3, SCRUB) as site:
        first, second, third = site.machines
        first.regent("init")
        with open(first.folder + "/default/regent", "a", encoding="ascii") as settings:
            settings.write("ETCD_FORCE_NEW_CLUSTER=true\n")
        first.start()
        site.starts[first], site.members = None, site.machines
        join_all(site, [second, third], first.token())
        site.await_whole()
        site.put(first, "large", LARGE)
        site.flush(first)
        starts, pid = count_starts(first), first.pid()
        damage(first, BLOBS, flip)
        site.wait(lambda: count_starts(first) > starts and id_of(first), "the restart")
        require(len(status_of(first)["members"]) >= 3, "the node has repeated the flag")
        site.await_whole()
        require(first.pid() == pid and metric_of(first, "regent_repairs") == 1, "the node has not repaired itself")
        return site.result()


def recover_and_move_on(site):
    """Two voters are lost, the third recovers the cluster, and then becomes a spare."""
    first, second, third, *spares = build_with_spares(site)
    site.switch_off(second, third)
    site.wait(lambda: not status_of(first).get("quorum", True), "the loss of the quorum")
    site.wait(lambda: first.run("regent", "recover", "--yes")[0] == 0, "the recovery")
    first.regent("set", "standbys=1")
    site.wait(lambda: len(copies_of(first)) == 4 and len(voters_of(first)) == 3, "three voters and a standby")
    first.regent("drain")
    first.regent("set", "standbys=0")
    site.wait(lambda: roles_of(spares[0]).get(first.name) == "spare" and len(voters_of(spares[0])) == 3, "the recovered node to be a spare")
    site.write(first)
    return first, (second, third), spares


def return_of(site, lost, member):
    """The lost voters acknowledge nothing by themselves, and join the cluster of `member`."""
    site.switch_on(*lost)
    acknowledged = []

    def have_joined():
        acknowledged.extend(key for one in lost if acknowledges(one, key := f"stray{time.monotonic()}"))
        require(all(has_key(site, member, key) for key in acknowledged[-2:]), "the old cluster acknowledges writes")
        return {one.name for one in lost} <= roles_of(member).keys()
    site.wait(have_joined, "the return of the lost voters")
    for machine in lost:
        site.write(machine)
    return site.result()


def recovery_told_by_spare(options):
    """The old voters reach only the recovered node, which is a spare now and has restarted without any member."""
    with unvisited(options, "recovery_told_by_spare", 6) as site:
        first, lost, members = recover_and_move_on(site)
        site.switch_off(first)
        for machine in members:
            site.unplug(machine)
        site.switch_on(first)
        site.wait(lambda: "no member responds" in first.run("regent", "status")[1], "the start of the spare")
        site.switch_on(*lost)
        site.wait(lambda: all(map(status_of, lost)), "the start of the old voters")
        site.hold(ELECTION_SECONDS, lambda: not any(map(acknowledges, lost)), "the old cluster acknowledges writes")
        require(all(others_of(one) == {"recovered"} for one in lost), "the old voters do not report the recovery")
        site.switch_off(*lost)
        for machine in members:
            site.plug_in(machine)
        site.write(members[0])
        return return_of(site, lost, members[0])


def recovery_told_by_former_spares(options):
    """The recovered node is gone. The old voters know the members only as spares."""
    with unvisited(options, "recovery_told_by_former_spares", 6) as site:
        first, lost, members = recover_and_move_on(site)
        site.switch_off(first)
        return return_of(site, lost, members[0])


def replace_all_voters(site):
    """Takes images of two voters, then replaces all three. Returns the two, the new voters, and a spare that stays one."""
    *old, third = build_with_spares(site)[:3]
    *new, spare = site.machines[3:]
    spare.regent("drain")
    for machine in old:
        copy_disk(machine)
    for machine in *old, third:
        site.switch_off(machine)
        site.wait(lambda gone=machine.name: len(voters := voters_of(spare)) == 3 and gone not in voters, f"the replacement of {machine.name}")
        site.write(spare)
    for machine in old:
        turn_back(machine)
    return old, new, spare


def old_images_return(options):
    """They elect no leader, and join the later history."""
    with unvisited(options, "old_images_return", 7) as site:
        old, new, _ = replace_all_voters(site)
        result = return_of(site, old, new[0])
        require(all(any(data_of(one).glob("member-*/store-*")) for one in old), "their old data is gone")
        return result


def old_images_run_apart(options):
    """They have a leader before they meet any other node. A spare stops them, and never follows them."""
    with unvisited(options, "old_images_run_apart", 7) as site:
        old, new, spare = replace_all_voters(site)
        time.sleep(REMEMBERED_SECONDS)
        site.switch_off(spare)
        for machine in new:
            site.unplug(machine)
        site.switch_on(*old)
        site.put(old[0], "apart", "value")
        site.switch_on(spare)

        def have_stopped():
            require(not acknowledges(spare), "the spare has moved to the old history")
            return all(others_of(one) == {"later"} and not status_of(one)["quorum"] for one in old)
        site.wait(have_stopped, "the stop of the old history")
        site.hold(ELECTION_SECONDS, lambda: not any(map(acknowledges, [*old, spare])), "the old history acknowledges writes")
        require("later history" in old[0].run("regent", "status")[1], "the status does not say why the node has stopped")
        site.switch_off(spare, *old)
        site.switch_on(*old)
        site.wait(lambda: all(map(status_of, old)), "the restart")
        site.hold(ELECTION_SECONDS, lambda: not any(map(acknowledges, old)), "a restart resumes the old history")
        site.switch_on(spare)
        for machine in new:
            site.plug_in(machine)
        site.write(spare)
        site.wait(lambda: all(others_of(one) == {"older"} for one in new), "the report of the later history")
        require(not any(map(acknowledges, old)) and not has_key(site, spare, "apart"), "the histories have mixed")
        old[0].regent("join", "--move-data-aside", new[0].token())
        site.write(old[0])
        require(any(data_of(old[0]).glob("*/**/store-*")), "the data of the old history is gone")
        return site.result()


def stopped_history_is_recovered(options):
    """If the later history is lost for good, an operator continues with the stopped one, and the spare follows."""
    with unvisited(options, "stopped_history_is_recovered", 7) as site:
        old, new, spare = replace_all_voters(site)
        time.sleep(REMEMBERED_SECONDS)
        site.switch_off(spare, *new)
        site.switch_on(*old)
        site.put(old[0], "apart", "value")
        site.switch_on(spare)
        site.wait(lambda: all(others_of(one) == {"later"} and not status_of(one)["quorum"] for one in old), "the stop of the old history")
        chosen = site.wait(lambda: next((one for one in old if one.run("regent", "recover", "--yes")[0] == 0), None), "the recovery")
        require(has_key(site, chosen, "apart") and has_key(site, spare, "apart"), "the data of the chosen history is gone")
        site.wait(lambda: {one.name for one in old} <= roles_of(chosen).keys(), "the return of the other node")
        return "the operator's choice holds"


def section_of(page, heading):
    """The text below a heading of the manual, up to the next heading of any level."""
    return Path(ROOT, "docs/operate", page).read_text(encoding="utf-8").split(f"\n## {heading}\n")[1].split("\n##")[0]


def backup_command():
    return re.search(r"^```sh\n(.*)$", section_of("backup.md", "Back up now"), re.MULTILINE)[1]


def restore_commands():
    """The manual's commands for the first machine and for the others."""
    return re.findall(r"^n\d# (.*)$", section_of("restore.md", "Restore a cluster"), re.MULTILINE)


def save_snapshot(machine):
    etcdctl = programs.tool("etcdctl")
    code, said = machine.run(etcdctl, f"--endpoints={SOCKET}", "snapshot", "save", machine.folder + "/backup.db")
    require(code == 0, said)


def run_step(machine, command):
    command = command.replace("/root/backups", '"$MACHINE_FOLDER/backups"')  # the machines share /root with the host
    code, said = machine.run("bash", "-c", f'cd "$MACHINE_FOLDER" && {command}')
    require(code == 0, f"on {machine.name}, {command} exits with {code}: {said}")
    return said


def slow_restore(options):
    """The manual's backup and restore, with time for a replacement between two stops."""
    with unvisited(options, "slow_restore", 5) as site:
        first, *others = build_with_spares(site)
        site.put(first, "earlier", "value")
        run_step(first, backup_command())
        site.put(first, "later", "value")
        site.starts.clear()
        restore, join = restore_commands()
        code, said = first.run("bash", "-c", restore.replace("/root/backups", f"{first.folder}/backups"))
        require(code == 1 and all(f"{one.name} (" in said for one in others), f"the running nodes are not named: {said}")
        for machine in others:
            run_step(machine, re.search("systemctl .*", said)[0])
            if machine is others[0]:
                site.wait(lambda: any(roles_of(first).get(one.name) not in (None, "spare") for one in others[2:]), "the promotion of a spare")
        printed = re.search("regent join .*", run_step(first, restore))[0]
        require(re.sub(r"\S+…\S+", target_in(printed), join) == printed, f"the manual shows another command than {printed}")
        for machine in others:
            run_step(machine, printed)
        site.starts = dict.fromkeys(site.machines)
        site.wait(lambda: len(roles_of(first)) == len(site.machines) and status_of(first)["highly_available"], "the restored cluster")
        for machine in site.machines:
            site.write(machine)
        require(has_key(site, first, "earlier"), "the data of the backup is missing")
        require(not has_key(site, first, "later") and not any(map(others_of, site.machines)), "the old cluster has survived")
        return site.result()


def restored_beside_the_old(options):
    """An operator restores one node while the old cluster runs. Both report the other."""
    with unvisited(options, "restored_beside_the_old", 4) as site:
        first, second, third, _ = build_with_spares(site)
        save_snapshot(first)
        site.stop(first)
        subprocess.run(["find", f"{data_of(first)}/", "-mindepth", "1", "-delete"], check=True)
        run_step(first, "regent restore backup.db --self-healing --data-dir /var/lib/regent")
        site.switch_on(first)
        site.wait(lambda: all(others_of(one) == {"other_restore"} for one in (first, second, third)), "the reports of both sides")
        require("another restore" in first.run("regent", "status")[1], "the text of the status has no warning")
        require(metric_of(first, 'regent_incidents{kind="other_history"}'), "no alert would fire")
        return "both sides report the other"


SCENARIOS = [forced_once, recovery_told_by_spare, recovery_told_by_former_spares, old_images_return, old_images_run_apart,
             stopped_history_is_recovered, slow_restore, restored_beside_the_old]
