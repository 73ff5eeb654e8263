"""Runs the cases of a suite:

    options = runner.parser("archive", __doc__, jobs=3).parse_args()
    sys.exit(runner.run([Case("undo", undo), ...], options))

Each case gets a line that begins with "ok", "FAILED" or "skipped". A failure also gets the command that replays it. The last line is
"<suite>: N passed, N failed[, N skipped]". The exit code is 0 only if a case has passed and none has failed.
"""
import argparse
import concurrent.futures
import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from typing import NamedTuple

from regent_test import ROOT, Failed
from regent_test.programs import SANITIZER_VARIABLES

TIERS = ("quick", "ci", "full")
REPLAYED_VARIABLES = ("SERVER", "ETCD_TOOLS", "ETCD_CPUS", "KINE", "REGENT_TIME_LIMITS", *SANITIZER_VARIABLES)


class Case(NamedTuple):
    name: str
    play: Callable  # takes no arguments, and returns a summary or None. Any exception is a failure
    tier: str = "ci"  # the shortest one that has the case
    side_by_side: bool = False  # may run beside other such cases
    excluded: str = ""  # why it cannot run with these options


class Workspace(contextlib.ExitStack):
    """A new directory below out/, and the processes of a case, which end with the `with` block. After a failure, all files remain.
    Otherwise the directories that match the patterns in `disposable` are removed; by default, everything is."""

    def __init__(self, *names, disposable=()):
        super().__init__()
        self.folder, self.disposable = ROOT.joinpath("out", *names), disposable
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)

    def __exit__(self, kind, failure, trace):
        super().__exit__(kind, failure, trace)
        if failure:
            failure.add_note(f"files: {self.folder}")
            return
        for path in [path for pattern in self.disposable for path in self.folder.glob(pattern)] if self.disposable else [self.folder]:
            shutil.rmtree(path, ignore_errors=True)


def cases_in_folders(functions, options, disposable=()):
    """Makes cases of a dictionary of functions, which take the path of a new directory and the options."""
    def play(name):
        with Workspace(options.suite, str(options.seed), name, disposable=disposable) as workspace:
            return functions[name](str(workspace.folder), options)
    return [Case(name, lambda name=name: play(name)) for name in functions]


def parser(suite, description, *, jobs=1, has_quick_tier=False):
    """Returns a parser of the common flags, to which the suite may add its own."""
    flags = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    flags.set_defaults(suite=suite)
    flags.add_argument("--only", metavar="NAME,...", default="", help="the case with this name, or else all whose names contain it")
    flags.add_argument("--part", metavar="K/N", type=_parse_part, default="1/1", help="every Nth case, beginning with the Kth")
    flags.add_argument("--tier", choices=TIERS if has_quick_tier else TIERS[1:], default="ci", help="default: ci")
    flags.add_argument("--seed", metavar="N", type=int, default=1, help="default: 1")
    flags.add_argument("--jobs", metavar="N", type=positive, default=jobs, help=f"cases at a time, of those that allow it (default: {jobs})")
    flags.add_argument("--list", action="store_true", help="print the selected cases, and which of them may run side by side")
    flags.add_argument("--prepare-only", action="store_true", help="install and build what the cases need, and run none")
    flags.add_argument("--prepared", action="store_true", help="skip that preparation")
    return flags


def positive(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"must be at least 1, not {text}")
    return int(text)


def _parse_part(text):
    found = re.fullmatch(r"([0-9]+)/([0-9]+)", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError(f"must be K/N with K from 1 to N, such as 2/3, not {text!r}")
    return slice(int(found[1]) - 1, None, int(found[2]))


def run(cases, options, *, prepare=lambda names: None, enter=lambda: None, apart=None):
    """Returns the exit code. `prepare` gets the names of the selected cases, and installs what they share. `enter` may then restart the
    program in namespaces. Cases run side by side in threads; if `apart` is an environment, each runs in a new process of this program
    with it."""
    try:
        selected, skipped = _select(list(cases), options)
        if len({case.name for case in selected}) < len(selected):  # each would run the other one, without end
            raise Failed("two cases have the same name")
        if selected and options.list:
            print(*(case.name + " side by side" * case.side_by_side for case in selected), sep="\n")
            return 0
        if selected and not options.prepared:
            prepare([case.name for case in selected])
            sys.argv.insert(1, "--prepared")  # for the restart
        if selected and options.prepare_only:
            return 0
        if selected:
            enter()
    except Exception as failure:
        print(f"FAILED to prepare the cases: {_explain(failure)}")
        return _close(options, [False])
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the cases end their servers
    for name, reason in skipped.items():
        print(f"skipped {name}: {reason}", flush=True)
    together = [case for case in selected if case.side_by_side and len(selected) > 1]
    results = [_attempt(case) for case in selected if case not in together]
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results += pool.map(_attempt if apart is None else lambda case: _attempt_apart(case, options, apart), together)
    return _close(options, results, len(skipped))


def _select(cases, options):
    """Returns the cases to run, and the reasons why cases that --only names do not."""
    names, named = [case.name for case in cases], set()
    for word in options.only.split(","):
        if not (matches := [word] if word in names else [name for name in names if word in name]):
            print(f"no case matches {word!r}; there are {', '.join(names)}")
            return [], {}
        named.update(matches)
    selected, skipped = [], {}
    for case in (case for case in cases if case.name in named):
        too_long = TIERS.index(case.tier) > TIERS.index(options.tier)
        if not too_long and not case.excluded:
            selected.append(case)
        elif options.only:
            skipped[case.name] = case.excluded or f"it needs --tier {case.tier}"
    return selected[options.part], skipped


def _attempt(case):
    """Prints the result, and returns whether the case has passed."""
    begun = time.monotonic()
    try:
        said = case.play()
    except (Exception, SystemExit) as failure:
        return _report_failure(case, begun, _explain(failure))
    print(f"ok {case.name} ({time.monotonic() - begun:.1f} s){f': {said}' if said else ''}\n", end="", flush=True)
    return True


def _attempt_apart(case, options, environment):
    begun = time.monotonic()
    done = subprocess.run([sys.executable, sys.argv[0], "--prepared", *_arguments_for(case)], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", check=False)
    said, closed = re.subn(rf"(?m)^{options.suite}: \d+ passed, .*\n", "", done.stdout)
    print(said, end="", flush=True)
    return done.returncode == 0 if closed else _report_failure(case, begun, f"its process has ended with {done.returncode} and without a result")


def _explain(failure):
    if isinstance(failure, Failed):
        return "\n".join([str(failure), *getattr(failure, "__notes__", [])])
    return "".join(traceback.format_exception(failure)).rstrip()


def _report_failure(case, begun, reason):
    variables = [f"{name}={shlex.quote(os.environ[name])}" for name in REPLAYED_VARIABLES if os.environ.get(name)]
    command = " ".join([*variables, shlex.join([os.path.relpath(sys.argv[0], ROOT), *_arguments_for(case)])])
    print(f"FAILED {case.name} ({time.monotonic() - begun:.1f} s): {reason}\nreplay: {command}  # at {commit()}\n", end="", flush=True)
    return False


def _arguments_for(case):
    """Returns the arguments of this run, with only this case selected."""
    selection = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    for flag in "--only", "--part", "--jobs":
        selection.add_argument(flag)
    selection.add_argument("--prepared", action="store_true")
    return ["--only", case.name, *selection.parse_known_args()[1]]


def commit():
    with contextlib.suppress(OSError, subprocess.CalledProcessError):
        return subprocess.check_output(["git", "-C", ROOT, "rev-parse", "--short", "HEAD"], stderr=subprocess.DEVNULL, text=True).strip()
    return "an unknown commit"


def _close(options, results, skipped=0):
    print(f"{options.suite}: {results.count(True)} passed, {results.count(False)} failed{f', {skipped} skipped' if skipped else ''}", flush=True)
    return 0 if results and all(results) else 1
