"""A source that is not what it seems must not lose writes, or take them beside the cluster."""
import contextlib
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import time

import certificates
from from_kine import NO_FENCE
from kine_server import Kine
from regent_test import processes, programs
from regent_test.checks import execute, refused, require, succeeded, until
from regent_test.clients import text
from sides import PASSWORD, QUIET, Etcd, Regent, ask_node
from valve import Valve

VERSIONS = ("3.4", "3.5", "3.6", "3.7")
SURVEYS_SECONDS = 5  # for two surveys


def for_versions(play, versions=VERSIONS):
    def of(version):
        def scenario(site):
            return play(site, version)
        scenario.__name__ = f"{play.__name__}_{version.replace('.', '_')}"
        return scenario
    return [of(version) for version in versions]


def require_waiting(regent, *words):
    """The way back does not end, and says why."""
    def attempt():
        code, said = regent.last.run("move", "back", "--wait", "--timeout=4s")
        require(code != 0, f"the way back has ended: {said}")
        return all(word in said for word in words) and "Waiting: " in said
    until(attempt, f"a reason with {words}")


def restored_apart(site):
    """As Kubernetes' manual shows it."""
    etcd, regent = Etcd(site, 3), Regent(site)
    regent.follow(etcd)
    regent.switch()
    state = regent.first.change("switched")
    etcd.kill()
    said = succeeded(regent.move("back", file := site.folder / "the way back.db"))
    for member in etcd.members:
        shutil.rmtree(member.data)
        succeeded(execute(programs.tool("etcdutl"), "snapshot", "restore", file, f"--data-dir={member.data}"))
    etcd.start()
    require_waiting(regent, "separate clusters")
    etcd.require_fence()
    etcd.kill()
    for member, line in zip(etcd.members, re.findall(r"(?m)^  etcdutl (.*)DIR$", said), strict=True):
        shutil.rmtree(member.data)
        succeeded(execute(programs.tool("etcdutl"), *shlex.split(line + str(member.data))))
    etcd.start()
    succeeded(regent.move("back", "--wait"))
    require(etcd.first.state() == state and len(etcd.first.ask("member", "list")["members"]) == 3, "the printed commands have not restored etcd")
    return "refused, and restored with the printed commands"


def restored_twice(site):
    etcd, regent = Etcd(site), Regent(site)
    regent.follow(etcd)
    regent.switch()
    regent.go_back(etcd, lambda: shutil.copy(site.folder / "back.db", site.folder / "kept.db"))
    regent.first.change("returned")
    regent.await_copy(etcd)
    etcd.restore(site.folder / "kept.db")
    regent.await_phase("differs")
    time.sleep(SURVEYS_SECONDS)
    etcd.require_fence()
    return refused(regent.move("status"), "stays fenced", "alarm disarm").splitlines()[-2]


def hold_lock(site, member, name):
    log = site.folder / f"{name}-on-{member.name}.log"
    holder = processes.start([programs.tool("etcdctl"), "--endpoints=" + member.client_url, "lock", name, "--ttl=5"], log)
    site.callback(processes.kill, holder)
    until(lambda: log.read_text().startswith(name), "the lock")
    return holder


def direct_lock(site):
    """A rival waits in the service Lock, also through the switch."""
    etcd, regent = Etcd(site), Regent(site)
    holder = hold_lock(site, etcd.first, "direct")
    regent.follow(etcd)
    forwarded = hold_lock(site, regent.first, "forwarded")
    request = json.dumps({"name": text("forwarded"), "lease": regent.first.call("lease/grant", TTL=3600)["ID"]})
    with contextlib.closing(regent.first.client(timeout=300).connect()) as rival:
        rival.request("POST", "/v3/lock/lock", request)
        said = refused(regent.move("switch", "--quiet-time=4s"), "renews a lease", "direct/")
        require("forwarded" not in said and not etcd.alarms(), f"the switch says: {said}")
        require("direct/" not in regent.first.run("status")[1] + str(regent.first.status()), "regent status shows a key")
        processes.kill(holder)
        until(lambda: not etcd.first.client().keys("direct/"), "the end of the lease")
        regent.switch()
        time.sleep(1)  # for the end of etcd's watches
        processes.kill(forwarded)
        require(b'"key"' in (answer := rival.getresponse().read()), f"the rival gets {answer}")
    return "refused for the direct holder only"


def rare_renewals(site):
    """The holder's first renewal comes after the switch. The leader needs longer than the TTL to sample all leases in turn."""
    etcd, regent = Etcd(site), Regent(site)
    regent.follow(etcd)
    with contextlib.closing(etcd.first.client()) as client:
        require(all(client.post("/v3/lease/grant", {"TTL": 3600}) for _ in range(8000)), "a grant has failed")
    etcd.first.call("lease/grant", ID=10, TTL=25)
    etcd.do("put held 1 --lease=a")
    regent.switch()
    for _ in range(15):
        time.sleep(2)
        etcd.do("lease keep-alive a --once")
    require(regent.first.client().get("held")[0], "the lock has ended, although its holder renews it")
    refused(regent.move("finish"), "renews a lease", "held")
    etcd.kill()
    until(lambda: regent.move("finish")[0] == 0, "the finish", pause=1)
    return "kept beyond its TTL"


def disarmed_before_the_finish(site):
    """The finish comes before the leader's next regular survey."""
    etcd, regent = Etcd(site), Regent(site, 3)
    regent.follow(etcd)
    regent.switch()
    regent.evidence(lambda seen: seen["findings"] == [], "a survey without findings")
    etcd.do("alarm disarm", "put stray value")
    said = regent.move("finish")
    if said[0] != 0:
        refused(said, "takes writes")
        said = until(lambda: (result := regent.move("finish"))[0] == 0 and result, "the finish", pause=0.5)
    require("ran without its fence" in said[1] and "has not confirmed" not in said[1], f"the finish says: {said[1]}")
    etcd.require_fence()
    return "fenced again, with a warning"


def fence_under_nospace(site, version):
    etcd, regent = Etcd(site, version=version, flags=["--quota-backend-bytes=1000000"]), Regent(site)
    etcd.do("put stays 1")
    regent.follow(etcd)
    regent.switch()

    def is_fenced():
        return "corrupt cluster" in etcd.first.etcdctl("del", "nothing")[1]
    require(etcd.first.client().put("large", os.urandom(1 << 20)) is None, "a fenced etcd has taken a put")
    require(len(alarms := etcd.alarms()) == 2, f"the put has not raised NOSPACE: {alarms}")
    until(is_fenced, "the renewal of the fence")
    full = next(alarm["memberID"] for alarm in alarms if alarm["alarm"] == 1)
    etcd.first.call("maintenance/alarm", action="DEACTIVATE", memberID=str(full), alarm="NOSPACE")
    until(is_fenced, "the renewal after the end of NOSPACE")
    if version < "3.6":
        return regent.await_finding("unfenced")
    succeeded(regent.move("status"))
    return "the fence has held"


def permissions_behind_the_fence(site, version):
    etcd, regent = Etcd(site, version=version), Regent(site)
    etcd.enable_users()
    regent.follow(etcd, *site.login("root"))
    is_named = ["lets any user" in succeeded(regent.move("switch", QUIET, *flags)) for flags in (["--dry-run"], [])]
    is_open = etcd.first.etcdctl("role", "add", "stolen", user="bob")[0] == 0
    require(is_named == [is_open] * 2, f"Bob can add a role: {is_open}. The dry run and the switch say so: {is_named}")
    etcd.first.stop(signal.SIGTERM)  # killed before it has saved the alarm, etcd would raise it anew from its log
    etcd.start()
    refused(etcd.first.etcdctl("role", "add", "later", user="bob"), "permission denied")
    return "open until the restart" if is_open else "closed"


def refused_certificate(site):
    site.use_tls()
    certificates.issue(site.folder, "short", days=20)
    etcd, regent = Etcd(site), Regent(site)
    regent.follow(etcd)
    succeeded(regent.move("status"))
    said = regent.follow(etcd, *site.credentials("short"))
    require("expires at" in said and "expires at" in refused(regent.move("status")), f"the start says: {said}")
    succeeded(regent.move("start", "--from=" + etcd.urls.removeprefix("https://"), *site.credentials("root")))
    require("expires at" not in regent.move("status")[1], "the warning outlasts its certificate")
    certificates.make_authority(site.folder / "other")
    etcd.kill()
    etcd.first.start(f"--trusted-ca-file={site.folder}/other/ca.crt")
    regent.await_finding("refuses")
    return refused(regent.move("switch", "--source-is-gone"), "still accepts connections").strip()


def gone_but_for_other_members(site):
    etcd, regent = Etcd(site, 3), Regent(site)
    succeeded(regent.move("start", "--from=" + etcd.first.client_url))
    etcd.first.stop()
    refused(regent.move("switch", "--source-is-gone"), "e2 and e3", "--ignore-other-members")
    etcd.kill()
    succeeded(regent.move("switch", "--source-is-gone", "--ignore-other-members"))
    until(lambda: regent.move("status")[0] == 0, "the end of the warnings", pause=0.5)
    return "refused without the flag"


def new_cluster_id(site):
    """The restores have another token. The first is disarmed before Regent sees it, and the way back is cancelled."""
    etcd, regent, other = Etcd(site), Regent(site), Etcd(site, name="other")
    regent.follow(etcd)
    regent.switch()
    succeeded(regent.move("back", site.folder / "back.db"))
    refused(regent.move("start", "--from=" + other.urls), "belong to")
    regent.kill()
    etcd.restore(site.folder / "back.db", "--initial-cluster-token=second")
    etcd.do("alarm disarm")
    regent.start()
    require_waiting(regent, "Restore it again")
    etcd.require_fence()
    succeeded(regent.move("back", "--cancel"))
    etcd.do("alarm disarm")
    until(etcd.alarms, "the return of the fence")
    etcd.restore(site.folder / "back.db", "--initial-cluster-token=third")
    require("belongs to the cluster" in regent.await_finding("refuses"), "the warning lacks the cause")
    succeeded(regent.move("start", "--from=" + etcd.urls))
    etcd.do("alarm disarm")
    until(etcd.alarms, "the return of the fence")
    require(not other.alarms(), "an unrelated etcd was fenced")
    return "fenced under three IDs"


def two_clusters(site):
    """Both have passed their checks before either switches."""
    etcd, clusters = Etcd(site), [Regent(site, name=name) for name in ("first", "second")]
    for regent in clusters:
        regent.follow(etcd)
        succeeded(regent.move("switch", QUIET, "--dry-run"))
    said = [ask_node(regent.first, "POST", "switch?check=1")[1].decode() for regent in clusters]
    phases = [regent.await_phase("following", "serving") for regent in clusters]
    require(phases == ["serving", "following"] and "another cluster" in said[1], f"the phases are {phases}: {said}")
    until(lambda: len(etcd.alarms()) == 1, "the end of the second fence")
    etcd.require_fence()
    return clusters[1].await_finding("alarm")


def require_intact_copy(site, regent, revision):
    difference = regent.evidence(lambda seen: seen["phase"] == "differs" and seen["difference"], "the difference")["difference"]
    require(regent.copied_revision() == revision, "the copy has taken revisions of the other history")
    code, said = regent.first.etcdctl("snapshot", "save", site.folder / "outdated.db")
    require(code != 0 and "differs" in said, f"a snapshot was not refused: {said}")
    return difference


def bumped_to_older_data(site, lost, words):
    etcd, regent = Etcd(site), Regent(site)
    etcd.do("put setting old", f"snapshot save {site.folder}/old.db", lost)
    regent.follow(etcd)
    revision = etcd.first.revision()
    etcd.restore(site.folder / "old.db", "--bump-revision=1000", "--mark-compacted")
    said = require_intact_copy(site, regent, revision)
    refused(regent.move("switch", QUIET), "differs")
    require(words in said, f"the difference is: {said}")
    return said


def bumped_without_an_update(site):
    return bumped_to_older_data(site, "put setting new", "another version")


def bumped_without_a_new_key(site):
    return bumped_to_older_data(site, "put later 1", "its revision was raised")


def kine_from_older_data(site):
    kine, regent = Kine(site), Regent(site)
    kine.stop()
    shutil.copytree(site.folder, site.folder / "old", ignore=lambda _, names: [name for name in names if not name.startswith("state.db")])
    kine.start()
    kine.fill("/lost/", 5)
    regent.follow(kine)
    revision = regent.copied_revision()
    regent.kill()
    kine.stop()
    for file in site.folder.glob("state.db*"):
        file.unlink()
    shutil.copytree(site.folder / "old", site.folder, dirs_exist_ok=True)
    kine.fill("/other/", 20)
    kine.compact()
    kine.start()
    regent.start()
    said = require_intact_copy(site, regent, revision)
    refused(regent.move("switch", QUIET, NO_FENCE), "differs")
    return said


def different_read(site):
    """The hashes stay equal, because only the answer is changed on its way."""
    etcd, regent = Etcd(site, version="3.5"), Regent(site)
    etcd.do("put key true-value")
    regent.follow(valve := site.enter_context(Valve(etcd.urls)))
    valve.changes[b"true-value"] = b"fake-value"
    require(regent.first.client().get("key")[0] == "fake-value", "the answer was not changed")
    regent.evidence(lambda seen: seen["different_reads"], "a different read")
    refused(regent.move("switch", QUIET), "differently", "key", "--ignore-different-reads")
    said = succeeded(regent.move("switch", QUIET, "--ignore-different-reads"))
    require(all(words in said for words in ("automatic compaction", "API v2", "Warning")), f"the switch says: {said}")
    return "refused without the flag"


def tokens_outlast_a_new_user(site):
    etcd, regent = Etcd(site), Regent(site)
    etcd.enable_users()
    regent.follow(etcd, *site.login("root"))
    tokens = {name: regent.first.call("auth/authenticate", name=name, password=PASSWORD)["token"] for name in ("alice", "root")}
    subprocess.run([programs.tool("etcdctl"), "--endpoints=" + etcd.urls, *site.credentials("root"), "user", "passwd", "alice", "--interactive=false"],
                   input="other\n", text=True, capture_output=True, check=True)
    etcd.do("user add carol:secret")
    until(lambda: "carol" in succeeded(regent.first.etcdctl("user", "list")), "the new user")
    codes = {name: regent.first.client().request("POST", "/v3/kv/range", json.dumps({"key": text("alice/a")}), {"Authorization": token})[0]
             for name, token in tokens.items()}
    require(codes == {"alice": 401, "root": 200}, f"the tokens get {codes}")
    return "only the new password has ended a token"


SCENARIOS = [restored_apart, restored_twice, direct_lock, rare_renewals, disarmed_before_the_finish,
             *for_versions(fence_under_nospace), *for_versions(permissions_behind_the_fence),
             refused_certificate, two_clusters, bumped_without_an_update, bumped_without_a_new_key, kine_from_older_data, different_read,
             gone_but_for_other_members, new_cluster_id, tokens_outlast_a_new_user]
