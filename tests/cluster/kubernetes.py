"""Runs kube-apiserver on all three members while they are killed and restarted, and on every node of a self-healing cluster."""
import contextlib
import json
import os
import signal
import ssl
import subprocess
import threading
import time

from canaries import must_fail
from joining import build
from load import Load
from machines import SOCKET, Machines, is_complete
from operators import standbys
from regent_test import Failed, processes, programs
from regent_test.clients import NO_ANSWER, Connection
from regent_test.ports import free_ports
from time_limits import allowed

TOKEN = "cluster"
START_PATIENCE = 120
READY_SECONDS_MAX = 5
CREATED_SECONDS_MAX = 15
NAMESPACE = "/api/v1/namespaces/default/configmaps"


class ApiServer:
    """The real kube-apiserver with its default settings. It generates its own serving certificate, which the tests do
    not verify. It runs on a machine of machines.py, or on this one."""

    def __init__(self, folder, endpoints, port, machine=None, host="127.0.0.1"):
        self.folder, self.host, self.port, self.machine = os.path.join(folder, "kube-apiserver"), host, port, machine
        os.makedirs(self.folder)
        key, public = os.path.join(self.folder, "sa.key"), os.path.join(self.folder, "sa.pub")
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        subprocess.run(["openssl", "rsa", "-in", key, "-pubout", "-out", public], check=True, capture_output=True)
        with open(os.path.join(self.folder, "tokens.csv"), "w", encoding="ascii") as tokens:
            tokens.write(f'{TOKEN},admin,admin-uid,"system:masters"\n')
        self.command = [programs.tool("kube-apiserver"),
                        "--etcd-servers=" + endpoints, f"--bind-address={host}", f"--secure-port={port}", "--advertise-address=10.10.10.10",
                        f"--cert-dir={self.folder}/certs", f"--token-auth-file={self.folder}/tokens.csv", "--authorization-mode=RBAC",
                        "--service-account-issuer=https://kubernetes.default.svc", f"--service-account-key-file={public}",
                        f"--service-account-signing-key-file={key}"]
        self.process = None

    def __enter__(self):
        command = self.machine.command(*self.command) if self.machine else self.command
        self.process = processes.start(command, os.path.join(self.folder, "log"), env=self.machine and self.machine.environment())
        self.await_ready(time.monotonic(), START_PATIENCE)
        return self

    def __exit__(self, *unused):
        processes.kill(self.process)

    def client(self):
        return ApiClient(self.host, self.port)

    def await_ready(self, moment, patience):
        """Returns the seconds from `moment` to the first successful /readyz request."""
        client = self.client()
        while time.monotonic() < moment + patience:
            if client.call("GET", "/readyz")[0] == 200 and time.monotonic() < moment + patience:
                return time.monotonic() - moment
            if self.process.poll() is not None:
                raise Failed(f"kube-apiserver ended: see {self.folder}/log")
            time.sleep(0.02)
        raise Failed(f"kube-apiserver is not ready within {patience} s: {client.call('GET', '/readyz?verbose')[1][-800:]}")


class ApiClient:
    def __init__(self, host, port):
        self.connection = Connection(host, port, timeout=10, tls=ssl._create_unverified_context())

    def call(self, method, path, body=None):
        """Returns the HTTP status and the body; status 0 means no response."""
        try:
            status, answer = self.connection.request(method, path, body and json.dumps(body),
                                                     {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"})
            return status, answer.decode()
        except NO_ANSWER as error:
            return 0, str(error)


class Objects:
    """Creates objects until the `with` block ends, and then checks that all acknowledged ones are listed."""

    def __init__(self, server, pause=0.005):
        self.server, self.pause, self.stopping, self.acknowledged, self.times = server, pause, threading.Event(), set(), []
        self.failures = []
        self.threads = [threading.Thread(target=self.create, args=(writer,), daemon=True) for writer in range(3)]

    def create(self, writer):
        client, count = self.server.client(), 0
        while not self.stopping.is_set():
            count += 1
            name = f"object-{writer}-{count}"
            status, answer = client.call("POST", NAMESPACE, {"metadata": {"name": name}, "data": {"count": str(count)}})
            if status == 201:
                self.times.append(time.monotonic())
                self.acknowledged.add(name)
            else:
                self.failures.append(f"{status} {answer}")
            time.sleep(self.pause)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, kind, *unused):
        self.stopping.set()
        for thread in self.threads:
            thread.join(30)
        if kind is None:
            self.check()

    def check(self):
        """A list without a resourceVersion is consistent: its data is as recent as that of the datastore."""
        lost = self.acknowledged - listed(self.server)
        if lost or not self.acknowledged:
            raise Failed(f"{len(lost)} of {len(self.acknowledged)} acknowledged objects are not listed, {sorted(lost)[:3]} among them")

    def await_after(self, moment):
        """Returns the seconds from `moment` to the first object created after it."""
        while time.monotonic() < moment + allowed(CREATED_SECONDS_MAX):
            later = [when for when in self.times[-1000:] if when > moment]
            if later:
                return later[0] - moment
            time.sleep(0.01)
        raise Failed(f"no object was created within {allowed(CREATED_SECONDS_MAX)} s")


def kube_apiserver(cluster, options):
    """Kills the leader and a follower, then restarts all members in turn. Each time, kube-apiserver must be ready again
    within seconds. No object may be lost."""
    ready, created = [], []

    def interrupted(member, how):
        member.stop(how)
        gone = time.monotonic()
        ready.append(server.await_ready(gone, allowed(READY_SECONDS_MAX)))
        created.append(objects.await_after(gone))
        time.sleep(1)
        member.start()
        cluster.await_serving([member])

    endpoints = ",".join(member.client_url for member in cluster.members)
    with ApiServer(cluster.folder, endpoints, free_ports(1)[0]) as server:
        with Load(cluster) as load, Objects(server) as objects:
            time.sleep(1)
            for _ in range(3 if options.tier == "full" else 1):
                interrupted(cluster.leader(), signal.SIGKILL)
                interrupted(cluster.followers()[0], signal.SIGKILL)
            for member in cluster.members:
                interrupted(member, signal.SIGTERM)
        kept = len(objects.acknowledged)
        objects.acknowledged.add("never-created")
        must_fail(objects.check, "acknowledged objects are not listed")
    return f"ready again after {', '.join(f'{seconds:.2f}' for seconds in ready)} s, objects created after {max(created):.2f} s at most; {kept} objects kept; {load}"


def kube_apiserver_over_tls(cluster, options):
    """The same with TLS between the members."""
    return kube_apiserver(cluster, options)


def listed(server):
    """Returns the names of the objects that this API server lists."""
    status, text = server.client().call("GET", NAMESPACE)
    if status != 200:
        raise Failed(f"kube-apiserver does not list the objects: {status} {text}; see {server.folder}/log")
    return {item["metadata"]["name"] for item in json.loads(text)["items"]}


def kube_apiserver_on_each_node(options):
    """Four nodes, the last one a standby, each with a kube-apiserver on the socket of its own node. Every API server must
    list the objects that the others create."""
    names = ["n1", "n2", "n3", "n4"]
    with Machines(options, "kube_apiserver_on_each_node", names) as machines, contextlib.ExitStack() as running:
        _, target = build(machines)
        machines[3].join(target)
        seen = machines[0].await_status(lambda seen: is_complete(seen, 4) and standbys(seen), "three voters and a standby", 60)
        servers = []
        for number, machine in enumerate(machines, 1):
            server = running.enter_context(ApiServer(machine.folder, SOCKET, 6443, machine, f"10.77.0.{number}"))
            status, text = server.client().call("POST", NAMESPACE, {"metadata": {"name": machine.name}})
            if status != 201:
                raise Failed(f"kube-apiserver on {machine.name} creates no object: {status} {text}")
            servers.append(server)
        for server, name in zip(servers, names):
            if not set(names) <= listed(server):
                raise Failed(f"kube-apiserver on {name} lists only {sorted(listed(server))}")
    return f"{len(servers)} API servers, one of them on the standby {', '.join(standbys(seen))}"
