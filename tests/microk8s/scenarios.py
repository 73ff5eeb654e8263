"""The manual's commands, and moves that fail or are interrupted."""
import contextlib
import json
import re

from clients import create, moving, stored, uses, writing
from hosts import eventually
from nodes import DATA, STATE, await_node, cluster, follow
from regent_test.checks import require

KUBELITE = "snap.microk8s.daemon-kubelite"
MIGRATOR = "/snap/microk8s/current/bin/k8s-dqlite"


def one_node():
    with cluster("one_node", 1, 1) as hosts:
        n1, = hosts
        follow("Install", all=hosts)
        require(create(n1, "deleted"), "a write fails")
        with moving(hosts, "regent"):
            follow("Migrate to Regent", n1=hosts)
        n1.run("microk8s kubectl delete configmap deleted")
        refused(n1, "microk8s regent leave", "only control-plane node")
        refused(n1, "microk8s regent settle dqlite", "does not have the cluster's current data")
        crash(hosts)
        await_node(n1)
        backup_is_current(n1, "after-enable")
        with writing(hosts), lossy_migrator(n1):
            refused(n1, "microk8s disable regent", "The copy differs in 1 of the keys")
        uses(hosts, "regent")
        backup_is_current(n1, "after-rollback")
        with moving(hosts, "dqlite"):
            follow("Roll back to dqlite", n1=hosts)
        require("deleted" not in stored(n1), "a deleted object is back")
        backup_is_current(n1, "after-disable")
        with moving(hosts, "regent", follows=False), setting(n1, "regent-microk8s-source", "ExecStart=\nExecStart=false"):
            require("cannot follow dqlite" in n1.run("microk8s enable regent"), "the longer stop is not explained")


def three_nodes():
    with cluster("three_nodes", 3, 3) as hosts:
        n1, n2, n3 = hosts
        preconditions_stop_nothing(hosts)
        with moving(hosts, "regent"):
            output = follow("Migrate to Regent", n1=[n1])
        n1.run("regent status --wait=ha")
        token = re.search(r"ETCD_JOIN=.*/([\w-]+)", n2.path("/etc/default/regent").read_text())[1]
        require(token not in output + "".join(host.run("journalctl --output=export | tr -cd '[:print:]'") for host in hosts), "a token is logged")
        refused(n3, "microk8s leave", "cluster.yaml")
        refused(n1, "microk8s regent remove-node n3", "still a member")
        refused(n3, "microk8s regent leave", "--yes")
        with writing([n1, n2]):
            follow("Remove a node", n1=[n1], n3=[n3])
        await_node(n3)
        uses([n3], "dqlite")
        require(not stored(n3), "the node that has left still serves the cluster's data")
        require("n3" not in n1.run("microk8s kubectl get nodes"), "the Node n3 remains")
        follow("Add a node", n1=[n1], n3=[n3])
        await_node(n3)
        n1.run("regent status --wait=ha")
        backup_is_current(n3, "after-join")
        with moving(hosts, "dqlite"):
            follow("Roll back to dqlite", n1=[n2])


def growing():
    """n2 has a Regent of its own when it joins. It becomes a spare, and is later removed while it is down."""
    with cluster("growing", 2, 1) as hosts:
        n1, n2 = hosts
        follow("Install", all=hosts)
        follow("Migrate to Regent", n1=hosts)
        n1.run("regent set voters=1; regent set standbys=0")
        follow("Add a node", n1=[n1], n3=[n2])
        await_node(n2)
        n2.run(f"microk8s regent join {n1.address}")
        require(json.loads(n1.run("regent status --json || true"))["spares"], "n2 is no spare")
        with moving(hosts, "dqlite"):
            n1.run("microk8s disable regent")
        n1.run("microk8s enable regent")
        n2.kill()
        refused(n1, "microk8s disable regent", n2.address, "Nothing was changed")
        n1.run("regent remove n2; microk8s regent remove-node n2")
        n2.boot()
        n2.run("microk8s regent leave --force")
        uses([n2], "dqlite")


def interruptions():
    with cluster("interruptions", 2, 2) as hosts:
        n1, n2 = hosts
        follow("Install", all=hosts)
        with writing(hosts), setting(n2, "regent", "ExecStartPre=false\nRestart=no"):
            refused(n1, "microk8s enable regent", "was rolled back")
        uses(hosts, "dqlite")
        with moving(hosts, "regent"):  # before the decision
            crash_at(n2, "regent", "ExecStartPre", "enable", hosts)
            follow("If a migration is interrupted", n1=[n1])
        with moving(hosts, "dqlite"):  # after the decision
            crash_at(n2, "regent", "ExecStopPost", "disable", hosts)
            refused(n2, "microk8s regent settle regent", "does not have the cluster's current data")
            n2.run("microk8s regent settle dqlite")
            n1.run("microk8s regent disable")


def preconditions_stop_nothing(hosts):
    n1, n2, n3 = hosts
    starts = [host.run(f"systemctl show --property=InvocationID {KUBELITE}") for host in hosts]
    follow("Install", all=[n1, n2])
    n2.write("/var/lib/regent/member/precious", "")
    refused(n1, "microk8s enable regent", f"{n2.address}: Regent was used", f"{n3.address}: The add-on does not answer")
    n2.run("rm /var/lib/regent/member/precious; rm -r /var/lib/regent")
    follow("Install", all=[n3])
    n1.run(f"""cd {DATA}/certs; cp ca.key node.key; openssl req -x509 -key ca.key -subj /CN=regent-microk8s -out issuer.crt
        openssl req -x509 -key ca.key -subj /CN=node -CA issuer.crt -CAkey ca.key -out node.crt""")
    for name, is_answered in (("node", True), ("client", False), ("server", False)):
        answer = n1.run(f"""echo '{{"step": "settle", "arguments": {{"move": "none", "store": "dqlite"}}}}' |
            openssl s_client -quiet -connect {n2.address}:25001 -cert {DATA}/certs/{name}.crt -key {DATA}/certs/{name}.key \
                -cert_chain {DATA}/certs/ca.crt || true""")
        require(("result" in answer) == is_answered, f"a peer with {name}.crt gets the answer {answer!r}")
    require(starts == [host.run(f"systemctl show --property=InvocationID {KUBELITE}") for host in hosts], "an API server was stopped")


def backup_is_current(host, name):
    require(create(host, name), "a write fails")
    follow("Back up", n1=[host])
    host.run(f"tar -xzOf backup.tar.gz | grep -ac /registry/configmaps/default/{name}; rm backup.tar.gz")


def refused(host, command, *texts):
    output = host.run(f"! {command} 2>&1")
    require(all(text in output for text in texts), f"{command} does not say {texts}:\n{output}")


def crash(hosts):
    for host in hosts:
        host.kill()
    for host in hosts:
        host.boot()


def crash_at(held, unit, moment, command, hosts):
    """Kills all hosts when a service on `held` starts or stops. They must come back without an API server."""
    with setting(held, unit, f"{moment}=sh -c 'echo the-move-is-held-{command}; sleep 80'"):
        hosts[0].run(f"systemd-run --setenv=HOME=/root microk8s {command} regent")
        eventually(lambda: held.run(f"journalctl --identifier=sh | grep the-move-is-held-{command}"), f"{moment} of {unit}")
        refused(hosts[0], f"microk8s regent {command}", "Another command")
        crash(hosts)
    for host in hosts:
        host.run(f"test -e {STATE}/frozen; systemctl start {KUBELITE}; ! systemctl is-active {KUBELITE}")
        refused(host, "microk8s dbctl backup -o backup")
    refused(held, f"microk8s regent {command}", f"Run on n1: microk8s regent {command}")


@contextlib.contextmanager
def setting(host, unit, lines):
    folder = f"/run/systemd/system/{unit}.service.d"
    host.run(f'mkdir -p {folder}; echo "[Service]\n{lines}" >{folder}/test.conf; systemctl daemon-reload')
    yield
    host.run(f"rm -rf {folder}; systemctl daemon-reload")


@contextlib.contextmanager
def lossy_migrator(host):
    """Restores one wrong value, and reports success."""
    host.write("/root/lossy", '#!/bin/bash\n[[ $* != *restore* ]] || echo wrong >"${!#}/0.data"\nexec "/root/${0##*/}" "$@"\n')
    host.run(f"cp {MIGRATOR} .; ln -s k8s-dqlite dqlite; chmod +x lossy; mount --bind lossy {MIGRATOR}")
    yield
    host.run(f"umount --lazy {MIGRATOR}")
