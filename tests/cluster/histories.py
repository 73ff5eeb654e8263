"""Two histories of one cluster never both acknowledge writes."""
from copies import LARGE
from damage import BLOBS, damage, flip
from scrub import SCRUB, count_starts
from spares import join_all
from unvisited import id_of, metric_of, require, status_of, unvisited


def forced_once(options):
    """A node that was started with --force-new-cluster restarts itself for a repair, and stays in its cluster."""
    with unvisited(options, "forced_once", 3, SCRUB) as site:
        first, second, third = site.machines
        first.regent("init")
        with open(first.folder + "/default/regent", "a", encoding="ascii") as settings:
            settings.write("ETCD_FORCE_NEW_CLUSTER=true\n")
        first.start()
        site.starts[first], site.members = None, site.machines
        join_all(site, [second, third], first.token())
        site.await_whole()
        site.put(first, "large", LARGE)
        site.flush(first)
        starts, pid = count_starts(first), first.pid()
        damage(first, BLOBS, flip)
        site.wait(lambda: count_starts(first) > starts and id_of(first), "the restart")
        require(len(status_of(first)["members"]) >= 3, "the node has repeated the flag")
        site.await_whole()
        require(first.pid() == pid and metric_of(first, "regent_repairs") == 1, "the node has not repaired itself")
        return site.result()


SCENARIOS = [forced_once]
