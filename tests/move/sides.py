"""The two sides of a move: an etcd cluster, and the Regent cluster that follows it."""
import contextlib
import json
import os
import random
import re
import shutil

import certificates
from machines import SocketClient
from regent_test import Failed, programs
from regent_test.checks import PATIENCE_SECONDS, execute, refused, require, succeeded, until
from regent_test.clusters import Cluster
from regent_test.runner import Workspace

NEWEST = "3.7"
ALL_KEYS = {"key": "AA==", "range_end": "AA=="}
PASSWORD = "correct-horse-battery"  # of all users
QUIET = "--quiet-time=1s"


class Side(Cluster):
    """With TLS, only etcdctl reaches its members, because the JSON API refuses certificates of users."""

    def __init__(self, site, program, name, size, flags, healing=False):
        super().__init__(program, site.folder / f"side-{name}", size, (*site.server_flags, *flags), healing=healing, network=site.network, prefix=name)
        for member in self.members:
            member.client_scheme = "https" if site.server_flags else "http"
            member.client_timeout, member.credentials = PATIENCE_SECONDS, site.credentials
        self.site, self.first, self.urls = site, self.members[0], ",".join(member.client_url for member in self.members)
        site.enter_context(self)

    def await_serving(self):
        """A list of the alarms needs a quorum, but passes a fence."""
        for member in self.members:
            member.await_ready(lambda one=member: one.etcdctl("alarm", "list", "--command-timeout=3s")[0] == 0, pause=0.1)


class Etcd(Side):
    def __init__(self, site, size=1, version=NEWEST, flags=(), name="e"):
        self.suffix = "" if version == NEWEST else "-" + version
        super().__init__(site, programs.tool(f"etcd{self.suffix}"), name, size, ("--bcrypt-cost=4", *flags))

    def do(self, *commands):
        for command in commands:
            succeeded(self.first.etcdctl(*command.split()))

    def set_flags(self, *flags):
        """For the next start. A later flag overrides an earlier one."""
        for member in self.members:
            member.flags = (*member.flags, *flags)

    def enable_users(self):
        """Alice may use the keys below alice/, and Bob none."""
        self.do(*(f"user add {name}:{PASSWORD}" for name in ("root", "alice", "bob")), "role add root", "user grant-role root root",
                "role add own", "role grant-permission own readwrite alice/ --prefix", "user grant-role alice own", "auth enable")
        self.site.has_users = True

    def alarms(self):
        return self.first.ask("alarm", "list").get("alarms", [])

    def require_fence(self):
        for member in self.members:
            refused(member.etcdctl("put", "stray", "value"), "corrupt cluster")

    def restore(self, file, *flags):
        self.restore_stopped(file, *flags)
        self.start()

    def restore_stopped(self, file, *flags):
        self.kill()
        for member in self.members:
            shutil.rmtree(member.data)
            succeeded(execute(programs.tool(f"etcdutl{self.suffix}"), "snapshot", "restore", file, *member.identity(), *flags))


class Regent(Side):
    """With `healing`, all nodes after the third are spares. Commands run on the last node."""

    def __init__(self, site, size=1, healing=False, flags=(), name="r"):
        super().__init__(site, site.program, name, size, flags, healing)
        self.last = self.members[-1]

    def move(self, command, *words):
        """Returns the exit code and what the command printed."""
        return self.last.run("move", command, *words, *([] if command in ("status", "finish") else [f"--timeout={PATIENCE_SECONDS}s"]))

    def follow(self, etcd, *flags):
        return succeeded(self.move("start", "--from=" + etcd.urls, *(flags or self.site.credentials("root"))))

    def evidence(self, holds=bool, what="the status of the move"):
        """Waits until the status meets the condition, and returns it."""
        def attempt():
            self.last.require_running()
            said = self.move("status", "--json")[1]
            return said.startswith("{") and holds(seen := json.loads(said)) and seen
        try:
            return until(attempt, what, pause=0.3)
        except Failed as failure:
            raise Failed(f"{failure}: {self.move('status')[1]}") from None

    def await_finding(self, name):
        """Returns its text."""
        def find(seen):
            return next((finding["text"] for finding in seen.get("findings") or [] if finding["name"] == name), "")
        return find(self.evidence(find, f"the finding {name}"))

    def await_phase(self, *phases):
        return self.evidence(lambda seen: seen["phase"] in phases, " or ".join(phases))["phase"]

    def await_copy(self, etcd):
        revision = etcd.first.revision()
        until(lambda: self.copied_revision() >= revision, f"the copy of revision {revision}")
        self.await_phase("following")

    def copied_revision(self):
        return self.first.ask("endpoint", "status")[0]["Status"]["header"]["revision"]

    def switch(self, *flags):
        """Returns the milliseconds that it reports. Repeats the command after the refusals that depend on time."""
        def attempt():
            result = self.move("switch", QUIET, *flags)
            return not re.search("directly within|until it has caught up|was given up|does not respond", result[1]) and succeeded(result)
        return int(re.search(r"Switched in (\d+) ms", until(attempt, "the switch", pause=1))[1])

    def await_dry_run(self):
        until(lambda: self.move("switch", QUIET, "--dry-run")[0] == 0, "a dry run that passes", pause=1)

    def await_refusal(self, reason, *flags):
        """Repeats the switch until it is refused for this reason, and returns what it printed. It must never succeed."""
        def attempt():
            code, said = self.move("switch", QUIET, *flags)
            require(code != 0, f"the switch was not refused: {said}")
            return reason in said and said
        return until(attempt, f"the refusal {reason}", pause=1)

    def go_back(self, etcd, meanwhile=lambda: None):
        file = self.site.folder / "back.db"
        # A member that has just started counts once its first report has arrived.
        until(lambda: "does not respond" not in (result := self.move("back", file))[1] and succeeded(result), "the way back", pause=0.5)
        meanwhile()
        etcd.restore(file)
        file.unlink()
        succeeded(self.move("back", "--wait"))
        require(not etcd.alarms() and "alarm disarm" not in self.move("status")[1], "the way back has left a fence, or its warning")

    def switch_and_compare(self, etcd):
        """Without any load, both sides must then have the same keys, history and leases."""
        self.switch()
        etcd.require_fence()
        expected = contents_of(etcd.first)
        for member in self.members:
            require((found := contents_of(member)) == expected, f"{member.name} has {found}, but etcd {expected}")
        return f"equal hashes at revision {expected['revision']}"


def ask_node(node, method, target):
    folder = os.open(node.data, os.O_PATH)  # the path of the socket may be too long for an address
    try:
        with contextlib.closing(SocketClient(f"/proc/self/fd/{folder}/control.sock", None, 60)) as client:
            return client.request(method, "/move/" + target)
    finally:
        os.close(folder)


def contents_of(member):
    counted = member.ask("get", "", "--prefix", "--limit=1", "--keys-only")
    leases = {lease["id"]: member.ask("lease", "timetolive", f"{lease['id']:x}", "--keys") for lease in member.ask("lease", "list")["leases"]}
    return {"revision": counted["header"]["revision"], "count": counted["count"], "hash": member.ask("endpoint", "hashkv")[0]["HashKV"]["hash"],
            "leases": {lease: (found["granted-ttl"], sorted(found["keys"] or [])) for lease, found in leases.items()}}


class Site(Workspace):
    """What both sides of a scenario share."""

    def __init__(self, name, seed, suite="move", disposable=()):
        super().__init__(suite, name, disposable=disposable)
        self.program, self.random = programs.under_test(), random.Random(seed)
        self.network, self.server_flags, self.has_users = None, [], False

    def use_tls(self):
        certificates.make_authority(self.folder, days=365)
        for name in "server", "root", "alice", "bob", "unknown":
            certificates.issue(self.folder, name, ["127.0.0.1"], days=365)
        self.server_flags = [f"--cert-file={self.folder}/server.crt", f"--key-file={self.folder}/server.key",
                             f"--trusted-ca-file={self.folder}/ca.crt", "--client-cert-auth"]

    def credentials(self, user):
        """For etcdctl. Without TLS, the user "unknown" does not log in."""
        if self.server_flags:
            return [f"--cacert={self.folder}/ca.crt", f"--cert={self.folder}/{user}.crt", f"--key={self.folder}/{user}.key"]
        return [f"--user={user}:{PASSWORD}"] if self.has_users and user != "unknown" else []

    def login(self, user, password=PASSWORD):
        """For regent move start."""
        (self.folder / "password").write_text(password + "\n")
        return [f"--user={user}", f"--password-file={self.folder}/password"]
