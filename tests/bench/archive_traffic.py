"""Counts the Ethernet frames between a quiet control plane and its bucket, and extrapolates them to a day."""
import contextlib
import json
import os
import subprocess
import time
from pathlib import Path

import network
from apiserver import TOKEN, ApiServer
from archiving import Archiving, certificates_for
from regent_test import ROOT, Failed, processes
from regent_test.checks import until
from regent_test.object_stores import MinIO, install
from servers import regent_binary

FOLDER = Path(ROOT, "out/bench/data/traffic")
IDLE_SECONDS = 20
QUIET_SECONDS = IDLE_SECONDS + 5
LOGS_A_DAY = 1440
INTERVALS_BETWEEN_AUDITS = 8
PADDING = [f"{number:040}.example" for number in range(92)]  # makes the certificate 5 kB long, like a public chain


class RemoteMinIO(MinIO):
    """Runs in the network namespace "bucket"."""

    def prepare(self):
        command, variables = super().prepare()
        return ["ip", "netns", "exec", "bucket", *command, f"--idle-timeout={IDLE_SECONDS}s"], variables | {"PATH": os.environ["PATH"]}

    def counters(self, file, title):
        lines = Path(f"/proc/{self.process.pid}/net/{file}").read_text().splitlines()
        return [line.split(":")[1].split() for line in lines if line.strip().startswith(title + ":")]

    def wire_bytes(self):
        counters, = self.counters("dev", "eth0")
        return int(counters[0]) + int(counters[8])

    def connections(self):
        return int(dict(zip(*self.counters("snmp", "Tcp"), strict=True))["PassiveOpens"])

    def logs(self):
        return {name: size for name, size in self.objects().items() if "/log/" in name}


@contextlib.contextmanager
def remote_bucket():
    with network.Network(["bucket"]) as cables:
        for link, namespace in ("cluster", None), ("eth0", "bucket"):
            network.ip("link", "set", link, "gso_max_segs", "1", namespace=namespace)  # each frame counts with its headers
        address = cables.address("bucket")
        with RemoteMinIO(FOLDER / "bucket", address, certificates_for(FOLDER, address, PADDING)) as store:
            yield store


@contextlib.contextmanager
def control_plane(server, tools):
    with contextlib.ExitStack() as stack:
        api = ApiServer(f"{tools}/kube-apiserver", server.endpoint, server.folder)
        stack.callback(api.kill)
        api.start()
        config = server.folder / "kubeconfig"
        config.write_text(json.dumps({
            "clusters": [{"name": "c", "cluster": {"server": f"https://127.0.0.1:{api.port}", "insecure-skip-tls-verify": True}}],
            "users": [{"name": "u", "user": {"token": TOKEN}}], "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
            "current-context": "c"}))
        running = [api.process]
        for name in "kube-controller-manager", "kube-scheduler":
            running.append(processes.start([f"{tools}/{name}", f"--kubeconfig={config}", "--secure-port=0"], server.folder / f"{name}.log"))
            stack.callback(processes.kill, running[-1])
            lease = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/" + name
            until(lambda lease=lease: api.request("GET", lease)[0] == 200, f"the lease of {name}", pause=1)
        until(lambda: api.request("GET", "/api/v1/namespaces/default/serviceaccounts/default")[0] == 200, "the controllers", pause=1)
        yield
        if not all(map(processes.running, running)):
            raise Failed(f"a part of the control plane has ended: see {server.folder}")


def measure_uploads(server, store, minutes):
    """Returns the bytes for each log. Both readings fall between two uploads."""
    def read():
        seen = server.archive()
        return seen["restorable_mark"], seen["restorable_revision"], seen["log_bytes"], store.connections(), store.wire_bytes()
    time.sleep(QUIET_SECONDS + 10)
    before = read()
    time.sleep(60 * minutes)
    logs, revisions, stored, connections, wire = (end - begin for begin, end in zip(before, read(), strict=True))
    print(f"{minutes} minutes: {revisions} revisions, {logs} logs of {stored} bytes, {connections} connections, {wire} bytes on the wire", flush=True)
    if logs != minutes or connections < logs:
        raise Failed("each minute should have one log, on a new connection")
    return wire / logs


def force_base(server):
    """Makes the archive prune its objects, and store and verify one base. Returns the status with that base.

    Bases are at least ten intervals apart, and a node that waits for the next base prunes in each interval. A short interval avoids
    that wait. The short interval also restarts the audits, so every call causes the same number of them.
    """
    base = server.archive()["base_mark"]
    server.regent("set", "archive-interval=1s")
    server.regent("set", f"archive-keep={IDLE_SECONDS}s")
    seen = server.archive(lambda seen: seen["base_mark"] > base)
    server.regent("set", "archive-keep=30d")
    server.regent("set", f"archive-interval={IDLE_SECONDS}s")
    server.archive(lambda seen: seen["verified_mark"] > base)
    time.sleep(INTERVALS_BETWEEN_AUDITS + QUIET_SECONDS)
    return seen


def measure_upkeep(server, store):
    """Forces bases until the logs have been listed, verified and deleted. Returns the bytes for each log, and for a base.

    The logs are verified in the first round and deleted in a later one. At least one of four rounds therefore has only a base.
    """
    server.regent("set", "archive-interval=1s")
    server.archive(lambda seen: seen["age_seconds"] == 0)
    server.regent("set", f"archive-interval={IDLE_SECONDS}s")  # audits become rare; the uploads have counted them
    logs, rounds = store.logs(), []
    time.sleep(INTERVALS_BETWEEN_AUDITS + QUIET_SECONDS)
    while len(rounds) < 4 or logs.keys() & store.logs().keys():
        before = store.wire_bytes()
        seen = force_base(server)
        rounds.append(store.wire_bytes() - before)
    print(f"bases of {seen['base_bytes']} bytes after {len(logs)} logs: {rounds} bytes on the wire", flush=True)
    return (sum(rounds) - len(rounds) * min(rounds)) / len(logs), min(rounds)


def traffic(options):
    install("minio")
    if "ETCD_TOOLS" not in os.environ:
        os.environ["ETCD_TOOLS"] = subprocess.check_output([f"{ROOT}/tests/tools/packaged"], text=True).strip()
    if refusal := network.enter():
        raise Failed(refusal)
    with remote_bucket() as store, Archiving(regent_binary(), FOLDER / "server") as server:
        with control_plane(server, os.environ["ETCD_TOOLS"]):
            server.begin(store.flags("site"))
            upload = measure_uploads(server, store, options.minutes)
        upkeep, base = measure_upkeep(server, store)
    shares = {"uploads": upload * LOGS_A_DAY, "lists, verification and deletion": upkeep * LOGS_A_DAY, "one base": base}
    print(f"a day: {sum(shares.values()) / 1e6:.1f} MB (goal: 25); " + "; ".join(f"{name} {size / 1e6:.2f}" for name, size in shares.items()))
