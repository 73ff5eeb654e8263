"""Rolling upgrades of self-healing clusters that releases have made."""
import argparse
import contextlib
import json
import os
import shutil
import types

from copies import STORE, lose_stores
from damage import LOG, damage, zero
from joining import etcdctl
from load import Load
from machines import SOCKET, SocketClient
from regent_test import programs
from regent_test.clients import Connection
from repairs import await_repair
from space import QUOTA, fill_quota, free_quota
from spares import copies_of, join_all, rows_of
from unvisited import log_of, require, status_of, unvisited
from upgrade import RAISING, build_older, newest_format

RELEASE = "c97e74cd0cade15ef2b6108f7fa83e1adba68bec"
SECOND_RELEASE = "42324dd551980fcae9df9416a7bfe9d526b8715a"
THIRD_RELEASE = "ae94e0dd5087cc4a12089d82b42a30ff2deaea7c"  # 0.2.0
FOURTH_RELEASE = "5d445a57be6f6f9039be4888a2153f3962312056"  # 0.3.0
LAST_RELEASE = FOURTH_RELEASE
ARCHIVE_FORMAT = 7  # kArchiveFormat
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


def upgrade_from_release(options):
    """A cluster of the first release gains all repairs."""
    release = argparse.Namespace(**vars(options) | {"binary": build_older(RELEASE)})
    with unvisited(release, "upgrade_from_release", 4, QUOTA) as site:
        first, *_ = site.build()
        with Load(site, pause=0.2) as load:
            raises = count_raises(site)
            for machine in site.members:
                require(count_raises(site) == raises, "the command format has risen before the last member was upgraded")
                replace_program(site, machine, options.binary)
                site.await_whole()
            site.wait(lambda: count_raises(site) > raises, "the new command format")
            site.await_whole()
            require(not status_of(first)["event_guard"]["on"], "the upgrade has switched the event guard on")
            lose_stores(site, site.roles()[1], STORE, shutil.rmtree)
            leader = site.with_role("leader")
            former = site.row(leader)["id"]
            site.switch_off(leader)
            damage(leader, LOG, zero)
            site.switch_on(leader)
            await_repair(site, leader, former)
            fill_quota(site, first)
            free_quota(site, first)
            site.await_whole()
        return f"{site.result()}; {load}"


def upgrade_with_spares_and_users(options):
    return upgrade_five_nodes(options, "upgrade_with_spares_and_users", LAST_RELEASE, load_of_root)


def upgrade_from_third_release(options):
    return upgrade_five_nodes(options, "upgrade_from_third_release", THIRD_RELEASE, load_of_root)


def upgrade_from_second_release(options):
    return upgrade_five_nodes(options, "upgrade_from_second_release", SECOND_RELEASE, lambda _: contextlib.nullcontext("no load"))


def upgrade_five_nodes(options, scenario, commit, load_on):
    """After each node's upgrade, every node takes a user's write and refuses a stranger. A newer command format comes only when
    the upgrade is finished, and so does the archive if the release lacks it. At the end, a spare replaces a voter."""
    release = argparse.Namespace(**vars(options) | {"binary": build_older(commit)})
    format_rises, lacks_archive = newest_format(commit) < newest_format(), newest_format(commit) < ARCHIVE_FORMAT
    with unvisited(release, scenario, 5) as site:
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

        def start_archive():
            return second.run("regent", "archive", "start", f"{site.folder}/site.archive", f"--to={site.folder}/bucket")

        (site.folder / "bucket").mkdir()
        etcdctl(first, "user", "add", "root:secret")
        etcdctl(first, "user", "grant-role", "root", "root")
        etcdctl(first, "auth", "enable")
        check(site.machines)
        raises = count_raises(site)
        with load_on(site.machines) as load:
            for machine in second, spares[0], first, third, spares[1]:  # each version forwards to the other
                if machine is spares[1] and format_rises:
                    site.wait(lambda: status_of(first).get("format_held_by") == [rows_of(first)[spares[1].name]["id"]], "the name of the last spare")
                    require(count_raises(site) == raises, "the command format has risen, so the last spare could replace no member")
                replace_program(site, machine, options.binary)
                check(site.machines)
                if machine is not spares[1] and lacks_archive:
                    code, said = start_archive()
                    require(code == 1 and "upgrade" in said.lower(), f"beside an older node, regent archive start exits with {code}: {said}")
                    require(not status_of(second)["archive"] and not (site.folder / "site.archive").exists(), "a refused start has had an effect")
            if format_rises:
                site.wait(lambda: "ends" in status_of(first).get("upgrade", {}), "the rollback period")
                require(count_raises(site) == raises, "the command format has risen without a rollback period")
                first.regent("set", "upgrade=finish")
                site.wait(lambda: count_raises(site) > raises, "the new command format")
        site.wait(lambda: start_archive()[0] == 0, "the start of the archive")
        lost = next(machine for machine in site.machines if machine.name in copies_of(first) and machine is not first)
        site.switch_off(lost)
        site.wait(lambda: len(copies_of(first) - {lost.name}) == 3, "the promotion of a spare")
        check([machine for machine in site.machines if machine is not lost])
        return f"{len(written)} writes through 5 nodes; {load}"
