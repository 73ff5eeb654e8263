"""Starts members with a port in use, with a command line that contradicts their data, and without a quorum."""
import concurrent.futures
import os
import socket
import time

from regent_test import ROOT, Failed
from regent_test.clients import fetch
from regent_test.clusters import Cluster
from regent_test.ports import free_ports
from time_limits import allowed


def port_in_use(options):
    """A start that fails because a port is in use must write nothing to the data directory, so that a corrected command
    line can create its cluster."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "port_in_use")
    with Cluster(options.binary, folder, size=0) as cluster:
        alone, other = cluster.add_member(), cluster.add_member()
        metrics_port = other.client_port
        metrics = f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}"
        ports = [alone.client_port, alone.peer_port]
        if options.server == "regent":
            ports.append(metrics_port)  # etcd binds this port last, after writing data
        for port in ports:
            with socket.create_server(("127.0.0.1", port)):
                alone.start(metrics)
                if alone.process.wait(20) == 0:
                    raise Failed(f"a start with port {port} in use exits without an error")
            if f"127.0.0.1:{port}" not in alone.logged():
                raise Failed(f"the log does not name the port in use, {port}")
            if os.path.exists(alone.data):
                raise Failed(f"a start with port {port} in use leaves {os.listdir(alone.data)} in the data directory")
        corrected = f"{alone.name}={alone.peer_url}"
        alone.start("--initial-cluster=" + corrected, metrics)
        cluster.await_serving([alone])
        if options.server == "etcd":
            return "two ports, nothing written"
        if "--initial-cluster is ignored" in alone.logged():
            raise Failed("the log warns although the command line matches the data")
        alone.stop()
        alone.start()
        cluster.await_serving([alone])
        warning = next((line for line in alone.logged().splitlines() if "--initial-cluster is ignored" in line), "")
        if f'"{cluster.initial()}"' not in warning or f'"{corrected}"' not in warning:
            raise Failed(f"the log does not show the members on the command line beside those of the cluster: {warning or 'no warning'}")
    return "three ports, nothing written; a command line that does not fit is shown beside the members"


# Pages of --listen-metrics-urls on a member that waits for two others, with the expected status and a part of the body.
# It is only a part where the order of etcd's lines varies.
ALONE = {
    "/metrics": (200, "etcd_server_has_leader 0"),
    "/health": (503, '{"health":"false","reason":"RAFT NO LEADER"}'),
    "/health?serializable=true": (200, '{"health":"true","reason":""}'),
    "/livez": (200, "ok"),
    "/readyz/data_corruption": (200, "ok"),
    "/readyz/serializable_read": (200, "ok"),
    "/readyz/non_learner": (200, "ok"),
    "/readyz": (503, "[-]linearizable_read failed: etcdserver: request timed out"),
}


def page(port, path):
    return fetch("127.0.0.1", port, path, timeout=allowed(15))


def await_metrics(port, patience=20):
    end = time.monotonic() + patience
    while True:
        try:
            return page(port, "/metrics")
        except OSError as error:
            if time.monotonic() > end:
                raise Failed(f"the metrics listener does not answer without a quorum: {error}") from None
            time.sleep(0.02)


def await_line(member, line, since, patience=20):
    end = time.monotonic() + patience
    while line not in member.logged()[since:]:
        if time.monotonic() > end:
            raise Failed(f"the log of {member.name} lacks the line: {line}")
        time.sleep(0.1)


def check_pages(port):
    for path, (status, part) in ALONE.items():
        answer = page(port, path)
        if answer[0] != status or part not in answer[1]:
            raise Failed(f"{path} of a member without a quorum answers {answer[0]} {answer[1][:300]!r} instead of {status} {part!r}")


def check_alone(member, seen, started):
    """Checks the requests that a member answers without a quorum, those that must wait, and its log since `started`."""
    await_line(member, "waiting for a quorum: m2 and m3 do not answer", started)
    client = member.client(timeout=allowed(15))
    end = time.monotonic() + 20
    while client.keys("color", serializable=True) is None:
        if time.monotonic() > end:
            raise Failed(f"no serializable read without a quorum: {client.error}")
        time.sleep(0.1)
    answer = client.post("/v3/kv/range", {"key": "Y29sb3I=", "serializable": True})
    if answer != seen:
        raise Failed(f"a serializable read shows {answer}, and before the restart {seen}")
    members = client.post("/v3/cluster/member/list", {"linearizable": False})
    if len(members["members"]) != 3 or client.status().get("leader", "0") != "0":
        raise Failed(f"the members are {members}, the status {client.status()}")
    begun = time.monotonic()
    if client.get("color") is not None or "timed out" not in client.error:
        raise Failed(f"a linearizable read without a quorum ends with {client.error}")
    if time.monotonic() - begun > allowed(10):
        raise Failed("a linearizable read without a quorum takes longer than 10 s")
    if "ready to serve client requests" in member.logged()[started:]:
        raise Failed("a member without a quorum reports that it is ready")


def await_silence(cluster, patience=30):
    """Waits until no member has written anything for a second. New members write settings of their own, and one that is
    killed during a write shows no state until it has found a leader."""
    end, since, before = time.monotonic() + patience, time.monotonic(), None
    while time.monotonic() < since + 1:
        now = {(status["raftIndex"], status["raftAppliedIndex"]) for status in [member.client().status() for member in cluster.members]}
        if now != before or len(now) > 1:
            since, before = time.monotonic(), now
        if time.monotonic() > end:
            raise Failed(f"the members still write after {patience} s: {now}")
        time.sleep(0.1)


def start_alone(cluster, options):
    """Starts one of three members, and later the others."""
    alone, second, third = cluster.members
    metrics_port = free_ports(1)[0]
    flags = [f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}"]
    if alone.client().put("color", "green") is None:
        raise Failed("a put fails")
    await_silence(cluster)
    seen = alone.client().post("/v3/kv/range", {"key": "Y29sb3I=", "serializable": True})
    for member in cluster.members:
        member.stop()
    started = len(alone.logged())
    alone.start(*flags)
    await_metrics(metrics_port)
    with concurrent.futures.ThreadPoolExecutor() as pool:  # some pages and reads wait for their timeout
        pages = pool.submit(check_pages, metrics_port)
        if options.server == "regent":
            check_alone(alone, seen, started)
        pages.result()
    second.start()
    cluster.await_serving([alone, second])
    if page(metrics_port, "/health") != (200, '{"health":"true","reason":""}'):
        raise Failed(f"/health says {page(metrics_port, '/health')} with a quorum")
    if options.server == "regent":
        await_line(alone, "there is a quorum, and ", started)
        await_line(alone, "ready to serve client requests", started)
        await_line(alone, "established TCP streaming connection with remote peer", started)
    third.start()
    cluster.await_serving()
    if options.server == "regent":
        now = len(alone.logged())
        second.stop()
        third.stop()
        await_line(alone, "waiting for a quorum: m2 and m3 do not answer", now)
    return f"{len(ALONE)} pages, reads of its own state, and a quorum later"
