"""Nodes stay in contact when their addresses and routes change."""
import socket
import time

from network import ip
from regent_test.checks import require
from unvisited import unvisited


def move(machine, address):
    for kind in ("addr", "neigh"):
        ip(kind, "flush", "dev", "eth0", *(["nud", "all"] if kind == "neigh" else []), namespace=machine.name)
    if address:
        ip("addr", "add", address + "/24", "dev", "eth0", namespace=machine.name)


def add_modem(machine):
    """An interface that leads to no other member. Its other end is in the namespace of the test."""
    end = "modem-" + machine.name
    ip("link", "add", "name", end, "type", "veth", "peer", "name", "wwan0", "netns", machine.name)
    ip("link", "set", end, "up")
    ip("addr", "add", f"100.64.{machine.name[1:]}.1/24", "dev", end)
    ip("link", "set", "wwan0", "up", namespace=machine.name)
    ip("addr", "add", f"100.64.{machine.name[1:]}.2/24", "dev", "wwan0", namespace=machine.name)
    ip("route", "add", "default", "dev", "wwan0", namespace=machine.name)


def lan(*numbers):
    return [f"10.77.0.{number}" for number in numbers]


def await_addresses(site, addresses):
    site.await_whole()
    site.wait(lambda: [site.row(one)["peer_urls"] for one in site.members] == [[f"https://{host}:2380"] for host in addresses], addresses)
    require(site.members[0].token().startswith(addresses[0] + ":2380/"), "regent token prints another address")


def reboot_with(site, addresses):
    site.switch_off(*site.members)
    for machine, address in zip(site.members, addresses, strict=True):
        move(machine, address)
    site.switch_on(*site.members)


def listen():
    listener = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    listener.bind(("", 2380))
    listener.setblocking(False)
    return listener


def senders(listener):
    heard = set()
    while True:
        try:
            heard.add(listener.recvfrom(1000)[1][0])
        except BlockingIOError:
            return heard


def network_at_boot(options):
    """The default route leads through a modem, also while n3 joins; then there is none; then the LAN comes late."""
    with unvisited(options, "network_at_boot", 3) as site:
        add_modem(site.machines[2])
        first, second, _ = site.build()
        await_addresses(site, lan(1, 2, 3))
        add_modem(first)
        add_modem(second)
        reboot_with(site, lan(1, 2, 3))
        await_addresses(site, lan(1, 2, 3))
        for machine in site.members:
            ip("route", "del", "default", namespace=machine.name)
        reboot_with(site, lan(1, 2, 3))
        await_addresses(site, lan(1, 2, 3))
        reboot_with(site, ["", "", ""])
        site.wait(lambda: all(one.status() for one in site.members), "the starts")
        for machine, address in zip(site.members, lan(1, 2, 3), strict=True):
            move(machine, address)
        await_addresses(site, lan(1, 2, 3))
        return site.result()


def all_addresses_change(options):
    """During a power failure, and then while the nodes run."""
    with unvisited(options, "all_addresses_change", 4) as site, listen() as listener:
        first, *_ = site.build()
        add_modem(first)
        for junk in (b"", b"REGENT HERE 1\n", bytes(1400)):
            listener.sendto(junk, ("10.77.0.1", 2380))
        require(not senders(listener), "nodes with a leader announce themselves")
        reboot_with(site, lan(11, 12, 13, 14))
        await_addresses(site, lan(11, 12, 13, 14))
        heard = senders(listener)
        require(heard and heard <= set(lan(11, 12, 13, 14)), f"announcements came from {heard}")
        for machine, address in zip(site.members, lan(21, 22, 23, 24), strict=True):
            move(machine, address)
        site.wait(lambda: not site.is_whole(), "the loss of the connections")
        await_addresses(site, lan(21, 22, 23, 24))
        return site.result()


def spare_after_all_addresses_changed(options):
    """It boots when the members have a leader again. Their announcements end when it is back."""
    with unvisited(options, "spare_after_all_addresses_changed", 4) as site, listen() as listener:
        first, *_, spare = site.build(3)
        first.regent("set", "standbys=0")
        spare.join(first.token())
        site.switch_off(spare)
        reboot_with(site, lan(11, 12, 13))
        await_addresses(site, lan(11, 12, 13))
        move(spare, "10.77.0.1")
        site.switch_on(spare)
        site.write(spare)

        def stays_quiet():
            time.sleep(7)
            return not senders(listener)
        site.wait(stays_quiet, "the end of the announcements")
        return site.result()


def swapped_addresses(options):
    """Afterwards, the two nodes that have swapped are a quorum without the third one."""
    with unvisited(options, "swapped_addresses", 3) as site:
        first, _, third = site.build()
        reboot_with(site, lan(2, 1, 3))
        await_addresses(site, lan(2, 1, 3))
        reboot_with(site, lan(2, 3, 1))
        site.switch_off(third)
        site.wait(lambda: (first.status() or {}).get("quorum"), "a quorum of two")
        site.write(first)
        site.switch_on(third)
        await_addresses(site, lan(2, 3, 1))
        return site.result()


def only_voter_moves(options):
    """The voter still has a leader, itself, so the standby must find it."""
    with unvisited(options, "only_voter_moves", 2) as site:
        for machine, address in zip(site.build(), lan(11, 12), strict=True):
            move(machine, address)
        site.wait(lambda: not site.is_whole(), "the loss of the connections")
        await_addresses(site, lan(11, 12))
        return site.result()


def without_announcements(options):
    """One old address is enough. The nodes also listen on IPv6."""
    with unvisited(options, "without_announcements", 3, "ETCD_LOCAL_ANNOUNCEMENTS=false\n") as site, listen() as listener:
        first, *_ = site.build()
        reboot_with(site, lan(11, 12, 13))
        time.sleep(9)
        require(not senders(listener), "the nodes announce themselves")
        move(first, "10.77.0.1")
        await_addresses(site, lan(1, 12, 13))
        require(first.run("bash", "-c", "</dev/tcp/::1/2380")[0] == 0, "the peer port is closed for IPv6")
        return site.result()


SCENARIOS = [network_at_boot, all_addresses_change, spare_after_all_addresses_changed, swapped_addresses, only_voter_moves, without_announcements]
