"""Clients pile up connections, streams, watchers and leases. A node in 128 MiB refuses them before it runs out of memory."""
import contextlib
import resource
import socket
import ssl
from pathlib import Path

from grpc_frames import PUT, SETTINGS, WATCH, GrpcConnection, field, framed
from heavy_clients import SmallMachines, fresh_folder, metric, script, start_with
from regent_test import Failed
from regent_test.checks import require, until
from regent_test.clients import fetch, text
from regent_test.nodes import Node
from regent_test.ports import free_ports

SMALL_PUT = framed(field(1, b"key"))
GRANT = "/etcdserverpb.Lease/LeaseGrant"
FOR_A_DAY = framed(b"\x08\x80\xa3\x05")


def allow_descriptors():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def leak_connections(stack, port, most, wrap=lambda plain: plain):
    """Returns how many were accepted, and the reason in the GOAWAY frame."""
    for count in range(most):
        leaked = stack.enter_context(wrap(socket.create_connection(("127.0.0.1", port), 20)))
        leaked.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, SETTINGS, 0, 0, 0, 0, 0]))
        if (answer := leaked.recv(1000))[3:4] != bytes([SETTINGS]):
            return count, answer[17:].decode()
    raise Failed(f"{most} connections were accepted")


def leak_streams(stack, node):
    for count in range(0, 60_000, 100):
        connection = stack.enter_context(GrpcConnection(node.client_port))
        calls = [connection.start(WATCH, framed(field(1, field(1, b"watched"))), ends=False) for _ in range(100)]
        connection.run_until(lambda calls=calls: all(call.responses or call.is_over for call in calls))
        if any(call.is_over for call in calls):
            return count
    raise Failed("60,000 streams were accepted")


def leak_watchers(stack, node):
    for count in range(0, 300_000, 1000):
        creates = b"".join(framed(field(1, field(1, b"/watched/%d" % number))) for number in range(count, count + 1000))
        connection = stack.enter_context(GrpcConnection(node.client_port))
        call = connection.start(WATCH, creates, ends=False)
        connection.run_until(lambda call=call: len(call.responses) == 1000)
        if b"no memory for more watchers" in call.responses[-1]:
            return count
    raise Failed("300,000 watchers were accepted")


def leak_calls(stack, node):
    """Their requests never come."""
    for count in range(0, 100_000, 100):
        connection = stack.enter_context(GrpcConnection(node.client_port))
        for _ in range(100):
            connection.start(PUT, b"", ends=False)
        if connection.put(SMALL_PUT) == 0:
            return count
    raise Failed("100,000 calls were accepted")


def require_probes(node):
    for port, path in (node.client_port, "/readyz"), (node.client_port, "/metrics"), (node.metrics_port, "/livez"):
        require(fetch("127.0.0.1", port, path, timeout=20)[0] == 200, f"{path} of {node.name} fails")
    require(node.roles(), f"{node.name} has no status")


def crowds_in_little_memory(options):
    allow_descriptors()
    leaks = {"connections": lambda leaked, node: leak_connections(leaked, node.client_port, 15_000)[0], "streams": leak_streams, "watchers": leak_watchers}
    said = []
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "crowds_in_little_memory", 1, spares=1)
        for node in machines.nodes:
            for kind, leak in leaks.items():
                machines.restart(machines.nodes)
                before = machines.groups[node].anonymous_bytes()
                with contextlib.ExitStack() as leaked:
                    earlier = leaked.enter_context(GrpcConnection(node.client_port))
                    [count] = machines.survive(kind, [lambda leak=leak, node=node: leak(leaked, node)])
                    said.append(f"{count} {kind} of {(machines.groups[node].anonymous_bytes() - before) // count} B on {node.name}")
                    require_probes(node)
                    require(earlier.put(SMALL_PUT) == 1, f"beside the {kind}, {node.name} does not serve an earlier client")
                until(lambda node=node, kind=kind: metric(node, f'regent_client_memory_bytes{{kind="{kind}"}}') < 1 << 20, "free memory")
                stack.enter_context(GrpcConnection(node.client_port)).watch(b"key")
        return "; ".join([*said, machines.result()])


def calls_and_tls_in_little_memory(options):
    allow_descriptors()
    [port] = free_ports(1)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols(["h2"])
    leaks = {"calls": leak_calls, "TLS connections": lambda leaked, _: leak_connections(leaked, port, 15_000, context.wrap_socket)[0]}
    said = []
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "calls_and_tls_in_little_memory", 1, spares=1)
        for node in machines.nodes:
            for kind, leak in leaks.items():
                machines.restart([node], "--auto-tls", f"--listen-client-urls={node.client_url},https://127.0.0.1:{port}")
                before = machines.groups[node].anonymous_bytes()
                with contextlib.ExitStack() as leaked:
                    [count] = machines.survive(kind, [lambda leak=leak, node=node: leak(leaked, node)])
                    said.append(f"{count} {kind} of {(machines.groups[node].anonymous_bytes() - before) // count} B on {node.name}")
                    require_probes(node)
                until(lambda node=node: node.client().put("key", "value"), "a put after the leak")
            machines.restart([node])
        return "; ".join([*said, machines.result()])


def huge_transaction(options):
    """700,000 operations fit into one request."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "huge_transaction", 1, spares=1)
        for node in machines.nodes:
            connection = stack.enter_context(GrpcConnection(node.client_port))
            call = connection.start(PUT.replace("Put", "Txn"), framed(field(2, b"") * 700_000))
            machines.survive("the transaction", [lambda one=connection, call=call: one.run_until(lambda: call.is_over)])
            require(not call.responses and connection.put(SMALL_PUT) == 1, f"{node.name} takes it, or serves no more")
        return machines.result()


def grant_leases(node, count):
    for _ in range(count // 500):
        with GrpcConnection(node.client_port) as connection:
            calls = connection.start_many(GRANT, FOR_A_DAY, 500)
            connection.run_until(lambda calls=calls: calls[-1].is_over and all(call.is_over for call in calls))
            require(all(call.responses for call in calls), "a grant has failed")


def stored_leases_open(options):
    """The machine had more memory when they were granted."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "stored_leases_open", 1, spares=1)
        member, spare = machines.nodes
        member.stop()
        member.start()
        until(lambda: member.client().post("/v3/lease/grant", {"ID": 1, "TTL": 86400}), "a lease")
        grant_leases(member, 600_000)
        machines.survive("the start", [lambda: machines.restart(machines.nodes)])
        for client in member.client(), spare.client():
            require(not client.post("/v3/lease/grant", {"TTL": 60}) and "no memory for more leases" in client.error, f"a grant: {client.error}")
            require(client.post("/v3/kv/put", {"key": text("key"), "lease": 1}), client.error)
        machines.survive("a list", [lambda: member.client(60).post("/v3/lease/leases", {})])
        require(member.client().post("/v3/lease/revoke", {"ID": 1}), "a revocation has failed")
        return machines.result()


def leaked_descriptors(options):
    allow_descriptors()
    folder = fresh_folder(options, "leaked_descriptors")
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(Node(options.binary, folder, "n1"))
        start_with(node, script(Path(folder, "limited"), f'ulimit -n 1024\nexec "{options.binary}" "$@"'))
        node.settle()
        token = node.token()
        count, why = leak_connections(stack, node.client_port, 1024)
        require("too many connections" in why, f"the refusal says: {why}")
        code, said = fetch("127.0.0.1", node.client_port, "/v3/kv/range", timeout=20)[:2]
        require(code == 503 and "too many connections" in str(said), f"the reserve answers the JSON API with {code}: {said}")
        for _ in range(200):  # they never send a byte
            stack.enter_context(socket.create_connection(("127.0.0.1", node.client_port)))
        require_probes(node)
        peer = stack.enter_context(Node(options.binary, folder, "n2"))
        peer.start("--join=" + token)
        peer.settle()
        require(peer.client().put("key", "value"), "a node that has joined does not serve")
    return f"{count} connections were accepted"


SCENARIOS = [crowds_in_little_memory, calls_and_tls_in_little_memory, huge_transaction, stored_leases_open, leaked_descriptors]
