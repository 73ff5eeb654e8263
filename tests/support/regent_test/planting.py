"""Makes a program with a planted bug from a changed copy of one source file, without another build."""
import re
import shlex
import subprocess
from pathlib import Path

from regent_test import ROOT


def link_with_source(build, source, folder, flags=()):
    """Links the program of the build directory again, with the definitions in the text `source` instead of its own. Returns the path
    of the new program, which is in `folder`."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "planted.cc").write_text(source)
    cache = dict(re.findall(r"^(\w+):\w+=(.*)", Path(build, "CMakeCache.txt").read_text(), re.MULTILINE))
    compiler = [cache["CMAKE_CXX_COMPILER"], *shlex.split(cache["CMAKE_CXX_FLAGS"]), "-std=c++23", "-fPIE", "-w"]
    subprocess.run([*compiler, f"-I{ROOT}", f"-I{build}", *flags, "-c", "planted.cc"], cwd=folder, check=True)
    link = subprocess.check_output(["ninja", "-t", "commands", "-s", "server/regent"], cwd=build, text=True)
    words = [word for word in shlex.split(link) if word not in (":", "&&") and "--dependency-file" not in word]
    output = words.index("-o")
    words[output + 1] = str(folder / "regent")
    words.insert(output, str(folder / "planted.o"))  # the first definition wins
    subprocess.run([*words, "-Wl,--allow-multiple-definition"], cwd=build, check=True)
    return folder / "regent"
