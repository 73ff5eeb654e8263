"""Upgrades of two machines that have a witness."""
from mock_bucket import MockBucket
from regent_test.checks import require
from regent_test.releases import last_release
from rolling import await_synced, finish_upgrade, replace_program
from stage import Stage
from two_machines import await_pair, begin_pair


def upgrade_with_a_witness(options):
    """Either program takes over from the other."""
    with Stage("upgrade_with_a_witness", options.seed, suite="upgrade") as stage:
        stage.program = last_release()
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

        replace_program(nodes[0], options.binary)
        fail_each("halfway")
        replace_program(nodes[1], options.binary)
        await_synced(nodes[1])
        finish_upgrade(nodes)
        fail_each("afterwards")


SCENARIOS = [upgrade_with_a_witness]
