"""Turns CTest's output into what tests/run prints: the failures, one line for each suite, and the progress on a terminal."""
import collections
import re
import shlex
import shutil

from model import ROOT

# " 7/42 Test #12: unit/raft_tests .....   Passed    1.20 sec", or with "***Failed", "***Timeout" or "***Not Run"
RESULT = re.compile(r" *\d+/\d+ +Test +#\d+: (\S+) [. ]*\**(.+?) +([\d.]+) sec$")
CLOSING_LINE = re.compile(r"^\w+: (\d+) passed, (\d+) failed", re.M)
NOTABLE_LINE = re.compile(r"FAILED|--- FAIL|Failure$|Check failed|ERROR: |SUMMARY: ")
LINES_SHOWN = 40


def count_cases(output, has_passed):
    """Returns how many cases have passed and failed. A test that has failed counts at least one failure, whatever it prints."""
    if passed := re.findall(r"^\[  PASSED  \] (\d+) test", output, re.M):
        counts = int(passed[-1]), len(set(re.findall(r"^\[  FAILED  \] ([^\s,]+\.[^\s,]+)", output, re.M)))
    elif closing := CLOSING_LINE.findall(output):
        counts = int(closing[-1][0]), int(closing[-1][1])
    else:
        counts = int(has_passed), 0
    return counts[0], max(counts[1], int(not has_passed))


def excerpt(output):
    """Returns the end of the output, after the earlier lines that name a failure."""
    lines = [line[:1000] for line in output.splitlines()]
    notable = [line for index, line in enumerate(lines[:-LINES_SHOWN]) if any(map(NOTABLE_LINE.search, lines[max(index - 3, 0):index + 1]))]
    return [*notable[:LINES_SHOWN], *(["..."] if len(lines) > LINES_SHOWN else []), *lines[-LINES_SHOWN:]]


class Report:
    """`expected` maps each suite to the number of cases that must pass. A test without a result has failed."""

    def __init__(self, tests, expected, stream):
        self.pending, self.total = {test.name: test for test in tests}, len(tests)
        self.expected, self.stream = dict(expected), stream
        self.passed, self.failed, self.seconds = collections.Counter(), collections.Counter(), collections.Counter()  # by suite
        self.broken, self.failures = set(), []  # the names of failed tests; the lines that report them

    def read(self, line):
        """Takes the next line of CTest's output."""
        if (result := RESULT.match(line)) and result[1] in self.pending:
            self.seconds[result[1].partition("/")[0]] += float(result[3])
            self._finish(self.pending.pop(result[1]), result[2])
        if self.stream.isatty():
            progress = f"{self.total - len(self.pending)} of {self.total} tests have ended; waiting for {', '.join(self.expected)}"
            self._write(progress[:shutil.get_terminal_size().columns - 1], end="")

    def close(self):
        """Prints the last line, and returns whether everything has passed."""
        if self.pending:
            self._write(f"FAILED: {len(self.pending)} tests have no result, such as {next(iter(self.pending))}; see out/logs/ctest.log")
            self.failed.update(name.partition("/")[0] for name in self.pending)
        for suite in list(self.expected):
            self._close_suite(suite)
        for failure in self.failures:  # once more, because whoever reads a long log begins at its end
            self._write(failure)
        self._write(f"all: {self.passed.total()} passed, {self.failed.total()} failed")
        return self.passed.total() > 0 and self.failed.total() == 0

    def _finish(self, test, outcome):
        suite, log, has_passed = test.name.partition("/")[0], ROOT / test.log, outcome == "Passed"
        output = log.read_text(errors="replace") if log.exists() else ""
        passed, failed = count_cases("" if test.is_one_case else output, has_passed)
        if suite != "provide":
            self.passed[suite] += passed
        self.failed[suite] += failed
        self.broken |= {test.name} if failed else set()
        if failed and not any(fixture.name in self.broken for fixture in test.fixtures):  # that failure has been shown
            replay = shlex.join([*test.variables, *test.command])
            self.failures.append(f"FAILED {test.name} ({outcome}; the output is in {test.log})\nreplay: {replay}")
            self._write("\n".join([f"--- {test.name}", *excerpt(output), self.failures[-1]]))
        if suite in self.expected and not any(name.startswith(f"{suite}/") for name in self.pending):
            self._close_suite(suite)

    def _close_suite(self, suite):
        expected = self.expected.pop(suite)
        if self.passed[suite] < expected and not self.failed[suite]:
            self.failures.append(f"FAILED {suite}: only {self.passed[suite]} cases have passed, and at least {expected} are expected")
            self.failed[suite] += 1
        self._write(f"{suite}: {self.passed[suite]} passed, {self.failed[suite]} failed")

    def _write(self, text, end="\n"):
        print("\r\033[K" * self.stream.isatty() + text, end=end, file=self.stream, flush=True)
