"""Machines on which `regent init` and `regent join` run like on real ones. Each has a network namespace, a host name, and
its own /etc/default, /etc/systemd/system, /usr/local/bin and /var/lib. A stand-in for systemctl starts the server."""
import errno
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import time

from network import Network
from operators import DONE, voters
from regent_test import ROOT, Failed, programs
from regent_test.clients import Client
from time_limits import allowed

# The mounts exist only for the command: "ip netns exec" gives it a mount namespace of its own.
ENTER = """set -e
hostname "$1"
mkdir -p /etc/default /etc/systemd/system /usr/local/bin
for pair in default:/etc/default units:/etc/systemd/system bin:/usr/local/bin lib:/var/lib; do
  mount --bind "$MACHINE_FOLDER/${pair%%:*}" "${pair#*:}"
done
shift
exec "$@"
"""
SOCKET = "unix:///var/lib/regent/client/client.sock"
LINKS = "/run/machines"  # to the data directories, whose own paths may be too long for the address of a socket


class SocketClient(Client):
    """A client of a Unix socket, whose path is `host`."""

    def connect(self):
        connection = http.client.HTTPConnection("localhost")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(self.timeout)
        connection.auto_open = False
        connection.sock.connect(self.host)
        return connection


class Machine:
    login = ""  # of its clients

    def __init__(self, name, folder, binary):
        self.name, self.folder, self.binary = name, os.path.join(folder, name), binary
        self.client_socket, self.control_socket = f"{LINKS}/{name}/client/client.sock", f"{LINKS}/{name}/control.sock"
        os.makedirs(LINKS, exist_ok=True)
        os.symlink(self.folder + "/lib/regent", f"{LINKS}/new")
        os.replace(f"{LINKS}/new", f"{LINKS}/{name}")
        self.set_up()

    def set_up(self):
        """Installs the machine anew: nothing of the old one remains but its name and address."""
        shutil.rmtree(self.folder, ignore_errors=True)
        for name in ("default", "units", "bin", "tools", "lib/regent"):
            os.makedirs(os.path.join(self.folder, name))
        self.install(self.binary)
        shutil.copy(os.path.join(ROOT, "tests/cluster/systemctl"), self.folder + "/tools/systemctl")
        os.symlink("/bin/true", self.folder + "/tools/systemd-sysusers")  # the machines share /etc/passwd with the host

    def install(self, binary):
        try:
            os.link(os.path.realpath(binary), self.folder + "/bin/regent")
        except OSError as error:
            if error.errno != errno.EXDEV:
                raise
            shutil.copy(binary, self.folder + "/bin/regent")

    def command(self, *words):
        return ["ip", "netns", "exec", self.name, "unshare", "--uts", "bash", "-c", ENTER, "enter", self.name, *words]

    def environment(self):
        return programs.environment(PATH=f"{self.folder}/tools:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", MACHINE_FOLDER=self.folder)

    def run(self, *words, standard_input=""):
        """Returns the exit code and what the command printed."""
        done = subprocess.run(self.command(*words), env=self.environment(), input=standard_input, capture_output=True, text=True,
                              timeout=120, check=False)
        return done.returncode, (done.stdout + done.stderr).strip()

    def regent(self, *words, standard_input=""):
        """Runs a command that must succeed."""
        code, said = self.run("regent", *words, standard_input=standard_input)
        if code != DONE:
            raise Failed(f"on {self.name}, regent {words[0]} exits with {code}: {said}\nsee {self.folder}/server.log")
        return said

    def join(self, target):
        """Passes the token through standard input, where no list of processes shows it."""
        return self.regent("join", "-", standard_input=target + "\n")

    def refused(self, target, reason):
        """Checks that the node cannot join, that the command gives the reason, and that no server runs afterwards."""
        code, said = self.run("regent", "join", "-", standard_input=target + "\n")
        if code != 1 or reason not in said:
            raise Failed(f"{self.name} must be refused with \"{reason}\"; regent join exits with {code}: {said}")
        if self.runs():
            raise Failed(f"a server that was refused still runs on {self.name}")

    def token(self, *flags):
        """Returns ADDRESS/TOKEN."""
        return target_in(self.regent("token", *flags))

    def client(self, timeout=8):
        client = SocketClient(self.client_socket, None, timeout)
        client.login = self.login
        return client

    def status(self):
        code, said = self.run("regent", "status", "--json")
        return json.loads(said) if code < 3 else None

    def await_status(self, holds, what, patience):
        patience = allowed(patience)
        end = time.monotonic() + patience
        while True:
            seen = self.status()
            if seen is not None and holds(seen):
                return seen
            if time.monotonic() > end:
                raise Failed(f"after {patience} s, {self.name} still does not show {what}:\n{self.run('regent', 'status')[1]}")
            time.sleep(0.1)

    def pid(self):
        with open(self.folder + "/pid", encoding="ascii") as file:
            return int(file.read())

    def runs(self):
        try:
            with open(f"/proc/{self.pid()}/stat", encoding="ascii") as stat:
                return stat.read().split(") ")[1][0] != "Z"
        except (OSError, ValueError):  # the file with the ID is not there, or not complete
            return False

    running = runs  # as load.py calls it

    def kill(self):
        if self.runs():
            os.kill(self.pid(), signal.SIGKILL)
        while self.runs():
            time.sleep(0.01)

    def start(self):
        return self.run("systemctl", "restart", "regent")


class Machines(Network):
    """The machines of a test by name, without any server. All servers end with the `with` block."""

    def __init__(self, options, scenario, names):
        super().__init__(names)
        os.makedirs("/run/systemd/system", exist_ok=True)  # where programs look for systemd
        folder = os.path.join(ROOT, "out/cluster", options.server, scenario)
        shutil.rmtree(folder, ignore_errors=True)
        self.all = {name: Machine(name, folder, options.binary) for name in names}

    def __enter__(self):
        super().__enter__()
        return list(self.all.values())

    def __exit__(self, *failure):
        for machine in self.all.values():
            machine.kill()
        super().__exit__(*failure)


def target_in(said):
    """Returns ADDRESS/TOKEN from the text of `regent init` or `regent token`."""
    for line in said.split("\n"):
        if line.strip().startswith("regent join "):
            return line.split()[2]
    raise Failed(f"no join command in: {said}")


def is_complete(seen, count):
    """True if the cluster has this many members, all of them are in sync, and three vote."""
    able = [member for member in seen["members"] if member["state"] in ("ready", "settling")]
    return seen["highly_available"] and len(able) == len(seen["members"]) == count and len(voters(seen)) == 3
