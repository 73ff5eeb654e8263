"""A cluster heals in roots without libraries. Its nodes find each other by DNS, and serve clients with TLS."""
import shutil
import socket
import ssl
import struct
import threading

import certificates
from machines import target_in
from operators import voters
from regent_test.checks import until
from regent_test.nodes import Node
from roots import make_root

KEYS = {f"key-{number}" for number in range(200)}


def await_result(attempt, what):
    return until(attempt, what, pause=1, patience=300)


def answer_names(server):
    """nN.site has the address 127.0.1.N."""
    while True:
        query, sender = server.recvfrom(4096)
        question = query[12:query.index(0, 12) + 5]
        known = question[:2] == b"\2n" and question[3:] == b"\4site\0\0\1\0\1"
        record = struct.pack(">3HIH4B", 0xC00C, 1, 1, 60, 4, 127, 0, 1, int(question[2:3])) if known else b""
        server.sendto(query[:2] + struct.pack(">5H", 0x8580, 1, known, 0, 0) + question + record, sender)


def rooted_node(number, program, work, logs):
    """Its paths are those inside its root."""
    name, address = f"n{number}", f"127.0.1.{number}"
    node = Node(make_root(work / name, program), logs, name, host=address, ports=(2379, 2380, 2381), env={}, flags=[
        "--member-file-dir=/member", f"--initial-advertise-peer-urls=https://{name}.site:2380",
        f"--listen-client-urls=https://{address}:2379,unix:///client.sock", f"--advertise-client-urls=https://{name}.site:2379",
        "--client-socket=/client.sock", "--client-socket-user=root",
        "--cert-file=/pki/node.crt", "--key-file=/pki/node.key", "--trusted-ca-file=/pki/ca.crt", "--client-cert-auth"])
    shutil.copytree(work / "pki", work / name / "root/pki")
    node.data, node.client_tls = "/data", ssl.create_default_context(cafile=work / "pki/ca.crt")
    node.client_tls.load_cert_chain(work / "pki/node.crt", work / "pki/node.key")
    return node


def await_voters(observer, *nodes):
    def holds():
        status = observer.status()
        return status.get("highly_available") and voters(status) == {one.name for one in nodes}
    await_result(holds, f"a sound cluster of {[one.name for one in nodes]}")


def await_data(node):
    await_result(lambda: node.client().keys("key-", serializable=True) == KEYS, f"the data on {node.name}")


def heal(work, first, second, third, spare):
    first.start()
    await_result(lambda: first.run("set", "standbys=0")[0] == 0, "the first node")
    join = "--join=" + target_in(first.regent("token"))
    second.start(join)
    third.start(join)
    await_voters(first, first, second, third)
    spare.start(join)
    client = spare.client()
    for key in KEYS:
        await_result(lambda key=key: client.put(key, key * 1000), "a put through the spare")

    first.kill()
    await_voters(spare, second, third, spare)
    await_data(spare)

    second.kill()
    shutil.rmtree(work / second.name / "root/data")
    second.start()
    await_voters(second, second, third, spare)
    await_data(second)


def cluster_heals(program, work, logs):
    certificates.make_authority(work / "pki")
    certificates.issue(work / "pki", "node", [f"127.0.1.{number}" for number in range(1, 5)])
    name_server = socket.socket(type=socket.SOCK_DGRAM)
    name_server.bind(("127.0.0.1", 53))
    threading.Thread(target=answer_names, args=[name_server], daemon=True).start()
    nodes = [rooted_node(number, program, work, logs) for number in range(1, 5)]
    try:
        heal(work, *nodes)
    finally:
        for node in nodes:
            node.kill()
