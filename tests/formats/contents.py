"""Writes the data of a fixture, and reads everything that clients can see of it."""

import base64
import hashlib
import json
import random

from fixed_nodes import PASSWORD, watch_all
from regent_test import Failed
from regent_test.clients import text

ALL_KEYS = {"key": "AA==", "range_end": "AA=="}


def put(node, key, value, **options):
    return int(node.call_once("kv/put", key=text(key), value=text(value), **options)["header"]["revision"])


def write_round(node, number):
    """Sends every kind of write. Round `number` uses the leases 10 * number + 1 to 3."""
    chance = random.Random(number)
    kept, revoked, unused = (10 * number + i for i in (1, 2, 3))
    for lease in kept, revoked, unused:
        node.call_once("lease/grant", ID=lease, TTL=100_000 + lease)
    for size in 0, 30, 900, 1_500, 40_000:  # values of 1 KiB and more go to blob files
        put(node, f"{number}/size/{size}", (chance.randbytes(200) * 200)[:size])
        put(node, "changing", (chance.randbytes(50) * 800)[:size])
    put(node, b"\x00\xff\x00" + bytes([number]), "a binary key")
    put(node, f"{number}/leased", "stays", lease=kept)
    put(node, f"{number}/leased", "keeps its lease", ignore_lease=True)
    put(node, "moving", "from lease to lease", lease=kept)
    put(node, f"{number}/revoked", "goes", lease=revoked)
    node.call_once("lease/revoke", ID=revoked)
    puts = [{"request_put": {"key": text(f"txn/{i}"), "value": text(chance.randbytes(9))}} for i in range(6)]
    is_new = {"key": text("txn/0"), "target": "VERSION", "result": "EQUAL", "version": 0}
    node.call_once("kv/txn", compare=[is_new], success=puts, failure=[{"request_txn": {"success": puts[2:]}}])
    node.call_once("kv/deleterange", key=text("txn/3"), range_end=text("txn/5"))
    for action in "ACTIVATE", "DEACTIVATE":
        node.call_once("maintenance/alarm", action=action, memberID=7, alarm="NOSPACE")
    node.call_once("kv/compaction", revision=3 + 2 * number, physical=True)


def add_user(node, name):
    """Sends every kind of change of users and roles."""
    for one in name, "removed":
        node.call_once("auth/user/add", name=one, password="first")
        node.call_once("auth/role/add", name=one)
        node.call_once("auth/user/grant", user=name, role=one)
        node.call_once("auth/role/grant", name=name, perm={"permType": "WRITE", "key": text(one), "range_end": "AA=="})
    node.call_once("auth/user/add", name=f"{name} by certificate", options={"no_password": True})
    node.call_once("auth/user/changepw", name=name, password=PASSWORD)
    node.call_once("auth/role/revoke", role=name, key=text("removed"), range_end="AA==")
    node.call_once("auth/user/revoke", name=name, role="removed")
    node.call_once("auth/role/delete", role="removed")
    node.call_once("auth/user/delete", name="removed")


def read_users(node):
    status = node.call_once("auth/status")
    facts = {"users": status["authRevision"], "downgrade": node.call_once("maintenance/status")["downgradeInfo"]}
    for name in node.call_once("auth/user/list")["users"]:
        facts[f"user {name}"] = node.call_once("auth/user/get", name=name).get("roles")
        if not name.endswith("certificate"):
            node.call_once("auth/authenticate", name=name, password=PASSWORD)
    for name in node.call_once("auth/role/list")["roles"]:
        facts[f"role {name}"] = node.call_once("auth/role/get", role=name)["perm"]
    return facts


def describe(kv):
    numbers = [int(kv.get(field, 0)) for field in ("create_revision", "mod_revision", "version", "lease")]
    return [kv["key"], *numbers, hashlib.sha256(base64.b64decode(kv.get("value", ""))).hexdigest()[:16]]


def read_history(node, revision):
    """All keys at every revision that is not compacted, and the events between these."""
    facts = {}
    oldest = revision + 1
    while oldest > 1:
        try:
            listed = node.call_once("kv/range", **ALL_KEYS, revision=oldest - 1)
        except Failed as error:
            if "has been compacted" not in str(error):
                raise
            break
        oldest -= 1
        facts[f"count at {oldest}"] = int(listed.get("count", 0))
        facts.update({f"key {i} at {oldest}": describe(kv) for i, kv in enumerate(listed.get("kvs", []))})
    with watch_all(node, oldest + 1) as responses:
        for response in responses:
            for event in json.loads(response)["Events"]:
                versions = [describe(event[field]) for field in ("kv", "prev_kv") if event.get(field)]
                at = f"events at {event['kv']['mod_revision']}"
                facts.setdefault(at, []).append(["delete" if event.get("type") else "put", *versions])
            if f"events at {revision}" in facts:
                break
        else:
            raise Failed(f"a watch of {node.name} does not reach revision {revision}")
    return facts


def read_state(node):
    """A dictionary of named facts. The fixtures contain it, so its form must not change."""
    header = node.call_once("kv/range", **ALL_KEYS, count_only=True)["header"]
    facts = {"revision": int(header["revision"]), "cluster": header["cluster_id"], "self": header["member_id"]}
    facts.update(read_history(node, facts["revision"]))
    for lease in node.call_once("lease/leases").get("leases", []):
        found = node.call_once("lease/timetolive", ID=lease["ID"], keys=True)
        facts[f"lease {lease['ID']}"] = [found["grantedTTL"], sorted(found.get("keys", []))]
    members = node.call_once("cluster/member/list")["members"]
    for member in members:
        facts[f"member {member['ID']}"] = [member.get(field) for field in ("name", "peerURLs", "isLearner")]
    facts["alarms"] = node.call_once("maintenance/alarm").get("alarms", [])
    if node.login:
        facts.update(read_users(node))
    if node.healing:
        status = json.loads(node.regent("status", "--json", "--wait=ha" if len(members) > 1 else "--wait=settled"))
        facts["healing"] = status["healing"]
        facts["changes of voters"] = [[change["at"], change["voters"]] for change in status["changes"]]
        facts.update({f"retired {member['id']}": member["name"] for member in status.get("retired", [])})
        if status.get("spares"):
            facts["standbys"] = status["standbys"]
        for spare in status.get("spares", []):
            facts[f"spare {spare['name']}"] = [spare[field] for field in ("id", "zone", "drained")]
            if spare["name"] == node.name:
                facts["self"] = spare["id"]  # the header names the member that has answered
        for member in status["members"]:
            facts[f"settings of {member['name']}"] = [member[field] for field in ("zone", "role", "drained")]
    return facts


def differences(expected, found):
    names = sorted(name for name in expected.keys() | found.keys() if expected.get(name) != found.get(name))
    return [f"{name}: {found.get(name)} instead of {expected.get(name)}" for name in names]


def require_equal(step, expected, found):
    if lines := differences(expected, found):
        raise Failed("\n  ".join([f"{step}: {len(lines)} facts differ", *lines[:10]]))
