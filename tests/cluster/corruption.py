"""Changes a value in the store of a stopped member, as a failing disk or a bug could. The cluster must find that out."""
import json
import os
import signal
import subprocess
import time

from membership import etcdctl, id_of, other_second, settled
from regent_test import ROOT, Failed
from regent_test.clusters import Cluster
from regent_test.nodes import EXISTING

KEY, VALUE, CHANGED = "color", "green as stored", "green as damage"
CORRUPT = 2  # the alarm's number in etcd's API
ALARM_PATIENCE = 60
DIFFERENT = "found data inconsistency with peers"


def change_value(member, options):
    """Replaces VALUE by CHANGED, which has the same length."""
    data = member.data
    if options.server == "regent":
        tool = os.path.join(ROOT, "build/release/tests/corrupt/change_value")
        done = subprocess.run([tool, data, KEY, CHANGED], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failed(f"the value cannot be changed: {done.stderr}")
        return
    with open(os.path.join(data, "member/snap/db"), "r+b") as database:  # its pages have no checksums
        content = database.read()
        if VALUE.encode() not in content:
            raise Failed("the database does not contain the value")
        database.seek(0)
        database.write(content.replace(VALUE.encode(), CHANGED.encode()))


def alarms(members):
    """Returns the active alarms as pairs of member ID and number."""
    answer = json.loads(etcdctl(members, "alarm", "list", "-w", "json"))
    return [(format(alarm.get("memberID", 0), "x"), alarm["alarm"]) for alarm in answer.get("alarms") or []]


def expect_no_start(member):
    """With the feature gate InitialCorruptCheck, the changed member must not serve clients."""
    begun = len(member.logged())
    member.start("--feature-gates=InitialCorruptCheck=true")
    try:
        code = member.process.wait(ALARM_PATIENCE)
    except subprocess.TimeoutExpired:
        raise Failed(f"{member.name} starts with a changed value") from None
    if code != 1 or DIFFERENT not in member.logged()[begun:]:
        raise Failed(f"{member.name} exits with {code}; expected 1 and the log line \"{DIFFERENT}\"")


def await_alarm(members, identifier):
    """Waits for the alarm CORRUPT of this member, which must be the only one. Returns the seconds that it took."""
    begun = time.monotonic()
    while not alarms(members):
        if time.monotonic() - begun > ALARM_PATIENCE:
            raise Failed(f"no alarm within {ALARM_PATIENCE} s")
        time.sleep(0.2)
    if alarms(members) != [(identifier, CORRUPT)]:
        raise Failed(f"the alarms are {alarms(members)}, expected CORRUPT for {identifier}")
    return time.monotonic() - begun


def replace(cluster, victim, identifier):
    """Removes the member and adds it again with an empty data directory."""
    others = [member for member in cluster.members if member is not victim]
    victim.stop()
    victim.wipe()
    settled(lambda: etcdctl(others, "member", "remove", identifier))
    other_second()
    settled(lambda: etcdctl(others, "member", "add", victim.name, "--peer-urls=" + victim.peer_url))
    victim.start(EXISTING)
    cluster.await_serving([victim])


def different_data(options):
    """A follower with one changed value does not start with InitialCorruptCheck. Without it, the leader raises the alarm
    CORRUPT for this member, and writes are refused. The member is replaced while the alarm is active."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "different_data")
    with Cluster(options.binary, folder, flags=["--corrupt-check-time=2s"]) as cluster:
        victim = cluster.followers()[0]
        others = [member for member in cluster.members if member is not victim]
        if victim.client().put(KEY, VALUE) is None:
            raise Failed("a put fails")
        identifier = id_of(others, victim.name)
        victim.stop(signal.SIGTERM)
        change_value(victim, options)
        expect_no_start(victim)
        victim.start()
        found_after = await_alarm(others, identifier)
        client = others[0].client()
        if client.put(KEY, VALUE) is not None or "corrupt cluster" not in client.error:
            raise Failed(f"a put while the alarm is active ends with: {client.error or 'success'}")
        replace(cluster, victim, identifier)
        etcdctl(others, "alarm", "disarm")
        time.sleep(5)  # two comparisons
        for member in cluster.members:
            if member.client().put(KEY, VALUE) is None or alarms([member]):
                raise Failed(f"after the replacement, {member.name} has the alarms {alarms([member])}")
    return f"one changed value found after {found_after:.1f} s, and the member replaced"
