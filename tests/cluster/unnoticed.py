"""Clients of the members that survive a change of leader see no error, and each of their writes takes effect once."""
import collections
import concurrent.futures
import contextlib
import signal
import threading
import time

from canaries import must_fail
from kubernetes import ApiServer, Objects
from membership import etcdctl, id_of
from regent_test import Failed
from regent_test.clients import text
from regent_test.ports import free_ports
from time_limits import allowed

WRITERS_EACH = 4
LEASE = 7
POWER_LOSSES = 10


class Clients:
    """Each writer puts a key of its own again and again. Other clients read, and ask for the time of a lease."""

    def __init__(self):
        self.lock = threading.Lock()
        self.answered, self.errors = collections.Counter(), collections.Counter()
        self.slowest = 0, ""  # the seconds of a call, and its client

    def repeat(self, member, name, path, body, stopping):
        client = member.client(timeout=allowed(10))
        while not stopping.is_set():
            begun = time.monotonic()
            answer = client.post(path, body)
            with self.lock:
                self.slowest = max(self.slowest, (time.monotonic() - begun, name))
                if answer is None:
                    self.errors[f"{path}: {client.error}"] += 1
                else:
                    self.answered[name] += 1
            time.sleep(0.001)
        client.close()

    def await_answers(self, names):
        before, end = self.answered.copy(), time.monotonic() + allowed(30)
        while any(self.answered[name] < before[name] + 3 for name in names):
            if time.monotonic() > end:
                raise Failed(f"some clients get no answers: {dict(self.errors)}")
            time.sleep(0.01)

    @contextlib.contextmanager
    def through(self, members):
        requests = {}
        for member in members:
            for key in (f"puts/{member.name}/{writer}" for writer in range(WRITERS_EACH)):
                requests[key] = member, "/v3/kv/put", {"key": text(key), "value": text("value")}
            requests[f"reads/{member.name}"] = member, "/v3/kv/range", {"key": text("any")}
            requests[f"leases/{member.name}"] = member, "/v3/lease/timetolive", {"ID": LEASE}
        stopping = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(requests)) as pool:
            running = [pool.submit(self.repeat, member, name, path, body, stopping) for name, (member, path, body) in requests.items()]
            try:
                self.await_answers(requests)
                yield
                self.await_answers(requests)
            finally:
                stopping.set()
        for client in running:
            client.result()

    def puts(self):
        return {name: count for name, count in self.answered.items() if name.startswith("puts/")}

    def check(self, member):
        if self.errors:
            raise Failed(f"requests have failed: {dict(self.errors)}")
        for key, count in self.puts().items():
            version = int(member.client().post("/v3/kv/range", {"key": text(key)})["kvs"][0]["version"])
            if version != count:
                raise Failed(f"{key} has version {version} after {count} acknowledged puts")


def lose(cluster, leader, how):
    """A stopped process keeps its connections open and silent, like a machine without power."""
    leader.process.send_signal(how)
    cluster.leader(among=[member for member in cluster.members if member is not leader])


def bring_back(cluster, member):
    member.stop()
    member.start()
    cluster.await_serving([member])


def move_leader(cluster, target):
    etcdctl([cluster.leader()], "move-leader", id_of(cluster.members, target.name))


def no_failed_request(cluster, options):
    """The leader is killed, loses power and hands over, each --kills times. For etcd, it only counts the errors."""
    if cluster.members[0].client().post("/v3/lease/grant", {"ID": LEASE, "TTL": 36000}) is None:
        raise Failed("no lease was granted")
    clients = Clients()
    for _ in range(options.kills):
        for how in (signal.SIGKILL, signal.SIGSTOP):
            leader = cluster.leader()
            with clients.through([member for member in cluster.members if member is not leader]):
                lose(cluster, leader, how)
            bring_back(cluster, leader)
        with clients.through(cluster.members):
            move_leader(cluster, cluster.followers()[0])
    said = f"{3 * options.kills} changes of leader, {sum(clients.puts().values())} puts, {sum(clients.errors.values())} failed requests"
    if options.server == "regent":
        clients.check(cluster.members[0])
        cluster.members[0].client().put(next(iter(clients.puts())), "once more")
        must_fail(lambda: clients.check(cluster.members[0]), "acknowledged puts")
    return said


def kube_apiserver_through_power_losses(cluster, options):
    """An API server with one endpoint creates objects while the leader, another member, loses power again and again."""
    own, others = cluster.members[0], cluster.members[1:]
    losses = POWER_LOSSES if options.tier == "full" else 2
    with ApiServer(cluster.folder, own.client_url, free_ports(1)[0]) as server, Objects(server) as objects:
        objects.await_after(time.monotonic())
        objects.failures.clear()  # until its namespace exists, the API server creates nothing
        for _ in range(losses):
            while (leader := cluster.leader()) is own:
                move_leader(cluster, others[0])
            lose(cluster, leader, signal.SIGSTOP)
            objects.await_after(time.monotonic())
            bring_back(cluster, leader)
    if objects.failures and options.server == "regent":
        raise Failed(f"{len(objects.failures)} objects were not created: {objects.failures[:3]}")
    return f"{losses} power losses, {len(objects.acknowledged)} objects, {len(objects.failures)} failed requests"
