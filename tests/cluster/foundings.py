"""Machines with a cluster file must never create an empty cluster beside existing data."""
import contextlib
import re
import shutil
import subprocess
import textwrap
from pathlib import Path

from heavy_clients import fresh_folder
from late_disks import await_whole, take_disk, write_keys
from prepared import found, prepare, reinstall
from regent_test import ROOT
from regent_test.checks import require, until
from regent_test.nodes import FAST_FLAGS, Node
from unvisited import FAST, id_of, unvisited


def settings_of(machine):
    return Path(machine.folder, "default/regent")


def refusal(machine, *words):
    code, said = machine.run("regent", *words)
    require(code == 1, f"on {machine.name}, regent {words[0]} exits with {code}: {said}")
    return said


def late_disks_without_systemd(options):
    """The cluster is created with the flag of the shipped static pod. Its nodes then start without that flag and without their disks."""
    folder = fresh_folder(options, "late_disks_without_systemd")
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(Node(options.binary, folder, f"n{number}", (*FAST_FLAGS, f"--join=@{folder}/file")))
                 for number in range(1, 4)]
        listed = ",".join(f"127.0.0.1:{node.peer_port}" for node in nodes)
        (folder / "file").write_text(subprocess.check_output([options.binary, "prepare", "shop-17", "--nodes", listed], text=True), encoding="ascii")
        for node in nodes:
            node.start(f"--member-file-dir={node.data}-member")
        write_keys(nodes[0])
        await_whole(nodes)
        for node in nodes:
            node.kill()
        disks = [take_disk(node.data) for node in nodes]
        for node in nodes:
            node.start(*([f"--member-file-dir={node.data}/inside"] if node is nodes[0] else []))
        for node in nodes:
            until(lambda node=node: "with --member-file-dir" in node.logged() or node.client(timeout=1).status(), f"the decision of {node.name}")
            require(node.client(timeout=1).status() is None, f"{node.name} serves an empty cluster")
        for disk in disks:
            stack.enter_context(disk())
        await_whole(nodes)
    pod = Path(ROOT, "deploy/kubernetes/self-healing-pod.yaml").read_text(encoding="ascii")
    flag = re.search(r"- --member-file-dir=(\S+)", pod)
    require(flag and f"mountPath: {flag[1]}\n" in pod and f" path: {flag[1]}\n" in pod, "the static pod keeps no member file on its host")
    return "the nodes have waited for their disks"


def reimage(site, machine):
    """Only the data disk survives."""
    site.stop(machine)
    disk = site.folder / "disk"
    Path(machine.folder, "lib/regent").rename(disk)
    machine.set_up()
    disk.replace(Path(machine.folder, "lib/regent"))
    settings_of(machine).write_text(FAST, encoding="ascii")


def reimaged_machines(options):
    """All systems are reinstalled. One machine first gets the file of another site."""
    with unvisited(options, "reimaged_machines", 3) as site:
        first, second, third = site.machines
        path, foreign = prepare(site, site.machines), prepare(site, site.machines)
        found(site, site.machines, path)
        ids = list(map(id_of, site.machines))
        for machine in site.machines:
            reimage(site, machine)
        require("waits for the other members" in (said := first.regent("join", f"@{path}", "--no-wait")), f"regent join says: {said}")
        second.regent("join", f"@{path}")
        require("does not accept this cluster file" in (said := refusal(third, "join", f"@{foreign}")), f"regent join says: {said}")
        require("ETCD_JOIN" not in settings_of(third).read_text(encoding="ascii"), "the machine has stored another site's file")
        third.regent("join", f"@{path}")
        site.await_whole()
        require(list(map(id_of, site.machines)) == ids, "a node has not started with its data")
        for machine in site.machines:
            require("Nothing has changed" in machine.regent("join", f"@{path}"), f"{machine.name} has not stored the file")
        site.stop(third)
        require("must run" in (said := refusal(third, "join", f"@{foreign}")) and not third.runs(), f"on a stopped node, regent join says: {said}")
        return site.result()


def missing_machine(options):
    """The first listed machine comes late, and is then the only one with the data."""
    with unvisited(options, "missing_machine", 3) as site:
        late, second, third = site.machines
        path, address = prepare(site, site.machines), site.network.address
        without = "--without=" + address(late.name)
        second.regent("join", f"@{path}", "--no-wait")
        require(f"waits for {address(third.name)} (no answer)" in (said := refusal(second, "create", without)), f"regent create says: {said}")
        third.regent("join", f"@{path}", "--no-wait")
        require(f"run this command on {address(second.name)}" in (said := refusal(third, "create", without)), f"regent create says: {said}")
        second.regent("create", without)
        third.regent("status", "--wait=settled")
        require("does not wait" in (said := refusal(second, "create", without)), f"a repeated regent create says: {said}")
        late.regent("join", f"@{path}")
        site.members = site.machines
        site.await_whole()
        late.kill()
        for machine in second, third:
            reinstall(machine)
        for machine in second, third:
            machine.regent("join", f"@{path}", "--no-wait")
        site.hold(3, lambda: id_of(second) is None and id_of(third) is None, "the reinstalled machines have created a cluster")
        late.start()
        site.wait(lambda: late.run("regent", "recover", "--yes")[0] == 0, "the recovery")
        site.await_whole()
        return site.result()


def mailed_file(options):
    """The nodes are separated by semicolons, and a mail has wrapped the lines and added a greeting."""
    with unvisited(options, "mailed_file", 3) as site:
        first, *others = site.machines
        path = prepare(site, site.machines)
        text = re.sub("nodes = .*", lambda line: line[0].replace(",", " ;"), path.read_text(encoding="ascii"))
        path.write_text(text, encoding="ascii")
        said = first.regent("join", f"@{path}", "--no-wait")
        require(said.count("(no answer)") == 2, f"regent join says: {said}")
        for machine, columns in zip(others, (72, 35), strict=True):
            wrapped = "\n".join(textwrap.fill(line, columns) for line in text.splitlines())
            machine.regent("join", "-", "--no-wait", standard_input=f"Hello Ann,\n\nhere is the file:\n\n{wrapped}\n\nRegards,\nBob\n")
        site.members = site.machines
        site.await_whole()
        return site.result()


def file_of_another_site(options):
    """A single member is restarted with a file that has not created its cluster."""
    with unvisited(options, "file_of_another_site", 2) as site:
        member, holder = site.build(1)
        path = prepare(site, [member])
        with settings_of(member).open("a", encoding="ascii") as settings:
            settings.write(f"ETCD_JOIN=@{path}\n")
        member.start()
        site.write(member)
        site.hold(3, lambda: "shop-17" not in member.regent("get"), "the member has taken the file's name")
        said = holder.regent("join", f"@{path}", "--no-wait")
        require("another cluster or cluster file" in said, f"regent join says: {said}")
        member.regent("token", "accept", str(path))
        holder.regent("status", "--wait=settled")
        return "the file has admitted a machine only after regent token accept"


def key_of(machine):
    return Path(machine.folder, "lib/regent/fixtures/peer/key.pem").read_bytes()


def booted_image(options):
    """The image has waited for other machines. Its clones create a cluster, and join it with the file and with a token."""
    with unvisited(options, "booted_image", 4) as site:
        image, *clones = site.machines
        founder, with_file, with_token = site.members = clones
        image.regent("join", f"@{prepare(site, site.machines)}", "--no-wait")
        image.kill()
        for clone in clones:
            shutil.copytree(f"{image.folder}/lib", f"{clone.folder}/lib", dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.sock"))
        path = prepare(site, [founder])
        founder.regent("join", f"@{path}")
        require(key_of(founder) != key_of(image), "the creator of the cluster has the image's key")
        with_file.regent("join", f"@{path}")
        require(key_of(with_file) != key_of(image), "a machine that has joined with the file has the image's key")
        with_token.regent("join", "--move-data-aside", founder.token())
        require(key_of(with_token) != key_of(image), "a machine that has joined with a token has the image's key")
        site.await_whole()
        before = key_of(image)
        image.regent("init")
        require(key_of(image) != before, "regent init has kept the image's key")
        return "no member has the image's key"


SCENARIOS = [late_disks_without_systemd, reimaged_machines, missing_machine, mailed_file, file_of_another_site, booted_image]
