"""docs/migrate/distributions.md: a control plane on the real kine moves to Regent."""
import json

from hosts import booted, eventually
from kubelets import NEW, admit_api_server, blocks, init, install_kubelets, scale
from package import INSTALL
from regent_test.checks import require

KINE = "/var/lib/kine"
OBJECTS = 'kubectl get "$(kubectl api-resources --verbs=list --output=name | grep -Ev "^(componentstatuses|events|leases)" | paste -sd,)" --all-namespaces --output=json'


def objects(host):
    """By UID. With IPv6, an API server that stops deletes its EndpointSlice and creates another, so that one counts by name."""
    return {one["metadata"]["name" if one["kind"] == "EndpointSlice" else "uid"]: one["metadata"] for one in json.loads(host.run(OBJECTS))["items"]}


def from_kine(variant):
    with booted("from_kine", 1, variant=variant) as [host]:
        install_kubelets([host], NEW)
        host.run(f"mkdir -p {KINE}/client; systemd-run --unit=kine --working-directory={KINE} /mnt/bin/kine "
                 f"--listen-address=unix://{KINE}/client/client.sock --metrics-bind-address=0")
        host.run(INSTALL.format("regent") + "; regent init; regent kubeadm kubernetes.example:6443 | sed s#/var/lib/regent#" + KINE + "# >kubeadm.yaml; "
                 "systemctl disable --now regent; systemctl clean --what=state regent; rm /etc/default/regent")
        eventually(lambda: host.run(f"chmod --verbose 666 {KINE}/client/client.sock"), "the socket of kine")
        init(host, "kubeadm init --config kubeadm.yaml --upload-certs", NEW)
        scale(host, 2)
        host.run("for i in $(seq 20); do kubectl create configmap c$i --from-literal=a=$i; done; kubectl delete configmap c1 c2; kubectl label configmap c3 a=b")
        before = objects(host)
        manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml"
        host.run(f"mv {manifest} .; while pgrep --exact kube-apiserver; do sleep 1; done")
        host.run(f"systemctl stop kine; cp -r {KINE}/db /root/")
        admit_api_server(host)
        host.run(f"FILE={KINE}/db/state.db; " + blocks("migrate/distributions.md", "Restore the data")[0])
        host.run(f"sed s#{KINE}#/var/lib/regent# kube-apiserver.yaml >moved.yaml; mv moved.yaml {manifest}")
        after = eventually(lambda: objects(host), "the API server on Regent")
        names = {uid: one["name"] for uid, one in before.items()}
        lost = [name for uid, name in names.items() if uid not in after and not name.startswith("kube-apiserver-")]
        changed = [name for uid, name in names.items() if name.startswith("c") and name[1:].isdigit() and after.get(uid) != before[uid]]
        require(len(before) > 150 and not lost and not changed, f"of {len(before)} objects, {lost} are lost and {changed} have changed")
        scale(host, 3)
