"""The body of tests/run: it installs and builds what the chosen tests need, and lets CTest run them."""
import os
import shlex
import subprocess
import sys

import plan
from catalog import QUICK_SUITES
from model import RELEASE, ROOT, WEIGHT_OF_CORE
from report import Report

CORES_MAX = 8  # with more tests at a time, memory and the disk become the limit
LOGS = ROOT / "out/logs"


def require(*command, **options):
    if subprocess.run(command, check=False, **options).returncode != 0:
        sys.exit(f"tests/run: this has failed: {shlex.join(command)}\nall: 0 passed, 1 failed")


def run_ctest(arguments, report):
    jobs = WEIGHT_OF_CORE * min(len(os.sched_getaffinity(0)), CORES_MAX)
    # With the default width, CTest would shorten the names of tests.
    command = ["ctest", "--test-dir", RELEASE, "--parallel", str(jobs), "--max-width", "100"]
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("CTEST_", "CLICOLOR"))}
    with (LOGS / "ctest.log").open("w") as log, subprocess.Popen(command, env=variables | {plan.ARGUMENTS: shlex.join(arguments)}, text=True,
                                                                 stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                                                 errors="replace") as ctest:
        for line in ctest.stdout:
            print(line, end="", file=log, flush=True)
            report.read(line)


def record_long_run(selection, tests, report):
    """Adds each suite to out/full-tier.md."""
    for suite in selection.suites:
        logs = [str(test.log) for test in tests if test.name.startswith(f"{suite}/") and test.log.exists()]
        require("tests/full_tier", "add", " ".join([suite, *selection.flag("only")]), *logs, "--seconds", str(round(report.seconds[suite])),
                "--passed", str(report.passed[suite]), "--failed", str(report.failed[suite]))


def main(arguments):
    os.chdir(ROOT)
    selection = plan.parse(arguments)
    needs_little = set(selection.suites) <= set(QUICK_SUITES if selection.tier == "quick" else ("tidy", "unit", "sim"))
    require("deploy/install-dependencies", *["--quick-tests"] * needs_little)
    LOGS.mkdir(parents=True, exist_ok=True)
    require("deploy/build", "release", "build.ninja")  # configures, so that the unit tests can be listed
    tests = plan.tests_of(selection)
    if not tests:
        sys.exit(f"tests/run: no test of {selection.suites[0]} is called {selection.only!r}; give a part of its name")
    if programs := sorted({program for test in tests for program in test.programs}):
        require("deploy/build", "release", *programs)

    for test in tests:
        test.log.unlink(missing_ok=True)
    report = Report(tests, {name: plan.expected_cases(name, selection) for name in selection.suites}, sys.stdout)
    run_ctest(arguments, report)
    has_passed = report.close()
    if selection.tier == "full":
        record_long_run(selection, tests, report)
    return 0 if has_passed else 1


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit("\ntests/run: interrupted")
