"""Delays the system calls of a running process with strace."""
import contextlib
import os
import subprocess
from pathlib import Path

from regent_test import Failed
from regent_test.checks import until


@contextlib.contextmanager
def traced(pids, *flags, output=os.devnull):
    """Attaches strace to these threads, or with the flag -f to all threads of these processes, and yields its subprocess.Popen.

    The end of the block kills strace, and the delayed calls go on. After SIGTERM, strace would wait for each thread in turn, and would
    never end if the process was killed a moment before: the kernel reports the main thread only after all others.
    """
    with subprocess.Popen(["strace", "-qq", *flags, "-o", output, *(f"-p{pid}" for pid in pids)]) as tracer:
        try:
            until(lambda: tracer.poll() is not None or not _untraced_threads(pids, "-f" in flags), "strace to attach", pause=0.01)
            if tracer.returncode is not None:
                raise Failed(f"strace cannot attach to {pids}")
            yield tracer
        finally:
            tracer.kill()


def _untraced_threads(pids, with_siblings):
    untraced = []
    for path in [path for pid in pids for path in Path(f"/proc/{pid}/task").glob(f"{'*' if with_siblings else pid}/status")]:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            if "TracerPid:\t0\n" in path.read_text(encoding="ascii"):
                untraced.append(path.parent.name)
    return untraced
