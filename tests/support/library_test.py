#!/usr/bin/env python3
"""Tests the library regent_test, and the options of tests/run. It needs no built program, and leaves the verdict to unittest, because the runner is under test."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from regent_test import Failed
from regent_test.checks import until
from regent_test.ports import BLOCK_SIZE, free_ports
from regent_test.server_process import ServerProcess
from regent_test.tracing import traced

HERE = Path(__file__).resolve().parent
SUITE = """
import os, sys, threading
from regent_test import Failed, runner
from regent_test.runner import Case

def fail(*_):
    raise Failed("planted")

parser = runner.parser("sample", "", has_quick_tier=True)
parser.add_argument("--apart", action="store_true")
parser.add_argument("--unprepared", action="store_true")
options, barrier = parser.parse_args(), threading.Barrier(2, timeout=60)
cases = [Case("pass", lambda: "said", "quick", side_by_side=True), Case("pass_later", lambda: None, "full"),
         Case("fail", fail, side_by_side=True), Case("crash", lambda: 1 / 0), Case("exit", lambda: sys.exit(0)),
         Case("vanish", lambda: os._exit(0), side_by_side=True), Case("excluded", fail, excluded="planted reason"),
         Case("meet_1", barrier.wait, side_by_side=True), Case("meet_2", barrier.wait, side_by_side=True)]
sys.exit(runner.run(cases, options, prepare=fail if options.unprepared else len, apart=os.environ if options.apart else None))
"""
THREADS = """
import os, sys, threading, time
for _ in range(20):
    threading.Thread(target=time.sleep, args=[600], daemon=True).start()
print(flush=True)
input()
threading.Thread(target=os.rmdir, args=[sys.argv[1]]).start()
"""


class RunnerTest(unittest.TestCase):
    def expect(self, arguments, code, counts, *texts):
        with tempfile.NamedTemporaryFile("w") as suite:
            print(SUITE, file=suite, flush=True)
            done = subprocess.run([sys.executable, suite.name, *arguments.split()], env=os.environ | {"PYTHONPATH": str(HERE)},
                                  stdout=subprocess.PIPE, text=True, check=False)
        self.assertEqual((done.returncode, done.stdout.splitlines()[-1]), (code, "sample: " + counts), done.stdout)
        for text in texts:
            self.assertIn(text, done.stdout)

    def test_a_failing_case_fails_and_can_be_replayed(self):
        self.expect("--only pass,fail --seed 7 --jobs=2", 1, "1 passed, 1 failed", "ok pass (", "FAILED fail (", " --only fail --seed 7  #")

    def test_a_crashing_case_fails(self):
        self.expect("--only pass,crash,exit", 1, "1 passed, 2 failed", "ZeroDivisionError")

    def test_a_case_in_its_own_process_needs_a_result(self):
        self.expect("--only pass,fail,vanish --apart", 1, "1 passed, 2 failed", "FAILED fail (", "FAILED vanish (")

    def test_an_empty_selection_fails(self):
        for arguments in "--only nothing", "--only pass,nothing", "--only pass --part 2/2":
            self.expect(arguments, 1, "0 passed, 0 failed")
        self.expect("--only excluded", 1, "0 passed, 0 failed, 1 skipped", "skipped excluded: planted reason")

    def test_a_failed_preparation_fails(self):
        self.expect("--only pass --unprepared", 1, "0 passed, 1 failed", "planted")

    def test_tiers_and_names_select(self):
        self.expect("--tier quick", 0, "1 passed, 0 failed")
        self.expect("--only pas", 0, "1 passed, 0 failed, 1 skipped", "it needs --tier full")
        self.expect("--only pas --tier full", 0, "2 passed, 0 failed")
        self.expect("--only pass --tier full", 0, "1 passed, 0 failed")

    def test_cases_run_side_by_side(self):
        self.expect("--only meet --jobs 2", 0, "2 passed, 0 failed")


class ServerTest(unittest.TestCase):
    def test_two_processes_never_get_the_same_port(self):
        """The other process asks for ports from the same block only."""
        first = free_ports(1)[0] // BLOCK_SIZE * BLOCK_SIZE
        script = f"from regent_test import ports; ports.PORTS = range({first}, {first + BLOCK_SIZE}); ports.free_ports(1)"
        self.assertIn("other tests have reserved", subprocess.run([sys.executable, "-c", script], cwd=HERE, capture_output=True, text=True, check=False).stderr)

    def test_a_server_gets_the_options_of_the_sanitizers_and_its_end_is_noticed(self):
        with tempfile.NamedTemporaryFile() as log, mock.patch.dict(os.environ, ASAN_OPTIONS="planted"), ServerProcess("env", log.name) as server:
            server.spawn(["/usr/bin/env"], env={})
            with self.assertRaisesRegex(Failed, "(?s)has ended with 0.*ASAN_OPTIONS=planted"):
                server.await_ready(lambda: False)


@unittest.skipUnless(os.geteuid() == 0 and shutil.which("strace"), "needs root and strace")
class TracingTest(unittest.TestCase):
    def delay_a_call(self, meanwhile):
        """Returns whether the call has taken effect in the end."""
        with tempfile.TemporaryDirectory() as folder:
            removed, trace = Path(folder, "removed"), Path(folder, "trace")
            removed.mkdir()
            trace.touch()
            with subprocess.Popen([sys.executable, "-c", THREADS, removed], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
                process.stdout.readline()
                with traced([process.pid], "-f", "-P", removed, "--inject=all:delay_enter=600s", output=trace):
                    print(file=process.stdin, flush=True)
                    until(lambda: "removed" in trace.read_text(), "the call", pause=0.01)
                    self.assertTrue(removed.exists())
                    meanwhile(process)
            return not removed.exists()

    def test_a_delayed_call_goes_on_after_the_block(self):
        self.assertTrue(self.delay_a_call(lambda _: None))

    def test_the_block_ends_although_the_process_was_just_killed(self):
        for _ in range(10):
            self.assertFalse(self.delay_a_call(subprocess.Popen.kill))


if __name__ == "__main__":
    unittest.main()
