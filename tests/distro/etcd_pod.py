"""docs/deploy/kubernetes.md: Regent in the place of kubeadm's etcd."""
import re
import tempfile
from pathlib import Path

from hosts import ROOT, SHARE, booted, eventually
from images import make_image
from kubelets import NEW, OLD, blocks, import_images, init, install_kubelets, scale, use_version
from regent_test.checks import output_of, require

MANIFEST = "/etc/kubernetes/manifests/etcd.yaml"
IMAGE = "localhost/regent/etcd:3.7.5-regent.0.4.0"
IN_POD = 'kubectl --namespace kube-system exec "etcd-$(hostname)" -- '
ETCDCTL = IN_POD + "etcdctl --endpoints=https://localhost:2379 --cacert=$pki/ca.crt --cert=$pki/peer.crt --key=$pki/peer.key ".replace("$pki", "/etc/kubernetes/pki/etcd")


def members(host):
    return sorted(line.split(", ")[2] for line in host.run(ETCDCTL + "member list").splitlines())


def serial(host):
    return host.run("sha256sum /etc/kubernetes/pki/etcd/{server,peer}.crt").splitlines()


def prepare_busybox():
    """Debian's static BusyBox stands in for the image in backup-job.yaml."""
    [tag] = re.findall(r"image: (\S+busybox:\S+)", (ROOT / "deploy/kubernetes/backup-job.yaml").read_text())
    with tempfile.TemporaryDirectory() as folder:
        output_of("sh", "-ec", "apt-get download busybox-static; dpkg-deb --extract ./*.deb .", cwd=folder)
        make_image(SHARE / "images/busybox.tar", [tag], {"busybox": next(Path(folder).glob("**/bin/busybox"))}, ["sh", "cp", "which"])


def check_nightly_snapshots(hosts):
    for host in hosts:
        import_images(host, "busybox")
    hosts[0].run("kubectl apply --filename deploy/kubernetes/backup-job.yaml; "
                 "kubectl --namespace kube-system rollout status daemonset/etcd-backup --timeout=300s")
    for host in hosts:
        eventually(lambda host=host: host.run("ls /var/backups/etcd/snapshot-????-??-??.db"), f"a snapshot with its date on {host.name}")
        host.run("install -m 666 /var/backups/etcd/snapshot.db /var/lib/etcd/; " + IN_POD + "etcdutl snapshot status /var/lib/etcd/snapshot.db; rm /var/lib/etcd/snapshot.db")


def new_cluster(variant):
    """kubeadm 1.33 makes the cluster, and 1.34 upgrades its first node."""
    configuration, begin, status, checks = blocks("deploy/kubernetes.md", "Create a new cluster")
    with booted("new_cluster", 3, variant=variant) as hosts:
        first, _, third = hosts
        install_kubelets(hosts, OLD)
        for host in hosts:
            host.run("ln -s /mnt/images/etcd.tar .; " + blocks("deploy/kubernetes.md", "Get the image for kubeadm")[1])
        first.write("/root/kubeadm.yaml", configuration)
        join = init(first, begin, OLD)
        for host in hosts[1:]:
            host.run(join)
        require("Highly available: yes" in eventually(lambda: first.run(status), "a highly available cluster"), "the status is wrong")
        first.run(checks)
        require(members(first) == ["n1", "n2", "n3"], f"the members are {members(first)}")
        require(first.run("find /var/lib/etcd -type s") == "", "the data directory has a socket")
        scale(first, 1)
        check_nightly_snapshots(hosts)
        before = serial(first)
        use_version(first, NEW)
        first.run(f"kubeadm upgrade apply v{NEW} --yes --ignore-preflight-errors=CoreDNSUnsupportedPlugins,CoreDNSMigration")
        require(not set(before) & set(serial(first)), "the upgrade has not renewed Regent's certificates")
        require(IMAGE in first.path(MANIFEST).read_text(), "the upgrade has changed the image")
        scale(first, 2)
        third.run("kubeadm reset --force")
        require(members(first) == ["n1", "n2"], f"after the reset, the members are {members(first)}")
        scale(first, 3)


def take_over(variant):
    """kubeadm has written the flags for etcd 3.5, and only the image changes."""
    with booted("take_over", 1, variant=variant) as [host]:
        install_kubelets([host], OLD)
        import_images(host, "etcd-3.5", "etcd")
        configuration, begin, *_ = blocks("deploy/kubernetes.md", "Create a new cluster")
        host.write("/root/kubeadm.yaml", configuration.split("etcd:\n")[0] + "etcd: {local: {imageTag: 3.5.37-0}}\n")
        init(host, begin, OLD)
        scale(host, 1)
        objects = "kubectl get serviceaccounts,clusterroles,deployments --all-namespaces --output=custom-columns=:metadata.uid,:metadata.resourceVersion"
        before = host.run(objects)
        require("--experimental-initial-corrupt-check" in host.path(MANIFEST).read_text(), "kubeadm has written the flags of another version")
        host.run(f"sed 's#image: .*#image: {IMAGE}#' {MANIFEST} >etcd.yaml; mv etcd.yaml {MANIFEST}")
        eventually(lambda: "n1" in host.run(IN_POD + "regent status --wait=synced"), "Regent in etcd's pod")
        require(host.run(objects) == before, "the objects have changed")
        scale(host, 2)
