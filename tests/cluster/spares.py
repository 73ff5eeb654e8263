"""Spares serve without data, take over lost copies, and are chosen by their capacity."""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import time
import types
from pathlib import Path

from kubernetes import ApiServer, Objects
from load import Load
from machines import SOCKET, target_in
from regent_test import ROOT
from regent_test.checks import require, until
from regent_test.mounts import tmpfs
from regent_test.nodes import FAST_FLAGS, Node
from unvisited import data_of, status_of, unvisited
from watches import Watcher, check_events

IN_ORDER = ("ready", "settling")


def has_data(folder):
    return any(Path(folder).glob("member*/store-*"))


def changing_roles(options):
    """Without root: a spare serves, replaces a lost copy, gives it up again, refers a newcomer to a member, and is removed."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "changing_roles")
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    with contextlib.ExitStack() as stack:
        first, second, third, spare, *newcomers = nodes = [
            stack.enter_context(Node(options.binary, folder, f"n{number}", FAST_FLAGS)) for number in range(1, 7)]
        first.start()
        first.settle()
        first.regent("set", "standbys=0")
        token = first.token()
        for node in nodes[1:4]:
            node.start(f"--join={token}")
            node.settle()
        until(lambda: spare.roles() == {"n1": "voter", "n2": "voter", "n3": "voter", "n4": "spare"}, "three voters and a spare")
        require(not has_data(spare.data), "the spare has data")
        require("there are enough copies" in spare.regent("status", "n4"), "the status does not explain the choice")
        require("is a spare" in spare.run("recover", "--yes")[1], "a spare does not refuse regent recover")
        token_of_member = third.token()
        with Load(types.SimpleNamespace(members=[first, spare]), pause=0.02) as load:
            load.await_served()
            third.stop()
            until(lambda: first.roles().get("n4") == "voter", "the spare to vote")
            third.start()
            until(lambda: third.roles().get("n3") == "spare" and not has_data(third.data), "the returned member to be a spare")
            require(Path(f"/proc/{third.process.pid}/comm").read_text(encoding="ascii") == "regent\n", "the process has lost its name")
        third.stop(signal.SIGTERM)
        require("belongs to a spare" in subprocess.run([options.binary, "inspect", "store", third.data], capture_output=True, text=True,
                                                       check=False).stderr, "regent inspect does not recognise a spare")
        third.start()
        third.settle()
        with Load(types.SimpleNamespace(members=[third]), pause=0.02) as later:
            token_of_spare = third.token()
            require(f":{third.peer_port}/" not in token_of_spare, "a spare's token does not lead to a member")
            for node, token in zip(newcomers, (token_of_member, token_of_spare), strict=True):
                node.start(f"--join={token}")
                node.settle()
        last = newcomers[-1]
        last.regent("remove", last.name)
        until(lambda: not last.running(), "the removed spare to end")
        require(last.process.returncode == 0 and last.name not in second.roles(), "the spare is not removed in order")
        return f"{load}; after a restart of the spare {later}"


def rows_of(machine):
    """The nodes that respond, by name."""
    seen = status_of(machine)
    return {one["name"]: one for one in seen.get("members", []) + seen.get("spares", []) if one["state"] in IN_ORDER}


def copies_of(machine):
    return {name for name, row in rows_of(machine).items() if row["role"] != "spare" and row["state"] == "ready"}


def join_all(site, machines, target):
    """Like one `regent join` on each machine, a few at a time."""
    for begin in range(0, len(machines), 6):
        joins = [subprocess.Popen(machine.command("regent", "join", target), env=machine.environment(), stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True) for machine in machines[begin:begin + 6]]
        for join in joins:
            said = join.communicate(timeout=120)[0]
            require(join.returncode == 0, f"regent join says: {said}")
    site.starts.update(dict.fromkeys(machines))


def write_pressure(folder, io_percent):
    """Makes a substitute for /proc/pressure."""
    folder.mkdir(exist_ok=True)
    for resource, value in ("cpu", 0), ("memory", 0), ("io", io_percent):
        (folder / resource).write_text(f"some avg10={value}.00 avg60=0.00 avg300=0.00 total=0\n", encoding="ascii")


def show_pressure(machine, percent):
    """All machines share one kernel, so each server gets figures of its own."""
    figures = Path(machine.folder, "pressure")
    is_mounted = figures.exists()
    write_pressure(figures, percent)
    if not is_mounted:
        subprocess.run(["nsenter", f"--target={machine.pid()}", "--mount", "mount", "--bind", figures, "/proc/pressure"], check=True)


def chosen_by_capacity(options):
    """A machine with too little disk space never gets a copy, and one under pressure only as the last one."""
    with unvisited(options, "chosen_by_capacity", 6) as site, contextlib.ExitStack() as mounted:
        first, _, _, small, *equal = site.build(3)
        mounted.enter_context(tmpfs(Path(small.folder, "lib"), "100m"))
        require("as a spare" in small.join(first.token()), "the machine with a small disk has got a copy")
        first.regent("set", "standbys=0")
        join_all(site, equal, first.token())
        # Without pressure, the lower ID would be chosen.
        pressed, calm = sorted(equal, key=lambda machine: int(rows_of(first)[machine.name]["id"], 16))
        show_pressure(pressed, 80)
        show_pressure(calm, 0)
        site.wait(lambda: [rows_of(first)[one.name]["busy"] for one in (pressed, calm)] == [True, False], "the pressure")
        require("too little disk space" in first.regent("status", small.name), "the status does not name the disk")
        require("under pressure" in first.regent("status", pressed.name), "the status does not name the pressure")
        first.regent("set", "standbys=1")
        site.wait(lambda: len(copies_of(first)) == 4, "a standby")
        require(calm.name in copies_of(first), "the machine under pressure is chosen")
        for machine in first, calm:
            first.regent("set", machine.name, "zone=a")
        site.wait(lambda: "busy" in status_of(first)["next_copy"]["blocked_by"], "the reason why no copy moves")
        require("is now 3" in first.regent("set", "standbys="), "the default is not three standbys")
        site.wait(lambda: pressed.name in copies_of(first), "the second standby")
        site.hold(5, lambda: small.name not in {one["name"] for one in status_of(first)["members"]}, "the small disk gets a copy")
        site.write(small)
        return "the calm machine first, the small disk never"


def kill_all_copies(site, entry, load):
    """Returns the longest time until the cluster had its full strength again. Every other machine loses its power, so that no
    connection closes."""
    wanted, longest = len(copies_of(entry)), 0
    for number, name in enumerate(sorted(copies_of(entry))):
        machine, begun = site.network.all[name], time.monotonic()
        if number % 2 == 0:
            site.unplug(machine)
        site.switch_off(machine)

        def is_replaced(name=name):
            copies = copies_of(entry)
            return len(copies) == wanted and name not in copies and status_of(entry).get("highly_available")
        site.wait(is_replaced, f"the replacement of {name}")
        longest = max(longest, time.monotonic() - begun)
        load.await_write_after(time.monotonic())
    return longest


@contextlib.contextmanager
def cluster_with_entry(options, scenario, size, standbys):
    """Yields the site, and a spare that stays one."""
    with unvisited(options, scenario, size) as site:
        first, *others, entry = site.machines
        if size > 20:  # the default timeouts
            for machine in site.machines:
                Path(machine.folder, "default/regent").write_text("", encoding="ascii")
        target = target_in(first.regent("init"))
        site.starts[first] = None
        if standbys is not None:
            first.regent("set", f"standbys={standbys}")
        join_all(site, others, target)
        join_all(site, [entry], target)
        entry.regent("drain")
        wanted = 3 + (3 if standbys is None else standbys)
        site.wait(lambda: len(rows_of(entry)) == size and len(copies_of(entry)) == wanted, "all nodes")
        yield site, entry


def outlive_all_copies(site, entry):
    with Watcher(entry, 2) as watcher:
        with Load(types.SimpleNamespace(members=[entry]), pause=0.05) as load:
            longest = kill_all_copies(site, entry, load)
        revision = site.put(entry, "last", "value")
        site.wait(lambda: watcher.has_reached(revision), "the watch")
        check_events({entry.name: watcher.until(revision)}, range(2, revision + 1), load)
    require(not has_data(data_of(entry)), "the drained spare has data")
    return f"at full strength after at most {longest:.0f} s; {load}; a watch saw all {revision - 1} revisions"


def all_copies_die(options):
    """All four members die, one after the other. The clients of a spare lose no write and no event."""
    with cluster_with_entry(options, "all_copies_die", 9, standbys=1) as (site, entry):
        return outlive_all_copies(site, entry)


def forty_nodes(options):
    """The same with the default settings, 40 nodes, and kube-apiserver on the spare."""
    with cluster_with_entry(options, "forty_nodes", 40, standbys=None) as (site, entry):
        with ApiServer(entry.folder, SOCKET, 6443, entry, site.network.address(entry.name)) as server, Objects(server, 0.1) as objects:
            said = outlive_all_copies(site, entry)
            objects.await_after(time.monotonic())
        lines = entry.regent("status").splitlines()
        require(len(lines) <= 20, f"the status has {len(lines)} lines")
        (site.folder / "status.txt").write_text("\n".join(lines), encoding="utf-8")
        require(len(json.loads(entry.regent("status", "--json"))["spares"]) == 40 - 2 * 6, "the JSON does not list all spares")
        return f"{said}; {len(objects.acknowledged)} objects kept"
