"""A site whose machines lose all unsynced data when they are switched off."""
import os
import random
import signal
import subprocess

from damage import age_repairs
from regent_test import ROOT, processes
from regent_test.checks import require
from unvisited import Site

DROPFS = os.path.join(ROOT, "build/release/tests/crash/dropfs")


def disk_of(machine):
    return machine.folder + "/disk"


def link_lib(machine, target):
    os.symlink(target, machine.folder + "/lib.new")
    os.replace(machine.folder + "/lib.new", machine.folder + "/lib")


class PoweredSite(Site):
    """A machine's /var/lib is a link. While the machine runs, it leads to a dropfs; otherwise to the files behind that, so
    that changes of the test are durable. A month passes during each power failure, as far as repairs are concerned."""

    def __init__(self, network):
        super().__init__(network)
        self.file_systems, self.chance, self.losses = {}, random.Random(), 0

    def install_disks(self, machines, seed):
        """Requires an empty directory disk_of(machine)."""
        self.chance.seed(seed)
        for machine in machines:
            os.rmdir(machine.folder + "/lib/regent")
            os.rmdir(machine.folder + "/lib")
            os.mkdir(machine.folder + "/mounted")
            os.mkdir(disk_of(machine) + "/files")
            self.file_systems[machine] = None
            self.mount(machine)

    def mount(self, machine):
        command = [DROPFS, disk_of(machine) + "/files", machine.folder + "/mounted", "--seed", str(self.chance.randrange(1 << 30))]
        self.file_systems[machine] = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        require(self.file_systems[machine].stdout.readline() == "mounted\n", "cannot mount a file system in user space")
        link_lib(machine, "mounted")

    def switch_on(self, *machines):
        for machine in machines:
            if machine in self.file_systems and not processes.running(self.file_systems[machine]):
                self.mount(machine)
        super().switch_on(*machines)

    def switch_off(self, *machines):
        super().switch_off(*machines)
        for machine in machines:
            if file_system := self.file_systems.get(machine):
                self.file_systems[machine] = None
                link_lib(machine, "disk/files")
                file_system.send_signal(signal.SIGUSR1)
                said = file_system.communicate()[0]
                require(file_system.returncode == 0 and said.startswith("power loss: "), f"the disk of {machine.name} has failed: {said}")
                self.losses += not said.startswith("power loss: 0 files and 0 names")
                age_repairs(machine)
