"""Damage in the bucket is named, and never restored."""
from pathlib import Path

from regent_test.checks import refused, require, succeeded
from regent_test.object_stores import MinIO
from round_trips import fill
from stage import PREFIX, names_in


def flipped(body, chance):
    changed = bytearray(body)
    changed[chance.randrange(len(body))] ^= 1 << chance.randrange(8)
    return bytes(changed)


def damaged_objects(stage):
    """Each object is flipped, cut, emptied, replaced by another one, removed and renamed."""
    store, (node,) = stage.store(MinIO), stage.cluster(1)
    states = fill(stage, node, store)
    node.stop()
    names = names_in(store, "base") + names_in(store, "log")
    cases = []

    def expect_named(words):
        refused(stage.verify(), words)
        stage.expect_no_restore([], words)
        cases.append(words)

    for index, name in enumerate(names):
        body = store.get(name.path)
        for wrong in flipped(body, stage.random), body[:stage.random.randrange(1, len(body))], b"", store.get(names[index - 1].path):
            store.put(name.path, wrong)
            expect_named(name.text)
        store.delete(name.path)
        series = name.text.split("-")[0]
        if name is names[-1]:  # the bucket looks as it did before the upload
            stage.expect_no_restore([f"--revision={name.revision}"], str(states[-2].revision))
        else:
            expect_named(series)
        if name.kind == "log":
            stage.expect_each(states[:1])
        renamed = name.path.replace(f"-{name.time:016x}-", f"-{name.time + 1:016x}-")
        store.put(renamed, body)
        expect_named(series)
        store.delete(renamed)
        store.put(name.path, body)
    succeeded(stage.verify())
    stage.expect(states[-1])
    return f"{len(cases)} kinds of damage to {len(names)} objects"


def wrong_key(stage):
    store, (node,) = stage.store(MinIO), stage.cluster(1)
    stage.begin(node, store)
    node.regent("archive", "stop", "--yes")
    other = stage.folder / "other.archive"
    node.regent("archive", "start", str(other), *store.flags("sites/two"))
    Path(stage.site).write_text(other.read_text().replace("sites/two", PREFIX))
    for command in "list", "verify":
        refused(stage.run("archive", command, stage.site), " key")
    return stage.expect_no_restore([], " key").strip()


def own_verification(stage):
    """The cluster finds a flipped bit by itself, reports it, and makes the archive restorable again."""
    store, (node,) = stage.directory(), stage.cluster(1)
    stage.begin(node, store)
    node.archive(lambda seen: seen["verified_time"], "a verification")
    node.archived(node.change("first"))
    victim = names_in(store, "log")[0]
    store.put(victim.path, flipped(store.get(victim.path), stage.random))
    node.outgrow_base()
    incident = node.archive(lambda seen: seen["incident"], "an incident")["incident"]
    for where, said in ("incident", incident), ("status", node.run("status")[1]), ("log", Path(node.log).read_text()):
        require(victim.text in said, f"the {where} does not name {victim.text}: {said[-2000:]}")
    node.archive(lambda seen: seen["restorable"] and seen["verified_mark"] == seen["base_mark"] > victim.number, "a verified new base")
    stage.expect(node.archived(node.change("second")))
    node.regent("confirm")
    node.archive(lambda seen: not seen["incident"], "the end of the incident")
    return incident


SCENARIOS = [damaged_objects, own_verification, wrong_key]
