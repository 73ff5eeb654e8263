"""Rows 3c, 17 and 25: three members on one machine, sharing its cores and its disk."""
import time

from latency_rows import MANY, SHARE_OF_MAXIMUM, puts_at_rate
from metrics import at_least, at_most, cpu, latency, lower, path, rate
from rows import Group, Row
from sizes import size_text

MEMBERS = 3
CLIENTS = 300
READERS = 64
LIST_PREFIX = "/lists/"
LIST_VALUE_BYTES = 10 * 1024
SHARE_DURING_SNAPSHOT = 0.3
SNAPSHOT_VALUE_BYTES = 1024


def puts(session):
    return session.load(["--workload", "put", "--keys", session.sizes.keys, "--value-bytes", 256, "--clients", CLIENTS,
                         "--connections", 60] + session.duration())


def puts_with_learner(session):
    """Measures the put rate with a learner in addition to the three members, and its ratio to the rate without one.

    The learner joins before the load starts. If an etcd learner needs a snapshot under load, its leader retries a
    refused request without a pause (656,000 times in two minutes), and on a machine with two cores the learner never
    catches up. """
    session.server.add_learner()
    result = puts(session)
    session.server.remove_last()
    without = puts(session)
    result["with_to_without"] = result["operations_per_second"] / max(1, without["operations_per_second"])
    result["errors"] += without["errors"]
    return result


def fill(session):
    session.fill(session.sizes.keys, 256)


def reads(session):
    return session.load(["--workload", "range", "--keys", session.sizes.keys, "--clients", READERS, "--connections", 16]
                        + session.duration())


def fill_with_a_long_list(session):
    fill(session)
    session.refuse_errors(session.load(["--workload", "fill", "--prefix", LIST_PREFIX, "--keys", session.sizes.list_objects,
                                        "--value-bytes", LIST_VALUE_BYTES, "--clients", 8, "--connections", 8]))


def reads_beside_lists(session):
    """Reads single keys at half of etcd's maximum rate, while another program lists all large objects once a second."""
    rate = session.etcd_rate("range", MEMBERS) / 2
    lists = session.start_load(["--workload", "page", "--prefix", LIST_PREFIX, "--page-limit", 0, "--keys",
                                session.sizes.list_objects, "--rate", 1, "--clients", 3, "--connections", 3]
                               + session.duration(extra=1))
    result = session.load(["--workload", "range", "--keys", session.sizes.keys, "--rate", int(rate), "--clients", 1000,
                           "--connections", 16] + session.duration(), urgent=True)
    result["errors"] += lists.result()["errors"]
    return result


def puts_during_snapshot(session):
    """Measures put latencies while an empty member receives a snapshot, and their ratio to those without a snapshot."""
    arguments = ["--workload", "put", "--keys", session.sizes.keys, "--value-bytes", 256, "--rate",
                 int(session.etcd_rate("put", MEMBERS) * SHARE_DURING_SNAPSHOT)] + MANY
    without = session.load(arguments + session.duration(), urgent=True)
    session.server.remove_last()
    member = session.server.join()
    began = time.monotonic()
    puts = session.start("bench_loader", arguments + ["--seconds", 600, "--warmup", 0], urgent=True)
    member.wait_until_ready()
    result = puts.end()
    result["transfer_seconds"] = time.monotonic() - began
    result["during_to_without"] = result["latency_us"]["p99"] / max(1, without["latency_us"]["p99"])
    result["errors"] += without["errors"]
    return result


def fill_for_snapshot(session):
    """Fills the store. Together with the later puts, these are enough log entries for the new member to need a snapshot
    from etcd, too, which keeps 10,000 entries."""
    session.fill(session.sizes.snapshot_bytes // SNAPSHOT_VALUE_BYTES, SNAPSHOT_VALUE_BYTES)


def updates_at_rate(name: str, per_second: int, seconds: float, goal: float) -> Group:
    """The kernel reports CPU time in steps of 10 ms, so a low rate needs more `seconds`."""
    def run(session):
        return session.load(["--workload", "txn-update", "--value-bytes", 1024, "--rate", per_second, "--keys", 4096,
                             "--clients", 256, "--connections", MEMBERS, "--seconds", seconds, "--warmup", 2])
    return Group([Row(name, f"3 members: Kubernetes’ update of 1 kB, {per_second:,} a second", [cpu(goal), latency("p99")], run)],
                 seconds + 6, members=MEMBERS)


def groups(sizes):
    a_run = sizes.seconds + sizes.warmup + 4
    return [
        Group([Row("3c", f"3 members: put at {SHARE_OF_MAXIMUM:.0%} of etcd’s maximum",
                   [latency("p99", 3, 10), latency("p99.9", 3, 10), cpu(3)],
                   lambda session: puts_at_rate(session, sizes.keys, session.duration(), MEMBERS))], a_run, members=MEMBERS),
        Group([Row("17", f"3 members: put 256 B, {CLIENTS} clients", [rate(2, 4), cpu()], puts)], a_run, members=MEMBERS),
        Group([Row("17l", "3 members and a learner: put 256 B", [rate(), at_least("rate with / without it", None, None,
                                                                               path("with_to_without"))],
                   puts_with_learner)], 2 * a_run + 5, members=MEMBERS),
        Group([Row("17r", f"3 members: range of one key, linearizable, {READERS} clients", [rate(3), cpu(4)], reads)],
              a_run + sizes.keys / 10_000, prepare=fill, members=MEMBERS),
        Group([Row("17b", f"3 members: the same at half of etcd’s maximum, beside a LIST of "
                   f"{size_text(sizes.list_objects * LIST_VALUE_BYTES)} a second", [latency("p99")], reads_beside_lists)],
              a_run + sizes.keys / 10_000 + sizes.list_objects / 500, prepare=fill_with_a_long_list, members=MEMBERS),
        Group([Row("17s", f"3 members: put at {SHARE_DURING_SNAPSHOT:.0%} of etcd’s maximum while one of them receives a "
                          f"snapshot of {size_text(sizes.snapshot_bytes)}",
                   [latency("p99"), at_most("p99 / without a snapshot", 2, None, path("during_to_without")),
                    lower("until the member is ready", "s", None, None, path("transfer_seconds"))], puts_during_snapshot)],
              a_run + 30 + sizes.snapshot_bytes / 20e6, prepare=fill_for_snapshot, pairs_max=3,
              flags=["--snapshot-catchup-entries=100"], members=MEMBERS),
        updates_at_rate("25a", 50, 5 * sizes.seconds, 4),
        updates_at_rate("25b", 2000, sizes.seconds, 2.5),
    ]
