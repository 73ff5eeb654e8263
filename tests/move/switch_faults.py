"""Members of both sides are killed or cut off during a switch. The simulation tries far more of these moments."""
import collections
import itertools
import os
import signal
import subprocess
import time

from load import Load
from network import Network
from regent_test import processes
from regent_test.checks import PATIENCE_SECONDS, require, until
from regent_test.clusters import leader_of
from sides import QUIET, Etcd, Regent

CUT_SECONDS = 4  # longer than a switch may hold the calls
VICTIMS = {
    "Regent's leader": lambda etcd, regent: [leader_of(regent.members)],
    "a follower of Regent": lambda etcd, regent: [regent.members[regent.members.index(leader_of(regent.members)) - 1]],
    "etcd's leader": lambda etcd, regent: [leader_of(etcd.members)],
    "all of etcd": lambda etcd, regent: etcd.members,
    "everything": lambda etcd, regent: regent.members + etcd.members,
}


def kill(_, victims):
    for victim in victims:
        victim.stop()


def cut_off(site, victims):
    """The clients still reach the victims."""
    for victim, other in itertools.product(victims, site.network.names):
        if other != victim.name:
            site.network.separate(victim.name, other)
    for victim in victims:
        victim.process.send_signal(signal.SIGCONT)
    time.sleep(CUT_SECONDS)
    site.network.heal()


def begin_switch(regent):
    """Returns the command as soon as it has passed its checks, or None if they fail."""
    node = regent.last
    command = regent.site.enter_context(subprocess.Popen(
        [node.program, "move", "switch", QUIET, f"--timeout={PATIENCE_SECONDS}s", f"--data-dir={node.data}"],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
    said = command.stdout.readline()
    require("differs" not in said and "has the hash" not in said, said)
    require("1 seconds" not in said, said)
    return command if "The hashes are equal" in said else None


def interrupt_switch(regent, victims, fault):
    """The victims freeze when the switch is ordered, when the leader raises the fence, or a little later."""
    chance = regent.site.random
    awaits_fence, delay = chance.random() < 0.6, chance.choice([0, 0, 0.001, 0.005])
    with open(leader_of(regent.members).log, encoding="utf-8") as log:
        log.seek(0, os.SEEK_END)
        command = until(lambda: begin_switch(regent), "a switch that passes its checks", pause=0.5)
        until(lambda: not awaits_fence or "raising fence" in log.read() or not processes.running(command), "the fence", pause=0.0005)
    time.sleep(delay)
    for victim in victims:
        victim.process.send_signal(signal.SIGSTOP)
    fault(regent.site, victims)
    return command


def survive(etcd, regent, load, choose, fault):
    """Returns the phase in which the switch has ended. The cluster follows etcd again afterwards."""
    victims = choose(etcd, regent)
    command = interrupt_switch(regent, victims, fault)
    for member in etcd.members + regent.members:
        if fault is not kill or member not in victims:
            member.require_running()
    etcd.start()
    regent.start()
    said = command.stdout.read()
    load.await_write_after(time.monotonic())
    phase = regent.await_phase("following", "serving")
    require(("Switched" if phase == "following" else "etcd keeps serving") not in said, f"the phase is {phase}, but the command says: {said}")
    if phase == "following":
        until(lambda: not etcd.alarms(), "the end of the abandoned fence")
    else:
        etcd.require_fence()
        regent.go_back(etcd, lambda: (kill(None, [leader_of(regent.members)]), regent.start()))
    return phase


def faults_in_the_switch(site):
    site.network = site.enter_context(Network([side + number for side in "er" for number in "123"]))
    etcd, regent = Etcd(site, 3), Regent(site, 3)
    regent.follow(etcd)
    faults, phases = list(itertools.product(VICTIMS, (kill, cut_off))), collections.Counter()
    with Load(regent, pause=0.05) as load, open(site.folder / "faults.log", "w", encoding="utf-8") as log:
        for number, (victims, fault) in enumerate(3 * faults):
            if number < len(faults) or len(phases) < 2:
                print(time.strftime("%T"), fault.__name__, victims, file=log, flush=True)
                phases[survive(etcd, regent, load, VICTIMS[victims], fault)] += 1
    require(len(phases) == 2, f"all switches have ended alike: {phases}")
    until(lambda: len(regent.last.roles()) == 3, "all members")
    return f"{phases['serving']} switches completed, {phases['following']} abandoned; {load}; {regent.switch_and_compare(etcd)}"


SCENARIOS = [faults_in_the_switch]
