"""docs/migrate/kubeadm.md: kubeadm's etcd moves to Regent on the same three hosts, while a Deployment is being scaled."""
import json
import re
import shutil
import textwrap

from hosts import booted, eventually, with_port
from kubelets import NEW, blocks, import_images, init, install_kubelets, scale
from package import INSTALL, follow
from regent_test.checks import require
from scaling import Scaling

ETCD_TAG = "3.6.18-0"
MANIFESTS = "/etc/kubernetes/manifests"
PKI = "/etc/kubernetes/pki/etcd"
ON_ETCD = f"etcdctl --endpoints=https://localhost:2379 --command-timeout=60s --cacert={PKI}/ca.crt --cert={PKI}/peer.crt --key={PKI}/peer.key "
UNCHANGING = "kubectl get serviceaccounts,clusterroles --all-namespaces --output=custom-columns=:metadata.uid,:metadata.resourceVersion"


def live_move(variant):
    with booted("live_move", 3, variant=variant) as hosts:
        first = hosts[0]
        start_kubernetes(hosts)
        before = first.run(UNCHANGING)
        with Scaling(hosts) as scaling:
            start_regent(hosts)
            start_trial(hosts)
            tell_kubeadm(hosts)
            switch(hosts, scaling)
            go_back(hosts, scaling)
            return_to_etcd(hosts, scaling)
            switch(hosts, scaling)
            finish(hosts, scaling)
        reboot(hosts)
        require(first.run(UNCHANGING) == before, "objects or their resource versions have changed")
        check_writes(hosts, scaling)
        upgrade_and_join(hosts)


def steps(heading, hosts):
    """Returns the guide's blocks with the addresses of the hosts."""
    return [re.sub(r"10\.0\.0\.(\d):(\d+)", lambda found: with_port(hosts[int(found[1]) - 1].address, found[2]), block)
            for block in blocks("migrate/kubeadm.md", heading)]


def phase(host):
    return json.loads(host.run("regent move status --json || [ $? = 1 ]"))["phase"]


def start_kubernetes(hosts):
    install_kubelets(hosts, NEW)
    for host in hosts:
        import_images(host, "etcd-3.6")
        host.run("ln -s /mnt/bin/etcdutl-3.6 /usr/local/bin/etcdutl")
    configuration, begin, *_ = blocks("deploy/kubernetes.md", "Create a new cluster")
    hosts[0].write("/root/kubeadm.yaml", configuration.split("etcd:\n")[0] + f"etcd: {{local: {{imageTag: {ETCD_TAG}}}}}\n")
    join = init(hosts[0], begin, NEW)
    for host in hosts[1:]:
        host.run(join)
    scale(hosts[0], 1)


def start_regent(hosts):
    set_ports, form_cluster = steps("Start Regent beside etcd", hosts)
    for host in hosts:
        host.run(INSTALL.format("regent") + "\n" + set_ports)
    follow(hosts, form_cluster, {})


def start_trial(hosts):
    start, use_regent = steps("Start the trial", hosts)
    hosts[0].run(start)
    for host in hosts:
        host.run(use_regent)
    require(phase(hosts[0]) == "following", "Regent does not follow etcd")


def tell_kubeadm(hosts):
    """sed is the editor."""
    first = hosts[0]
    edit, sections = steps("Tell kubeadm", hosts)
    require(sections.strip() in first.run("regent kubeadm kubernetes.example:6443"), "the guide and regent kubeadm differ")
    first.write("/root/sections.yaml", textwrap.indent(sections, "    "))
    first.write("/root/edit.sed", "/ClusterConfiguration: |/r /root/sections.yaml\n/^    apiServer: {}/d\n/^    etcd:/,/imageTag:/d\n")
    first.run("export KUBE_EDITOR='sed -i -f /root/edit.sed'; " + edit)


def watch_caches(host):
    """The result changes when the API server restarts, or when one of its watches has to list again."""
    metrics = host.run(f"kubectl --server=https://{host.name}:6443 get --raw=/metrics")
    counters = re.findall(r"^apiserver_watch_cache_initializations_total.*", metrics, re.M)
    require(counters, "the API server does not count the initializations of its watch caches")
    return {f"{host.name}: {line}" for line in (*counters, host.run("pgrep kube-apiserver"))}


def switch(hosts, scaling):
    """No request fails, and no watch lists again."""
    dry_run, for_real = steps("Switch", hosts)[0].splitlines()
    scaling.await_writes()
    eventually(lambda: hosts[1].run(dry_run), "a dry run without a refusal")
    failures, caches = len(scaling.failures), [watch_caches(host) for host in hosts]
    hosts[1].run(for_real)
    scaling.await_writes()
    for host, before in zip(hosts, caches, strict=True):
        require(phase(host) == "serving", f"{host.name} does not serve")
        require("corrupt cluster" in host.run(f"! {ON_ETCD} put stray write 2>&1"), f"etcd on {host.name} is not fenced")
        host.run(f"kubectl --namespace kube-system wait --for=condition=Ready=false pod/etcd-{host.name} --timeout=300s")
        require(not (changed := watch_caches(host) - before), f"the switch has disturbed an API server: {changed}")
    require(not scaling.failures[failures:], f"requests have failed during the switch: {scaling.failures[failures:]}")


def go_back(hosts, scaling):
    first, *others = hosts
    stop_etcd, save, restore, wait = steps("Go back", hosts)
    for host in hosts:
        host.run(stop_etcd)
    first.run(save)
    first.run("kubectl get deployment sleeper; ! kubectl create configmap refused --request-timeout=5s")
    for host in others:
        shutil.copy(first.path("/root/back.db"), host.path("/root/back.db"))
    for command in (restore, wait):
        for host in hosts:
            host.run(command)
    require(phase(first) == "following", "Regent does not follow etcd again")
    scaling.await_writes()
    first.run("kubectl --namespace kube-system wait --for=condition=Ready pods --selector=component=etcd --timeout=300s")


def return_to_etcd(hosts, scaling):
    """One API server ends the trial for a while. It finds all writes in etcd, and it prevents a switch."""
    last = hosts[-1]
    last.run(steps("End the trial without a switch", hosts)[0])
    require(not (lost := scaling.lost(last)), f"etcd lacks {lost}")
    recent_write = rf"/registry/masterleases/{last.address} \(\ds ago\)"
    eventually(lambda: re.search(recent_write, last.run("regent move status || [ $? = 1 ]")), "the report of the direct writer")
    require("direct" in (said := last.run("! regent move switch 2>&1")), f"the switch is refused for another reason: {said}")
    last.run(steps("Start the trial", hosts)[1])


def finish(hosts, scaling):
    give_up_etcd, remove_pod = steps("Finish", hosts)
    hosts[2].run(give_up_etcd)
    for host in hosts:
        host.run(remove_pod)
    eventually(lambda: hosts[0].run("kubectl --namespace kube-system get pods --selector=component=etcd --output=name") == "", "the end of etcd's pods")
    scaling.await_writes()


def reboot(hosts):
    for host in hosts:
        host.kill()
    for host in hosts:
        host.boot()
    scale(hosts[0], 4)
    for host in hosts:
        host.run("regent status --wait=ha --timeout=180s; ! pgrep --exact etcd")
        require(phase(host) == "none", f"{host.name} has not finished the move")


def check_writes(hosts, scaling):
    """The check must also notice a planted loss."""
    for host in hosts:
        require(not (lost := scaling.lost(host)), f"{host.name} lacks {lost}")
    planted = scaling.acknowledged[0]
    hosts[0].run(f"kubectl annotate deployment sleeper {planted}-")
    require(scaling.lost(hosts[0]) == [planted], "the planted loss was not noticed")


def upgrade_and_join(hosts):
    """The manifests that kubeadm writes from now on use Regent."""
    first, upgraded, joining = hosts
    upgraded.run("kubeadm upgrade node")
    joining.run("kubeadm reset --force")
    first.run(f"kubectl delete node {joining.name}")
    joining.run(first.run(blocks("deploy/kubernetes.md", "Run kubeadm yourself")[1]))
    for host in (upgraded, joining):
        require(not host.path(f"{MANIFESTS}/etcd.yaml").exists(), f"kubeadm has brought etcd back on {host.name}")
        eventually(lambda host=host: host.run(f"kubectl --server=https://{host.name}:6443 create configmap from-{host.name}"), f"a write through {host.name}")
    scale(first, 2)
