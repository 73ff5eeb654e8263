"""Two kube-apiservers under load move from three members of etcd, with TLS and users, go back, and move again."""
import collections
import contextlib
import itertools
import json
import re
import time

from kubernetes import NAMESPACE, ApiServer, Objects
from regent_test.checks import PATIENCE_SECONDS, refused, require, succeeded, until
from regent_test.ports import free_ports
from sides import Etcd, Regent

# An election on a busy machine would fail requests, whatever the move does.
PATIENT = ["--election-timeout=3000"]


class Requests(Objects):
    """Also updates each object, and finds the update in a consistent list."""

    numbers = itertools.count()

    def __init__(self, server):
        super().__init__(server, pause=0.1)
        self.durations = []

    def create(self, _):
        client = self.server.client()
        client.connection.timeout = PATIENCE_SECONDS
        while not self.stopping.wait(self.pause):
            name = f"object-{next(self.numbers)}"
            body = {"metadata": {"name": name}}
            if self.send(client, name, "POST", NAMESPACE, body):
                self.acknowledged.add(name)
                self.times.append(time.monotonic())
                self.send(client, "updated", "PUT", f"{NAMESPACE}/{name}", body | {"data": {"state": "updated"}})
                self.send(client, "updated", "GET", f"{NAMESPACE}?fieldSelector=metadata.name={name}")

    def send(self, client, expected, *request):
        begun = time.monotonic()
        status, answer = client.call(*request)
        self.durations.append(time.monotonic() - begun)
        if status not in (200, 201) or expected not in answer:
            self.failures.append(f"{time.strftime('%T')} {request[:2]}: {status} {answer}")
        return status == 201

    def check(self):
        require(not self.failures, f"{len(self.failures)} requests have failed: {self.failures[:3]}")
        super().check()

    def await_more(self):
        count = len(self.acknowledged) + 60
        until(lambda: len(self.acknowledged) >= count or self.failures, "more objects")


def api_server(site, side, number, *flags):
    server = ApiServer(site.folder / f"api{number}-on-{side.first.name}", side.urls, free_ports(1)[0])
    server.command += [f"--advertise-address=10.10.10.{number}", *flags]
    if site.server_flags:
        server.command += [f"--etcd-cafile={site.folder}/ca.crt", f"--etcd-certfile={site.folder}/root.crt", f"--etcd-keyfile={site.folder}/root.key"]
    return server


def count_lists(servers):
    """How often the watch caches have listed each resource."""
    lists = collections.Counter()
    for server in servers:
        page = server.client().call("GET", "/metrics")[1]
        counts = re.findall(r"^apiserver_watch_cache_initializations_total(\S*) (\d+)$", page, re.MULTILINE)
        require(counts, "an API server reports no watch caches")
        lists.update({resource: int(count) for resource, count in counts})
    return lists


def switch_under_load(etcd, regent, servers):
    """Returns the loads and the new lists. The compaction passes the last event of most watches."""
    with contextlib.ExitStack() as stack:
        loads = [stack.enter_context(Requests(server)) for server in servers]
        loads[0].await_more()
        revision = etcd.first.revision()
        loads[1].await_more()
        succeeded(regent.first.etcdctl("compact", str(revision)))
        before = count_lists(servers)
        regent.switch()
        etcd.require_fence()
        refused(regent.first.etcdctl("get", "nothing", f"--rev={revision - 1}"), "compacted")
        for load in loads:
            load.await_more()
    return loads, count_lists(servers) - before


def move_control_plane(site, version):
    site.use_tls()
    etcd, regent = Etcd(site, 3, version, PATIENT), Regent(site, 3, healing=True)
    etcd.enable_users()
    with api_server(site, etcd, 2) as forgotten, Requests(forgotten) as early:
        regent.follow(etcd)
        early.await_more()
        early.stopping.set()
        servers = [site.enter_context(api_server(site, regent, 1))]
        until(lambda: "/registry/masterleases/10.10.10.2" in refused(regent.move("switch"), "directly"), "the forgotten API server's key", pause=1)
    servers.append(site.enter_context(api_server(site, regent, 2)))
    first, lists = switch_under_load(etcd, regent, servers)
    regent.go_back(etcd, first[0].check)
    second, later_lists = switch_under_load(etcd, regent, servers)
    # The watches of 3.4.23 get no last progress notification, which shows that the count notices a list.
    require(bool(lists + later_lists) == (version == "3.4"), f"the switches have caused the lists {dict(lists)} and {dict(later_lists)}")
    seen = regent.evidence()
    require(seen["compared_reads"] and not seen["different_reads"] and not seen["difference"], f"the evidence is {json.dumps(seen)}")
    succeeded(regent.move("finish"))
    etcd.kill()
    with Requests(servers[0]) as last:
        last.acknowledged.update(*(load.acknowledged for load in (early, *first, *second)))
        last.await_more()
    durations = [duration for load in first + second for duration in load.durations]
    return f"etcd {seen['version']}: {len(durations)} requests, the longest took {max(durations):.2f} s; {lists.total()} and {later_lists.total()} new lists"


def kubernetes_on(version):
    def scenario(site):
        return move_control_plane(site, version)
    scenario.__name__ = "kubernetes_on_" + version.replace(".", "_")
    return scenario


SCENARIOS = [kubernetes_on(version) for version in ("3.4", "3.5", "3.6", "3.7")]
