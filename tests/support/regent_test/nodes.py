"""A node of Regent, or a member of etcd, as a real process."""
import contextlib
import http
import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

from regent_test import Failed, programs
from regent_test.checks import PATIENCE_SECONDS, execute, require, succeeded, until
from regent_test.clients import Client, Connection, text
from regent_test.ports import free_ports
from regent_test.server_process import ServerProcess

FAST_FLAGS = ("--election-timeout=500", "--heartbeat-interval=50")
EXISTING = "--initial-cluster-state=existing"
COMPARED = {"key": text("k/"), "range_end": text("k0")}


class State(NamedTuple):
    """The keys in COMPARED."""
    revision: int
    kvs: list


class Node(ServerProcess):
    """Has its data in `folder`/`name`, and its log beside that. A self-healing node founds a cluster, unless a flag tells it to join
    one. Any other node gets etcd's flags, and lists the members of its `cluster`, or else only itself.

    A scenario may change the attributes between two starts. Of two flags with the same name, the later one counts."""

    def __init__(self, program, folder, name, flags=(), *, healing=True, host="127.0.0.1", ports=None, namespace=None, wrapper=(), env=None):
        super().__init__(name, Path(folder, name + ".log"))
        self.program, self.flags, self.data, self.healing = program, tuple(flags), Path(folder, name), healing
        self.host, (self.client_port, self.peer_port, self.metrics_port) = host, ports or free_ports(3)
        self.namespace, self.env = namespace, env  # as for spawn
        self.wrapper = wrapper  # a command that runs the server, such as strace
        self.cluster = None
        self.advertises = not healing  # otherwise the node derives its peer URL from where it listens
        self.peer_scheme, self.client_scheme = "https" if healing else "http", "http"
        self.client_tls, self.client_timeout = None, 8  # of the JSON API
        self.root_password, self.login = None, {}  # with the password, `request` logs in when the server demands it
        self.credentials = lambda _user: []  # returns the flags of etcdctl for a user

    # ---- the process

    @property
    def endpoint(self):
        return f"{self.host}:{self.client_port}"

    @property
    def client_url(self):
        return f"{self.client_scheme}://{self.endpoint}"

    @property
    def peer_url(self):
        return f"{self.peer_scheme}://{self.host}:{self.peer_port}"

    def identity(self):
        """The flags that the server and a restore have in common."""
        flags = [f"--name={self.name}", f"--data-dir={self.data}"]
        if self.advertises:
            flags.append(f"--initial-advertise-peer-urls={self.peer_url}")
        if not self.healing:
            flags.append("--initial-cluster=" + (self.cluster.initial() if self.cluster else f"{self.name}={self.peer_url}"))
        return flags

    def addresses(self):
        return [f"--listen-peer-urls={self.peer_url}", f"--listen-client-urls={self.client_url}", f"--advertise-client-urls={self.client_url}"]

    def command(self, *flags):
        mode = ["--self-healing", f"--listen-metrics-urls=http://{self.host}:{self.metrics_port}"] if self.healing else []
        return [self.program, *mode, *self.identity(), *self.addresses(), *self.flags, *flags]

    def start(self, *flags):
        """Does not wait."""
        self.log.parent.mkdir(parents=True, exist_ok=True)
        self.spawn([*self.wrapper, *self.command(*flags)], namespace=self.namespace, env=self.env)

    def serve(self, *flags):
        self.start(*flags)
        self.await_serving()

    def await_serving(self, patience=PATIENCE_SECONDS):
        """Waits until the node answers a linearizable read."""
        def serves():
            with contextlib.suppress(Failed):
                return self.request("/v3/kv/range", {"key": text("serving")}, timeout=PATIENCE_SECONDS if self.root_password else 2)
        self.await_ready(serves, patience, pause=0.02)

    def wipe(self):
        shutil.rmtree(self.data, ignore_errors=True)

    # ---- clients

    def client(self, timeout=None):
        return Client(self.host, self.client_port, timeout or self.client_timeout, self.client_tls)

    def request(self, path, message=None, timeout=PATIENCE_SECONDS):
        """Gets a page of the client port, or posts a message, and returns the text of the response. It must succeed."""
        method, body = ("GET", None) if message is None else ("POST", json.dumps(message))
        with contextlib.closing(self.client(timeout)) as connection:
            status, answer = connection.request(method, path, body, self.login)
            if self.root_password and (b"user name is empty" in answer or b"invalid auth token" in answer):
                self.login = {"Authorization": self.call_once("auth/authenticate", name="root", password=self.root_password)["token"]}
                status, answer = connection.request(method, path, body, self.login)
        require(status == http.HTTPStatus.OK, f"{self.name} {path}: {answer.decode()}")
        return answer.decode()

    def call_once(self, method, **message):
        return json.loads(self.request(f"/v3/{method}", message))

    def call(self, method, **message):
        """Repeats a request of the JSON API until it succeeds."""
        with contextlib.closing(self.client()) as client:
            def attempt():
                self.require_running()
                return client.post("/v3/" + method, message)
            return until(attempt, f"{method} on {self.name}")

    def put(self, key, value):
        """Returns the revision."""
        return int(self.call("kv/put", key=text(key), value=text(value))["header"]["revision"])

    def state(self):
        answer = self.call("kv/range", **COMPARED)
        return State(int(answer["header"]["revision"]), answer.get("kvs", []))

    def change(self, key):
        """Changes the state, and returns the new one."""
        self.put("k/" + key, self.name)
        return self.state()

    def leads(self):
        with contextlib.closing(self.client(timeout=1)) as client:
            seen = client.status() if self.running() else None
        return bool(seen) and seen.get("leader") == seen["header"]["member_id"]

    def page(self, path):
        """Gets a page of the metrics port as a browser does."""
        with contextlib.closing(Connection(self.host, self.metrics_port, PATIENCE_SECONDS)) as browser:
            return browser.request("GET", path, headers={"Accept": "text/html"})[1].decode()

    def etcdctl(self, *words, user="root"):
        """Returns the exit code and what the command printed."""
        return execute(programs.tool("etcdctl"), "--endpoints=" + self.client_url, f"--command-timeout={PATIENCE_SECONDS}s",
                       f"--dial-timeout={PATIENCE_SECONDS}s", *self.credentials(user), *words)

    def ask(self, *words):
        """Returns the response to a command of etcdctl that must succeed."""
        return json.loads(succeeded(self.etcdctl(*words, "--write-out=json")).splitlines()[-1])

    def revision(self):
        return self.ask("get", "nothing")["header"]["revision"]

    # ---- the commands of Regent

    def run(self, *words):
        """Returns the exit code and what the command printed."""
        done = subprocess.run([self.program, *words, f"--data-dir={self.data}"], capture_output=True, text=True, check=False,
                              timeout=2 * PATIENCE_SECONDS)
        return done.returncode, done.stdout + done.stderr

    def regent(self, *words):
        """Runs a command that must succeed."""
        code, said = self.run(*words)
        require(code == 0, f"on {self.name}, regent {' '.join(map(str, words))} exits with {code}: {said}\nsee {self.log}")
        return said

    def status(self):
        """Empty while the node has no status."""
        said = self.run("status", "--json")[1]
        return json.loads(said) if said.startswith("{") else {}

    def roles(self):
        """The role of each node that responds, by name."""
        seen = self.status()
        return {one["name"]: one["role"] for one in seen.get("members", []) + seen.get("spares", []) if one["state"] in ("ready", "settling")}

    def settle(self):
        self.regent("status", "--wait=settled", f"--timeout={PATIENCE_SECONDS}s")

    def token(self):
        return json.loads(self.regent("token", "--json"))["join"]

    # ---- the archive

    def archive(self, holds=bool, what="an archive"):
        """Waits until the status of the archive meets the condition, and returns it."""
        def attempt():
            self.require_running()
            return (seen := self.status().get("archive")) and holds(seen) and seen
        try:
            return until(attempt, what, pause=0.5)
        except Failed as failure:
            raise Failed(f"{failure}: {self.status().get('archive')}\nsee {self.log}") from None

    def archived(self, state):
        """Returns the state once it can be restored."""
        self.archive(lambda seen: seen["restorable_revision"] >= state.revision, f"revision {state.revision} in the archive")
        return state

    def archive_hourly(self):
        """Returns when the setting itself is archived, so that its restore point covers no later write."""
        before = self.archive(lambda seen: seen["age_seconds"] == 0, "all changes in the archive")["newest_mark"]
        self.regent("set", "archive-interval=1h")
        self.archive(lambda seen: seen["restorable_mark"] > before, "the setting in the archive")

    def outgrow_base(self):
        """Writes so much log, beside the compared keys, that a new base follows."""
        for _ in range(18):
            self.put("ballast", os.urandom(1 << 20))
        self.put("ballast", "")
