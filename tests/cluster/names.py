"""Members that are listed by host names or by SRV records. The names exist only in the test's namespaces."""
import contextlib
import os
import socket
import struct
import threading
import time
from pathlib import Path

import certificates
from regent_test import ROOT
from regent_test.checks import require
from regent_test.clusters import Cluster
from regent_test.mounts import mounted
from regent_test.nodes import EXISTING

HOSTS = "".join(f"{address} m{number}.etcd\n" for number in range(1, 5) for address in ("::1", "127.0.0.1"))


def replaced(path, text, folder):
    own = Path(folder, os.path.basename(path))
    own.write_text(text, encoding="ascii")
    return mounted(path, "--bind", own)


@contextlib.contextmanager
def name_server(service, members):
    """Answers on the loopback interface of the test's network with a record for each member."""
    def encode(name):
        return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"

    def answer(query):
        question = query[12:query.index(0, 12) + 5]
        targets = [struct.pack(">3H", 0, 0, one.peer_port) + encode(f"{one.name}.etcd") for one in members]
        targets = targets if question == encode(service) + struct.pack(">2H", 33, 1) else []
        records = b"".join(struct.pack(">3HIH", 0xC00C, 33, 1, 60, len(target)) + target for target in targets)
        return query[:2] + struct.pack(">5H", 0x8580 if targets else 0x8583, 1, len(targets), 0, 0) + question + records

    def serve():
        while (received := server.recvfrom(4096))[0]:
            server.sendto(answer(received[0]), received[1])

    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 53))
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield
        finally:
            server.sendto(b"", server.getsockname())
            thread.join()


@contextlib.contextmanager
def named_cluster(options, name):
    """Yields a cluster without members. Their certificate is for *.etcd. They listen only on IPv4, but their names have IPv6, too."""
    folder = os.path.join(ROOT, "out/cluster", options.server, name)
    tls = certificates.peer_tls(folder + "-certificates")
    certificates.issue(folder + "-certificates", "peer", ["127.0.0.1"], ["*.etcd"])
    with Cluster(options.binary, folder, 0, peer_tls=tls) as cluster, replaced("/etc/hosts", HOSTS, folder), \
            replaced("/etc/resolv.conf", "nameserver 127.0.0.1\n", folder):
        yield cluster


def named_url(member):
    return f"https://{member.name}.etcd:{member.peer_port}"


def listed(cluster):
    return {one["name"]: one["peerURLs"] for one in cluster.members[0].client().post("/v3/cluster/member/list", {})["members"]}


def listed_by_name(options):
    """Each member advertises its address. The last one is added with its address, and names itself."""
    with named_cluster(options, "listed_by_name") as cluster:
        first = [cluster.add_member() for _ in range(3)]
        for member in first:
            member.start("--initial-cluster=" + ",".join(f"{one.name}={named_url(one)}" for one in first))
        cluster.await_serving()
        joiner = cluster.add_member()
        client = first[0].client()
        for _ in range(300):  # the cluster refuses it for the first seconds
            if client.post("/v3/cluster/member/add", {"peerURLs": [joiner.peer_url]}):
                break
            time.sleep(0.2)
        joiner.start(EXISTING, "--initial-cluster=" + ",".join(f"{one.name}={named_url(one)}" for one in cluster.members))
        cluster.await_serving()
        expected = {one.name: [named_url(one)] for one in first} | {joiner.name: [joiner.peer_url]}
        require(listed(cluster) == expected, f"the members are {listed(cluster)}")
        return "four members serve"


def discovered_by_srv(options):
    """A member that has data needs no name server."""
    def start(member):
        member.spawn([member.program, f"--name={member.name}", f"--data-dir={member.data}", "--discovery-srv=etcd", "--discovery-srv-name=main",
                      *member.addresses(), *cluster.peer_tls, f"--initial-advertise-peer-urls={member.peer_url}"])

    with named_cluster(options, "discovered_by_srv") as cluster:
        members = [cluster.add_member() for _ in range(3)]
        with name_server("_etcd-server-ssl-main._tcp.etcd", members):
            for member in members:
                start(member)
            cluster.await_serving()
            require(listed(cluster) == {one.name: [named_url(one)] for one in members}, f"the members are {listed(cluster)}")
            stranger = cluster.make_member(4)
            start(stranger)
            require(stranger.process.wait(60) != 0, "a member that is not listed has started")
            stranger.await_log("cannot find local etcd member")
        members[0].stop()
        start(members[0])
        cluster.await_serving()
        return "three members serve"
