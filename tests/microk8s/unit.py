"""The add-on's decisions, and its coordinator with a failure or a crash at every step. Needs no hosts."""
import contextlib
import io
import itertools
import re
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.extend(str(Path(__file__).resolve().parents[2] / folder) for folder in ("deploy/microk8s/addons/regent", "tests/support", "tests/distro"))

import clients
import decisions
import move
from decisions import DQLITE, REGENT, Member
from hosts import ROOT
from machine import Failure

KINE = "unix://${SNAP_DATA}/var/kubernetes/backend/kine.sock:12379"


class Decisions(unittest.TestCase):
    def test_only_the_endpoint_changes_however_it_is_written(self):
        for line, end in itertools.product((f'--etcd-servers="{KINE}"', f"  --etcd-servers {KINE}", f"--etcd-servers='{KINE}'"),
                                           ("", "\n--b\n", "\r\n--b\r\n", " # why\n")):
            before = "#--etcd-servers=old\n--etcd-servers-overrides=x\n"
            self.assertEqual(decisions.store_in(before + line + end), DQLITE)
            changed = decisions.with_store(before + line + end, REGENT)
            self.assertEqual(changed, f"{before}--etcd-servers=unix:///var/lib/regent/client/client.sock{end}")
            self.assertEqual(decisions.store_in(changed), REGENT)
            self.assertEqual(decisions.store_in(decisions.with_store(changed, DQLITE)), DQLITE)

    def test_other_datastores_are_not_recognised(self):
        for text in ("", "--etcd-servers=https://10.0.0.1:2379", f"--etcd-servers=unix:///x\n--etcd-servers={KINE}"):
            self.assertIsNone(decisions.store_in(text))

    def test_the_failure_domain_is_the_zone(self):
        for text in ("failure-domain=42", "\ufefffailure-domain=42\r\n", "# rack\nfailure-domain=42\n"):
            self.assertEqual(decisions.zone_flags(text), ["--zone=42"])
        self.assertEqual(decisions.zone_flags("#failure-domain=42"), [])

    def test_the_operators_settings_outlast_the_membership(self):
        self.assertEqual(decisions.without_membership("ETCD_JOIN=a/b\nETCD_BACKUP_DIR=/b\nETCD_INITIAL_CLUSTER_STATE=existing"), "ETCD_BACKUP_DIR=/b\n")

    def test_spares_and_retired_members_have_api_servers_too(self):
        members = decisions.regent_members({"members": [{"name": "a", "peer_urls": ["https://[fd00::1]:2380"]}], "retired": [{"name": "c"}, {"name": "a"}],
                                            "spares": [{"name": "b", "peer_urls": ["https://10.0.0.2:2380"]}]})
        self.assertEqual(members, [("a", "fd00::1"), ("b", "10.0.0.2"), ("c", "")])
        self.assertEqual(decisions.membership_problems(members[:2], ["a", "b"]), [])
        self.assertIn("c has no address", decisions.membership_problems(members, ["a", "b"])[0])
        self.assertIn("a, b, c", decisions.membership_problems(members[:2], ["a", "b", "c"])[0])

    def test_a_machine_that_has_joined_again_counts_once(self):
        members = [Member("a", "10.0.0.1"), Member("b", "10.0.0.2"), Member("b", "10.0.0.2")]
        self.assertEqual(decisions.machines(members), ["10.0.0.1", "10.0.0.2"])
        self.assertIn("a, b, c", decisions.membership_problems(members, ["a", "b", "c"])[0])

    def test_a_node_resembles_members_by_name_or_address(self):
        members = [Member("N1", "10.0.0.9"), Member("x", "10.0.0.1"), Member("n11", "10.0.0.11")]
        node = {"metadata": {"name": "n1"}, "status": {"addresses": [{"address": "10.0.0.1"}]}}
        self.assertEqual(decisions.members_like(node, members), members[:2])

    def test_a_copy_may_lack_only_events(self):
        source = dict.fromkeys((b"/same", b"/lost", b"/changed", b"/registry/events/expired", b"/registry/events/changed"), b"1")
        copy = {b"/same": b"1", b"/changed": b"2", b"/extra": b"1", b"/registry/events/changed": b"2"}
        self.assertEqual(decisions.differing_keys(source, copy), [b"/changed", b"/extra", b"/lost", b"/registry/events/changed"])

    def test_a_node_settles_only_on_a_complete_store(self):
        self.assertTrue(decisions.settle_problem(REGENT, DQLITE, None))
        self.assertTrue(decisions.settle_problem(REGENT, DQLITE, {"complete": [DQLITE]}))
        self.assertTrue(decisions.settle_problem(DQLITE, DQLITE, {"complete": [REGENT]}))
        self.assertIsNone(decisions.settle_problem(REGENT, DQLITE, {"complete": [DQLITE, REGENT]}))

    def test_the_add_on_has_the_version_of_the_program(self):
        version = re.search(r'version: "(.*)"', (ROOT / "deploy/microk8s/addons.yaml").read_text())[1]
        self.assertIn(f'"{version}"', (ROOT / "server/base/config/version.h").read_text())

    def test_the_checker_of_the_scenarios_finds_planted_faults(self):
        self.assertEqual(clients.violations({"a": 5, "b": 5, "c": 5}, {"a": 5, "b": 4}), ["the resourceVersion of b has decreased", "c is lost"])


class Cluster:
    """Three nodes. The actions with the numbers in `failing` fail, before or after their effect."""

    def __init__(self, failing, has_effect, can_follow=True):
        self.can_follow = can_follow
        self.failing, self.has_effect, self.actions = failing, has_effect, 0
        self.serving = dict.fromkeys(("127.0.0.1", "b", "c"), DQLITE)  # None: stopped
        self.current = {DQLITE}  # the stores that have all writes
        self.violations = []

    def call(self, node, step, store=None, **_):
        self.actions += 1
        if self.has_effect or self.actions not in self.failing:
            if step == "stop":
                self.serving[node] = None
            elif step == "copy":
                self.current.add(REGENT)
            elif step == "settle":
                self.serving[node] = self.serving[node] or store
            for written in filter(None, self.serving.values()):
                if written not in self.current:
                    self.violations.append(f"the outdated {written} serves after {step} on {node}")
                self.current &= {written}
        if self.actions in self.failing:
            raise Failure("planted")
        return self.serving[node]

    def enable_twice(self, meanwhile=lambda: None):
        stores = {name: mock.Mock(members=list) for name in (DQLITE, REGENT)}
        following = mock.Mock(finish=lambda: self.call("127.0.0.1", "copy"), start=mock.Mock(side_effect=None if self.can_follow else Failure()))
        pool = move.ThreadPoolExecutor
        with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(io.StringIO()), \
            mock.patch("os.fsync"), mock.patch.multiple(
                move, JOURNAL=Path(folder, "journal"), SCRATCH=Path(folder, "scratch"), peers=self, STORES=stores, following=following,
                steps=mock.Mock(current_store=lambda: self.serving["127.0.0.1"]), check_nodes=lambda _: list(self.serving),
                copy_data=lambda _, node: self.call(node, "copy"), await_api_server=mock.Mock(), ThreadPoolExecutor=lambda: pool(1)):
            with contextlib.suppress(Failure):
                move.move_to(REGENT)
            self.failing = ()
            meanwhile()
            move.move_to(REGENT)
        return self


class Coordinator(unittest.TestCase):
    def test_a_second_command_finishes_the_move_and_no_outdated_store_ever_serves(self):
        actions = Cluster((), True).enable_twice().actions
        self.assertGreater(actions, 10)
        for first, count, has_effect, can_follow in itertools.product(range(1, actions + 1), (1, 2, 4, 100), (False, True), (False, True)):
            with self.subTest(first=first, count=count, has_effect=has_effect, can_follow=can_follow):
                cluster = Cluster(range(first, first + count), has_effect, can_follow).enable_twice()
                self.assertEqual(cluster.violations, [])
                self.assertEqual(set(cluster.serving.values()), {REGENT})

    def test_a_coordinator_that_was_given_up_does_not_take_the_other_store(self):
        first_settle = Cluster((), True).enable_twice().actions - 2
        cluster = Cluster(range(first_settle, 100), False)
        with self.assertRaisesRegex(Failure, "b uses dqlite"):
            cluster.enable_twice(meanwhile=lambda: cluster.serving.update(b=DQLITE, c=DQLITE))
        self.assertIsNone(cluster.serving["127.0.0.1"])

    def test_the_model_finds_an_ignored_failure_to_stop(self):
        with mock.patch.object(move, "refuse"):
            self.assertTrue(Cluster([7], False).enable_twice().violations)


if __name__ == "__main__":
    unittest.main()
