"""The last release begins an archive, and the new program continues, verifies and restores it."""
from any_moment import Recording, check_second
from canaries import must_fail
from regent_test.checks import require, succeeded
from regent_test.nodes import State
from regent_test.releases import last_release
from rolling import await_synced, in_turn, replace_program
from stage import Stage, names_in

WRITES_IN_PERIOD = 150


def upgrade_with_an_archive(options):
    """The periods are those before, between and after the upgrades of the nodes. Moments of each are restored."""
    with Stage("upgrade_with_an_archive", options.seed, suite="upgrade") as stage:
        stage.program = last_release()
        store, nodes = stage.directory(), stage.cluster(4)
        stage.begin(nodes[0], store)
        timeline, recording = nodes[0].archive()["timeline"], Recording(nodes, stage.random)
        ends = [recording.first]  # of the periods

        def end_period():
            recording.await_writes(WRITES_IN_PERIOD)
            ends.append(nodes[0].archived(nodes[0].state()).revision)

        stage.program = options.binary
        with recording.writing():
            end_period()
            for node in in_turn(nodes, options.binary, stage.random):
                replace_program(node, options.binary)
                await_synced(node)
                end_period()
            nodes[0].outgrow_base()
            nodes[0].archive(lambda seen: seen["verified_mark"] > 1, "the verification of a new base against the old one and all logs")
            end_period()
        last = nodes[0].archived(nodes[0].change("end"))
        recording.compact(nodes[0])
        seen = nodes[0].archive()
        require(seen["timeline"] == timeline and not seen["holes"] and not seen["incident"], f"the archive is not whole: {seen}")
        for node in nodes:
            node.stop()

        succeeded(stage.verify())
        marks = names_in(store, "base") + names_in(store, "log")
        require({mark.timeline for mark in marks} == {timeline}, "the upgrade has begun another timeline")
        revisions = [*ends, *(stage.random.randrange(begin + 1, end) for begin, end in zip(ends, ends[1:], strict=False))]
        stage.expect_each(State(revision, recording.ranges[revision]) for revision in revisions)
        stage.expect(last)
        seconds = {min(mark.time for mark in marks if mark.revision >= end) for end in ends}
        for second in seconds:
            check_second(stage, recording, marks, second)
        must_fail(lambda: stage.expect_each([State(ends[1], recording.ranges[ends[2]])]), "differs from the recorded range")
        return f"{len(revisions) + 1} of {len(recording.ranges)} revisions and {len(seconds)} seconds from {len(ends) - 1} periods"


SCENARIOS = [upgrade_with_an_archive]
