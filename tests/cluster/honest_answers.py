"""A node answers only what it may, and reports what it no longer does."""
import concurrent.futures
import contextlib
import json
import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

from absence import install
from copies import LARGE
from damage import BLOBS, LOG, damage, flip
from machines import SocketClient
from membership import Refused, etcdctl, expect_error, member_list
from regent_test import ROOT
from regent_test.checks import require, until
from regent_test.clients import NO_ANSWER, Client, fetch, plain, text
from regent_test.clusters import Cluster
from regent_test.nodes import EXISTING, FAST_FLAGS, Node
from scrub import SCRUB, count_starts
from unvisited import metric_of, status_of, unvisited

SECRET = {"key": text("secret"), "serializable": True}
READS = {"kv/range": SECRET, "kv/txn": {"success": [{"request_range": SECRET}]},
         "watch": {"create_request": {"key": text("secret"), "start_revision": 1}}, "lease/leases": {},
         "lease/timetolive": {"ID": 1, "keys": True}, "cluster/member/list": {}, "maintenance/snapshot": {},
         "maintenance/hash": {}, "maintenance/hashkv": {}}
CONTENDING = ("lock/lock", "election/campaign")


def new_folder(options, scenario):
    folder = os.path.join(ROOT, "out/cluster", options.server, scenario)
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    return folder


def gauge_at(host, port, name):
    """None if the node does not answer."""
    with contextlib.suppress(*NO_ANSWER):
        lines = fetch(host, port, "/metrics", timeout=5)[1].splitlines()
        return next((float(line.split()[-1]) for line in lines if line.startswith(name + " ")), None)
    return None


def require_no_answers(machine):
    """Sends every kind of read without a login. Each must fail or wait."""
    def first_line(method):
        with contextlib.suppress(*NO_ANSWER), contextlib.closing(SocketClient(machine.client_socket, None, 2).connect()) as connection:
            connection.request("POST", "/v3/" + method, json.dumps(READS[method]))
            response = connection.getresponse()
            return response.readline().decode() if response.status == 200 else ""
        return ""

    with concurrent.futures.ThreadPoolExecutor(len(READS)) as pool:
        lines = dict(zip(READS, pool.map(first_line, READS), strict=True))
    answered = [method for method, line in lines.items() if line and '"error"' not in line and '"canceled"' not in line]
    require(not answered, f"{machine.name} answers {answered} without a login")


def demands_login(machine):
    with contextlib.closing(machine.client(timeout=2)) as client:
        return client.post("/v3/kv/range", SECRET) is None and "user name is empty" in client.error


def no_secret_while_joining(options):
    """A new node replays the time before the users were enabled, also across a restart without a quorum."""
    with unvisited(options, "no_secret_while_joining", 2) as site:
        first, newcomer = site.build(1)
        revision = site.put(first, "secret", "old")
        for number in range(40):
            site.put(first, f"large/{number}", os.urandom(200_000))
        site.call(first, "auth/user/add", name="root", password="password")
        site.call(first, "auth/user/grant", user="root", role="root")
        site.call(first, "auth/enable")
        link = ["dev", "to-" + newcomer.name, "root"]
        subprocess.run(["tc", "qdisc", "add", *link, "tbf", "rate", "2mbit", "burst", "16k", "latency", "300ms"], check=True)
        install(site, newcomer, newcomer.name, first.token(), "ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381\n")

        def has_replayed_the_secret():
            return (gauge_at(site.network.address(newcomer.name), 2381, "etcd_debugging_mvcc_current_revision") or 0) >= revision
        site.wait(has_replayed_the_secret, "the secret to arrive")
        require_no_answers(newcomer)
        site.unplug(first)
        site.stop(newcomer)
        site.switch_on(newcomer)
        site.wait(lambda: metric_of(newcomer, "etcd_server_has_leader") == 0, "the client port of a node without a quorum")
        require_no_answers(newcomer)
        subprocess.run(["tc", "qdisc", "delete", *link], check=True)
        site.plug_in(first)
        site.wait(lambda: [one["state"] in ("ready", "settling") for one in status_of(first)["members"]] == [True] * 2, "the copy")
        site.wait(lambda: demands_login(newcomer), "the node to know the users")
        site.unplug(first)
        site.stop(newcomer)
        site.switch_on(newcomer)
        site.wait(lambda: demands_login(newcomer), "an answer from the node's own state, without a quorum")
        return f"none of {len(READS)} kinds of reads is answered before the node has caught up"


class Contest:
    """A lock or an election that a first lease holds, and the key with which a second lease contends."""

    def __init__(self, client, method, number):
        self.client, self.method, self.name = client, method, f"contest{number}"
        self.holder, self.lease = 2 * number + 1, 2 * number + 2
        for lease in self.holder, self.lease:
            require(client.post("/v3/lease/grant", {"ID": lease, "TTL": 600}), f"no lease: {client.error}")
        require(client.post("/v3/" + method, {"name": text(self.name), "lease": self.holder}), f"no holder: {client.error}")

    def contend(self, port):
        """Returns the connection of a call that has begun. Closing it abandons the call."""
        connection = Client("127.0.0.1", port, 60).connect()
        connection.request("POST", "/v3/" + self.method, json.dumps({"name": text(self.name), "lease": self.lease}))
        return connection

    def key(self):
        """The key of the second lease; None if it does not exist."""
        answer = until(lambda: self.client.post("/v3/kv/range", {"key": text(f"{self.name}/{self.lease:x}")}), "a read")
        return answer.get("kvs", [None])[0]

    def release(self):
        until(lambda: self.client.post("/v3/lock/unlock", {"key": text(f"{self.name}/{self.holder:x}")}), "the unlock")

    def require_won(self, connection):
        response = connection.getresponse()
        require(response.status == 200, f"{self.method} fails: {response.read()}")


def repeated_lock_keeps_its_key(options):
    """Calls wait through a spare whose member freezes. When it wakes, it removes only the keys of calls that were not repeated."""
    folder = new_folder(options, "repeated_lock_keeps_its_key")
    with contextlib.ExitStack() as stack:
        first, frozen, third, spare = (stack.enter_context(Node(options.binary, folder, f"n{number}", FAST_FLAGS))
                                       for number in range(1, 5))
        first.start()
        first.settle()
        first.regent("set", "standbys=0")
        for node, flags in (frozen, ["--zone=b"]), (third, []), (spare, ["--zone=b"]):  # a spare prefers its own zone
            node.start(f"--join={first.token()}", *flags)
            node.settle()
        spare.regent("drain")
        own = frozen.client().status()["header"]["member_id"]
        until(lambda: (spare.client().status() or {}).get("header", {}).get("member_id") == own, "the spare to use n2")
        contests = [Contest(first.client(), method, number) for number, method in enumerate(CONTENDING * 3)]
        won, waiting, abandoned = contests[:2], contests[2:4], contests[4:]
        calls = [stack.enter_context(contextlib.closing(contest.contend(spare.client_port))) for contest in contests]
        created = [until(contest.key, "the key of a call")["create_revision"] for contest in contests]
        frozen.process.send_signal(signal.SIGSTOP)
        for call in calls:
            require(call.getresponse().status != 200, "a call succeeds although the lock is held")
        until(lambda: spare.client().put("key", "value"), "the spare to use another member")
        repeated = {contest: stack.enter_context(contextlib.closing(contest.contend(spare.client_port))) for contest in waiting + won}
        for contest in won:
            contest.release()
            contest.require_won(repeated[contest])
        frozen.process.send_signal(signal.SIGCONT)
        until(lambda: not any(contest.key() for contest in abandoned), "the removal of the abandoned keys")
        until(lambda: frozen.client().put("key", "value"), "a write behind the removals")
        for contest, revision in zip(won + waiting, created, strict=False):
            require((contest.key() or {}).get("create_revision") == revision, f"the key of a repeated {contest.method} is removed")
        for contest in waiting:
            contest.release()
            contest.require_won(repeated[contest])
        return "four keys of repeated calls kept, two abandoned ones removed"


def stopped_member_leaves_no_lock(options):
    """A follower and then the leader get SIGTERM while calls wait on them."""
    with Cluster(options.binary, new_folder(options, "stopped_member_leaves_no_lock"), flags=FAST_FLAGS) as cluster:
        for turn in range(2):
            stopped = cluster.leader() if turn else cluster.followers()[0]
            client = next(member for member in cluster.members if member is not stopped).client()
            contests = [Contest(client, method, 2 * turn + number) for number, method in enumerate(CONTENDING)]
            with contextlib.ExitStack() as stack:
                for contest in contests:
                    stack.enter_context(contextlib.closing(contest.contend(stopped.client_port)))
                    until(contest.key, "the key of a call")
                require(stopped.stop(signal.SIGTERM) in (0, -signal.SIGTERM), "the member does not stop in order")
                left = [plain(key["key"]) for contest in contests if (key := contest.key())]
            require(not left, f"the stopped member has left {left}")
            stopped.start()
            cluster.await_serving()
        return "no key is left by a follower or by the leader"


def damage_without_healing(options):
    """The scrub reports damage in a store and in a log. The nodes serve on, and are repaired when healing is on again."""
    with unvisited(options, "damage_without_healing", 3, SCRUB) as site:
        first, second, third = site.build()
        site.put(second, "large", LARGE)
        site.flush(second)
        first.regent("set", "healing=off")
        site.wait(lambda: not any(status_of(machine)["healing"] for machine in site.members), "the setting")
        starts = [count_starts(machine) for machine in site.members]

        def none_restarted():
            return [count_starts(machine) for machine in site.members] == starts
        damage(second, BLOBS, flip)
        damage(third, LOG, flip)  # not in the header, or the node would replace the segment before the scrub reads it
        site.wait(lambda: not none_restarted() or sum(bool(one["problem"]) for one in status_of(first)["members"]) == 2, "the findings")
        site.hold(4, none_restarted, "a node has restarted although healing is off")
        for machine in second, third:
            site.write(machine)
            require(metric_of(machine, "regent_damaged") == 1, f"the metrics of {machine.name} show no damage")
        require("n2 has damaged data, which is not repaired" in first.run("regent", "status")[1], "the status gives no advice")
        first.regent("set", "healing=on")
        site.wait(lambda: metric_of(second, "regent_repairs") == 1, "the repair of the store")
        site.await_whole()
        return site.result()


def ended_backups_are_reported(options):
    """The only node with --backup-dir dies, returns, becomes a spare and is removed."""
    folder = new_folder(options, "ended_backups_are_reported")
    with contextlib.ExitStack() as stack:
        first, backing = (stack.enter_context(Node(options.binary, folder, name, FAST_FLAGS)) for name in ("n1", "n2"))
        Path(folder, "backups").mkdir()
        flag = f"--backup-dir={folder}/backups"

        def why(node=first):
            said = node.run("status", "--json")[1]
            return json.loads(said).get("backups_ended", "") if said.startswith("{") else None

        def require_report(reason):
            end = time.monotonic() + 40
            until(lambda: reason in (why() or "") or time.monotonic() > end, "the report")
            require(reason in (why() or ""), f"the JSON status does not say \"{reason}\"")
            require("Backups have ended" in first.run("status")[1], "the text does not report it")
            with contextlib.closing(Client("127.0.0.1", first.metrics_port)) as browser:
                require(b"Backups have ended" in browser.request("GET", "/", headers={"Accept": "text/html"})[1], "the page does not report it")
            require(gauge_at("127.0.0.1", first.metrics_port, "regent_backups_ended") == 1, "the metric does not report it")

        first.start()
        first.settle()
        first.regent("set", "voters=1")
        backing.start(f"--join={first.token()}", flag)
        backing.settle()
        backing.regent("backup")
        require(why() == "", "the status warns while backups are made")
        first.regent("set", "standbys=0")
        until(lambda: first.roles().get("n2") == "spare", "n2 to be a spare")
        require_report("n2 has --backup-dir, but is a spare")
        until(lambda: why(backing), "the report on the spare")
        first.regent("set", "standbys=1")
        until(lambda: first.roles().get("n2") == "standby" and why() == "", "the backups to resume")
        backing.stop()
        require_report("n2 has --backup-dir, but does not run")
        first.regent("remove", "n2", "--yes")
        require_report("no voter or standby has --backup-dir")
        first.regent("set", "expect-backups=off")
        require(why() == "" and gauge_at("127.0.0.1", first.metrics_port, "regent_backups_ended") == 0, "the report stays")
        return "reported for a spare, a dead node and a removed one"


def member_add_with_auto_tls(options):
    """A cluster grows from one member to three as on etcd. With healing on, it admits no member without a key."""
    folder = new_folder(options, "member_add_with_auto_tls")
    with Cluster(options.binary, folder, 1, flags=FAST_FLAGS, peer_tls=["--peer-auto-tls"]) as cluster:
        first = cluster.members[0]
        control = f"--data-dir={first.data}"
        # A token proves that the members have published their keys.
        until(lambda: subprocess.run([options.binary, "token", control], capture_output=True, check=False).returncode == 0, "the keys")

        def is_added(member):
            try:
                return etcdctl([first], "member", "add", member.name, "--peer-urls=" + member.peer_url)
            except Refused as refused:
                require("unhealthy cluster" in str(refused) or "not enough started" in str(refused), str(refused))
                return False
        for _ in range(2):
            added = cluster.add_member()
            until(lambda added=added: is_added(added), "member add")
            added.start(EXISTING)
            cluster.await_serving()
            require(added.client().put("key/" + added.name, "value"), f"{added.name} accepts no write")
        require([one["name"] for one in member_list([first]) if not one.get("isLearner")].count("m3") == 1, "m3 does not vote")
        first.stop()
        second = cluster.members[1]
        until(lambda: second.client().put("key/m1", "value"), "a write by the added members alone")
        subprocess.run([options.binary, "set", "healing=on", f"--data-dir={second.data}"], capture_output=True, check=True)
        expect_error("use regent join", [second], "member", "add", "m4", "--learner", "--peer-urls=https://127.0.0.1:1")
        return "two members added; none with healing on"


def no_internal_settings(options):
    """The control socket changes only the settings of regent set."""
    with unvisited(options, "no_internal_settings", 1) as site:
        (node,) = site.build()
        own = site.row(node)["id"]
        with contextlib.closing(SocketClient(node.control_socket, None, 30)) as control:
            for setting in "quota=1", "downgrade=3.6.0", f"own-zone/{own}=a", f"node-zone/{own}=a", f"strained/{own}=on", "incident/1=":
                code, body = control.request("POST", "/set?" + setting)
                require(code == 400 and b"there is no setting" in body, f"/set?{setting} answers {code}: {body}")
            require(control.request("POST", "/set?voters=5")[0] == 200, "an operator's setting is refused")
        return "six internal settings refused"


SCENARIOS = [no_secret_while_joining, repeated_lock_keeps_its_key, stopped_member_leaves_no_lock, damage_without_healing,
             ended_backups_are_reported, member_add_with_auto_tls, no_internal_settings]
