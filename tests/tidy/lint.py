#!/usr/bin/env python3
"""Runs the linters on all files except the older ones that lint_exempt.txt lists.

    tests/tidy/lint.py [NAME] [--since COMMIT]      only the linter with this name; only files that changed after the commit

clang-tidy, ruff, shellcheck and go vet check tests, too; mypy checks Python outside tests/. Each linter must first find a
planted mistake. Needs the generated headers in build/release. The last line is "lint: N passed, N failed".
"""
import argparse
import concurrent.futures
import hashlib
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / "support"))

from regent_test import ROOT, pypi

EXEMPT = ROOT / "tests/tidy/lint_exempt.txt"
CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "regent/lint"
GCC = Path(subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True)).parent  # has the standard library
COMPILER_FLAGS = ["-xc++", "-std=c++23", f"--gcc-install-dir={GCC}", "-I.", "-Ibuild/release", "-Wno-pragma-once-outside-header", "-Wno-cpp"]
RUN_BY_MICROK8S = '"deploy/microk8s/**"="py38"'  # the snap has its own Python


def output(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def findings(*command, folder=ROOT):
    """What a linter prints if it fails; otherwise nothing."""
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    return f"{done.stdout}{done.stderr}exit code {done.returncode}\n" if done.returncode else ""


def new_files(since):
    exempt = set(EXEMPT.read_text().splitlines())
    untracked = output("git", "ls-files", "--others", "--exclude-standard")
    names = [name for name in (output("git", "ls-files") + untracked).splitlines() if name not in exempt and Path(name).is_file()]
    if not since:
        return list(map(Path, names))
    # A header is checked with its source file, so the two count as one.
    changed = {Path(name).with_suffix("") for name in (output("git", "diff", "--name-only", since) + untracked).splitlines()}
    return [path for path in map(Path, names) if path.with_suffix("") in changed]


def language(path):
    if path.suffix:
        return {".h": ".cc"}.get(path.suffix, path.suffix)
    interpreter = re.match(rb"#!.*(python|sh\b)", path.read_bytes())
    return interpreter and {b"python": ".py", b"sh": ".sh"}[interpreter[1]]


def clang_tidy(paths):
    """Most of the time goes into the headers of libraries, so the files of a folder are first checked as one.

    If that fails, which a name that two of them use can cause, too, each is checked alone. A header is checked with its
    source file, or as one. Files that passed with the same input are skipped.
    """
    setup = output("clang-tidy-22", "--version") + Path(".clang-tidy").read_text()

    def headers(units):
        return "|".join(re.escape(str(unit.with_suffix(".h"))) for unit in units if unit.with_suffix(".h") in paths) or "^$"

    def mark(unit):
        source = output("clang++-22", *COMPILER_FLAGS, "-E", "-C", unit)
        return CACHE / hashlib.sha256((setup + headers([unit]) + source).encode()).hexdigest()

    def check(path, units):
        found = findings("clang-tidy-22", "--quiet", "--config-file=.clang-tidy", f"--header-filter={headers(units)}", path,
                         "--", *COMPILER_FLAGS)
        for unit in [] if found else units:
            marks[unit].touch()
        return found

    def check_together(units):
        with tempfile.NamedTemporaryFile("w", suffix=".cc") as joined:
            joined.writelines(f'#include "{unit}"\n' if unit.suffix == ".h" else unit.read_text() for unit in units)
            joined.flush()
            passed = len(units) > 1 and not check(joined.name, units)
        return "" if passed else "".join(check(unit, [unit]) for unit in units)

    units = [path for path in paths if path.suffix == ".cc" or path.with_suffix(".cc") not in paths]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        marks = dict(zip(units, pool.map(mark, units), strict=True))
        folders = {}
        for unit in units:
            if not marks[unit].exists():
                folders.setdefault(unit.parent, []).append(unit)
        return "".join(pool.map(check_together, sorted(folders.values(), key=len, reverse=True)))


def ruff(paths):
    return findings(pypi.install("ruff") / "ruff", "check", "--no-cache", "--select=E4,E7,E9,F,B", "--target-version=py315",
                    f"--config=per-file-target-version={{{RUN_BY_MICROK8S}}}", *paths)


def mypy(paths):
    return "".join(findings(pypi.install("mypy") / "mypy", "--strict", f"--cache-dir={CACHE}/mypy", path)
                   for path in paths if path.parts[0] != "tests")


def shellcheck(paths):
    return findings("shellcheck", "--external-sources", *paths)


def go_vet(paths):
    go = output("tests/tools/find-go").strip()
    return "".join(findings("env", "CGO_ENABLED=0", go, "vet", "-trimpath", ".", folder=folder)
                   for folder in sorted({path.parent for path in paths}))


# linter: language, a planted mistake, and a word of the finding
LINTERS = {
    clang_tidy: (".cc", "double Half(int x) { return x / 2 * 1.0; }\n", "bugprone-integer-division"),
    ruff: (".py", "print(missing)\n", "F821"),
    mypy: (".py", "def untyped(x):\n    return x\n", "no-untyped-def"),
    shellcheck: (".sh", "#!/bin/sh\necho $1\n", "SC2086"),
    go_vet: (".go", "package planted\n\nfunc F(x int) { x = x }\n", "self-assignment"),
}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", nargs="?", choices=[linter.__name__ for linter in LINTERS])
    parser.add_argument("--since")
    options = parser.parse_args()
    os.chdir(ROOT)
    CACHE.mkdir(parents=True, exist_ok=True)
    files, results = new_files(options.since), []
    for linter, (suffix, mistake, word) in LINTERS.items():
        if options.name not in (None, linter.__name__):
            continue
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "go.mod").write_text("module planted\n")
            planted = Path(folder, "planted" + suffix)
            planted.write_text(mistake)
            neighbour = Path(folder, "neighbour.cc")  # so that the mistake is checked in a group
            neighbour.write_text(f"// {folder}\n")
            found = "" if word in linter([planted, neighbour] if suffix == ".cc" else [planted]) else "the planted mistake was not found\n"
        paths = [path for path in files if language(path) == suffix]
        found += linter(paths) if paths else ""
        print(f"{'FAILED' if found else 'ok'} {linter.__name__}\n{found}", end="", flush=True)
        results.append(not found)
    print(f"lint: {results.count(True)} passed, {results.count(False)} failed")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
