"""The cluster's name, its reports to the fleet, and `regent fleet`."""
import gzip
import json
import signal
import threading
import time
from typing import Any

from mock_bucket import MockBucket, Refusal
from regent_test.checks import refused, require, succeeded, until
from regent_test.clusters import leader_of
from regent_test.nodes import Node
from regent_test.object_stores import MinIO
from site_reports import PLACE, PREFIX, access, plant, report, run_fleet, sites
from stage import Stage

NAME = "shop-17"


def await_site(stage: Stage, store: Any, health: str, *flags: str) -> dict[str, Any]:
    return until(lambda: (site := sites(stage.program, store, *flags)[NAME])["health"] == health and site, f"a site that is {health}", pause=1)


def diagnostic_report(stage: Stage, node: Node) -> str:
    path = stage.folder / f"{node.name}.tar.gz"
    node.regent("report", str(path))
    return gzip.decompress(path.read_bytes()).decode(errors="replace")


def fleet_follows_a_site(stage: Stage) -> None:
    store, nodes = stage.store(MinIO, tls=True), stage.cluster(3)
    first = nodes[0]
    first.put("private-key", "private-value")
    refused(first.run("set", f"fleet={PLACE}"), "regent set name=")
    first.regent("set", f"name={NAME}")
    refused(first.run("set", f"fleet={PLACE}"), "no archive", "Nothing was changed")
    stage.begin(first, store)
    require(run_fleet(stage.program, store)[0] == 3, "a place without sites looks good")
    next(node for node in nodes if node is not leader_of(nodes)).regent("set", f"fleet={PLACE}")
    trial = store.objects(PREFIX).keys()
    site = await_site(stage, store, "healthy")
    require(site["responding"] == site["nodes"] == 3 and site["versions"] and site["backup_age_seconds"] < 120, f"the site is {site}")
    until(lambda: len(names := store.objects(PREFIX).keys()) == 1 and names != trial, "only the leader's report", pause=1)

    lost = leader_of(nodes)
    lost.stop()
    others = [node for node in nodes if node is not lost]
    site = await_site(stage, store, "degraded")
    require(site["responding"] == 2 and f"{lost.name}: unreachable" in site["warnings"][0], f"the site is {site}")
    leader_of(others).stop()
    site = await_site(stage, store, "no_quorum")
    require(site["responding"] == 1, f"the site is {site}")
    written = b"".join(map(store.get, store.objects(PREFIX)))
    require(not any(secret.encode() in written for secret in ("private", store.access_key, store.secret_key)), f"the reports are {written!r}")

    for node in nodes:
        node.stop()
    site = await_site(stage, store, "silent", "--silent-after=5s")
    require(site["reported_health"] == "no_quorum" and site["silent_seconds"] > 5, f"the site is {site}")
    for node in nodes:
        node.start()
    await_site(stage, store, "healthy")


def name_survives_a_restore(stage: Stage) -> None:
    bucket = stage.enter_context(MockBucket(stage.folder))
    node, = stage.cluster(1)
    require("name=" not in node.regent("get") and "cluster_name" not in node.status() and "regent_cluster_info" not in node.page("/metrics"),
            "a cluster without a name shows one")
    require(node.run("set", "name=<b>")[0] == 3, "a name may be markup")
    stage.begin(node, bucket)
    node.regent("set", f"name={NAME}")
    node.regent("set", f"fleet={PLACE}")
    require(node.regent("get", "name") == f"{NAME}\n" and f"name={NAME}\nfleet={PLACE}\n" in node.regent("get"), "regent get lacks the name")
    require(node.status()["cluster_name"] == NAME and f"Cluster name: {NAME}" in node.run("status")[1], "the status lacks the name")
    require(f"<title>{NAME}: " in node.page("/") and f'regent_cluster_info{{name="{NAME}"}} 1' in node.page("/metrics"), "a page lacks the name")
    require(f"Cluster name: {NAME}" in diagnostic_report(stage, node), "the report lacks the name")
    node.archive(lambda seen: seen["age_seconds"] == 0, "the settings in the archive")  # although no key has changed
    node.stop()
    succeeded(stage.verify())
    bucket.modified |= {name: bucket.modified[name] - 3600 for name in bucket.objects(PREFIX)}  # the site was lost an hour ago
    before = dict(bucket.modified)
    with stage.restored() as restored:
        restored.state()
        require(f"name={NAME}\nfleet={PLACE}\n" in restored.regent("get"), "the restore has lost the settings")
        require("no archive" in restored.status()["fleet"]["error"] and bucket.modified == before, "a rehearsal reports as the real site")
        restored.regent("archive", "start", stage.site)
        until(lambda: any(bucket.modified[name] != before.get(name) for name in bucket.objects(PREFIX)), "a report of the restored site")
        until(lambda: await_site(stage, bucket, "not_ha") and len(bucket.objects(PREFIX)) == 1, "the end of the former cluster's reports")


def fleet_with_own_credentials(stage: Stage) -> None:
    """The bucket refuses and hangs, which must not disturb the cluster."""
    bucket, released = stage.enter_context(MockBucket(stage.folder)), threading.Event()
    stage.callback(released.set)
    *members, spare = stage.cluster(4)

    def deny(_: object) -> None:
        raise Refusal(403, "AccessDenied", "Access Denied")

    spare.regent("set", "name=former")
    bucket.before = deny
    refused(spare.run("set", f"fleet={PLACE}", *access(bucket)), "s3:PutObject", "Nothing was changed")
    require("fleet" not in members[0].status(), "a failed command has changed the setting")
    bucket.before = lambda _: None
    leader = leader_of(members)
    leader.regent("set", f"fleet={PLACE}", *access(bucket))
    spare.regent("set", f"name={NAME}")
    until(lambda: list(sites(stage.program, bucket)) == [NAME], "the new name alone", pause=1)
    leader.regent("set", f"fleet={PLACE}")  # as regent get prints it

    bucket.before = deny
    spare.stop()
    until(lambda: any("The reports to the fleet fail" in text for text in leader.status()["warnings"]), "the warning", pause=1)
    shown = diagnostic_report(stage, leader) + leader.regent("get") + leader.page("/") + json.dumps(leader.status())

    asked = threading.Event()
    bucket.before = lambda _: (asked.set(), released.wait())
    leader.stop()
    others = [node for node in members if node is not leader]
    until(asked.is_set, "a report of the next leader")
    others[0].put("while the bucket", "hangs")
    successor = leader_of(others)
    successor.stop(signal.SIGTERM, patience=60)  # the attempts of one report would take longer
    require('"msg":"stopped"' in successor.logged(), "a hanging report prevents an orderly stop")
    inspected = "".join(succeeded(stage.run("inspect", part, successor.data)) for part in ("log", "store"))
    require(inspected.count('"secret/fleet","value":"(hidden)"') >= 2, "regent inspect lacks the setting")
    logs = "".join(path.read_text() for path in stage.folder.glob("n*.log"))
    require("mock-secret" not in shown + inspected + logs and "mock-id" not in shown + inspected + logs, "the credentials are shown")


def fleet_with_bad_objects(stage: Stage) -> None:
    bucket = stage.enter_context(MockBucket(stage.folder))
    text = '\x1b[2J\r"\\</small><script>\u202e'
    plant(bucket, "good", report())
    plant(bucket, "forged", report("healthy", f"warning {text}", f"version {text[:12]}"))
    plant(bucket, "huge", bytes(50 << 20))
    plant(bucket, "cut", report()[:-4])
    plant(bucket, "future", report(), age=-time.time())
    plant(bucket, "old", report(), age=3600)
    plant(bucket, 'a"b<i>', report())
    methods = set()
    bucket.before = lambda request: methods.add(request.command)
    found = [(name, site["health"]) for name, site in sites(stage.program, bucket).items()]
    require(found == [("old", "silent"), *((name, "unknown") for name in ('a"b<i>', "cut", "future", "huge")), ("forged", "warning"),
                      ("good", "healthy")], f"the sites are {found}")
    for flags in (), ("--json",), ("--html",), ("--prometheus",):
        code, said = run_fleet(stage.program, bucket, *flags)
        require(code == 1 and not set(said) & set("\x1b\r\u202e"), f"with {flags}, the command exits with {code}: {said!r}")
    require('regent_fleet_needs_attention{site="a\\"b<i>"} 1\n' in said, f"the metrics are {said}")
    require(methods == {"GET"}, f"the command uses {methods}")


SCENARIOS = [fleet_follows_a_site, name_survives_a_restore, fleet_with_own_credentials, fleet_with_bad_objects]
