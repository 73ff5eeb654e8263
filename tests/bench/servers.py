"""Starts and stops the two servers of the comparison, and reads the resource usage of their processes."""
import hashlib
import json
import os
import shutil
import signal
import socket
import subprocess
import time

import memory
from regent_test import Failed, processes, programs
from regent_test.clients import fetch
from regent_test.ports import free_ports
from regent_test.server_process import ServerProcess

QUOTA_BYTES = 8 * 1024 * 1024 * 1024


class Binary:
    def __init__(self, side, path):
        if not os.path.exists(path):
            raise Failed(f"{path} is not there")
        self.side, self.path = side, path
        with open(path, "rb") as file:
            self.digest = hashlib.sha256(file.read()).hexdigest()[:16]

    def version(self):
        text = subprocess.run([self.path, "--version"], capture_output=True, text=True, check=False).stdout
        return text.strip().split("\n")[0].replace("Version: ", "")


def regent_binary():
    return Binary("regent", programs.under_test(programs.SHIPPED))


def flags(folder, client_port, peer_port):
    """The flags for both servers. Everything else keeps its default, because most users run the defaults."""
    client, peer = f"http://127.0.0.1:{client_port}", f"http://127.0.0.1:{peer_port}"
    return ["--name=bench", f"--data-dir={folder}/data", f"--listen-client-urls={client}",
            f"--advertise-client-urls={client}", f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
            f"--initial-cluster=bench={peer}", f"--quota-backend-bytes={QUOTA_BYTES}"]


class Running(ServerProcess):
    """A server with a fresh directory, for a `with` statement. It can be restarted with its data. `tls` is a Tls if
    clients use it, or None."""

    def __init__(self, binary, folder, more_flags=(), tls=None):
        super().__init__(binary.path, os.path.join(folder, "server.log"))
        self.binary, self.folder, self.tls = binary, folder, tls
        self.client_port, self.peer_port = free_ports(2)
        self.flags = flags(folder, self.client_port, self.peer_port)
        if tls:
            self.set_flags(f"--listen-client-urls={self.endpoint}", f"--advertise-client-urls={self.endpoint}", *tls.server_flags)
        self.set_flags(*more_flags)

    def __enter__(self):
        self.make_folder()
        self.launch()
        self.wait_until_ready()
        return self

    def make_folder(self):
        shutil.rmtree(self.folder, ignore_errors=True)
        os.makedirs(self.folder)
        # Write data of earlier runs to the disk now, so that it does not slow down this run.
        os.sync()

    def __exit__(self, *unused):
        self.stop("SIGTERM")
        shutil.rmtree(os.path.join(self.folder, "data"), ignore_errors=True)

    def launch(self):
        self.spawn([self.binary.path] + self.flags)

    def stop(self, signal_name):
        processes.stop(self.process, getattr(signal, signal_name), 60)

    def restart(self):
        self.stop("SIGTERM")
        self.launch()
        self.wait_until_ready()

    def memory(self):
        return memory.read(self.process.pid)

    def memory_peak(self):
        return memory.Peak(self.process.pid)

    def cpu_seconds(self):
        with open(f"/proc/{self.process.pid}/stat") as file:
            return sum(map(int, file.read().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")

    def written_bytes(self):
        """The number of bytes that this process has written to the disk."""
        with open(f"/proc/{self.process.pid}/io") as file:
            return next(int(line.split()[1]) for line in file if line.startswith("write_bytes:"))

    def device_written_bytes(self):
        """What all processes have written to the disk of this server. Unlike written_bytes, it includes the file system's journal, and
        a small write to a large folio of the page cache does not count as the whole folio."""
        device = os.stat(self.folder).st_dev
        with open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat") as file:
            return 512 * int(file.read().split()[6])

    def disk_bytes(self):
        """The disk space used by the data directory."""
        total = 0
        for folder, _, names in os.walk(os.path.join(self.folder, "data")):
            for name in names:
                try:
                    total += os.lstat(os.path.join(folder, name)).st_blocks * 512
                except FileNotFoundError:  # removed meanwhile
                    pass
        return total

    @property
    def endpoint(self):
        return f"{'https://' if self.tls else ''}127.0.0.1:{self.client_port}"

    @property
    def environment(self):
        """The variables that the load programs need."""
        return self.tls.environment if self.tls else {}

    @property
    def pids(self):
        return str(self.process.pid)

    def set_flags(self, *flags):
        for flag in flags:
            self.flags = [one for one in self.flags if one.split("=")[0] != flag.split("=")[0]] + [flag]

    def wait_until_ready(self):
        def attempt():
            with self.connect() as connection:
                return self.is_healthy(connection)
        self.await_ready(attempt, 600)

    def is_healthy(self, connection):
        connection.sendall(f"GET /health HTTP/1.1\r\nHost: 127.0.0.1:{self.client_port}\r\nConnection: close\r\n\r\n".encode())
        return b'"true"' in read_all(connection)

    def metric(self, name):
        """The sum over all labels. Only for a server without TLS."""
        lines = fetch("127.0.0.1", self.client_port, "/metrics", timeout=2)[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith((name + " ", name + "{")))

    def connect(self):
        connection = socket.create_connection(("127.0.0.1", self.client_port), 1)
        return self.tls.context.wrap_socket(connection, server_hostname="127.0.0.1") if self.tls else connection

    def syncs_in(self, action):
        """Runs `action` under strace. Returns how many times the server synced a file meanwhile."""
        path = os.path.join(self.folder, "syncs.txt")
        tracer = subprocess.Popen(["strace", "-f", "-p", str(self.process.pid), "-e", "trace=fdatasync,fsync", "-o", path],
                                  stderr=subprocess.DEVNULL, start_new_session=True)
        time.sleep(0.5)
        action()
        tracer.send_signal(signal.SIGINT)
        tracer.wait(30)
        with open(path, errors="replace") as file:
            return sum(1 for line in file if "sync(" in line)


class RunningKine(Running):
    """kine on SQLite, which syncs every write only with synchronous=FULL."""

    def __init__(self, binary, folder):
        super().__init__(binary, folder)
        self.flags = [f"--listen-address={self.endpoint}", "--metrics-bind-address=0",
                      f"--endpoint=sqlite://{folder}/data/state.db?_journal=WAL&_busy_timeout=30000&_txlock=immediate&_synchronous=FULL"]

    def make_folder(self):
        super().make_folder()
        os.makedirs(os.path.join(self.folder, "data"))

    def is_healthy(self, connection):
        return True


class RunningCluster:
    """The members of a cluster on one machine and one disk, for a `with` statement. Clients are spread over all of
    them. With `tls` or `with_peer_tls`, the members also use TLS between each other."""

    def __init__(self, binary, folder, size, more_flags=(), tls=None, with_peer_tls=False):
        self.with_peer_tls = with_peer_tls or tls is not None
        self.binary, self.folder, self.more_flags, self.tls = binary, folder, more_flags, tls
        self.environment = tls.environment if tls else {}
        self.members = [self.make(f"m{number}") for number in range(1, size + 1)]
        for member in self.members:
            member.set_flags("--initial-cluster=" + self.initial_cluster())

    def make(self, name):
        member = Running(self.binary, os.path.join(self.folder, name), self.more_flags, self.tls)
        member.set_flags(f"--name={name}")
        if self.with_peer_tls:
            url = self.peer_url(member)
            member.set_flags(f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}", "--peer-auto-tls=true")
        return member

    def peer_url(self, member):
        return f"{'https' if self.with_peer_tls else 'http'}://127.0.0.1:{member.peer_port}"

    def leader(self):
        for member in self.members:
            status = json.loads(etcdctl(member.endpoint, "endpoint", "status", "--write-out=json"))[0]["Status"]
            if status.get("leader") == status["header"]["member_id"]:
                return member
        raise Failed("no member leads")

    def move_leader(self, target: Running) -> None:
        status = json.loads(etcdctl(target.endpoint, "endpoint", "status", "--write-out=json"))[0]["Status"]
        etcdctl(self.leader().endpoint, "move-leader", f"{status['header']['member_id']:x}")

    def initial_cluster(self):
        return ",".join(f"m{number}={self.peer_url(member)}" for number, member in enumerate(self.members, 1))

    def __enter__(self):
        for member in self.members:
            member.make_folder()
        for member in self.members:
            member.launch()
        for member in self.members:
            member.wait_until_ready()
        return self

    def __exit__(self, *unused):
        for member in self.members:
            member.__exit__()

    def add_learner(self):
        """Adds a learner. Returns when it has caught up."""
        learner = self.join("--learner")
        end = time.monotonic() + 120
        while applied_index(learner.endpoint) < applied_index(self.members[0].endpoint):
            if time.monotonic() > end:
                raise Failed(f"a learner does not catch up; see {learner.folder}/server.log")
            time.sleep(0.2)

    def join(self, *how):
        """Adds an empty member to the cluster and starts it."""
        member = self.make(f"m{len(self.members) + 1}")
        self.members.append(member)
        member.set_flags("--initial-cluster=" + self.initial_cluster(), "--initial-cluster-state=existing")
        end = time.monotonic() + 30
        while True:
            try:
                etcdctl(self.members[0].endpoint, "member", "add", f"m{len(self.members)}", *how,
                        f"--peer-urls={self.peer_url(member)}")
                break
            except Failed:  # etcd requires that the members have been connected for five seconds
                if time.monotonic() > end:
                    raise
                time.sleep(1)
        member.make_folder()
        member.launch()
        return member

    def remove_last(self):
        member = self.members.pop()
        listed = etcdctl(self.members[0].endpoint, "member", "list").splitlines()
        [own] = [line for line in listed if self.peer_url(member) in line]
        etcdctl(self.members[0].endpoint, "member", "remove", own.split(",")[0])
        member.__exit__()

    @property
    def endpoint(self):
        """The endpoints of the initial members, without those that joined later: etcd's learners serve no clients."""
        return ",".join(member.endpoint for member in self.members if "--initial-cluster-state=existing" not in member.flags)

    @property
    def pids(self):
        return ",".join(member.pids for member in self.members)


def etcdctl(endpoint, *words):
    result = subprocess.run([programs.tool("etcdctl"), f"--endpoints={endpoint}", *words],
                            capture_output=True, text=True, check=False, timeout=60)
    if result.returncode != 0:
        raise Failed(f"etcdctl {' '.join(words)}: {result.stderr.strip()}")
    return result.stdout


def applied_index(endpoint):
    """Returns the member's applied index; 0 while it does not answer."""
    try:
        status = json.loads(etcdctl(endpoint, "endpoint", "status", "--write-out=json"))
    except Failed:
        return 0
    return status[0]["Status"].get("raftAppliedIndex", 0)


def read_all(connection):
    connection.settimeout(2)
    answer = b""
    while True:
        part = connection.recv(4096)
        if not part:
            return answer
        answer += part
