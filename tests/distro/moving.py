"""docs/migrate/distributions.md for the distributions that take an external datastore. standins/ says how each one runs its API server."""
import contextlib
import json

from control_plane import await_api, check_moved, fill, install
from hosts import booted
from kubelets import blocks
from package import ETCDCTL, INSTALL
from regent_test.checks import require

NODE = {"apiVersion": "v1", "kind": "Node"}
FINALIZERS = {"a": ["wrangler.cattle.io/node", "wrangler.cattle.io/managed-etcd-controller"], "b": ["wrangler.cattle.io/managed-etcd-controller"], "c": []}


def steps(heading):
    return blocks("migrate/distributions.md", heading)


def restore():
    return steps("Restore the data")[0]


@contextlib.contextmanager
def running(program, unit, store, variant, scenario=""):
    with booted(scenario or f"{program}_{store}", 1, variant=variant) as [host]:
        install(host, program, unit, store)
        host.run(f"systemctl enable --now {unit}; " + INSTALL.format("regent"))
        await_api(host)
        yield host


def add_nodes(host):
    nodes = [{**NODE, "metadata": {"name": name, "finalizers": finalizers}} for name, finalizers in FINALIZERS.items()]
    host.run(f"kubectl create --filename - <<<'{''.join(map(json.dumps, nodes))}'")


def remove_finalizer(host):
    host.run("kubectl delete node b --wait=false; kubectl get node b")
    host.run(steps("Remove the finalizer of the embedded etcd")[0])
    left = host.run("kubectl get nodes --output='jsonpath={range .items[*]}{.metadata.name}={.metadata.finalizers[*]} {end}'").split()
    require(left == ["a=wrangler.cattle.io/node", "c="], f"the nodes and their finalizers are {left}")


def k3s(variant):
    stop_sqlite, save_etcd, stop_etcd, start = steps("k3s")
    for store, save in (("kine", stop_sqlite), ("etcd", save_etcd + stop_etcd)):
        with running("k3s", "k3s", store, variant) as host:
            add_nodes(host)
            before = fill(host)
            if store == "kine":  # k3s creates this key outside /registry, and cannot start without it
                host.run(r"""printf 'mod("/bootstrap/0123") = "0"\n\nput /bootstrap/0123 keys\n\n\n' | """
                         "etcdctl --endpoints=unix:///var/lib/rancher/k3s/server/kine.sock txn")
            host.run(save + restore() + start)
            check_moved(host, before, ETCDCTL)
            if store == "kine":
                require(host.run(ETCDCTL + "get --prefix /bootstrap --print-value-only") == "keys\n", "the bootstrap data is lost")
            else:
                remove_finalizer(host)


def rke2(variant):
    save, stop, start = steps("RKE2")
    with running("rke2", "rke2-server", "etcd", variant) as host:
        add_nodes(host)
        before = fill(host)
        host.run(save + stop + restore() + start)
        check_moved(host, before, ETCDCTL)
        require(host.run('ls "/proc/$(pgrep --exact kube-apiserver)/root/var/lib/regent"') == "client\n", "the API server sees more than its mount")
        remove_finalizer(host)


def older_rke2(variant):
    save, stop, _ = steps("RKE2")
    serve_tls, settings = steps("Older versions of k3s and RKE2")
    with running("rke2", "rke2-server", "etcd", variant, "older_rke2") as host:
        before = fill(host)
        host.run(save + stop + restore() + serve_tls)
        host.write("/etc/rancher/rke2/config.yaml.d/regent.yaml", settings)
        host.run("systemctl start rke2-server")
        check_moved(host, before, ETCDCTL)
        ask = "curl --fail --cacert /etc/regent/local/tls.crt https://127.0.0.1:2379/version"
        host.run(f"{ask} --cert /etc/regent/local/tls.crt --key /etc/regent/local/tls.key; ! {ask}")


def k0s(variant):
    save, stop, settings = steps("k0s")
    etcdctl = "etcdctl --endpoints=unix:///run/regent/client.sock"
    for store in ("kine", "etcd"):
        with running("k0s", "k0scontroller", store, variant) as host:
            before = fill(host)
            host.run(save + stop + restore())
            host.write("/etc/k0s/k0s.yaml", settings)
            host.run("k0s start")
            check_moved(host, before, etcdctl)
            read = f"--regid=0 --clear-groups {etcdctl} get a"
            host.run(f"systemctl restart regent; setpriv --reuid=kube-apiserver {read} --command-timeout=60s; ! setpriv --reuid=nobody {read} --command-timeout=2s")


def canonical(variant):
    save_dqlite, save_etcd, configure, bootstrap = steps("Canonical Kubernetes")
    remove_snap = "systemctl stop k8s; rm -r /var/snap/k8s /etc/kubernetes/pki\n"
    for store, save in (("kine", save_dqlite), ("etcd", save_etcd)):
        with running("k8s", "k8s", store, variant) as host:
            host.run("install -D /usr/local/bin/k8s /snap/k8s/current/bin/k8s-dqlite; kubectl create serviceaccount old; kubectl create token old >token")
            before = fill(host)
            host.run(save + configure + remove_snap + restore() + bootstrap)
            check_moved(host, before, ETCDCTL)
            host.run('curl --fail --cacert /etc/kubernetes/pki/ca.crt --oauth2-bearer "$(<token)" https://n1:6443/api')
