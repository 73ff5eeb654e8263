"""The site of year.py: three voters, two standbys and two spares, with users and an archive. Any node can have any role."""
import contextlib
import copy
import os
from pathlib import Path

import certificates
from addresses import move
from damage import MEMBER_FILES
from machines import SOCKET
from power import PoweredSite
from prepared import prepare
from regent_test.checks import require
from regent_test.clients import text
from regent_test.mounts import mounted
from scrub import content_of
from spares import IN_ORDER, write_pressure
from unvisited import FAST, data_of, status_of

NODES, COPIES = 7, 5
PASSWORD = "password"
TLS_SOCKET = "tls.sock"  # Go's clients expect this name in the certificate


def tls_endpoint(machine):
    return "unixs://" + str(Path(machine.client_socket).with_name(TLS_SOCKET))


def as_user(machine, login):
    other = copy.copy(machine)
    other.login = login
    return other


def calm_kernel(folder):
    """All machines share one kernel. With its figures, all would count as busy, and each surplus copy would stay for minutes."""
    write_pressure(folder, 0)
    return mounted("/proc/pressure", "--bind", folder)


class YearSite(PoweredSite):
    """`members` has the spares, too. The clients of a machine act as root."""

    def __init__(self, network):
        super().__init__(network)
        self.addresses = {machine: network.address(machine.name) for machine in self.machines}
        self.secrets, self.bucket, self.site_file = self.folder / "secrets", self.folder / "bucket", self.folder / "site.archive"
        self.app_login = self.cluster_file = ""
        certificates.make_authority(self.secrets, days=365)
        for name in "node", "kube-apiserver", "watcher":
            certificates.issue(self.secrets, name, hosts=[TLS_SOCKET], days=365)
        (self.secrets / "jwt").write_text(os.urandom(32).hex(), encoding="ascii")
        self.settings = "".join(f"ETCD_{name}={value}\n" for name, value in {
            "QUOTA_BACKEND_BYTES": 16_000_000, "SCRUB_INTERVAL": "3s", "ADVERTISE_CLIENT_URLS": SOCKET,
            "LISTEN_CLIENT_URLS": f"{SOCKET},unixs:///var/lib/regent/client/{TLS_SOCKET}", "CLIENT_CERT_AUTH": "true",
            "CERT_FILE": self.secrets / "node.crt", "KEY_FILE": self.secrets / "node.key", "TRUSTED_CA_FILE": self.secrets / "ca.crt",
            "AUTH_TOKEN": f"jwt,sign-method=HS256,priv-key={self.secrets}/jwt,ttl=24h"}.items())
        for machine in self.machines:
            self.configure(machine)

    def configure(self, machine, lines=""):
        """Every second machine has the threads of a large one."""
        cpus = f"ETCD_CPUS={8 if self.machines.index(machine) % 2 else 2}\n"
        Path(machine.folder, "default/regent").write_text(FAST + self.settings + cpus + lines, encoding="ascii")

    def install(self):
        """The only commands of an operator."""
        first, *_ = self.build(COPIES)
        first.regent("set", f"standbys={COPIES - 3}")
        for machine in self.machines[COPIES:NODES]:
            machine.join(first.token())
            self.members.append(machine)
            self.starts[machine] = None
        path = prepare(self, [first])
        first.regent("token", "accept", path)
        self.cluster_file = path.read_text(encoding="ascii")
        self.add_users(first)
        self.bucket.mkdir()
        first.regent("set", "archive-interval=2s")
        first.regent("archive", "start", self.site_file, "--to", self.bucket)
        self.await_whole()

    def move(self, machine, address):
        self.addresses[machine] = address
        move(machine, address)

    # ---- users ----

    def add_users(self, first):
        rights = {"root": [], "app": [("READWRITE", "load/", "load0"), ("READWRITE", "register/", "register0")], "reader": [("READ", "\0", "\0")]}
        for role, ranges in rights.items():
            self.call(first, "auth/role/add", name=role)
            for kind, key, end in ranges:
                self.call(first, "auth/role/grant", name=role, perm={"permType": kind, "key": text(key), "range_end": text(end)})
        for user, role in {"root": "root", "app": "app", "kube-apiserver": "root", "watcher": "reader"}.items():
            self.call(first, "auth/user/add", name=user, password=PASSWORD)
            self.call(first, "auth/user/grant", user=user, role=role)
        self.call(first, "auth/enable")
        root, self.app_login = (self.call(first, "auth/authenticate", name=user, password=PASSWORD)["token"] for user in ("root", "app"))
        for machine in self.machines:
            machine.login = root

    def tls_flags(self, user, authority, certificate, key):
        """The last three arguments are the names of the flags."""
        return [f"--{authority}={self.secrets}/ca.crt", f"--{certificate}={self.secrets}/{user}.crt", f"--{key}={self.secrets}/{user}.key"]

    def check_refusal(self, machine, login, words):
        with contextlib.closing(as_user(machine, login).client()) as client:
            def is_refused():
                require(client.get("key") is None and client.put("forbidden", "value") is None, f"{machine.name} serves a client without the right")
                return words in client.error
            self.wait(is_refused, f"\"{words}\" from {machine.name}")

    def check_rights(self):
        for machine in self.members:
            self.check_refusal(machine, "", "user name is empty")
            self.check_refusal(machine, self.app_login, "permission denied")

    # ---- roles ----

    def rows(self, seen):
        """The rows of a status, without the machines that are gone for good."""
        return [row for row in seen.get("members", []) + seen.get("spares", []) if row["id"] not in self.departed]

    def find_row(self, seen, machine):
        """A node that forwards calls answers with another one's ID, so its own comes from its member file."""
        file = content_of(data_of(machine) / MEMBER_FILES[0]) or b""
        return next((row for row in self.rows(seen) if f"\nnode {row['id']:0>16}".encode() in file and row["state"] in IN_ORDER), {})

    def row(self, machine):
        return self.wait(lambda: self.find_row(status_of(machine), machine), f"the status of {machine.name}")

    def is_whole(self):
        return all(self.shows_whole(status_of(machine)) for machine in self.members)

    def shows_whole(self, seen):
        rows = [self.find_row(seen, machine) for machine in self.members]
        return (seen.get("highly_available") and all(rows) and len(self.rows(seen)) == len(rows)
                and all(map(self.is_in_order, seen["members"])) and not any(row.get("ailment") for row in rows)
                and sum(row["role"] != "spare" for row in rows) == COPIES)

    def by_role(self):
        seen = self.wait(lambda: self.shows_whole(seen := status_of(self.members[0])) and seen, "a whole cluster")
        roles = {"leader": [], "voter": [], "standby": [], "spare": []}
        for machine in self.members:
            row = self.find_row(seen, machine)
            roles["leader" if row["id"] == seen["leader"] else row["role"]].append(machine)
        return roles

    def roles(self):
        roles = self.by_role()
        return roles["leader"][0], roles["voter"], roles["standby"]

    def await_archive(self):
        """Returns a revision that can be restored, and that has all writes so far."""
        first = self.members[0]
        revision = self.revision(first)
        self.wait(lambda: (archive := status_of(first).get("archive")) and archive["restorable"] and not archive["error"] and not archive["incident"]
                  and archive["restorable_revision"] >= revision, f"revision {revision} in the archive")
        return revision
