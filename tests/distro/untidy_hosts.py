"""Late disks and cleanup scripts on hosts with the package's own unit, whose service has a mount namespace of its own."""
import re

from hosts import booted, eventually
from package import ETCDCTL, INSTALL, joined, status
from regent_test.checks import require

MOUNT_DISK = "mount --bind /srv/disk /var/lib/regent"


def await_whole(hosts):
    for host in hosts:
        eventually(lambda host=host: host.run(ETCDCTL + "get greeting --print-value-only") == "hello\n", f"the data on {host.name}")
    eventually(lambda: len(status(hosts[0])["members"]) == len(hosts) and hosts[0].run("regent status"), "high availability")


def await_advice(host, words):
    eventually(lambda: words in host.run("regent status 2>&1 || true"), f"the advice of {host.name}")


def ids(host):
    return sorted(one["id"] for one in status(host)["members"])


def reboot(hosts, before_boot=lambda host: None):
    """After a power failure. The mounts are gone then."""
    for host in hosts:
        host.kill()
    for host in hosts:
        before_boot(host)
        host.boot()


def take_disk(host):
    host.path("/var/lib/regent").rename(host.path("/srv/disk"))


def return_disk(host):
    host.path("/var/lib/regent").rename(host.path(f"/srv/root-{len(list(host.path('/srv').iterdir()))}"))
    host.path("/srv/disk").rename(host.path("/var/lib/regent"))


def build(hosts):
    for host in hosts:
        host.run(INSTALL.format("regent"))
    joined(hosts)
    hosts[0].run("regent status --wait=ha; " + ETCDCTL + "put greeting hello")
    for host in hosts:
        eventually(host.path("/var/lib/regent-member/membership-2").exists, "the member file")


def late_disks(variant):
    with booted("late_disks", 3, variant=variant) as hosts:
        build(hosts)
        before = ids(hosts[0])
        reboot(hosts, take_disk)
        for host in hosts:
            await_advice(host, "mount it")
        for host in hosts:
            host.run(MOUNT_DISK)
        await_whole(hosts)
        require(len(set(ids(hosts[0])) & set(before)) >= 2, "intact members were replaced")
        reboot(hosts, return_disk)
        await_whole(hosts)
        reboot(hosts[:1], take_disk)
        await_whole(hosts)
        hosts[0].run(MOUNT_DISK)
        await_whole(hosts)


def lost_logs(variant):
    with booted("lost_logs", 3, variant=variant) as hosts:
        build(hosts)
        before = ids(hosts[0])
        for host in hosts:
            host.run("find /var/lib -name '*.log' -exec truncate -s 0 {} +")
        reboot(hosts)
        await_whole(hosts)
        require(ids(hosts[0]) == before, "the script has caused a repair")
        for host in hosts:
            host.run("systemctl stop --no-block regent")
        for host in hosts:
            host.run("systemctl stop regent; truncate -s 0 /var/lib/regent/member/wal/*.seg")
        reboot(hosts)
        for host in hosts:
            await_advice(host, "regent recover on each machine")
        best = max(hosts, key=lambda host: [int(number) for number in re.search(r"term (\d+), index (\d+)", host.run("! regent recover")).groups()])
        best.run("regent recover --yes")
        await_whole(hosts)
