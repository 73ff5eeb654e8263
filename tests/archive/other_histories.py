"""Clones, recoveries and wrong clocks neither mix histories nor delete anything early."""
import re
import shlex
import shutil
import signal
import struct
import time
from pathlib import Path

from operators import without_quorum
from regent_test import ROOT
from regent_test.checks import refused, require, succeeded, until
from regent_test.clusters import leader_of
from regent_test.object_stores import MinIO
from stage import PREFIX, names_in

YEAR = 365 * 86400


def cloned_node(stage):
    """A node and a copy of its data directory run at the same time, and write the same revisions to one prefix."""
    store, (original,) = stage.store(MinIO), stage.cluster(1)
    stage.begin(original, store)
    common = original.archived(original.change("common"))
    timeline = original.archive()["timeline"]
    original.stop(signal.SIGTERM)
    clone = stage.node("clone")
    shutil.copytree(original.data, clone.data, ignore=shutil.ignore_patterns("*.sock"))
    original.start()
    clone.start("--name=" + original.name)
    states = {node: [] for node in (original, clone)}
    for node in states:
        node.settle()
    time.sleep(3)  # both have usually listed the bucket by then, so they write to one timeline
    for number in range(3):
        for node, own in states.items():
            own.append(node.archived(node.change(f"{node.name}{number}")))

    for pair in zip(*states.values(), strict=True):
        target = f"--revision={pair[0].revision}"
        found = []
        for choice in set(re.findall(r"\b[0-9a-f]{16}\b", stage.expect_no_restore([target], "--timeline"))):
            with stage.restored(target, "--timeline=" + choice) as node:
                found.append(node.state().kvs)
        require(len(found) == 2 and all(state.kvs in found for state in pair), f"the choices for {target} are not the two histories: {found}")
    stage.expect_each([common])

    objects = set(store.objects(PREFIX))
    clone.stop()
    clone.start("--name=" + original.name)
    forked = clone.archive(lambda seen: seen["timeline"] != timeline and seen["incident"], "a new timeline with an incident")
    stage.expect(clone.archived(clone.change("forked")), "--timeline=" + forked["timeline"])
    require(objects <= set(store.objects(PREFIX)), "objects of the former timeline were deleted")
    return forked["incident"]


def recovered_cluster(stage):
    """The survivor lacks writes that the archive has. Both they and the survivor's own can be restored, but never together."""
    store, nodes = stage.directory(), stage.cluster(3)
    stage.begin(nodes[0], store)
    leader = leader_of(nodes)
    survivor = next(node for node in nodes if node is not leader)
    common = survivor.archived(survivor.change("common"))
    timeline = survivor.archive()["timeline"]
    survivor.stop()
    lost = [leader.archived(leader.change(f"lost{number}")) for number in range(2)]
    for node in nodes:
        node.stop()
    survivor.start()
    until(lambda: (seen := survivor.status()).get("members") and without_quorum(seen), "a lost quorum", pause=0.5)
    survivor.regent("recover", "--yes")
    recovered = survivor.archived(survivor.change("recovered"))
    require(len(recovered.kvs) == 2, "the survivor has the writes that it was meant to miss")
    seen = survivor.archive(lambda seen: seen["timeline"] != timeline and seen["incident"], "a new timeline with an incident")
    stage.expect(recovered)
    stage.expect_each([common, *lost])
    succeeded(stage.verify())
    return seen["incident"]


def use_shifted_clock(stage):
    """Returns a function that sets the error of the clock, for all later nodes and commands."""
    file, wrapper = stage.folder / "shift", stage.folder / "regent"
    library = Path(ROOT, "build/release/tests/regress/libshifted_clock.so")
    require(library.exists(), f"{library} is not built")
    file.write_bytes(bytes(8))
    wrapper.write_text(f'#!/bin/sh\nexec env {shlex.join([f"SHIFT_FILE={file}", f"LD_PRELOAD={library}", stage.program])} "$@"\n')
    wrapper.chmod(0o755)
    stage.program = str(wrapper)

    def shift(seconds):
        with open(file, "r+b") as mapped:
            mapped.write(struct.pack("q", seconds))
    return shift


def live_through_wrong_clocks(stage, store, has_clock=True):
    """The node starts a year early, jumps two years ahead, and is corrected. Each step adds a base, and a restart that prunes."""
    shift = use_shifted_clock(stage)
    shift(-YEAR)
    node, = stage.cluster(1)
    stage.begin(node, store)
    states, objects, errors = [node.state()], set(), []
    for error in -YEAR, YEAR, 0:
        shift(error)
        states.append(node.archived(node.change(f"jumped{error}")))
        base = node.archive()["base_mark"]
        node.outgrow_base()
        node.archive(lambda seen, base=base: seen["verified_mark"] > base, "a verified new base")
        objects |= set(names_in(store, "base") + names_in(store, "log"))
        node.stop()
        node.start()
        states.append(node.archived(node.change(f"restarted{error}")))
        errors.append(round(node.archive()["clock_error_seconds"] / YEAR))
        if has_clock or error >= 0:
            stage.expect(states[-1])
        else:  # a restore has only the machine's clock to derive its revision from
            stage.expect_no_restore([], "the clock shows", "before the source was written")
    deleted = objects - set(names_in(store, "base") + names_in(store, "log"))
    require(not deleted, f"{len(deleted)} objects were deleted early")
    stage.expect_each(states)
    return objects, errors


def wrong_clock(stage):
    begun = time.time()
    objects, errors = live_through_wrong_clocks(stage, stage.store(MinIO))
    require(errors == [-1, 1, 0], f"the status shows clocks that are wrong by {errors} years")
    wrong = [name.text for name in objects if name.time and abs(name.time - begun) > 86400]
    require(not wrong, f"these objects do not have the bucket's time: {wrong}")
    return f"{len(objects)} objects kept"


def wrong_clock_with_directory(stage):
    return f"{len(live_through_wrong_clocks(stage, stage.directory(), has_clock=False)[0])} objects kept"


def wrong_clock_over_tls(stage):
    """No certificate is valid by such a clock, and the error says so."""
    store, shift = stage.store(MinIO, tls=True), use_shifted_clock(stage)
    node, = stage.cluster(1)
    for error in -YEAR, YEAR:
        shift(error)
        refused(node.run("witness", "start", *store.flags(PREFIX)), "certificate", " clock")
        said = refused(node.run("archive", "start", stage.site, *store.flags(PREFIX)), "certificate", " clock")
    return said.strip()


SCENARIOS = [wrong_clock, wrong_clock_with_directory, wrong_clock_over_tls, cloned_node, recovered_cluster]
