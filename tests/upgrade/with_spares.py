"""A rolling upgrade of self-healing machines with spares and users, under the unit and the settings of the previous release."""
import argparse
import json
import os
import types

from joining import etcdctl
from load import Load
from machines import SOCKET, SocketClient
from regent_test import programs
from regent_test.checks import require
from regent_test.clients import Connection
from regent_test.releases import RAISING, last_release
from spares import copies_of, join_all, rows_of
from unvisited import log_of, status_of, unvisited

LOGIN = "--user=root:secret"


class LogsInAsRoot(Connection):
    """Logs in when the node asks for it."""

    token = ""

    def request(self, method, path, body=None, headers=None):
        status, answer = super().request(method, path, body, {"Authorization": self.token} if self.token else {})
        if b"user name is empty" not in answer and b"invalid auth token" not in answer:
            return status, answer
        status, answer = super().request("POST", "/v3/auth/authenticate", json.dumps({"name": "root", "password": "secret"}))
        if status != 200:
            return status, answer
        self.token = json.loads(answer)["token"]
        return super().request(method, path, body, {"Authorization": self.token})


class RootClient(LogsInAsRoot, SocketClient):
    pass


def load_of_root(machines):
    def as_root(machine):
        return types.SimpleNamespace(name=machine.name, running=machine.running, client=lambda timeout: RootClient(machine.client_socket, None, timeout))
    return Load(types.SimpleNamespace(members=[as_root(machine) for machine in machines]), pause=0.2)


def try_etcdctl(machine, *words):
    return machine.run(programs.tool("etcdctl"), "--endpoints=" + SOCKET, *words)


def count_raises(site):
    return sum(log_of(machine).count(RAISING) for machine in site.members)


def replace_program(site, machine, binary):
    """The unit and the settings stay those of the release."""
    site.stop(machine)
    os.remove(machine.folder + "/bin/regent")
    machine.install(binary)
    site.switch_on(machine)


def upgrade_with_spares_and_users(options):
    """After each node's upgrade, every node takes a user's write and refuses a stranger. The newer command format comes only when
    the upgrade is finished. At the end, a spare replaces a voter."""
    release = argparse.Namespace(**vars(options) | {"binary": last_release()})
    with unvisited(release, "upgrade_with_spares_and_users", 5) as site:
        first, second, third, *spares = site.build(3)
        first.regent("set", "standbys=0")
        join_all(site, spares, first.token())
        written = []

        def check(machines):
            site.wait(lambda: len(rows_of(first)) == len(machines) and status_of(first).get("highly_available"), "all nodes")
            for machine in machines:
                written.append(f"upgraded{len(written):03}")
                site.wait(lambda machine=machine: try_etcdctl(machine, LOGIN, "put", written[-1], "value")[0] == 0, f"a write on {machine.name}")
                found = etcdctl(machine, LOGIN, "get", "--prefix", "--keys-only", "upgraded").split()
                require(found == written, f"{machine.name} has {len(found)} of {len(written)} keys")
                require("user name is empty" in try_etcdctl(machine, "get", written[0])[1], f"{machine.name} answers without a login")

        etcdctl(first, "user", "add", "root:secret")
        etcdctl(first, "user", "grant-role", "root", "root")
        etcdctl(first, "auth", "enable")
        check(site.machines)
        raises = count_raises(site)
        with load_of_root(site.machines) as load:
            for machine in second, spares[0], first, third, spares[1]:  # each version forwards to the other
                if machine is spares[1]:
                    site.wait(lambda: status_of(first).get("format_held_by") == [rows_of(first)[spares[1].name]["id"]], "the name of the last spare")
                    require(count_raises(site) == raises, "the command format has risen, so the last spare could replace no member")
                replace_program(site, machine, options.binary)
                check(site.machines)
            site.wait(lambda: "ends" in status_of(first).get("upgrade", {}), "the rollback period")
            require(count_raises(site) == raises, "the command format has risen without a rollback period")
            first.regent("set", "upgrade=finish")
            site.wait(lambda: count_raises(site) > raises, "the new command format")
        lost = next(machine for machine in site.machines if machine.name in copies_of(first) and machine is not first)
        site.switch_off(lost)
        site.wait(lambda: len(copies_of(first) - {lost.name}) == 3, "the promotion of a spare")
        check([machine for machine in site.machines if machine is not lost])
        return f"{len(written)} writes through 5 nodes; {load}"
