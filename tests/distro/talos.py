"""docs/migrate/distributions.md for Talos. The test does what Talos' service for etcd does, with its flags, mounts and user."""
import json
import re

from control_plane import check_moved, fill, install
from etcd_pod import IMAGE
from hosts import booted, eventually, with_port
from kubelets import import_images
from regent_test.checks import output_of, require

ETCD_IMAGE = "localhost/k8s/etcd:3.7"
CTR = "ctr --namespace k8s.io"
PKI = "/system/secrets/etcd"
DATA = "/var/lib/etcd"
ETCDCTL = f"etcdctl --endpoints=https://127.0.0.1:2379 --cacert={PKI}/ca.crt --cert={PKI}/peer.crt --key={PKI}/peer.key --command-timeout=60s "
FLAGS = (f"--auto-tls=false --peer-auto-tls=false --data-dir={DATA} --listen-peer-urls=https://0.0.0.0:2380 --listen-client-urls=https://0.0.0.0:2379 "
         f"--listen-client-http-urls=https://0.0.0.0:2383 --client-cert-auth=true --cert-file={PKI}/server.crt --key-file={PKI}/server.key "
         f"--trusted-ca-file={PKI}/ca.crt --peer-client-cert-auth=true --peer-cert-file={PKI}/peer.crt --peer-key-file={PKI}/peer.key "
         f"--peer-trusted-ca-file={PKI}/ca.crt --feature-gates=InitialCorruptCheck=true --feature-gates=CompactHashCheck=true "
         "--watch-progress-notify-interval=5s --tls-min-version=TLS1.3")
UNIT = f"""[Unit]
After=containerd.service
[Service]
ExecStartPre=-{CTR} containers delete etcd
ExecStart={CTR} run --rm --config=/root/spec.json etcd
[Install]
WantedBy=multi-user.target
"""


def peer_url(host):
    return "https://" + with_port(host.address, 2380)


def prepare(host, first):
    if host is not first:
        host.path("/etc/kubernetes/pki/etcd").mkdir(parents=True)
        output_of("cp", *first.path("/etc/kubernetes/pki/etcd").glob("ca.*"), host.path("/etc/kubernetes/pki/etcd"))
    install(host, "talos", "apiserver", "etcd")
    host.run("systemctl enable --now containerd; "
             f"install -D -o 60 -m 400 -t {PKI} /etc/kubernetes/pki/etcd/*; install -d -o 60 -g 60 -m 700 {DATA}")
    import_images(host, "etcd", *(["etcd-3.7"] if host is first else []))


def start(host, image, initial=""):
    """ctr cannot set the user, so its specification of the container is edited, and runs on a copy of the image."""
    flags = f"--name={host.name} --initial-advertise-peer-urls={peer_url(host)} --advertise-client-urls=https://{with_port(host.address, 2379)} {initial}"
    root = f"/images/{image.rpartition(':')[2]}"
    spec = json.loads(host.run(
        f"[ -d {root} ] || {{ mkdir -p {root}.ro; {CTR} images mount {image} {root}.ro; cp -a {root}.ro {root}; umount {root}.ro; }} >&2; "
        f"{CTR} containers create --net-host --seccomp --mount=type=bind,src={PKI},dst={PKI},options=rbind:ro "
        f"--mount=type=bind,src={DATA},dst={DATA},options=rbind:rw {image} etcd /usr/local/bin/etcd {FLAGS} {flags}; "
        f"{CTR} containers info --spec etcd"))
    spec["root"]["path"] = root
    spec["process"].update(user={"uid": 60, "gid": 60}, capabilities={}, rlimits=[{"type": "RLIMIT_NOFILE", "hard": 10240, "soft": 10240}])
    host.write("/root/spec.json", json.dumps(spec))
    host.write("/etc/systemd/system/etcd.service", UNIT)
    host.run("systemctl daemon-reload; systemctl enable --now etcd")


def start_learner(host, first):
    """Returns the member's ID."""
    said = eventually(lambda: first.run(ETCDCTL + f"member add {host.name} --learner --peer-urls={peer_url(host)}"), "a new learner")
    start(host, IMAGE, "--initial-cluster-state=existing --initial-cluster=" + re.search('ETCD_INITIAL_CLUSTER="(.*)"', said)[1])
    return said.split()[1]


def wipe_too_early(host, first):
    """With anything in the directory, Talos would leave out --initial-cluster at the next start, and refuse to bootstrap."""
    start_learner(host, first)
    eventually(lambda: host.run("systemctl is-failed etcd"), "the end of the member that joins etcd")
    require(not (left := host.run(f"ls -A {DATA}")), f"the failed join has left {left}")
    eventually(lambda: "is etcd" in host.run("journalctl --unit=etcd"), "the message that the peer is etcd", 60)


def talos(variant):
    with booted("talos", 3, variant=variant) as hosts:
        first, *others = hosts
        for host in hosts:
            prepare(host, first)
        alone = f"--initial-cluster=n1={peer_url(first)}"
        start(first, ETCD_IMAGE, alone + " --initial-cluster-state=new")
        first.run("systemctl enable --now apiserver")
        before = fill(first)
        first.run(ETCDCTL + "snapshot save db.snapshot")
        wipe_too_early(others[0], first)
        first.run(f"systemctl stop apiserver etcd; rm -r {DATA}/*; etcdutl snapshot restore db.snapshot --name=n1 --data-dir={DATA} {alone} "
                  f"--initial-advertise-peer-urls={peer_url(first)}; chown -R 60:60 {DATA}")
        start(first, IMAGE)
        for host in others:
            member = start_learner(host, first)
            eventually(lambda member=member: first.run(ETCDCTL + f"member promote {member}"), f"the promotion of {host.name}")
        first.run("systemctl start apiserver")
        check_moved(first, before, ETCDCTL)
        for command in ("endpoint health --cluster", "lock talos:v1:etcdUpgradeMutex true", "defrag", "snapshot save new.db; etcdutl snapshot status new.db"):
            others[1].run(ETCDCTL + command)
        members = json.loads(first.run(ETCDCTL + "member list --write-out=json"))["members"]
        require(sorted(one["name"] for one in members if not one.get("isLearner")) == ["n1", "n2", "n3"], f"the members are {members}")
        require(first.run("ps -C etcd -o uid=").split() == ["60"], "the member has another user")
        first.run(f"{CTR} tasks exec --exec-id=status etcd regent status --data-dir={DATA} --wait=ha")
