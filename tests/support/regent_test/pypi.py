"""Packages from PyPI, in the versions of tests/tools/python-packages.txt. The first call for a package needs the network, so it must
precede any network namespace."""
import fcntl
import hashlib
import subprocess
import sys
import sysconfig
from pathlib import Path

from regent_test import ROOT, programs

VERSIONS = ROOT / "tests/tools/python-packages.txt"


def install(*packages: str, parent: Path = programs.CACHE) -> Path:
    """Returns the directory with the programs of a virtual environment that has the packages. Its `python` can import them."""
    home = parent / ("python-" + hashlib.sha256(repr((packages, VERSIONS.read_text(), sys.version)).encode()).hexdigest()[:12])
    parent.mkdir(parents=True, exist_ok=True)
    with open(f"{home}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (home / "complete").exists():
            python = Path(sys.executable).resolve()  # other users may be unable to follow a link in a home directory
            subprocess.run([python, "-m", "venv", "--clear", "--without-pip", home], check=True)
            subprocess.run([sys.executable, "-m", "pip", "--python", home, "install", "--quiet", "--disable-pip-version-check",
                            "--constraint", VERSIONS, *packages], check=True)
            (home / "complete").touch()
    return home / "bin"


def make_importable(*packages: str) -> None:
    sys.path.insert(1, sysconfig.get_path("purelib", "venv", {"base": str(install(*packages).parent)}))
