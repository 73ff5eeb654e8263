"""The faults of year.py. Each is a method of Year that causes the fault, and then removes its cause."""
import contextlib
import os
import random
import re
import shutil
import time
from pathlib import Path

from absence import depart, install, meet_namesake, narrow_link
from addresses import add_modem, lan
from any_file import CHANGES, KINDS, await_sound, damage_kind
from back_in_time import copy_disk, frozen, outlast_older_disk, turn_back
from cards import rename_card
from copies import STORE, lose_stores
from damage import TABLES, delete, empty
from half_broken import LARGE, send_single_packets
from lost_logs import lose_segments
from network import NOBODY, ip
from power import disk_of
from regent_test.checks import require
from space import boot_with_full_disk, fill_quota, free_quota, full, write_until_refused
from unvisited import data_of, log_of, status_of
from year_site import NODES

WITH_DATA = ("leader", "voter", "standby")


def sync_folder(path):
    folder = os.open(path, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def remove_durably(folder):
    shutil.rmtree(folder)
    sync_folder(folder.parent)


def take_data_disk(machine):
    data = data_of(machine)
    data.rename(data.with_name("late"))
    data.mkdir()


def mount_data_disk(machine):
    """Exchanges the directories while the server stands still, because a mount would not reach the machine's namespace."""
    data = data_of(machine)
    with frozen(machine.pid()):
        hidden = data.rename(data.with_name("hidden"))
        data.with_name("late").rename(data)
        sync_folder(data.parent)
    return hidden


class Year:
    def __init__(self, site, seed):
        self.site, self.chance, self.watchers = site, random.Random(seed), []
        self.nodes, self.visitor = site.machines[:NODES], site.machines[NODES]
        self.tokens = {issuer: issuer.token("--ttl=24h").partition("/")[2] for issuer in self.nodes[:2]}
        self.visitors = 0
        send_single_packets(site)
        for machine, address in zip(site.machines, lan(*range(1, NODES + 2)), strict=True):
            self.site.move(machine, address)  # also deletes the permanent neighbour entries
        site.configure(self.nodes[0], "ETCD_SELF_HEALING=true\n")

    def choose_node(self, roles=(*WITH_DATA, "spare")):
        """Each role has the same probability."""
        role = self.chance.choice(roles)
        machines = self.site.by_role()[role]
        machine = machines[self.chance.randrange(2) % len(machines)]
        self.site.note(f"  on the {role} {machine.name}")
        return machine

    def another(self, machine):
        return self.chance.choice([one for one in self.nodes if one is not machine])

    def target(self, absent=None):
        issuer = next(one for one in self.tokens if one is not absent)
        return f"{self.site.addresses[issuer]}:2380/{self.tokens[issuer]}"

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

    def long_absence(self):
        """A spare takes over the copy."""
        machine, spares = self.choose_node(WITH_DATA), self.site.by_role()["spare"]
        observer = self.another(machine)
        with self.without_power(machine):
            self.site.wait(lambda: any(self.site.find_row(status_of(observer), one).get("role") in WITH_DATA for one in spares), "a new copy")

    def cut_cable(self):
        machine = self.choose_node()
        self.site.unplug(machine)
        self.pass_time(2, 9)
        self.site.plug_in(machine)

    def slow_link(self):
        with narrow_link(self.choose_node()):
            self.pass_time(5, 12)

    def stutter(self, pid):
        for _ in range(8):
            with frozen(pid):
                time.sleep(self.chance.uniform(0.2, 1.2))
            time.sleep(0.1)

    def slow_processor(self):
        self.stutter(self.choose_node().pid())

    def stuttering_disk(self):
        self.stutter(self.site.file_systems[self.choose_node(WITH_DATA)].pid)

    def serve_beside(self, machine):
        """Another node must take writes while this one is half broken."""
        other = self.another(machine)
        self.site.hold(self.chance.uniform(5, 12), lambda: self.site.put(other, "large", LARGE), "")

    def hung_disk(self):
        machine = self.choose_node(WITH_DATA)
        with frozen(self.site.file_systems[machine].pid):
            self.serve_beside(machine)

    def link_without_large_packets(self):
        machine = self.choose_node()
        ip("link", "set", "to-" + machine.name, "mtu", "1400")
        self.serve_beside(machine)
        ip("link", "set", "to-" + machine.name, "mtu", "1500")

    @contextlib.contextmanager
    def lost_packets(self, sender, receiver):
        ip("neigh", "replace", self.site.addresses[receiver], "lladdr", NOBODY, "dev", "eth0", "nud", "permanent", namespace=sender.name)
        yield
        ip("neigh", "delete", self.site.addresses[receiver], "dev", "eth0", namespace=sender.name)

    def deaf_to_the_leader(self):
        machine = self.choose_node(("voter", "standby", "spare"))
        with self.lost_packets(self.site.with_role("leader"), machine):
            self.serve_beside(machine)

    def broken_link_between_followers(self):
        """A standby takes the vote of one end."""
        leader, ends, _ = self.site.roles()
        names = {end.name for end in ends}

        def is_worked_around():
            seen = status_of(leader)
            return seen.get("highly_available") and not names <= {row["name"] for row in seen["members"] if row["role"] == "voter"}
        with self.lost_packets(*self.chance.sample(ends, 2)):
            self.site.wait(is_worked_around, "high availability beside the broken link")

    def bucket_away(self):
        away = self.site.bucket.rename(self.site.bucket.with_name("away"))
        self.pass_time(4, 12)
        away.rename(self.site.bucket)

    def damage_file(self, surroundings):
        machine, kind, change = self.choose_node(WITH_DATA), self.chance.choice(list(KINDS)), self.chance.choice(CHANGES)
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

    def reinstalled_machine(self):
        """It has only the cluster file, whose list has today's addresses. The issuers of the tokens keep their keys."""
        machine, path = self.chance.choice(self.nodes[2:]), self.site.folder / "today"
        listed = ",".join(self.site.addresses[one] for one in self.nodes[:3])
        path.write_text(re.sub("nodes = .*", f"nodes = {listed}", self.site.cluster_file), encoding="ascii")
        if (row := self.site.row(machine))["name"] != machine.name:  # after a namesake; the new node cannot take that place
            self.site.departed.add(row["id"])
        with self.without_power(machine):
            for folder in data_of(machine).parent.glob("regent*"):
                shutil.rmtree(folder)
                folder.mkdir()
            self.site.configure(machine, f"ETCD_JOIN=@{path}\n")

    def mount_late(self, machines, await_start):
        with self.without_power(*machines):
            for machine in machines:
                take_data_disk(machine)
        await_start()
        hidden = [mount_data_disk(machine) for machine in machines]
        self.site.await_whole()
        for folder in hidden:
            remove_durably(folder)

    def one_disk_late(self):
        """Meanwhile, the node repairs itself onto the root disk. It keeps the older copy for an operator, so the test deletes that."""
        machine = self.choose_node(WITH_DATA)
        older = data_of(machine) / f"member-{self.site.row(machine)['id']:0>16}"
        self.mount_late([machine], self.site.await_whole)
        require(older.exists(), f"{machine.name} has not kept {older}")
        remove_durably(older)

    def watch_members(self, pattern, what):
        """Returns the members, and a function that waits until each of them has logged the pattern from now on."""
        leader, voters, standbys = self.site.roles()
        logged = {machine: len(log_of(machine)) for machine in (leader, *voters, *standbys)}
        return list(logged), lambda: self.site.wait(lambda: all(re.search(pattern, log_of(one)[size:]) for one, size in logged.items()), what)

    def all_disks_late(self):
        self.mount_late(*self.watch_members("waiting for a repair", "nodes that wait for their disks"))

    def cleanup_script(self):
        """It truncates or deletes the log's segments on all running members. A scrub may notice that first, and ask for a repair."""
        members, await_logs = self.watch_members("the log is complete again|restarting: ", "new logs")
        for machine in members:
            lose_segments(data_of(machine), self.chance.choice([empty, delete]))
        await_logs()
        self.site.await_whole()
        self.power_failure()

    def deleted_socket(self):
        socket = Path(self.choose_node().client_socket)
        socket.unlink()
        self.site.wait(socket.exists, "a new socket")

    def older_copy(self):
        machine = self.choose_node()
        copy_disk(machine)
        self.pass_time(1, 6)
        with self.without_power(machine):
            turn_back(machine)

    def older_disk_after_power_failure(self):
        outlast_older_disk(self.site, off_seconds=self.chance.uniform(3, 6), alone_seconds=4)
        self.site.switch_on(*(one for one in self.nodes if one not in self.site.starts))

    def full_disk_at_boot(self):
        machine = self.choose_node(WITH_DATA)
        boot_with_full_disk(self.site, machine, disk_of(machine), seconds=3)

    def all_disks_full(self):
        self.await_watches()  # the leader may compact the history
        with full(*map(disk_of, self.nodes)):
            write_until_refused(self.site, self.nodes[0])

    def quota_reached(self):
        self.await_watches()
        machine = self.choose_node()
        fill_quota(self.site, machine, after_each=self.await_watches)  # near the quota, the leader compacts recent history
        free_quota(self.site, machine)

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

    def draw_addresses(self):
        for machine, address in zip(self.nodes, lan(*self.chance.sample(range(10, 250), NODES)), strict=True):
            self.site.move(machine, address)

    def all_addresses_change(self):
        with self.without_power(*self.nodes):
            self.draw_addresses()

    def renamed_cards(self):
        """As after a change of the hypervisor, the cards also have new addresses. They get their names back while the nodes run."""
        with self.without_power(*self.nodes):
            self.draw_addresses()
            for machine in self.nodes:
                rename_card(machine, "eth0", "ens3")
        self.site.await_whole()
        for machine in self.nodes:
            rename_card(machine, "ens3", "eth0")

    def swapped_addresses(self):
        pair = self.chance.sample(self.nodes, 2)
        with self.without_power(*pair):
            for machine, address in zip(pair, [self.site.addresses[one] for one in reversed(pair)], strict=True):
                self.site.move(machine, address)

    def short_lived_nodes(self):
        for _ in range(4):
            self.visitors += 1
            install(self.site, self.visitor, f"visitor{self.visitors}", self.target(), self.site.settings)
            depart(self.site, self.visitor)

    def namesake(self):
        machine = self.choose_node(WITH_DATA)
        meet_namesake(self.site, machine, self.visitor, self.target(absent=machine), self.site.settings)
        depart(self.site, self.visitor)


EVENTS = [Year.power_failure, Year.power_failure, Year.flickering_power, Year.dead_machine, Year.cut_cable, Year.slow_link, Year.slow_processor,
          Year.damage_while_running, Year.damage_while_running, Year.damage_while_off, Year.damage_while_off, Year.two_damaged_stores,
          Year.wiped_disk, Year.wiped_first_node, Year.older_copy, Year.older_disk_after_power_failure, Year.full_disk_at_boot,
          Year.all_disks_full, Year.quota_reached, Year.boot_with_modem, Year.boot_with_second_address, Year.all_addresses_change,
          Year.swapped_addresses, Year.short_lived_nodes, Year.namesake, Year.long_absence, Year.stuttering_disk, Year.hung_disk,
          Year.link_without_large_packets, Year.deaf_to_the_leader, Year.bucket_away, Year.broken_link_between_followers,
          Year.reinstalled_machine, Year.one_disk_late, Year.all_disks_late, Year.cleanup_script, Year.deleted_socket, Year.renamed_cards]
RESTARTS_OF_ALL = {Year.power_failure, Year.flickering_power, Year.older_disk_after_power_failure, Year.boot_with_modem,
                   Year.boot_with_second_address, Year.all_addresses_change, Year.all_disks_late, Year.cleanup_script, Year.renamed_cards}


def choose_events(seed, count):
    """Every kind occurs once before the next round begins. A restart hides leaks, so the last quarter has those of all nodes first."""
    chance, events = random.Random(seed), []
    while len(events) < count:
        events += chance.sample(EVENTS, len(EVENTS))
    last = count - count // 4
    return events[:last] + sorted(events[last:count], key=lambda event: event not in RESTARTS_OF_ALL)
