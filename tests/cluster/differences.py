"""A member whose data differs from the majority's, although all its checksums are right."""
import os
import subprocess

from back_in_time import confirm_incident
from corruption import CHANGED, KEY, VALUE
from regent_test import ROOT
from regent_test.checks import require
from unvisited import alarms_of, data_of, id_of, status_of, unvisited


def change_value(site, machine):
    """Returns the ID of the member."""
    former = site.row(machine)["id"]
    site.stop(machine)
    subprocess.run([os.path.join(ROOT, "build/release/tests/corrupt/change_value"), data_of(machine), KEY, CHANGED], check=True)
    site.switch_on(machine)
    return former


def await_replacement(site, machine, former):
    site.wait(lambda: id_of(machine) not in (None, former), f"the replacement of {machine.name}")
    site.await_whole()
    require(machine.client().get(KEY)[0] == VALUE, f"{machine.name} still has the changed value")


def different_member(options):
    """It is replaced. If another member differs before an operator has confirmed the first one, CORRUPT stops the writes."""
    with unvisited(options, "different_member", 3, "ETCD_CORRUPT_CHECK_TIME=2s\n") as site:
        first, second, third = site.build()
        site.put(first, KEY, VALUE)
        site.await_whole()
        former = change_value(site, third)
        await_replacement(site, third, former)
        confirm_incident(site, "difference", third, former)
        await_replacement(site, first, change_value(site, first))
        former = change_value(site, second)
        site.wait(lambda: alarms_of(first) == ["CORRUPT"], "the alarm")
        client = first.client()
        require(client.put(KEY, VALUE) is None and "corrupt cluster" in client.error, f"a put ends with: {client.error or 'success'}")
        require(id_of(second) == former and len(status_of(first)["incidents"]) == 1, "the second member was replaced, too")
        return site.result()


SCENARIOS = [different_member]
