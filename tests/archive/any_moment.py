"""Any revision and any second can be restored, although leaders were killed and the history was compacted."""
import contextlib
import functools
import random
import threading
import time

from canaries import must_fail
from regent_test import threads
from regent_test.checks import require, until
from regent_test.clients import text
from regent_test.clusters import leader_of
from regent_test.nodes import COMPARED, State
from regent_test.object_stores import MinIO
from stage import names_in

KEYS, KILLS, RESTORES = 40, 5, 100


class Recording:
    """Writes through all nodes, and keeps the compared range of every revision."""

    def __init__(self, nodes, chance):
        self.nodes, self.chance, self.stopping = nodes, chance, threading.Event()
        self.lease = nodes[0].call("lease/grant", TTL=3600)["ID"]
        self.first = nodes[0].state().revision
        self.ranges, self.sent_at, self.answered_at = {}, {}, {}  # by revision

    def writing(self):
        writers = [functools.partial(self.write, node, random.Random(self.chance.random())) for node in self.nodes]
        return threads.beside(writers, self.stopping)

    def write(self, node, chance):
        with contextlib.closing(node.client()) as client:
            while not self.stopping.wait(0.03):
                changes = [self.change(f"k/{number:02}", chance) for number in chance.sample(range(KEYS), chance.randrange(4))]
                changes.append({"request_put": {"key": text("k/last"), "value": text(node.name)}})
                sent_at = time.time()
                if answer := client.post("/v3/kv/txn", {"success": [*changes, {"request_range": COMPARED}]}):
                    revision = int(answer["header"]["revision"])
                    self.ranges[revision] = answer["responses"][-1]["response_range"]["kvs"]
                    self.sent_at[revision], self.answered_at[revision] = sent_at, time.time()

    def change(self, key, chance):
        if chance.random() < 0.3:
            return {"request_delete_range": {"key": text(key), "range_end": text(key + "z")}}
        return {"request_put": {"key": text(key + chance.choice("ab")), "value": text(chance.randbytes(chance.randrange(60))),
                                "lease": chance.choice([0, 0, self.lease])}}

    def await_writes(self, count):
        goal = len(self.sent_at) + count
        until(lambda: len(self.sent_at) >= goal, "more writes")

    def compact(self, node):
        """First reads the revisions that no writer was told about."""
        last = node.state().revision
        for revision in range(self.first, last + 1):
            if revision not in self.ranges:
                self.ranges[revision] = node.call("kv/range", revision=revision, **COMPARED).get("kvs", [])
        with contextlib.closing(node.client()) as client:
            until(lambda: client.post("/v3/kv/compaction", {"revision": last, "physical": True}) or "compacted" in client.error, "a compaction")


def check_second(stage, recording, marks, second, asked=None):
    """The state has nothing that was sent after the second began, and at least what a mark had by then. Returns its revision."""
    with stage.restored(f"--time={time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(asked or second))}") as node:
        found = node.state().kvs
    first = max(mark.revision for mark in marks if mark.time <= second)
    end = min((revision for revision, at in recording.sent_at.items() if at > second), default=max(recording.ranges) + 1)
    equal = [revision for revision in range(first, end) if recording.ranges[revision] == found]
    require(equal, f"the restore of second {second} equals no revision from {first} to {end - 1}")
    return equal[-1]


def any_moment(stage):
    store, nodes = stage.store(MinIO), stage.cluster(3)
    nodes[0].regent("set", "archive-interval=3s")
    stage.begin(nodes[0], store)
    recording = Recording(nodes, stage.random)
    with recording.writing():
        for kill in range(KILLS):
            recording.await_writes(stage.random.randrange(200, 400))
            leader = leader_of(nodes)
            if kill == KILLS - 2:
                leader.outgrow_base()
            recording.compact(leader)
            recording.await_writes(stage.random.choice([0, 0, 100]))
            leader.stop()
            recording.await_writes(50)
            leader.start()
            leader.settle()
        nodes[0].archive(lambda seen: seen["verified_mark"] > 1, "the verification of a second base")
        recording.await_writes(200)
    nodes[0].archived(nodes[0].change("end"))
    recording.compact(nodes[0])
    seen = nodes[0].archive()
    require(not seen["holes"] and not seen["incident"], f"the archive is not whole: {seen}")
    for node in nodes:
        node.stop()

    marks = names_in(store, "base") + names_in(store, "log")
    seconds = range(marks[0].time, marks[-1].time + 1)
    chosen = {second: check_second(stage, recording, marks, second) for second in stage.random.sample(seconds, min(len(seconds), RESTORES // 3))}
    require(set(chosen.values()) - {mark.revision for mark in marks}, "every second is restored as a mark")
    revisions = stage.random.sample(sorted(recording.ranges), RESTORES - len(chosen))
    stage.expect_each(State(revision, recording.ranges[revision]) for revision in revisions)

    written = max(recording.sent_at)
    must_fail(lambda: stage.expect_each([State(written - 1, recording.ranges[written])]), "differs from the recorded range")
    must_fail(lambda: check_second(stage, recording, marks, seconds[0], asked=seconds[-1]), "equals no revision")
    missed = max(second - recording.answered_at.get(revision + 1, second) for second, revision in chosen.items())
    return (f"{len(revisions)} of {len(recording.ranges)} revisions and {len(chosen)} seconds after {KILLS} kills; "
            f"a second lacked the writes of at most {missed:.2f} s")


SCENARIOS = [any_moment]
