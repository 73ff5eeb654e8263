"""Machines that still send heartbeats, but do not serve: the cluster works around them, and does not call them well."""
import concurrent.futures
import contextlib
import shutil
import signal
import subprocess
import threading
import time
from pathlib import Path

from forwarding import answering, await_whole
from grpc_frames import PUT, GrpcConnection, field, framed
from heavy_clients import fresh_folder, metric
from network import ip
from regent_test.checks import require, until
from regent_test.clients import fetch, text
from regent_test.clusters import form_cluster
from regent_test.nodes import Node
from regent_test.tracing import traced
from time_limits import allowed
from unvisited import id_of, page_of, status_of, unvisited

USUAL_TIMEOUTS = "ETCD_ELECTION_TIMEOUT=1000\nETCD_HEARTBEAT_INTERVAL=100\n"
LARGE = bytes(5000)


def form(stack, options, scenario, size=3, flags=()):
    """Returns the leader, and the others."""
    folder = fresh_folder(options, scenario)
    nodes = [stack.enter_context(Node(options.binary, folder, f"n{number + 1}", flags)) for number in range(size)]
    form_cluster(nodes)
    await_whole(nodes)
    leader = leader_of(nodes)
    return leader, [node for node in nodes if node is not leader]


def leads(node):
    return metric(node, "etcd_server_is_leader") == 1


def leader_of(nodes):
    return until(lambda: next(filter(leads, nodes), None), "a leader")


def is_ready(node):
    return fetch("127.0.0.1", node.metrics_port, "/readyz", timeout=allowed(10))[0] == 200


@contextlib.contextmanager
def delayed(node, thread, injection):
    """Delays system calls of the threads with this name, or of all."""
    tasks = Path(f"/proc/{node.process.pid}/task").iterdir()
    targets = [task.name for task in tasks if thread in (None, (task / "comm").read_text().strip())]
    require(targets, f"{node.name} has no thread {thread}")
    with traced(targets, "--inject=" + injection):
        yield


def hung_read(options):
    """The leader must read the value that a put replaces."""
    with contextlib.ExitStack() as stack:
        victim, others = form(stack, options, "hung_read")
        require(victim.client().put("cold", LARGE * 20), "a put has failed")
        require(victim.client().post("/v3/maintenance/defragment", {}) is not None, "the store was not flushed")
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1))
        with delayed(victim, None, "pread64:delay_enter=60s"):
            caught = victim.client(timeout=allowed(30))
            hung = pool.submit(caught.post, "/v3/kv/put", {"key": text("cold"), "prev_kv": True})
            until(lambda: metric(victim, "regent_forwarding") == 1 and any(map(leads, others)), "forwarding and another leader")
            require(victim.client().put("other", "value"), "the node does not serve")
            require(not is_ready(victim), "the node says that it is ready")
            said = until(lambda: (said := others[0].run("status"))[0] != 0 and said[1], "a status without high availability")
            require("stalled" in said, f"the status does not name the cause:\n{said}")
            require(hung.result() is None and "timed out" in caught.error, f"the put ends with: {caught.error}")
            until(lambda: "has not responded for too long" in Path(victim.log).read_text(encoding="utf-8"), "the end of the process")
    return "it has handed over, forwarded, and ended"


def stuttering_disk(options):
    """The writes leave no pause, in which the log's mark would take each fast sync."""
    with contextlib.ExitStack() as stack:
        victim, others = form(stack, options, "stuttering_disk")
        connection = stack.enter_context(GrpcConnection(victim.client_port))
        pool, stopping = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1)), threading.Event()
        stack.callback(stopping.set)

        def write():  # it waits for no answer
            while not stopping.wait(0.02):
                connection.start_many(PUT, framed(field(1, b"key")), 1)

        pool.submit(write)
        with delayed(victim, "log", "fdatasync:delay_enter=800ms:when=2+2"):
            until(lambda: metric(victim, "regent_forwarding") == 1 and any(map(leads, others)), "forwarding and another leader")
            require(victim.client().put("key", "value"), "the node does not serve")
    return "it has handed over, and forwards"


def send_single_packets(site):
    """A bridge passes segments of any size."""
    for machine in site.machines:
        ip("link", "set", "eth0", "gso_max_segs", "1", namespace=machine.name)


def link_without_large_packets(options):
    with unvisited(options, "link_without_large_packets", 4, USUAL_TIMEOUTS) as site:
        send_single_packets(site)
        site.build()
        victim, (follower, other), _ = site.roles()
        old = id_of(victim)
        ip("link", "set", "to-" + victim.name, "mtu", "1400")
        site.put(follower, "large", LARGE)
        require(status_of(follower)["leader"] != old, "the leadership has stayed")
        said = site.wait(lambda: "keeps breaking" in (said := other.run("regent", "status")[1]) and said, "a status that names the link")
        require(any(victim.name in line for line in said.splitlines() if "keeps breaking" in line), said)
        site.wait(lambda: site.put(follower, "large", LARGE) and status_of(follower)["highly_available"], "high availability")
        seen = status_of(follower)
        voters = {one["name"] for one in seen["members"] if one["role"] == "voter"}
        require({follower.name, other.name} < voters and victim.name not in voters, f"the voters are {voters}")
        site.hold(10, lambda: site.put(follower, "large", LARGE) and status_of(follower)["leader"] == seen["leader"], "the leader changes again")
    return "the leadership and the vote have moved"


def thin_link_is_not_broken(options):
    """The leader's reports wait behind one entry for eight seconds."""
    with unvisited(options, "thin_link_is_not_broken", 3, USUAL_TIMEOUTS) as site:
        site.build()
        leader, (thin, _), _ = site.roles()
        subprocess.run(["tc", "qdisc", "add", "dev", "to-" + thin.name, "root", "tbf", "rate", "1mbit", "burst", "16k", "limit", "64k"], check=True)
        site.put(leader, "large", "v" * 1_000_000)
        site.hold(15, lambda: "keeps breaking" not in leader.run("regent", "status")[1], "the link counts as broken")
        site.await_whole()
        require(status_of(thin)["leader"] == id_of(leader), "the leadership has moved")
    return "nothing has moved"


@contextlib.contextmanager
def site_with_a_spare(options, scenario):
    with unvisited(options, scenario, 4, USUAL_TIMEOUTS) as site:
        send_single_packets(site)
        first, *_, spare = site.build(3)
        first.regent("set", "standbys=0")
        spare.join(first.token())
        site.put(spare, "key", "value")
        yield site, spare


def require_put(machine, key, size):
    """Unlike Site.put, it makes one attempt."""
    with contextlib.closing(machine.client(timeout=60)) as client:
        require(client.put(key, "v" * size), f"a put of {size} bytes fails: {client.error}")


def spare_behind_a_thin_link(options):
    """Its reports wait behind its own requests, for longer than a member may be silent."""
    with site_with_a_spare(options, "spare_behind_a_thin_link") as (site, spare):
        subprocess.run(["tc", "-n", spare.name, "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "2mbit", "burst", "16k", "limit", "64k"],
                       check=True)
        before = site.revision(spare)
        require_put(spare, "large", 1_200_000)
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            list(pool.map(lambda number: require_put(spare, f"burst{number}", 50_000), range(10)))
        require(site.revision(spare) == before + 11, "a put has not taken effect exactly once")
    return "11 puts"


def spare_without_large_packets(options):
    """First only its member's link loses them, and then its own."""
    with site_with_a_spare(options, "spare_without_large_packets") as (site, spare):
        member = site.wait(lambda: next((one for one in site.members if id_of(one) == id_of(spare)), None), "the member of the spare")
        member.regent("set", "healing=off")  # so that the spare stays one
        leader, (follower, _), _ = site.roles()
        if member is leader:
            site.call(leader, "maintenance/transfer-leadership", targetID=int(id_of(follower), 16))
        ip("link", "set", "to-" + member.name, "mtu", "1400")
        require_put(spare, "large", 1_200_000)
        site.wait(lambda: page_of(spare.client_socket, "/readyz"), "a ready spare")
        ip("link", "set", "to-" + spare.name, "mtu", "1400")
        site.hold(12, lambda: not page_of(spare.client_socket, "/readyz"), "the spare says that it is ready")
        ip("link", "set", "to-" + spare.name, "mtu", "1500")
        site.wait(lambda: page_of(spare.client_socket, "/readyz"), "a ready spare")
    return "it has left its member, and was not ready behind its own link"


def leader_between_separated_followers(options):
    with unvisited(options, "leader_between_separated_followers", 3, USUAL_TIMEOUTS) as site:
        site.build()
        leader, (one, other), _ = site.roles()
        site.network.separate(one.name, other.name)
        site.wait(lambda: "repair the network" in leader.run("regent", "status")[1], "a status that names the link")
        for command in ("status", "--wait=stoppable", "--timeout=3s"), ("drain", leader.name), ("remove", leader.name, "--yes"):
            code, said = leader.run("regent", *command)
            require(code != 0 and "no quorum" in said, f"{command[0]} exits with {code}: {said}")
        site.write(one)
    return "it may neither stop nor leave"


def lease_in_a_backup(options):
    """It may have been renewed after the backup."""
    folder = fresh_folder(options, "lease_in_a_backup")
    (folder / "backups").mkdir()
    with Node(options.binary, folder, "n1") as node:
        node.start(f"--backup-dir={folder}/backups")
        node.settle()
        require(node.client().post("/v3/lease/grant", {"ID": 1, "TTL": 61}), "no lease was granted")
        time.sleep(20)
        node.regent("backup")
        node.stop()
        shutil.rmtree(node.data)
        node.regent("restore", f"{folder}/backups/n1", "--self-healing", "--name=n1", f"--initial-advertise-peer-urls=https://127.0.0.1:{node.peer_port}")
        node.start()
        left = until(lambda: node.client().post("/v3/lease/timetolive", {"ID": 1}), "the restored node")["TTL"]
        require(int(left) > 52, f"the lease has {left} s left")
    return f"it has {left} s again"


def deaf_during_an_election(options):
    """The follower's old connection to the new leader outlasts the cut, and then ends without another retransmission."""
    with unvisited(options, "deaf_during_an_election", 3, "ETCD_ELECTION_TIMEOUT=2000\nETCD_HEARTBEAT_INTERVAL=100\n") as site:
        *others, deaf = site.machines
        for other in others:  # TCP is about as slow on a connection that was opened at the end of an earlier cut
            ip("route", "add", site.network.address(other.name), "dev", "eth0", "rto_min", "4200ms", namespace=deaf.name)
        site.build()
        if site.with_role("leader") is deaf:
            site.call(deaf, "maintenance/transfer-leadership", targetID=int(id_of(others[0]), 16))
        leader = site.wait(lambda: (one := site.with_role("leader")) is not deaf and one, "another leader")
        successor, = set(others) - {leader}
        for other in others:
            site.network.cut(other.name, deaf.name)
        end = time.monotonic() + 6.5
        site.call(leader, "maintenance/transfer-leadership", targetID=int(id_of(successor), 16))
        time.sleep(max(0, end - time.monotonic()))
        site.network.heal()

        def put():
            with contextlib.closing(deaf.client(timeout=allowed(15))) as client:
                begun = time.monotonic()
                return "" if client.put("key", "value") else client.error, begun - end, time.monotonic() - begun

        with concurrent.futures.ThreadPoolExecutor(25) as pool:
            puts = []
            for _ in range(25):
                puts.append(pool.submit(put))
                time.sleep(0.2)
        results = [one.result() for one in puts]
        failed = {round(begun, 1): error for error, begun, _ in results if error}
        require(not failed, f"the puts at {list(failed)} s after the link is back fail: {set(failed.values())}")
    return f"the slowest put took {max(took for _, _, took in results):.1f} s"


def lease_among_changing_leaders(options):
    """Each leader stays for a fifth of the TTL."""
    ttl = 75
    with contextlib.ExitStack() as stack:
        first, others = form(stack, options, "lease_among_changing_leaders")
        nodes, client = [first, *others], first.client()
        begun = time.monotonic()
        for lease in 1, 2:
            require(client.post("/v3/lease/grant", {"ID": lease, "TTL": ttl}), client.error)
            require(client.post("/v3/kv/put", {"key": text(f"lease/{lease}"), "lease": lease}), client.error)
        changes = 0
        while client.keys("lease/") != {"lease/2"}:
            require(time.monotonic() - begun < allowed(2 * ttl), f"after {changes} changes, the keys are {client.keys('lease/')}")
            if time.monotonic() - begun > (changes + 1) * ttl / 5:
                changes += 1
                leader = leader_of(nodes)
                if changes == 2:
                    require(client.post("/v3/lease/keepalive", {"ID": 2}), client.error)
                    leader.stop(signal.SIGKILL)
                    leader.start()
                else:
                    leader.client().post("/v3/maintenance/transfer-leadership", {"targetID": answering(nodes[nodes.index(leader) - 1])})
            time.sleep(0.2)
        took = time.monotonic() - begun
        require(took >= ttl, f"the lease has expired after {took:.0f} s")
    return f"it expired after {took:.0f} s and {changes} changes; the renewed one lives"


SCENARIOS = [hung_read, stuttering_disk, link_without_large_packets, thin_link_is_not_broken, spare_behind_a_thin_link,
             spare_without_large_packets, leader_between_separated_followers, lease_in_a_backup,
             deaf_during_an_election, lease_among_changing_leaders]
