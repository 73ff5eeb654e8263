"""Writes the fixture of an archive, and reads it with the program and with read_archive.py."""

import json
import re
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from contents import ALL_KEYS, add_user, describe, differences, put, write_round
from fixed_nodes import fixed_node
from regent_test import pypi
from regent_test.checks import PATIENCE_SECONDS, output_of, require

READER = Path(__file__).with_name("read_archive.py")
PLACE = "/bucket"  # in the site file of a fixture
START_OF_2026 = 1_767_225_600  # from which a restore counts a million revisions a second


def facts_of(kvs, ttl_of, users):
    facts = {f"key {kv['key']}": describe(kv) for kv in kvs}
    facts |= {f"lease {kv['lease']}": int(ttl_of(str(kv["lease"]))) for kv in kvs if "lease" in kv}
    return facts | {name: users.get(name) or None for name in ("enabled", "users", "roles")}


def served(node):
    listed = node.call_once("kv/range", **ALL_KEYS)
    users = node.call_once("auth/status") | node.call_once("auth/user/list") | node.call_once("auth/role/list")
    return listed["header"]["revision"], facts_of(listed["kvs"], lambda lease: node.call_once("lease/timetolive", ID=lease)["grantedTTL"], users)


def archive(program, folder):
    """A base and a log of several parts each. The second state lies within the log, and the third has other users."""
    site, bucket = folder / "site.archive", folder / "bucket"
    bucket.mkdir()
    states = []
    with fixed_node(program, folder) as node:
        node.serve()
        add_user(node, "in the base")
        for number in 1, 2:
            for large in "abc":
                put(node, f"large/{large}", str(number) * 1_100_000)
            write_round(node, number)
            states.append(served(node))
            if number == 1:
                node.regent("archive", "start", site, f"--to={bucket}")
            time.sleep(3)  # so that each state has a second of its own
        write_round(node, 3)
        add_user(node, "root")
        node.call_once("auth/enable")
        states.append(served(node))
        node.regent("archive", "stop", "--yes")
    site.write_text(site.read_text().replace(str(bucket), PLACE))
    return dict(states), [site.name, bucket.name]


def site_in(folder):
    site = folder / "site.archive"
    site.write_text(site.read_text().replace(PLACE, str(folder / "bucket")))
    return site


def attempt(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)


def check_archive(program, folder, states):
    site = site_in(folder)
    revisions = sorted(map(int, states))
    [timeline] = json.loads(output_of(program, "archive", "list", site, "--json"))["timelines"]
    require([(span["from_revision"], span["to_revision"]) for span in timeline["spans"]] == [(revisions[0], revisions[-1])], timeline)
    require(json.loads(output_of(program, "archive", "verify", site, "--json"))["ok"], "the verification fails")
    for revision, expected in states.items():
        read = json.loads(output_of(pypi.install("pynacl") / "python", READER, site, folder / "bucket", revision))
        wrong = differences(expected, facts_of(read["kvs"], read["ttls"].get, read))
        require(not wrong, f"{READER.name} at revision {revision}: {wrong}")
        second = max(int(second) for second, reached in read["seconds"].items() if reached == int(revision))
        for target in f"--revision={revision}", f"--time=@{second}":
            with fixed_node(program, tempfile.mkdtemp(dir=folder)) as node:
                by_time = 10**6 * (int(time.time()) - 1 - START_OF_2026)
                output_of(program, "restore", site, target, *node.identity())
                node.serve()
                require(served(node)[1] == expected, f"{target}: {differences(expected, served(node)[1])}")
                require(put(node, "changing", "new") > max(revisions[-1] + 10**9, by_time), "the revision is not raised")


def check_damage(program, folder, states):
    site = site_in(folder)
    for path in sorted(folder.glob("bucket/*/*/*")):
        intact = path.read_bytes()
        path.write_bytes(intact[:-1] + bytes([intact[-1] ^ 1]))
        for done in (
            attempt(pypi.install("pynacl") / "python", READER, site, folder / "bucket", max(states, key=int)),
            attempt(program, "archive", "verify", site),
            attempt(program, "restore", site, f"--data-dir={folder}/new/data"),
        ):
            require(done.returncode == 1 and path.name in done.stdout + done.stderr, done)
        require(not (folder / "new").exists(), "a failed restore leaves files")
        path.write_bytes(intact)


def check_interruptions(program, folder, _):
    """strace sends the signals, so they arrive at known system calls."""
    node = fixed_node(program, folder, healing=True)
    restore = [program, "restore", site_in(folder), "--self-healing", *node.identity()]
    done = attempt("strace", "-P", node.data / "restoring/unpacked", "--inject=/^mkdir:signal=TERM", *restore)
    require(done.returncode == -signal.SIGTERM and not node.data.exists(), done)
    renames = len(re.findall(r"^rename", attempt("strace", "--trace=/^rename", *restore).stderr, re.MULTILINE))
    for count in range(renames - 3, renames + 1):
        shutil.rmtree(node.data)
        done = attempt("strace", "--trace=/^rename", f"--inject=/^rename:signal=KILL:when={count}", *restore)
        require(done.returncode == -signal.SIGKILL, done)
        if not (node.data / "member").exists():
            output_of(*restore)
        require((node.data / "mode").exists(), f"a kill at rename {count} loses the mode")


def check_several_members(program, folder, states):
    site, newest = site_in(folder), max(states, key=int)
    with fixed_node(program, folder, 1) as one, fixed_node(program, folder, 2) as other:
        cluster = f"--initial-cluster=n1={one.peer_url},n2={other.peer_url}"
        for node in one, other:
            restore = [program, "restore", *node.identity(), cluster, "--if-exists"]
            output_of(*restore, folder / "absent", f"--revision={newest}")
            done = attempt(*restore, site)
            require(f"--revision {newest}" in done.stderr and not node.data.exists(), done)
            output_of(*restore, site, f"--revision={newest}")
            node.start(cluster)
        other.await_serving()
        require(served(other) == (str(2 * 10**9), states[newest]), "the members have another state")


CHECKS = {"damage": check_damage, "interruptions": check_interruptions, "members": check_several_members}
