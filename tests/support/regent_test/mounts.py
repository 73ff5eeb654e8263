"""File systems that exist for a `with` block. They need root."""
import contextlib
import os
import subprocess

from regent_test import Failed


@contextlib.contextmanager
def mounted(path, *source):
    """Yields `path`, which becomes a directory if it is missing. `source` has the other arguments of mount(8)."""
    if not os.path.exists(path):
        os.makedirs(path)
    done = subprocess.run(["mount", *source, path], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"cannot mount {path}, which needs root: {done.stderr.strip()}")
    try:
        yield path
    finally:
        subprocess.run(["umount", "--lazy", path], check=True)  # a server may still use it


def tmpfs(path, size):
    """An empty disk of a size such as "100m"."""
    return mounted(path, "-t", "tmpfs", "-o", f"size={size}", "tmpfs")
