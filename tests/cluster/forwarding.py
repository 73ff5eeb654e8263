"""Clients notice nothing of faults on other machines, also on a node that forwards their calls, and forwarded calls fit its memory."""
import concurrent.futures
import contextlib
import functools
import json
import os
import random
import signal
import threading
import time

from disks import throttled_disk
from grpc_frames import PUT, WATCH, GrpcConnection, field, framed
from heavy_clients import SmallMachines, fresh_folder, metric
from kubernetes import ApiServer, Objects
from regent_test.checks import require, until
from regent_test.clients import text
from regent_test.clusters import form_cluster
from regent_test.nodes import Node
from regent_test.ports import free_ports
from regent_test.threads import beside
from time_limits import allowed
from unnoticed import LEASE, POWER_LOSSES, Clients

CALL_SECONDS_MAX = 2
RANGE, TXN = "/etcdserverpb.KV/Range", "/etcdserverpb.KV/Txn"


def form_site(stack, options, scenario, standbys, flags=()):
    """Returns the members, and the spare."""
    folder = fresh_folder(options, scenario)
    *members, spare = nodes = [stack.enter_context(Node(options.binary, folder, f"n{number + 1}", flags)) for number in range(4 + standbys)]
    form_cluster(members[:3])
    members[0].regent("set", f"standbys={standbys}")
    for node in nodes[3:]:
        node.start("--join=" + members[0].token())
        node.settle()
    require(members[0].roles()[spare.name] == "spare", "the last node is no spare")
    return members, spare


def answering(node):
    return until(node.client().status, f"the status of {node.name}")["header"]["member_id"]


def member_of(spare, members):
    used = answering(spare)
    return next(member for member in members if answering(member) == used)


def await_whole(members):
    for member in members:
        member.regent("status", "--wait=ha,synced", "--timeout=120s")


@contextlib.contextmanager
def without(member, how):
    """A stopped process keeps its connections open and silent, like a machine without power."""
    member.process.send_signal(how)
    yield
    member.stop()
    member.start()
    until(lambda: member.run("status")[0] != 3, f"{member.name} to start")


def no_call_fails_on_sound_nodes(options):
    """The next fault comes while a member whose disk has hung still forwards."""
    chance, clients, faults = random.Random(options.seed), Clients(), 100 if options.tier == "full" else 6
    with contextlib.ExitStack() as stack:
        members, spare = form_site(stack, options, "no_call_fails_on_sound_nodes", standbys=1)
        require(spare.client().post("/v3/lease/grant", {"ID": LEASE, "TTL": 36000}), "no lease was granted")
        require(spare.client().put("first", "key"), "the first put fails")
        time.sleep(2)  # until the spare has learned that the store is not empty, so that its writes get names
        for number in range(faults):
            await_whole(members)
            victim = chance.choice([member_of(spare, members), chance.choice(members)])
            fault = [throttled_disk(victim, chance.choice([1600, 4000])), without(victim, signal.SIGSTOP), without(victim, signal.SIGKILL)][number % 3]
            with clients.through([node for node in (*members, spare) if node is not victim]), fault:
                time.sleep(2.5)
            require(not clients.errors, f"in fault {number}, on {victim.name}, calls have failed: {dict(clients.errors)}")
        clients.check(spare)
    said = f"{faults} faults, {clients.answered.total()} calls, the slowest {clients.slowest[1]} with {clients.slowest[0]:.2f} s"
    require(clients.slowest[0] <= allowed(CALL_SECONDS_MAX), said)
    return said


def kube_apiserver_on_a_spare(options):
    losses = POWER_LOSSES if options.tier == "full" else 2
    with contextlib.ExitStack() as stack:
        members, spare = form_site(stack, options, "kube_apiserver_on_a_spare", standbys=0)
        server = stack.enter_context(ApiServer(os.path.dirname(spare.data), spare.client_url, free_ports(1)[0]))
        with Objects(server) as objects:
            objects.await_after(time.monotonic())
            objects.failures.clear()  # until its namespace exists, the API server creates nothing
            for _ in range(losses):
                await_whole(members)
                with without(member_of(spare, members), signal.SIGSTOP):
                    time.sleep(3)
                    objects.await_after(time.monotonic())
    require(not objects.failures, f"{len(objects.failures)} objects were not created: {objects.failures[:3]}")
    return f"{losses} power losses, {len(objects.acknowledged)} objects"


def spare_answers_like_a_member(options):
    """At the limits of size, with a token that has expired on the other members, and for a status whose member is lost."""
    with contextlib.ExitStack() as stack:
        flags = ("--auth-token-ttl=3", "--bcrypt-cost=4", f"--response-memory-bytes={16 << 20}")
        members, spare = form_site(stack, options, "spare_answers_like_a_member", 0, flags)
        own, forwarded = members[0].client(), spare.client()
        largest = next(size for size in range(1536 << 10, 0, -1) if own.put("a", bytes(size)))
        time.sleep(2)  # until the spare has learned that the store is not empty, so that its writes get names
        for client in [member.client() for member in members] + [forwarded]:
            require(client.put("c", bytes(largest)), f"a node refuses what another takes: {client.error}")
        own.put("b", bytes(largest - 10))
        three = {"key": text("a"), "range_end": text("d")}
        require(not forwarded.post("/v3/kv/range", three) and "read in pages" in forwarded.error, f"a large read ends with: {forwarded.error}")

        root, silent = {"name": "root", "password": "secret"}, member_of(spare, members)
        for path, body in ("user/add", root), ("user/grant", {"user": "root", "role": "root"}), ("enable", {}):
            require(forwarded.post("/v3/auth/" + path, body), f"{path}: {forwarded.error}")
        login = {"Authorization": forwarded.post("/v3/auth/authenticate", root)["token"]}
        put = functools.partial(forwarded.request, "POST", "/v3/kv/put", json.dumps({"key": text("b")}), login)
        for _ in range(25):
            put()
            time.sleep(0.2)
        silent.process.send_signal(signal.SIGSTOP)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            status = pool.submit(spare.run, "status")
            require(b"invalid auth token" in (said := put()[1]), f"the client is not told to log in again: {said}")
        require(spare.name in status.result()[1], f"the status says: {status.result()}")
    return f"a value of {largest} bytes"


@contextlib.contextmanager
def forwarding(member, other):
    """The member's disk is slow, but does not hang, so it can still answer what it does not forward. Without writes, it
    would count as sound after 30 seconds."""
    stopping, client = threading.Event(), other.client()

    def write():
        while not stopping.wait(0.1):
            client.put("busy", "yes")

    with throttled_disk(member, 150), beside([write], stopping):
        until(lambda: metric(member, "regent_forwarding") == 1, f"{member.name} to forward")
        yield
        require(metric(member, "regent_forwarding") == 1, f"{member.name} has stopped forwarding")


def key_of(number):
    return b"list/%03d" % number


def listed_bytes(node, path, first, end):
    request = field(1, first) + field(2, end)
    with GrpcConnection(node.client_port) as connection:
        call = connection.start(path, framed(request if path == RANGE else field(2, field(1, request))))
        connection.run_until(lambda: call.is_over)
        return sum(map(len, call.responses))


def forwarded_lists(options):
    """A spare refuses a list that it cannot hold. A member reads it from its own store, unless it is too large for any transaction."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "forwarded_lists", 3, spares=1)
        first, slow, _, spare = machines.nodes
        with GrpcConnection(first.client_port) as connection:
            for number in range(200):
                require(connection.put(framed(field(1, key_of(number)) + field(2, os.urandom(1_000_000)))), "a put has failed")
        with forwarding(slow, first):
            for node, path in ((node, path) for node in (spare, slow) for path in (RANGE, TXN)):
                what = f"{path} through {node.name}"
                for megabytes, count in (200, 1), (10, 20), (7, 20):
                    lists = [functools.partial(listed_bytes, node, path, key_of(10 * number), key_of(10 * number + megabytes)) for number in range(count)]
                    is_refused = megabytes > 8 if path == TXN else megabytes == 200 and node is spare
                    sizes = {size // 1_000_000 for size in machines.survive(what, lists)}
                    require(sizes == {0 if is_refused else megabytes}, f"{what}: the lists of {megabytes} MB have {sizes} MB")
        return machines.result()


def forwarded_crowds(options):
    """A spare holds puts while no member answers. Then a member with many watches begins to forward, and their clients return."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "forwarded_crowds", 3, spares=1)
        *members, spare = machines.nodes
        connections = [stack.enter_context(GrpcConnection(spare.client_port)) for _ in range(60)]
        for member in members:
            member.process.send_signal(signal.SIGSTOP)
        puts = {connection: [connection.start(PUT, framed(field(1, b"key") + field(2, bytes(3000)))) for _ in range(90)] for connection in connections}
        for member in members:
            member.process.send_signal(signal.SIGCONT)
        machines.survive("puts", [lambda one=one: one.run_until(lambda: all(put.is_over for put in puts[one])) for one in connections])
        done = sum(len(put.responses) for calls in puts.values() for put in calls)

        def watch(connection):
            watches = [connection.start(WATCH, framed(field(1, field(1, b"watched"))), ends=False) for _ in range(100)]
            connection.run_until(lambda: all(one.responses or one.is_over for one in watches))
            return sum(bool(one.responses) for one in watches)

        connections = [stack.enter_context(GrpcConnection(members[1].client_port)) for _ in range(60)]
        watchers = [lambda one=one: watch(one) for one in connections]
        require(sum(machines.survive("own watches", watchers)) == 6000, "not all watches are created")
        with forwarding(members[1], members[0]):
            require(sum(machines.survive("forwarded watches", watchers)) == 6000, "not all watches have returned")
            require(members[1].client().post("/v3/kv/range", {"key": text("key")}), "the member does not serve")
        return f"{done} of 5400 puts; {machines.result()}"


SCENARIOS = [no_call_fails_on_sound_nodes, spare_answers_like_a_member, forwarded_lists, forwarded_crowds]
