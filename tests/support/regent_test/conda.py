"""Programs from conda-forge."""
import fcntl
import shutil
import subprocess
from pathlib import Path

from regent_test import Failed, programs


def install(package: str) -> Path:
    """Returns the directory with the programs of NAME=VERSION. The first call needs the network, so it must precede any network namespace."""
    prefix = programs.CACHE / package.replace("=", "-")
    prefix.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{prefix}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "complete").exists():
            if not shutil.which("micromamba"):
                raise Failed(f"install micromamba first: this test takes {package} from conda-forge")
            shutil.rmtree(prefix, ignore_errors=True)
            subprocess.run(["micromamba", "create", "--quiet", "--yes", "--prefix", str(prefix), "--override-channels",
                            "--channel", "conda-forge", package], check=True)
            (prefix / "complete").touch()
    return prefix / "bin"
