"""docs/start/install.md: the static binary installs itself on hosts without the package."""
import json
import re

from hosts import booted, eventually
from kubelets import blocks
from package import ETCDCTL
from regent_test.checks import require

BOARD_BYTES = 512 << 20
VALUES = 600  # of 1 MB, which is more than the board's memory


def reboot(hosts):
    for host in hosts:
        host.kill()
    for host in hosts:
        host.boot()


def service(host, name):
    return host.run(f"systemctl show --property={name} --value regent").strip()


def install(hosts):
    commands = "cp /mnt/static/*.tar.gz .; " + blocks("start/install.md", "The static binary")[0].replace("amd64", "$(dpkg --print-architecture)")
    join = re.search(r"regent join \S+", hosts[0].run(commands))[0]
    for host in hosts[1:]:
        host.run(commands.replace("regent init", join))
    for host in hosts:
        host.run("rm -r regent-*")


def load(board):
    board.run(f"seq {VALUES} | xargs --max-procs=4 -I@ sh -c 'head -c 1000000 /dev/urandom | {ETCDCTL} --command-timeout=120s put large/@'")
    require(int(board.run(ETCDCTL + "--command-timeout=120s get --prefix large/ --limit=30 | wc -c")) > 30 * 10**6, "a large read is incomplete")


def content(host):
    def ask(command):
        return json.loads(eventually(lambda: host.run(f"{ETCDCTL} --command-timeout=120s --write-out=json {command}"), f"the answer of {host.name}"))

    return ask("get --prefix large/ --keys-only --limit=1")["count"], ask("endpoint hashkv")[0]["HashKV"]["hash"]


def static_program(variant):
    """The first host has a read-only /usr, the second 512 MiB, and the third also a read-only /opt."""
    with booted("static_program", 3, variant=variant) as hosts:
        first, board, third = hosts
        first.read_only, board.memory_bytes, third.read_only = ["/usr"], BOARD_BYTES, ["/usr", "/opt"]
        reboot(hosts)
        install(hosts)
        board.run("regent status --wait=ha")
        load(board)
        before = content(board)
        require([service(host, "NRestarts") for host in hosts] == ["0"] * 3, "a server has ended under load")
        require(f'"memory-bytes":{BOARD_BYTES}' in board.run("journalctl --unit=regent"), "the server does not know the size of the memory")
        reboot(hosts)
        for host, place in zip(hosts, ("/opt/bin", "/usr/local/bin", "/var/lib/regent-program"), strict=True):
            require(content(host) == (VALUES, before[1]), f"{host.name} has other data after the reboot")
            mapped = host.run(f"cat /proc/{service(host, 'MainPID')}/maps")
            require(f" {place}/regent\n" in mapped and ".so" not in mapped, f"{host.name} does not run the static program in {place}:\n{mapped}")
            host.run(f"{place}/regent status --wait=ha")
        board.run(ETCDCTL + "put large/1 changed")
        require(content(first) != before, "the comparison misses a changed value")
