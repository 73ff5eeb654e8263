"""Turns the arguments of tests/run into a list of tests."""
import argparse
import dataclasses
import sys

from catalog import PARTS_OF_CONFORMANCE, QUICK_SUITES, SUITES
from model import ROOT, Selection

ARGUMENTS = "REGENT_TESTS"  # the variable in which CTest's process gets these arguments
GROUPS = {
    "all": [name for name in SUITES if name not in ("bench", "distro", "microk8s", "patroni", *PARTS_OF_CONFORMANCE)],
    "san": ["asan", "tsan"],
}


class Parser(argparse.ArgumentParser):
    def error(self, message):
        sys.exit(f"tests/run: {message}; see tests/run --help")


def read_slots(text):
    """Returns the rows of tests/slots: the slot or "every", the suite, and its minutes."""
    rows = [line.split() for line in text.splitlines() if line.strip() and not line.startswith("#")]
    return [(slot, suite, int(minutes.lstrip("~"))) for slot, suite, minutes in rows]


def parse(arguments):
    """Returns a Selection, or exits with a message."""
    parser = Parser(add_help=False, allow_abbrev=False)
    parser.add_argument("suites", nargs="*")
    parser.add_argument("--tier", choices=("quick", "ci", "full"))
    parser.add_argument("--seed", type=int, default=1)
    for name in "only", "part", "since", "slot":
        parser.add_argument(f"--{name}", default="")
    for flag in "--ipv6", "--no-ipv6", "--rootless", "--no-rootless":
        parser.add_argument(flag, dest="variant", action="append_const", const=flag, default=[])
    options = parser.parse_intermixed_args(arguments)

    suites = [suite for word in options.suites for suite in GROUPS.get(word, [word])]
    if options.slot:
        rows = read_slots((ROOT / "tests/slots").read_text())
        if options.slot not in (slots := sorted({slot for slot, _, _ in rows if slot.isdigit()})):
            parser.error(f"tests/slots has no slot {options.slot!r}. The slot is the number in .ci/slot, modulo {len(slots)}")
        suites += [suite for slot, suite, _ in rows if slot in (options.slot, "every")]
    tier = options.tier or ("ci" if suites else "quick")
    suites = list(dict.fromkeys(suites or QUICK_SUITES))
    for name in suites:
        if name not in SUITES:
            parser.error(f"unknown suite {name!r}")
        if tier == "quick" and not SUITES[name].expected_when_quick:
            parser.error(f"{name} has no tier quick")
        if options.only and len(suites) > 1:
            parser.error(f"--only needs one suite, as in: tests/run unit --only {options.only}")
        if options.only and not SUITES[name].has_only:
            parser.error(f"{name} runs only as a whole, so leave out --only")
    return Selection(tuple(suites), tier, options.seed, options.only, options.part, options.since, tuple(options.variant))


def tests_of(selection):
    """Returns the tests, named SUITE/TEST, and before them their fixtures, named provide/FIXTURE."""
    tests, fixtures = [], {}
    for name in selection.suites:
        suite = SUITES[name]
        own = selection if name in ("cluster", "distro") else selection._replace(part="")
        tests += [dataclasses.replace(test, name=f"{name}/{test.name}", folders=test.folders or tuple(suite.folders.split()))
                  for test in suite.tests(own)]
    pending = [fixture for test in tests for fixture in test.fixtures]
    while pending:
        fixture = pending.pop(0)
        if fixtures.setdefault(fixture.name, fixture) is fixture:
            pending += [inner for inner in fixture.fixtures if inner.name not in fixtures]
    return [*fixtures.values(), *tests]


def expected_cases(name, selection):
    """A suite with fewer passed cases has failed."""
    if selection.only or (selection.part and name in ("cluster", "distro")):
        return 1
    return SUITES[name].expected_when_quick if selection.tier == "quick" else SUITES[name].expected
