"""Hosts with MicroK8s in the snap's layout. snapd/ replaces snapd and kubelite. stand_in/ replaces the snap, unless one is given."""
import contextlib
import re
import shutil
import tarfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from hosts import ROOT, SHARE, WORK, booted, eventually, make_base
from regent_test.checks import output_of, require

HERE = Path(__file__).resolve().parent
FILES = SHARE / "microk8s"
DATA, STATE = "/var/snap/microk8s/current", "/var/snap/microk8s/common/regent"
DAEMONS = {"kubelite": "/usr/local/bin/kubelite", "k8s-dqlite": "run-k8s-dqlite-with-args",
           "cluster-agent": "run-cluster-agent-with-args", "apiserver-kicker": "apiservice-kicker"}
UNIT = """[Unit]
StartLimitIntervalSec=0
[Service]
ExecStart=/usr/local/bin/snap-run {}
Restart=on-failure
RestartSec=3
TimeoutStopSec=10
[Install]
WantedBy=multi-user.target
"""


def prepare(server, snap):
    if not all(map(shutil.which, ("debootstrap", "systemd-nspawn"))):
        output_of("apt-get", "install", "--yes", "--no-install-recommends", "debootstrap", "systemd-container")
    make_base("bookworm")
    shutil.rmtree(FILES, ignore_errors=True)
    FILES.mkdir(parents=True)
    output_of("cp", "-a", f"{snap or HERE / 'stand_in'}/.", FILES / "snap")
    if not snap:
        python = WORK / "python-3.8"  # the oldest one in a supported snap
        if not (python / "bin/python3").exists():
            output_of("micromamba", "create", "--yes", "--prefix", python, "--override-channels", "--channel", "conda-forge", "python=3.8")
        output_of("cp", "-al", python, FILES / "snap/usr")
        for group, program in (("kine", "kine"), ("etcd", "etcdctl")):
            output_of(ROOT / "tests/tools/build", group)
            shutil.copy(ROOT / "out/tools" / program, FILES / "snap/bin")
    kubernetes = Path(output_of(ROOT / "tests/tools/packaged", "1.34.3").strip())
    for program in ("kube-apiserver", "kubectl"):
        shutil.copy(kubernetes / program, FILES / "snap")
    with tarfile.open(FILES / "regent-test-microk8s.tar.gz", "w:gz", compresslevel=1, dereference=True) as archive:
        archive.add(ROOT / "deploy/microk8s", "regent-microk8s")
        archive.add(server, "regent-microk8s/addons/regent/bin/regent-" + output_of("dpkg", "--print-architecture").strip())


def install_snap(host):
    shutil.copytree(HERE / "snapd", host.path("/usr/local/bin"), dirs_exist_ok=True)
    for name, program in DAEMONS.items():
        if name == "kubelite" or (FILES / "snap" / program).exists():
            host.write(f"/etc/systemd/system/snap.microk8s.daemon-{name}.service", UNIT.format(program))
    host.run(f"""mkdir -p /snap/bin /snap/microk8s /var/snap/microk8s/{{x1,common/addons}}; groupadd microk8s
        ln -s /mnt/microk8s/snap /snap/microk8s/x1; ln -s x1 /snap/microk8s/current; ln -s x1 {DATA}
        ln -s /usr/local/bin/microk8s /snap/bin; ln -s /mnt/microk8s/*.tar.gz .
        echo 'version: 0.1.0' >/etc/microk8s.yaml
        snap-run meta/hooks/install
        touch {DATA}/var/lock/{{skip-aio-tune.lock,skip-inotify-tune.lock,cni-loaded}}
        cd /etc/systemd/system; systemctl enable --now snap.microk8s.*.service""")
    await_node(host)


def await_node(*hosts):
    for host in hosts:
        eventually(lambda host=host: host.run(f"microk8s kubectl get --raw=/readyz; microk8s kubectl get node {host.name}"),
                   f"the API server of {host.name}")


def join_command(host):
    return re.search(r"microk8s join \S+", host.run("microk8s add-node"))[0]


@contextlib.contextmanager
def cluster(name, count, joined):
    """The first `joined` hosts form a cluster on dqlite. The others are single nodes."""
    with booted(f"microk8s-{name}", count) as hosts:
        with ThreadPoolExecutor() as pool:
            list(pool.map(install_snap, hosts))
        for host in hosts[1:joined]:
            host.run(join_command(hosts[0]))
            await_node(hosts[0], host)
        yield hosts


def follow(heading, **hosts):
    """Runs the commands of a section of the manual. `hosts` maps each prompt to a list of hosts."""
    section = (ROOT / "docs/migrate/microk8s.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    commands, output = re.findall(r"^(\w+)# (.*)", section, re.MULTILINE), ""
    require(commands, f"the section {heading} has no commands")
    for prompt, command in commands:
        typed = re.search(r"microk8s join \S+", output)[0] if command.startswith("microk8s join") else command
        for host in hosts[prompt]:
            output += host.run(typed.replace("10.0.0.", "10.77.0."))
    return output
