"""Two machines with a witness."""
import contextlib
import functools
import json
import shutil
import signal
from pathlib import Path

from mock_bucket import MockBucket, Refusal
from regent_test.checks import PATIENCE_SECONDS, refused, require, succeeded, until
from regent_test.clusters import leader_of
from regent_test.nodes import Node
from regent_test.object_stores import MinIO, SeaweedFS
from stage import PREFIX


def await_pair(nodes):
    for node in nodes:
        node.regent("status", "--wait=ha", f"--timeout={PATIENCE_SECONDS}s")
    require(all(node.status()["witness"]["in_use"] for node in nodes), "two machines are highly available without the witness")


def begin_pair(stage, store):
    nodes = stage.cluster(2)
    said = nodes[1].regent("witness", "start", *store.flags(PREFIX))
    require("While the bucket is unreachable" in said and "either machine may fail" in said, f"the command says: {said}")
    return nodes


def either_machine_fails(kind, tls, stage):
    store = stage.store(kind, tls)
    store.put("ready", b"A new SeaweedFS stores only empty objects for some seconds.")
    nodes = begin_pair(stage, store)
    for victim, survivor in nodes, nodes[::-1]:
        victim.change("before " + victim.name)
        victim.stop()
        state = survivor.change("without " + victim.name)
        until(lambda survivor=survivor: not survivor.status()["highly_available"], "the loss in the status")
        victim.start()
        await_pair(nodes)
        require(victim.state() == state, f"{victim.name} has other keys")


def witness_in_minio(stage):
    either_machine_fails(MinIO, True, stage)


def witness_in_seaweedfs(stage):
    either_machine_fails(SeaweedFS, True, stage)


def witness_after_power_failure(stage):
    """Either machine alone serves. Then the other one refuses, and the first needs no bucket."""
    store = stage.store(MinIO)
    nodes = begin_pair(stage, store)
    loser = leader_of(nodes)
    winner, = set(nodes) - {loser}
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
    for node in nodes:
        node.stop()
    winner.start()
    state = winner.change("alone")
    until(lambda: winner.status()["changes"][0]["why"].startswith(winner.name + " votes alone"), "one voter")
    winner.stop()
    loser.start()
    warning = f"{winner.name} may have continued alone"
    said = until(lambda: warning in (said := loser.run("status")[1]) and said, "the loser's status")
    require(f"start {winner.name} again" in said, f"the loser says: {said}")
    refused(loser.run("recover"), warning, "switch it off first")
    with contextlib.closing(loser.client()) as client:
        require(client.put("k/lost", "") is None, "the loser accepts a write")
    loser.stop()
    store.stop()
    winner.start()
    require(winner.state().kvs == state.kvs, "the winner has other keys after its restart")


def witness_holds_an_image(stage):
    """The image is from before the second machine joined, and the bucket has lost its check-in. Only a recovery lets it serve."""
    store, (first,), image = stage.store(MinIO), stage.cluster(1), Path(stage.folder, "image")
    first.regent("witness", "start", *store.flags(PREFIX))
    state, own = first.change("old"), f"{first.status()['members'][0]['id']:0>16}-check-ins/"
    check_in, = until(lambda: [name for name in store.objects(PREFIX) if own in name], "the check-in")
    first.stop(signal.SIGTERM)
    shutil.copytree(first.data, image)
    first.start()
    first.settle()
    second = stage.enter_context(Node(stage.program, stage.folder, "second"))
    second.start("--join=" + first.token())
    await_pair([first, second])
    first.stop()
    newest = second.change("new")
    second.stop()
    store.delete(check_in)
    shutil.rmtree(first.data)
    image.rename(first.data)

    def start_image(when):
        first.start()
        until(lambda: "knows newer data" in first.run("status")[1], f"the image to hold back {when}")
        with contextlib.closing(first.client()) as client:
            require(client.put("lost", "") is None, f"the image accepts a write {when}")
    start_image("beside the bucket")
    first.stop()
    store.stop()
    start_image("after a restart without the bucket")
    store.start()
    first.regent("recover", "--yes")
    recovered = first.state()
    require(recovered.kvs == state.kvs and recovered.revision > newest.revision, "the recovered image has other keys, or repeats revisions")


def witness_beside_archive(stage):
    """It copies the archive's place, follows new credentials only when asked, and outlasts the archive. No output has its secret."""
    store, nodes = stage.store(MinIO), stage.cluster(2)
    require("regent witness start" in nodes[0].run("status")[1], "the status of two machines does not mention the witness")
    stage.begin(nodes[0], store)
    nodes[0].regent("witness", "start")
    stage.expect(nodes[0].archived(nodes[0].change("key")))
    succeeded(stage.verify())
    secrets = [store.secret_key]
    store.stop()
    store.change_credentials()
    store.start()
    secrets.append(store.secret_key)
    until(lambda: len(nodes[0].status()["witness"]["problems"]) == 2, "the revoked key in the status", pause=2)
    require("regent_witness_failing 1" in nodes[1].page("/metrics") and "Not highly available" in nodes[1].page("/"), "a page hides the revoked key")
    changes = nodes[0].status()["changes"]
    require("regent witness start" in stage.begin(nodes[0], store), "the archive's new credentials bring no warning")
    nodes[1].regent("witness", "start")
    require(nodes[0].status()["changes"] == changes, "new credentials have ended the pact")
    nodes[0].regent("archive", "stop")
    await_pair(nodes)
    refused(nodes[0].run("set", "healing=off"), "regent witness stop")
    outputs = [json.dumps(nodes[0].status()), nodes[0].page("/")]
    nodes[1].stop(signal.SIGTERM)
    outputs += [succeeded(stage.run("inspect", part, nodes[1].data)) for part in ("log", "store")]
    outputs += [Path(node.log).read_text(encoding="utf-8") for node in nodes]
    require(not any(secret in output for secret in secrets for output in outputs), "an output has the secret")
    nodes[1].start()
    await_pair(nodes)
    nodes[1].regent("witness", "stop")
    require(sorted(nodes[1].roles().values()) == ["standby", "voter"], "both machines still vote")


def witness_is_not_restored(stage):
    """A restored cluster must not check in for the original."""
    store, backups = stage.enter_context(MockBucket(stage.folder)), Path(stage.folder, "backups")
    backups.mkdir()
    nodes = stage.cluster(2, f"--backup-dir={backups}", "--backup-interval=0")
    nodes[0].regent("witness", "start", *store.flags(PREFIX))
    state = nodes[0].change("key")
    nodes[0].regent("backup")
    with stage.restored(source=backups) as restored:
        require(restored.state().kvs == state.kvs and "witness" not in restored.status(), "the restored cluster has other keys, or a witness")


def witness_refusals(stage):
    nodes, store = stage.cluster(2), stage.enter_context(MockBucket(stage.folder))
    start = functools.partial(nodes[0].run, "witness", "start")
    for flags, cause in ([], "no archive"), ([f"--to={stage.folder}"], "directory cannot be a witness"), (["--region=x"], "needs --to"):
        code, said = start(*flags)
        require(code == 3 and cause in said, f"{flags} exits with {code}: {said}")

    real = stage.store(MinIO)
    refused(start(*real.flags(PREFIX), "--to=s3://mistyped/site"), "mistyped", "does not exist")
    real.credentials.write_text(real.credentials.read_text().replace(real.secret_key, real.secret_key[::-1]))
    refused(start(*real.flags(PREFIX)), "secret")

    def deny(_):
        raise Refusal(403, "InvalidAccessKeyId", "The key does not exist.")

    def deny_lists(request):
        if not request.name:
            raise Refusal(403, "AccessDenied", "Access Denied")

    missed = set()

    def cache_absence(request):
        if request.command == "GET" and request.name and (request.name in missed or request.name not in store.stored):
            missed.add(request.name)
            raise Refusal(404, "NoSuchKey", "The specified key does not exist.")

    def keep_apart(request):
        if request.name:
            request.name += f"-of-connection-{request.client_address[1]}"

    for store.before, cause in (deny, "access key"), (deny_lists, "s3:ListBucket"), (cache_absence, "no cache"), (keep_apart, "the same storage"):
        refused(start(*store.flags(PREFIX)), cause, "Nothing was changed")
        require("witness" not in nodes[1].status(), "a refused start has stored the witness")


SCENARIOS = [witness_beside_archive, witness_in_seaweedfs, witness_in_minio, witness_after_power_failure, witness_holds_an_image,
             witness_is_not_restored, witness_refusals]
