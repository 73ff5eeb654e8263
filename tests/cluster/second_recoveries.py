"""An operator recovers a cluster that has another history already."""
import os
import shutil
import subprocess
import time

from back_in_time import copy_disk, turn_back
from failed_starts import ThinLink
from histories import ELECTION_SECONDS, REMEMBERED_SECONDS, acknowledges, build_with_spares, has_key, others_of, replace_all_voters, voters_of
from regent_test.checks import require
from spares import copies_of, join_all, rows_of
from unvisited import data_of, id_of, status_of, unvisited


def recover(site, *machines):
    """Returns the one on which the command has succeeded."""
    site.wait(lambda: not any(status_of(one).get("quorum", True) for one in machines), "the loss of the quorum")
    return site.wait(lambda: next((one for one in machines if one.run("regent", "recover", "--yes")[0] == 0), None), "the recovery")


def recover_first_with_slow_copy(site, copier):
    """The last machine stays a spare, and sees the new history. `copier` becomes a standby, but does not get the data."""
    first, second, third, *_, spare = site.machines
    spare.regent("drain")
    site.put(first, "large", os.urandom(1_000_000))
    time.sleep(REMEMBERED_SECONDS)
    site.switch_off(first, second, third)
    ThinLink(copier, "128kbit")
    site.switch_on(first)
    recover(site, first)
    if not copier.runs():
        site.switch_on(copier)
    site.wait(lambda: copier.name in {one["name"] for one in status_of(first).get("members", [])}, "a new standby")
    time.sleep(REMEMBERED_SECONDS)


def recovered_node_is_lost(options):
    """The old voters have the only data that is left. A spare holds them back, but not the operator."""
    with unvisited(options, "recovered_node_is_lost", 5) as site:
        first, second, third, copier, _ = build_with_spares(site)
        recover_first_with_slow_copy(site, copier)
        site.switch_off(first, copier)
        site.switch_on(second, third)
        site.wait(lambda: "Only if they are lost for good" in second.run("regent", "status")[1], "the advice")
        chosen = recover(site, second, third)
        require(has_key(site, chosen, "large"), "the data is gone")
        site.wait(lambda: {second.name, third.name} <= copies_of(chosen), "the return of the other voter")
        return "the second recovery works"


def return_to_old_data(options):
    """Both recoveries begin at the same entry, and the spare has seen only the first."""
    with unvisited(options, "return_to_old_data", 4) as site:
        first, second, _, spare = build_with_spares(site)
        former = id_of(second)
        recover_first_with_slow_copy(site, second)
        site.switch_off(first, second, spare)
        subprocess.run(["tc", "qdisc", "delete", "dev", "to-" + second.name, "root"], check=True)
        shutil.rmtree(data_of(second) / "member")
        (data_of(second) / "return").unlink()
        next(data_of(second).glob(f"member-*{former}")).rename(data_of(second) / "member")
        site.switch_on(second)
        recover(site, second)
        site.put(second, "second", "value")
        site.switch_on(spare)
        time.sleep(ELECTION_SECONDS)
        site.put(second, "later", "value")
        require("later" not in others_of(second), "a spare has stopped the recovered cluster")
        return "the second recovery holds"


def recovered_beside_later_history(options):
    """Both sides go on and say so, although no member of one is a member of the other."""
    with unvisited(options, "recovered_beside_later_history", 7) as site:
        old, new, _ = replace_all_voters(site)
        for one in old:  # otherwise, they would join again
            new[0].regent("remove", one.name, "--yes")
        site.switch_on(*old)
        site.wait(lambda: all(others_of(one) == {"later"} for one in old), "the report of the later history")
        require(any("A later history is known to" in one.run("regent", "recover")[1] for one in old), "the command does not warn")
        chosen = recover(site, *old)
        site.wait(lambda: acknowledges(chosen) and "older" in others_of(chosen), "the report of the recovered side")
        site.wait(lambda: any("recovered" in others_of(one) for one in new), "the report of the other side")
        return "both sides report the other"


def recovered_while_still_listed(options):
    """The later history is known only to the recovered nodes themselves, which it still lists as members."""
    with unvisited(options, "recovered_while_still_listed", 7) as site:
        old, new, spare = replace_all_voters(site)
        site.switch_off(spare)
        for one in new:
            site.unplug(one)
        site.switch_on(old[1])
        chosen = recover(site, old[1])
        site.put(chosen, "recovered", "value")
        for one in new:
            site.plug_in(one)
        site.wait(lambda: any("recovered" in others_of(one) for one in new), "the report of the recovered side")
        return f"{chosen.name} is reported"


def join_between_histories(options):
    """The recovered node has issued the first token, too. Still, the command does not claim that the node has joined it."""
    with unvisited(options, "join_between_histories", 3) as site:
        first, second, _ = build_with_spares(site)
        site.unplug(first)
        recover(site, first)
        site.put(first, "recovered", "value")
        site.plug_in(first)
        site.wait(lambda: "recovered" in others_of(second), "the report of the recovery")
        code, said = second.run("regent", "join", first.token())
        require(code != 0 and "--move-data-aside" in said, f"regent join says: {said}")
        return "it names --move-data-aside"


def stopped_while_alone(options):
    """The image of a sole member meets a spare with a later history. The recovery has no member to remove, but still counts."""
    with unvisited(options, "stopped_while_alone", 4) as site:
        first, second, third, spare = site.machines
        site.build(1)
        first.regent("set", "voters=1")
        first.regent("set", "standbys=0")
        join_all(site, [second, third, spare], first.token())
        site.wait(lambda: len(rows_of(first)) == 4, "the spares")
        spare.regent("drain")
        time.sleep(REMEMBERED_SECONDS)
        copy_disk(first)
        first.regent("set", "voters=3")
        site.wait(lambda: len(voters_of(spare)) == 3, "three voters")
        time.sleep(REMEMBERED_SECONDS)
        site.switch_off(first, second, third)
        turn_back(first)
        site.switch_on(first)
        site.wait(lambda: others_of(first) == {"later"} and not status_of(first)["quorum"], "the stop of the old history")
        recover(site, first)
        site.put(spare, "recovered", "value")
        require(site.revision(first) > 1_000_000_000, "the revision has not jumped")
        return "the spare follows"


SCENARIOS = [stopped_while_alone, recovered_node_is_lost, return_to_old_data, recovered_beside_later_history,
             recovered_while_still_listed, join_between_histories]
