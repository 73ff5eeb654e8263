"""What a machine starts with, if its power fails directly after `regent init` or `regent join`."""
import contextlib
import shutil
import subprocess
from pathlib import Path

from machines import Machines, target_in
from regent_test import Failed
from regent_test.mounts import mounted

FILES = {"default": "regent", "units": "multi-user.target.wants/regent.service"}


def mounted_image(image, folder):
    """The journal is written only for a sync."""
    return mounted(folder, "-o", "loop,commit=600", image)


def survives(folder, name):
    """Whether a copy of the disk of `folder` has the file as it is now."""
    copy = folder.with_suffix(".after")
    with mounted_image(shutil.copy(folder.with_suffix(".image"), folder.with_suffix(".copy")), copy):
        return (copy / name).exists() and (copy / name).read_bytes() == (folder / name).read_bytes()


def power_fails_after_setup(options):
    """The settings and the enabled unit are on the disk. Canary: a file that was not synced is missed."""
    with contextlib.ExitStack() as disks, Machines(options, "power_fails_after_setup", ["n1", "n2"]) as (first, second):
        files = [(Path(machine.folder, folder), name) for machine in (first, second) for folder, name in FILES.items()]
        for folder, _ in files:
            subprocess.run(["mkfs.ext4", "-q", folder.with_suffix(".image"), "8M"], check=True, stdout=subprocess.DEVNULL)
            disks.enter_context(mounted_image(folder.with_suffix(".image"), folder))
        second.join(target_in(first.regent("init")))
        if lost := [str(folder / name) for folder, name in files if not survives(folder, name)]:
            raise Failed(f"a power failure would lose {lost}")
        settings = Path(first.folder, "default")
        for name in ("canary-1", "canary-2", "canary-3"):  # another program may sync all disks
            (settings / name).write_text(name)
            if not survives(settings, name):
                return f"{len(files)} files survive"
    raise Failed("the check does not miss a file that was not synced")


def service_cannot_be_enabled(options):
    """init starts the node, and says what is missing for the next boot."""
    with Machines(options, "service_cannot_be_enabled", ["n1"]) as (machine,):
        obstacle = Path(machine.folder, "units/multi-user.target.wants")
        obstacle.touch()
        if "may not start after a reboot" not in (said := machine.regent("init")):
            raise Failed(f"init does not warn: {said}")
        obstacle.unlink()
        if "may not start after a reboot" in (said := machine.regent("init")):
            raise Failed(f"init still warns: {said}")
    return "init warns"
