"""etcd sees Regent as root, so Regent must check its clients' rights itself, and keep its own credentials secret."""
import base64
import signal
import subprocess
from pathlib import Path

from canaries import must_fail
from regent_test import programs
from regent_test.checks import PATIENCE_SECONDS, execute, refused, require, succeeded, until
from sides import PASSWORD, Etcd, Regent

PRIVATE = "only-for-root"
TRANSACTIONS = ["\nput private stolen\n\n\n", "\nget private\n\n\n", 'value("private") = "guess"\n\nput alice/guess right\n\n\n',
                "\nput alice/a 1\n\ndel private\n\n"]


def require_denial(member, user, command, lines=""):
    """A watch that is wrongly allowed ends with its first event, because `false` fails."""
    words = [programs.tool("etcdctl"), "--endpoints=" + member.client_url, f"--command-timeout={PATIENCE_SECONDS}s",
             f"--dial-timeout={PATIENCE_SECONDS}s", *member.credentials(user), *command.split()]
    done = subprocess.run(words, input=lines, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    is_denied = done.returncode != 0 and any(text in done.stderr for text in ("permission denied", "user name is empty", "user name not found"))
    require(is_denied and PRIVATE not in done.stdout, f"{member.name} does not deny {user} {command} {lines!r}: {done.stdout}{done.stderr}")


def require_no_gain(etcd, regent):
    lease = f"{regent.first.ask('lease', 'grant', '10000')['ID']:x}"
    revision = regent.first.ask("put", "private", PRIVATE, "--lease=" + lease)["header"]["revision"]
    commands = [f"lease revoke {lease}", f"lease timetolive {lease} --keys", f"put alice/leased 1 --lease={lease}", "put private stolen",
                "del private", "get private", "get private --consistency=s", "get alice/ --from-key", f"compact {revision}",
                f"watch private --rev={revision} -- false", f"snapshot save {regent.site.folder}/stolen.db"]
    for user in "alice", "bob", "unknown":
        for command in commands:
            require_denial(regent.first, user, command)
        for lines in TRANSACTIONS:
            require_denial(regent.first, user, "txn", lines)
    require(etcd.first.revision() == revision, "a denied call has changed etcd")
    must_fail(lambda: require_denial(regent.first, "alice", "put alice/a 1"), "does not deny")
    require(etcd.first.revision() == revision + 1, "a permitted put has not reached etcd")


def rights_of_certificates(site):
    site.use_tls()
    etcd, regent = Etcd(site), Regent(site)
    etcd.enable_users()
    refused(regent.move("start", "--from=" + etcd.urls, *site.credentials("alice")), "needs the role root")
    refused(regent.move("start", "--from=" + etcd.urls, f"--cacert={site.folder}/ca.crt"), "--cert")
    regent.follow(etcd)
    require_no_gain(etcd, regent)
    said = regent.switch_and_compare(etcd)
    require_denial(regent.first, "alice", "get private")
    return said


def rights_of_passwords(site):
    """A restart of etcd ends Regent's token."""
    etcd, regent = Etcd(site), Regent(site)
    etcd.enable_users()
    refused(regent.move("start", "--from=" + etcd.urls), "needs the role root")
    refused(regent.move("start", "--from=" + etcd.urls, *site.login("alice")), "needs the role root")
    refused(regent.move("start", "--from=" + etcd.urls, *site.login("root", "wrong")), "Check --user and the password")
    regent.follow(etcd, *site.login("root"))
    require_no_gain(etcd, regent)
    etcd.kill()
    etcd.start()
    etcd.do("put restarted 1")
    regent.await_copy(etcd)
    succeeded(regent.first.etcdctl("put", "alice/restarted", "1", user="alice"))
    regent.switch_and_compare(etcd)
    regent.go_back(etcd)
    succeeded(regent.first.etcdctl("put", "alice/back", "1", user="alice"))
    return regent.switch_and_compare(etcd)


def changed_users(site, version):
    """etcd 3.4 does not report the change, so only the switch finds it."""
    etcd, regent = Etcd(site, version=version), Regent(site)
    etcd.enable_users()
    regent.follow(etcd, *site.login("root"))
    succeeded(regent.first.etcdctl("put", "alice/a", "1", user="alice"))
    refused(regent.first.etcdctl("user", "grant-role", "bob", "root"))
    etcd.do("user revoke-role alice own", f"user add carol:{PASSWORD}", "user grant-role carol own")
    if version != "3.4":
        until(lambda: regent.first.etcdctl("put", "alice/a", "2", user="carol")[0] == 0, "the new user", pause=0.5)
        require_denial(regent.first, "alice", "put alice/a 3")
    said = regent.switch_and_compare(etcd)
    succeeded(regent.first.etcdctl("put", "alice/a", "4", user="carol"))
    for user in "alice", "bob":
        require_denial(regent.first, user, "put alice/a 5")
    return said


def changed_users_of_3_4(site):
    return changed_users(site, "3.4")


def changed_users_of_3_7(site):
    return changed_users(site, "3.7")


def require_secrecy(secrets, texts):
    for secret in map(str.encode, secrets):
        forms = [secret.decode(), secret.hex(), *(base64.b64encode(secret[shift:]).decode()[:-4] for shift in range(3))]
        for place, text in texts.items():
            require(not any(form in text for form in forms), f"{place} shows a secret")


def secrets_stay_hidden(site):
    site.use_tls()
    etcd, regent = Etcd(site), Regent(site, healing=True, flags=["--log-level=debug"])
    etcd.enable_users()
    node, secrets = regent.first, [PASSWORD, (site.folder / "bob.key").read_text().splitlines()[2]]
    texts = {"start": regent.follow(etcd, *site.credentials("bob"), *site.login("root"))}
    regent.switch()
    texts |= {command: node.run(*command.split())[1] for command in ("status", "status --json", "move status", "move status --json")}
    require(etcd.urls in texts["move status"], "the status does not show the source")
    texts |= {path: node.page(path) for path in ("/", "/status", "/metrics")}
    node.stop(signal.SIGTERM)  # flushes the store
    texts |= {f"inspect {part}": succeeded(execute(node.program, "inspect", part, node.data)) for part in ("log", "store")}
    require_secrecy(secrets, texts | {"the log": Path(node.log).read_text()})
    must_fail(lambda: require_secrecy(secrets, {"a planted text": base64.b64encode(b"x" + PASSWORD.encode()).decode()}), "shows a secret")
    return f"{len(texts) + 1} texts have no secret"


SCENARIOS = [rights_of_certificates, rights_of_passwords, changed_users_of_3_4, changed_users_of_3_7, secrets_stay_hidden]
