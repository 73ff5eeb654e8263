"""A self-healing cluster on machines that nobody visits: as under systemd, a server that ends is started again."""
import contextlib
import json
import subprocess
import time
from pathlib import Path

from machines import Machines, SocketClient, target_in
from network import ip
from regent_test import Failed
from regent_test.checks import require
from regent_test.clients import NO_ANSWER, plain, text
from time_limits import allowed

FAST = "ETCD_ELECTION_TIMEOUT=500\nETCD_HEARTBEAT_INTERVAL=50\n"
WHOLE_SECONDS_MAX = 60


def data_of(machine):
    return Path(machine.folder, "lib/regent")


def log_of(machine):
    return Path(machine.folder, "server.log").read_text(encoding="utf-8", errors="replace")


def page_of(socket, path, headers=None):
    """Returns the text of a page, or "" if the server has none."""
    with contextlib.suppress(*NO_ANSWER), contextlib.closing(SocketClient(socket, None, 5)) as client:
        code, body = client.request("GET", path, headers=headers)
        if code == 200:
            return body.decode()
    return ""


def status_of(machine):
    """Like `regent status --json`, but without a process. Empty while the node has no status."""
    page = page_of(machine.control_socket, "/status?format=json")
    return json.loads(page) if page.startswith("{") else {}


def row_of(seen, identifier):
    return next((one for one in seen.get("members", []) if one["id"] == identifier), {})


def id_of(machine):
    """None while the node does not serve clients."""
    with contextlib.closing(machine.client(timeout=2)) as client:
        answer = client.status()
    return answer and format(int(answer["header"]["member_id"]), "x")


def metric_of(machine, name):
    """`name` includes the labels. None if the node has no such metric."""
    lines = page_of(machine.client_socket, "/metrics").splitlines()
    return next((float(line.split()[-1]) for line in lines if line.startswith(name + " ")), None)


def alarms_of(machine):
    return [one["alarm"] for one in status_of(machine).get("alarms", [])]


class Site:
    def __init__(self, network):
        self.network, self.machines = network, list(network.all.values())
        self.folder = Path(self.machines[0].folder).parent
        self.members, self.starts, self.keys, self.longest = [], {}, [], 0
        self.unplugged = set()
        self.departed = set()  # the IDs of members that are gone for good, and may remain in the list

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
            if machine in self.unplugged:
                self.plug_in(machine)
            self.starts[machine] = subprocess.Popen(machine.command("systemctl", "start", "regent"), env=machine.environment())

    def switch_off(self, *machines):
        for machine in machines:
            start = self.starts.pop(machine, None)
            machine.kill()
            while start and start.poll() is None:
                time.sleep(0.05)
                machine.kill()

    def unplug(self, machine):
        """Until plug_in or switch_on, the address of the machine does not even refuse connections."""
        ip("link", "set", "to-" + machine.name, "nomaster")
        self.unplugged.add(machine)

    def plug_in(self, machine):
        ip("link", "set", "to-" + machine.name, "master", "cluster")
        self.unplugged.remove(machine)

    def stop(self, machine):
        """Stops the server in order, so that its store has tables."""
        machine.run("systemctl", "stop", "regent")
        self.switch_off(machine)

    def wait(self, holds, what):
        """Returns the first true result of `holds`."""
        end = time.monotonic() + allowed(WHOLE_SECONDS_MAX)
        while not (result := holds()):
            if time.monotonic() > end:
                raise Failed(f"waited in vain for {what}:\n" + "\n".join(one.run("regent", "status")[1] for one in self.starts))
            self.restart_ended()
            time.sleep(0.3)
        return result

    def restart_ended(self):
        for machine, start in list(self.starts.items()):
            if (start is None or start.poll() is not None) and not machine.runs():
                self.switch_on(machine)

    def hold(self, seconds, holds, what):
        """Checks for this long that something stays true."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            require(holds(), what)
            self.restart_ended()
            time.sleep(0.3)

    def is_whole(self):
        ids = {id_of(machine) for machine in self.members}
        if None in ids:
            return False
        for machine in self.members:
            seen = status_of(machine)
            if not seen.get("highly_available" if len(ids) > 2 else "quorum"):
                return False
            if {one["id"] for one in seen["members"]} - self.departed != ids or not all(map(self.is_in_order, seen["members"])):
                return False
        return True

    def is_in_order(self, row):
        if row["id"] in self.departed:
            return row["role"] == "standby" and row["state"] in ("unreachable", "not_started")
        return row["state"] in ("ready", "settling") and not row.get("problem")

    def await_whole(self):
        """Every node is listed once, is in sync, has all acknowledged writes and accepts another one."""
        begun = time.monotonic()
        self.wait(self.is_whole, "a whole cluster")
        self.longest = max(self.longest, time.monotonic() - begun)
        for machine in self.members:
            self.write(machine)

    def call(self, machine, method, **message):
        """Repeats a request of the JSON API until it succeeds: the leadership may move at any time."""
        with contextlib.closing(machine.client()) as client:
            answers = []
            self.wait(lambda: answers.append(client.post("/v3/" + method, message)) or answers[-1] is not None, f"{method} on {machine.name}")
            return answers[-1]

    def put(self, machine, key, value):
        """Returns the revision."""
        return int(self.call(machine, "kv/put", key=text(key), value=text(value))["header"]["revision"])

    def revision(self, machine):
        return int(self.call(machine, "kv/range", key=text("key"))["header"]["revision"])

    def write(self, machine):
        self.keys.append(f"key{len(self.keys):04}")
        self.put(machine, self.keys[-1], "value")
        found = [plain(kv["key"]) for kv in self.call(machine, "kv/range", key=text("key"), range_end=text("kez"), keys_only=True)["kvs"]]
        require(found == self.keys, f"{machine.name} has {len(found)} keys instead of {len(self.keys)}: {sorted(set(found) ^ set(self.keys))}")

    def flush(self, machine):
        """Moves all writes into the tables and blobs of the store."""
        self.call(machine, "maintenance/defragment")

    def row(self, machine):
        """Returns what the node says about itself."""
        return self.wait(lambda: row_of(status_of(machine), id_of(machine)), f"the status of {machine.name}")

    def roles(self):
        """Returns the leader, the other voters and the standbys."""
        seen = self.wait(lambda: (seen := status_of(self.members[0])).get("leader") and seen, "a leader")
        roles = {"leader": [], "voter": [], "standby": []}
        for machine in self.members:
            row = row_of(seen, self.row(machine)["id"])
            roles["leader" if row["id"] == seen["leader"] else row["role"]].append(machine)
        return roles["leader"][0], roles["voter"], roles["standby"]

    def with_role(self, role):
        leader, voters, standbys = self.roles()
        return {"leader": [leader], "voter": voters, "standby": standbys}[role][0]

    def note(self, line):
        """Records the progress of a long scenario, with the time of the servers' logs."""
        with open(self.folder / "notes.log", "a", encoding="utf-8") as notes:
            print(time.strftime("%H:%M:%S", time.gmtime()), line, file=notes)

    def result(self):
        return f"whole after at most {self.longest:.0f} s; {len(self.keys)} writes kept"


@contextlib.contextmanager
def unvisited(options, scenario, size, settings="", kind=Site):
    network = Machines(options, scenario, [f"n{number}" for number in range(1, size + 1)])
    with network as machines:
        for machine in machines:
            Path(machine.folder, "default/regent").write_text(FAST + settings, encoding="ascii")
        site = kind(network)
        try:
            yield site
        finally:
            site.switch_off(*machines)
