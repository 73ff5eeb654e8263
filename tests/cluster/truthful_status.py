"""The status tells the truth about the members, and a node that cannot serve explains why."""
import concurrent.futures
import os
import shutil

from damage import LOG, damage, zero
from unvisited import data_of, id_of, require, row_of, status_of, unvisited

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


SCENARIOS = [facts_of_members, explained_wait, voters_apart, simultaneous_removals]
