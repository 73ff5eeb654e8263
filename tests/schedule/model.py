"""What a test is for the scheduler, and which options choose tests."""
import dataclasses
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
RELEASE = "build/release"

# CTest runs tests side by side while the sum of their weights is at most WEIGHT_OF_CORE for each core.
WEIGHT_OF_CORE = 3
WAITS = 1  # real processes that mostly wait
COMPUTES = 2  # one busy thread. It gets the lowest priority, so that it does not delay the processes of other tests
HOSTS = 3  # machines with systemd, or many servers
LOADS = 4  # real processes under load, or a build
ALONE = 1000  # a measurement


class Selection(NamedTuple):
    """The options of tests/run."""
    suites: tuple[str, ...] = ()
    tier: str = "quick"
    seed: int = 1
    only: str = ""
    part: str = ""
    since: str = ""
    variant: tuple[str, ...] = ()  # flags for distro
    build: str = RELEASE  # the directory with the unit tests

    def by_tier(self, quick, ci, full):
        return {"quick": quick, "ci": ci, "full": full}[self.tier]

    def flag(self, name):
        """Returns the flag of an option with its value, or nothing if the option is not set."""
        value = str(getattr(self, name))
        return (f"--{name}", value) if value else ()


@dataclasses.dataclass(frozen=True)
class Test:
    """A command that runs in the top directory, and has passed if it exits with 0."""
    name: str
    command: tuple[str, ...]
    weight: int = COMPUTES
    programs: tuple[str, ...] = ()  # files below the build directory, which tests/run builds first
    fixtures: tuple["Test", ...] = ()  # each runs once, before the tests that need it
    variables: tuple[str, ...] = ()  # NAME=VALUE
    folders: tuple[str, ...] = ()  # whose code the test covers. They become labels
    lock: str = ""  # tests with the same lock do not run at the same time
    is_one_case: bool = False  # otherwise, the counts at the end of its output are added to those of its suite

    @property
    def log(self):
        return Path("out/logs", f"{self.name}.log")
