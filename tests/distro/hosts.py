"""Hosts with real systemd, in containers of systemd-nspawn. Their network is a bridge in the test's own namespace, without a way out."""
import contextlib
import dataclasses
import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

from regent_test import Failed, processes
from regent_test.checks import output_of, require

ROOT = Path(__file__).resolve().parents[2]
WORK = ROOT / "out/distro"
SHARE = WORK / "share"  # /mnt in each host
# The user ID that a host's root has on the machine, so that no privileged pod can change the machine's kernel settings. The mounts
# translate the IDs, so the files of a host's root belong to the machine's root.
FIRST_USER = 0x5EE0_0000
PACKAGES = ("systemd,systemd-sysv,dbus,iproute2,curl,procps,ca-certificates,containerd,runc,containernetworking-plugins,iptables,"
            "libunwind8,libisal2,sqlite3")
NETWORK = """[Match]
Name=host0
[Network]
Address={address}/{lan.bits}
Gateway={lan.gateway}
IPForward=ipv{lan.version}
IPv{lan.version}Forwarding=yes
LinkLocalAddressing={lan.link_local}
IPv6AcceptRA=no
IPv6DuplicateAddressDetection=0
"""


@dataclasses.dataclass(frozen=True)
class Lan:
    """The addresses of a network that has one version of IP. The loopback device always has both."""
    version: int
    prefix: str
    bits: int
    link_local: str
    everywhere: str
    pods: str
    services: str

    @property
    def gateway(self):
        return self.prefix + "254"


IPV4 = Lan(version=4, prefix="10.77.0.", bits=24, link_local="no", everywhere="0.0.0.0/0", pods="10.88.0.0/24", services="10.96.0.0/12")
IPV6 = Lan(version=6, prefix="fd77::", bits=64, link_local="ipv6", everywhere="::/0", pods="fd88::/64", services="fd96::/112")


@dataclasses.dataclass(frozen=True)
class Variant:
    """What can differ in each scenario."""
    ipv6: bool = False
    rootless: bool = False  # the pods of kubeadm's control plane have their own users

    @property
    def lan(self):
        return IPV6 if self.ipv6 else IPV4


PLAIN = Variant()


def with_port(address, port):
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def eventually(attempt, what, patience=300):
    """Returns the first true result. An attempt may fail."""
    end, last = time.monotonic() + patience, ""
    while time.monotonic() < end:
        try:
            if result := attempt():
                return result
        except Failed as failure:
            last = f": {failure}"
        time.sleep(1)
    raise Failed(f"{what} did not come within {patience} s{last}")


def make_base(suite):
    """Needs the way to Debian's packages, so it runs before the test enters its namespaces."""
    base = WORK / f"base-{suite}"
    if not (base / "complete").exists() or (base / "complete").read_text() != PACKAGES:
        shutil.rmtree(base, ignore_errors=True)
        base.mkdir(parents=True)
        output_of("debootstrap", "--variant=minbase", f"--include={PACKAGES}", suite, base)
        output_of("systemctl", f"--root={base}", "disable", "containerd", "apt-daily.timer", "apt-daily-upgrade.timer", "fstrim.timer")
        output_of("systemctl", f"--root={base}", "enable", "systemd-networkd")
        shutil.rmtree(base / "var/cache/apt/archives")
        (base / "etc/resolv.conf").write_text("")
        (base / "complete").write_text(PACKAGES)


def own_groups():
    """Yields the directory of each control group of this process."""
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        for _, folder, kind, options, *_ in mounts:
            if kind == ("cgroup" if controllers else "cgroup2") and set(filter(None, controllers.split(","))) <= set(options.split(",")):
                yield Path(folder + path)
                break


class Host:
    def __init__(self, scenario, number, suite, variant=PLAIN):
        self.lan, self.rootless = variant.lan, variant.rootless
        self.name, self.address = f"n{number}", f"{self.lan.prefix}{number}"
        self.root, self.log = WORK / scenario / self.name, WORK / scenario / f"{self.name}.log"
        self.groups = [group / f"distro-{scenario}-{self.name}" for group in own_groups()]  # below ours, so that our limits hold
        self.nspawn, self.init = None, None
        self.read_only, self.memory_bytes = [], None  # directories and a limit, from the next boot on
        shutil.rmtree(self.root, ignore_errors=True)
        self.log.parent.mkdir(exist_ok=True)
        self.log.write_text("")
        output_of("cp", "-a", WORK / f"base-{suite}", self.root)
        self.write("/etc/hostname", self.name + "\n")
        self.write("/etc/machine-id", f"{number:032x}\n")
        self.write("/etc/hosts", f"127.0.0.1 localhost\n::1 localhost\n127.0.1.1 {self.name}\n")
        self.write("/etc/systemd/network/10-host0.network", NETWORK.format(address=self.address, lan=self.lan))

    def path(self, inside):
        return self.root / inside.lstrip("/")

    def write(self, inside, text):
        self.path(inside).parent.mkdir(parents=True, exist_ok=True)
        self.path(inside).write_text(text)

    def boot(self, waits=True):
        for group in self.groups:
            group.mkdir(exist_ok=True)
            for name in ("cpuset.cpus", "cpuset.mems"):
                if (group / name).exists() and (group.parent / name).exists():
                    (group / name).write_text((group.parent / name).read_text())
            for name in ("memory.limit_in_bytes", "memory.max"):
                if self.memory_bytes and (group / name).exists():
                    (group / name).write_text(str(self.memory_bytes))
            for path in group, *group.iterdir():  # the kubelet creates groups below this one
                os.chown(path, FIRST_USER, FIRST_USER)
        enter = "".join(f"echo $$ >{group}/cgroup.procs; " for group in self.groups) + 'exec "$@"'
        self.nspawn = processes.start(
            ["sh", "-ec", enter, "enter", "unshare", "--mount", "systemd-nspawn", "--boot", f"--directory={self.root}", f"--machine={self.name}",
             "--register=no", "--keep-unit", f"--private-users={FIRST_USER}:65536", "--private-users-ownership=map",
             "--network-bridge=br0",
             "--resolv-conf=off", "--link-journal=no", "--console=read-only", f"--bind-ro={SHARE}:/mnt:idmap", "--system-call-filter=@keyring",
             *(f"--bind-ro=+{folder}:{folder}" for folder in self.read_only)], self.log)
        self.init = eventually(lambda: output_of("pgrep", "--parent", self.nspawn.pid, "--exact", "systemd"), f"systemd of {self.name}", 60).strip()
        if waits:
            eventually(lambda: self.run(f"systemctl is-active basic.target && ip -{self.lan.version} route | grep default"), f"the boot of {self.name}")

    def run(self, script, patience=900):
        """Runs shell commands as root, and returns their output."""
        with self.log.open("a") as log:
            print(f"{time.strftime('%T')} # {script}", file=log)
        return output_of("nsenter", "--target", self.init, "--user", "--mount", "--net", "--pid", "--ipc", "--uts", "--cgroup", "env", "-i",
                       "HOME=/root", "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/mnt/bin", "KUBECONFIG=/etc/kubernetes/admin.conf",
                       "DEBIAN_FRONTEND=noninteractive", "timeout", patience, "bash", "-o", "pipefail", "-ec", "cd; " + script, stdin=subprocess.DEVNULL)

    def kill(self):
        if not processes.running(self.nspawn):
            return
        if self.init:
            os.kill(int(self.init), signal.SIGKILL)
        processes.stop(self.nspawn, 0, 60)
        self.init = None
        subprocess.run(["ip", "link", "delete", f"vb-{self.name}"], capture_output=True, check=False)
        for group in self.groups:
            eventually(lambda group=group: output_of("find", group, "-depth", "-type", "d", "-delete") == "", f"the end of {group}", 60)


@contextlib.contextmanager
def booted(scenario, count, suite="bookworm", variant=PLAIN):
    """The files of the hosts stay in out/distro/SCENARIO if it fails."""
    output_of("ip", "link", "add", "br0", "up", "address", "02:00:00:00:00:fe", "type", "bridge")  # or it would change when a host dies
    output_of("ip", "address", "add", f"{variant.lan.gateway}/{variant.lan.bits}", "dev", "br0", *(["nodad"] if variant.ipv6 else []))
    with contextlib.ExitStack() as stack:
        stack.callback(output_of, "ip", "link", "delete", "br0")
        hosts = [Host(scenario, number, suite, variant) for number in range(1, count + 1)]
        for host in hosts:
            stack.callback(host.kill)
            host.boot()
            require(host.run("stat --format=%U /proc/sys/kernel/panic").strip() == "nobody", f"the root of {host.name} owns the machine's kernel settings")
        yield hosts
    shutil.rmtree(WORK / scenario)
