"""Row 7: lists of large objects.

The server is restarted before each measurement, so that a list does not reuse memory allocated for the previous one.
Then all objects are read once in small pages, to fill the caches (etcd reads its whole file when it starts). Memory
beyond that is caused by the list itself.
"""
from metrics import Metric, latency, lower, path, scaled
from rows import Group, Row
from sizes import count_text

VALUE_BYTES = 10 * 1024
SMALL_PAGE = 20
ONE_LIST = 10_000  # at least the number of objects, so one request returns all of them


def listing(workload, page_limit, clients):
    def run(session):
        sizes = session.sizes
        session.server.restart()
        session.refuse_errors(session.load(["--workload", "page", "--page-limit", SMALL_PAGE, "--seconds", 3600, "--warmup", 0,
                                            "--operations", -(-sizes.list_objects // SMALL_PAGE)]))
        with session.server.memory_peak() as memory:
            result = session.load(["--workload", workload, "--page-limit", page_limit, "--clients", clients,
                                   "--connections", clients, "--operations", sizes.lists * clients, "--seconds", 3600,
                                   "--warmup", 0])
        return result | memory.result()
    return run


def reads_beside_lists(session):
    """Reads a key that does not exist a thousand times a second, while another program lists all objects once a second."""
    lists = session.start("bench_loader", ["--workload", "page", "--page-limit", 0, "--rate", 1] + session.duration(extra=1),
                          reluctant=True)
    result = session.load(["--workload", "range", "--prefix", "/small/", "--rate", 1000, "--clients", 1000] + session.duration(),
                          urgent=True)
    result["errors"] += lists.result()["errors"]
    return result


def groups(sizes):
    what = f"LIST {count_text(sizes.list_objects)} × 10 KiB"
    ways = [("7a", "whole", "page", 0, 1), ("7b", "pages of 10,000", "page", ONE_LIST, 1),
            ("7c", "RangeStream", "stream", 0, 1), ("7d", "whole, 5 at once", "page", 0, 5)]
    metrics = [lower("server CPU", "ms/list", 2, 3, scaled(0.001, "server_cpu_us_per_operation")),
               lower("peak extra memory", "MB", 5, 50, path("extra_resident_mb")),
               lower("of it anonymous", "MB", None, None, path("extra_anonymous_mb")),
               lower("peak memory in all", "MB", None, None, path("peak_mb"))]
    rows = [Row(name, f"{what}, {way}", metrics, listing(workload, limit, clients))
            for name, way, workload, limit, clients in ways]
    longest = Metric("longest", "µs", "lower", 10_000, None, path("latency_us", "max"), own=True)
    rows.append(Row("7e", f"range of one key beside a {what}", [latency("p99"), longest], reads_beside_lists))
    return [Group(rows, 12 + sizes.seconds + sizes.list_objects / 500,
                  prepare=lambda session: session.fill(sizes.list_objects, VALUE_BYTES))]
