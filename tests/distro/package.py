"""docs/deploy/kubernetes.md, docs/operate/backup.md and docs/operate/restore.md with the Debian package."""
import json
import re

from hosts import booted, eventually
from kubelets import NEW, blocks, init, init_with_regent, install_kubelets
from regent_test.checks import require

INSTALL = "apt-get install --yes --reinstall --allow-downgrades /mnt/{}.deb"
ETCDCTL = "etcdctl --endpoints=unix:///var/lib/regent/client/client.sock "


def status(host):
    return json.loads(host.run("regent status --json || [ $? -lt 3 ]"))


def joined(hosts):
    join = re.search(r"regent join \S+", hosts[0].run("regent init"))[0]
    for host in hosts[1:]:
        host.run(join)


def follow(hosts, block, printed):
    """Runs the lines of a console. `printed` has the real commands for those with an ellipsis, by their first two words."""
    for name, command in re.findall(r"^(n\d)# (.*)$", block, re.M):
        [host] = [one for one in hosts if one.name == name]
        if command.startswith("kubeadm init"):
            printed["kubeadm join"] = init(host, command, NEW)
            continue
        if command.startswith("regent init") and "--kubernetes" in command:
            init_with_regent(host, command)
            continue
        said = host.run(printed[" ".join(command.split()[:2])] if "…" in command else command)
        if command == "regent init":
            printed["regent join"] = re.search(r"regent join \S+", said)[0]


def restore_and_leave(variant):
    """kube-apiserver keeps its mount through a restore. Then a machine leaves as the manual says."""
    with booted("restore_and_leave", 3, variant=variant) as hosts:
        first, *others = hosts
        install_kubelets([first, others[1]], NEW)
        for host in hosts:
            host.run(INSTALL.format("regent"))
        build, leave = blocks("deploy/kubernetes.md", "Run kubeadm yourself")[0], blocks("deploy/kubernetes.md", "Remove a machine")[0]
        printed = {}
        follow(hosts, "\n".join(line for line in build.splitlines() if line.startswith("n1")), printed)
        first.run("kubectl create configmap before; " + ETCDCTL + "snapshot save backup.db; kubectl create configmap after")
        folder = first.run("stat --format=%i /var/lib/regent/client")
        printed["regent join"] = re.search(r"regent join .*", first.run("regent init --restore backup.db --move-data-aside"))[0]
        require(first.run("stat --format=%i /var/lib/regent/client") == folder, "the directory of the socket is another one")
        eventually(lambda: "before" in (names := first.run("kubectl get configmaps")) and "after" not in names, "the restored objects")
        for host in others:
            host.run(printed["regent join"])
        first.write("/root/node.yaml", "apiVersion: v1\nkind: Node\nmetadata: {name: n3}\n")  # n3 has not run kubeadm join
        first.run("kubectl create --filename=/root/node.yaml")
        follow(hosts, leave.replace("regent remove n3", "regent remove n3 --yes").replace("n3# reboot\n", ""), printed)  # only two remain
        require("node/n3" not in first.run("kubectl get nodes --output=name"), "n3 is still a Node")
        require([one["name"] for one in status(first)["members"]] == ["n1", "n2"], "n3 is still a member")


def upgraded_package(suite, variant):
    """The first node has its backups from a release with a dynamic user. Without a quorum, neither dpkg nor the boot waits."""
    with booted(f"package_{suite}", 3, suite, variant=variant) as hosts:
        first = hosts[0]
        for host in hosts:
            host.run(INSTALL.format("released"))
        joined(hosts)
        first.run(ETCDCTL + "put greeting hello")
        set_up_backups = blocks("operate/backup.md", "Back up automatically")[0]
        first.run(set_up_backups)
        first.run('systemctl stop regent; userdel regent; for folder in $(systemctl show --property=ReadWritePaths --value regent); do '
                  '[ ! -d "${folder#-}" ] || chown -R 61500 "${folder#-}"; done')
        for host in hosts:
            host.run(INSTALL.format("regent") + "; systemctl start regent; regent status --wait=synced")
            require(host.run('ps -o user= "$(systemctl show --property=MainPID --value regent)"; grep -c ^regent: /etc/passwd').split() == ["regent", "1"],
                    f"{host.name} does not run as a system user")
        hosts[1].run(set_up_backups)
        for host in hosts[:2]:
            host.run("regent status --wait=synced; regent backup")
        first.run("echo ETCD_CLIENT_SOCKET_GROUP=regent >>/etc/default/regent; systemctl restart regent; mkdir /srv/pod; mount --bind /var/lib/regent/client /srv/pod")
        as_pod = "setpriv --reuid=4711 --regid=4711 {} etcdctl --endpoints=unix:///srv/pod/client.sock --command-timeout=20s get greeting --print-value-only"
        require(first.run(as_pod.format("--groups=regent")) == "hello\n", "the group cannot use the socket")
        first.run("! " + as_pod.format("--clear-groups").replace("20s", "2s"))
        require("/libssl.so.3" in first.run('cat "/proc/$(systemctl show --property=MainPID --value regent)/maps"'), "the system's OpenSSL is not in use")
        require("librocksdb-dev " in first.run("cat /usr/share/doc/regent/third-party/versions"), "the versions of the libraries are missing")
        for host in hosts[1:]:
            host.kill()
        first.run(INSTALL.format("regent"), patience=55)  # the package itself gives up after 60 s
        first.kill()
        first.boot()
        first.run("systemctl is-system-running --wait || true; systemctl is-active regent multi-user.target", patience=120)
        require(not status(first)["quorum"], "the node has a quorum")
