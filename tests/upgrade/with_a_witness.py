"""Two machines get a witness only when both run the new program."""
from mock_bucket import MockBucket
from release_upgrade import THIRD_RELEASE
from rolling import await_synced, replace_program
from stage import PREFIX, Stage, refused
from unvisited import require
from upgrade import build_older


def upgrade_to_a_witness(options):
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
        new.regent("witness", "start", *store.flags(PREFIX))
        new.stop()
        require(old.state().kvs == state.kvs, f"{old.name} alone has other keys")


SCENARIOS = [upgrade_to_a_witness]
