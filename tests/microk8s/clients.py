"""Clients of Kubernetes that judge a move."""
import contextlib
import http.client
import itertools
import json
import ssl
import threading
import time
import uuid

from hosts import eventually
from nodes import DATA, await_node
from regent_test.checks import require

MAPS = "/api/v1/namespaces/default/configmaps"


def request(host, method, path, body=None):
    certificates = host.path(DATA) / "certs"
    context = ssl.create_default_context(cafile=certificates / "ca.crt")
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.load_cert_chain(certificates / "client.crt", certificates / "client.key")
    with contextlib.closing(http.client.HTTPSConnection(host.address, 16443, context=context, timeout=30)) as connection:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        return json.loads(connection.getresponse().readline() or "{}")


def version(item):
    return int(item["metadata"]["resourceVersion"])


def create(host, name):
    """Returns the resourceVersion if the write is acknowledged."""
    with contextlib.suppress(OSError, http.client.HTTPException, ValueError):
        answer = request(host, "POST", MAPS, {"metadata": {"name": name}, "data": {"name": name}})
        if answer.get("kind") == "ConfigMap":
            return version(answer)
    return None


def stored(host):
    return {item["data"]["name"]: version(item) for item in request(host, "GET", MAPS)["items"] if "name" in item["data"]}


def violations(acknowledged, found):
    return [f"{name} is lost" if name not in found else f"the resourceVersion of {name} has decreased"
            for name, written in acknowledged.items() if found.get(name, 0) < written]


@contextlib.contextmanager
def writing(hosts):
    """Writes through every API server meanwhile. Afterwards, each must have all old objects and all acknowledged writes.
    Yields the times of these."""
    acknowledged, times, done = stored(hosts[0]), [], threading.Event()

    def write(host):
        name = uuid.uuid4().hex
        if written := create(host, name):
            acknowledged[name] = written
            times.append(time.monotonic())
        return written

    def keep_writing(host):
        while not done.wait(0.3):
            write(host)

    def write_everywhere():
        for host in hosts:
            eventually(lambda host=host: write(host), f"a write on {host.name}")

    write_everywhere()
    writers = [threading.Thread(target=keep_writing, args=[host]) for host in hosts]
    for writer in writers:
        writer.start()
    try:
        yield times
        await_node(*hosts)
    finally:
        done.set()
        for writer in writers:
            writer.join()
    write_everywhere()
    for host in hosts:
        found = violations(acknowledged, stored(host))
        require(not found, f"on {host.name}: {found[:5]}")


@contextlib.contextmanager
def moving(hosts, store, follows=True):
    """Also checks what a client sees that has slept through the move. Only a Regent that follows keeps the resourceVersions."""
    first, name = hosts[0], uuid.uuid4().hex
    old = eventually(lambda: create(first, name), "a write")
    with writing(hosts) as times:
        yield
    print(f"  to {store} on {len(hosts)} nodes: no write for {max(b - a for a, b in itertools.pairwise(times)):.0f} s", flush=True)
    uses(hosts, store)
    event = request(first, "GET", f"{MAPS}?watch=1&resourceVersion={old}&timeoutSeconds=10")
    require(event.get("object", {}).get("code") == 410, f"an old watch is not told to list again: {event}")
    answer = request(first, "PUT", f"{MAPS}/{name}", {"metadata": {"name": name, "resourceVersion": str(old)}, "data": {"name": name}})
    expected = ("kind", "ConfigMap") if store == "regent" and follows else ("code", 409)
    require(expected in answer.items(), f"an update with an old resourceVersion lacks {expected}: {answer}")


def uses(hosts, store):
    units = {"regent": "regent", "dqlite": "snap.microk8s.daemon-k8s-dqlite"}
    for host, (name, unit) in itertools.product(hosts, units.items()):
        state = host.run(f"systemctl is-active {unit} || true").strip()
        require((state == "active") == (name == store), f"{unit} is {state} on {host.name}")
    for host in hosts:
        host.run("test ! -e /run/regent-microk8s-source.sock")
        require(host.run("microk8s regent status") == f"Datastore: {store}\n", f"{host.name} does not use {store}")
