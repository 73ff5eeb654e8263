"""The commands of the manual, and their refusals."""
import contextlib
import itertools
import os
import re
import shutil
import signal
import subprocess
import time

from kine_server import change
from load import Load
from regent_test import processes, programs
from regent_test.checks import refused, require, succeeded, until
from regent_test.clients import text
from regent_test.ports import free_ports
from sides import QUIET, Etcd, Regent, ask_node


def whole_move(site):
    etcd, regent = Etcd(site), Regent(site)
    etcd.first.change("before")
    regent.follow(etcd)
    require(regent.first.change("trial") == etcd.first.state(), "a write of the trial has not reached etcd")
    require("Nothing was changed" in succeeded(regent.move("switch", QUIET, "--dry-run")) and not etcd.alarms(), "a dry run has fenced etcd")
    require("regent_move_following 1" in regent.first.client().request("GET", "/metrics")[1].decode(), "no metric shows the trial")
    regent.switch_and_compare(etcd)
    etcd.do("alarm disarm")
    until(etcd.alarms, "the return of a disarmed fence")
    succeeded(regent.move("back", site.folder / "cancelled.db"))
    refused(regent.first.etcdctl("put", "k/leaving", "value"), "being moved")
    succeeded(regent.move("back", "--cancel"))
    state = regent.first.change("switched")
    regent.go_back(etcd, lambda: require(regent.first.state() == state, "a read on the way back is wrong"))
    require(etcd.first.state() == state, "the way back has lost a write")
    state = regent.first.change("second trial")
    said = regent.switch_and_compare(etcd)
    succeeded(regent.move("finish"))
    etcd.kill()
    regent.kill()
    regent.start()
    require(regent.first.state() == state and regent.first.put("after", "") == state.revision + 1, "the finished move has other data")
    refused(regent.move("back", site.folder / "late.db"), "there is no move")
    return said


@contextlib.contextmanager
def unbroken_watch(member):
    """A watch of etcd's own client must get each revision once, and in order. Each must have one event."""
    log = member.cluster.site.folder / f"watch-{member.name}.log"
    watch = processes.start([programs.tool("etcdctl"), "--endpoints=" + member.client_url, "watch", "", "--prefix", "--rev=2", "--write-out=json"], log)
    member.cluster.site.callback(processes.kill, watch)

    def revisions():
        return [int(number) for number in re.findall(r'"mod_revision":(\d+),', log.read_text())]
    yield
    last = member.revision()
    until(lambda: last in revisions() or not processes.running(watch), "the last event")
    errors = [line[:300] for line in log.read_text().splitlines() if '"Header"' not in line]
    require(processes.running(watch), f"the watch on {member.name} has ended: {errors[-3:]}")
    jumps = [pair for pair in itertools.pairwise([1, *revisions(), last + 1]) if pair[1] != pair[0] + 1]
    require(not jumps, f"the revisions of the watch on {member.name} jump: {jumps[:5]}. The last is {last}")


def through_a_spare(site):
    etcd, regent = Etcd(site), Regent(site, 4, healing=True)
    require(regent.first.roles()[regent.last.name] == "spare", "the last node is no spare")
    for number in range(3):  # the file of the way back has several pieces
        etcd.first.put(f"large/{number}", os.urandom(1 << 20))
    regent.follow(etcd)
    with unbroken_watch(regent.first), unbroken_watch(regent.last), Load(regent, pause=0.05) as load:
        require(regent.last.change("trial").kvs == etcd.first.state().kvs, "the spare's write has not reached etcd")
        regent.switch()
        load.await_write_after(time.monotonic())
        regent.go_back(etcd)
    said = regent.switch_and_compare(etcd)
    succeeded(regent.move("finish"))
    return f"{said}; {load}"


@contextlib.contextmanager
def paused_way_back(regent, file):
    """Runs the block in the middle of the snapshot. Afterwards, the list has the exit code and what the command printed."""
    result = []
    command = [regent.last.program, "move", "back", file, f"--data-dir={regent.last.data}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            require(any("refused from now on" in line for line in process.stdout), "the way back has not begun")
            process.send_signal(signal.SIGSTOP)
            require(not file.exists(), "the snapshot is too small to interrupt it")
            yield result
        finally:
            process.send_signal(signal.SIGCONT)
        said = process.stdout.read()
    result += [process.returncode, said]


def interrupted_way_back(site):
    """The members that a spare may ask restart during the snapshot."""
    etcd, regent = Etcd(site), Regent(site, 4, healing=True)
    for number in range(40):
        etcd.first.put(f"large/{number}", os.urandom(1 << 20))
    regent.follow(etcd)
    regent.switch()
    file = site.folder / "back.db"
    with paused_way_back(regent, file) as result:
        succeeded(regent.move("back", "--cancel"))
    refused(result)
    regent.last.change("cancelled")
    with paused_way_back(regent, file) as result:
        for member in regent.members[:3]:
            member.stop()
            regent.start()
        until(lambda: regent.last.run("status")[0] == 0, "a sound cluster", pause=0.5)
    require("begins again" in succeeded(result), "the snapshot was not interrupted")
    etcd.restore(file)
    succeeded(regent.move("back", "--wait"))
    return regent.switch_and_compare(etcd)


def refused_starts(site):
    etcd, other, regent = Etcd(site), Etcd(site, name="other"), Regent(site, flags=[f"--quota-backend-bytes={4 << 20}"])
    for command in "switch", "finish":
        refused(regent.move(command), "there is no move", "regent move start")
    closed = f"http://127.0.0.1:{free_ports(1)[0]}"
    refused(regent.move("start", "--from=" + closed), closed, "Check that")
    refused(regent.move("start", "--from=" + regent.urls), "this cluster itself")
    refused(regent.move("start", f"--from={etcd.urls},{other.urls}"), "different clusters")
    etcd.first.call("maintenance/alarm", action="ACTIVATE", memberID=7, alarm="NOSPACE")
    refused(regent.move("start", "--from=" + etcd.urls), "alarm")
    etcd.do("alarm disarm")
    for number in range(6):
        other.first.put(f"large/{number}", os.urandom(1 << 20))
    other.do("defrag")  # commits, so that it reports this size
    refused(regent.move("start", "--from=" + other.urls), "--quota-backend-bytes")
    for name, command in ("keys", "put key value"), ("users", "user add alice:secret"):
        used = Regent(site, name=name)
        succeeded(used.first.etcdctl(*command.split()))
        refused(used.move("start", "--from=" + etcd.urls), name)
    regent.follow(etcd)
    refused(regent.move("start", "--from=" + other.urls), "use a new Regent cluster")
    require(etcd.first.revision() == 1, "a start has written to etcd")
    return "each refusal names its cause"


def equal_cluster_ids(site):
    """With the default name, peer URL and token, both sides have the same IDs. A spare is this cluster, too."""
    def side(kind, *arguments):
        made = kind(site, *arguments)
        made.kill()
        shutil.rmtree(made.first.data)
        made.first.identity = lambda: [f"--data-dir={made.first.data}"]
        made.start()
        return made

    etcd, regent = side(Etcd), side(Regent)
    ids = {one.first.ask("get", "nothing")["header"]["cluster_id"] for one in (etcd, regent)}
    require(len(ids) == 1, f"the cluster IDs differ: {ids}")
    etcd.first.change("before")
    refused(regent.move("start", "--from=" + regent.urls), "this cluster itself")
    regent.follow(etcd)
    require(regent.last.change("trial") == etcd.first.state(), "the calls do not reach etcd")
    summary = regent.switch_and_compare(etcd)
    regent.last.change("switched")
    regent.go_back(etcd)
    require(regent.last.change("back") == etcd.first.state(), "the way back has failed")
    spared = Regent(site, 4, healing=True, name="s")
    refused(spared.move("start", "--from=" + spared.last.client_url), "this cluster itself")
    return summary


def refused_switches(site):
    etcd, regent = Etcd(site), Regent(site, 3)
    regent.follow(etcd)
    refused(regent.move("finish"), "regent move switch")
    refused(regent.move("back", site.folder / "back.db"), "regent move switch")
    for side in etcd, regent:
        side.first.call("maintenance/alarm", action="ACTIVATE", memberID=7, alarm="NOSPACE")
        refused(regent.move("switch", QUIET), "alarm")
        succeeded(side.first.etcdctl("alarm", "disarm"))
    etcd.first.put("forgotten\x1b[2J", "value")
    require("\x1b" not in refused(regent.move("switch", "--quiet-time=1h"), "directly", "forgotten"), "a key controls the terminal")
    require("forgotten" not in regent.first.run("status")[1] + str(regent.first.status()), "regent status shows a key")
    regent.first.stop()
    until(lambda: (roles := regent.last.roles()) and regent.first.name not in roles, "the report of the stopped member")
    refused(regent.move("switch", QUIET), regent.first.name, "does not respond")
    require(not etcd.alarms(), "a refused switch has fenced etcd")
    regent.start()
    until(lambda: regent.first.name in regent.last.roles(), "the return of the member")
    return regent.switch_and_compare(etcd)


def set_limit(regent, member, limit):
    member.stop()
    member.flags = (f"--max-request-bytes={limit}",) if limit else ()
    regent.start()


def values_above_the_limit(site):
    """The switch waits for each member, and the limit that it names suffices. Deleted and overwritten values do not count."""
    etcd, regent = Etcd(site, flags=[f"--max-request-bytes={4 << 20}"]), Regent(site, 3)
    key = "largest\x1b" + "k" * 100
    for name, size in ("deleted", 3_000_000), ("shrunk", 3_000_000), ("shrunk", 1), ("large", 1_600_000), (key, 2_000_000):
        etcd.first.put(name, "x" * size)
    etcd.do("del deleted")
    regent.follow(etcd)
    said = regent.await_refusal("--max-request-bytes of r1, r2 and r3.")
    needed = int(re.search(r"value, largest.*--max-request-bytes=(\d+) or more", said)[1])
    require(2_000_000 < needed < 2_001_000 and "\x1b" not in said and not etcd.alarms(), f"the switch says: {said}")
    first, second, third = regent.members
    for member, limit in (first, needed), (second, needed - 1), (third, needed):
        set_limit(regent, member, limit)
    regent.await_refusal("--max-request-bytes of r2.", "--dry-run")
    set_limit(regent, second, needed)
    set_limit(regent, first, None)
    regent.await_refusal("--max-request-bytes of r1.")
    set_limit(regent, first, needed)
    regent.await_dry_run()
    regent.switch()
    for member in regent.members:
        revision = member.call("kv/range", key=text(key), keys_only=True)["kvs"][0]["mod_revision"]
        require(member.call("kv/txn", **change(key, revision, "y" * 2_000_000)).get("succeeded"), f"{member.name} cannot update the value")
    return f"it needs {needed} bytes"


def large_value_after_the_check(site):
    """The switch is given up, and etcd keeps serving. --source-is-gone has no check of its own before it, but refuses, too."""
    etcd, regent = Etcd(site), Regent(site, flags=["--max-request-bytes=100000"])
    etcd.first.put("fits", "x" * 99_000)
    regent.follow(etcd)
    succeeded(regent.move("switch", QUIET, "--dry-run"))
    etcd.first.put("late", "x" * 200_000)
    said = ask_node(regent.first, "POST", "switch?check=1")[1].decode()
    require("was given up" in said and "value, late," in said, f"the switch says: {said}")
    until(lambda: not etcd.alarms(), "the end of the fence")
    regent.first.put("small", "x")
    regent.await_copy(etcd)
    etcd.kill()
    refused(regent.move("switch", "--source-is-gone"), "value, late,")
    set_limit(regent, regent.first, None)
    succeeded(regent.move("switch", "--source-is-gone"))
    return f"the value is updated at revision {regent.first.put('late', 'y' * 200_000)}"


def source_is_gone(site):
    etcd, regent = Etcd(site), Regent(site)
    regent.follow(etcd)
    copied = regent.first.change("copied")
    regent.await_copy(etcd)
    refused(regent.move("switch", "--source-is-gone"), "still answers")
    regent.kill()
    lost = etcd.first.change("lost")
    etcd.kill()
    regent.start()
    regent.evidence(lambda seen: seen["problem"], "the report of the loss")
    refused(regent.move("status"), "Warning", etcd.urls)
    succeeded(regent.move("switch", "--source-is-gone"))
    found = regent.first.state()
    require(found.kvs == copied.kvs and found.revision > lost.revision, f"the cluster serves {found}")
    refused(regent.first.etcdctl("get", "k/lost", f"--rev={lost.revision}"), "compacted")
    succeeded(regent.move("finish"))
    return f"revision {lost.revision} is followed by {regent.first.put('after', '')}"


def trial_without_quorum(site):
    """After the recovery, the revision jumps only at the switch."""
    etcd, regent = Etcd(site), Regent(site, 3, healing=True)
    regent.follow(etcd)
    for member in regent.members[:2]:
        member.stop()
    until(lambda: "no leader" in regent.move("status")[1], "the loss of the quorum")
    require(regent.last.change("alone") == etcd.first.state(), "the calls do not reach etcd")
    until(lambda: regent.last.run("recover", "--yes")[0] == 0, "the recovery", pause=1)
    regent.last.settle()
    require((state := regent.last.change("recovered")) == etcd.first.state(), "the recovery has ended the trial")
    regent.switch()
    found = regent.last.state()
    require(found.kvs == state.kvs and found.revision > state.revision, f"the cluster serves {found} after {state}")
    regent.go_back(etcd)
    require(etcd.first.state() == found, "the way back has lost the jump")
    return f"revision {state.revision} is followed by {found.revision}"


SCENARIOS = [whole_move, through_a_spare, interrupted_way_back, refused_starts, equal_cluster_ids, refused_switches, values_above_the_limit,
             large_value_after_the_check,
             source_is_gone, trial_without_quorum]
