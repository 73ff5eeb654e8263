"""A cluster heals in roots without libraries. Its nodes find each other by DNS, and serve clients with TLS."""
import json
import shutil
import socket
import ssl
import struct
import subprocess
import threading
import time

import certificates
from machines import target_in
from operators import voters
from regent_test import Failed
from regent_test.clients import Client
from regent_test.server_process import ServerProcess
from roots import make_root

KEYS = {f"key-{number}" for number in range(200)}


def await_result(attempt, what):
    end = time.monotonic() + 300
    while not (result := attempt()):
        if time.monotonic() > end:
            raise Failed(f"{what} did not come within 300 s")
        time.sleep(1)
    return result


def answer_names(server):
    """nN.site has the address 127.0.1.N."""
    while True:
        query, sender = server.recvfrom(4096)
        question = query[12:query.index(0, 12) + 5]
        known = question[:2] == b"\2n" and question[3:] == b"\4site\0\0\1\0\1"
        record = struct.pack(">3HIH4B", 0xC00C, 1, 1, 60, 4, 127, 0, 1, int(question[2:3])) if known else b""
        server.sendto(query[:2] + struct.pack(">5H", 0x8580, 1, known, 0, 0) + question + record, sender)


class Node(ServerProcess):
    def __init__(self, number, program, work, logs):
        super().__init__(f"n{number}", logs / f"n{number}.log")
        self.address, self.root = f"127.0.1.{number}", work / self.name / "root"
        self.launcher = make_root(work / self.name, program)
        shutil.copytree(work / "pki", self.root / "pki")
        tls = ssl.create_default_context(cafile=work / "pki/ca.crt")
        tls.load_cert_chain(work / "pki/node.crt", work / "pki/node.key")
        self.client = Client(self.address, 2379, tls=tls)

    def start(self, *flags):
        self.spawn(
            [self.launcher, "--self-healing", f"--name={self.name}", "--data-dir=/data", "--member-file-dir=/member", *flags,
             f"--listen-peer-urls=https://{self.address}:2380", f"--initial-advertise-peer-urls=https://{self.name}.site:2380",
             f"--listen-client-urls=https://{self.address}:2379,unix:///client.sock", f"--advertise-client-urls=https://{self.name}.site:2379",
             f"--listen-metrics-urls=http://{self.address}:2381", "--client-socket=/client.sock", "--client-socket-user=root",
             "--cert-file=/pki/node.crt", "--key-file=/pki/node.key", "--trusted-ca-file=/pki/ca.crt", "--client-cert-auth"], env={})

    def command(self, *words):
        done = subprocess.run([self.launcher, *words, "--data-dir=/data"], capture_output=True, text=True, timeout=120, check=False)
        return done.stdout if done.returncode == 0 else ""

    def await_voters(self, *nodes):
        def holds():
            status = json.loads(self.command("status", "--json") or "{}")
            return status.get("highly_available") and voters(status) == {one.name for one in nodes}
        await_result(holds, f"a sound cluster of {[one.name for one in nodes]}")

    def await_data(self):
        await_result(lambda: self.client.keys("key-", serializable=True) == KEYS, f"the data on {self.name}")


def heal(first, second, third, spare):
    first.start()
    await_result(lambda: first.command("set", "standbys=0"), "the first node")
    join = "--join=" + target_in(first.command("token"))
    second.start(join)
    third.start(join)
    first.await_voters(first, second, third)
    spare.start(join)
    for key in KEYS:
        await_result(lambda key=key: spare.client.put(key, key * 1000), "a put through the spare")

    first.kill()
    spare.await_voters(second, third, spare)
    spare.await_data()

    second.kill()
    shutil.rmtree(second.root / "data")
    second.start()
    second.await_voters(second, third, spare)
    second.await_data()


def cluster_heals(program, work, logs):
    certificates.make_authority(work / "pki")
    certificates.issue(work / "pki", "node", [f"127.0.1.{number}" for number in range(1, 5)])
    name_server = socket.socket(type=socket.SOCK_DGRAM)
    name_server.bind(("127.0.0.1", 53))
    threading.Thread(target=answer_names, args=[name_server], daemon=True).start()
    nodes = [Node(number, program, work, logs) for number in range(1, 5)]
    try:
        heal(*nodes)
    finally:
        for node in nodes:
            node.kill()
