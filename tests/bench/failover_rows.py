"""Row 18: the pause in writes after the leader of three members is lost."""
import contextlib
import signal
import statistics
import threading
import time

from metrics import lower, path
from regent_test import Failed
from regent_test.clients import NO_ANSWER, fetch
from rows import Group, Row

PUT_INTERVAL_SECONDS = 0.01
PATIENCE_SECONDS = 15


def seconds_until_a_put(members):
    """Starts a new put at short intervals, because one that reaches the lost leader may hang."""
    began, answered = time.monotonic(), []

    def put(member):
        with contextlib.suppress(*NO_ANSWER):
            status, _ = fetch("127.0.0.1", member.client_port, "/v3/kv/put", {"key": "YQ==", "value": "Yg=="}, timeout=2)
            if status == 200:
                answered.append(time.monotonic())

    count = 0
    while not answered:
        if time.monotonic() > began + PATIENCE_SECONDS:
            raise Failed(f"no put succeeds within {PATIENCE_SECONDS} s")
        threading.Thread(target=put, args=[members[count % len(members)]], daemon=True).start()
        count += 1
        time.sleep(PUT_INTERVAL_SECONDS)
    return min(answered) - began


def lose_leaders(how):
    """The connections of a stopped process stay open and silent, like those of a machine without power."""
    def run(session):
        pauses = []
        for _ in range(session.sizes.failovers):
            seconds_until_a_put(session.server.members)
            leader = session.server.leader()
            leader.process.send_signal(how)
            pauses.append(1000 * seconds_until_a_put([member for member in session.server.members if member is not leader]))
            leader.stop("SIGKILL")
            leader.launch()
            leader.wait_until_ready()
            session.settle(1)
        return {"median_ms": statistics.median(pauses), "longest_ms": max(pauses), "pauses_ms": pauses, "errors": 0}
    return run


def groups(sizes):
    def row(name, title, how, goal):
        return Row(name, f"3 members: {title}, {sizes.failovers} times",
                   [lower("pause in writes, median", "ms", goal, None, path("median_ms")),
                    lower("longest", "ms", None, None, path("longest_ms"))], lose_leaders(how))
    return [Group([row("18a", "the leader is killed", signal.SIGKILL, 10), row("18b", "the leader loses power", signal.SIGSTOP, 1)],
                  5 + 7 * sizes.failovers, members=3)]
