"""Calls of all kinds get the same answers from a Regent that forwards them as from a second etcd."""
import concurrent.futures
import contextlib
import json

from canaries import must_fail
from regent_test.checks import require, until
from regent_test.clients import text
from sides import ALL_KEYS, Etcd, Regent
from valve import Valve

OF_THE_SERVER = ("cluster_id", "member_id", "raft_term")
LEASES = (1, 2, 3)
LAST = text("the last key")
WATCHES = [{}, {"prev_kv": True, "watch_id": 7}, {"filters": ["NOPUT"]}, {"filters": ["NODELETE"]}, {"fragment": True, "prev_kv": True}]


def parsed(answer):
    return json.loads(answer, object_hook=lambda fields: {name: value for name, value in fields.items() if name not in OF_THE_SERVER})


class Calls:
    """Random requests for a few keys."""

    def __init__(self, chance):
        self.chance, self.pick = chance, chance.choice

    def some(self, **fields):
        return {name: value for name, value in fields.items() if self.chance.random() < 0.25}

    def key(self):
        return text(self.pick([b"a", b"b", b"c", b"d", b"e", b"f", b"\0", b"g\xff"]))

    def span(self):
        return {"key": self.key()} | self.pick([{}, {"range_end": self.key()}, {"range_end": "AA=="}])

    def put(self):
        value = self.some(ignore_value=True) or {"value": text(self.chance.randbytes(self.pick([0, 1, 200])))}
        return {"key": self.key(), **value, **self.some(prev_kv=True), **(self.some(lease=self.pick(LEASES)) or self.some(ignore_lease=True))}

    def delete_range(self):
        return self.span() | self.some(prev_kv=True)

    def range(self):
        bound = {self.pick(["min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision", "revision"]): self.pick(range(200))}
        return self.span() | self.some(limit=2, keys_only=True, count_only=True, serializable=True, sort_order=self.pick(["ASCEND", "DESCEND"]),
                                       sort_target=self.pick(["VERSION", "CREATE", "MOD", "VALUE"]), **bound)

    def compare(self):
        target, field = self.pick([("VERSION", "version"), ("CREATE", "create_revision"), ("MOD", "mod_revision"), ("LEASE", "lease"), ("VALUE", "value")])
        return self.span() | {"target": target, field: self.key() if field == "value" else self.pick([0, 1, 2, 100]),
                              "result": self.pick(["EQUAL", "GREATER", "LESS", "NOT_EQUAL"])}

    def operation(self):
        make = self.pick([self.put, self.put, self.range, self.range, self.delete_range, self.txn])
        request = make()
        if make == self.delete_range and request.get("range_end") == "AA==":  # a put of such a key would end etcd: docs/reference/etcd-differences.md
            request["range_end"] = text(b"\xff")
        return {"request_" + make.__name__: request}

    def txn(self):
        parts = {"compare": self.compare, "success": self.operation, "failure": self.operation}
        return {name: [make() for _ in range(self.pick([0, 1, 2]))] for name, make in parts.items()}

    def any(self):
        if self.chance.random() < 0.15:
            method, lease = self.pick(["grant", "grant", "revoke", "keepalive", "timetolive", "leases"]), self.pick(LEASES)
            fields = {"grant": {"TTL": 10_000 + lease}, "timetolive": {"keys": True}}.get(method, {})
            return "lease/" + method, {} if method == "leases" else {"ID": lease, **fields}
        make = self.pick([self.put, self.put, self.put, self.range, self.range, self.txn, self.txn, self.delete_range])
        return "kv/" + make.__name__.replace("_", ""), make()


def answer_of(member, method, message):
    with contextlib.closing(member.client()) as client:
        status, body = client.request("POST", "/v3/" + method, json.dumps(message))
    answer = parsed(body)
    if method == "lease/timetolive":
        answer["TTL"] = int(answer["TTL"]) > 0
    for unordered in "keys", "leases":
        answer.get(unordered, []).sort(key=str)
    return status, answer


def require_same_answer(members, method, message):
    expected, found = (answer_of(member, method, message) for member in members)
    require(found == expected, f"{method} {message} gets {str(found)[:1500]} instead of {str(expected)[:1500]}")
    return found[0] == 200


def watched(member, request):
    """Returns the responses without events, the events up to one of LAST, and the IDs and fragment flags of their responses."""
    notices, events, marks = [], [], set()
    with contextlib.closing(member.client().connect()) as connection:
        connection.request("POST", "/v3/watch", json.dumps({"create_request": ALL_KEYS | request}))
        for line in connection.getresponse():
            result = parsed(line)["result"]
            if "events" not in result:
                notices.append(result)
            events += result.get("events", [])
            marks.add((result.get("watch_id"), result.get("fragment")))
            if result.get("canceled") or any(event["kv"]["key"] == LAST for event in events[-2:]):
                break
    return notices, [event for event in events if event["kv"]["key"] != LAST], marks


def same_answers(site):
    etcd, twin, regent = Etcd(site), Etcd(site, name="twin"), Regent(site)
    regent.follow(etcd)
    both, calls = (twin.first, regent.first), Calls(site.random)
    results = [require_same_answer(both, *calls.any()) for _ in range(1500)]
    require(len(set(results)) == 2, "the calls have not both succeeded and failed")
    for number in range(5):  # together above gRPC's default limit
        require_same_answer(both, "kv/put", {"key": text(f"large/{number}"), "value": text(site.random.randbytes(1 << 20))})
    for call in [("kv/range", ALL_KEYS), ("kv/deleterange", {"key": text("large/1"), "range_end": text("large0"), "prev_kv": True}),
                 ("kv/put", {"key": LAST}), ("kv/deleterange", {"key": LAST}), *(("kv/compaction", {"revision": at}) for at in (10, 10, 10**6))]:
        require_same_answer(both, *call)
    for request in [{"start_revision": 2}, *(watch | {"start_revision": 11} for watch in WATCHES)]:
        expected, found = (watched(member, request) for member in both)
        require(found == expected, f"the watch {request} gets {found[::2]} and {len(found[1])} events, instead of {expected[::2]} and {len(expected[1])}")
    require((None, True) in found[2], "no response had fragments")
    seen = regent.evidence(lambda seen: seen["compared_reads"], "compared reads")
    require(not seen["different_reads"] and not seen["direct_writes"], f"the evidence is {seen}")
    said = regent.switch_and_compare(etcd)
    for _ in range(200):
        require_same_answer(both, *calls.any())
    twin.do("put planted 1")
    must_fail(lambda: require_same_answer(both, "kv/range", {"key": text("planted")}), "instead of")
    return f"{results.count(True)} results and {results.count(False)} errors are equal; {said}"


def last_progress_of_a_busy_etcd(site):
    """Without a last progress notification, the client of a quiet watch resumes at a revision that may be compacted."""
    etcd, regent = Etcd(site), Regent(site)
    valve = Valve(etcd.urls)
    valve.delays[b"\x10" + b"\xff" * 9 + b"\x01"] = 0.5  # the watch ID -1
    regent.follow(site.enter_context(valve))
    with contextlib.closing(regent.first.client().connect()) as connection:
        connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": text("quiet")}}))
        responses = connection.getresponse()
        require(parsed(responses.readline())["result"]["created"], "the watch has not begun")
        etcd.do("put other 1")
        regent.switch()
        last = parsed(responses.readline())
    require(int(last.get("result", {}).get("header", {}).get("revision", 0)) >= 2, f"the watch ends with {last}")
    return f"a notification at revision {last['result']['header']['revision']}"


def locks_and_leases(site):
    """A lock excludes others during the trial and after the switch. Leases expire on both sides."""
    etcd, regent = Etcd(site), Regent(site)
    regent.follow(etcd)
    node = regent.first

    def lock(lease):
        node.call("lease/grant", ID=lease, TTL=10_000)
        return node.call("lock/lock", name=text("k"), lease=lease)["key"]

    def await_expiry():
        lease = node.call("lease/grant", TTL=2)["ID"]
        until(lambda: node.call("lease/timetolive", ID=lease).get("TTL") == "-1", "the expiry of a lease")

    held, pool = lock(1), concurrent.futures.ThreadPoolExecutor()
    for lease, meanwhile in (2, lambda: None), (3, regent.switch):
        waiter = pool.submit(lock, lease)
        until(lambda: len(etcd.first.state().kvs) == 2, "the waiter's key on etcd")
        meanwhile()
        await_expiry()
        require(not waiter.done(), "two clients have the lock")
        node.call("lock/unlock", key=held)
        held = waiter.result()
    require([kv["key"] for kv in node.state().kvs] == [held], "the last waiter does not have the lock")
    return "the lock was passed on twice"


SCENARIOS = [same_answers, last_progress_of_a_busy_etcd, locks_and_leases]
