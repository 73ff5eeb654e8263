"""docs/deploy/sites.md: hosts that boot from one cluster file, with a unit that runs the manual's command as cloud-init would."""
import itertools
import re
import shutil
import time

from hosts import booted, eventually
from kubelets import blocks
from package import ETCDCTL, INSTALL, status
from regent_test.checks import require
from untidy_hosts import await_advice, await_whole

FIRST_BOOT = """[Service]
Type=oneshot
ExecStart={command}
[Install]
WantedBy=multi-user.target
"""
# Files that appear one after the other while a cluster is founded, with the index of their host.
STEPS = [(0, "/etc/default/regent"), (0, "/var/lib/regent/fixtures/peer/key.pem"), (0, "/var/lib/regent/member/identity"),
         (0, "/var/lib/regent-member/membership-2"), (1, "/var/lib/regent-member/membership-2"), (2, "/var/lib/regent/member/identity")]


def make_images(hosts):
    """Leaves the hosts switched off."""
    user_data = blocks("deploy/sites.md", "cloud-init")[0]
    path, command = re.search(r"path: (\S+)", user_data)[1], re.search(r"(regent join \S+ --no-wait)", user_data)[1]
    for host in hosts:
        host.run(INSTALL.format("regent"))
    text = hosts[0].run("regent prepare shop-17 --nodes " + ",".join(host.address for host in hosts))
    for host in hosts:
        host.write(path, text)
        host.write("/etc/systemd/system/first-boot.service", FIRST_BOOT.format(command=command))
        host.run(f"chmod 600 {path}; systemctl enable first-boot")
        reinstall(host)


def reinstall(host):
    host.kill()
    for folder in "/var/lib/regent", "/var/lib/regent-member":
        shutil.rmtree(host.path(folder), ignore_errors=True)
    for file in "/etc/default/regent", "/etc/systemd/system/multi-user.target.wants/regent.service":
        host.path(file).unlink(missing_ok=True)


def require_one_cluster(hosts):
    for host in hosts:
        eventually(lambda host=host: host.run("regent status --wait=ha && systemctl is-active regent"), f"high availability on {host.name}")
    hosts[0].run(ETCDCTL + "put greeting hello")
    await_whole(hosts)
    require({status(host)["cluster_name"] for host in hosts} == {"shop-17"}, "the cluster lacks the file's name")


def boot_orders(variant):
    """Then one host is reinstalled, and then two while the third is off."""
    with booted("boot_orders", 3, variant=variant) as hosts:
        make_images(hosts)
        for *early, last in itertools.permutations(hosts):
            for host in hosts:
                reinstall(host)
            for host in early:
                host.boot()
                await_advice(host, f"{last.address} (no answer)")
            last.boot()
            require_one_cluster(hosts)
        first, second, third = hosts
        reinstall(first)
        first.boot()
        await_whole(hosts)
        third.kill()
        for host in first, second:
            reinstall(host)
        for host in first, second:
            host.boot()
        for host in first, second:
            await_advice(host, f"waits for {third.address} (no answer), to")
        eventually(lambda: first.run("systemctl is-active multi-user.target"), "the end of a boot while the node waits")
        third.boot()
        await_advice(first, "run regent recover there")
        third.run("regent recover --yes")
        await_whole(hosts)


def interrupted_founding(variant):
    """All hosts lose their power as soon as a step has left its file."""
    with booted("interrupted_founding", 3, variant=variant) as hosts:
        make_images(hosts)
        for index, file in STEPS:
            for host in hosts:
                reinstall(host)
            for host in hosts[1:]:
                host.boot()
            hosts[0].boot(waits=False)
            end = time.monotonic() + 300
            while not hosts[index].path(file).exists():
                require(time.monotonic() < end, f"{file} does not appear on {hosts[index].name}")
                time.sleep(0.001)
            for host in hosts[index], *hosts:
                host.kill()
            for host in hosts:
                host.boot()
            require_one_cluster(hosts)
