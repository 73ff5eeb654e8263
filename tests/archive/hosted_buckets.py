"""What the status calls restorable is so, whatever the rules and habits of the bucket are."""
import contextlib
import os
import signal
import time
from pathlib import Path

from mock_bucket import MockBucket, Refusal
from regent_test.checks import execute, refused, require, succeeded, until
from regent_test.clusters import leader_of
from stage import PREFIX, names_in


def archiving(stage, size=1):
    store, nodes = stage.enter_context(MockBucket(stage.folder)), stage.cluster(size)
    stage.begin(nodes[0], store)
    nodes[0].archived(nodes[0].change("first"))
    nodes[0].archive(lambda seen: seen["verified_time"], "a verification")
    return store, *nodes


def unsorted_lists(stage):
    store, (node,) = stage.enter_context(MockBucket(stage.folder)), stage.cluster(1)
    store.is_sorted = False
    said = refused(node.run("archive", "start", stage.site, *store.flags(PREFIX)), "order of their names")
    store.is_sorted = True
    stage.begin(node, store)
    for number in range(20):
        node.archived(node.change(f"key{number}"))
    store.is_sorted = False
    node.outgrow_base()
    node.archive(lambda seen: "order of their names" in seen["error"] + seen["warning"] + seen["incident"], "the cause in the status")
    return said.strip()


def lists_without_paging(stage):
    """Such a server seems to work until the archive has more than 1,000 objects."""
    store, (node,) = stage.enter_context(MockBucket(stage.folder)), stage.cluster(1)
    for store.ignored in ("start-after", "continuation-token"), ("start-after", "continuation-token", "max-keys"):
        said = refused(node.run("archive", "start", stage.site, *store.flags(PREFIX)), "ListObjectsV2")
    return said.strip()


def lose_objects(stage, kind, lose, words):
    """The cluster is idle."""
    store, node = archiving(stage)
    first, state = node.archive(), node.state()
    for name in names_in(store, kind):
        lose(store, name.path)
    seen = node.archive(lambda seen: seen["base_mark"] > first["base_mark"] and seen["restorable"], "a new base")
    require(words in seen["incident"], f"the incident does not name the cause: {seen}")
    stage.expect(state)
    return seen["incident"]


def deleted_base(stage):
    return lose_objects(stage, "base", MockBucket.delete, "is missing")


def cold_base(stage):
    return lose_objects(stage, "base", lambda store, name: store.cold.add(name), "cold storage")


def cold_logs(stage):
    return lose_objects(stage, "log", lambda store, name: store.cold.add(name), "cold storage")


def write_once(stage):
    store, node = archiving(stage)
    for status, code in (409, "FileImmutable"), (403, "AccessDenied"):
        lost = []

        def refuse_replacing(request, refusal=(status, code, "The object is locked")):
            if request.command == "PUT" and request.name in store.stored:
                raise Refusal(*refusal)

        def lose_answer(request, lost=lost):
            if request.command == "PUT" and not lost:
                lost.append(request.name)
                raise Refusal

        store.before, store.after = refuse_replacing, lose_answer
        node.change(f"lost{status}")
        until(lambda lost=lost: lost, "a lost answer")
        state = node.archived(node.change(f"later{status}"))
    stage.expect(state)
    return lost[0]


def strict_policy(stage):
    """The bucket is new and busy, and demands encryption. Later, it demands another kind."""
    store, (node,) = stage.enter_context(MockBucket(stage.folder)), stage.cluster(1)
    early, demanded = [(503, "SlowDown", "Reduce your request rate"), (307, "TemporaryRedirect", "Please re-send")], ["AES256"]

    def apply_policy(request):
        if early:
            raise Refusal(*early.pop())
        if request.command == "PUT" and request.headers.get("x-amz-server-side-encryption") != demanded[0]:
            raise Refusal(403, "AccessDenied", f"an explicit deny for {request.name}")

    store.before = apply_policy
    stage.begin(node, store)
    demanded[0] = "aws:kms"
    stage.expect(node.archived(node.change("key")))
    demanded[0] = "unknown"
    node.change("refused")
    return node.archive(lambda seen: "an explicit deny" in seen["error"], "the server's text")["error"]


def is_from(request, node):
    port = f":{request.client_address[1]:04X}"
    sockets = {f"socket:[{row[9]}]" for row in map(str.split, Path("/proc/net/tcp").read_text().splitlines()) if row[1].endswith(port)}
    for descriptor in Path(f"/proc/{node.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if os.readlink(descriptor) in sockets:
                return True
    return False


def leader_without_bucket(stage):
    store, *nodes = archiving(stage, 3)
    leader = leader_of(nodes)

    def cut_leader(request):
        if is_from(request, leader):
            raise Refusal

    store.before = cut_leader
    state = leader.archived(leader.change("cut"))
    require(not leader.archive()["holes"], "the other member has left a hole")
    stage.expect(state)
    return f"{leader_of(nodes).name} has taken over from {leader.name}"


def orderly_stop(stage):
    _, *nodes = archiving(stage, 3)
    nodes[0].archive_hourly()
    nodes[0].stop(signal.SIGTERM)
    state = nodes[1].change("last")
    for node in nodes[1:]:
        node.stop(signal.SIGTERM)
    stage.expect(state)
    return f"revision {state.revision}"


def stop_after_an_outage(stage):
    """The next attempt is not due yet."""
    store, node = archiving(stage)

    def deny(unused):
        raise Refusal(403, "AccessDenied", "Not now")

    store.before = deny
    node.change("refused")
    node.archive(lambda seen: seen["error"], "the error")
    time.sleep(12)
    store.before = lambda request: None
    state = node.change("last")
    node.stop(signal.SIGTERM)
    stage.expect(state)
    return f"revision {state.revision}"


def second_before_a_crash(stage):
    _, node = archiving(stage)
    node.archive_hourly()
    before, state = node.state(), node.change("unmarked")
    time.sleep(3)
    second = int(time.time())
    time.sleep(1)
    node.stop()
    node.start()
    node.archived(state)
    with stage.restored(f"--time=@{second}") as restored:
        require(f"revision {before.revision}, which is taken, and revision {state.revision}" in restored.restore_said, restored.restore_said)
    return restored.restore_said.splitlines()[0]


def restored_twice(stage):
    _, node = archiving(stage)
    node.stop()
    with stage.restored() as first:
        served = max(first.change(f"key{number}").revision for number in range(50))
    with stage.restored() as second:
        require((begun := second.state().revision) > served, f"revision {begun} repeats: the first restore had reached {served}")
    return f"{begun} after {served}"


def forgotten_rehearsal(stage):
    """The site is idle meanwhile."""
    _, site = archiving(stage)
    real, timeline = site.state(), site.archive()["timeline"]
    site.process.send_signal(signal.SIGSTOP)
    time.sleep(1)
    with stage.restored() as rehearsal:
        rehearsal.state()
        rehearsal.regent("set", "archive-interval=")
        rehearsal.regent("archive", "start", stage.site)
        rehearsal.regent("set", "archive-interval=1s")  # which must also bring the next look forward
        other = rehearsal.archive()["timeline"]
        said = succeeded(stage.run("restore", stage.site, f"--data-dir={stage.folder}/passed-over"))
        require(f"--timeline {timeline}" in said, f"the restore does not name the site's timeline: {said}")
        site.process.send_signal(signal.SIGCONT)
        for node, named in (site, other), (rehearsal, timeline):
            seen = node.archive(lambda seen, named=named: named in seen["warning"], "a warning of the second timeline")
    stage.expect_no_restore([], timeline, other)
    stage.expect(real, "--timeline=" + timeline)
    return seen["warning"]


def restore_in_a_hurry(stage):
    """The site file is in a note, and its address and credentials are outdated. The bucket fails for longer than a minute."""
    store, node = archiving(stage)
    node.stop()
    text = Path(stage.site).read_text().replace(store.endpoint, "http://127.0.0.1:1").replace("mock-id", "former-id")
    (stage.folder / "note").write_text(f"hunter2\nNotes: {text}URL: https://vault.example/?item=7\n")
    failures = [None] * 7

    def check(request):
        if "mock-id" not in request.headers["authorization"]:
            raise Refusal(403, "InvalidAccessKeyId", "Unknown")
        if request.name and failures:
            failures.pop()
            raise Refusal(503, "SlowDown", "Reduce your request rate")

    store.before = check
    said = succeeded(execute("bash", "-c", 'cat "$1" | "$0" restore - "${@:2}"', stage.program, stage.folder / "note", "--endpoint", store.endpoint,
                             "--credentials", store.credentials, f"--data-dir={stage.folder}/new"))
    require("Trying again" in said and "restored revision" in said, said)
    return said.splitlines()[0]


SCENARIOS = [restore_in_a_hurry, unsorted_lists, lists_without_paging, deleted_base, cold_base, cold_logs, write_once, strict_policy,
             leader_without_bucket, orderly_stop, stop_after_an_outage, second_before_a_crash, restored_twice, forgotten_rehearsal]
