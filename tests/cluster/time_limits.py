"""Limits of wall-clock time. They hold on an idle machine, so only the benchmark tests/bench/limits enforces them."""
import os

SWITCH = "REGENT_TIME_LIMITS"
HANG_SECONDS = 60


def enforced():
    return os.environ.get(SWITCH) == "1"


def allowed(seconds):
    """Returns this limit in the benchmark, and a generous deadline against hangs in all other runs."""
    return seconds if enforced() else max(HANG_SECONDS, 3 * seconds)
