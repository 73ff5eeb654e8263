"""Nodes that join, return or copy a store get back into the cluster."""
import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import time
from pathlib import Path

from absence import await_in_sync, install
from damage import MEMBER_FILES, TABLES, aside, damage, delete
from kept_data import etcdctl
from progress import WAITING_PAGE, await_progress, await_progress_of_start, copy_seen_by
from regent_test import ROOT
from regent_test.checks import require
from regent_test.clusters import PATIENCE, Cluster
from regent_test.mounts import tmpfs
from regent_test.nodes import EXISTING
from regent_test.programs import binary_of
from spares import copies_of, rows_of
from time_limits import allowed
from unvisited import FAST, data_of, id_of, log_of, status_of, unvisited

VALUE_BYTES, DATA_BYTES = 500_000, 12_000_000
OVERHEAD_MAX = 1.4  # packet headers, Raft, and what a restart fetches again


def failed_first_join(options):
    """Like Talos, the test passes the flags of the cluster only while the data directory is empty."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "failed_first_join")
    with Cluster(options.binary, folder, 1) as cluster:
        first, joiner = cluster.members[0], cluster.add_member()
        data, log = joiner.data, Path(f"{joiner.data}-log")
        for flags in [], [f"--wal-dir={log}", "--peer-auto-tls"]:
            joiner.start(EXISTING, *flags)
            require(joiner.process.wait(PATIENCE) == 1, "the join does not fail")
            left = [*data.glob("*"), *log.glob("*")]
            require(not left, f"the failed join has left {left}")
            joiner.await_log("member count is unequal")
        with Cluster(binary_of("etcd"), folder + "/etcd", 1) as etcd:
            joiner.start(EXISTING, f"--initial-cluster=m1={etcd.members[0].peer_url},m2={joiner.peer_url}")
            joiner.await_log("Regent and etcd cannot be members of one cluster")
            require(joiner.process.wait(PATIENCE) == 1 and not any(data.iterdir()), "the join of an etcd has left files")
        require(first.client().post("/v3/cluster/member/add", {"peerURLs": [joiner.peer_url], "isLearner": True}), "member add fails")
        joiner.start(EXISTING)
        joiner.await_log("ready to serve client requests")
        cluster_ids = {member.client().status()["header"]["cluster_id"] for member in cluster.members}
        require(len(cluster_ids) == 1, "the node has begun a cluster of its own")
    return "three failed joins left nothing, and the fourth one succeeded"


def voters_of(machine):
    return {name for name, row in rows_of(machine).items() if row["role"] == "voter"}


def unknown_leader(options):
    """A member returns when all voters are new to it."""
    with unvisited(options, "unknown_leader", 6) as site:
        first, second, third, *new = site.build(3)
        site.switch_off(third)
        site.write(first)
        for machine in new:
            install(site, machine, machine.name, first.token())
        for machine in new:
            await_in_sync(site, machine)
        for lost, remaining in (third, 1), (second, 2), (first, 3):
            site.switch_off(lost)
            site.wait(lambda count=remaining: len(voters_of(new[0]) - {"n1", "n2", "n3"}) == count and len(voters_of(new[0])) == 3
                      and status_of(new[0]).get("highly_available"), f"the replacement of {lost.name}")
        site.write(new[0])
        site.switch_on(second)
        site.write(second)
        begun = time.monotonic()
        site.switch_on(third)
        site.write(third)
        took = time.monotonic() - begun
        require(took < allowed(10), f"n3 serves after {took:.0f} s")
        return f"n3 serves after {took:.1f} s"


def write_join_file(machine, target):
    Path(machine.folder, "lib/join").write_text(target + "\n", encoding="ascii")


def join_by_file(site, machine):
    """Like absence.install, with the token in a file."""
    first = site.members[0]
    shutil.copytree(first.folder + "/units", machine.folder + "/units", dirs_exist_ok=True)
    Path(machine.folder, "default/regent").write_text(FAST + "ETCD_JOIN=@/var/lib/join\n", encoding="ascii")
    write_join_file(machine, first.token())
    site.switch_on(machine)


def add_spares(site, spares):
    first = site.members[0]
    first.regent("set", "standbys=0")
    for machine in spares:
        join_by_file(site, machine)
    site.wait(lambda: all(rows_of(first).get(one.name, {}).get("state") == "ready" for one in spares), "the spares")


def await_replacement(site, observer, lost):
    """Returns the seconds until three other machines vote."""
    begun = time.monotonic()
    site.switch_off(lost)
    site.wait(lambda: len(voters_of(observer) - {lost.name}) == 3 and status_of(observer).get("highly_available"), f"a voter in place of {lost.name}")
    return time.monotonic() - begun


def token_of_dead_issuer(options):
    """One spare is needed as a voter, and the other one restarts. Then another cluster accepts that one."""
    with unvisited(options, "token_of_dead_issuer", 6) as site:
        first, second, _, needed, drained, other = site.build(3)
        add_spares(site, [needed, drained])
        first.regent("drain", drained.name)
        for machine in needed, drained:
            write_join_file(machine, first.token())
        site.unplug(first)
        site.switch_off(drained)
        site.switch_on(drained)
        await_replacement(site, second, first)
        for machine in needed, drained:
            site.write(machine)
        other.regent("init")
        site.put(other, "cluster", "other")
        write_join_file(drained, other.token())
        site.switch_off(drained)
        site.switch_on(drained)
        await_in_sync(site, drained)
        require(drained.client().get("cluster")[0] == "other", "the spare has not joined the other cluster")
        return "the spares stayed in their cluster until another one accepted them"


def expired_token(options):
    """The data directory is emptied. Neither the join file nor `regent join` costs the node its member file."""
    with unvisited(options, "expired_token", 4) as site:
        first, *_, emptied = site.build(3)
        join_by_file(site, emptied)
        site.members = site.machines
        site.await_whole()
        expired = json.loads(first.regent("token", "--json", "--ttl=1s"))["join"]
        time.sleep(2)

        def empty():
            site.switch_off(emptied)
            shutil.rmtree(data_of(emptied))
            data_of(emptied).mkdir()

        write_join_file(emptied, expired)
        empty()
        site.switch_on(emptied)
        site.await_whole()
        empty()
        emptied.refused(expired, "expired")
        require((data_of(emptied) / MEMBER_FILES[1]).resolve().exists(), "regent join has deleted the member file")
        return site.result()


class ThinLink:
    """Limits the rate of everything that a machine receives."""

    def __init__(self, machine, rate):
        self.device = "to-" + machine.name
        subprocess.run(["tc", "qdisc", "add", "dev", self.device, "root", "tbf", "rate", rate, "burst", "16k", "latency", "100ms"], check=True)

    def received(self):
        return json.loads(subprocess.check_output(["tc", "-j", "-s", "qdisc", "show", "dev", self.device]))[0]["bytes"]


def fill(site, machine):
    values = random.Random(1)
    for number in range(DATA_BYTES // VALUE_BYTES):
        site.put(machine, f"large{number}", values.randbytes(VALUE_BYTES))


def interrupt_twice(site, machine, link, while_cut_off=lambda: None):
    """Cuts the link for longer than a sender waits for a request, and later the power."""
    site.wait(lambda: link.received() > DATA_BYTES * 0.3, "a third of the data")
    site.unplug(machine)
    time.sleep(12)
    while_cut_off()
    site.plug_in(machine)
    site.wait(lambda: link.received() > DATA_BYTES * 0.7, "two thirds of the data")
    site.switch_off(machine)
    site.switch_on(machine)


def await_data(site, machine, link):
    def has_arrived():
        require(link.received() < DATA_BYTES * OVERHEAD_MAX, f"the link has carried {link.received()} bytes for {DATA_BYTES} bytes of data")
        return rows_of(site.members[0]).get(machine.name) and id_of(machine)
    site.wait(has_arrived, f"the data of {machine.name}")
    site.wait(lambda: not copy_seen_by(site.members[0], machine), "the status to show no copy")
    site.write(machine)
    return f"{link.received() / 1e6:.1f} MB on the link for {DATA_BYTES / 1e6:.0f} MB of data"


def thin_copy(options):
    """A node with a damaged store copies one over 5 Mbit/s."""
    with unvisited(options, "thin_copy", 3, WAITING_PAGE) as site:
        first, second, damaged = site.build()
        fill(site, first)
        site.write(damaged)
        site.flush(damaged)
        former = id_of(damaged)
        site.switch_off(damaged)
        damage(damaged, TABLES, delete)
        link = ThinLink(damaged, "5mbit")
        site.switch_on(damaged)
        await_progress_of_start(site, damaged)
        for observer in first, second:
            require(await_progress(site, observer, damaged, DATA_BYTES)["repair"], "the copy is not shown as a repair")
        interrupt_twice(site, damaged, link)
        said = await_data(site, damaged, link)
        require(id_of(damaged) == former and not aside(damaged), "the node was replaced")
        return said


def restore_filled(site, machine):
    """The log of a restored cluster lacks the data, so a new node needs a snapshot."""
    fill(site, machine)
    etcdctl(machine, "snapshot", "save", "/var/lib/backup.db")
    site.switch_off(machine)
    shutil.rmtree(data_of(machine))
    url = f"https://{site.network.address(machine.name)}:2380"
    machine.regent("restore", "/var/lib/backup.db", "--data-dir=/var/lib/regent", f"--name={machine.name}",
                   f"--initial-advertise-peer-urls={url}", f"--initial-cluster={machine.name}={url}")
    site.switch_on(machine)
    site.write(machine)


def thin_snapshot(options):
    """A new node gets a snapshot over 5 Mbit/s."""
    with unvisited(options, "thin_snapshot", 2) as site:
        first, new = site.build(1)
        restore_filled(site, first)
        link = ThinLink(new, "5mbit")
        join_by_file(site, new)
        for observer in first, new:
            require(not await_progress(site, observer, new, DATA_BYTES)["repair"], "the snapshot is shown as a repair")
        require("copies the store of n1: " in (said := new.run("regent", "status", "--wait=settled", "--timeout=1ms")[1]).partition("timed out")[2], said)

        def check_words():
            own = new.run("regent", "status")[1]
            require("reconnect the voters" in own and not re.search("history|recover|Healing: off", own), f"the new node says: {own}")
            require(re.search("n2 .*standby +unreachable", said := first.run("regent", "status")[1]), f"the leader says: {said}")

        interrupt_twice(site, new, link, check_words)
        said = await_data(site, new, link)
        require("snapshot installed" in log_of(new), "the node has needed no snapshot")
        return said


def join_slowly(first, new):
    """Joins through a thin link, and returns the seconds that the command took."""
    ThinLink(new, "2500kbit")
    target, begun = first.token(), time.monotonic()
    new.join(target)
    seconds = time.monotonic() - begun
    require(seconds > 35, f"the join took only {seconds:.0f} s, so the link is too fast for this test")
    return seconds


def long_join(options):
    """`regent join` waits longer than its usual 30 seconds for a snapshot, which needs at least 38 on this link."""
    with unvisited(options, "long_join", 2) as site:
        first, new = site.build(1)
        restore_filled(site, first)
        seconds = join_slowly(first, new)
        require("snapshot installed" in log_of(new), "the node has needed no snapshot")
        return f"joined after {seconds:.0f} s"


def thin_join(options):
    """A new node gets the data from the log, over 5 Mbit/s."""
    with unvisited(options, "thin_join", 4) as site:
        first, *_, new = site.build(3)
        fill(site, first)
        link = ThinLink(new, "5mbit")
        join_by_file(site, new)
        said = await_data(site, new, link)
        require("snapshot" not in log_of(new), "the node has got a snapshot")
        return said


def unreachable_spare(options):
    """The best spare can connect to the members, but they cannot connect to it."""
    with unvisited(options, "unreachable_spare", 5) as site:
        first, _, third, *spares = site.build(3)
        add_spares(site, spares)
        closed, drained = spares
        first.regent("drain", drained.name)  # until the other one is chosen
        for machine in site.members:
            subprocess.run(["ip", "-n", machine.name, "rule", "add", "to", site.network.address(closed.name), "ipproto", "tcp", "dport", "2380",
                            "prohibit"], check=True)
        site.switch_off(third)
        site.wait(lambda: closed.name in {one["name"] for one in status_of(first).get("members", [])}, "the choice of the spare")
        first.regent("undrain", drained.name)
        took = await_replacement(site, first, third)
        require(closed.name not in voters_of(first), "the members have reached the spare")
        return f"highly available after {took:.0f} s"


def full_member_file_dir(options):
    with unvisited(options, "full_member_file_dir", 4) as site, contextlib.ExitStack() as mounted:
        first, _, third, spare = site.build(3)
        add_spares(site, [spare])
        site.switch_off(spare)
        content = (data_of(spare) / MEMBER_FILES[0]).read_bytes()
        second_copy = Path(spare.folder, "full/membership-2")
        with open(Path(spare.folder, "default/regent"), "a", encoding="ascii") as settings:
            settings.write(f"ETCD_MEMBER_FILE_DIR={second_copy.parent}\n")
        mounted.enter_context(tmpfs(second_copy.parent, "64k"))
        second_copy.write_bytes(content)
        with contextlib.suppress(OSError):
            (second_copy.parent / "filler").write_bytes(bytes(1 << 20))
        require(shutil.disk_usage(second_copy.parent).free == 0, "the directory is not full")
        site.switch_on(spare)
        site.write(spare)
        took = await_replacement(site, first, third)
        require(second_copy.read_bytes() == content, "the node could write the second copy")
        site.switch_off(spare)
        site.switch_on(spare)
        site.wait(lambda: spare.name in copies_of(first) and id_of(spare), "the new voter after a restart")
        return f"highly available after {took:.0f} s"


SCENARIOS = [failed_first_join, unknown_leader, token_of_dead_issuer, expired_token, thin_copy, thin_snapshot, long_join,
             thin_join, unreachable_spare, full_member_file_dir]
