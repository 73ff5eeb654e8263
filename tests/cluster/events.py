"""A flood of Kubernetes events does not stop the cluster."""
import concurrent.futures
import itertools
import json
import threading

from canaries import must_fail
from kubernetes import ApiServer
from machines import SOCKET
from regent_test.checks import require
from space import QUOTA, compact
from spares import join_all
from unvisited import alarms_of, metric_of, page_of, status_of, unvisited

CORE = "/api/v1/namespaces/default"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
REFUSED = "Kubernetes events are refused"
WRITERS = 3
MESSAGE_BYTES = 20_000


def event(name):
    return {"metadata": {"name": name}, "involvedObject": {"kind": "Pod", "namespace": "default", "name": "noisy"},
            "reason": "BackOff", "type": "Warning", "message": "m" * MESSAGE_BYTES}


def expect(client, wanted, method, path, body=None):
    status, answer = client.call(method, path, body)
    require(status == wanted, f"{method} {path} gets {status}: {answer[:300]}")
    return answer


class Flood:
    """Creates events until the `with` block ends, and keeps the answers to those that fail."""

    def __init__(self, server, name):
        self.server, self.name, self.numbers, self.failures = server, name, itertools.count(), []
        self.stopping, self.pool = threading.Event(), concurrent.futures.ThreadPoolExecutor(WRITERS)

    def write(self):
        client = self.server.client()
        while not self.stopping.is_set():
            status, answer = client.call("POST", CORE + "/events", event(f"{self.name}-{next(self.numbers)}"))
            if status != 201:
                self.failures.append(answer)

    def __enter__(self):
        for _ in range(WRITERS):
            self.pool.submit(self.write)
        return self

    def __exit__(self, *unused):
        self.stopping.set()
        self.pool.shutdown()


def work_through_flood(site, server, name):
    """Renews a lease and creates pods until the failed events alone would have filled the quota. Returns the number of pods,
    and the answers to these events."""
    client, pods = server.client(), []
    lease = json.loads(expect(client, 201, "POST", LEASES, {"metadata": {"name": name}, "spec": {"holderIdentity": "n1"}}))

    def work():
        is_last = len(flood.failures) * MESSAGE_BYTES > status_of(site.members[0])["quota_bytes"]
        lease["spec"]["renewTime"] = f"2030-01-01T00:00:00.{len(pods):06}Z"
        lease.update(json.loads(expect(client, 200, "PUT", f"{LEASES}/{name}", lease)))
        pods.append(expect(client, 201, "POST", CORE + "/pods",
                           {"metadata": {"generateName": name}, "spec": {"containers": [{"name": "main", "image": "none"}]}}))
        expect(client, 200, "GET", "/readyz")
        return is_last
    with Flood(server, name) as flood:
        site.wait(work, "the events to exceed the quota")
    return len(pods), flood.failures


def check_shown(site, refused):
    counted = sum(metric_of(machine, "regent_events_refused_total") for machine in site.members)
    require(counted == refused, f"{refused} events were refused, but the members have counted {counted}")
    for machine in site.members:
        guard = status_of(machine)["event_guard"]
        require(guard == {"on": True, "refusing": True, "refused": metric_of(machine, "regent_events_refused_total")}, f"the status has {guard}")
        require(metric_of(machine, "regent_refusing_events") == 1 and not alarms_of(machine), "the gauge is 0, or there is an alarm")
    for machine in site.machines:
        require(REFUSED in machine.regent("status"), f"the status on {machine.name} has no warning")
    require(REFUSED in page_of(site.members[0].control_socket, "/", {"Accept": "text/html"}), "the page has no warning")


def flood_of_events(options):
    """The API server runs on a spare, so each refusal is forwarded. With event-guard=off, the same flood stops the cluster."""
    with unvisited(options, "flood_of_events", 4, QUOTA) as site:
        first, *_, spare = site.build(3)
        first.regent("set", "standbys=0")
        join_all(site, [spare], first.token())
        with ApiServer(spare.folder, SOCKET, 6443, spare, site.network.address(spare.name)) as server:
            client = server.client()
            site.wait(lambda: client.call("POST", CORE + "/serviceaccounts", {"metadata": {"name": "default"}})[0] == 201, "the namespace")
            pods, failures = work_through_flood(site, server, "guarded")
            failures.append(expect(client, 500, "PUT", CORE + "/events/guarded-0", event("guarded-0") | {"count": 2}))
            for answer in set(failures):
                require(REFUSED in answer and "retryAfterSeconds" not in answer, f"an event fails with {answer}")
            check_shown(site, len(failures))  # so neither the API server nor the spare has retried

            expect(client, 200, "DELETE", CORE + "/events?limit=100")
            compact(site, first)
            site.wait(lambda: not any(status_of(one)["event_guard"]["refusing"] for one in site.members), "the end of the warning")
            expect(client, 201, "POST", CORE + "/events", event("later"))

            first.regent("set", "event-guard=off")
            must_fail(lambda: work_through_flood(site, server, "unguarded"), "database space exceeded")
        return f"{pods} pods and renewals of a lease, while {len(failures)} events were refused"
