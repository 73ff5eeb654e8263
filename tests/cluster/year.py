"""The faults of a year at a site that nobody visits, one after the other, with clients and a kube-apiserver.

After the installation, the test runs no command of an operator. Each event is a method of Year that causes a fault and
removes its cause; then the cluster must become whole. out/cluster/regent/year_in_an_hour/notes.log lists the events.
"""
import contextlib
import os
import random
import shutil
import signal
import time
from pathlib import Path
from unittest import mock

import porcupine
from absence import depart, install, meet_namesake, narrow_link, retired
from addresses import add_modem, lan, move
from any_file import CHANGES, KINDS, await_sound, damage_kind, store_values
from back_in_time import copy_disk, outlast_older_disk, turn_back
from canaries import must_fail
from copies import STORE, lose_stores
from damage import TABLES, aside, delete
from history import Operation
from kubernetes import ApiServer, Objects
from load import Load
from network import ip
from power import PoweredSite, disk_of
from regent_test import Failed
from regent_test.ports import free_ports
from space import KUBERNETES_KEY, boot_with_full_disk, full, small_disks, write_until_refused
from unvisited import FAST, data_of, id_of, require, status_of, unvisited
from watches import Watcher, check_events

SETTINGS = "ETCD_QUOTA_BACKEND_BYTES=16000000\nETCD_SCRUB_INTERVAL=3s\n"
NODES = 5


class Year:
    def __init__(self, site, seed):
        self.site, self.chance, self.watchers = site, random.Random(seed), []
        self.nodes, self.spare = site.machines[:NODES], site.machines[NODES]
        self.tokens = {issuer: issuer.token("--ttl=24h").partition("/")[2] for issuer in self.nodes[:2]}
        self.addresses, self.visitors = {}, 0
        for machine, address in zip(site.machines, lan(*range(1, NODES + 2)), strict=True):
            self.move(machine, address)  # also deletes the permanent neighbour entries
        Path(self.nodes[0].folder, "default/regent").write_text(FAST + SETTINGS + "ETCD_SELF_HEALING=true\n", encoding="ascii")

    def choose_node(self):
        """The leader, another voter or a standby, with the same probability."""
        leader, voters, standbys = self.site.roles()
        role, machines = self.chance.choice([("leader", [leader]), ("voter", voters), ("standby", standbys)])
        machine = machines[self.chance.randrange(2) % len(machines)]
        self.site.note(f"  on the {role} {machine.name}")
        return machine

    def move(self, machine, address):
        self.addresses[machine] = address
        move(machine, address)

    def target(self, absent=None):
        issuer = next(one for one in self.tokens if one is not absent)
        return f"{self.addresses[issuer]}:2380/{self.tokens[issuer]}"

    def pass_time(self, seconds_min, seconds_max):
        self.site.hold(self.chance.uniform(seconds_min, seconds_max), lambda: True, "")

    @contextlib.contextmanager
    def without_power(self, *machines):
        self.site.switch_off(*machines)
        yield
        self.site.switch_on(*machines)

    def await_watches(self):
        """Returns the revision that all watches have reached."""
        revision = self.site.revision(self.nodes[0])
        self.site.wait(lambda: all(watcher.has_reached(revision) for watcher in self.watchers), "the watches")
        return revision

    def power_failure(self):
        """The machines boot in any order."""
        self.site.switch_off(*self.nodes)
        for machine in self.chance.sample(self.nodes, NODES):
            self.site.switch_on(machine)
            self.pass_time(0, 1)

    def flickering_power(self):
        """The power fails again while the machines boot."""
        machines = self.chance.sample(self.nodes, self.chance.randint(2, NODES))
        for _ in range(3):
            self.site.switch_off(*machines)
            self.site.switch_on(*machines)
            time.sleep(self.chance.uniform(0.2, 1.5))

    def dead_machine(self):
        with self.without_power(self.choose_node()):
            self.pass_time(1, 9)

    def cut_cable(self):
        machine = self.choose_node()
        self.site.unplug(machine)
        self.pass_time(2, 9)
        self.site.plug_in(machine)

    def slow_link(self):
        with narrow_link(self.choose_node()):
            self.pass_time(5, 12)

    def slow_processor(self):
        pid = self.choose_node().pid()
        for _ in range(8):
            os.kill(pid, signal.SIGSTOP)
            time.sleep(self.chance.uniform(0.2, 1.2))
            os.kill(pid, signal.SIGCONT)
            time.sleep(0.1)

    def damage_file(self, surroundings):
        machine, kind, change = self.choose_node(), self.chance.choice(list(KINDS)), self.chance.choice(CHANGES)
        self.site.note(f"  {change.__name__}: {kind}")
        self.site.flush(machine)
        with surroundings(machine):
            damage_kind(machine, kind, change)
        await_sound(self.site, machine)

    def damage_while_running(self):
        self.damage_file(contextlib.nullcontext)

    def damage_while_off(self):
        self.damage_file(self.without_power)

    def two_damaged_stores(self):
        leader, voters, _ = self.site.roles()
        lose_stores(self.site, self.chance.sample([leader, *voters], 2), *self.chance.choice([(TABLES, delete), (STORE, shutil.rmtree)]))

    def wipe(self, machine):
        with self.without_power(machine):
            shutil.rmtree(data_of(machine))

    def wiped_disk(self):
        self.wipe(self.choose_node())

    def wiped_first_node(self):
        self.wipe(self.nodes[0])

    def older_copy(self):
        machine = self.choose_node()
        copy_disk(machine)
        self.pass_time(1, 6)
        with self.without_power(machine):
            turn_back(machine)

    def older_disk_after_power_failure(self):
        outlast_older_disk(self.site, off_seconds=self.chance.uniform(3, 6), alone_seconds=4)

    def full_disk_at_boot(self):
        machine = self.choose_node()
        boot_with_full_disk(self.site, machine, disk_of(machine), seconds=3)

    def all_disks_full(self):
        self.await_watches()  # the leader may compact the history
        with full(*map(disk_of, self.nodes)):
            write_until_refused(self.site, self.nodes[0])

    def quota_reached(self):
        self.await_watches()
        write_until_refused(self.site, self.choose_node())

    def boot_with_modem(self):
        with self.without_power(*self.nodes):
            for machine in self.nodes:
                add_modem(machine)
        self.site.await_whole()
        for machine in self.nodes:
            ip("link", "delete", "modem-" + machine.name)

    def boot_with_second_address(self):
        """Without a default route."""
        with self.without_power(*self.nodes):
            for number, machine in enumerate(self.nodes):
                ip("link", "add", "name", "cni0", "up", "type", "veth", "peer", "name", "pod0", namespace=machine.name)
                ip("link", "set", "pod0", "up", namespace=machine.name)
                ip("addr", "add", f"10.244.{number}.1/24", "dev", "cni0", namespace=machine.name)
        self.site.await_whole()
        for machine in self.nodes:
            ip("link", "delete", "cni0", namespace=machine.name)

    def all_addresses_change(self):
        with self.without_power(*self.nodes):
            for machine, address in zip(self.nodes, lan(*self.chance.sample(range(10, 250), NODES)), strict=True):
                self.move(machine, address)

    def swapped_addresses(self):
        pair = self.chance.sample(self.nodes, 2)
        with self.without_power(*pair):
            for machine, address in zip(pair, [self.addresses[one] for one in reversed(pair)], strict=True):
                self.move(machine, address)

    def short_lived_members(self):
        """Over the year, they fill all slots."""
        for _ in range(4):
            self.visitors += 1
            install(self.site, self.spare, f"visitor{self.visitors}", self.target(), SETTINGS)
            depart(self.site, self.spare)

    def namesake(self):
        machine = self.choose_node()
        meet_namesake(self.site, machine, self.spare, self.target(absent=machine), SETTINGS)
        depart(self.site, self.spare)


EVENTS = [Year.power_failure, Year.power_failure, Year.flickering_power, Year.dead_machine, Year.cut_cable, Year.slow_link, Year.slow_processor,
          Year.damage_while_running, Year.damage_while_running, Year.damage_while_off, Year.damage_while_off, Year.two_damaged_stores,
          Year.wiped_disk, Year.wiped_first_node, Year.older_copy, Year.older_disk_after_power_failure, Year.full_disk_at_boot,
          Year.all_disks_full, Year.quota_reached, Year.boot_with_modem, Year.boot_with_second_address, Year.all_addresses_change,
          Year.swapped_addresses, Year.short_lived_members, Year.namesake]


def choose_events(seed, count):
    """Every kind occurs once before the next round begins."""
    chance, events = random.Random(seed), []
    while len(events) < count:
        events += chance.sample(EVENTS, len(EVENTS))
    return events[:count]


def live_through(year, events, objects):
    """Returns the number of events after which a node had a new ID."""
    site, replaced = year.site, 0
    for number, event in enumerate(events, 1):
        site.note(f"event {number}: {event.__name__}")
        former = list(map(id_of, year.nodes))
        try:
            event(year)
            site.note("  the cause is gone")
            site.await_whole()
            site.note("  whole")
            objects.await_after(time.monotonic() - objects.pause)
            require(not status_of(year.nodes[0]).get("incidents"), "the cluster reports an incident")
        except Failed as failure:
            raise Failed(f"event {number}, {event.__name__}: {failure}") from None
        replaced += list(map(id_of, year.nodes)) != former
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
    with unvisited(options, "year_in_an_hour", NODES + 1, SETTINGS, PoweredSite) as site, contextlib.ExitStack() as running:
        nodes = site.machines[:NODES]
        running.enter_context(small_disks(map(disk_of, nodes)))
        running.callback(site.switch_off, *site.machines)
        site.install_disks(nodes, options.seed)
        site.build(NODES)
        year = Year(site, options.seed)
        store_values(site)
        first = site.put(nodes[0], KUBERNETES_KEY, "0")  # as kube-apiserver does after five minutes
        year.watchers = [running.enter_context(Watcher(machine, first)) for machine in nodes]
        endpoints = ",".join("unix://" + machine.client_socket for machine in nodes)
        server = running.enter_context(ApiServer(site.folder, endpoints, free_ports(1)[0]))
        with Load(mock.Mock(members=nodes), pause=1) as load, Objects(server, pause=3) as objects:
            replaced = live_through(year, events, objects)
        watches, verdict = check_watches(year, load), check_history(load)
        site.await_whole()
        require(site.losses > 0 or options.events < len(EVENTS), "no power failure has dropped data")
        result = (f"{len(events)} events of {len(set(events))} kinds, {replaced} with a new ID; {site.losses} disks dropped unsynced data; "
                  f"{len(retired(nodes[0]))} members retired; {site.result()}; {load}; {verdict}; {watches}; {len(objects.acknowledged)} objects kept")
        site.note(result)
        await_deletions(site)
        return result
