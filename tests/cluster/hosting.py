"""What distributions and their tools expect of a node."""
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import textwrap
from pathlib import Path

from heavy_clients import fresh_folder, script
from machines import SOCKET
from pods import execute
from regent_test import ROOT, programs
from regent_test.checks import require, until
from regent_test.nodes import EXISTING, Node
from regent_test.ports import free_ports
from regent_test.runner import Workspace
from regent_test.server_process import ServerProcess
from unvisited import unvisited

NOTE = "this-data-belongs-to-regent-start-regent-not-etcd"
# Runs a server whose users and groups are in the files of a folder.
WITH_ACCOUNTS = """set -e
for name in passwd group; do mount --bind "$0/$name" "/etc/$name"; done
mount --bind "$1" "$0/regent"
shift
exec setpriv --reuid=4000 --regid=4000 --groups=4010 "$0/regent" "$@"
"""


def sign_of(controller):
    """Only this file tells k0s that the node has joined."""
    return controller.data / "member/snap/db"


def flags_of(controller):
    return [flag for flag in controller.command()[1:] if not flag.startswith("--initial-cluster=")]


def start_as_k0s(controller, inviter=None):
    joining = []
    if inviter and not sign_of(controller).is_file():
        require(inviter.running(), f"{controller.name} tries to join, but no other controller runs")
        members = inviter.call("cluster/member/add", peerURLs=[controller.peer_url])["members"]
        joining = [EXISTING, "--initial-cluster=" + ",".join(f"{one.get('name', controller.name)}={one['peerURLs'][0]}" for one in members)]
    controller.spawn([controller.program, *flags_of(controller), *joining])


def await_key(controller):
    until(lambda: controller.call("kv/range", key="YQ==").get("kvs"), f"the key on {controller.name}")


def contents(folder):
    return {path: path.is_file() and path.read_bytes() for path in folder.rglob("*")}


def require_refusal_by_etcd(controller):
    """Without `proxy`, the etcd program gets as far as a program that embeds etcd."""
    for expected in "both member and proxy", "member/snap/db":
        before = contents(controller.data)
        code, said = execute(programs.tool("etcd"), *flags_of(controller))
        require(code != 0 and expected in said, f"etcd exits with {code}: {said}")
        require(contents(controller.data) == before, "etcd has changed the data directory")
        shutil.rmtree(controller.data / "proxy", ignore_errors=True)


def hosted_by_k0s(options):
    """After a power cut, the controllers that have joined start first. Then one has the directory of an earlier release."""
    with Workspace("cluster", f"{options.server}/hosted_by_k0s") as space:
        first, second, third = (space.enter_context(Node(options.binary, space.folder, name, healing=False)) for name in ("c1", "c2", "c3"))
        code, said = execute(options.binary, *flags_of(second), "--initial-cluster-state=existing",
                             f"--initial-cluster=c1={first.peer_url},c2={second.peer_url}")
        require(code == 1 and not sign_of(second).is_file(), f"a join without a cluster exits with {code}, and may leave the file: {said}")
        start_as_k0s(first)
        first.put("a", "b")
        for controller in second, third:
            start_as_k0s(controller, first)
            await_key(controller)
        for controller in first, second, third:
            controller.kill()
        for controller in third, second:
            start_as_k0s(controller, first)
        await_key(third)

        third.kill()
        sign_of(third).rename(third.data / "note")
        sign_of(third).mkdir()
        (third.data / "note").rename(sign_of(third) / NOTE)
        third.spawn([options.binary, *flags_of(third)])
        await_key(third)
        third.kill()
        require(sign_of(third).is_file(), "the directory of an earlier release has stayed")
        require_refusal_by_etcd(third)
        start_as_k0s(third, first)
        await_key(third)

        third.stop(signal.SIGTERM)  # flushes the store
        (third.data / "member/identity").unlink()
        code, said = execute(options.binary, *flags_of(third))
        require(code == 1 and "identity" in said and "etcd server" not in said, f"without its identity, the node exits with {code}: {said}")
        code, said = execute(options.binary, "restore", third.data, f"--data-dir={space.folder}/restored")
        require(code == 0 and (space.folder / "restored/member/snap/db").is_file(), f"a restore exits with {code}, or leaves no file: {said}")
        (third.data / "member/store-current").unlink()
        code, said = execute(options.binary, "restore", third.data, f"--data-dir={space.folder}/refused")
        require(code == 1 and "directory of Regent" in said, f"without its store, a restore exits with {code}: {said}")
    return "no controller has joined twice"


class Accounts:
    """A server of an ordinary user, whose /etc/passwd and /etc/group the test rewrites."""

    def __init__(self, folder, program, flag):
        self.folder, self.socket = folder, folder / "own/run/api/client.sock"
        self.server = ServerProcess("node", folder / "log")
        folder.chmod(0o755)
        (folder / "regent").touch()
        (folder / "own").mkdir()
        os.chown(folder / "own", 4000, 4000)
        self.name(None)
        self.command = ["unshare", "--mount", "bash", "-c", WITH_ACCOUNTS, folder, program, "--self-healing", f"--data-dir={folder}/own/data", flag,
                        f"--client-socket={self.socket}", f"--listen-peer-urls=https://127.0.0.1:{free_ports(1)[0]}", "--listen-metrics-urls=http://127.0.0.1:0"]

    def name(self, number):
        """Gives this number to the user and the group "api". None deletes them."""
        (self.folder / "passwd").write_text(f"api:x:{number}:0::/:/bin/false\n" if number else "")
        (self.folder / "group").write_text(f"api:x:{number}:\n" if number else "")

    def start(self):
        self.server.kill()
        self.server.spawn(self.command, env={"PATH": os.environ["PATH"]})
        self.server.await_ready(lambda: self.connects(4000, 4000))

    def connects(self, user, group):
        return subprocess.run(["curl", "--silent", "--fail", "--unix-socket", self.socket, "http://localhost/version"], env={"PATH": os.defpath},
                              user=user, group=group, extra_groups=[], capture_output=True, check=False).returncode == 0


def follow_name(options, kind):
    """The server's user is in the group 4010, but in no other one that gets the name."""
    numbers = (4010, 4011, 4012, 4013)
    with tempfile.TemporaryDirectory() as folder, (accounts := Accounts(Path(folder), options.binary, f"--client-socket-{kind}=api")).server:
        def admitted():
            return [one for one in numbers if (accounts.connects(one, 0) if kind == "user" else accounts.connects(4020, one))]

        def rename(number):
            accounts.name(number)
            until(lambda: admitted() == ([number] if number else []), f"the permission for only the {kind} {number}")

        accounts.start()
        accounts.server.await_log(f"there is no {kind}")
        require(not admitted(), "a stranger connects")
        for number in 4010, None, 4011, 4010, 4012:
            rename(number)
        accounts.server.require_running()
        accounts.server.kill()
        accounts.name(4013)
        accounts.start()
        require(admitted() == [4013], f"after a restart, the {kind}s {admitted()} connect")
    return f"the permission has followed the {kind}"


def socket_follows_user(options):
    return follow_name(options, "user")


def socket_follows_group(options):
    return follow_name(options, "group")


def health_of_all_members(options):
    """All members advertise the same socket path. A member loses its power, and etcdctl asks at once."""
    def health(machine):
        code, said = machine.run(programs.tool("etcdctl"), "--endpoints=" + SOCKET, "endpoint", "health", "--cluster", "--write-out=json")
        rows = json.loads(next((line for line in said.splitlines() if line.startswith("[")), "[]"))
        return code, sorted((row["endpoint"].removeprefix(SOCKET), row["health"]) for row in rows)

    with unvisited(options, "health_of_all_members", 3) as site:
        machines = site.build()
        for victim, asked in (machines[2], machines[0]), (machines[0], machines[1]):
            site.wait(lambda asked=asked: health(asked) == (0, [("", True)] * 3), "three healthy endpoints")
            site.unplug(victim)
            site.switch_off(victim)
            dead = (f".{victim.name}-does-not-respond", False)
            code, rows = health(asked)
            require(code != 0 and [healthy for _, healthy in rows].count(True) < 3, f"without {victim.name}, etcdctl exits with {code}: {rows}")
            site.wait(lambda asked=asked, dead=dead: health(asked) == (1, [("", True), ("", True), dead]), "two healthy endpoints")
            site.switch_on(victim)
    return "etcdctl names the dead member"


def nightly_snapshots(options):
    """The script of backup-job.yaml, with a calendar that the test controls. tests/distro runs the pods."""
    folder = fresh_folder(options, "nightly_snapshots")
    found = re.search(r"- \|\n(.*?)\n +env:", Path(ROOT, "deploy/kubernetes/backup-job.yaml").read_text(encoding="utf-8"), re.S)
    require(found, "the manifest has no script")
    backups, tools = folder / "backups", folder / "tools"
    backups.mkdir()
    tools.mkdir()
    (tools / "etcdctl").symlink_to(programs.tool("etcdctl"))
    script(tools / "date", 'echo "$DAY"')
    script(tools / "sleep", "exit 99")  # ends the script after one round

    def run_on(day):
        variables = programs.environment(PATH=f"{tools}:/usr/bin:/bin", DAY=f"2026-01-{day:02}", ETCDCTL_ENDPOINTS=node.client_url)
        return subprocess.run(["sh", "-ec", textwrap.dedent(found[1])], cwd=backups, env=variables, capture_output=True, timeout=120, check=False).returncode

    def saved():
        return {path.name: path.read_bytes() for path in backups.iterdir()}

    with Node(options.binary, folder, "n1") as node:
        node.start()
        node.settle()
        for day in range(1, 10):
            require(node.client().put(f"written-on-day-{day}", "value") and run_on(day) == 99, f"day {day} has failed")
        week = saved()
        require(sorted(week) == [f"snapshot-2026-01-0{day}.db" for day in range(3, 10)] + ["snapshot.db"], f"the files are {sorted(week)}")
        require(week["snapshot.db"] == week["snapshot-2026-01-09.db"], "snapshot.db is not the newest")
        require(b"written-on-day-3" in week["snapshot-2026-01-03.db"] and b"written-on-day-4" not in week["snapshot-2026-01-03.db"], "an old snapshot has changed")
        require(node.client().put("later", "value") and run_on(9) == 99 and saved() == week, "a restart replaces the day's snapshot")
        (backups / "snapshot.db.part").mkdir()  # etcdctl cannot write its temporary file
        require(run_on(10) not in (0, 99), "the container continues after a failure")
        shutil.rmtree(backups / "snapshot.db.part", ignore_errors=True)
        require(saved() == week, "a failure has changed the snapshots")
    return "seven of nine snapshots are kept, also after a failure"


SCENARIOS = [hosted_by_k0s, socket_follows_user, socket_follows_group, health_of_all_members, nightly_snapshots]
