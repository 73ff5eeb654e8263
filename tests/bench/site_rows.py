"""Row 26: a site of five machines, with the delays of a network and of flash.

Regent's nodes join with a token, and choose three voters and two standbys. etcd has three voters and two learners. Both use TLS
between the members. Clients call only the voters, because etcd's learners serve none.
"""
import functools
import json
import os
import socket
import subprocess

from metrics import cpu, latency
from regent_test import Failed, processes
from regent_test.checks import until
from regent_test.ports import free_ports
from rows import Group, Row
from servers import Running, RunningCluster
from session import program_path
from slow_syncs import launch_filtered

VOTERS, STANDBYS = 3, 2
ROUND_TRIP_US = 1000
UPDATES_PER_SECOND = 500


class SiteNode(Running):
    """A server behind bench_delay, which has a high priority: a network and a disk do not wait for the CPU of their host."""

    def __init__(self, binary, folder, sync_us):
        super().__init__(binary, folder)
        self.sync_us, self.delays = sync_us, None
        [self.relay_port] = free_ports(1)

    def launch(self):
        with socket.create_server(("127.0.0.1", self.relay_port)) as relay:
            syncs = launch_filtered(super().launch)
            command = ["nice", "-n", -10, program_path("bench_delay"), "--socket", relay.fileno(), "--target-port", self.peer_port,
                       "--link-us", ROUND_TRIP_US // 2, "--syncs", syncs, "--sync-us", self.sync_us]
            self.delays = subprocess.Popen([str(word) for word in command], pass_fds=(relay.fileno(), syncs), start_new_session=True)
            os.close(syncs)

    def stop(self, unused_signal):
        """An orderly stop would wait for the votes to move."""
        self.kill()
        processes.kill(self.delays)

    def ask(self, command):
        said = subprocess.run([self.binary.path, command, "--json", f"--data-dir={self.folder}/data"], capture_output=True, text=True,
                              check=False)
        if not said.stdout.startswith("{"):
            raise Failed(f"regent {command}: {said.stdout}{said.stderr}")
        return json.loads(said.stdout)


class Site(RunningCluster):
    """A subclass has `form`, which starts all five nodes."""

    def __init__(self, binary, folder, size, sync_us):
        self.sync_us = sync_us
        super().__init__(binary, folder, size)

    def make(self, name):
        node = SiteNode(self.binary, os.path.join(self.folder, name), self.sync_us)
        node.set_flags(f"--name={name}", f"--listen-peer-urls=https://127.0.0.1:{node.peer_port}", f"--max-learners={STANDBYS}",
                       f"--initial-advertise-peer-urls={self.peer_url(node)}", "--peer-auto-tls=true")
        return node

    def peer_url(self, member):
        return f"https://127.0.0.1:{member.relay_port}"

    def __enter__(self):
        try:
            self.form()
        except BaseException:
            self.__exit__()
            raise
        return self


class SiteWithLearners(Site):
    def form(self):
        RunningCluster.__enter__(self)
        for _ in range(STANDBYS):
            self.add_learner()


class HealingSite(Site):
    def form(self):
        first = self.members[0]
        for node in self.members:
            node.flags = [flag for flag in node.flags if not flag.startswith(("--initial-cluster", "--max-learners", "--peer-auto-tls"))]
            node.set_flags("--self-healing", "--local-announcements=false", f"--listen-metrics-urls=http://127.0.0.1:{free_ports(1)[0]}")
            if node is not first:
                node.set_flags("--join=" + first.ask("token")["join"])
            node.__enter__()
        until(lambda: (len(self.ready("voter")), len(self.ready("standby"))) == (VOTERS, STANDBYS), "three voters and two standbys")

    def ready(self, role):
        names = [one["name"] for one in self.members[0].ask("status")["members"] if (one["role"], one["state"]) == (role, "ready")]
        return [node for node in self.members if os.path.basename(node.folder) in names]

    @property
    def endpoint(self):
        return ",".join(node.endpoint for node in self.ready("voter"))


def make_site(sync_us, binary, folder):
    if binary.version().startswith("regent"):  # the variable ETCD may name another version of Regent
        return HealingSite(binary, folder, VOTERS + STANDBYS, sync_us)
    return SiteWithLearners(binary, folder, VOTERS, sync_us)


def updates(session):
    result = session.load(["--workload", "txn-update", "--value-bytes", 1024, "--rate", UPDATES_PER_SECOND, "--keys", 4096,
                           "--clients", 256, "--connections", VOTERS, "--seconds", session.sizes.seconds, "--warmup", 2], urgent=True)
    if result["latency_us"]["p50"] < ROUND_TRIP_US + session.server.sync_us:
        raise Failed(f"{session.side} writes faster than a round trip and a sync, so it gets around the delays")
    return result


def groups(sizes):
    return [Group([Row(name, f"a site of five, syncs of {sync_ms} ms: {UPDATES_PER_SECOND} updates of 1 kB a second",
                       [cpu(3), latency("p50", 1), latency("p99", 1)], updates)],
                  sizes.seconds + 20, make_servers=functools.partial(make_site, 1000 * sync_ms))
            for name, sync_ms in (("26a", 1), ("26b", 5))]
