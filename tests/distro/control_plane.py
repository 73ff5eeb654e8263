"""A real API server without a kubelet, which the stand-in for a distribution starts, and the check that a move keeps its objects."""
import json
import shutil

from from_kine import OBJECTS
from hosts import ROOT, eventually
from kubelets import NEW
from regent_test.checks import require

KUBEADM = """apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v{version}
encryptionAlgorithm: ECDSA-P256
networking: {{serviceSubnet: "{services}"}}
"""
UNIT = """[Unit]
StartLimitIntervalSec=0
[Service]
ExecStart=/usr/local/bin/{program} server
Restart=always
RestartSec=1
KillSignal=SIGKILL
[Install]
WantedBy=multi-user.target
"""


def install(host, program, unit, store):
    """`store` is the datastore before the move: etcd or kine."""
    shutil.copytree(ROOT / "tests/distro/standins", host.path("/usr/local/bin"), dirs_exist_ok=True)
    host.write("/etc/standin/store", store)
    host.write("/etc/standin/services", host.lan.services)
    host.write("/etc/standin/kubeadm.yaml", KUBEADM.format(version=NEW, services=host.lan.services))
    host.write(f"/etc/systemd/system/{unit}.service", UNIT.format(program=program))
    host.run(f"ln -s /mnt/{NEW}/kube{{adm,ctl}} /usr/local/bin; "
             "for phase in 'certs all' 'kubeconfig super-admin'; do kubeadm init phase $phase --config /etc/standin/kubeadm.yaml; done; "
             "cd /etc/kubernetes/pki; mv ../super-admin.conf ../admin.conf; mv sa.key serviceaccount.key; cp ca.crt client-ca.crt; cp ca.key client-ca.key")


def await_api(host):
    eventually(lambda: host.run("kubectl get --raw=/readyz && kubectl get service kubernetes"), "the API server")


def objects(host):
    """All but those that the API server rewrites when it starts. Some formats lose the resource versions."""
    await_api(host)
    found = [one for one in json.loads(host.run(OBJECTS))["items"] if one["kind"] not in ("Endpoints", "EndpointSlice")]
    for one in found:
        del one["metadata"]["resourceVersion"]
    return {f"{one['kind']} {one['metadata'].get('namespace', '')}/{one['metadata']['name']}": one for one in found}


def fill(host):
    """Returns all objects."""
    await_api(host)
    host.run("for name in kept changed deleted; do kubectl create configmap $name --from-literal=a=$name; done; kubectl label configmap changed a=b; "
             "kubectl delete configmap deleted; head -c 500000 /dev/urandom >random; kubectl create secret generic large --from-file=random")
    found = objects(host)
    require(len(found) > 150, f"there are only {len(found)} objects")
    return found


def differences(host, before):
    after = objects(host)
    return sorted(name for name in before | after if before.get(name) != after.get(name))


def check_moved(host, before, etcdctl):
    """`etcdctl` reaches Regent. The loss that it plants must be noticed, which also shows that the API server uses Regent."""
    require(not (found := differences(host, before)), f"the move has changed {found}")
    host.run(f"kubectl create configmap later; {etcdctl} del /registry/configmaps/default/kept")
    host.kill()
    host.boot()
    found = differences(host, before)
    require(found == ["ConfigMap default/kept", "ConfigMap default/later"], f"after the reboot, the differences are {found}")
