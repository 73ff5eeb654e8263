"""docs/deploy/kubernetes.md and two-nodes.md: Kubernetes on two machines with a witness. Each command first fails, and is repeated."""
import shutil

from hosts import PLAIN, WORK, booted, eventually
from kubelets import blocks
from package import ETCDCTL, status
from plain_hosts import install_tools
from regent_test.checks import require
from regent_test.object_stores import MinIO
from three_machines import Page, await_pods_everywhere, await_whole, lose, restart_regent, stop_api_server

UNFINISHED = "/etc/kubernetes/regent-unfinished"
RESET = "kubeadm reset --force --skip-phases=remove-etcd-member"  # that phase waits for a minute in vain


def refused(host, script, words):
    require(words in (said := host.run(f"({script}) 2>&1 && exit 1 || true")), said)


def interrupt(host, script, condition):
    """The power stays on, so kubeadm's files and pods remain."""
    host.run(f"{script} >interrupted.log 2>&1 & until {condition}; do kill -0 $!; sleep 0.1; done; kill -KILL $!")
    require(host.path(UNFINISHED).exists(), f"the command on {host.name} was complete before the interruption")


def init_by_mistake(page, host, join):
    """The machine's API server must get no other data, and a second attempt must not build on the objects of the first."""
    interrupt(host, "regent init --kubernetes", ETCDCTL + "get /registry/namespaces/kube-system | grep -q .")
    host.run(f"mv {UNFINISHED} /root/")  # as after a complete command
    refused(host, page.script(join) + " --move-data-aside", "still has the API server of its former")
    host.run(f"mv /root/regent-unfinished {UNFINISHED}; {RESET}")
    refused(host, "regent init --kubernetes", "To delete that cluster")
    host.run(blocks("deploy/kubernetes.md", "Start over")[0].replace("kubeadm reset --force", RESET))
    expired = page.hosts["n1"].run("regent token --ttl=1s; sleep 2").split("regent join ")[1].split()[0]
    refused(host, f"regent join {expired} --kubernetes", "with 'regent token --kubernetes'")


def set_up(page):
    for host, command in page.lines("Set up three machines"):
        if command.startswith("regent"):
            refused(host, page.script(command), "lacks kubeadm, kubectl, kubelet and a running container runtime")
            require(not host.path("/etc/default/regent").exists(), "the refused command has written its settings")
            install_tools(host)
            if "join" in command:
                init_by_mistake(page, host, command)
            interrupt(host, page.script(command), "[ -e /var/lib/kubelet/pki/kubelet-client-current.pem ]" if "join" in command else "pgrep -x kube-apiserver")
        page.run(host, command)
        if command.startswith("regent"):
            earlier = page.join
            require("Nothing has changed" in (said := page.run(host, command)), said)
            if "init" in command.split():
                said = page.run(host, command + " --ten-year-certificates")
                require("had no effect" in said and "with these settings" not in said, said)
            page.join = earlier  # a later line leaves it valid


def reinstall_kubernetes(page, first, second):
    """The first machine must not begin a second cluster. It joins with the line of the other one."""
    first.run(RESET)
    refused(first, "regent init --kubernetes", "holds a Kubernetes cluster already")
    second.run(f"kubectl delete node {first.name}")
    page.run(second, "regent token")
    refused(first, page.join + " --kubernetes", "was made without --kubernetes")
    page.run(second, "regent token --kubernetes")
    require("the bridge cni0 already had" in (said := first.run(page.join)), said)
    await_whole([first, second])
    secret = page.join.split()[2].split("/")[1]
    for host in first, second:
        require(secret not in host.run("journalctl; grep -r '' /etc/kubernetes"), f"the token is in a log or a file of {host.name}")


def stop_all_api_servers(hosts):
    for host in hosts:
        stop_api_server(host)
    eventually(lambda: "too few live API servers: 0 instead of 2" in hosts[0].run("regent status"), "the warning, with exit code 0")
    refused(hosts[0], "regent status --wait=kubernetes --timeout=1s", "Kubernetes has no live API server")
    require('regent_kubernetes_api_servers{prefix="/registry/"} 0' in hosts[0].run("curl --silent 127.0.0.1:2381/metrics"), "the metric is not 0")
    require("No live API server" in hosts[0].run("curl --silent --header 'Accept: text/html' 127.0.0.1:2381"), "the page does not show Kubernetes")


def two_machines(_variant):
    """Flannel's manifest is for IPv4."""
    with booted("two_machines", 2, variant=PLAIN) as hosts, MinIO(WORK / "two_machines/bucket", host=PLAIN.lan.gateway) as store:
        page = Page(hosts)
        set_up(page)
        shutil.copy(store.credentials, hosts[1].path("/root/credentials"))
        hosts[1].run("regent witness start " + " ".join(store.flags("site")).replace(str(store.credentials), "credentials"))
        await_pods_everywhere(hosts)
        await_whole(hosts)
        restart_regent(hosts)
        results = []
        for victim, survivor in hosts, hosts[::-1]:
            results.append(lose(victim, hosts))
            require(not status(survivor)["highly_available"], f"the status does not miss {victim.name}")
            victim.boot()
            await_whole(hosts)
        reinstall_kubernetes(page, *hosts)
        stop_all_api_servers(hosts)
        return "; ".join(results)
