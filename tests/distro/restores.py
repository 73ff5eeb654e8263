"""The two commands of docs/operate/restore.md restore each kind of source, while a real kube-apiserver keeps running."""
import base64
import json
import re
import shutil

from control_plane import await_api, install
from hosts import WORK, booted, eventually
from kubelets import blocks
from package import ETCDCTL, INSTALL, status
from regent_test.checks import require
from regent_test.object_stores import MinIO

KINE = "/var/lib/rancher/k3s/server/db"
API_SERVER = "pgrep --exact kube-apiserver"
MAPS = "/api/v1/namespaces/default/configmaps"


def versions(host, query):
    listed = json.loads(host.run(f"kubectl get --raw='{MAPS}?{query}'"))["items"]
    return {one["metadata"]["name"]: one["metadata"]["resourceVersion"] for one in listed}


def disagreement(host, names):
    """Compares the lists, which come from the API server's cache, with gets, which go to the store."""
    found = host.run(f"kubectl get configmap {' '.join(names)} --ignore-not-found --no-headers --output=custom-columns=:metadata.name,:metadata.resourceVersion")
    got = dict(line.split() for line in found.splitlines())
    lists = {query: versions(host, query) for query in ("resourceVersion=0", "")}
    return {query: (listed, got) for query, listed in lists.items() if listed != got}


def write_later(host, name):
    """Changes that the next restore takes back."""
    host.run(f"kubectl delete configmap kept; kubectl create configmap {name}; for n in 1 2 3; do kubectl label --overwrite configmap {name} n=$n; done")


def save_like_microk8s(host):
    pairs = json.loads(host.run(ETCDCTL + "get --prefix /registry --write-out=json"))["kvs"]
    host.path("/root/microk8s").mkdir()
    for number, pair in enumerate(pairs):
        for end, field in ("key", "key"), ("data", "value"):
            host.path(f"/root/microk8s/{number}.{end}").write_bytes(base64.b64decode(pair.get(field, "")))
    host.run("tar -czf microk8s.tar.gz microk8s")


def save_sources(host, store):
    """Returns the arguments of --restore. Each source has the ConfigMap "kept". The directory comes twice, because two restores
    of one backup must not begin at the same revision."""
    shutil.copy(store.credentials, host.path("/root/credentials"))
    host.run("regent archive start site.archive " + " ".join(store.flags("site")).replace(str(store.credentials), "credentials"))
    archived = status(host)["archive"]["restorable_revision"]
    host.run(f"regent backup --to /root/backups; tar -czf backups.tar.gz backups; {ETCDCTL} snapshot save backup.db")
    host.run("etcdutl snapshot restore backup.db --data-dir etcd; etcd --data-dir etcd --listen-peer-urls=http://localhost:12380 2>etcd.log & "
             "until etcdctl --endpoints=localhost:2379 put started yes; do sleep 1; done; kill $!; wait")
    save_like_microk8s(host)
    host.run("systemctl stop regent; cp -a /var/lib/regent without-log; rm without-log/member/wal/*; systemctl start regent; regent status --wait=ha")
    return [f"site.archive --revision {archived}", "/root/backups", "/root/backups", "backups.tar.gz", "backup.db", "etcd", KINE, "microk8s.tar.gz", "without-log"]


def restore(hosts, source):
    first, *others = hosts
    init, join = re.findall(r"^n\d# (.*)$", blocks("operate/restore.md", "Restore a cluster")[0], re.MULTILINE)
    init = init.replace("/root/backups", source)
    refusal = first.run(f"! {init} 2>&1")
    require(all(host.name in refusal for host in others) and status(first)["quorum"], f"the running nodes are not named, or were harmed: {refusal}")
    for host in others:
        host.run(re.search(r"^  (systemctl .*)$", refusal, re.MULTILINE)[1])
    printed = re.search(r"^  (regent join \S+)(.*)$", first.run(init), re.MULTILINE)
    require(join.endswith(printed[2]), f"the manual shows another line than {printed[0]}")
    for host in others:
        host.run(printed[0])
    first.run("regent status --wait=ha")


def restores(variant):
    with booted("restores", 3, variant=variant) as hosts, MinIO(WORK / "restores/bucket", host=variant.lan.gateway) as store:
        first = hosts[0]
        for host in hosts:
            host.run(INSTALL.format("regent"))
        install(first, "k3s", "k3s", "kine")
        first.run("systemctl start k3s")
        await_api(first)
        first.run("kubectl create configmap kept; systemctl stop k3s")
        join = re.search(r"regent join .*", first.run(f"regent init --restore {KINE}"))[0]
        for host in hosts[1:]:
            host.run(join)
        first.write("/etc/rancher/k3s/config.yaml.d/regent.yaml", "datastore-endpoint: unix:///var/lib/regent/client/client.sock\n")
        first.run("systemctl start k3s")
        await_api(first)
        process = first.run(API_SERVER)
        for number, source in enumerate(save_sources(first, store)):
            names = "kept", f"later-{number}"
            write_later(first, names[1])
            restore(hosts, source)
            eventually(lambda names=names: not disagreement(first, names), f"the agreement of lists and gets after the restore of {source}", patience=90)
            require(list(versions(first, "")) == ["kept"], f"{source} has not brought the former objects back")
        require(first.run(API_SERVER) == process, "the API server has restarted")
        write_later(first, "stale")
        restore(hosts, "backup.db --keep-revisions")
        eventually(lambda: first.run("kubectl get configmap kept") and "stale" in versions(first, "resourceVersion=0"), "the stale list that repeated revisions cause",
                   patience=90)
