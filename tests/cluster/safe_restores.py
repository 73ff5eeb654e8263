"""With the defaults, a restore repeats no revision, keeps the site's protection, and never replaces an archive by an empty one."""
import os
import re
import secrets
import shlex
import shutil
import subprocess
import time
from pathlib import Path

from checked_files import read_checked, write_checked
from mock_bucket import MockBucket
from prepared import found, prepare, reinstall
from regent_test import ROOT
from regent_test.checks import require
from regent_test.clients import text
from scrub import await_scrub
from space import small_disks
from unvisited import data_of, status_of, unvisited

BUCKET_ADDRESS = ("10.77.0.254", 9000)
ASIDE = "--move-data-aside"


def refused(machine, words, *reasons):
    code, said = machine.run("regent", *map(str, words))
    require(code == 1 and all(reason in said for reason in reasons), f"regent {words} must fail with {reasons}; it exits with {code}: {said}")
    return said


def value_of(site, machine, key):
    return next((kv["value"] for kv in site.call(machine, "kv/range", key=text(key)).get("kvs", [])), None)


def warnings_of(machine):
    return "\n".join(status_of(machine)["warnings"])


def back_up(site, machine):
    return Path(re.search(r"^/.*", machine.regent("backup", f"--to={site.folder}/backups"), re.MULTILINE)[0])


def start_archive(site, machine, bucket):
    machine.regent("set", "archive-interval=1s")
    machine.regent("archive", "start", f"{site.folder}/site.archive", *bucket.flags("site"))
    return f"{site.folder}/site.archive"


def await_archive(site, machine):
    site.wait(lambda: status_of(machine)["archive"]["age_seconds"] == 0, "all changes in the archive")


def stop_and_erase(site, machine):
    site.stop(machine)
    shutil.rmtree(data_of(machine))
    shutil.rmtree(Path(machine.folder, "lib/regent-member"))


def restores_repeat_no_revision(options):
    """One backup is restored again and again: with the flags that the manual of 0.4.0 gave, and without any."""
    with unvisited(options, "restores_repeat_no_revision", 1) as site:
        node, = site.build()
        saved, backup = site.put(node, "/registry/namespaces/kube-system", "value"), back_up(site, node)
        restore = ("restore", str(backup), "--self-healing", "--data-dir=/var/lib/regent")
        billion = ("--bump-revision=1000000000", "--mark-compacted")
        for flags in billion, billion, (), ():
            seen = site.put(node, "later", "value")
            stop_and_erase(site, node)
            node.regent(*restore, *flags)
            node.start()
            require(site.revision(node) > seen and not value_of(site, node, "later"), f"after revision {seen}, the store has {site.revision(node)}")
        stop_and_erase(site, node)

        static = ("restore", str(backup), "--name=a", "--initial-cluster=a=http://localhost:2380,b=http://localhost:2390")
        advice = re.search(r"--bump-revision \d+ --mark-compacted", refused(node, (*static, "--data-dir=/var/lib/a"), "Kubernetes"))[0].split()
        first, second = (int(re.search(r"as revision (\d+)", node.regent(*static, *advice, f"--data-dir=/var/lib/{name}"))[1]) for name in "ab")
        require(first == second > seen, f"after revision {seen}, two members begin at {first} and {second}")

        write_checked(backup, [re.sub("^time .*", f"time {int(time.time()) + 3600:016x}", line) for line in read_checked(backup)])
        refused(node, restore, "the clock shows", "before the source was written")
        node.regent(*restore, "--keep-revisions")
        node.start()
        require(site.revision(node) == saved, f"--keep-revisions gives revision {site.revision(node)} instead of {saved}")
        return "each restore began above the revisions before it"


def recoveries_repeat_no_revision(options):
    """The first recovered machine is lost, too, before the other one has heard of it."""
    with unvisited(options, "recoveries_repeat_no_revision", 3) as site:
        seen = 0
        site.switch_off(*site.build())
        for machine in site.machines[:2]:
            site.switch_on(machine)
            site.wait(lambda machine=machine: machine.run("regent", "recover", "--yes")[0] == 0, f"the recovery of {machine.name}")
            require(site.revision(machine) > seen, f"after revision {seen}, {machine.name} begins at {site.revision(machine)}")
            seen = site.put(machine, "later", machine.name)
            site.switch_off(machine)
        return "the second recovery began above the first"


def restore_in_one_command(options):
    """A site with all protections goes back to a directory backup, on a machine that did not create it."""
    with unvisited(options, "restore_in_one_command", 4) as site, MockBucket(site.folder, BUCKET_ADDRESS) as bucket:
        *listed, further = site.machines
        first, second, third = listed
        path = prepare(site, listed, "voters=5", "archive-keep=90d")
        found(site, listed, path)
        site_file = start_archive(site, first, bucket)
        first.regent("set", "fleet=s3://backups/fleet")
        settings, backup = first.regent("get"), back_up(site, second)
        site.put(first, "later", "value")

        restore = ("init", "--restore", str(site.folder / "backups"), ASIDE)
        refused(second, restore[:-1], ASIDE)
        refused(second, restore, "n1 (10.77.0.1) and n3 (10.77.0.3)", "systemctl disable --now regent")
        refused(further, restore, "n1 (10.77.0.1), n2 (10.77.0.2) and n3 (10.77.0.3)")
        site.stop(first)
        site.stop(third)
        table = next(backup.parent.glob("files/*.sst-*"))
        intact, process = table.read_bytes(), second.pid()
        table.write_bytes(intact[:-1] + b"?")
        refused(second, restore, "is damaged")
        require(second.runs() and second.pid() == process and not [*data_of(second).glob("member-*"), *data_of(second).glob("verifying")], "a refused restore has changed the node")
        table.write_bytes(intact)

        said = second.regent(*restore)
        require("regent archive start FILE" in said and "regent token accept FILE" in said, f"the restore does not say what is missing: {said}")
        join = re.search("regent (join .*)", said)[1].split()
        for machine in first, third:
            machine.regent(*join)
        site.await_whole()
        require("The old data" not in third.regent(*join), "the repeated line has moved the restored data aside")
        require(not value_of(site, first, "later") and first.regent("get") == settings, f"the settings are now {first.regent('get')}")
        further.refused(path.read_text(encoding="ascii"), "since a restore")
        second.start()
        site.await_whole()
        require(all(words in warnings_of(third) for words in ("no archive since its restore", "cluster file admits no", "fleet fail")), warnings_of(third))
        third.regent("archive", "start", site_file)
        third.regent("token", "accept", str(path))
        further.regent("join", f"@{path}")
        site.wait(lambda: not any(map(warnings_of, listed)), "a status without warnings")
        require(back_up(site, second) == backup and list(site.folder.glob("backups/former-clusters/n2-*/backup-*")), "the backups do not go on")
        return site.result()


def former_log_moves_aside(options):
    """The former log moves aside with its data, also if only the log has survived."""
    with unvisited(options, "former_log_moves_aside", 1, "ETCD_WAL_DIR=/var/lib/log\n") as site:
        node, = site.build()
        restore = ("init", "--restore", str(back_up(site, node)))
        for count in 1, 2:
            site.put(node, "later", "value")
            if count == 2:
                stop_and_erase(site, node)
            refused(node, restore, ASIDE)
            node.regent(*restore, ASIDE)
            logs = list(Path(node.folder).glob("lib/log/member-*/0000000000000001.*"))
            require(len({log.parent for log in logs}) == count and not value_of(site, node, "later"), f"the former logs are {logs}")
        return "both former logs are kept"


def restore_taken_back(options):
    """A restore refuses a disk on which the node could not start, and the data that a restore moves aside can be restored."""
    with unvisited(options, "restore_taken_back", 1) as site:
        node, = site.machines
        with small_disks([node.folder + "/lib"]):
            site.build()
            restore = ("init", "--restore", str(back_up(site, node)), ASIDE)
            site.put(node, "later", "value")
            ballast = Path(node.folder, "lib/ballast")
            with ballast.open("wb") as file:
                os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(ballast).free - (4 << 20))
            refused(node, restore, "too little space", "Nothing was changed")
            ballast.unlink()
            node.regent(*restore)
            aside, = data_of(node).glob("member-*")
            require(not value_of(site, node, "later") and not list(aside.glob("reserve*")), "the first restore has kept too much")
            node.regent("init", "--restore", f"/var/lib/regent/{aside.name}", ASIDE)
            require(value_of(site, node, "later") == text("value"), "the old data is not back")
            site.stop(node)
        return "the write after the backup is back"


def interrupted_restores(options):
    """The machine has a cluster file that lists only itself, so it could begin an empty cluster."""
    with unvisited(options, "interrupted_restores", 1) as site:
        node, = site.machines
        node.regent("join", f"@{prepare(site, [node])}")
        site.put(node, "saved", "value")
        restore = ("init", "--restore", str(back_up(site, node)), ASIDE)

        def kill_at(call, path):
            code, said = node.run("strace", "-P", f"/var/lib/regent/{path}", f"--inject=/^{call}:signal=KILL", "regent", *restore)
            require(code != 0, f"the restore was not interrupted: {said}")

        kill_at("mkdir", "restoring")
        require(list(data_of(node).glob("member-*")), "the restore was interrupted too early")
        node.run("systemctl", "start", "regent")
        require(node.run("regent", "status", "--wait=synced", "--timeout=10s")[0] != 0, "an empty cluster serves after the interruption")
        kill_at("unlink", "member/restored-for")  # the last step, so the cluster works
        site.put(node, "later", "value")
        node.regent(*restore)
        require(value_of(site, node, "saved") and not value_of(site, node, "later"), "the repeated command has not restored the data")
        return "no empty cluster began"


def pair_from_its_archive(options):
    """Two machines with a witness are rehearsed and rebuilt from nothing but the site file."""
    with unvisited(options, "pair_from_its_archive", 3) as site, MockBucket(site.folder, BUCKET_ADDRESS) as bucket:
        first, second, other = site.build(2)
        site_file = start_archive(site, first, bucket)
        for command in ("witness", "start"), ("set", "name=shop-17"), ("set", "fleet=s3://backups/fleet"):
            first.regent(*command)
        await_archive(site, first)
        refused(other, ("init", "--restore", site_file), "n1 (10.77.0.1) and n2 (10.77.0.2)")

        refused(first, ("init", "--restore", site_file, "--rehearsal", ASIDE), "a rehearsal would replace")
        said = other.regent("init", "--restore", site_file, "--rehearsal")
        seen = status_of(other)
        require(ASIDE not in said and not seen["warnings"] and not any(map(seen.get, ("archive", "witness", "fleet"))), f"a rehearsal has {seen}")
        refused(other, ("archive", "start", site_file), "--new-history")
        require(not warnings_of(first), "the real cluster has noticed the rehearsal")

        site.switch_off(first, second)
        for machine in first, second:
            reinstall(machine)
        second.regent(*re.search("regent (join .*)", first.regent("init", "--restore", site_file))[1].split())
        site.await_whole()
        site.wait(lambda: status_of(second)["highly_available"] and not warnings_of(second), "high availability with the witness")
        second.regent("witness", "stop")
        second.regent("archive", "stop")
        require("since its restore" not in warnings_of(second), f"the status still expects what was stopped: {warnings_of(second)}")
        return site.result()


def revocation_survives_a_restore(options):
    """After a theft, the operator revokes the cluster file, and restores a state from before the theft."""
    with unvisited(options, "revocation_survives_a_restore", 2) as site, MockBucket(site.folder, BUCKET_ADDRESS) as bucket:
        node, stolen = site.machines
        path = prepare(site, [node])
        node.regent("join", f"@{path}")
        site_file = start_archive(site, node, bucket)

        def restore_after(*command):
            revision = site.put(node, "before", "value")
            await_archive(site, node)
            node.regent("set", "archive-interval=1h")
            site.put(node, "after", "value")
            node.regent(*command)
            site.wait(lambda: (status_of(node)["archive"] or {"age_seconds": 0})["age_seconds"] == 0, "the upload of the change")
            node.kill()
            reinstall(node)
            reinstall(stolen)
            node.regent("init", "--restore", site_file, f"--revision={revision}")

        restore_after("token", "revoke")
        stolen.refused(path.read_text(encoding="ascii"), "has revoked this cluster file")
        require(not warnings_of(node), f"the status offers to accept a revoked file: {warnings_of(node)}")
        node.regent("token", "accept", str(path))
        restore_after("archive", "stop")  # a stopped archive cannot know of later revocations
        stolen.refused(path.read_text(encoding="ascii"), "since a restore")
        require("regent token accept" in warnings_of(node), "the status does not say why the file admits no machine")
        node.regent("token", "revoke")
        require(not warnings_of(node), f"the warning outlasts the revocation: {warnings_of(node)}")
        return "the file admitted no machine"


def run_site_script(site, bucket):
    """Runs the manual's script for the site "shop". Its ssh and scp reach the machines, whose home is their folder."""
    tools = site.folder / "tools"
    tools.mkdir(exist_ok=True)
    cases = "".join(f"root@shop-{one.name}) cd {one.folder}; shift; exec env MACHINE_FOLDER={one.folder} PATH={one.environment()['PATH']} {one.folder}/enter \"$@\";;\n"
                    for one in site.machines)
    scripts = {tools / "ssh": f"case $1 in\n{cases}esac", tools / "scp": f'cp $(echo "$@" | sed -E "s,root@shop-(n.):,{site.folder}/\\\\1/,")'}
    for one in site.machines:
        scripts[Path(one.folder, "enter")] = "exec " + shlex.join(one.command()) + ' "$@"'
    for path, script in scripts.items():
        path.write_text("#!/bin/sh\n" + script + "\n", encoding="utf-8")
        path.chmod(0o755)
    shutil.copy(bucket.credentials, site.folder / "shop.credentials")
    script = re.search(r"## Many sites\n.*?```sh\n(.*?)```", Path(ROOT, "docs/deploy/automation.md").read_text(encoding="utf-8"), re.DOTALL)[1]
    done = subprocess.run(["sh", "-c", script.replace("https://s3.example", bucket.endpoint), "script", "shop"], cwd=site.folder, text=True,
                          env=os.environ | {"PATH": f"{tools}:{os.environ['PATH']}"}, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    return done.returncode, done.stdout + done.stderr


def script_for_a_reinstalled_site(options):
    """The manual's script runs again after the first machine was reinstalled, and after all were."""
    with unvisited(options, "script_for_a_reinstalled_site", 3) as site, MockBucket(site.folder, BUCKET_ADDRESS) as bucket:
        first = site.machines[0]
        site.members, site_file = site.machines, site.folder / "shop.archive"
        require((result := run_site_script(site, bucket))[0] == 0, result[1])
        site.await_whole()
        key = site_file.read_bytes()
        site.departed.add(site.row(first)["id"])
        reinstall(first)
        site.wait(lambda: any(one["lost"] for one in status_of(site.machines[1])["members"]), "the loss of n1")
        require((result := run_site_script(site, bucket))[0] == 0, result[1])
        site.write(first)
        first.regent("archive", "stop")
        first.regent("archive", "start", str(site_file))  # the cluster descends from its own archive

        for machine in site.machines:
            reinstall(machine)
        objects = bucket.objects()
        code, said = run_site_script(site, bucket)
        require(code != 0 and "regent init --restore" in said and site_file.read_bytes() == key, f"the script exits with {code}: {said}")
        refused(first, ("archive", "start", site.folder / "new.archive", *bucket.flags("shop")), "with another key", "regent init --restore")
        require(bucket.objects() == objects and not (site.folder / "new.archive").exists(), "a refused start has left something")
        first.regent("archive", "start", str(site_file), "--new-history")
        site.switch_off(*site.machines[1:])
        first.regent("archive", "start", f"{site.folder}/written-again")
        require((site.folder / "written-again").read_bytes() == key, "a lost site file is not written again")
        return "the empty cluster needed --new-history"


def backups_without_secrets(options):
    """Small and large credentials, present and former ones, for the archive, the witness and the fleet."""
    with unvisited(options, "backups_without_secrets", 1, "ETCD_BACKUP_DIR=/var/lib/hourly\n") as site, MockBucket(site.folder, BUCKET_ADDRESS) as bucket:
        Path(site.machines[0].folder, "lib/hourly").mkdir()
        node, = site.build()
        hidden = []
        for token in "", secrets.token_urlsafe(2000), secrets.token_urlsafe(2000), "":
            hidden += filter(None, [secret := secrets.token_urlsafe(30), token])
            bucket.credentials.write_text(f"AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY={secret}\n" + f"AWS_SESSION_TOKEN={token}\n" * bool(token))
            site_file = start_archive(site, node, bucket)
            node.regent("witness", "start", *bucket.flags("witness"))
            node.regent("set", "name=shop-17")
            node.regent("set", "fleet=s3://backups/fleet", *bucket.flags("")[1:])
            site.put(node, "large", secrets.token_urlsafe(2000))
            node.regent("backup")
            backup = back_up(site, node)
        hidden.append(re.search(r"^key = (\S+)", Path(site_file).read_text(encoding="ascii"), re.MULTILINE)[1])

        def count_in(folder):
            """Compression may interrupt a secret, so any piece of it counts."""
            content = b"".join(path.read_bytes() for path in folder.rglob("*") if path.is_file())
            return sum(any(secret[at:at + 20].encode() in content for at in range(0, 21, 5)) for secret in hidden)

        require(count_in(next(data_of(node).glob("member/store-0*"))) >= 3, "the search does not find the secrets in the store")
        for folder in site.folder / "backups", Path(node.folder, "lib/hourly"):
            require(count_in(folder) == 0, f"{folder} has {count_in(folder)} secrets")
        value = value_of(site, node, "large")
        with open(Path(node.folder, "default/regent"), "a", encoding="ascii") as settings:
            settings.write("ETCD_SCRUB_INTERVAL=1s\n")
        said = node.regent("init", "--restore", str(backup), ASIDE)
        require("witness start --to=s3://backups/witness" in said and value_of(site, node, "large") == value, said)
        await_scrub(site, node)
        return f"none of {len(hidden)} secrets is in a backup"


SCENARIOS = [restores_repeat_no_revision, recoveries_repeat_no_revision, restore_in_one_command, former_log_moves_aside, restore_taken_back,
             interrupted_restores, pair_from_its_archive, revocation_survives_a_restore, script_for_a_reinstalled_site, backups_without_secrets]
