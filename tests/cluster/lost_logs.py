"""Other programs truncate or delete the files of the log, or the sockets."""
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from damage import delete, empty
from heavy_clients import fresh_folder
from late_disks import await_keys, await_whole, healing_nodes, id_of, take_disk, wal_dir_of, write_keys
from regent_test.checks import require, until
from regent_test.clusters import Cluster
from regent_test.nodes import Node

SKIPPED_REVISIONS = 1_000_000_000


def segments(data):
    return [path for path in Path(data, "member/wal").iterdir() if path.suffix in (".seg", ".log")]


def lose_segments(data, change):
    for path in segments(data):
        change(path)


def cleanup_script(options):
    with healing_nodes(options, "cleanup_script") as (nodes, _):
        ids = [id_of(node) for node in nodes]
        for node in nodes:
            until(lambda node=node: any(path.suffix == ".seg" for path in segments(node.data)), "a segment that does not end in .log")
            node.kill()  # so the writes are only in the log
        for node in nodes:
            subprocess.run(["find", node.data, "-name", "*.log", "-exec", "truncate", "-s", "0", "{}", "+"], check=True)
            node.start()
        await_whole(nodes)
        require([id_of(node) for node in nodes] == ids, "a member has needed a repair")
    return "the script has done no harm"


def segments_lost_while_running(options):
    with healing_nodes(options, "segments_lost_while_running") as (nodes, _):
        ids = [id_of(node) for node in nodes]
        lose_segments(nodes[0].data, empty)
        lose_segments(nodes[1].data, delete)
        for path in Path(nodes[2].data, "member/wal").iterdir():
            path.unlink()
        revision = until(lambda: nodes[0].client().put("later", "value"), "a put")
        for node in nodes:
            node.await_log("the log is complete again")
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()
        await_whole(nodes)
        require(nodes[2].client().get("later")[:2] == ("value", revision), "a write is lost")
        require([id_of(node) for node in nodes] == ids, "a member has needed a repair")
    return "all members have replaced their segments"


def store_end(node):
    code, said = node.run("recover")
    found = re.search(r"ends at term (\d+), index (\d+)", said)
    require(code == 1 and found and "regent recover --yes" in said, f"regent recover on {node.name} exits with {code}: {said}")
    return tuple(map(int, found.groups()))


def recover_without_logs(options):
    """The operator follows the status. The node that stopped first has the oldest store."""
    with healing_nodes(options, "recover_without_logs") as (nodes, _):
        nodes[0].stop(signal.SIGTERM)
        revision = until(lambda: nodes[1].client().put("later", "value"), "a put")
        until(lambda: nodes[2].client().get("later"), "a read")
        for node in nodes[1:]:
            node.process.send_signal(signal.SIGTERM)
        for node, change in zip(nodes, (empty, empty, delete), strict=True):
            node.process.wait()
            lose_segments(node.data, change)
        for node in nodes:
            node.start()
        for node in nodes:
            until(lambda node=node: "regent recover on each machine" in node.run("status")[1], f"the advice of {node.name}")
        best = max(nodes, key=store_end)
        require(best is not nodes[0], "the oldest store looks best")
        require("missing" in best.regent("recover", "--yes"), "the command does not say what may be missing")
        await_whole(nodes)
        value, _, now = nodes[0].client().get("later")
        require(value == "value" and now >= revision + SKIPPED_REVISIONS, f"the last write is {value}, at revision {now}")
    return "one command has brought all nodes back"


def stop_without_logs(nodes):
    for node in nodes:
        node.stop(signal.SIGTERM)
    for node in nodes:
        lose_segments(node.data, empty)


def request_recovery(node, wal_dir="", is_suspended=False):
    """For a node that is stopped. Returns the exit code and the text of the command. If it is suspended, it misses the whole start."""
    with subprocess.Popen([node.program, "recover", "--yes", f"--data-dir={node.data}"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, env=os.environ | {"ETCD_WAL_DIR": wal_dir}) as recover:
        until(Path(node.data, "member/recover").exists, "the request")
        if is_suspended:
            recover.send_signal(signal.SIGSTOP)
        try:
            node.start()
            if is_suspended:
                await_keys(node)
        finally:
            recover.send_signal(signal.SIGCONT)
        said = recover.communicate(timeout=120)[0]
    return recover.returncode, said


def second_recovery(options):
    """The operator runs the command on one machine after the other."""
    with healing_nodes(options, "second_recovery") as (nodes, _):
        stop_without_logs(nodes)
        code, said = request_recovery(nodes[2])
        require(code == 0, f"the first recovery exits with {code}: {said}")
        code, said = request_recovery(nodes[1])
        require(code == 1 and "already continues on n3" in said, f"the second recovery exits with {code}: {said}")
        code, said = request_recovery(nodes[0], is_suspended=True)
        require(code == 1 and "was not carried out" in said, f"after a repair, the declined recovery exits with {code}: {said}")
        await_whole(nodes)
    with Cluster(options.binary, fresh_folder(options, "second_recovery_with_flags"), size=2) as cluster:  # here, a server that declines exits
        member = cluster.members[0]
        data = member.data
        write_keys(member)
        member.stop(signal.SIGTERM)
        lose_segments(data, empty)
        with subprocess.Popen([options.binary, "recover", "--yes", f"--data-dir={data}"], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              text=True) as recover:
            until(Path(data, "member/recover").exists, "the request")
            recover.send_signal(signal.SIGSTOP)  # or it might get the reason just before the exit
            try:
                member.start()
                require(member.process.wait(60) == 1 and "is not carried out" in member.logged(), "the server does not decline")
            finally:
                recover.send_signal(signal.SIGCONT)
            said = recover.communicate(timeout=120)[1]
        require(recover.returncode == 1 and "declined" in said and "log" in said, f"after the exit, the command exits with {recover.returncode}: {said}")
    return "there is one cluster"


def store_newer_than_a_log(options):
    """The only node that still has a log has missed the last writes."""
    with healing_nodes(options, "store_newer_than_a_log", count=2) as (nodes, _):
        voter, standby = nodes
        await_keys(standby)
        standby.stop(signal.SIGTERM)
        until(lambda: voter.client().put("later", "value"), "a put")
        stop_without_logs([voter])
        standby.start()
        voter.start()
        until(lambda: "Their data may be newer" in standby.run("recover")[1], "the warning of the standby")
        voter.regent("recover", "--yes")
        until(lambda: standby.client(timeout=2).get("later"), "the last write on the standby")
    return "the newest data has survived"


def log_from_before_a_recovery(options):
    """The operator gives up the disk of --wal-dir, which returns later. Its log is longer than the new one, but has other entries."""
    with healing_nodes(options, "log_from_before_a_recovery", count=1, has_separate_logs=True) as ([node], stack):
        node.stop(signal.SIGTERM)
        node.start()
        for number in range(100):
            until(lambda number=number: node.client().put(f"given-up/{number}", "value"), "a put")
        node.kill()
        disk = take_disk(wal_dir_of(node))
        code, said = request_recovery(node, wal_dir_of(node))
        require(code == 0, f"the first recovery exits with {code}: {said}")
        revision = until(lambda: node.client().put("later", "value"), "a put")
        keys = node.client().keys("given-up/")
        node.stop(signal.SIGTERM)
        stack.enter_context(disk())
        node.start()
        until(lambda: not node.running() or node.client(timeout=2).status(), "the end of the start")
        require(not node.running() and "the log is older than the store's last recovery" in node.logged(), "the start accepts the old log")
        code, said = request_recovery(node, wal_dir_of(node))
        require(code == 0, f"the second recovery exits with {code}: {said}")
        await_keys(node)
        require(node.client().get("later")[:2] == ("value", revision), "the write after the first recovery is lost")
        require(node.client().keys("given-up/") == keys, "entries of the old log were applied to the recovered store")
    return "the store has survived the old log"


def follower_needs_a_lost_segment(options):
    """After a restart, the leader has the entries only on its disk. It reads them before its first look for lost segments."""
    with healing_nodes(options, "follower_needs_a_lost_segment", count=2) as (nodes, _):
        leader, standby = nodes
        ids = [id_of(node) for node in nodes]
        standby.stop(signal.SIGTERM)
        missed = {f"missed/{number}" for number in range(20)}
        for key in missed:
            until(lambda key=key: leader.client().put(key, "value"), "a put")
        leader.stop(signal.SIGTERM)
        standby.start()
        until(lambda: standby.client(timeout=2).keys("kept/", True), "the start of the standby")
        standby.process.send_signal(signal.SIGSTOP)
        leader.start()
        until(lambda: leader.client().put("later", "value"), "a put", pause=0.01)
        lose_segments(leader.data, empty)
        standby.process.send_signal(signal.SIGCONT)
        until(lambda: not leader.running() or standby.client(timeout=2).keys("missed/", True) == missed, "the missed writes on the standby")
        leader.require_running()
        leader.await_log("the log is complete again")
        require("restarting: " not in leader.logged() and [id_of(node) for node in nodes] == ids, "a member has needed a repair")
    return "the standby has got a copy of the store instead"


def log_lost_before_a_stop(options):
    """The writes are only in the memory of the process, which must save them before it ends."""
    with healing_nodes(options, "log_lost_before_a_stop", count=1) as ([node], _):
        lose_segments(node.data, empty)
        node.stop(signal.SIGTERM)
        node.start()
        await_keys(node)
        until(lambda: node.client().put("later", "value"), "a put")
        shutil.rmtree(f"{node.data}/member/wal")
        until(lambda: not node.running(), "the exit")
        code, said = request_recovery(node)
        require(code == 0, f"regent recover exits with {code}: {said}")
        require(node.client().keys("later") == {"later"}, "the last write is lost")
    return "no write is lost"


def single_node_without_log(options):
    """Each way continues with a copy of the same data directory."""
    with Cluster(options.binary, fresh_folder(options, "single_node_without_log"), size=1) as cluster:
        [member] = cluster.members
        data, saved = member.data, f"{member.data}-saved"

        def regent(*words):
            return subprocess.run([options.binary, *words], capture_output=True, text=True, check=False, timeout=120)

        def check_and_reset():
            await_keys(member)
            require(member.client().put("new", "value") > SKIPPED_REVISIONS, "revisions may be used again")
            member.kill()
            member.start()
            await_keys(member)
            member.kill()
            shutil.rmtree(data)
            shutil.copytree(saved, data)

        write_keys(member)
        member.stop(signal.SIGTERM)
        require("Start Regent with it" in regent("restore", data, f"--data-dir={saved}").stderr, "a restore drops a sound log")
        lose_segments(data, empty)
        shutil.copytree(data, saved)
        member.start()
        require(member.process.wait(60) == 1 and "regent recover" in member.logged(), "the start does not fail with advice")

        member.start("--force-new-cluster")
        check_and_reset()

        shutil.rmtree(data / "member/wal")
        member.start("--force-new-cluster")
        require(member.process.wait(60) == 1, "the flag gives up a log that may be in another --wal-dir")
        with subprocess.Popen([options.binary, "recover", "--yes", f"--data-dir={data}"], stdout=subprocess.DEVNULL) as recover:
            until(Path(data, "member/recover").exists, "the request")
            member.start()
        require(recover.returncode == 0, f"regent recover exits with {recover.returncode}")
        check_and_reset()

        shutil.rmtree(data)
        os.remove(saved + "/member/identity")
        require("regent restore" in regent("recover", f"--data-dir={saved}").stdout, "there is no advice for a lost identity")
        done = regent("restore", saved, f"--data-dir={data}", f"--name={member.name}", f"--initial-cluster={cluster.initial()}",
                      f"--initial-advertise-peer-urls={member.peer_url}", f"--bump-revision={SKIPPED_REVISIONS}", "--mark-compacted")
        require(done.returncode == 0 and "writes are missing" in done.stderr, f"regent restore exits with {done.returncode}: {done.stderr}")
        member.start()
        check_and_reset()
    return "--force-new-cluster, recover and restore have each continued with the store"


def deleted_sockets(options):
    with Node(options.binary, fresh_folder(options, "deleted_sockets"), "n1") as node:
        socket = Path(node.data, "client/client.sock")
        node.start(f"--listen-client-urls={node.client_url},unix://{socket}")
        for path in socket, Path(node.data, "control.sock"):
            node.settle()
            path.unlink()
            until(path.exists, f"a new {path.name}")
        node.settle()
        require(node.logged().count("restarting: ") == 2, "the node has not restarted once for each socket")
    return "both sockets are back"


SCENARIOS = [cleanup_script, segments_lost_while_running, recover_without_logs, second_recovery, store_newer_than_a_log,
             log_from_before_a_recovery, follower_needs_a_lost_segment, log_lost_before_a_stop, single_node_without_log, deleted_sockets]
