"""What kubelets, kubeadm and systemd need from a member: probes, places of sockets, dates of certificates, a start that ends."""
import contextlib
import json
import os
import socket
import ssl
import stat
import subprocess
import tempfile
import time
from pathlib import Path

import certificates
from machines import SocketClient
from operators import await_status, standbys
from regent_test import ROOT, processes, programs
from regent_test.checks import require, until
from regent_test.clients import fetch
from regent_test.clusters import Cluster
from regent_test.ports import free_ports


def execute(*command, **variables):
    done = subprocess.run(command, env=programs.environment(**variables), capture_output=True, text=True, timeout=120, check=False)
    return done.returncode, done.stdout + done.stderr


def ready_standby(cluster, options):
    """A standby passes /readyz. Without healing, it is a learner like etcd's, and does not."""
    first = cluster.members[0]
    control = [options.binary, "set", f"--data-dir={first.data}"]
    until(lambda: execute(*control, "healing=on")[0] == 0, "healing")
    [name] = standbys(await_status(first, lambda seen: len(standbys(seen)) == 1, "a standby", 60))
    [standby] = [member for member in cluster.members if member.name == name]
    until(lambda: standby.client().status().get("isLearner"), "the standby's knowledge of its role")
    until(lambda: fetch(standby.host, standby.client_port, "/readyz", timeout=30)[0] == 200, "a ready standby")
    require(execute(*control, "healing=off")[0] == 0, "healing stays on")
    until(lambda: "non_learner failed" in fetch(standby.host, standby.client_port, "/readyz", timeout=30)[1], "a learner that is not ready")
    return f"{name} was ready as a standby"


def sockets_outside(options):
    """The data directory has only files that Go programs can copy, also after a server with the default places was killed."""
    [port] = free_ports(1)
    with tempfile.TemporaryDirectory() as folder:
        data, control, client = Path(folder, "data"), f"{folder}/run/control.sock", f"{folder}/clients/etcd.sock"
        command = [options.binary, "--self-healing", f"--data-dir={data}", f"--listen-peer-urls=https://127.0.0.1:{port}", "--listen-metrics-urls=http://127.0.0.1:0"]
        status = [options.binary, "status", "--wait=synced"]
        server = processes.start(command, folder + "/log", env={})
        try:
            require(execute(*status, f"--data-dir={data}")[0] == 0, "the server does not start")
            processes.kill(server)
            server = processes.start([*command, f"--client-socket={client}", f"--client-socket-group={os.getgid()}"], folder + "/log",
                                     env={"ETCD_CONTROL_SOCKET": control})
            require(execute(*status, f"--control-socket={control}")[0] == 0, "--control-socket does not lead to the server")
            require(execute(*status, f"--data-dir={data}", ETCD_CONTROL_SOCKET=control)[0] == 0, "the variable does not lead to the server")
            require(SocketClient(client, None).put("a", "b"), "the socket for clients does not work")
            modes = [stat.S_IMODE(os.stat(path).st_mode) for path in (client, os.path.dirname(client), control)]
            require(modes == [0o660, 0o710, 0o600], f"the modes are {list(map(oct, modes))}")
            require(not (left := [path for path in data.rglob("*") if path.is_socket()]), f"the data directory has {left}")
        finally:
            processes.kill(server)
    return "both sockets work outside"


def socket_for_a_user(options):
    """As k0s runs its API server: with a user of its own, and the group of root. The control socket falls back to the data directory."""
    def connects(user):
        return subprocess.run(["curl", "--silent", "--fail", "--unix-socket", client, "http://localhost/version"], env={"PATH": os.defpath},
                              user=user, group=0, extra_groups=[], capture_output=True, check=False).returncode == 0

    [port] = free_ports(1)
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        client = f"{folder}/run/client.sock"
        command = [options.binary, "--self-healing", f"--data-dir={folder}/data", f"--listen-peer-urls=https://127.0.0.1:{port}",
                   "--listen-metrics-urls=http://127.0.0.1:0", f"--client-socket={client}"]
        variables = {"ETCD_CONTROL_SOCKET": f"{folder}/log/control.sock"}
        server = processes.start([*command, "--client-socket-user=nobody"], folder + "/log", env=variables)
        try:
            until(lambda: connects("nobody"), "a connection of the user")
            require(not connects("daemon"), "another user connects")
            require(execute(options.binary, "status", "--wait=synced", f"--data-dir={folder}/data", **variables)[0] == 0, "no control socket")
        finally:
            processes.kill(server)
    return "only this user connects"


def both_families(options):
    """0.0.0.0 includes IPv6, as in etcd. It can still share its port with an IPv6 address."""
    def accepts(host, port):
        with contextlib.suppress(OSError), socket.create_connection((host, port)):
            return True

    client, peer, metrics = ports = free_ports(3)
    with tempfile.TemporaryDirectory() as folder:
        server = processes.start([options.binary, f"--data-dir={folder}/data", f"--listen-client-urls=http://0.0.0.0:{client}",
                                  f"--advertise-client-urls=http://[::1]:{client}", f"--listen-peer-urls=http://0.0.0.0:{peer}",
                                  f"--listen-metrics-urls=http://0.0.0.0:{metrics},http://[::1]:{metrics}"], folder + "/log", env={})
        try:
            until(lambda: all(accepts(host, port) for host in ("127.0.0.1", "::1") for port in ports), "connections of both families")
        finally:
            processes.kill(server)
    return "three ports accept IPv4 and IPv6"


def expiring_certificate(options):
    """The warning ends when the certificate is renewed. The CA's stays."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "expiring_certificate")
    pki = folder + "-certificates"
    with Cluster(options.binary, folder, 1, peer_tls=certificates.peer_tls(pki)) as cluster:
        [member] = cluster.members
        status = [options.binary, "status", f"--data-dir={member.data}"]

        def days_left():
            name = f'regent_certificate_expiry_timestamp_seconds{{file="{pki}/peer.crt"}} '
            return round((float(fetch(member.host, member.client_port, "/metrics", timeout=30)[1].split(name)[1].split()[0]) - time.time()) / 86400)

        member.await_log("peer.crt expires at")
        require(f"Warning: The certificate {pki}/peer.crt expires at" in execute(*status)[1] and days_left() == 2, "there is no warning")
        certificates.issue(pki, "peer", ["127.0.0.1"], days=31)
        until(lambda: "peer.crt" not in execute(*status)[1] and days_left() == 31, "the end of the warning")
        require("ca.crt expires at" in execute(*status)[1], "there is no warning about the CA")
        files = [one["file"] for one in json.loads(execute(*status, "--json")[1])["certificates"]]
        require(files == [f"{pki}/peer.crt", f"{pki}/ca.crt"], f"the status lists {files}")
    return "status, log and metric follow the files"


def unusable_renewal(options):
    """The certificate is renewed without its key. The member says so, and still accepts a connection."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "unusable_renewal")
    pki = Path(folder + "-certificates")
    with Cluster(options.binary, folder, 1, peer_tls=certificates.peer_tls(pki)) as cluster:
        [member] = cluster.members
        status = [options.binary, "status", f"--data-dir={member.data}"]

        def alerts():
            return 'peer.crt"} 0\n' in fetch(member.host, member.client_port, "/metrics", timeout=30)[1]

        certificates.issue(pki, "next", ["127.0.0.1"], days=31)
        (pki / "next.crt").rename(pki / "peer.crt")
        until(lambda: f"would fail at its next start, because the key {pki}/peer.key" in execute(*status)[1], "the warning")
        require("peer.crt expires at" in execute(*status)[1] and alerts(), "the unusable certificate counts as renewed")
        require("peer.key" in json.loads(execute(*status, "--json")[1])["certificates"][0]["problem"], "the JSON lacks the problem")
        caller = ssl.create_default_context(cafile=pki / "ca.crt")
        with caller.wrap_socket(socket.create_connection((member.host, member.peer_port), 30), server_hostname="127.0.0.1") as link:
            require(link.getpeercert()["subject"] == ((("commonName", "peer"),),), "the previous certificate is not in use")
        (pki / "next.key").rename(pki / "peer.key")
        until(lambda: "peer.crt" not in execute(*status)[1] and not alerts(), "the end of the warning")
    return "the previous certificate stays in use, with a warning"


def start_without_quorum(cluster, _options):
    """The service manager hears that the start is over, and what the member waits for."""
    for member in cluster.members:
        member.stop()
    first, second = cluster.members[:2]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(f"\0regent-manager-{first.peer_port}")
        manager.settimeout(60)
        first.spawn(first.process.args, env={"NOTIFY_SOCKET": f"@regent-manager-{first.peer_port}"})
        heard = [manager.recv(4096), manager.recv(4096)]
        second.start()
        heard.append(manager.recv(4096))
    require(heard == [b"STATUS=waits for a quorum; regent status says more", b"READY=1", b"STATUS="], f"the service manager hears {heard}")
    return "ready without a quorum"
