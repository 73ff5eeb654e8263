"""A move must not stop the writes for longer than it says, and its status must show when it does."""
import os
import re
import shlex
import shutil
import time
from pathlib import Path

from following import put_all
from network import Network
from regent_test import processes, programs
from regent_test.checks import PATIENCE_SECONDS, execute, refused, require, succeeded, until
from regent_test.clients import fetch, text
from regent_test.clusters import leader_of
from sides import QUIET, Etcd, Regent
from two_writers import for_versions, require_waiting
from valve import Valve


def behind_a_balancer(site):
    etcd, regent = Etcd(site, 3), Regent(site)
    etcd.do("put stays 1")
    require("No URL leads" in regent.follow(site.enter_context(Valve(etcd.first.client_url))), "the start does not name the members")
    refused(regent.move("switch", QUIET), "e2 and e3", "balancer")
    require("Do not switch" in refused(regent.move("status")).splitlines()[-1], "the advice ignores the warning")
    require(not etcd.alarms(), "a refused switch has fenced etcd")
    require("No URL leads" not in regent.follow(etcd) + regent.move("status")[1], "the warning outlasts its URL")
    require("?" not in refused(regent.move("finish"), "after the switch"), "the advice is garbled")
    return regent.switch_and_compare(etcd)


def fence_that_remains(site):
    """The only way to etcd closes with the fence, and the node restarts."""
    etcd, regent = Etcd(site), Regent(site)
    regent.follow(valve := site.enter_context(Valve(etcd.urls)))
    plan = succeeded(regent.move("switch", QUIET, "--dry-run"))
    valve.closes_when = etcd.alarms
    command = [regent.first.program, "move", "switch", QUIET, f"--data-dir={regent.first.data}"]
    site.callback(processes.kill, processes.start(command, site.folder / "switch.log"))
    until(lambda: not valve.is_open.is_set(), "the fence", pause=0.01)
    regent.kill()
    valve.open()
    valve.bytes_max = 0
    regent.start()
    regent.await_phase("following")
    until(lambda: "alarm disarm" in regent.move("status")[1], "advice on the fence", pause=0.5)
    require("may remain" in (said := regent.await_finding("fence")) and etcd.alarms(), f"the status says: {said}")
    require("must not be a balancer" in plan, "the dry run does not name the address")
    succeeded(regent.move("start", "--from=" + etcd.urls))
    until(lambda: not etcd.alarms() and regent.move("status")[0] == 0, "the end of the fence and of its warning")
    return said


def fill(member, megabytes):
    for number in range(megabytes):
        member.client().put(f"large/{number}", os.urandom(1_000_000))


def back_when_full(site):
    etcd, regent = Etcd(site), Regent(site, flags=["--quota-backend-bytes=4000000"])
    regent.follow(etcd)
    regent.switch()
    fill(regent.first, 6)
    refused(regent.first.etcdctl("put", "more", "1"), "space exceeded")
    regent.go_back(etcd)
    return f"etcd takes revision {etcd.first.put('more', '1')}"


def back_beyond_the_quota(site, version):
    etcd, regent = Etcd(site, version=version, flags=["--quota-backend-bytes=4000000"]), Regent(site)
    regent.follow(etcd)
    regent.switch()
    fill(regent.first, 8)
    for name in "cancelled", "kept":
        said = succeeded(regent.move("back", site.folder / name))
        etcd.restore(site.folder / name)
        require_waiting(regent, "--quota-backend-bytes", "--cancel")
        require("raising fence" not in Path(regent.first.log).read_text().rpartition("writes are refused")[2], "the test of the quota has ended the fence")
        if name == "cancelled":
            succeeded(regent.move("back", "--cancel"))
            plan = succeeded(regent.move("back", "--dry-run"))
            state = regent.first.change("cancelled")
    flag = re.search(r"--quota-backend-bytes=\d+", said.splitlines()[0])[0]
    require(flag in plan, f"the dry run says: {plan}")
    etcd.kill()
    etcd.set_flags(flag)
    etcd.start()
    succeeded(regent.move("back", "--wait"))
    require(etcd.first.state() == state and regent.first.put("after", "1"), "the way back has lost a write")
    return flag


def disarmed_early(site):
    """The third member starts late."""
    etcd, regent = Etcd(site, 3), Regent(site)
    regent.follow(etcd)
    regent.switch()
    state = regent.first.change("switched")
    succeeded(regent.move("back", site.folder / "back.db"))
    etcd.restore_stopped(site.folder / "back.db")
    for member in etcd.members[:2]:
        member.start()
    regent.evidence(lambda seen: [finding["name"] for finding in seen.get("findings") or []] == ["silent"], "the survey of two members")
    etcd.do("alarm disarm")
    until(etcd.alarms, "the return of the fence")
    said = regent.await_finding("unfenced")
    etcd.start()
    succeeded(regent.move("back", "--wait"))
    require(etcd.first.state() == state, "the way back has lost a write")
    return said


def written_before_the_return(site):
    etcd, regent = Etcd(site), Regent(site)
    regent.follow(etcd)
    regent.switch()
    succeeded(regent.move("back", site.folder / "back.db"))
    regent.kill()
    etcd.restore(site.folder / "back.db")
    etcd.do("alarm disarm", "put lost 1")
    regent.start()
    regent.evidence(lambda seen: "without its fence" in seen["difference"], "the report of the write")
    etcd.require_fence()
    require_waiting(regent, "disarmed", "Restore it again")
    etcd.restore(site.folder / "back.db")
    succeeded(regent.move("back", "--wait"))
    until(lambda: regent.move("status")[0] == 0, "the end of the difference")
    return "fenced again, and restored again"


def back_without_a_member(site):
    etcd, regent = Etcd(site, 3), Regent(site)
    regent.follow(etcd)
    *others, lost = etcd.members
    regent.switch()
    lost.stop()
    regent.await_finding("silent")
    require(f"All members are needed. {lost.client_url}" in succeeded(regent.move("back", site.folder / "back.db")), "the lost member is not named")
    etcd.restore_stopped(site.folder / "back.db")
    for member in others:
        member.start()
    require_waiting(regent, lost.client_url, "repeat regent move start without it")
    succeeded(regent.move("start", "--from=" + ",".join(member.client_url for member in others)))
    succeeded(regent.move("back", "--wait"))
    return f"etcd takes revision {etcd.first.put('after', '1')}"


def member_that_never_started(site):
    """etcd lists it without a name."""
    etcd, regent = Etcd(site, 3, flags=["--strict-reconfig-check=false"]), Regent(site)
    regent.follow(etcd)
    etcd.do("member add e4 --peer-urls=http://127.0.0.1:9")
    regent.await_finding("members")
    regent.switch()
    commands = re.findall(r"(?m)^  etcdutl (.*)DIR$", succeeded(regent.move("back", site.folder / "back.db")))
    etcd.kill()
    for member, command in zip(etcd.members, commands, strict=True):
        shutil.rmtree(member.data)
        succeeded(execute(programs.tool("etcdutl"), *shlex.split(command + str(member.data))))
    etcd.start()
    succeeded(regent.move("back", "--wait"))
    return f"etcd takes revision {etcd.first.put('after', '1')}"


def large_backlog(site):
    """One response with all of it would not fit into a node of 128 MiB."""
    puts, size = 95, 1_250_000
    etcd, regent = Etcd(site), Regent(site, flags=[f"--memory-bytes={128 << 20}"])
    regent.follow(etcd)
    regent.kill()
    for number in range(puts):
        etcd.first.put(f"large/{number}", os.urandom(size))
    regent.start()
    regent.await_copy(etcd)
    peak = 1024 * int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{regent.first.process.pid}/status").read_text())[1])
    require(peak < 128 << 20, f"the node has needed {peak} bytes")
    return f"{peak >> 20} MiB; {regent.switch_and_compare(etcd)}"


def etcd_with_events(site, count):
    batch = 5_000
    etcd = Etcd(site, flags=[f"--max-txn-ops={batch}"])
    for first in range(0, count, batch):
        put_all(etcd.first, (f"/registry/events/default/{number}" for number in range(first, first + batch)))
    return etcd


def delete_events(etcd, puts_before):
    for number in range(puts_before):
        etcd.first.put(f"small/{number}", "value")
    etcd.first.call("kv/deleterange", key=text("/registry/"), range_end=text("/registry0"))


def preferred_a_snapshot(regent):
    return "too many events for a watch" in Path(regent.first.log).read_text()


def backlog_of_deletes(site):
    etcd, regent = etcd_with_events(site, 50_000), Regent(site)
    regent.follow(etcd)
    regent.kill()
    delete_events(etcd, 150)
    regent.start()
    regent.await_copy(etcd)
    require(preferred_a_snapshot(regent), "etcd had to split the delete into fragments")
    return regent.switch_and_compare(etcd)


def backlog_of_a_snapshot(site):
    """Under a steady load, each further snapshot would leave such a backlog, too."""
    etcd, regent = etcd_with_events(site, 20_000), Regent(site)
    valve, pending = site.enter_context(Valve(etcd.urls)), [lambda: delete_events(etcd, 5)]

    def lets_pass(total_bytes):
        if total_bytes > 500_000 and pending:
            pending.pop()()
        return True

    valve.lets_pass = lets_pass
    regent.follow(valve)
    regent.await_copy(etcd)
    require(not pending and not preferred_a_snapshot(regent), "one snapshot has followed the other")
    return regent.switch_and_compare(etcd)


def leader_cut_off(site):
    """No client uses Regent."""
    site.network = site.enter_context(Network(["e1", "r1", "r2", "r3"]))
    etcd, regent = Etcd(site), Regent(site, 3)
    regent.follow(etcd)
    leader = leader_of(regent.members)
    site.network.separate(leader.name, "e1")
    revision = etcd.first.put("later", "1")
    regent.await_copy(etcd)
    require(leader_of(regent.members) is not leader, "the leader has copied through the cut")
    for member in regent.members:
        site.network.separate(member.name, "e1")
    regent.await_finding("lag")
    first = regent.evidence()["lag_ms"]
    regent.evidence(lambda seen: seen["lag_ms"] > first, "a growing lag")
    return f"revision {revision} was copied by another leader"


def await_readiness(member, is_ready):
    """A restart would not help, so the member stays alive."""
    def answer(path):
        return fetch(member.host, member.client_port, path, timeout=PATIENCE_SECONDS)

    for path in "/readyz", "/health":
        until(lambda path=path: (answer(path)[0] == 200) == is_ready, f"{path} of {member.name} to {'pass' if is_ready else 'fail'}")
    require(answer("/livez")[0] == 200, f"{member.name} is not alive")
    return answer("/readyz")[1]


def not_ready_without_the_source(site):
    site.network = site.enter_context(Network(["e1", "r1", "r2", "r3"]))
    etcd, regent = Etcd(site), Regent(site, 3)
    regent.follow(etcd)
    follower = next(member for member in regent.members if member is not leader_of(regent.members))
    site.network.separate(follower.name, "e1")
    require("cannot use etcd" in (said := await_readiness(follower, False)), f"/readyz says {said}")
    await_readiness(leader_of(regent.members), True)
    site.network.heal()
    await_readiness(follower, True)
    regent.switch()
    etcd.kill()
    regent.await_finding("stopped")
    for member in regent.members:
        await_readiness(member, True)
    return "only while it needs etcd"


def spare_is_not_ready_without_the_source(site):
    etcd, regent = Etcd(site), Regent(site, 4, healing=True)
    regent.follow(etcd)
    await_readiness(regent.last, True)
    etcd.kill()
    await_readiness(regent.last, False)
    etcd.start()
    await_readiness(regent.last, True)
    return "it follows its member"


def not_ready_in_the_first_copy(site):
    etcd, regent = Etcd(site), Regent(site)
    fill(etcd.first, 4)
    with Valve(etcd.urls) as valve:
        valve.bytes_max = 1 << 20
        refused(regent.last.run("move", "start", "--from=" + valve.urls, "--timeout=3s"), "takes longer")
        require("first copy" in (said := await_readiness(regent.first, False)), f"/readyz says {said}")
        valve.open()
        await_readiness(regent.first, True)
    return "ready with the copy"


def snapshot_of_a_full_copy(site):
    etcd, regent = Etcd(site), Regent(site, flags=["--quota-backend-bytes=4000000"])
    regent.follow(etcd)
    succeeded(regent.first.etcdctl("snapshot", "save", site.folder / "current.db"))
    for number in range(8):
        etcd.first.put(f"large/{number}", os.urandom(1_000_000))
        time.sleep(0.1)
    regent.evidence(lambda seen: "--quota-backend-bytes" in seen["problem"], "advice on the quota")
    code, said = regent.first.etcdctl("snapshot", "save", site.folder / "old.db")
    require(code != 0 and "is behind by" in said, f"a snapshot was not refused: {said}")
    return "refused"


def key_without_its_lease(site):
    """Bugs of etcd have left such keys. Here, the ID of the lease is changed in a snapshot."""
    etcd, regent, file = Etcd(site), Regent(site), site.folder / "edited.db"
    etcd.first.call("lease/grant", ID=0x11, TTL=1000)
    etcd.do("put key orphan --lease=11", f"snapshot save {file}")
    file.write_bytes(file.read_bytes().replace(b"orphan\x30\x11", b"orphan\x30\x12"))
    etcd.restore(file, "--skip-hash-check")
    require(etcd.first.ask("get", "key")["kvs"][0]["lease"] == 0x12, "the key has kept its lease")
    regent.follow(etcd)
    said = succeeded(regent.move("switch", QUIET))
    require(regent.first.ask("get", "key")["kvs"] == etcd.first.ask("get", "key")["kvs"], "the key has changed")
    return next(line.strip() for line in said.splitlines() if "lease is missing" in line)


SCENARIOS = [key_without_its_lease, behind_a_balancer, fence_that_remains, back_when_full, *for_versions(back_beyond_the_quota, ("3.4", "3.5", "3.7")),
             disarmed_early, written_before_the_return, back_without_a_member, member_that_never_started, large_backlog, backlog_of_deletes,
             backlog_of_a_snapshot, leader_cut_off, not_ready_without_the_source, spare_is_not_ready_without_the_source,
             not_ready_in_the_first_copy, snapshot_of_a_full_copy]
