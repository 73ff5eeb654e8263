"""Moves from kine, which has no snapshot, no hash and no fence."""
import concurrent.futures
import contextlib
import itertools
import signal
import tempfile
import threading
import time

from control_plane import Requests, api_server, count_lists
from kine_server import Kine, change, comparable
from network import Network
from regent_test.checks import refused, require, succeeded, until
from regent_test.clients import plain, text
from regent_test.clusters import leader_of
from sides import QUIET, Etcd, Regent, ask_node

NO_FENCE = "--no-fence"


def write(node, *arguments):
    answer = node.call("kv/txn", **change(*arguments))
    require(answer.get("succeeded"), f"{arguments} has failed: {answer}")
    return int(answer["header"]["revision"])


def require_same_keys(kine, regent):
    expected = comparable(kine.ask("get", "/", "--prefix")["kvs"])
    for member in regent.members:
        require(comparable(member.ask("get", "/", "--prefix")["kvs"]) == expected, f"{member.name} has other keys than kine")
    return f"{len(expected)} equal keys"


def kine_keeps_revisions_and_leases(site):
    kine, regent = Kine(site, socket=site.enter_context(tempfile.TemporaryDirectory()) + "/kine.sock:12379"), Regent(site, 4, healing=True)
    kine.fill("/old/", 1200)
    kine.sql("UPDATE kine SET lease = 7200 WHERE name = '/old/1'")
    regent.follow(kine)
    node = regent.last
    write(node, "/changed", write(node, "/changed", 0, "first"), "second")
    kine.sql("UPDATE sqlite_sequence SET seq = seq + 2")
    write(node, "/deleted", write(node, "/deleted", 0, "after a gap"))
    write(node, "/expired", 0, "", node.call("lease/grant", TTL=1)["ID"])
    until(lambda: "kvs" not in node.call("kv/range", key=text("/expired")), "the expiry on kine")
    unused = node.call("lease/grant", TTL=600)["ID"]
    for number in range(400):
        node.call("kv/range", key=text("/changed"), **({"range_end": text("/p"), "limit": 3} if number % 3 else {}))
    regent.evidence(lambda seen: seen["source"] == "kine" and seen["compared_reads"] >= 2, "compared reads")
    refused(node.etcdctl("put", "outside", "value"), "keys below /")
    refused(regent.move("switch", QUIET), NO_FENCE)
    regent.switch(NO_FENCE)
    said = require_same_keys(kine, regent)
    regent.evidence(lambda seen: seen["equal_hashes"] >= 3, "the comparison after the switch")
    succeeded(regent.move("status"))
    require(write(node, "/leased", 0, "", unused) == kine.revision() + 1, "the revision has jumped")
    require(node.call("lease/timetolive", ID=7200)["grantedTTL"] == "7200", "a copied lease has another TTL")
    refused(regent.move("back", site.folder / "back.db"), "no way back")
    kine.create("/forgotten")
    regent.evidence(lambda seen: seen["difference"], "the warning of a later write")
    refused(regent.move("status"), "written to kine after the switch", "/forgotten")
    require("/forgotten" not in node.page("/"), "the page names a key")
    require("/forgotten" in succeeded(regent.move("finish")), "the end of the move hides the lost write")
    return said


def kine_overtakes_its_follower(site):
    kine, regent = Kine(site), Regent(site)
    kine.fill("/old/", 700)
    regent.follow(kine)
    require("from now on" in regent.follow(kine), "the same database is not recognised")
    regent.kill()
    kine.sql("""INSERT INTO kine(name, created, deleted, create_revision, prev_revision, lease)
        SELECT name, 0, 1, id, id, 0 FROM kine WHERE name LIKE '/old/1%'""")
    kine.fill("/new/", 700)
    kine.stop()
    kine.compact()
    kine.start()
    regent.start()
    regent.await_copy(kine)
    _, said = regent.first.etcdctl("watch", "/", "--prefix", f"--rev={kine.revision()}")
    require("compacted" in said, f"a watch may begin at the revision of the list: {said}")
    regent.switch(NO_FENCE)
    return require_same_keys(kine, regent)


def kine_refusals(site):
    kine, twin, other = Kine(site), Kine(site, "twin"), Kine(site, "other", "other")
    etcd, regent, second = Etcd(site), Regent(site), Regent(site, name="s")
    for source in kine, other:
        source.fill("/old/", 5)
    refused(regent.move("start", f"--from={kine.urls},{other.urls}"), "different clusters")
    refused(regent.move("start", f"--from={kine.urls},{etcd.urls}"), "different clusters")
    refused(regent.move("start", f"--from={kine.urls}", *site.login("root")), "kine takes no --user")
    said = regent.move("start", "--from=postgres://kine:secret@127.0.0.1/kine")[1]
    require("not that of a database" in said and "secret" not in said, said)
    refused(regent.move("start", f"--from=unix://{site.folder}/none"), "socket exists")
    refused(regent.move("start", "--from=" + ",".join(f"unix://{site.folder}/{number}" for number in range(16))), "1 to 15 URLs")
    succeeded(regent.move("start", f"--from={kine.urls},{twin.urls}"))
    refused(regent.move("start", f"--from={other.urls}"), "other data")
    refused(regent.move("start", f"--from={etcd.urls}"), "has copied kine")
    refused(regent.move("switch", NO_FENCE, "--quiet-time=169h"), "168h")
    refused(regent.first.etcdctl("role", "add", "one"), "after regent move switch")
    twin.create("/direct")
    refused(regent.move("switch", NO_FENCE), "to kine directly", "/direct")
    require("changes nothing in kine" in succeeded(regent.move("switch", "--dry-run", "--quiet-time=0s")), "the switch is not explained")
    kine.sql("UPDATE kine SET value = 'without an event' WHERE name = '/old/3'")
    refused(regent.move("switch", NO_FENCE, "--quiet-time=0s"))
    regent.await_phase("differs")
    write(regent.first, "/still-forwarded", 0, "")
    second.follow(etcd)
    refused(second.move("switch", NO_FENCE), "only for kine")
    return "a changed value is found"


def kine_with_a_large_value(site):
    kine, regent = Kine(site), Regent(site, flags=["--max-request-bytes=100000"])
    kine.fill("/large/", 1, size=200_000)
    regent.follow(kine)
    regent.await_refusal("value, /large/1,", NO_FENCE)
    write(regent.first, "/large/1", int(regent.first.call("kv/range", key=text("/large/1"))["kvs"][0]["mod_revision"]), "small")
    regent.await_dry_run()
    regent.switch(NO_FENCE)
    return require_same_keys(kine, regent)


def kine_loses_its_last_writes(site):
    """As after a power failure. It uses their revisions again before Regent is back."""
    kine, regent = Kine(site), Regent(site)
    regent.follow(kine)
    regent.evidence(lambda seen: seen["equal_hashes"], "the first comparison")
    lost = write(regent.first, "/lost", 0, "")
    regent.await_copy(kine)
    regent.kill()
    kine.sql(f"UPDATE kine SET name = '/other' WHERE id = {lost}")
    regent.start()
    return "the phase is " + regent.await_phase("differs")


def kine_is_cut_off_from_the_leader(site):
    site.network = site.enter_context(Network(["kine", "r1", "r2", "r3"]))
    kine, regent = Kine(site), Regent(site, 3)
    regent.follow(kine)
    leader, numbers = leader_of(regent.members), itertools.count()
    other = regent.members[regent.members.index(leader) - 1]
    site.network.separate("kine", leader.name)
    revision = write(other, "/first", 0, "")
    until(lambda: write(other, f"/{next(numbers)}", 0, "") and regent.copied_revision() >= revision, "the copy by another leader", pause=0.5)
    refused(leader.run("move", "switch", "--source-is-gone"), "still answers another node")
    regent.await_copy(kine)
    expected = comparable(kine.ask("get", "/", "--prefix")["kvs"])
    kine.stop()
    succeeded(regent.move("switch", "--source-is-gone"))
    require(comparable(leader.ask("get", "/", "--prefix")["kvs"]) == expected, "the copy has other keys")
    return f"{len(expected)} keys kept"


def kine_behind_a_late_node(site):
    """The node has missed the switch, and kine reports success for the delete of a key that it never had."""
    site.network = site.enter_context(Network(["kine", "r1", "r2", "r3"]))
    kine, regent = Kine(site), Regent(site, 3)
    regent.follow(kine)
    late = next(member for member in regent.members if member is not leader_of(regent.members))

    def ask(method, route):
        status, body = ask_node(regent.last, method, route + "&no-fence")
        require(status in (200, 202), f"{route} has failed: {body}")
        return status == 200 and body.decode()

    until(lambda: regent.move("switch", "--dry-run", QUIET)[0] == 0, "a dry run", pause=1)
    check = ask("POST", "check?quiet=0").strip()
    until(lambda: ask("GET", f"verdict?check={check}"), "the verdict")
    for other in set(regent.members) - {late}:  # so late that the switch does not notice it
        site.network.separate(late.name, other.name)
    ask("POST", f"switch?check={check}")
    created, before = write(regent.last, "/new", 0, ""), kine.revision()
    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.closing(late.client()) as one, contextlib.closing(late.client()) as other:
        deleted = pool.submit(one.post, "/v3/kv/txn", change("/new", created))
        time.sleep(0.5)
        pool.submit(other.post, "/v3/kv/txn", change("/late", 0, ""))
        time.sleep(0.5)
        site.network.heal()
        answer = deleted.result()
    require(answer is None or "kvs" not in regent.last.call("kv/range", key=text("/new")), f"the key has stayed after {answer}")
    require(kine.revision() == before, "a write that began after the switch has reached kine")
    return f"the delete has ended with {answer and answer['header']['revision'] or one.error}"


def keep_creating(node, stopping, acknowledged):
    with contextlib.closing(node.client()) as client:
        for key in itertools.takewhile(lambda _: not stopping.wait(0.002), (f"/k/{threading.get_ident()}/{n}" for n in itertools.count())):
            if answer := client.post("/v3/kv/txn", change(key, 0, "")):
                require(answer.get("succeeded"), f"{key} was created twice")
                acknowledged[key] = answer["header"]["revision"]


def kine_faults_under_load(site):
    kine, regent = Kine(site), Regent(site, 3)
    regent.follow(kine)
    stopping, acknowledged = threading.Event(), {}

    def await_writes():
        count = len(acknowledged) + 100
        until(lambda: len(acknowledged) >= count, "more writes")

    with concurrent.futures.ThreadPoolExecutor(6) as pool, contextlib.ExitStack() as stack:
        stack.callback(stopping.set)
        writers = [pool.submit(keep_creating, node, stopping, acknowledged) for node in 2 * regent.members]
        for stop, start in (kine.stop, kine.start), (lambda: leader_of(regent.members).stop(), regent.start), (regent.kill, regent.start):
            await_writes()
            stop()
            start()
        frozen = leader_of(regent.members).process
        frozen.send_signal(signal.SIGSTOP)
        time.sleep(3)
        frozen.send_signal(signal.SIGCONT)
        milliseconds = regent.switch(NO_FENCE)
        await_writes()
    for writer in writers:
        writer.result()
    found = {plain(kv["key"]): kv["mod_revision"] for kv in regent.first.call("kv/range", key=text("/k/"), range_end=text("/k0"))["kvs"]}
    require(not (lost := acknowledged.items() - found.items()), f"acknowledged writes are lost: {sorted(lost)[:5]}")
    return f"{len(acknowledged)} writes kept; switched in {milliseconds} ms"


def kubernetes_on_kine(site):
    """The API servers compact often, because they crash if the switch loses the key that they use for that."""
    kine, regent, often = Kine(site), Regent(site, 3, healing=True), "--etcd-compaction-interval=5s"
    with api_server(site, kine, 2, often) as forgotten, Requests(forgotten) as early:
        early.await_more()
        regent.follow(kine)
        early.stopping.set()
        servers = [site.enter_context(api_server(site, regent, 1, often))]
        until(lambda: "/registry/masterleases/10.10.10.2" in refused(regent.move("switch", NO_FENCE), "directly"), "the forgotten API server", pause=1)
    servers.append(site.enter_context(api_server(site, regent, 2, often)))
    with Requests(servers[0]) as first, Requests(servers[1]) as second:
        first.acknowledged.update(early.acknowledged)
        first.await_more()
        before, milliseconds = count_lists(servers), regent.switch(NO_FENCE)
        switched = regent.first.revision()
        until(lambda: "compacted" in regent.first.etcdctl("get", "/", f"--rev={switched}")[1], "a compaction by an API server", pause=1)
        require(regent.evidence()["compared_reads"], succeeded(regent.move("status")))
        kine.stop()
        succeeded(regent.move("finish"))
        second.await_more()
    require(count_lists(servers) == before, "the switch has caused new lists")
    durations = first.durations + second.durations
    return f"switched in {milliseconds} ms; {len(durations)} requests, the longest took {max(durations):.2f} s"


SCENARIOS = [kubernetes_on_kine, kine_keeps_revisions_and_leases, kine_behind_a_late_node, kine_overtakes_its_follower, kine_refusals,
             kine_with_a_large_value, kine_loses_its_last_writes, kine_is_cut_off_from_the_leader, kine_faults_under_load]
