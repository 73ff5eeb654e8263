"""Self-healing machines that have data already: after the loss of their settings, at another join, and after a restore."""
import shutil
from pathlib import Path

from joining import etcdctl
from machines import SOCKET, Machines, target_in
from regent_test import Failed, programs

ETCD_DEFAULT, EXPLICIT = "http://127.0.0.1:2379", "http://127.0.0.1:2479"


def restart_with(machine, *settings):
    """Replaces all settings. The unit itself sets only the data directory."""
    Path(machine.folder, "default/regent").write_text("".join(line + "\n" for line in settings))
    if machine.start()[0] != 0:
        raise Failed(f"{machine.name} does not start with the settings {list(settings)}: see {machine.folder}/server.log")


def expect_data(machine, endpoint=SOCKET):
    said = machine.run(programs.tool("etcdctl"), f"--endpoints={endpoint}", "--command-timeout=30s", "get", "color")[1]
    if said.split()[-2:] != ["color", "green"]:
        raise Failed(f"{machine.name} does not serve its data at {endpoint}: {said}")


def expect_only_at(machine, endpoint):
    listeners = machine.run("ss", "--listening", "--numeric", "--tcp", "--unix")[1].split()
    found = [url for url in (SOCKET, ETCD_DEFAULT, EXPLICIT) if url.partition("://")[2] in listeners]
    if found != [endpoint]:
        raise Failed(f"{machine.name} listens for clients at {found} instead of {endpoint}")
    expect_data(machine, endpoint)


def lose_settings(options, scenario, has_mode_file):
    with Machines(options, scenario, ["n1"]) as (machine,):
        machine.regent("init", "--name=chosen")
        etcdctl(machine, "put", "color", "green")
        expect_only_at(machine, SOCKET)
        machine.run("systemctl", "stop", "regent")
        if not has_mode_file:
            Path(machine.folder, "lib/regent/mode").unlink(missing_ok=True)
        restart_with(machine)
        expect_only_at(machine, SOCKET)
        names = [member["name"] for member in machine.status()["members"]]
        if names != ["chosen"]:
            raise Failed(f"the node has lost its name: {names}")
        restart_with(machine, f"ETCD_LISTEN_CLIENT_URLS={EXPLICIT}", f"ETCD_ADVERTISE_CLIENT_URLS={EXPLICIT}")
        expect_only_at(machine, EXPLICIT)
        restart_with(machine)
        expect_only_at(machine, SOCKET)
        restart_with(machine, "ETCD_SELF_HEALING=false")
        expect_only_at(machine, ETCD_DEFAULT)
        restart_with(machine)
        expect_only_at(machine, ETCD_DEFAULT)
    return "the node kept its name and its socket until a setting said otherwise"


def remembered_mode(options):
    """After `apt purge` and a new installation, the data must not be open to all local users on etcd's port."""
    return lose_settings(options, "remembered_mode", has_mode_file=True)


def recognised_mode(options):
    """The same with a directory of the release c97e74c, which has no file for the mode."""
    return lose_settings(options, "recognised_mode", has_mode_file=False)


def ids_of(machine, name):
    return {member["id"] for member in machine.status()["members"] if member["name"] == name}


def join_anew(machine, issuer):
    """Joins with --move-data-aside, and checks that the old data is kept and the node is a new member."""
    data, former = Path(machine.folder, "lib/regent"), ids_of(issuer, machine.name)
    identity = (data / "member/identity").read_bytes()
    machine.kill()
    if former:  # the name is taken until then
        issuer.await_status(lambda seen: any(member["lost"] for member in seen["members"]), f"the loss of {machine.name}", 30)
    said = machine.regent("join", "-", "--move-data-aside", standard_input=issuer.token() + "\n")
    if [path.read_bytes() for path in data.glob("member-*/identity")] != [identity]:
        raise Failed(f"the old data has not moved aside: {said}")
    if not ids_of(issuer, machine.name) - former:
        raise Failed(f"{machine.name} has no new ID:\n{issuer.run('regent', 'status')[1]}")
    expect_data(machine)


def build_pair(first, second):
    second.join(target_in(first.regent("init")))
    etcdctl(first, "put", "color", "green")


def moved_aside(options):
    """`regent join --move-data-aside` with a token from the same member as last time."""
    with Machines(options, "moved_aside", ["n1", "n2"]) as (first, second):
        build_pair(first, second)
        join_anew(second, first)
    return "the node joined with a new ID"


def moved_aside_damaged(options):
    """The same on a node whose identity file is damaged."""
    with Machines(options, "moved_aside_damaged", ["n1", "n2"]) as (first, second):
        build_pair(first, second)
        second.kill()
        identity = Path(second.folder, "lib/regent/member/identity")
        identity.write_bytes(bytes(identity.stat().st_size))
        join_anew(second, first)
    return "the node joined with a new ID"


def token_after_restore(options):
    """The first node is restored alone. The other one joins with a token, and still has the origin after a restart."""
    machines = Machines(options, "token_after_restore", ["n1", "n2"])
    with machines as (first, second):
        build_pair(first, second)
        etcdctl(first, "snapshot", "save", "/var/lib/backup.db")
        etcdctl(first, "put", "color", "red")
        first.kill()
        second.kill()
        shutil.rmtree(first.folder + "/lib/regent")
        url = f"https://{machines.address('n1')}:2380"
        first.regent("restore", "/var/lib/backup.db", "--data-dir=/var/lib/regent", "--name=n1",
                     f"--initial-advertise-peer-urls={url}", f"--initial-cluster=n1={url}")
        first.start()
        join_anew(second, first)
        second.start()
        expect_data(second)
    return "the node joined the restored cluster"
