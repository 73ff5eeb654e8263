"""Members that were away for long return by themselves, and never keep a new machine out."""
import contextlib
import os
import re
import shutil
import subprocess
from pathlib import Path

from checked_files import read_checked
from regent_test.checks import require
from unvisited import FAST, data_of, id_of, status_of, unvisited

MEMBERS_MAX = 15
SILENT_SECONDS = 5  # 10 election timeouts


def install(site, machine, name, target, settings=""):
    """Sets the machine up anew, with the token in its settings, and switches it on."""
    machine.set_up()
    shutil.copytree(site.members[0].folder + "/units", machine.folder + "/units", dirs_exist_ok=True)
    Path(machine.folder, "default/regent").write_text(f"{FAST}{settings}ETCD_NAME={name}\nETCD_JOIN={target}\n", encoding="ascii")
    site.switch_on(machine)


def await_in_sync(site, machine):
    """Returns the ID of the member."""
    site.wait(lambda: site.row(machine)["state"] in ("ready", "settling"), f"{machine.name} in sync")
    return site.row(machine)["id"]


def depart(site, machine):
    """Switches the machine off for good. Returns its ID."""
    identifier = await_in_sync(site, machine)
    site.switch_off(machine)
    site.unplug(machine)
    site.departed.add(identifier)
    site.members = [one for one in site.members if one is not machine]
    return identifier


def retired(machine):
    return {one["id"]: one["name"] for one in status_of(machine).get("retired", [])}


@contextlib.contextmanager
def narrow_link(machine):
    """Limits the data that the machine receives to 16 kB/s."""
    subprocess.run(["tc", "qdisc", "add", "dev", "to-" + machine.name, "root", "tbf", "rate", "128kbit", "burst", "4k", "latency", "300ms"], check=True)
    yield
    subprocess.run(["tc", "qdisc", "delete", "dev", "to-" + machine.name, "root"], check=True)


def check_stays_out(site, machine):
    first = site.members[0]
    site.switch_on(machine)
    site.hold(2 * SILENT_SECONDS, lambda: machine.name not in {one["name"] for one in status_of(first)["members"]}, f"{machine.name} has returned")
    site.switch_off(machine)


def all_slots_taken(options):
    """Dead members fill the 15 slots. Each further join retires the one that has been silent for the longest time. A retired
    member returns, unless an operator has ended its admission."""
    with unvisited(options, "all_slots_taken", 7) as site:
        first, *_, visitor = site.build(6)
        first.regent("set", "standbys=12")
        returning, removed, revoked = away = site.roles()[2]
        ids = []
        for machine in away:
            ids.append(depart(site, machine))
            site.await_whole()
        target = first.token()
        for count in range(7, MEMBERS_MAX + len(away) + 1):
            install(site, visitor, f"visitor{count}", target)
            depart(site, visitor)
            expected = {identifier: machine.name for identifier, machine in list(zip(ids, away, strict=True))[:max(0, count - MEMBERS_MAX)]}
            site.wait(lambda expected=expected: retired(first) == expected, f"the retired members {expected}")
        require(len(status_of(first)["members"]) == MEMBERS_MAX, "the cluster is not full")
        site.members.append(returning)
        site.switch_on(returning)
        site.await_whole()
        require(site.row(returning)["name"] == returning.name and id_of(returning) != ids[0], f"it returns as {site.row(returning)}")
        require(ids[0] not in retired(first), "the member that has returned is still listed as retired")
        first.regent("remove", removed.name)
        require(ids[1] not in retired(first) and ids[2] in retired(first), f"after the removal, {retired(first)} are retired")
        check_stays_out(site, removed)
        first.regent("token", "revoke")
        require(not retired(first), f"after the revocation, {retired(first)} are retired")
        check_stays_out(site, revoked)
        site.await_whole()
        return site.result()


def meet_namesake(site, machine, newcomer, target, settings=""):
    """Another machine joins under the name of a member while that member reboots. Returns the name."""
    row, observer = site.row(machine), next(one for one in site.members if one is not machine)
    site.switch_off(machine)
    install(site, newcomer, row["name"], target, settings)
    site.members.append(newcomer)
    site.wait(lambda: retired(observer).get(row["id"]) == row["name"], f"the retirement of {machine.name}")
    site.switch_on(machine)
    site.await_whole()
    require(site.row(newcomer)["name"] == row["name"], f"{machine.name} has taken its name back")
    return row["name"]


def namesake(options):
    """The member returns with a suffix, and keeps it. If a machine takes that name, too, it gets a second one."""
    with unvisited(options, "namesake", 4) as site:
        first, _, third, newcomer = site.build(3)
        meet_namesake(site, third, newcomer, first.token())
        row = site.row(third)
        require(re.fullmatch("n3-[0-9a-f]{6}", row["name"]), f"the member has returned as {row['name']}")
        depart(site, newcomer)
        meet_namesake(site, third, newcomer, first.token())
        row = site.row(third)
        require(re.fullmatch("n3(-[0-9a-f]{6}){2}", row["name"]), f"the member has returned again as {row['name']}")
        depart(site, newcomer)
        site.switch_off(third)
        site.switch_on(third)
        site.await_whole()
        require((site.row(third)["name"], id_of(third)) == (row["name"], row["id"]), f"after a restart, the member is {site.row(third)}")
        return site.result()


def issuer_dies(options):
    """The power of a new node fails before it has any data, and the node that issued its token never returns."""
    with unvisited(options, "issuer_dies", 4) as site:
        first, second, _, newcomer = site.build(3)
        for number in range(10):
            site.put(first, f"large/{number}", os.urandom(500_000))  # five minutes on the narrow link
        with narrow_link(newcomer):
            install(site, newcomer, newcomer.name, first.token())
            site.wait(lambda: len(status_of(second)["members"]) == 4 and read_checked(data_of(newcomer) / "membership-1"), "the join")
            require(newcomer.client(timeout=1).keys("large/", serializable=True) in (None, set()), "the node has data already")
            site.switch_off(newcomer)
        depart(site, first)
        site.members.append(newcomer)
        site.switch_on(newcomer)
        site.await_whole()
        return site.result()


SCENARIOS = [all_slots_taken, namesake, issuer_dies]
