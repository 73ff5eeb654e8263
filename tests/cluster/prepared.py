"""Machines that start from one cluster file. tests/distro has the boot orders and power failures, with the real systemd."""
import base64
import json
import re
import subprocess
from pathlib import Path

from heavy_clients import fresh_folder
from playbooks import await_role, repeat
from regent_test.checks import require, until
from regent_test.nodes import Node
from unvisited import log_of, metric_of, unvisited


def prepare(site, listed, *settings):
    """Returns the path of a new cluster file."""
    path = site.folder / f"{len(list(site.folder.glob('*.cluster')))}.cluster"
    nodes = ",".join(site.network.address(machine.name) for machine in listed)
    code, said = listed[0].run("sh", "-c", f"umask 022; regent prepare shop-17 --nodes {nodes} {' '.join(settings)} >{path}")
    require(code == 0 and path.stat().st_mode & 0o077 == 0, f"regent prepare has not written a private file: {said}")
    return path


def found(site, listed, path):
    for machine in listed[1:]:
        said = machine.regent("join", f"@{path}", "--no-wait")
        require(f"waits for {site.network.address(listed[0].name)} (no answer)" in said, f"regent join says: {said}")
    require("Nothing has changed" in listed[1].regent("join", f"@{path}", "--no-wait"), "a repetition reports a change")
    listed[1].kill()
    require("Nothing has changed" not in listed[1].regent("join", f"@{path}", "--no-wait"), "the start of the service is no change")
    listed[0].regent("join", "-", standard_input=path.read_text(encoding="ascii"))
    site.members = list(listed)
    site.await_whole()


def reinstall(machine):
    machine.kill()
    machine.set_up()


def life_of_a_cluster_file(options):
    """The file creates a cluster, admits a further machine, is revoked, and is replaced by another one."""
    with unvisited(options, "life_of_a_cluster_file", 4) as site:
        *listed, further = site.machines
        path = prepare(site, listed, "archive-keep=168h", "fleet=s3://backups/fleet/")
        found(site, listed, path)
        for line in "name=shop-17\n", "archive-keep=7d\n", "fleet=s3://backups/fleet":
            require(line in listed[1].regent("get"), f"the cluster lacks {line}")
        for machine in listed:
            repeat(machine, "join", f"@{path}")
        further.regent("join", f"@{path}")
        secret = path.read_text(encoding="ascii").split("secret = ")[1].split("-")
        require(json.loads(further.regent("token", "list", "--json")) == [{"id": secret[4].strip(), "expires": 0, "uses": 0}], "the file is not listed")
        packed = Path(further.folder, "default/regent").read_text(encoding="ascii").split("cluster/")[1][-40:].strip()
        require(not any(text in log_of(machine) for machine in site.machines for text in (secret[0], packed)), "a log shows the file")

        further.regent("token", "revoke")
        reinstall(further)
        further.refused(path.read_text(encoding="ascii"), "has revoked this cluster file")
        newer = prepare(site, listed)
        said = further.regent("join", f"@{newer}", "--no-wait")
        require(said.count("another cluster or cluster file") == 3, f"regent join says: {said}")
        other = site.folder / "other"
        other.write_text(newer.read_text(encoding="ascii").replace("shop-17", "shop-18"), encoding="ascii")
        require("the file is for shop-18" in listed[2].run("regent", "token", "accept", str(other))[1], "another site's file is accepted")
        require("regent token accept" in listed[2].run("regent", "join", f"@{newer}")[1], "a member does not say how to accept the file")
        listed[2].regent("token", "accept", str(newer))
        further.regent("status", "--wait=settled")
        before = listed[1].pid()
        require("Nothing has changed" not in listed[1].regent("join", f"@{newer}") and listed[1].pid() == before, "the member ignores the new file, or restarts")
        repeat(listed[1], "join", f"@{newer}")
        return "the file has admitted 4 machines, and none after its revocation"


def listed_spare(options):
    """The only listed machine has become a spare, and leads a new machine to the members."""
    with unvisited(options, "listed_spare", 5) as site:
        listed, *others, late = site.machines
        path = prepare(site, [listed], "standbys=1")
        for machine in listed, *others:
            machine.regent("join", f"@{path}")
        others[0].regent("drain", listed.name)
        await_role(others[0], listed, "standby")
        others[0].regent("undrain", listed.name)
        others[0].regent("set", "standbys=0")
        await_role(others[0], listed, "spare")
        until(lambda: "is a spare" in listed.run("regent", "recover")[1], "its restart as a spare")
        late.regent("join", f"@{path}")
        until(lambda: metric_of(listed, 'regent_cluster_info{name="shop-17"}') == 1, "the cluster's name in the spare's metrics")
        repeat(listed, "join", f"@{path}")
        return "a spare has referred the roll call to a member"


def removed_machines(options):
    """A playbook repeats its command on removed machines. The only listed one must not begin another cluster."""
    with unvisited(options, "removed_machines", 5) as site:
        listed, *others, spare = site.machines
        path = prepare(site, [listed], "standbys=1")
        for machine in site.machines:
            machine.regent("join", f"@{path}")
        for machine in spare, listed:
            others[0].regent("remove", machine.name, "--yes")
            until(lambda machine=machine: not machine.runs(), f"the end of {machine.name}")
            if machine is spare:
                require("as a spare" in spare.regent("join", f"@{path}"), "the removed spare does not return")
        code, said = listed.run("regent", "join", f"@{path}")
        require(code == 1 and "has belonged to a cluster" in said, f"regent join exits with {code}: {said}")
        listed.join(others[0].token())
        return "the spare has returned with the file, and the listed machine with a token"


def restored_site(options):
    """All machines are lost. One restores the archive, and the others come back with the old file."""
    with unvisited(options, "restored_site", 3) as site:
        first, second, third = site.machines
        path = prepare(site, site.machines)
        found(site, site.machines, path)
        archive = site.folder / "site.archive"
        (site.folder / "bucket").mkdir()
        first.regent("archive", "start", str(archive), f"--to={site.folder}/bucket")
        for machine in site.machines:
            reinstall(machine)
        first.regent("join", f"@{path}", "--no-wait")
        second.regent("init", "--restore", str(archive))
        third.regent("join", f"@{path}")
        site.await_whole()
        repeat(second, "join", f"@{path}")
        return site.result()


def months_or_minutes(options):
    """archive-keep=3m is refused where an operator gives it, but not in the cluster file that regent join 0.4.0 has stored."""
    folder, advice = fresh_folder(options, "months_or_minutes"), "write 90d for three months, or 180s"
    with Node(options.binary, folder, "n1", (f"--member-file-dir={folder}/system",)) as node:
        command = [options.binary, "prepare", "shop-17", f"--nodes=127.0.0.1:{node.peer_port}", "archive-keep=1h30m"]
        text = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        old = re.sub("archive-keep = .*", "archive-keep = 3m", text)
        node.start("--join=cluster/" + base64.urlsafe_b64encode(old.encode()).decode().rstrip("="))
        node.settle()
        until(lambda: "name=shop-17" in node.run("get")[1] and node.regent("get", "archive-keep") != "30d\n", "the settings of the stored file")
        kept = node.regent("get", "archive-keep").strip()
        for value in "6m", "1.5m", "3m15d", "3M", "3months":
            code, said = node.run("set", f"archive-keep={value}")
            require(code == 3 and advice in said, f"regent set archive-keep={value} exits with {code}: {said}")
        require(kept == "180s" and "archive-keep = 5400s" in text, f"regent get prints {kept}, or regent prepare writes minutes")
        for setting in "archive-keep=180s", "archive-keep=1h30m", "archive-interval=3m":
            node.regent("set", setting)

        (folder / "file").write_text(old, encoding="ascii")
        node.stop()
        node.start(f"--join=@{folder}/file")
        node.settle()
    with Node(options.binary, folder, "new") as node:
        node.start(f"--join=@{folder}/file")
        node.await_log(advice)
        require(node.process.wait(60) != 0, "a new node starts from the file")
    return "regent set and a new node have refused it, and the stored file still works"


def months_in_a_cluster_file(options):
    with unvisited(options, "months_in_a_cluster_file", 1) as site:
        [machine], advice = site.machines, "write 90d for three months"
        code, said = machine.run("regent", "prepare", "shop-17", "--nodes=10.0.0.1", "archive-keep=3m")
        require(code == 3 and advice in said, f"regent prepare exits with {code}: {said.split('secret =')[0]}")
        text = prepare(site, [machine], "archive-keep=90d").read_text(encoding="ascii")
        machine.refused(text.replace("= 90d", "= 3m"), advice)
        machine.join(text)
        return "regent prepare and regent join have refused it, and the corrected file works"


SCENARIOS = [life_of_a_cluster_file, listed_spare, removed_machines, restored_site, months_or_minutes, months_in_a_cluster_file]
