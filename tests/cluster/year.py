"""The faults of a year at a site that nobody visits (year_site.py), one after the other, with clients and a kube-apiserver.

After the installation, the test runs no command of an operator. After each event of year_events.py, the cluster must become whole,
enforce the users' rights and bring its archive up to date. out/cluster/regent/year_in_an_hour/notes.log lists the events.
"""
import contextlib
import itertools
import os
import time
from unittest import mock

import porcupine
from absence import retired
from any_file import store_values
from canaries import must_fail
from damage import aside
from history import Operation
from kubernetes import ApiServer, Objects
from load import Load
from power import disk_of
from regent_test import Failed
from regent_test.checks import require, until
from regent_test.clients import text
from regent_test.nodes import Node
from regent_test.ports import free_ports
from space import small_disks
from unvisited import status_of, unvisited
from watches import Watcher, check_events
from year_events import EVENTS, Year, choose_events
from year_resources import check_use, measure_use
from year_site import NODES, PASSWORD, YearSite, as_user, calm_kernel, tls_endpoint

ALL_KEYS = {"key": text("\0"), "range_end": text("\0")}


def live_through(year, events, objects):
    """`events` are numbered. Returns the number of events after which a node had a new ID."""
    site, replaced = year.site, 0
    for number, event in events:
        site.note(f"event {number}: {event.__name__}")
        former = [site.row(one)["id"] for one in year.nodes]
        try:
            event(year)
            site.note("  the cause is gone")
            site.await_whole()
            site.note("  whole")
            site.check_rights()
            site.await_archive()
            objects.await_after(time.monotonic() - objects.pause)
            require(not status_of(year.nodes[0]).get("incidents"), "the cluster reports an incident")
        except Failed as failure:
            raise Failed(f"event {number}, {event.__name__}: {failure}") from None
        replaced += [site.row(one)["id"] for one in year.nodes] != former
    return replaced


def check_watches(year, load):
    last = year.await_watches()
    streams, revisions = {watcher.machine.name: watcher.until(last) for watcher in year.watchers}, range(year.watchers[0].first, last + 1)
    check_events(streams, revisions, load)
    events = streams["n1"]
    for planted, words in [([one for one in events if one[0] != last - 1], "has missed"), ([events[0], *events], "repeats"),
                           ([*events[:-1], (last, "planted", 0)], "other events")]:
        must_fail(lambda planted=planted: check_events(streams | {"n2": planted}, revisions, load), words)
    with mock.patch.object(load, "acknowledged", {"planted"}):
        must_fail(lambda: check_events(streams, revisions, load), "no event for")
    return f"{len(streams)} watches with {len(events)} events each"


def check_history(load):
    verdict = porcupine.check(load.history)
    first, now = next(op for op in load.history if op.kind == "put" and op.revision), time.monotonic()
    must_fail(lambda: porcupine.check([*load.history, Operation("range", first.key, first.value, now, now, 0)]), "is not linearizable")
    return verdict


def check_archive(site, program):
    """A restored node has the users, and all keys with their values, revisions and leases."""
    revision = site.await_archive()
    expected = site.call(site.members[0], "kv/range", revision=revision, **ALL_KEYS)["kvs"]
    with Node(program, site.folder, "restored") as node:
        node.regent("restore", str(site.site_file), f"--revision={revision}", "--self-healing", "--name=restored",
                    f"--initial-advertise-peer-urls=https://127.0.0.1:{node.peer_port}")
        node.start()
        client = node.client()
        client.login = until(lambda: client.post("/v3/auth/authenticate", {"name": "root", "password": PASSWORD}), "a login")["token"]
        found = until(lambda: client.post("/v3/kv/range", ALL_KEYS), "the restored keys")["kvs"]

    def compare(restored):
        different = [pair for pair in itertools.zip_longest(expected, restored) if pair[0] != pair[1]]
        require(not different, f"the archive restores other keys: {str(different[:1])[:500]}")
    compare(found)
    must_fail(lambda: compare(found[:-1]), "other keys")
    return f"{len(found)} keys restored"


def await_deletions(site):
    """No event has left data that may be the only copy of a write, so nothing may remain aside."""
    def remains():
        return {str(folder): [name for _, _, names in os.walk(folder) for name in names] for one in site.members for folder in aside(one)}
    with contextlib.suppress(Failed):
        site.wait(lambda: not remains(), "the deletions")
    require(not remains(), f"replaced data is not deleted: {remains()}")


def year_in_an_hour(options):
    porcupine.build()
    events = choose_events(options.seed, options.events)
    with unvisited(options, "year_in_an_hour", NODES + 1, kind=YearSite) as site, contextlib.ExitStack() as running:
        nodes = site.machines[:NODES]
        running.enter_context(small_disks(map(disk_of, nodes)))
        running.callback(site.switch_off, *site.machines)
        site.install_disks(nodes, options.seed)
        running.enter_context(calm_kernel(site.folder / "pressure"))
        site.install()
        must_fail(lambda: site.check_refusal(nodes[-1], nodes[-1].login, ""), "without the right")
        year = Year(site, options.seed)
        store_values(site)
        first = site.put(nodes[0], "compact_rev_key", "0")  # as kube-apiserver does after five minutes
        flags = site.tls_flags("watcher", "cacert", "cert", "key")
        year.watchers = [running.enter_context(Watcher(machine, first, tls_endpoint(machine), flags)) for machine in nodes]
        server = ApiServer(site.folder, ",".join(map(tls_endpoint, nodes)), free_ports(1)[0])
        server.command += site.tls_flags("kube-apiserver", "etcd-cafile", "etcd-certfile", "etcd-keyfile")
        running.enter_context(server)
        with Load(mock.Mock(members=[as_user(one, site.app_login) for one in nodes]), pause=1.5) as load, Objects(server, pause=3) as objects:
            numbered, quarter = list(enumerate(events, 1)), len(events) // 4
            replaced = live_through(year, numbered[:quarter], objects)
            early = measure_use(year)
            replaced += live_through(year, numbered[quarter:], objects)
            late = measure_use(year)
        watches, verdict = check_watches(year, load), check_history(load)
        site.await_whole()
        require(site.losses > 0 or options.events < len(EVENTS), "no power failure has dropped data")
        result = (f"{len(events)} events of {len(set(events))} kinds, {replaced} with a new ID; {site.losses} disks dropped unsynced data; "
                  f"{len(retired(nodes[0]))} members retired; {site.result()}; {load}; {verdict}; {watches}; {len(objects.acknowledged)} objects kept; "
                  f"{check_archive(site, options.binary)}")
        site.note(result)
        await_deletions(site)
        return f"{result}; {check_use(early, late)}"
