"""A witness behind a shop's uplink. The simulation (tests/sim/pair_cases_test.cc) checks the times; these scenarios use the real client."""
import os
import select
import socket
import threading
import time

from mock_bucket import MockBucket, Refusal
from regent_test.checks import require, until
from regent_test.clusters import form_cluster, leader_of
from regent_test.nodes import FAST_FLAGS, Node
from stage import PREFIX
from two_machines import await_pair, begin_pair

SILENT_SERVER, NAME_SERVER = "127.0.53.1", "127.0.53.2"


def answer_lookups(server, is_awake):
    """Each name has the address 127.0.0.1, and no IPv6 address."""
    while server.fileno() >= 0:
        try:
            query, asker = server.recvfrom(512)
        except OSError:
            continue
        question = query[12:query.index(b"\0", 12) + 5]
        record = bytes.fromhex("c00c 0001 0001 0000003c 0004 7f000001") if question[-4:-2] == b"\0\1" else b""
        if is_awake.is_set():
            server.sendto(query[:2] + bytes([0x81, 0x80, 0, 1, 0, bool(record), 0, 0, 0, 0]) + question + record, asker)


def silent_name_server(stage):
    """The bucket closes each connection. The first name server is silent from the start, and the second one when a machine fails."""
    silent, server = (stage.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(2))
    silent.bind((SILENT_SERVER, 53))
    server.bind((NAME_SERVER, 53))
    server.settimeout(1)
    is_awake = threading.Event()
    is_awake.set()
    threading.Thread(target=answer_lookups, args=(server, is_awake), daemon=True).start()
    (stage.folder / "resolv.conf").write_text(f"nameserver {SILENT_SERVER}\nnameserver {NAME_SERVER}\n")
    store = stage.enter_context(MockBucket(stage.folder))
    store.endpoint = f"http://bucket.test:{store.server_port}"
    store.before = lambda request: setattr(request, "close_connection", True)
    resolving = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', stage.folder / "resolv.conf"]
    nodes = [stage.enter_context(Node(stage.program, stage.folder, name, FAST_FLAGS, wrapper=resolving)) for name in ("n1", "n2")]
    form_cluster(nodes)
    nodes[0].regent("witness", "start", *store.flags(PREFIX))
    is_awake.clear()
    nodes[0].stop()
    nodes[1].change("alone")


def slow_and_limited_puts(stage):
    """Puts take longer than the first timeout. Later, the bucket allows only one write a second to a name."""
    store, written = stage.enter_context(MockBucket(stage.folder)), {}
    store.before = lambda request: time.sleep(2.5 if request.command == "PUT" else 0)
    nodes = begin_pair(stage, store)
    nodes[0].stop()
    nodes[1].change("alone")

    def limit(request):
        if request.command == "PUT" and time.monotonic() < written.get(request.name, 0) + 1:
            raise Refusal(429, "TooManyRequests", "Reduce your concurrent request rate for the same object.")
        if request.command == "PUT":
            written[request.name] = time.monotonic()

    store.before = limit
    nodes[0].start()
    await_pair(nodes)
    nodes[0].regent("witness", "start")
    said = nodes[0].regent("witness", "stop")
    require("Warning" not in said, f"the stop says: {said}")


def archive_yields(stage):
    """An upload of the archive occupies the uplink, so that the witness's puts get through only once its connection is reset."""
    store, nodes = stage.enter_context(MockBucket(stage.folder)), stage.cluster(2)
    stage.begin(nodes[0], store)
    nodes[0].regent("witness", "start")
    leader, uploads, blocked = leader_of(nodes), [], []

    def is_sending(connection):
        events = select.poll()
        events.register(connection, select.POLLHUP)
        return not events.poll(0)

    def share_uplink(request):
        if request.command == "PUT" and "/witness/" not in request.name and not uploads:
            uploads.append(os.dup(request.connection.fileno()))
            until(lambda: not is_sending(uploads[0]), "the end of the upload")
            raise Refusal
        if request.body.startswith(b"regent bid") and is_sending(uploads[0]):
            blocked.append(request.name)
            raise Refusal

    store.before = share_uplink
    leader.change("uploaded")
    until(lambda: uploads, "an upload")
    stage.callback(os.close, uploads[0])
    (set(nodes) - {leader}).pop().stop()
    until(lambda: len(blocked) > 3 or leader.status()["changes"][0]["why"].startswith(leader.name + " votes alone"), "the takeover")
    require(len(blocked) <= 3, f"the upload went on during the takeover: {blocked}")
    stage.expect(leader.archived(leader.change("alone")))


def new_key_without_quorum(stage):
    store = stage.enter_context(MockBucket(stage.folder))
    nodes = begin_pair(stage, store)

    def refuse_former_key(request):
        if "mock-id" in request.headers["authorization"]:
            raise Refusal(403, "InvalidAccessKeyId", "The key does not exist.")

    store.before = refuse_former_key
    nodes[0].stop()
    until(lambda: "witness start --credentials" in nodes[1].run("status")[1] and not nodes[1].status()["quorum"], "the deleted key in the status")
    store.credentials.write_text("AWS_ACCESS_KEY_ID=new-id\nAWS_SECRET_ACCESS_KEY=new-secret\n")
    said = nodes[1].run("witness", "start", f"--credentials={store.credentials}")[1]
    require("has passed its test" in said and "Warning" not in said, f"the command says: {said}")
    nodes[1].change("alone")
    nodes[0].start()
    await_pair(nodes)
    return said.splitlines()[-1]


SCENARIOS = [slow_and_limited_puts, silent_name_server, archive_yields, new_key_without_quorum]
