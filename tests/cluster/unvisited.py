"""A self-healing cluster on machines that nobody visits: as under systemd, a server that ends is started again."""
import contextlib
import subprocess
import time
from pathlib import Path

from joining import etcdctl
from machines import Machines, target_in
from regent_test import Failed
from time_limits import allowed

FAST = "ETCD_ELECTION_TIMEOUT=500\nETCD_HEARTBEAT_INTERVAL=50\n"
WHOLE_SECONDS_MAX = 60


def require(holds, what):
    if not holds:
        raise Failed(what)


def data_of(machine):
    return Path(machine.folder, "lib/regent")


def log_of(machine):
    return Path(machine.folder, "server.log").read_text(encoding="utf-8", errors="replace")


class Site:
    def __init__(self, machines):
        self.machines, self.members, self.starts, self.keys, self.longest = machines, [], {}, [], 0

    def build(self, size=None):
        first, *others = self.members = self.machines[:size]
        target = target_in(first.regent("init"))
        for machine in others:
            machine.join(target)
        first.regent("token", "revoke")
        self.starts = dict.fromkeys(self.members)
        self.await_whole()
        return self.machines

    def switch_on(self, *machines):
        for machine in machines:
            self.starts[machine] = subprocess.Popen(machine.command("systemctl", "start", "regent"), env=machine.environment())

    def switch_off(self, *machines):
        for machine in machines:
            start = self.starts.pop(machine, None)
            machine.kill()
            while start and start.poll() is None:
                time.sleep(0.05)
                machine.kill()

    def stop(self, machine):
        """Stops the server in order, so that its store has tables."""
        machine.run("systemctl", "stop", "regent")
        self.switch_off(machine)

    def wait(self, holds, what):
        end = time.monotonic() + allowed(WHOLE_SECONDS_MAX)
        while not holds():
            if time.monotonic() > end:
                raise Failed(f"waited in vain for {what}:\n" + "\n".join(one.run("regent", "status")[1] for one in self.starts))
            for machine, start in list(self.starts.items()):
                if (start is None or start.poll() is not None) and not machine.runs():
                    self.switch_on(machine)
            time.sleep(0.3)

    def is_whole(self):
        names = sorted(machine.name for machine in self.members)
        for machine in self.members:
            seen = machine.status()
            if seen is None or not seen["highly_available" if len(names) > 2 else "quorum"]:
                return False
            if sorted(one["name"] for one in seen["members"]) != names or any(one["state"] not in ("ready", "settling") for one in seen["members"]):
                return False
        return True

    def await_whole(self):
        """Every node is listed once, is in sync, has all acknowledged writes and accepts another one."""
        begun = time.monotonic()
        self.wait(self.is_whole, "a whole cluster")
        self.longest = max(self.longest, time.monotonic() - begun)
        for machine in self.members:
            self.write(machine)

    def write(self, machine):
        self.keys.append(f"key{len(self.keys):04}")
        etcdctl(machine, "put", self.keys[-1], "value")
        found = etcdctl(machine, "get", "key", "--prefix", "--keys-only").split()
        require(found == self.keys, f"{machine.name} has {found} instead of {self.keys}")

    def row(self, machine):
        return next(one for one in machine.status()["members"] if one["name"] == machine.name)

    def with_role(self, role):
        leader = self.members[0].status()["leader"]
        rows = [(machine, self.row(machine)) for machine in self.members]
        return next(machine for machine, row in rows if ("leader" if row["id"] == leader else row["role"]) == role)

    def result(self):
        return f"whole after at most {self.longest:.0f} s; {len(self.keys)} writes kept"


@contextlib.contextmanager
def unvisited(options, scenario, size, settings=""):
    with Machines(options, scenario, [f"n{number}" for number in range(1, size + 1)]) as machines:
        for machine in machines:
            Path(machine.folder, "default/regent").write_text(FAST + settings, encoding="ascii")
        site = Site(machines)
        try:
            yield site
        finally:
            site.switch_off(*machines)
