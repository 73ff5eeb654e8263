"""The library of the tests with real processes. The script of a suite adds tests/support to sys.path.

runner           the command line of a suite, its cases and their results
programs         where the program under test and the tools are
conda, pypi      programs from conda-forge, and Python packages
checks           conditions, waits and commands
server_process   a server with its log; nodes and object_stores build on it
nodes, clusters  Regent and etcd as real processes
ports            ports that no other test uses
mounts           small disks and other mounts
tracing          delays of system calls
planting         a copy of the program with a planted bug
clients          HTTP and etcd's JSON API
threads          clients that work beside a test
"""
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


class Failed(Exception):
    """A test or a measurement has failed; the message says why."""
