"""The previous release, which is the only earlier program that the tests build."""
import re
import subprocess

from regent_test import ROOT, Failed

LAST_RELEASE = "f369bb0451e5ce2431c2bf6952dc4f08886a6cc0"  # 0.4.0
RAISING = "all members can read a newer command format"  # in the leader's log


def last_release() -> str:
    """Returns the path of its program. The first call on a machine builds it."""
    done = subprocess.run([ROOT / "tests/tools/release", LAST_RELEASE], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"the program of {LAST_RELEASE[:7]} cannot be built: see above")
    return done.stdout.strip()


def format_named(constant: str) -> int:
    """Returns a number of storage/disk/formats.h."""
    (number,) = re.findall(rf"{constant} = (\d+);", (ROOT / "storage/disk/formats.h").read_text())
    return int(number)


PREVIOUS_FORMAT, NEWEST_FORMAT = format_named("kPreviousFormat"), format_named("kCommandFormatNewest")
