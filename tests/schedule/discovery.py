"""Finds the tests that are declared elsewhere: the scenarios of a script, and the programs of unit tests in CMakeLists.txt files."""
import functools
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

from model import LOADS, ROOT, WAITS, Test


def scenarios(script, selection, *flags, weights=(WAITS, LOADS), prepare=False, prefix="", **fields):
    """Yields a test for each case of a script that uses regent_test.runner. `weights` are those of the cases that may run side by side,
    and of the others. With `prepare`, a fixture runs the script's preparation for all cases, and only that fixture takes the lock."""
    command = (script, *selection.flag("tier"), *selection.flag("seed"), *flags)
    chosen = (*command, *selection.flag("only"), *selection.flag("part"))
    listed = subprocess.run([*chosen, "--list"], cwd=ROOT, capture_output=True, text=True, check=False)
    if listed.returncode != 0:
        yield Test(f"{prefix}list", (*chosen, "--list"))  # it fails, and shows why
        return
    if prepare:
        preparation = Test(f"provide/{Path(script).parent.name}", (*chosen, "--prepare-only"), LOADS, **fields)
        fields |= {"fixtures": (preparation,), "lock": ""}
        command += ("--prepared",)
    for line in listed.stdout.splitlines():
        name, _, side_by_side = line.partition(" ")
        yield Test(prefix + name, (*command, "--only", name), weights[0 if side_by_side else 1], **fields)


class UnitProgram(NamedTuple):
    path: str  # below a build directory
    text: str  # of its sources, and of the files in tests/ that these include

    @property
    def name(self):
        return Path(self.path).name

    def test(self, build, selection, skipped=(), **fields):
        """The program covers the folders whose headers it includes."""
        included = re.findall(r'^#include "((?:raft|storage|server|api)/[^"]*)"', self.text, re.M)
        folders = sorted({folder for header in included for folder in Path(header).parent.parts})
        own_skipped = ":".join(name for name in skipped if name.partition(".")[2] in self.text)
        pattern = f"*{selection.only}*" if selection.only else own_skipped and f"-{own_skipped}"
        chosen = (f"--gtest_filter={pattern}",) if pattern else ()
        return Test(self.name, (f"{build}/{self.path}", "--gtest_brief=1", *chosen), folders=tuple(folders), **fields)


@functools.cache
def _read_unit_programs(build):
    programs = []
    for line in (build / "unit_programs.tsv").read_text().splitlines():
        program, *sources = line.split("\t")
        path = Path(program).resolve().relative_to(build.resolve())
        text = "".join((ROOT / path.parent / source).read_text() for source in sources if source.endswith(".cc"))
        text += "".join((ROOT / name).read_text() for name in set(re.findall(r'^#include "(tests/[^"]+)"', text, re.M)))
        programs.append(UnitProgram(str(path), text))
    return programs


def unit_programs(selection):
    """With --only, returns the programs that can have such a test, so that only those are built."""
    programs = _read_unit_programs(ROOT / selection.build)
    if not selection.only:
        return programs
    words = re.findall(r"[A-Za-z_]\w*", selection.only)
    while words:
        if found := [program for program in programs if all(word in program.text for word in words)]:
            return found
        words.pop()  # the end of a name can be a parameter, which the source need not spell
    return []
