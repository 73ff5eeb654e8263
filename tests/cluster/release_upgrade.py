"""A self-healing cluster that the first release has made gains all repairs by a rolling upgrade."""
import argparse
import os
import shutil

from copies import STORE, lose_stores
from damage import LOG, damage, zero
from load import Load
from repairs import await_repair
from space import KUBERNETES_KEY, QUOTA, write_until_refused
from unvisited import log_of, require, unvisited
from upgrade import RAISING, build_older

RELEASE = "c97e74cd0cade15ef2b6108f7fa83e1adba68bec"


def count_raises(site):
    return sum(log_of(machine).count(RAISING) for machine in site.members)


def upgrade_from_release(options):
    """Only the program is replaced. The unit and the settings stay those of the release."""
    release = argparse.Namespace(**vars(options) | {"binary": build_older(RELEASE)})
    with unvisited(release, "upgrade_from_release", 4, QUOTA) as site:
        first, *_ = site.build()
        site.put(first, KUBERNETES_KEY, "0")
        with Load(site, pause=0.2) as load:
            raises = count_raises(site)
            for machine in site.members:
                require(count_raises(site) == raises, "the command format has risen before the last member was upgraded")
                site.stop(machine)
                os.remove(machine.folder + "/bin/regent")
                os.link(os.path.realpath(options.binary), machine.folder + "/bin/regent")
                site.switch_on(machine)
                site.await_whole()
            site.wait(lambda: count_raises(site) > raises, "the new command format")
            site.await_whole()
            lose_stores(site, site.roles()[1], STORE, shutil.rmtree)
            leader = site.with_role("leader")
            former = site.row(leader)["id"]
            site.switch_off(leader)
            damage(leader, LOG, zero)
            site.switch_on(leader)
            await_repair(site, leader, former)
            write_until_refused(site, first)
            site.await_whole()
        return f"{site.result()}; {load}"
