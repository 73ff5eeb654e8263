#!/usr/bin/env python3
"""Runs the etcd members of three control-plane nodes as kubeadm does: with the command line and the probes of its static
pod, certificates and the usual ports, each in a network namespace of its own. The nodes join and leave with the requests
of "kubeadm join --control-plane" and "kubeadm reset", while clients use all members. The checks of
docs/deploy/kubernetes.md run on the first node.

    tests/tls/kubeadm.py [--own-code] [--control]

    --own-code    also lets the nodes join and leave with kubeadm's own code (tests/tools/kubernetes/kubeadm-etcd)
    --control     tests etcd instead of Regent

Needs root. The last line is "kubeadm: N passed, N failed".
"""
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests/cluster"))
sys.path.insert(0, os.path.join(ROOT, "tests/support"))
sys.dont_write_bytecode = True

import certificates
import documentation
import membership
import network
from canaries import must_fail
from regent_test import Failed, programs, runner
from regent_test.clusters import Cluster
from regent_test.nodes import Node
from regent_test.programs import binary_of
from regent_test.runner import Case

OWN_CODE = programs.tool("kubeadm-etcd")
# What kubeadm 1.36 writes to /etc/kubernetes/manifests/etcd.yaml. PKI and DATA are directories, which can be configured.
COMMAND = """
--advertise-client-urls=https://ADDRESS:2379 --cert-file=PKI/server.crt --client-cert-auth=true --data-dir=DATA
--feature-gates=InitialCorruptCheck=true --initial-advertise-peer-urls=https://ADDRESS:2380 --initial-cluster=MEMBERS
--key-file=PKI/server.key --listen-client-urls=https://127.0.0.1:2379,https://ADDRESS:2379
--listen-metrics-urls=http://127.0.0.1:2381 --listen-peer-urls=https://ADDRESS:2380 --name=NAME --peer-cert-file=PKI/peer.crt
--peer-client-cert-auth=true --peer-key-file=PKI/peer.key --peer-trusted-ca-file=PKI/ca.crt --snapshot-count=10000
--trusted-ca-file=PKI/ca.crt --watch-progress-notify-interval=5s
""".split()
PROBES = {"startup": "/readyz", "readiness": "/readyz", "liveness": "/livez"}
PROBE_PATIENCE = 20
STEP_PATIENCE = 180  # for a step of kubeadm, which itself gives up after two minutes without an answer
TABLE_ROW = re.compile(r"https://\S+ +[|│]")  # of etcdctl's table
POD_FLAG = re.compile(r"^ *- (--\S+)$", re.M)  # of the command in a static pod
REFUSED_PROMOTION = re.compile(r"Promoting the learner \S+ failed")


class Pod(Node):
    """The member of one control-plane node. Its folder stands for /etc/kubernetes."""

    def __init__(self, program, folder, name, flags, **place):
        super().__init__(program, folder, name, ports=(2379, 2380, 2381), **place)
        self.folder = os.path.join(folder, name)
        self.pki, self.data, self.client_scheme = self.folder + "/pki/etcd", self.folder + "/data", "https"

    def make_certificates(self, authority):
        os.makedirs(self.pki, exist_ok=True)
        for name in ("ca.crt", "ca.key"):
            os.symlink(os.path.join(authority, name), os.path.join(self.pki, name))
        for name in ("server", "peer"):
            certificates.issue(self.pki, name, [self.host, "127.0.0.1"], ["localhost"])
        certificates.issue(self.pki, "healthcheck-client")

    def command(self, *flags):
        values = {"ADDRESS": self.host, "PKI": self.pki, "DATA": self.data, "NAME": self.name, "MEMBERS": self.cluster.initial()}
        line = " ".join(COMMAND)
        for name, value in values.items():
            line = line.replace(name, value)
        return [self.program, *line.split(), *flags]

    def check_probes(self, patience=PROBE_PATIENCE):
        """Sends the probes from the node itself, as its kubelet does."""
        for name, path in PROBES.items():
            end = time.monotonic() + patience
            while True:
                answer = subprocess.run(["ip", "netns", "exec", self.name, "curl", "--silent", "--show-error", "--fail", "--max-time", "15", "http://127.0.0.1:2381" + path],
                                        capture_output=True, text=True, check=False)
                if answer.returncode == 0:
                    break
                if time.monotonic() > end:
                    raise Failed(f"the {name} probe of {self.name} fails: {answer.stderr}{answer.stdout}")
                time.sleep(0.2)


class PodOfKubeadm(Pod):
    """A node on which kubeadm's own code writes the static pod and changes the membership. The test runs the pod, as the
    kubelet does."""

    def begin(self, step, members=()):
        """Starts a step of kubeadm. `members` are those that the API server knows."""
        with open(os.path.join(self.folder, "kubeadm.log"), "a", encoding="utf-8") as log:
            return subprocess.Popen(["ip", "netns", "exec", self.name, OWN_CODE, step, self.name, self.host, self.folder, *(member.client_url for member in members)],
                                    stdout=log, stderr=log)

    def finish(self, kubeadm):
        if kubeadm.wait(STEP_PATIENCE) != 0:
            raise Failed(f"kubeadm fails on {self.name}: see {self.folder}/kubeadm.log")

    def run_pod(self, kubeadm):
        """Starts the member as soon as kubeadm has written the static pod."""
        manifest = os.path.join(self.folder, "manifests/etcd.yaml")
        while True:
            ended = kubeadm.poll() is not None
            if os.path.exists(manifest) and os.path.getsize(manifest) > 0:
                break
            if ended:
                raise Failed(f"kubeadm ended without a static pod on {self.name}: see {self.folder}/kubeadm.log")
            time.sleep(0.05)
        with open(manifest, encoding="utf-8") as pod:
            self.spawn([self.program, *POD_FLAG.findall(pod.read())], namespace=self.name)

    def start(self):
        kubeadm = self.begin("init")
        self.finish(kubeadm)
        self.run_pod(kubeadm)


def join(cluster, joiner):
    """Lets a node join with kubeadm's own code. Returns how often the promotion was refused."""
    kubeadm = joiner.begin("join", cluster.members)
    joiner.run_pod(kubeadm)
    joiner.finish(kubeadm)
    cluster.members.append(joiner)
    cluster.await_serving([joiner])
    if any(member.get("isLearner") for member in membership.member_list(cluster.members)):
        raise Failed("the promoted member is listed as a learner")
    with open(os.path.join(joiner.folder, "kubeadm.log"), encoding="utf-8") as log:
        return len(REFUSED_PROMOTION.findall(log.read()))


def leave(rest, leaver):
    """Removes a member with kubeadm's own code. Like "kubeadm reset", deletes its data while it still runs."""
    leaver.finish(leaver.begin("reset", [*rest, leaver]))
    for name in os.listdir(leaver.data):
        shutil.rmtree(os.path.join(leaver.folder, "data", name), ignore_errors=True)


class ControlPlane(Cluster):
    """Nodes with kubeadm's certificates. The environment gives etcdctl the certificate of kubeadm's own client."""

    def __init__(self, binary, folder, cables, kind=Pod):
        self.pki = folder + "-pki"
        certificates.make_authority(self.pki)
        certificates.issue(self.pki, "healthcheck-client")
        client = os.path.join(self.pki, "healthcheck-client")
        os.environ.update(ETCDCTL_CACERT=self.pki + "/ca.crt", ETCDCTL_CERT=client + ".crt", ETCDCTL_KEY=client + ".key")
        self.client_tls = ssl.create_default_context(cafile=self.pki + "/ca.crt")
        self.client_tls.load_cert_chain(client + ".crt", client + ".key")
        super().__init__(binary, folder, size=1, network=cables, peer_tls=["https"], kind=kind)

    def make_member(self, number):
        member = super().make_member(number)
        member.make_certificates(self.pki)
        member.client_tls = self.client_tls
        return member

    def await_serving(self, members=None, patience=60):
        super().await_serving(members, patience)
        for member in members or self.members:
            member.check_probes()


def run_page(cluster):
    """Runs the commands of docs/deploy/kubernetes.md that use the running cluster, on its first node."""
    with open(os.path.join(ROOT, "docs/deploy/kubernetes.md"), encoding="utf-8") as page:
        [commands] = [block for block, _ in documentation.blocks(page.read()) if block.startswith("pki=")]
    node, tools = cluster.members[0], os.path.dirname(programs.tool("etcdctl"))
    done = subprocess.run(["ip", "netns", "exec", node.name, "bash", "-euc", commands.replace("/etc/kubernetes/pki/etcd", node.pki)],
                          env={**os.environ, "PATH": f"{tools}:{os.environ['PATH']}"}, capture_output=True, text=True, check=False)
    said = done.stdout + done.stderr
    if done.returncode != 0 or said.count("is healthy") != 3 or len(TABLE_ROW.findall(said)) != 3:
        raise Failed(f"the commands of docs/deploy/kubernetes.md end with {done.returncode}:\n{said}")


def play(server, name, kind=Pod, **steps):
    """Lets nodes join and leave. `steps` are those of kubeadm_sequence."""
    folder = os.path.join(ROOT, "out/tls", server, name)
    with network.Network(["m1", "m2", "m3"]) as cables, ControlPlane(binary_of(server), folder, cables, kind) as cluster:
        said = membership.kubeadm_sequence(cluster, None, lambda: run_page(cluster), **steps)
        cluster.members[0].stop(signal.SIGTERM)
        must_fail(lambda: cluster.members[0].check_probes(patience=0), "the startup probe of m1 fails")
    return said


def main():
    parser = runner.parser("kubeadm", __doc__)
    parser.add_argument("--own-code", action="store_true")
    parser.add_argument("--control", action="store_true")
    options = parser.parse_args()
    server = "etcd" if options.control else "regent"
    cases = [Case("requests", lambda: play(server, "kubeadm")),
             Case("own_code", lambda: play(server, "kubeadm-own-code", PodOfKubeadm, join=join, leave=leave),
                  excluded="" if options.own_code else "it needs --own-code")]
    return runner.run(cases, options, enter=network.require_entered)


if __name__ == "__main__":
    sys.exit(main())
