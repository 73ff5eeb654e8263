"""A rolling upgrade in each phase of a live move (storage/cluster/move_state.h). The new program then ends the move."""
import contextlib
import functools
import itertools
import json
import os
import threading

from canaries import must_fail
from from_kine import NO_FENCE
from kine_server import Kine, change
from regent_test import processes, threads
from regent_test.checks import refused, require, succeeded, until
from regent_test.clients import plain, text
from regent_test.clusters import leader_of
from regent_test.releases import last_release
from rolling import await_synced, in_turn, replace_program
from sides import QUIET, Etcd, Regent, Site
from unvisited import page_of
from valve import Valve

BALLAST_KEYS, BALLAST_BYTES = 40, 50_000
NO_COPY_BYTES = BALLAST_KEYS * BALLAST_BYTES // 4


class Writers:
    """A client on each node creates keys with the transaction of kube-apiserver, which kine accepts, too."""

    def __init__(self, nodes):
        self.nodes, self.stopping = nodes, threading.Event()
        self.acknowledged = {node: {} for node in nodes}  # the revision of each key

    def writing(self):
        return threads.beside([functools.partial(self.write, node) for node in self.nodes], self.stopping)

    def write(self, node):
        with contextlib.closing(node.client(timeout=8)) as client:
            for key in itertools.takewhile(lambda _: not self.stopping.wait(0.05), (f"/k/{node.name}/{n}" for n in itertools.count())):
                if answer := client.post("/v3/kv/txn", change(key, 0, "")):
                    require(answer.get("succeeded"), f"{key} was created twice")
                    self.acknowledged[node][key] = int(answer["header"]["revision"])

    def await_each(self):
        for node, keys in self.acknowledged.items():
            goal = len(keys) + 5
            until(lambda keys=keys, goal=goal: len(keys) >= goal, f"writes through {node.name}")

    def require_kept_by(self, server):
        """Each key has the revision that its client was told. So two sides cannot both have acknowledged a revision."""
        expected = {key: revision for keys in self.acknowledged.values() for key, revision in keys.copy().items()}
        found = {plain(kv["key"]): kv["mod_revision"] for kv in server.ask("get", "/k/", "--prefix").get("kvs", [])}
        require(not (lost := expected.items() - found.items()), f"{server.name} lacks acknowledged writes: {sorted(lost)[:5]}")
        return len(expected)


def phase_on(node):
    """Unlike regent move status, it does not wait for a switch that runs on this node. The path of the socket may be too long for
    an address."""
    folder = os.open(node.data, os.O_PATH)
    try:
        page = page_of(f"/proc/self/fd/{folder}/control.sock", "/status?format=json")
    finally:
        os.close(folder)
    return page and json.loads(page)["move"]["phase"]


class Move:
    """Three members and a spare with the previous release, and a source that they reach through a valve."""

    def __init__(self, site, kind):
        self.site, self.is_kine, self.new_program = site, kind is Kine, site.program
        site.program = last_release()
        self.source, self.regent = kind(site), Regent(site, 4, healing=True)
        self.valve, self.writers = site.enter_context(Valve(self.source.urls)), Writers(self.regent.members)
        self.switch_flags = [NO_FENCE] * self.is_kine
        self.add_ballast("/old/")
        if self.is_kine:
            self.source.fill("/first/", 300, 10)  # regent move start reads the first keys, and must get through the valve

    def add_ballast(self, prefix):
        if self.is_kine:
            self.source.fill(prefix, BALLAST_KEYS, BALLAST_BYTES)
            return
        for number in range(BALLAST_KEYS):
            self.source.first.put(f"{prefix}{number}", os.urandom(BALLAST_BYTES))

    def begin(self, *words):
        """Starts a command of the move without waiting for it."""
        node = self.regent.last
        command = processes.start([node.program, "move", *words, f"--data-dir={node.data}"], self.site.folder / "commands.log")
        self.site.callback(processes.kill, command)
        return command

    def follow(self):
        self.regent.follow(self.valve)
        self.site.enter_context(self.writers.writing())
        self.writers.await_each()

    def upgrade_in(self, phase, check):
        """Calls `check` after each node."""
        self.regent.await_phase(phase)
        for node in in_turn(self.regent.members, self.new_program, self.site.random):
            replace_program(node, self.new_program)
            await_synced(node)
            require((found := self.regent.evidence()["phase"]) == phase, f"after the upgrade of {node.name}, the phase is {found}")
            check()

    def require_forwarding(self):
        self.writers.await_each()
        self.writers.require_kept_by(self.source.first)

    def require_serving(self):
        revision = self.source.first.revision()
        self.writers.await_each()
        require(self.source.first.revision() == revision, "writes still reach the source")
        self.require_fence()

    def require_fence(self):
        if not self.is_kine:
            self.source.require_fence()

    def switch_and_finish(self):
        self.regent.await_phase("following")
        self.require_forwarding()
        self.regent.switch(*self.switch_flags)
        return self.finish()

    def finish(self):
        self.writers.await_each()  # all calls from before the switch have ended
        self.require_serving()
        seen = self.regent.evidence()
        require(not seen["difference"] and not seen["different_reads"], f"the evidence is {seen}")
        succeeded(self.regent.move("finish"))
        ballast = self.source.first.ask("get", "/old/", "--prefix")["kvs"]
        self.source.kill()
        self.writers.await_each()
        for node in self.regent.members:
            found = node.ask("get", "/old/", "--prefix")["kvs"]
            require([kv["value"] for kv in found] == [kv["value"] for kv in ballast], f"{node.name} has not copied the old keys")
            kept = self.writers.require_kept_by(node)
        self.writers.acknowledged[self.regent.first]["/k/planted"] = 2
        must_fail(lambda: self.writers.require_kept_by(self.regent.first), "lacks acknowledged writes")
        return f"{kept} writes kept"


def first_copy(move):
    def require_refusal():
        for node in move.regent.members:
            with contextlib.closing(node.client()) as client:
                require(client.post("/v3/kv/range", {"key": text("/old/1")}) is None, f"{node.name} answers from half a copy")

    move.valve.bytes_max = NO_COPY_BYTES
    move.begin("start", "--from=" + move.valve.urls)
    move.upgrade_in("first_copy", require_refusal)
    move.valve.open()
    move.site.enter_context(move.writers.writing())
    return move.switch_and_finish()


def following(move):
    move.follow()
    move.upgrade_in("following", move.require_forwarding)
    return move.switch_and_finish()


def differs(move):
    """No transition leaves this phase. The source keeps all writes, and the new program refuses to switch, too."""
    etcd, regent = move.source, move.regent
    etcd.do(f"snapshot save {move.site.folder}/old.db", "put lost 1")
    regent.follow(move.valve)
    etcd.restore(move.site.folder / "old.db")
    regent.await_phase("differs")
    with move.writers.writing():
        move.upgrade_in("differs", move.require_forwarding)
        refused(regent.move("switch", QUIET), "differs")
    require(not etcd.alarms(), "a refused switch has fenced etcd")
    return f"etcd has kept {move.writers.require_kept_by(etcd.first)} writes"


def holding(move):
    """A switch is given up after three seconds, so each node is stopped in a switch of its own. The source gets the fence, but its
    responses wait until the cluster follows it again."""
    def reaches_holding():
        leader = leader_of(move.regent.members)
        move.valve.closes_when = lambda: phase_on(leader) == "holding"
        command = move.begin("switch", QUIET, *move.switch_flags)
        until(lambda: not move.valve.is_open.is_set() or not processes.running(command), "the switch", pause=0.01)
        if phase_on(leader) == "holding":
            return True
        move.valve.open()
        require(command.wait() != 0, "the switch has completed although the source's responses were held back")
        return False

    move.follow()
    for node in in_turn(move.regent.members, move.new_program, move.site.random):
        until(reaches_holding, "a switch that passes its checks", pause=1)
        replace_program(node, move.new_program)
        await_synced(node)
        move.regent.await_phase("following")
        move.valve.open()
        move.require_forwarding()
    return move.switch_and_finish()


def serving(move):
    move.follow()
    move.regent.switch(*move.switch_flags)
    move.writers.await_each()
    move.upgrade_in("serving", move.require_serving)
    return move.finish()


def leaving(move):
    """The last release writes the file for etcd, and the new program returns to the restored etcd."""
    def require_only_reads():
        move.require_fence()
        for node in move.regent.members:
            refused(node.etcdctl("put", "leaving", "value"), "being moved")
            move.writers.require_kept_by(node)

    move.follow()
    move.regent.switch()
    move.writers.await_each()
    move.regent.go_back(move.source, lambda: move.upgrade_in("leaving", require_only_reads))
    return move.switch_and_finish()


def scenario_of(kind, phase):
    def scenario(options):
        with Site(scenario.__name__, options.seed, suite="upgrade") as site:
            return phase(Move(site, kind))
    scenario.__name__ = f"{kind.__name__.lower()}_{phase.__name__}"
    return scenario


# There is no way back to kine, and a cluster that differs treats both sources alike.
SCENARIOS = [*(scenario_of(Etcd, phase) for phase in (first_copy, following, differs, holding, serving, leaving)),
             *(scenario_of(Kine, phase) for phase in (first_copy, following, holding, serving))]
