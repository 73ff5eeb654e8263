"""Machines with several network cards, or with cards that change their names. Only eth0 leads to the other machines."""
import re
import time
from pathlib import Path

from addresses import await_addresses, lan, listen, move, reboot_with, senders
from machines import target_in
from network import NOBODY, ip
from regent_test.checks import require
from spares import rows_of
from time_limits import allowed
from unvisited import FAST, log_of, status_of, unvisited

DEFAULT_TIMING = "ETCD_ELECTION_TIMEOUT=1000\nETCD_HEARTBEAT_INTERVAL=100\n"


def add_card(machine, card, address):
    """A card whose packets go nowhere."""
    ip("link", "add", "name", card, "up", "type", "veth", "peer", "name", "end-" + card, namespace=machine.name)
    ip("link", "set", "end-" + card, "up", namespace=machine.name)
    ip("addr", "add", address + "/24", "dev", card, namespace=machine.name)


def add_uplink(machine, address):
    """Such a card with the default route. As behind a firewall, a sender gets no error."""
    gateway = address.rpartition(".")[0] + ".254"
    add_card(machine, "up0", address)
    ip("neigh", "add", gateway, "lladdr", NOBODY, "dev", "up0", "nud", "permanent", namespace=machine.name)
    ip("route", "add", "default", "via", gateway, namespace=machine.name)


def add_public_cards(site):
    for number, machine in enumerate(site.machines, 1):
        add_uplink(machine, f"198.18.{number}.1")


def rename_card(machine, old, new):
    ip("link", "set", old, "down", namespace=machine.name)
    ip("link", "set", old, "name", new, "up", namespace=machine.name)


def through(address, target):
    """ADDRESS/TOKEN with another host."""
    return address + target[target.index(":"):]


def finish(site, target):
    """Joins the second and the third machine, and checks that all three publish the addresses of eth0."""
    site.members = site.machines[:3]
    for machine in site.members[1:]:
        machine.join(target)
    site.starts = dict.fromkeys(site.members)
    await_addresses(site, lan(1, 2, 3))


def check_advice(machine, command, said):
    """Every flag that a message names is one of its command. Only the hints at other commands may have their own."""
    accepted = set(re.findall(r"--[a-z-]+", machine.regent(command, "--help")))
    flag = r"(?<![\w/-])--[a-z-]+"  # a join token may contain two hyphens
    named = set(re.findall(flag, re.sub(r"(regent status|kube-apiserver|journalctl) \S+", "", said)))
    require(named <= accepted, f"regent {command} does not accept {named - accepted}, but says: {said}")


def refusal(machine, *words):
    code, said = machine.run("regent", *words)
    require(code == 1, f"regent {words[0]} exits with {code}: {said}")
    check_advice(machine, words[0], said)
    return said


def vagrant_cards(options):
    """The printed command works, although every machine has the same address on its default route."""
    with unvisited(options, "vagrant_cards", 3) as site:
        for machine in site.machines:
            add_uplink(machine, "10.0.2.15")
            add_card(machine, "docker0", "172.17.0.1")
        said = site.machines[0].regent("init")
        require("running on n1 (10.77.0.1)" in said and "172.17.0.1" not in said, f"regent init says: {said}")
        finish(site, target_in(said))
        return site.result()


def same_nat_address(options):
    """Nothing tells this NAT card from a real one. A spare reports its other address, and replaces a voter."""
    with unvisited(options, "same_nat_address", 4) as site:
        first, second, third, spare = site.machines
        for machine in site.machines:
            add_uplink(machine, "192.168.127.2")
        said = first.regent("init")
        require("10.77.0.1 (eth0)" in said and "--address=eth0" in said, f"regent init shows no alternative: {said}")
        check_advice(first, "init", said)
        require("is an address of this machine" in refusal(second, "join", target_in(said)), "regent join does not name the cause")
        finish(site, through("10.77.0.1", target_in(said)))
        require("--address" not in first.regent("init"), "regent init doubts an address that members have reached")
        first.regent("set", "standbys=0")
        spare.join(first.token())
        require(rows_of(first)["n4"]["peer_urls"] == ["https://10.77.0.4:2380"], f"the spare reports {rows_of(first)['n4']}")
        site.starts[spare] = None
        site.switch_off(third)
        site.wait(lambda: rows_of(first).get("n4", {}).get("role") == "voter" and status_of(first)["highly_available"], "the vote of the spare")
        return site.result()


def firewalled_default_route(options):
    """The second machine is registered with its public address at first, so that no data reaches it."""
    with unvisited(options, "firewalled_default_route", 3) as site:
        first, second, _ = site.machines
        add_public_cards(site)
        target = through("10.77.0.1", target_in(first.regent("init")))
        settings = Path(second.folder, "default/regent")
        settings.write_text(FAST + "ETCD_INITIAL_ADVERTISE_PEER_URLS=https://198.18.2.1:2380\n", encoding="ascii")
        require("Check the firewalls" in refusal(second, "join", target), "regent join gives no advice")
        require("ETCD_INITIAL_ADVERTISE_PEER_URLS" in refusal(second, "join", target, "--address=eth0"), "--address is ignored")
        settings.write_text(re.sub(r"ETCD_INITIAL_ADVERTISE.*\n", "", settings.read_text(encoding="ascii")), encoding="ascii")
        second.start()
        site.write(second)
        finish(site, target)
        reboot_with(site, lan(1, 2, 3))
        await_addresses(site, lan(1, 2, 3))
        return site.result()


def chosen_addresses(options):
    """--address with a card and with an address, without a default route. Neither keeps a node from following a change."""
    with unvisited(options, "chosen_addresses", 3) as site:
        first, second, third = site.members = site.machines
        for number, machine in enumerate(site.machines, 1):
            add_card(machine, "backup0", f"10.1.{number}.1")
        ip("addr", "add", "10.77.0.102/24", "dev", "eth0", namespace=second.name)
        for flags, cause in ([], "several addresses"), (["--address=eth7"], "neither"), (["--address=10.77.0.9"], "not an address"):
            said = refusal(first, "init", *flags)
            require(cause in said and "10.77.0.1 (eth0)" in said, f"regent init {flags} says: {said}")
        require(not first.runs() and Path(first.folder, "default/regent").read_text(encoding="ascii") == FAST, "a refusal has changed the machine")
        target = target_in(first.regent("init", "--address=eth0"))
        second.regent("join", target, "--address=10.77.0.102")
        third.join(target)
        site.starts = dict.fromkeys(site.members)
        await_addresses(site, lan(1, 102, 3))
        second.regent("join", target, "--address=eth0")
        await_addresses(site, lan(1, 2, 3))
        second.regent("join", target, "--address=10.77.0.102")
        reboot_with(site, lan(11, 12, 13))
        await_addresses(site, lan(11, 12, 13))
        ip("addr", "add", "10.77.0.102/24", "dev", "eth0", namespace=second.name)
        await_addresses(site, lan(11, 102, 13))
        return site.result()


def ipv6_beside_nat(options):
    """The machines share only an IPv6 network, which the default route does not use."""
    with unvisited(options, "ipv6_beside_nat", 2) as site:
        first, second = site.members = site.machines
        for number, machine in enumerate(site.machines, 1):
            move(machine, "")
            ip("addr", "add", f"fd77::{number}/64", "dev", "eth0", "nodad", namespace=machine.name)
            add_uplink(machine, "10.0.2.15")
        said = first.regent("init")
        require("fd77::1 (eth0)" in said, f"regent init shows no alternative: {said}")
        second.join(through("[fd77::1]", target_in(said)))
        site.starts = dict.fromkeys(site.members)
        await_addresses(site, ["[fd77::1]", "[fd77::2]"])
        return site.result()


def ipv6_without_router(options):
    """The printed command works. Docker's IPv4 address does not count, and with two IPv6 networks, the operator must choose."""
    with unvisited(options, "ipv6_without_router", 3) as site:
        first, second, other = site.machines
        for number, machine in enumerate(site.machines, 1):
            move(machine, "")
            ip("addr", "add", f"fd77::{number}/64", "dev", "eth0", "nodad", namespace=machine.name)
            add_card(machine, "docker0", "172.17.0.1")
        target = target_in(first.regent("init"))
        require(target.startswith("[fd77::1]:"), f"the join command has the address {target.partition('/')[0]}")
        second.join(target)
        site.members = [first, second]
        site.starts = dict.fromkeys(site.members)
        await_addresses(site, ["[fd77::1]", "[fd77::2]"])
        add_card(other, "wg0", "fd78::3")
        require("fd77::3 (eth0), fd78::3 (wg0)" in (said := refusal(other, "init")), f"regent init says: {said}")
        return site.result()


def renamed_cards(options):
    """All nodes boot with new addresses on cards with new names. The second time, another card has taken the old name."""
    with unvisited(options, "renamed_cards", 3) as site, listen() as listener:
        site.build()
        for name, other, addresses in ("ens3", "", lan(11, 12, 13)), ("ens4", "ens3", lan(21, 22, 23)):
            site.switch_off(*site.members)
            for number, (machine, address) in enumerate(zip(site.members, addresses, strict=True)):
                rename_card(machine, other or "eth0", "eth0")
                move(machine, address)
                rename_card(machine, "eth0", name)
                if other:
                    add_card(machine, other, f"10.1.{number}.1")
            site.switch_on(*site.members)
            await_addresses(site, addresses)
            require(senders(listener) & set(addresses), "the nodes have met without an announcement")
        return site.result()


def check_one_reconnection(machine, log):
    news = re.findall(r'"(established|lost) [^"]* peer","remote-peer-id":"(\w+)"', log)
    require(news, f"{machine.name} has not reconnected")
    require("keeps breaking" not in log, f"{machine.name} takes two changes of addresses for a broken link")
    for peer in {peer for _, peer in news}:
        events = " ".join(event for event, other in news if other == peer)
        require("established lost" not in events, f"{machine.name} has lost a connection to {peer} after its reconnection: {events}")


def running_voter_moves(options):
    """First a follower, then the leader. No connection is lost after the first new one."""
    with unvisited(options, "running_voter_moves", 3, DEFAULT_TIMING) as site:
        site.build()
        addresses, times = lan(1, 2, 3), []
        for role in "voter", "leader":
            mover = site.with_role(role)
            observer = next(one for one in site.members if one is not mover)
            place = site.members.index(mover)
            addresses[place] = f"10.77.0.{11 + len(times)}"
            logged = {one: len(log_of(one)) for one in site.members}
            begun = lacking = time.monotonic()
            move(mover, addresses[place])
            while time.monotonic() < begun + 15:  # longer than a dead connection can go unnoticed
                lacking = lacking if status_of(observer).get("highly_available") else time.monotonic()
                time.sleep(0.1)
            await_addresses(site, addresses)
            times.append(lacking - begun)
            site.note(f"{mover.name} moved; highly available after {times[-1]:.1f} s")
            require(times[-1] < allowed(10), f"highly available {times[-1]:.1f} s after the move of the {role}")
            for machine in site.members:
                check_one_reconnection(machine, log_of(machine)[logged[machine]:])
        return f"highly available after {times[0]:.1f} s for a follower, and {times[1]:.1f} s for the leader"


SCENARIOS = [vagrant_cards, same_nat_address, firewalled_default_route, chosen_addresses, ipv6_beside_nat, ipv6_without_router,
             renamed_cards, running_voter_moves]
