#!/usr/bin/env python3
"""Tests the scheduler with the real CTest: whatever goes wrong with a test, the report must fail."""
import dataclasses
import io
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from unittest import mock

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))

import plan
from catalog import SUITES
from ctest_file import DEADLINE, declare
from model import COMPUTES, ROOT, WAITS, Selection, Test
from regent_test import Failed, runner
from regent_test.checks import require
from report import Report


def shell(name, script, **fields):
    return Test(name if "/" in name else f"sample/{name}", ("sh", "-c", script), **fields)


def schedule(*tests, expected=1, omitted=0):
    """Returns the verdict and the output. CTest never hears of the first `omitted` tests."""
    stream = io.StringIO()
    report = Report(tests, {"sample": expected}, stream)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "CTestTestfile.cmake").write_text("".join(declare(test, Selection()) for test in tests[omitted:]))
        done = subprocess.run(["ctest", "--test-dir", folder, "-j", "4", "--max-width", "100"], capture_output=True, text=True, check=False)
    for line in done.stdout.splitlines():
        report.read(line)
    verdict = report.close()
    shutil.rmtree(ROOT / "out/logs/sample", ignore_errors=True)
    return verdict, stream.getvalue()


def counts_are_added():
    outcome = schedule(shell("script", "echo 'other: 3 passed, 0 failed'"), shell("gtest", "echo '[  PASSED  ] 4 tests.'"), shell("plain", "true"),
                       shell("seeds", "echo 'sim: 900 passed, 0 failed'", is_one_case=True), expected=9)
    require(outcome == (True, "sample: 9 passed, 0 failed\nall: 9 passed, 0 failed\n"), outcome)


def faults_are_found():
    good, fixture = shell("good", "true"), shell("provide/sample", "echo no tool; exit 1")
    faults = {
        "replay: A=b sh -c 'exit 3'": schedule(good, shell("exit", "exit 3", variables=("A=b",))),
        "sample: 6 passed, 1 failed": schedule(good, shell("crash", "echo '[  PASSED  ] 5 tests.'; kill -SEGV $$")),
        "sample: 2 passed, 2 failed": schedule(good, shell("exit_code_0", "echo 'other: 1 passed, 2 failed'")),
        "no tool": schedule(fixture, good, dataclasses.replace(good, name="sample/dependent", fixtures=(fixture,))),
        "FAILED sample/unbuilt": schedule(good, shell("unbuilt", "true", programs=("no/such/program",))),
        "have no result": schedule(shell("lost", "true"), good, omitted=1),
        "at least 2 are expected": schedule(good, expected=2),
    }
    (ROOT / fixture.log).unlink()
    for words, (verdict, output) in faults.items():
        require(not verdict and words in output, f"expected a failure with {words!r}, but the report is:\n{output}")
    return f"{len(faults)} planted faults"


def a_hang_is_located():
    script = "import time; from regent_test import runner\ndef planted_hang(): time.sleep(600)\n" \
             "runner.run([runner.Case('case', planted_hang)], runner.parser('sample', '').parse_args())"
    hanging = Test("sample/hanging", (sys.executable, "-c", script), WAITS, variables=(f"PYTHONPATH={ROOT}/tests/support",))
    for seconds in 2, 50:  # on a busy machine, the first deadline may come before the scenario has begun
        with mock.patch("ctest_file.DEADLINE", seconds):
            verdict, output = schedule(hanging)
        require(not verdict, output)
        if "in planted_hang" in output:
            return
    raise Failed(output)


def starved_tests_get_more_time():
    def deadline(weight):
        return int(re.search(r"--verbose\]==\] \[==\[(\d+)", declare(Test("suite/case", ("true",), weight), Selection(tier="ci")))[1])
    require(deadline(WAITS) == DEADLINE < deadline(COMPUTES), (deadline(WAITS), deadline(COMPUTES)))


def wrong_arguments_are_named():
    for arguments, words in {"clutser": "'clutser'", "--slot 9": "no slot '9'", "distro --tier quick": "no tier quick", "--seed": "--seed",
                             "unit sim --only x": "needs one suite", "tidy --only x": "as a whole"}.items():
        try:
            plan.parse(arguments.split())
        except SystemExit as refusal:
            require(words in str(refusal), refusal)
        else:
            raise Failed(f"{arguments} is accepted")


def help_names_all_suites():
    named = re.search(r"Suites: (.*?)\nTiers", subprocess.check_output([ROOT / "tests/run", "--help"], text=True), re.S)[1].split()
    require(sorted(named) == sorted(SUITES), set(named) ^ set(SUITES))


if __name__ == "__main__":
    cases = [runner.Case(case.__name__, case) for case in (counts_are_added, faults_are_found, a_hang_is_located, starved_tests_get_more_time,
                                                           wrong_arguments_are_named, help_names_all_suites)]
    sys.exit(runner.run(cases, runner.parser("schedule", __doc__).parse_args()))
