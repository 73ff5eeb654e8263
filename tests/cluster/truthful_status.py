"""The status tells the truth about the members, and a node that cannot serve explains why."""
import concurrent.futures
import contextlib
import os
import shutil
import signal
import time
from pathlib import Path

from damage import LOG, damage, zero
from disks import fill
from regent_test.checks import require
from regent_test.clients import text
from regent_test.mounts import mounted
from unvisited import alarms_of, data_of, id_of, log_of, row_of, status_of, unvisited

LATE_NOTICE = "ETCD_ELECTION_TIMEOUT=2000\nETCD_HEARTBEAT_INTERVAL=100\n"  # a failed machine counts as able for 6 s

FETCH = """
import http.client, sys
connection = http.client.HTTPConnection("127.0.0.1", 2381, timeout=10)
connection.request("GET", sys.argv[1])
response = connection.getresponse()
print(response.status, response.read().decode())
"""


def fetch(machine, path):
    """Returns the HTTP status and the text of a page of the machine's status port, as one string."""
    return machine.run("python3", "-c", FETCH, path)[1]


def facts_of_members(options):
    """Every member shows the version, the size of the data and the free space of every other one."""
    with unvisited(options, "facts_of_members", 3) as site:
        first, *_ = site.build()
        site.put(first, "large", os.urandom(1_000_000))
        for machine in site.members:
            site.flush(machine)
        site.wait(lambda: all(row["data_bytes"] >= 1_000_000 for one in site.members for row in status_of(one)["members"]), "the sizes")
        version, disk = first.regent("--version"), shutil.disk_usage(data_of(first))
        for row in (row for one in site.members for row in status_of(one)["members"]):
            require(row["version"] and row["version"] in version, f"the program says {version}, and the status {row}")
            require(row["data_bytes"] < 10_000_000 and disk.free / 2 < row["free_bytes"] <= disk.total, f"the sizes are wrong: {row}")
            require(row["repairs"] == 0 and not row["problem"], f"a sound member has a problem: {row}")
        return site.result()


def explained_wait(options):
    """Two of three voters wait for a repair that needs a quorum. They are alive, and the third one shows their reason."""
    with unvisited(options, "explained_wait", 3) as site:
        first, *damaged = site.build()
        ids = list(map(id_of, damaged))
        site.switch_off(*damaged)
        for machine in damaged:
            damage(machine, LOG, zero)
        site.switch_on(*damaged)
        site.wait(lambda: all(row_of(status_of(first), one)["problem"] for one in ids), "the reasons in the status of n1")
        problem = row_of(status_of(first), ids[0])["problem"]
        require(problem in first.run("regent", "status", "n2")[1], f"regent status n2 does not say: {problem}")
        for path in ("/", "/status"):
            site.wait(lambda path=path: (said := fetch(damaged[0], path)).startswith("503 ") and "needs a quorum" in said, f"the reason on {path}")
        site.wait(lambda: fetch(damaged[0], "/livez").startswith("200 "), "/livez")
        return f"n1 says: {problem}"


def voters_apart(options):
    """Two voters reach the leader but not each other, so the loss of the leader would stop the cluster."""
    with unvisited(options, "voters_apart", 3) as site:
        site.build()
        leader, (one, other), _ = site.roles()
        site.network.separate(one.name, other.name)
        site.wait(lambda: all(machine.run("regent", "status")[0] == 1 for machine in site.members), "the end of high availability")
        site.hold(3, lambda: not any(status_of(machine)["highly_available"] for machine in site.members), "a node reports high availability")
        site.write(leader)
        site.network.heal()
        site.await_whole()
        return site.result()


def simultaneous_removals(options):
    """Of four nodes, either one may go, but not both."""
    with unvisited(options, "simultaneous_removals", 4) as site, concurrent.futures.ThreadPoolExecutor() as pool:
        site.build()
        site.wait(lambda: all(row["state"] == "ready" for one in site.members for row in status_of(one)["members"]), "a ready standby")
        leader, voters, standbys = site.roles()
        victims = [voters[0], standbys[0]]
        results = list(pool.map(lambda asked, victim: asked.run("regent", "remove", victim.name), [leader, voters[1]], victims))
        require(any(code == 1 and "--yes" in said for code, said in results), f"no command asks for --yes: {results}")
        for victim, (code, _) in zip(victims, results, strict=True):
            if code == 0:
                site.switch_off(victim)
                site.members.remove(victim)
        site.await_whole()
        return f"{len(site.members)} members remain; {site.result()}"


@contextlib.contextmanager
def without_power(site, machine):
    """Its connections fall silent, and do not close."""
    site.unplug(machine)
    site.switch_off(machine)
    yield
    site.switch_on(machine)


def commands_after_a_power_loss(options):
    """Each command follows the failure of a voter at once, and would give up a second one."""
    with unvisited(options, "commands_after_a_power_loss", 3, LATE_NOTICE) as site:
        site.build()
        allowed = []
        for command in ("status", "--wait=stoppable", "--timeout=1s"), ("drain",), ("remove", "NODE", "--yes"):
            leader, (failed, other), _ = site.roles()
            with without_power(site, failed):
                code, said = other.run("regent", *(other.name if word == "NODE" else word for word in command))
                if code != 1 or (command[0] != "status" and "would have no quorum" not in said):
                    allowed.append(f"{command[0]} exits with {code}: {said}")
            require(not allowed or command[0] != "remove", "\n".join(allowed))
            site.await_whole()
        leader.regent("status", "--wait=stoppable", "--timeout=30s")
        return site.result()


def member_remove_after_a_power_loss(options):
    """As with etcdctl."""
    with unvisited(options, "member_remove_after_a_power_loss", 3, LATE_NOTICE) as site:
        site.build()
        leader, (failed, other), _ = site.roles()
        removal = {"ID": int(id_of(other), 16)}
        time.sleep(5)  # until then, the connections are too young for any removal
        with without_power(site, failed), contextlib.closing(leader.client(timeout=60)) as client:
            require(client.post("/v3/cluster/member/remove", removal) is None and "unhealthy" in client.error, f"the removal ends with: {client.error}")
            site.write(other)
        site.await_whole()
        return site.result()


def sigterm_after_a_power_loss(options):
    """The second voter serves until the first one has returned."""
    with unvisited(options, "sigterm_after_a_power_loss", 3, LATE_NOTICE) as site:
        site.build()
        for roles in (1, 2), (0, 1), (1, 0):
            leader, followers, _ = site.roles()
            failed, stopped = ([leader, *followers][role] for role in roles)
            with without_power(site, failed):
                os.kill(stopped.pid(), signal.SIGTERM)
                del site.starts[stopped]
                site.hold(8, stopped.runs, f"{stopped.name} stops although {failed.name} has no power")
                site.write(stopped)
            site.wait(lambda stopped=stopped: not stopped.runs(), "the stop")
            site.switch_on(stopped)
            site.await_whole()
        return site.result()


def use_all_inodes(folder):
    with contextlib.suppress(OSError):
        while True:
            Path(folder, os.urandom(8).hex()).touch()


def exhaust_disk(options, scenario, exhaust, cause):
    """The node runs at first, and then starts on that disk."""
    with unvisited(options, scenario, 1) as site, mounted(site.machines[0].folder + "/lib", "-t", "tmpfs", "-o", "size=600m,nr_inodes=500", "tmpfs") as disk:
        node, = site.build()
        ballast = Path(disk, "ballast")
        ballast.mkdir()

        def require_cause():
            code, said = node.run("regent", "status")
            require(code == 1 and cause in said.splitlines()[0] and "quorum" not in said, f"the status exits with {code}:\n{said}")
            return said.splitlines()[0]

        def is_refused():
            exhaust(ballast)
            with contextlib.closing(node.client()) as client:
                return client.put("large", os.urandom(500_000)) is None and "space exceeded" in client.error

        site.wait(is_refused, "a refused write")
        site.wait(lambda: alarms_of(node) and status_of(node)["members"][0]["state"] == "disk_full", "the alarm")
        headline = require_cause()
        site.call(node, "kv/deleterange", key=text("large"))
        for _ in range(3):  # the reserve for a start runs out
            site.switch_off(node)
            exhaust(ballast)
            known = len(log_of(node))
            if node.start()[0] == 0:
                site.wait(lambda: status_of(node).get("leader") and status_of(node)["members"][0]["state"] == "disk_full", "the full disk")
                require_cause()
            else:
                last = log_of(node)[known:].strip().splitlines()[-1]
                require(cause.removeprefix("the disk of n1 ") in last, f"the start fails with: {last}")
        shutil.rmtree(ballast)
        site.switch_on(node)
        site.await_whole()
        return headline


def full_disk_of_a_single_node(options):
    return exhaust_disk(options, "full_disk_of_a_single_node", lambda folder: fill(folder / "bytes"), "the disk of n1 is full")


def no_inodes_on_a_single_node(options):
    return exhaust_disk(options, "no_inodes_on_a_single_node", use_all_inodes, "the disk of n1 has no free inodes")


def backups_without_a_quorum(options):
    """They are listed. While their directory is missing, they are unknown."""
    with unvisited(options, "backups_without_a_quorum", 3, "ETCD_BACKUP_DIR=/var/lib/backups\n") as site:
        for machine in site.machines:
            Path(machine.folder, "lib/backups").mkdir()
        first, *others = site.build()
        path = first.regent("backup").splitlines()[-1]
        directory = Path(first.folder, "lib/backups")

        def listed():
            return first.run("regent", "backup", "--list")

        site.switch_off(first, *others)
        site.switch_on(first)
        site.wait(lambda: path in listed()[1], "the backup in the list")
        require(status_of(first)["backup"]["at"] and not status_of(first)["quorum"], f"the status is {status_of(first)}")
        site.switch_off(first)
        directory.rename(directory.with_name("elsewhere"))
        site.switch_on(first)
        site.wait(lambda: (said := listed())[0] == 1 and "mount its disk" in said[1], "a list that fails")
        said = first.run("regent", "status")[1]
        require("Last backup: unknown" in said, said)
        directory.with_name("elsewhere").rename(directory)
        site.wait(lambda: path in listed()[1], "the backup on the disk that has returned")
        return said.splitlines()[-1]


SCENARIOS = [facts_of_members, explained_wait, voters_apart, simultaneous_removals, commands_after_a_power_loss, member_remove_after_a_power_loss,
             sigterm_after_a_power_loss, full_disk_of_a_single_node, no_inodes_on_a_single_node, backups_without_a_quorum]
