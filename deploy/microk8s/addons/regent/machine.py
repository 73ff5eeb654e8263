"""This machine: the snap's layout, programs, and files that survive a power loss."""
from __future__ import annotations

import contextlib
import fcntl
import json
import os
import shutil
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any, Callable, Iterator, TypeVar

SNAP = Path("/snap/microk8s/current")
DATA = Path("/var/snap/microk8s/current")
LOCKS = DATA / "var/lock"
STATE = Path("/var/snap/microk8s/common/regent")
STEP_SECONDS_MAX = 3600
Result = TypeVar("Result")


class Failure(Exception):
    """A problem whose text is for the operator."""


def run(*command: str | Path, stdin: str = "", seconds: int = STEP_SECONDS_MAX, accepted: tuple[int, ...] = (0,)) -> str:
    """Returns the standard output. It may hold a token, so no error shows it. Only the snap's programs get the snap's libraries."""
    environment = None if SNAP in Path(command[0]).parents else {"PATH": os.environ["REAL_PATH"], "HOME": "/root"}
    name = f"{Path(command[0]).name} {command[1]}"
    try:
        done = subprocess.run(command, input=stdin, capture_output=True, encoding="utf-8", errors="replace", env=environment,
                              timeout=seconds, check=False, close_fds=False)
    except subprocess.TimeoutExpired:
        raise Failure(f"{name} did not finish within {seconds} s.") from None
    if done.returncode not in accepted:
        raise Failure(f"{name} failed with exit code {done.returncode}: {done.stderr.strip()[-600:]}")
    return done.stdout


def kubectl(*words: str) -> str:
    return run(SNAP / "kubectl", *words, f"--kubeconfig={DATA}/credentials/client.config", seconds=30)


def daemon(action: str, name: str) -> None:
    run("systemctl", action, f"snap.microk8s.daemon-{name}.service")


def retry(attempt: Callable[[], Result], seconds: int = 120) -> Result:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(Failure, OSError):
            return attempt()
        time.sleep(1)
    return attempt()


def is_local(address: str) -> bool:
    """Asks the routing table, and sends nothing."""
    with contextlib.suppress(OSError):
        family, kind, _, _, target = socket.getaddrinfo(address, 1, type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, kind) as probe:
            probe.connect(target)
            return bool(probe.getsockname()[0] == target[0])
    return False


def read(path: Path) -> str:
    """A missing file is empty. write() reproduces all bytes."""
    return path.read_bytes().decode(errors="surrogateescape") if path.exists() else ""


def read_record(path: Path) -> dict[str, Any] | None:
    return dict(json.loads(read(path))) if path.exists() else None


def write(path: Path, text: str = "") -> None:
    """Replaces a file atomically and durably. It keeps its owner and mode; a new one is private."""
    path = path.resolve()
    with tempfile.NamedTemporaryFile(dir=path.parent, delete=False) as file:
        file.write(text.encode(errors="surrogateescape"))
        if path.exists():
            os.chown(file.name, path.stat().st_uid, path.stat().st_gid)
            shutil.copymode(path, file.name)
        file.flush()
        os.fsync(file.fileno())
    os.replace(file.name, path)
    sync_directory(path.parent)


def remove(path: Path) -> None:
    path.unlink(missing_ok=True)
    sync_directory(path.parent)


def sync_directory(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def sync_services() -> None:
    """Makes durable what other programs have installed, enabled or moved."""
    run("sync", "--file-system", "/etc", "/usr/local", "/var/lib", DATA)


def move_aside(paths: list[Path], store: str) -> None:
    """The add-on never deletes a store's data."""
    if paths:
        aside = Path(tempfile.mkdtemp(prefix=time.strftime(f"old-{store}-%Y%m%d-%H%M%S-"), dir=STATE))
        for path in paths:
            (aside / path.parent.name).mkdir(exist_ok=True)
            run("mv", path, aside / path.parent.name)


@contextlib.contextmanager
def locked(name: str, *, wait: bool) -> Iterator[None]:
    with os.fdopen(os.open(STATE / f"{name}.lock", os.O_CREAT, 0o600)) as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
        except BlockingIOError:
            raise Failure("Another command of the add-on is running on this node. Wait until it ends.") from None
        os.set_inheritable(file.fileno(), True)  # a program that outlives this one keeps the lock
        yield
