"""A node whose store alone is damaged copies the store of another member, and keeps its ID."""
import itertools
import random
import re
import shutil

from canaries import must_fail
from damage import BLOBS, TABLES, age_repairs, aside, damage, delete, empty, flip, repaired_at
from regent_test.checks import require
from regent_test.clients import text
from unvisited import id_of, log_of, metric_of, row_of, status_of, unvisited

LARGE = random.Random(1).randbytes(20_000).hex()  # goes to a blob file
STORE = "member/store-0*"
BACK_OFF_SECONDS = 30


def check_copied(machine, former, before):
    """`before` is the time of the node's repair before this one."""
    require(id_of(machine) == former, f"{machine.name} has a new ID")
    require(not aside(machine), f"{machine.name} has moved its data aside")
    require(repaired_at(machine) > before, f"{machine.name} has counted no repair")


def lose_stores(site, machines, pattern, change):
    """Damages the stores during a power failure of these machines, and waits for their repair."""
    former = {machine: site.row(machine)["id"] for machine in machines}
    for machine in machines:
        site.flush(machine)
    site.switch_off(*machines)
    for machine in machines:
        age_repairs(machine)
        damage(machine, pattern, change)
    before = {machine: repaired_at(machine) for machine in machines}
    site.switch_on(*machines)
    site.await_whole()
    for machine in machines:
        check_copied(machine, former[machine], before[machine])


def damaged_store(options):
    kinds = [(TABLES, delete), ("member/store-*/MANIFEST-*", empty), ("member/store-*/CURRENT", delete), ("member/store-current", flip),
             (STORE, shutil.rmtree)]
    with unvisited(options, "damaged_store", 4) as site:
        site.build()
        for (pattern, change), role in zip(kinds, itertools.cycle(["leader", "voter", "standby"]), strict=False):
            machine = site.with_role(role)
            lose_stores(site, [machine], pattern, change)
        must_fail(lambda: check_copied(machine, "1", 0), "has a new ID")
        must_fail(lambda: check_copied(machine, id_of(machine), repaired_at(machine)), "no repair")
        return site.result()


def two_damaged_stores(options):
    """The only sound store belongs to a member without a leader: first to the former leader, then to a follower."""
    with unvisited(options, "two_damaged_stores", 3) as site:
        site.build()
        lose_stores(site, site.roles()[1], TABLES, delete)
        leader, voters, _ = site.roles()
        lose_stores(site, [leader, voters[0]], STORE, shutil.rmtree)
        return site.result()


def damaged_value(options):
    """Only a read finds this damage."""
    with unvisited(options, "damaged_value", 4) as site:
        _, second, *_ = site.build()
        site.put(second, "large", LARGE)
        former = site.row(second)["id"]
        site.stop(second)
        damage(second, BLOBS, flip)
        site.switch_on(second)
        site.wait(site.is_whole, "the start")
        require(second.client(timeout=2).get("large") is None, "the damaged value was served")
        site.wait(lambda: metric_of(second, "regent_repairs") == 1, "the repair")
        site.await_whole()
        check_copied(second, former, 0)
        require(re.search(r"CRC mismatch in /\S+\.blob", log_of(second)), "the log does not name the damaged file")
        require(site.call(second, "kv/range", key=text("large"))["kvs"][0]["value"] == text(LARGE), "the value differs")
        return site.result()


def failing_disk(options):
    """The fourth repair in a day backs off, and the other members show the count. A month later, the count starts again."""
    with unvisited(options, "failing_disk", 4) as site:
        first, *_, last = site.build()
        identifier, times = site.row(last)["id"], []
        for _ in range(4):
            site.switch_off(last)
            damage(last, STORE, shutil.rmtree)
            site.switch_on(last)
            site.await_whole()
            times.append(repaired_at(last))
        require(times[3] - times[2] >= BACK_OFF_SECONDS, f"the fourth repair came {times[3] - times[2]} s after the third one")
        require(metric_of(last, "regent_repairs") == 4, "the node does not count four repairs")
        site.wait(lambda: row_of(status_of(first), identifier).get("repairs") == 4, "the count in the status of another member")
        require(metric_of(first, f'regent_member_repairs{{member="{last.name}"}}') == 4, "the metric of another member lacks the count")
        lose_stores(site, [last], STORE, shutil.rmtree)
        require(metric_of(last, "regent_repairs") == 1, "the repairs of last month still count")
        return f"repairs after {[later - earlier for earlier, later in itertools.pairwise(times)]} s; {site.result()}"


SCENARIOS = [damaged_store, two_damaged_stores, damaged_value, failing_disk]
