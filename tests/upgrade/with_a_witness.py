"""Upgrades of two machines that get a witness, or have one."""
from mock_bucket import MockBucket, Refusal
from release_upgrade import FOURTH_RELEASE, THIRD_RELEASE
from rolling import await_synced, finish_upgrade, replace_program
from stage import PREFIX, Stage, refused
from two_machines import await_pair, begin_pair
from unvisited import require
from upgrade import build_older


def upgrade_to_a_witness(options):
    """They get it only when both run the new program."""
    with Stage("upgrade_to_a_witness", options.seed, suite="upgrade") as stage:
        stage.program = build_older(THIRD_RELEASE)
        store, (new, old) = stage.enter_context(MockBucket(stage.folder)), stage.random.sample(stage.cluster(2), 2)
        state = old.change("before")
        replace_program(new, options.binary)
        await_synced(new)
        refused(new.run("witness", "start", *store.flags(PREFIX)), "older version", old.name, "Nothing was changed")
        old.program = options.binary  # installed, but not restarted
        code, said = old.run("witness", "start", *store.flags(PREFIX))
        require(code == 3 and "the server runs an older version" in said, f"the command exits with {code}: {said}")
        replace_program(old, options.binary)
        await_synced(old)
        refused(new.run("witness", "start", *store.flags(PREFIX)), "regent set upgrade=finish")
        finish_upgrade([new, old])
        new.regent("witness", "start", *store.flags(PREFIX))
        new.stop()
        require(old.state().kvs == state.kvs, f"{old.name} alone has other keys")


def upgrade_with_a_witness(options):
    """Either program takes over from the other. Then the bucket keeps no more versions of the old check-ins, and the upgrade ends that."""
    with Stage("upgrade_with_a_witness", options.seed, suite="upgrade") as stage:
        stage.program = build_older(FOURTH_RELEASE)
        store = stage.enter_context(MockBucket(stage.folder))
        nodes = stage.random.sample(begin_pair(stage, store), 2)

        def fail_each(when):
            for victim, survivor in nodes, nodes[::-1]:
                await_pair(nodes)
                state = victim.change(f"{when}-{victim.name}")
                victim.stop()
                require(survivor.state().kvs == state.kvs, f"{survivor.name} alone has other keys {when}")
                victim.start()
            await_pair(nodes)

        def refuse_versions(request):
            if request.command == "PUT" and request.body.startswith(b"regent check-in 1"):
                raise Refusal(400, "MaxVersionsExceeded", "You've exceeded the limit on the number of versions you can create on this object")

        replace_program(nodes[0], options.binary)
        fail_each("halfway")
        store.before = refuse_versions
        replace_program(nodes[1], options.binary)
        await_synced(nodes[1])
        finish_upgrade(nodes)
        fail_each("afterwards")


SCENARIOS = [upgrade_to_a_witness]
SCENARIOS_OF_FOURTH_RELEASE = [upgrade_with_a_witness]
