"""docs/deploy/kubernetes.md: the commands of the page make a Kubernetes that survives the loss of any machine."""
import contextlib
import json
import re
from concurrent.futures import ThreadPoolExecutor

from api_writer import ApiWriter
from hosts import PLAIN, booted, eventually
from kubelets import blocks
from package import status
from plain_hosts import WEB_IMAGE, install_tools
from regent_test.checks import output_of, require
from time_limits import allowed

COMMANDS_MAX = 7
WAIT_SECONDS_MAX = 5
API_SERVER = "/etc/kubernetes/manifests/kube-apiserver.yaml"
WEB = {"selector": {"matchLabels": {"app": "web"}},
       "template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": WEB_IMAGE}]}}}


class Page:
    """Runs the lines of the page. Only the download is replaced by a file, and the shortened command by the printed one."""

    def __init__(self, hosts):
        self.hosts, self.join = {host.name: host for host in hosts}, None
        for host in hosts:
            host.run("cp /mnt/regent.deb regent_0.0.0_all.deb")

    def lines(self, heading):
        found = re.findall(r"^(n\d)# (.*)$", blocks("deploy/kubernetes.md", heading)[0], re.M)
        return [(self.hosts[name], command) for name, command in found if name in self.hosts]

    def script(self, command):
        if "…" in command:
            require(re.sub(r"\S+/\S+", "", command) == re.sub(r"\S+/\S+", "", self.join), f"the page shows {command}, but Regent prints {self.join}")
        return "unset KUBECONFIG; " + (self.join if "…" in command else re.sub(r"https://\S+/", "/mnt/", command))

    def run(self, host, command):
        said = host.run(self.script(command))
        if printed := re.search(r"regent join .*", said):
            self.join = printed[0]
        return said


def pods(host, flags=""):
    return json.loads(host.run(f"kubectl get pods --output=json {flags}"))["items"]


def is_ready(pod):
    return any(one["type"] == "Ready" and one["status"] == "True" for one in pod["status"].get("conditions", []))


def await_pods_everywhere(hosts):
    """The pods tolerate no taint. Each reaches all others, and their Service."""
    first = hosts[0]
    first.write("/root/web.json", json.dumps({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "web"}, "spec": WEB}))
    first.run("kubectl apply --filename=web.json; kubectl get service web || kubectl create service clusterip web --tcp=8080")
    service = first.run("kubectl get service web --output='jsonpath={.spec.clusterIP}'")

    def reach_each_other():
        ready = [pod for pod in pods(first, "--selector=app=web") if is_ready(pod)]
        require(sorted(pod["spec"]["nodeName"] for pod in ready) == sorted(host.name for host in hosts), "a machine has no ready pod")
        urls = " ".join(f"http://{address}:8080/health" for address in (service, *(pod["status"]["podIP"] for pod in ready)))
        return all(first.run(f"kubectl exec {pod['metadata']['name']} -- busybox wget -qO- {urls}", patience=30) == "ok" * (len(ready) + 1) for pod in ready)
    eventually(reach_each_other, "pods that reach each other on all machines")


def connect_from_outside(outsider, first):
    outsider.write("/root/admin.conf", first.path("/etc/kubernetes/admin.conf").read_text())
    outsider.run(blocks("deploy/kubernetes.md", "Use kubectl from outside")[0].replace("10.0.0.1", first.address) + "kubectl --kubeconfig admin.conf get nodes")


def await_whole(hosts):
    for host in hosts:
        host.run("regent status --wait=ha,settled,kubernetes --timeout=300s")
        eventually(lambda host=host: sorted(status(host)["kubernetes"]["api_servers"]) == sorted(one.address for one in hosts), "all API servers")


def restart_regent(hosts):
    """No container ends, not even the controller manager, which exits if it cannot renew its lease for ten seconds."""
    def processes():
        return [{tuple(line.split()) for line in host.run("ctr --namespace k8s.io tasks list").splitlines()} for host in hosts]
    eventually(lambda: all(map(is_ready, pods(hosts[0], "--all-namespaces"))), "the readiness of all pods")
    before = processes()
    for host in hosts:
        host.run("systemctl restart regent")
        await_whole(hosts)
    schedule(hosts[0], "after-restarts", then_delete=True)
    require(all(old <= new for old, new in zip(before, processes(), strict=True)), f"containers have ended: {before} became {processes()}")


def schedule(host, name, then_delete=False):
    """Needs the controller manager, the scheduler, the host's kubelet and the pod network."""
    patch = json.dumps({"spec": {"replicas": 1, "template": {"spec": {"nodeSelector": {"kubernetes.io/hostname": host.name}}}}})
    host.run(f"kubectl create deployment {name} --image=registry.k8s.io/pause:3.10.1 --replicas=0; kubectl patch deployment {name} --patch '{patch}'")
    eventually(lambda: host.run(f"kubectl get deployment {name} --output='jsonpath={{.status.readyReplicas}}'") == "1", f"a running pod on {host.name}")
    if then_delete:
        host.run(f"kubectl delete deployment {name}")


def cut_power(host):
    """The link goes first, or else the kernel would close the host's connections in order."""
    output_of("ip", "link", "set", f"vb-{host.name}", "down")
    host.kill()


def check_writers(writers, failures_max):
    """Returns the longest wait."""
    for writer in writers:
        writer.await_writes()
        require(len(writer.failures) <= failures_max, f"writes on {writer.host.name} have failed: {writer.failures}")
        require(writer.longest_wait() <= allowed(WAIT_SECONDS_MAX), f"a client on {writer.host.name} has waited for {writer.longest_wait():.1f} s")
    return max(writer.longest_wait() for writer in writers)


def lose(victim, hosts):
    """The clients use their own machines' API servers, so no write is in flight to the lost one. Returns a summary."""
    survivors = [host for host in hosts if host is not victim]
    with contextlib.ExitStack() as stack:
        writers = [stack.enter_context(ApiWriter(host, keeps)) for host in survivors for keeps in (True, False)]
        cut_power(victim)
        schedule(survivors[0], "without-" + victim.name)
        eventually(lambda: victim.address not in status(survivors[0])["kubernetes"]["api_servers"], f"the status without {victim.name}")
        wait = check_writers(writers, 0)
    return f"without {victim.name}, 0 of {sum(len(writer.acknowledged) for writer in writers)} writes failed, longest wait {wait:.1f} s"


def stop_api_server(host):
    host.run(f"mv {API_SERVER} /root/")
    eventually(lambda: ":6443" not in host.run("ss --listening --tcp --numeric"), f"the end of the API server on {host.name}")


def lose_remote_api_server(hosts):
    """A spare's API server stops. Then the machine loses power to which the spare's proxy has turned."""
    hosts[0].run("regent set standbys=0")
    [spare] = eventually(lambda: [host for host in hosts if "\nregent_spare 1" in host.run("curl --silent 127.0.0.1:2381/metrics")], "a spare")
    await_whole(hosts)
    with ApiWriter(spare) as writer:
        stop_api_server(spare)
        stopped = check_writers([writer], 1), len(writer.failures)
    with ApiWriter(spare) as writer:
        connections = spare.run("ss --no-header --tcp --info --processes state established dport = :6443").replace("\n\t", " ")
        _, address = max((int(sent), address) for address, sent in re.findall(r'(\S+):6443 +users:\(\("regent".* data_segs_out:(\d+)', connections)
                         if address != spare.address)
        cut_power(next(host for host in hosts if host.address == address))
        lost = check_writers([writer], 1), len(writer.failures)
        require('reason="api_server_lost"' in spare.run("curl --silent 127.0.0.1:2381/metrics"), "the proxy has not noticed the loss")
    return (f"without a spare's own API server, {stopped[1]} failed, longest wait {stopped[0]:.1f} s; "
            f"without the remote one, too, {lost[1]} failed, longest wait {lost[0]:.1f} s")


def three_machines(_variant):
    """Flannel's manifest is for IPv4."""
    with booted("three_machines", 4, variant=PLAIN) as hosts:
        with ThreadPoolExecutor() as pool:
            list(pool.map(install_tools, hosts))
        page, three = Page(hosts), hosts[:3]
        commands = page.lines("Set up three machines")
        require(len(commands) <= COMMANDS_MAX, f"the page has {len(commands)} commands")
        for host, command in commands:
            page.run(host, command)
        await_pods_everywhere(three)
        await_whole(three)
        connect_from_outside(hosts[3], hosts[0])
        restart_regent(three)
        results = []
        for victim in reversed(three):
            results.append(lose(victim, three))
            if victim is hosts[0]:
                for host, command in page.lines("Add a machine"):
                    page.run(host, command)
                schedule(hosts[3], "on-the-fourth")
            victim.boot()
            await_whole(hosts if victim is hosts[0] else three)
        return "; ".join([f"{len(commands)} commands", *results, lose_remote_api_server(hosts)])
