"""Delays the syncs of one server, which may be a static binary. Unlike strace, it leaves other system calls alone.

A seccomp filter reports each fsync and fdatasync to a thread of this process, which lets the call go on; see seccomp_unotify(2).
"""
import concurrent.futures
import contextlib
import ctypes
import fcntl
import os
import platform
import select
import struct
import threading
from collections.abc import Callable

from regent_test import Failed

SYSTEM_CALLS = {"x86_64": (317, 74, 75), "aarch64": (277, 82, 83)}  # seccomp, fsync, fdatasync
PR_SET_NO_NEW_PRIVS = 38
SET_MODE_FILTER, FLAG_NEW_LISTENER, FLAG_CONTINUE = 1, 8, 1
LOAD_WORD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
ALLOW, NOTIFY = 0x7FFF0000, 0x7FC00000
RECEIVE, SEND, NOTIFICATION_BYTES = 0xC0502100, 0xC0182101, 80


def filter_this_thread() -> int:
    """Returns the descriptor that reports the syncs of this thread and of the processes that it starts."""
    if platform.machine() not in SYSTEM_CALLS:
        raise Failed(f"cannot delay syncs on {platform.machine()}")
    seccomp, fsync, fdatasync = SYSTEM_CALLS[platform.machine()]
    steps = [(LOAD_WORD, 0, 0, 0), (JUMP_IF_EQUAL, 2, 0, fsync), (JUMP_IF_EQUAL, 1, 0, fdatasync),
             (RETURN, 0, 0, ALLOW), (RETURN, 0, 0, NOTIFY)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    libc = ctypes.CDLL(None, use_errno=True)
    libc.prctl(PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    listener = libc.syscall(seccomp, SET_MODE_FILTER, FLAG_NEW_LISTENER, struct.pack("HP", len(steps), ctypes.addressof(code)))
    if listener < 0:
        raise Failed(f"cannot delay syncs: seccomp: {os.strerror(ctypes.get_errno())}")
    return int(listener)


def launch_filtered(launch: Callable[[], None]) -> int:
    """Returns the descriptor that reports the syncs of the process that `launch` starts."""
    with concurrent.futures.ThreadPoolExecutor(1) as filtered:  # a thread cannot drop its filter
        listener = filtered.submit(filter_this_thread).result()
        filtered.submit(launch).result()
    return listener


class SlowSyncs:
    """Controls the syncs of the process that `launch` starts, until it ends. They pass at once until `slow_down`."""

    def __init__(self, launch: Callable[[], None]) -> None:
        self.delay_seconds, self.delayed = 0.0, 0
        self.healed = threading.Event()
        self.listener = launch_filtered(launch)
        threading.Thread(target=self.supervise, daemon=True).start()

    def slow_down(self, seconds: float) -> None:
        self.delay_seconds = seconds

    def heal(self) -> None:
        """Also releases the syncs that wait."""
        self.healed.set()

    def supervise(self) -> None:
        events = select.poll()
        events.register(self.listener, select.POLLIN)
        with concurrent.futures.ThreadPoolExecutor(64) as waiting:
            while not events.poll()[0][1] & select.POLLHUP:
                notification = bytearray(NOTIFICATION_BYTES)
                with contextlib.suppress(FileNotFoundError):  # a signal has interrupted the call
                    fcntl.ioctl(self.listener, RECEIVE, notification)
                    self.delayed += self.delay_seconds > 0
                    waiting.submit(self.release, struct.unpack_from("Q", notification)[0], self.delay_seconds)
        os.close(self.listener)

    def release(self, call: int, after_seconds: float) -> None:
        self.healed.wait(after_seconds)
        with contextlib.suppress(FileNotFoundError):
            fcntl.ioctl(self.listener, SEND, struct.pack("QqiI", call, 0, 0, FLAG_CONTINUE))
