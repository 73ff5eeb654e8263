"""Prints the tests in CTest's language: ctest_file.py BUILD_DIRECTORY

The variable REGENT_TESTS may have arguments of tests/run; without it, the tests are those of `tests/run` alone. Only the preset
`release` has all suites. In any other build directory, the tests are its unit tests.
"""
import os
import shlex
import sys
from pathlib import Path

import plan
from model import ALONE, COMPUTES, RELEASE, ROOT

# Generous deadlines against hangs, in seconds. Fixtures build, and the tests that compute get only the CPU time that the others leave.
# Tier full has tests of several hours.
DEADLINE, LONG_DEADLINE, DEADLINE_WHEN_FULL = 2400, 4800, 86400
# At its deadline, a test gets SIGTERM, so that a scenario ends its servers and prints where it has hung. CTest kills what is left.
GRACE_SECONDS = 60


def quote(text):
    return f"[==[{text}]==]"


def deadline_of(test, selection, is_fixture):
    if selection.tier == "full" or test.weight == ALONE:
        return DEADLINE_WHEN_FULL
    return LONG_DEADLINE if is_fixture or test.weight == COMPUTES else DEADLINE


def declare(test, selection):
    suite = test.name.partition("/")[0]
    is_fixture = suite == "provide"
    deadline = deadline_of(test, selection, is_fixture)
    command = [ROOT / "tests/schedule/run_test", test.log, 19 if test.weight == COMPUTES else 0,
               "timeout", "--foreground", "--verbose", deadline, "env", *test.variables, *test.command]
    properties = {
        "WORKING_DIRECTORY": ROOT,
        "LABELS": "" if is_fixture else ";".join(dict.fromkeys([suite, selection.tier, *test.folders])),
        "PROCESSORS": "" if test.weight == ALONE else test.weight,
        "RUN_SERIAL": "ON" if test.weight == ALONE else "",
        # Fixtures and heavy tests start first, so that the light ones fill the gaps and the end.
        "COST": 1000 * is_fixture + test.weight,
        "TIMEOUT": deadline + GRACE_SECONDS,
        "REQUIRED_FILES": ";".join(str(ROOT / selection.build / program) for program in test.programs),
        "FIXTURES_SETUP": test.name if is_fixture else "",
        "FIXTURES_REQUIRED": ";".join(fixture.name for fixture in test.fixtures),
        "RESOURCE_LOCK": test.lock,
    }
    settings = " ".join(f"{name} {quote(value)}" for name, value in properties.items() if value != "")
    return f"add_test({quote(test.name)} {' '.join(map(quote, command))})\nset_tests_properties({quote(test.name)} PROPERTIES {settings})\n"


def main():
    selection, build = plan.parse(shlex.split(os.environ.get(plan.ARGUMENTS, ""))), Path(sys.argv[1]).resolve()
    if build != (ROOT / RELEASE).resolve():
        selection = selection._replace(suites=("unit",), build=os.path.relpath(build, ROOT))
    print(*(declare(test, selection) for test in plan.tests_of(selection)), sep="", end="")


if __name__ == "__main__":
    main()
