"""Finds the programs that tests run."""
import os
from pathlib import Path

from regent_test import ROOT

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "regent")  # outlives the clone
SHIPPED, STATIC = "build/package/server/regent", "build/package/server/regent-static"
SANITIZER_VARIABLES = ("ASAN_OPTIONS", "UBSAN_OPTIONS", "LSAN_OPTIONS")


def under_test(default="build/release/server/regent"):
    """Returns the absolute path of Regent. The variable SERVER overrides the default."""
    return os.path.abspath(os.environ.get("SERVER") or ROOT / default)


def tool(name):
    """Returns the absolute path of a program of tests/tools/build. The directory in ETCD_TOOLS is searched first."""
    folder = os.environ.get("ETCD_TOOLS")
    return os.path.abspath(Path(folder, name) if folder and Path(folder, name).exists() else ROOT / "out/tools" / name)


def binary_of(server):
    """`server` is "etcd" or "regent"."""
    return tool("etcd") if server == "etcd" else under_test()


def default_to_eight_cpus():
    """Most users have more CPUs than the machine of the tests, and the servers then start further threads."""
    os.environ.setdefault("ETCD_CPUS", "8")


def environment(**variables):
    """Returns an environment with only these variables, the options of the sanitizers, and ETCD_CPUS."""
    return {name: os.environ[name] for name in (*SANITIZER_VARIABLES, "ETCD_CPUS") if name in os.environ} | variables
