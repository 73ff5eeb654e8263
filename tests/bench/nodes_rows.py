"""Row 23: the store of a cluster with 130,000 nodes (nodes_load.h), on three members over TLS."""
import itertools

from metrics import higher, lower, path, scaled
from regent_test import Failed
from rows import Group, Row
from sizes import count_text

P99_MAX_US = 10_000
OBJECT_BYTES = 1024
FIRST_SHARE, SHARE_MIN, SHARE_MAX = 0.04, 0.001, 1
REFINEMENTS = 2


def p99(result):
    return max(result["writes_us"]["p99"], result["events_us"]["p99"])


def largest_passing(passes):
    """Doubles or halves the share until one passes and one fails, then bisects. None: no share passes."""
    good, bad, share = None, None, FIRST_SHARE
    while good is None or bad is None:
        if share < SHARE_MIN:
            return None
        if not passes(share):
            bad, share = share, share / 2
        elif share == SHARE_MAX:
            return share
        else:
            good, share = share, min(2 * share, SHARE_MAX)
    for _ in range(REFINEMENTS):
        share = (good + bad) / 2
        good, bad = (share, bad) if passes(share) else (good, share)
    return good


def run(session):
    """Finds the share in short runs. A longer run at that share includes a compaction."""
    seeds, results = itertools.count(1), {}

    def load(share, *arguments):
        result = session.run("bench_nodes", ["--share", share, "--seed", next(seeds), *arguments], urgent=True)
        session.refuse_errors(result)
        return result

    def passes(share):
        results[share] = load(share, "--seconds", 2 * session.sizes.seconds)
        return not results[share]["overloaded"] and p99(results[share]) <= P99_MAX_US

    share = largest_passing(passes)
    if share is None and session.side == "regent":
        raise Failed(f"the p99 exceeds {P99_MAX_US} µs at every share")
    share = share or min(results)  # in etcd's favour
    period = session.sizes.compact_every
    compacting = load(share, "--seconds", period, "--compact-every", period)
    return results[share] | {"whole_load_cores": results[share]["server_cores"] / share, "compacting_p99_us": p99(compacting),
                             "steps": {str(step): p99(result) for step, result in results.items()}}


def fill(session):
    session.fill(session.sizes.large_keys, OBJECT_BYTES)
    session.settle(session.sizes.settle_seconds)


def groups(sizes):
    metrics = [higher("share with a p99 of 10 ms", "%", 5, None, scaled(100, "share")),
               lower("CPU of all, scaled to the whole load", "cores", None, None, path("whole_load_cores")),
               lower(f"p99 with a compaction every {sizes.compact_every} s", "ms", None, None, scaled(1e-3, "compacting_p99_us"))]
    return [Group([Row("23", f"3 members over TLS: 130,000 nodes, {count_text(sizes.large_keys)} objects", metrics, run)],
                  sizes.large_keys / 15_000 + sizes.settle_seconds + 12 * (sizes.seconds + 1) + sizes.compact_every,
                  prepare=fill, members=3, with_tls=True, pairs_max=3)]
