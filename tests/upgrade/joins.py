"""A machine with 0.2.0 uses a token whose issuer has become a spare."""
from pathlib import Path

from regent_test.healing_nodes import HealingNode, form_cluster, until
from release_upgrade import THIRD_RELEASE
from spares import FAST_FLAGS
from stage import Stage
from upgrade import build_older


def older_newcomer_at_a_spare(options):
    """It does not know referrals, so it must show the spare's advice. After its upgrade, the token works."""
    with Stage("older_newcomer_at_a_spare", options.seed, suite="upgrade") as stage:
        first, _, issuer, spare, newcomer = nodes = [
            stage.enter_context(HealingNode(options.binary, stage.folder, f"n{number}", FAST_FLAGS)) for number in range(1, 6)]
        form_cluster(nodes[:4])
        join = "--join=" + issuer.token()
        issuer.stop()
        until(lambda: first.roles().get(spare.name) == "voter", "the spare to vote")
        issuer.start()
        until(lambda: issuer.roles().get(issuer.name) == "spare", "the issuer to be a spare")
        newcomer.program = build_older(THIRD_RELEASE)
        newcomer.start(join)
        until(lambda: "for a new join command" in Path(newcomer.log).read_text(encoding="utf-8"), "the advice")
        newcomer.stop()
        newcomer.program = options.binary
        newcomer.start(join)
        newcomer.settle()


SCENARIOS = [older_newcomer_at_a_spare]
