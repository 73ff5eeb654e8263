"""Each kind of bucket keeps an archive that can be restored."""
import os

from regent_test import ROOT
from regent_test.checks import execute, require, succeeded, until
from regent_test.clients import text
from regent_test.clusters import Cluster
from regent_test.nodes import COMPARED
from regent_test.object_stores import MinIO, ObjectStore, SeaweedFS
from stage import names_in, require_equal


def fill(stage, node, store):
    """Archives a base and a log of several parts each, and two small logs. Returns the state after each of them."""
    for number in range(5):
        node.put(f"k/large{number}", stage.random.randbytes(900_000))
    node.put(b"k/\x00\xff\n", b"")
    stage.begin(node, store)
    states = [node.state(), node.archived(node.change("first"))]
    node.call("kv/txn", success=[{"request_put": {"key": text(f"k/large{number}"), "value": text(bytes(900_000))}} for number in range(3, 7)])
    states.append(node.archived(node.state()))
    node.call("kv/deleterange", key=text("k/large1"), range_end=text("k/large4"))
    return [*states, node.archived(node.state())]


def check_contract(store):
    variables = {"REGENT_TEST_" + name[2:].upper(): value for name, value in (flag.split("=", 1) for flag in store.flags("contract"))}
    said = succeeded(execute(f"{ROOT}/build/release/tests/server/base/bucket_contract_tests", "--gtest_filter=Given*", env=os.environ | variables))
    require("OK ]" in said and "SKIPPED" not in said, f"the contract was not tested: {said}")


def round_trip(stage, store):
    node, = stage.cluster(1)
    states = fill(stage, node, store)
    seen = node.archive(lambda seen: seen["verified_time"], "a verification")
    require(not (seen["error"] or seen["warning"] or seen["incident"]), f"the archive is not in order: {seen}")
    node.stop()
    require(seen["timeline"] in succeeded(stage.run("archive", "list", stage.site)), "the list lacks the timeline")
    succeeded(stage.verify())
    stage.expect_each(states[:-1])
    stage.expect(states[-1])
    if isinstance(store, ObjectStore):
        check_contract(store)
    return f"{len(states)} states from {len(names_in(store, 'base') + names_in(store, 'log'))} objects"


def directory(stage):
    return round_trip(stage, stage.directory())


def minio(stage):
    return round_trip(stage, stage.store(MinIO))


def minio_over_tls(stage):
    return round_trip(stage, stage.store(MinIO, tls=True))


def seaweedfs(stage):
    return round_trip(stage, stage.store(SeaweedFS))


def seaweedfs_over_tls(stage):
    return round_trip(stage, stage.store(SeaweedFS, tls=True))


def three_members(stage):
    """Each member of a new cluster restores the same revision, while the archive grows. All get the same data."""
    node, = stage.cluster(1)
    state = fill(stage, node, stage.directory())[-1]
    cluster = Cluster(stage.program, stage.folder / "new")
    for member in cluster.members:
        succeeded(stage.run("restore", stage.site, f"--revision={state.revision}", f"--name={member.name}", f"--data-dir={member.data}",
                            f"--initial-cluster={cluster.initial()}", f"--initial-advertise-peer-urls={member.peer_url}"))
        node.archived(node.change(member.name))
    with cluster:
        answers = [until(lambda member=member: member.client().post("/v3/kv/range", COMPARED), "a range") for member in cluster.members]
    for answer in answers:
        require_equal(answer["kvs"], state.kvs, "the range of a member")
    revisions = {answer["header"]["revision"] for answer in answers}
    require(len(revisions) == 1, f"the members have the revisions {revisions}")
    return f"all have revision {revisions.pop()}"


SCENARIOS = [seaweedfs, seaweedfs_over_tls, minio, minio_over_tls, directory, three_members]
