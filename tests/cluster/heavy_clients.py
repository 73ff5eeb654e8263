"""Waiting, stalled and numerous clients harm no other client."""
import concurrent.futures
import contextlib
import json
import os
import shutil
import socket
import subprocess
import threading
from pathlib import Path

from grpc_frames import PATIENCE_SECONDS, PUT, GrpcConnection, field, framed
from names import replaced
from regent_test import ROOT, Failed
from regent_test.cgroup import MemoryCgroup
from regent_test.checks import require, until
from regent_test.clients import fetch, text
from regent_test.nodes import FAST_FLAGS, Node

LIMIT_BYTES = 128 << 20
CLIENTS = 200
VALUE = os.urandom(1_000_000)
LARGE_PUT, SMALL_PUT = framed(field(1, b"large") + field(2, VALUE)), framed(field(1, b"small") + field(2, VALUE[:20_000]))
LARGE_JSON = json.dumps({"key": text("large"), "value": text(VALUE)}).encode()
PATIENT = ("--election-timeout=3000", "--heartbeat-interval=100")  # a busy test machine must not change the leader

NSS_MODULE = """
#include <netdb.h>
#include <nss.h>
#include <string.h>
enum nss_status _nss_regenttest_gethostbyname2_r(const char* name, int family, struct hostent* host, char* buffer, size_t size,
                                                 int* error, int* host_error) {
  static char address[] = {127, 0, 0, 1}, *addresses[] = {address, 0}, *aliases[] = {0};
  *host_error = HOST_NOT_FOUND;
  if (family != AF_INET || strcmp(name, "member.test") != 0) return NSS_STATUS_NOTFOUND;
  *host = (struct hostent){"member.test", aliases, AF_INET, 4, addresses};
  return NSS_STATUS_SUCCESS;
}
"""


def fresh_folder(options, scenario):
    folder = Path(ROOT, "out/cluster", options.server, scenario)
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    return folder


def start_with(node, launcher, *flags):
    """The node's commands run without the launcher."""
    program, node.program = node.program, launcher
    node.start(*flags)
    node.program = program


def script(path, lines):
    path.write_text("#!/bin/sh\nset -e\n" + lines + "\n", encoding="utf-8")
    path.chmod(0o755)
    return str(path)


def metric(node, name):
    lines = fetch("127.0.0.1", node.metrics_port, "/metrics", timeout=PATIENCE_SECONDS)[1].splitlines()
    return next((float(line.split()[-1]) for line in lines if line.startswith(name + " ")), None)


class SmallMachines:
    """Voters and then spares, each in a cgroup of its own. They start as many threads as their memory allows."""

    def __init__(self, stack, options, scenario, voters, spares=0):
        folder = fresh_folder(options, scenario)
        self.nodes = [stack.enter_context(Node(options.binary, folder, f"n{number + 1}")) for number in range(voters + spares)]
        self.groups = {node: stack.enter_context(MemoryCgroup(LIMIT_BYTES)) for node in self.nodes}
        self.peaks = {}
        first, *others = self.nodes
        first.start(*FAST_FLAGS)
        first.settle()
        first.regent("set", f"voters={voters}")
        first.regent("set", "standbys=0")
        for node in others:
            node.start(f"--join={first.token()}", *FAST_FLAGS)
            node.settle()
        roles = {node.name: "voter" if number < voters else "spare" for number, node in enumerate(self.nodes)}
        until(lambda: first.roles() == roles, "the roles")
        self.restart(self.nodes)

    def restart(self, nodes, *flags):
        for node in nodes:
            node.stop()
        for node in nodes:
            start_with(node, self.groups[node].launcher(node.program, Path(node.data).parent), *PATIENT, *flags)
        for node in nodes:
            until(lambda node=node: node.client().put("ready", "yes"), f"{node.name} to serve")

    def survive(self, what, clients):
        """Runs the functions at the same time, and returns their results."""
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            running = [pool.submit(client) for client in clients]
            while concurrent.futures.wait(running, 0.05).not_done:
                for node, group in self.groups.items():
                    self.peaks[node.name] = max(self.peaks.get(node.name, 0), group.anonymous_bytes() >> 20)
        for node, group in self.groups.items():
            require(not group.killed() and node.running(), f"{what}: {node.name} has run out of memory")
        return [one.result() for one in running]

    def put_at_once(self, what, nodes, put):
        """Each client has a connection of its own, and all puts must succeed."""
        ready = threading.Barrier(CLIENTS)
        clients = [lambda number=number: put(nodes[number % len(nodes)], ready) for number in range(CLIENTS)]
        done = sum(self.survive(what, clients))
        require(done == CLIENTS, f"{what}: only {done} of {CLIENTS} puts have succeeded")

    def result(self):
        for node in self.nodes:
            until(lambda node=node: metric(node, "regent_request_memory_bytes") == 0, f"{node.name} to free the memory of requests")
        return "highest anonymous memory in MiB: " + ", ".join(f"{name} {peak}" for name, peak in self.peaks.items())


def put_by_grpc(node, ready):
    ready.wait()
    with GrpcConnection(node.client_port) as connection:
        return connection.put(LARGE_PUT)


def put_by_json(node, ready):
    ready.wait()
    with contextlib.closing(node.client(PATIENCE_SECONDS)) as client:
        return client.request("POST", "/v3/kv/put", LARGE_JSON)[0] == 200


def large_puts_on_member(options):
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "large_puts_on_member", 1)
        machines.put_at_once("gRPC", machines.nodes, put_by_grpc)
        machines.put_at_once("JSON", machines.nodes, put_by_json)
        connection = stack.enter_context(GrpcConnection(machines.nodes[0].client_port))
        compressed = framed(field(1, b"large") + field(2, bytes(len(VALUE))), compressed=True)
        done = machines.survive("one connection", [lambda: connection.put(*[LARGE_PUT, compressed] * (CLIENTS // 2))])
        require(done == [CLIENTS], f"only {done} of {CLIENTS} puts on one connection have succeeded")
        return machines.result()


def large_puts_on_spare(options):
    """The leader also receives the writes of its followers."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "large_puts_on_spare", 3, spares=1)
        machines.put_at_once("through the spare", machines.nodes[3:], put_by_grpc)
        machines.put_at_once("through all nodes", machines.nodes, put_by_grpc)
        return machines.result()


def silent_uploads(options):
    """Far more clients than the budget admits stop in the middle of a request. Those that continue are served before them."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "silent_uploads", 1)
        node = machines.nodes[0]
        for _ in range(CLIENTS // 2):
            stack.enter_context(GrpcConnection(node.client_port)).start(PUT, LARGE_PUT)
            plain = stack.enter_context(socket.create_connection(("127.0.0.1", node.client_port)))
            plain.sendall(b"POST /v3/kv/put HTTP/1.1\r\nHost: test\r\nContent-Length: %d\r\n\r\n" % len(LARGE_JSON) + LARGE_JSON[:60_000])
        until(lambda: metric(node, "regent_requests_waiting_for_memory") != 0, "requests that wait")
        connection = stack.enter_context(GrpcConnection(node.client_port))
        for what, put in ("small", lambda: connection.put(SMALL_PUT)), ("large", lambda: connection.put(LARGE_PUT)), \
                ("JSON", lambda: put_by_json(node, threading.Barrier(1))):
            require(machines.survive(what, [put]) == [1], f"the {what} put has failed")
            require(metric(node, "regent_requests_waiting_for_memory"), f"the {what} put has not passed requests that wait")
        return "three puts have passed the silent ones"


def stalled_watchers_on_spare(options):
    """First the spare has the larger budget, so that the member must end the stalled streams. Then the spare itself must."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "stalled_watchers_on_spare", 1, spares=1)
        member, spare = machines.nodes
        for short_of_memory, flags in (member, [f"--response-memory-bytes={1 << 30}"]), (spare, []):
            machines.restart([spare], *flags)
            with contextlib.ExitStack() as clients:
                watch_beside_stalled(clients, machines, short_of_memory)
        return machines.result()


def watch_beside_stalled(stack, machines, short_of_memory):
    events, value, spare = 40, VALUE[:400_000], machines.nodes[1]
    for _ in range(40):
        stack.enter_context(GrpcConnection(spare.client_port)).watch(b"watched")
    reader, writer = (stack.enter_context(GrpcConnection(spare.client_port)) for _ in range(2))
    watch = reader.watch(b"watched")

    def write():
        for number in range(events):
            require(writer.put(framed(field(1, b"watched") + field(2, value + b"<%d>" % number))), f"put {number} has failed")
        until(lambda: "does not read" in Path(short_of_memory.log).read_text(encoding="utf-8"), f"{short_of_memory.name} to free memory")
        require(writer.put(framed(field(1, b"watched") + field(2, b"the last one"))), "the last put has failed")

    machines.survive("stalled watchers", [write, lambda: reader.run_until(lambda: watch.is_over or b"the last one" in watch.responses[-1])])
    require(not watch.is_over, "the watch of a client that reads has ended")
    received = b"".join(watch.responses)
    require(all(value[-8:] + b"<%d>" % number in received for number in range(events)), "the client that reads has missed events")


def large_event_on_spare(options):
    """A member with much memory sends one event to many stalled watchers of a spare with little."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "large_event_on_spare", 1, spares=1)
        member, spare = machines.nodes
        machines.restart([member], f"--response-memory-bytes={1 << 30}")
        until(lambda: spare.client().put("ready", "again"), "the spare to serve")
        for _ in range(CLIENTS):
            stack.enter_context(GrpcConnection(spare.client_port)).watch(b"large")
        writer = stack.enter_context(GrpcConnection(member.client_port))

        def write():
            require(writer.put(LARGE_PUT), "the put has failed")
            until(lambda: not spare.running() or metric(member, "regent_response_memory_bytes") == 0
                  and "does not read" in Path(spare.log).read_text(encoding="utf-8"), "the spare to receive the events")

        machines.survive("one event", [write])
        require(spare.client().put("key", "value"), "the spare does not serve")
        return machines.result()


def spare_resolves_with_nss(options):
    """Only a module of the name service switch knows the member's name."""
    folder = fresh_folder(options, "spare_resolves_with_nss")
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", folder / "libnss_regenttest.so.2"], input=NSS_MODULE, text=True, check=True)
    program = script(folder / "with-module", f'LD_LIBRARY_PATH="{folder}" exec "{options.binary}" "$@"')
    with replaced("/etc/nsswitch.conf", "hosts: files regenttest\n", folder), replaced("/etc/resolv.conf", "nameserver 127.0.0.1\n", folder), \
            Node(program, folder, "n1", FAST_FLAGS) as member, Node(program, folder, "n2", FAST_FLAGS) as spare:
        member.start(f"--initial-advertise-peer-urls=https://member.test:{member.peer_port}")
        member.settle()
        member.regent("set", "voters=1")
        member.regent("set", "standbys=0")
        spare.start(f"--join={member.token()}")
        until(lambda: "role\":\"spare" in Path(spare.log).read_text(encoding="utf-8"), "the spare to serve")
        require(spare.client().put("key", "value"), "a put through the spare has failed")
        return "the spare has reached its member by name"


def throttled_neighbour(options):
    """The kernel's figures are those of a machine with a throttled pod: first with idle CPUs, then without."""
    folder = fresh_folder(options, "throttled_neighbour")
    (folder / "pressure").mkdir()
    (folder / "pressure/cpu").write_text("some avg10=90.00 avg60=90.00 avg300=90.00 total=1\n", encoding="ascii")
    (folder / "pressure/io").write_text("some avg10=7.00 avg60=0.00 avg300=0.00 total=1\n", encoding="ascii")
    (folder / "stat").write_text("cpu  500 0 0 9500 0 0 0 0 0 0\n", encoding="ascii")
    if not Path("/proc/pressure").is_dir():
        raise Failed("this test needs a kernel with pressure stall information")
    inside = script(folder / "inside", f'mount --bind "{folder}/pressure" /proc/pressure\nmount --bind "{folder}/stat" /proc/stat\n'
                                       f'mount -t tmpfs tmpfs /sys/fs/cgroup\nexec "{options.binary}" "$@"')
    with Node(options.binary, folder, "n1") as node:
        start_with(node, script(folder / "launcher", f'exec unshare --mount "{inside}" "$@"'))
        said = until(lambda: "I/O 7%" in (said := node.run("status", "n1")[1]) and said, "the pressure in the status")
        require("CPU 0%" in said, f"an idle machine is under pressure:\n{said}")
        (folder / "stat").write_text("cpu  9500 0 0 9500 0 0 0 0 0 0\n", encoding="ascii")
        until(lambda: "CPU 90%" in node.run("status", "n1")[1], "the pressure of a machine without idle time")
        return "the pressure counts only without idle time"


SCENARIOS = [large_puts_on_member, large_puts_on_spare, silent_uploads, stalled_watchers_on_spare, large_event_on_spare,
             spare_resolves_with_nss, throttled_neighbour]
