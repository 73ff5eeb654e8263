"""A trial whose etcd is far away, behind a thin link, or moves to another address."""
import concurrent.futures
import contextlib
import re
import threading
import time
from pathlib import Path

from names import replaced
from regent_test.checks import PATIENCE_SECONDS, require, until
from regent_test.clients import fetch, text
from sides import ALL_KEYS, Etcd, Regent
from time_limits import allowed
from valve import Valve

SMALL_LIST = {"key": text("small/"), "range_end": text("small0")}


class ThinValve(Valve):
    """Each connection carries a megabyte of responses in a second."""

    def __init__(self, url):
        self.is_thin, self.passed = False, threading.local()
        super().__init__(url)

    def lets_pass(self, total_bytes):
        if self.is_thin:
            time.sleep((total_bytes - getattr(self.passed, "bytes", 0)) / 1e6)
        self.passed.bytes = total_bytes
        return True


def calls_of(member, method):
    page = fetch("127.0.0.1", member.client_port, "/metrics", timeout=PATIENCE_SECONDS)[1]
    return float(re.search(rf'grpc_server_started_total{{grpc_method="{method}".*}} (\S+)', page)[1])


def small_lists_do_not_wait(site):
    """All of them reach etcd before its first response returns."""
    etcd, regent, lists = Etcd(site), Regent(site), 30
    regent.follow(valve := site.enter_context(Valve(etcd.urls)))
    request = {"success": [{"request_range": SMALL_LIST}]}
    regent.first.call("kv/txn", **request)
    before, valve.closes_when = calls_of(etcd.first, "Txn"), lambda: True
    with concurrent.futures.ThreadPoolExecutor(lists) as pool, contextlib.ExitStack() as stack:
        stack.callback(valve.open)
        running = [pool.submit(regent.first.client().post, "/v3/kv/txn", request) for _ in range(lists)]
        until(lambda: calls_of(etcd.first, "Txn") >= before + lists or any(one.done() for one in running), "the lists", pause=0.02)
        require(not any(one.done() for one in running), f"only {calls_of(etcd.first, 'Txn') - before} lists were sent at a time")
    return f"{lists} lists at a time"


def nodes_spread_over_members(site):
    """The last one stays free for the hashes, during which it applies nothing."""
    etcd, regent = Etcd(site, 3), Regent(site, 3)
    regent.follow(etcd)

    def spread():
        before = [calls_of(member, "Put") for member in etcd.members]
        for node in regent.members:
            node.put("key", "value")
        return [calls_of(member, "Put") - count for member, count in zip(etcd.members, before, strict=True)] == [2, 1, 0]

    until(spread, "two members in use", pause=0.5)
    return "three nodes use two members"


def list_over_a_thin_link(site):
    etcd, regent = Etcd(site), Regent(site)
    for number in range(30):
        etcd.first.put(f"large/{number}", "x" * 1_000_000)
    regent.follow(valve := site.enter_context(ThinValve(etcd.urls)))
    regent.await_copy(etcd)
    valve.is_thin, puts, begun = True, 0, time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        whole = pool.submit(regent.first.etcdctl, "get", "", "--prefix", "--command-timeout=120s")
        while not whole.done():
            require((client := regent.first.client()).put("key", "value"), f"a put has failed: {client.error}")
            puts += 1
            time.sleep(0.1)
    code, said = whole.result()
    require(code == 0 and len(said) > 29e6, f"the list has failed: {said[:200]}")
    require(regent.first.call("kv/range", **ALL_KEYS, count_only=True)["count"], "the trial has ended")
    return f"{puts} puts beside a list of {time.monotonic() - begun:.0f} s"


def name_with_a_new_address(site):
    """Nothing closes the connections to the former address."""
    etcd, regent = Etcd(site), Regent(site)
    former = site.enter_context(Valve(etcd.urls, "127.0.0.2"))
    site.enter_context(Valve(etcd.urls, "127.0.0.3", former.port))
    hosts = Path("/etc/hosts").read_text(encoding="utf-8")
    site.enter_context(replaced("/etc/hosts", hosts + "\n127.0.0.2 source.test\n", site.folder))
    former.urls = f"http://source.test:{former.port}"
    regent.follow(former)
    regent.first.put("key", "value")
    (site.folder / "hosts").write_text(hosts + "\n127.0.0.3 source.test\n", encoding="utf-8")
    former.closes_when, begun = lambda: True, time.monotonic()
    until(lambda: regent.first.client(timeout=0.2).put("key", "again"), "a put", pause=0)
    require((seconds := time.monotonic() - begun) <= allowed(3), f"puts have failed for {seconds:.1f} s")
    return f"puts succeed again after {seconds:.1f} s"


SCENARIOS = [list_over_a_thin_link, small_lists_do_not_wait, nodes_spread_over_members, name_with_a_new_address]
