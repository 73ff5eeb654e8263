"""docs/operate/undo.md and restore.md: a namespace is deleted and brought back. Then the only machine is destroyed, and a new one replaces it."""
import json
import re
import shutil

from from_kine import OBJECTS
from hosts import ROOT, WORK, booted, eventually
from kubelets import NEW, blocks, install_kubelets
from package import ETCDCTL, INSTALL, follow, status
from regent_test.checks import output_of, require
from regent_test.object_stores import MinIO

KEPT = ("site.archive", "kubernetes-keys.tar.gz")
DEFINITION = """apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
"""
# The ConfigMap's key sorts before that of its owner.
SHOP = """kubectl apply --filename=definition.yaml; kubectl wait --for=condition=Established crd/widgets.example.com
kubectl create namespace shop; kubectl label namespace shop team=sales; kubectl create clusterrole shop --verb=get --resource=pods
kubectl -n shop create deployment web --image=localhost/k8s/pause:3.10.1 --replicas=2; kubectl -n shop expose deployment web --port=80
kubectl -n shop create secret generic password --from-literal=word=sesame
uid=$(kubectl -n shop create --filename=- --output='jsonpath={.metadata.uid}' <<END
apiVersion: example.com/v1
kind: Widget
metadata: {name: blue}
spec: {size: 3}
END
)
kubectl -n shop create --filename=- <<END
apiVersion: v1
kind: ConfigMap
metadata: {name: owned, ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: blue, uid: "$uid"}]}
END
"""
MADE = ("Namespace /shop", "Deployment shop/web", "Service shop/web", "Secret shop/password", "Widget shop/blue", "ConfigMap shop/owned")
# kubeadm and the controllers rewrite these for a new machine.
REWRITTEN = re.compile(r"(Node|CSINode|Pod|Endpoints|EndpointSlice) .*|Secret kube-system/kubeadm-certs|ConfigMap kube-public/cluster-info")


def objects(host):
    """The UID, the labels and the content without the status, by kind and name."""
    found = {}
    for one in json.loads(eventually(lambda: host.run(OBJECTS), "the list of all objects"))["items"]:
        metadata = one.pop("metadata")
        found[f"{one['kind']} {metadata.get('namespace', '')}/{metadata['name']}"] = one | {"status": None, "uid": metadata["uid"], "labels": metadata.get("labels")}
    return found


def changed(host, before):
    after = objects(host)
    return sorted(name for name, one in before.items() if after.get(name) != one)


def await_pods(host):
    """A restored pod claims to be ready, so the container runtime is asked, too."""
    pods = "kubectl -n shop get pods --output='jsonpath={range .items[*]}{.spec.nodeName}:{.status.containerStatuses[0].ready} {end}'"
    containers = """ctr --namespace k8s.io containers list --quiet 'labels."io.kubernetes.container.name"==pause'"""
    tasks = "ctr --namespace k8s.io tasks list --quiet"
    eventually(lambda: host.run(pods).split() == [f"{host.name}:true"] * 2 and len(set(host.run(containers).split()) & set(host.run(tasks).split())) == 2,
               f"two running pods on {host.name}")


def install(host):
    install_kubelets([host], NEW)
    host.run(INSTALL.format("regent"))


def build(host):
    """The machine has a second card, which the operator must choose."""
    install(host)
    address = host.address.replace("77", "99")
    host.run(f"ip link add eth1 up type bridge; ip address add {address}/{host.lan.bits} dev eth1" + " nodad" * (host.lan.version == 6))
    require("several networks" in (said := host.run("! regent init --kubernetes 2>&1")), said)
    follow([host], "n1# regent init --kubernetes --address=eth1 --ten-year-certificates", {})
    eventually(lambda: status(host).get("kubernetes", {}).get("api_servers") == [address], "the API server on the second card")
    require(f" {address} " in (said := host.run("kubectl get nodes --output=wide")), said)
    require(re.search(r"^apiserver +.* 9y ", said := host.run("kubeadm certs check-expiration"), re.M), said)
    host.write("/root/definition.yaml", DEFINITION)
    host.run(SHOP)
    await_pods(host)


def start_archive(host, store):
    shutil.copy(store.credentials, host.path("/root/credentials"))
    host.run("regent archive start site.archive " + " ".join(store.flags("site")).replace(str(store.credentials), "credentials"))
    follow([host], blocks("operate/restore.md", "Rebuild a kubeadm site")[0], {})


def delete_and_undo(host):
    host.run("kubectl -n shop label secret password changed=recently")
    everything = objects(host)
    before = {name: everything[name] for name in (*MADE, "ClusterRole /shop")}
    host.run("kubectl delete clusterrole shop; kubectl delete namespace shop")
    plan = host.run(blocks("operate/undo.md", "Undo a deletion")[0].splitlines()[0].removeprefix("n1# "))
    require(changed(host, before) == sorted(before), "the plan has written something, or the comparison misses a deletion")
    require("Restart kube-controller-manager" in plan, f"the plan demands no restart:\n{plan}")
    containers = """ctr --namespace k8s.io containers list --quiet 'labels."io.kubernetes.container.name"==kube-controller-manager'"""
    host.run(f"for id in $({containers}); do ctr --namespace k8s.io tasks kill $id || true; done")  # the hosts have no crictl
    eventually(lambda: host.run(plan.splitlines()[-1].removesuffix(" --yes") + " | grep 'has restarted since'"), "a new controller manager")
    said = host.run(plan.splitlines()[-1])
    require((found := changed(host, before)) == ["ClusterRole /shop"], f"after the undo, {found} differ:\n{said}")
    await_pods(host)
    eventually(lambda: host.run(f"kubectl get ipaddress {before['Service shop/web']['spec']['clusterIP']}"), "the address of the service")
    return said


def destroy(host):
    """Returns the kept files, the objects, and a token. The archive has had its usual interval for the last change."""
    token = host.run("kubectl -n shop create token default").strip()
    before = {name: one for name, one in objects(host).items() if not REWRITTEN.fullmatch(name)}
    revision = json.loads(host.run(ETCDCTL + "get none --write-out=json"))["header"]["revision"]
    eventually(lambda: status(host)["archive"]["restorable_revision"] >= revision, "the upload of the last changes")
    kept = {name: host.path(f"/root/{name}").read_bytes() for name in KEPT}
    host.kill()
    shutil.rmtree(host.root)
    return kept, before, token


def rebuild(host, kept):
    install(host)
    for name, content in kept.items():
        host.path(f"/root/{name}").write_bytes(content)
    follow([host], blocks("operate/restore.md", "Rebuild a kubeadm site")[1].replace("--kubernetes", "--kubernetes --ten-year-certificates"), {})


def check_rebuilt(host, before, token):
    await_pods(host)
    require(not (found := changed(host, before)) and len(before) > 150, f"of {len(before)} objects, {found} differ after the rebuild")
    user = host.run(f"kubectl --kubeconfig=/dev/null --server=https://127.0.0.1:7445 --certificate-authority=/etc/kubernetes/pki/ca.crt --token={token} auth whoami")
    require("system:serviceaccount:shop:default" in user, "a token of the lost cluster is not valid")
    require(status(host)["archive"]["restorable"], "the new cluster has no archive")
    host.run("""kubectl -n shop patch widget blue --type=merge --patch='{"spec": {"size": 4}}'""")
    require(changed(host, before) == ["Widget shop/blue"], "the comparison misses a changed object")


def lost_site(variant):
    with booted("lost_site", 2, variant=variant) as [old, new], MinIO(WORK / "lost_site/bucket", host=variant.lan.gateway) as store:
        build(old)
        start_archive(old, store)
        delete_and_undo(old)
        kept, before, token = destroy(old)
        rebuild(new, kept)
        check_rebuilt(new, before, token)


def install_with_an_archive(host):
    host.run(INSTALL.format("regent"))
    output_of("tar", "-xf", ROOT / "tests/formats/fixtures/objects1-archive.tar.xz", "-C", host.path("/root"))
    host.run("mv bucket /var/backups/regent; sed -i s,/bucket,/var/backups/regent, site.archive")


def restore_before_the_mount(variant):
    """/etc/fstab lists the data disk of a new machine, but nobody has mounted it. The next boot must not hide the restored data."""
    init = "regent init --restore site.archive"
    with booted("restore_before_the_mount", 1, variant=variant) as [host]:
        install_with_an_archive(host)
        host.run("chown -R regent /var/backups/regent; echo 'none /var/lib/regent nosuchfs nofail' >/etc/fstab")
        require("is not mounted" in (said := host.run(f"! {init} 2>&1")), said)
        host.run(f"mkdir /srv/disk; echo '/srv/disk /var/lib/regent none bind,nofail' >/etc/fstab; {init}")
        require(host.path("/srv/disk/member").exists(), "the data is not on the data disk")
        host.kill()
        host.boot()
        eventually(lambda: status(host)["archive"]["restorable_revision"] > 10**9, "the restored data")


def repeated_restore(variant):
    """regent init --restore fails before and after the restore, and the same command then completes it."""
    init = "regent init --restore site.archive --revision 22 --name rebuilt"
    with booted("repeated_restore", 1, variant=variant) as [host]:
        install_with_an_archive(host)
        for command, words in ((init.replace("22", "2"), "before the oldest"), (init, "not archived yet"), (init.replace("22", "23"), "has a node already")):
            require(words in (said := host.run(f"! {command} 2>&1")), said)
        require("regent join" in (said := host.run(f"chown -R regent /var/backups/regent; {init}")), said)
        require(status(host)["archive"]["restorable_revision"] > 10**9, "the restored data is not archived")
        require("has a node already" in (said := host.run(f"! {init} 2>&1")), said)
        host.run("systemctl stop regent; rm -r /var/lib/regent/*; systemctl start regent || true; regent init --restore site.archive")
        require(status(host)["archive"]["restorable_revision"] > 2 * 10**9, "the node that has lost its disk is not restored")
        objects = host.run("systemctl stop regent; rm -r /var/lib/regent/*; find /var/backups/regent")
        require("This is a rehearsal" in (said := host.run("regent init --restore site.archive --rehearsal")), said)
        require(status(host)["archive"] is None and host.run("find /var/backups/regent") == objects, "the rehearsal has written to the archive")
