"""regent report: what it contains, what it must not contain, and what it does when the node is broken."""
import base64
import contextlib
import http.server
import io
import json
import os
import select
import signal
import socket
import subprocess
import tarfile
import threading
from pathlib import Path
from unittest import mock

from regent_test.checks import PATIENCE_SECONDS, until
from regent_test.clients import text
from regent_test.nodes import Node
from regent_test.object_stores import MinIO
from terminal import Dialog

LOCAL = {"README.txt", "files.txt", "machine.txt"}
OF_PROCESS = LOCAL | {"process.txt", "settings.txt", "log.jsonl"}
ALL = OF_PROCESS | {"status.txt", "status.json", "metrics.txt", "usage.json"}
SECRET = "s3cr3tXYZ"  # begins every secret that a test can choose


def unpack(archive):
    with tarfile.open(fileobj=io.BytesIO(archive), mode="r:gz") as tar:
        return {Path(entry.name).name: tar.extractfile(entry).read().decode() for entry in tar}


def report(program, data_dir, *flags, prefix=(), **options):
    done = subprocess.run([*prefix, program, "report", "-", f"--data-dir={data_dir}", *flags], capture_output=True, check=False,
                          timeout=PATIENCE_SECONDS, **options)
    assert done.returncode == 0, done.stderr
    files = unpack(done.stdout)
    present, _, missing = files["README.txt"].partition("Missing:")
    assert all(f"  {name} " in (present if name in files else missing) for name in (ALL | set(files)) - {"README.txt"}), files["README.txt"]
    assert all(json.loads(line) for name in files if ".json" in name for line in files[name].splitlines())
    return files


def leaks(files, *secrets):
    """The lines with a secret, by file, also in hexadecimal and at each offset of base64."""
    forms = [form for one in (SECRET, *secrets)
             for form in (one, one.encode().hex(), *(base64.b64encode(one[skip:].encode())[:-4].decode() for skip in range(3)))]
    return {name: line for name, content in files.items() for line in content.splitlines() if any(form in line for form in forms)}


@contextlib.contextmanager
def proxy_to(store):
    """Yields the URL, with a password, of a proxy whose tunnels all lead to the store."""
    class Tunnel(http.server.BaseHTTPRequestHandler):
        def do_CONNECT(self):
            with contextlib.suppress(OSError), socket.create_connection((store.host, store.port)) as far:
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
                other = {far: self.connection, self.connection: far}
                while data := (ready := select.select(list(other), [], [])[0][0]).recv(65536):
                    other[ready].sendall(data)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Tunnel) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://{SECRET}:{SECRET}@127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def report_has_no_secrets(program, folder):
    (folder / "jwt").write_text(SECRET + "-signing-key")
    flags = [f"--auth-token=jwt,sign-method=HS256,priv-key={folder}/jwt,{SECRET}={SECRET}", "--warning-apply-duration=1ns",
             "--warning-unary-request-duration=1ns"]
    variables = dict.fromkeys(("ETCD_INITIAL_CLUSTER_TOKEN", "ETCD_DISCOVERY_PASSWORD", "ETCD_ROOT_PASSWORD", "AWS_SECRET_ACCESS_KEY"), SECRET)
    with (MinIO(folder / "s3") as store, proxy_to(store) as proxy, mock.patch.dict(os.environ, variables),
          Node(program, folder, "a", flags) as first, Node(program, folder, "b", [*flags, "--log-format=console"]) as second):
        first.start()
        first.settle()
        token = first.token()
        second.start(f"--join={token}")
        second.settle()
        first.regent("archive", "start", str(folder / "site"), *store.flags("site"), f"--proxy={proxy}")
        store.stop()
        first.regent("set", "archive-interval=1s")
        client = first.client(PATIENCE_SECONDS)
        for key in f"/registry/secrets/{SECRET}/{SECRET}", f"/tokens/{SECRET}", f"/{SECRET}/a/b", f"/registry/{SECRET}", SECRET:
            assert client.put(key, SECRET) and client.get(key)
        assert client.post("/v3/kv/txn", {"compare": [{"key": text("a"), "target": "VALUE", "value": text(SECRET)}]})
        assert client.post("/v3/auth/user/add", {"name": "alice", "password": SECRET})
        until(lambda: json.loads(first.run("status", "--json")[1])["archive"]["error"], "an error of the proxy")
        site_key, = (line.split()[-1] for line in (folder / "site").read_text().splitlines() if line.startswith("key"))
        for node in first, second:
            own_key = Path(node.data, "fixtures/peer/key.pem").read_text().splitlines()[2]
            secrets = token[-20:], store.access_key, store.secret_key, site_key, own_key
            files = report(program, node.data, f"--log={node.log}")
            assert set(files) == ALL | {"log-1.jsonl"}, files["README.txt"]
            assert not leaks(files, *secrets), leaks(files, *secrets)
            assert leaks({"unfiltered": Path(node.log).read_text()})
            assert all("apply request took too long" in files[name] for name in ("log.jsonl", "log-1.jsonl"))
            assert "secrets" in files["usage.json"] and "\nregent_healing 1" in files["metrics.txt"]
            assert f"name={node.name}\n" in files["settings.txt"] and "auth-token=jwt,(hidden)\n" in files["settings.txt"]
        # Names of files are public, so the check must find a secret there.
        for planted in SECRET, text("x" + SECRET), SECRET.encode().hex(), token[-20:]:
            Path(second.data, planted).touch()
            assert set(leaks(report(program, second.data), *secrets)) == {"files.txt"}, planted
            Path(second.data, planted).unlink()


def report_during_a_move(program, folder):
    with Node(program, folder, "source") as source, Node(program, folder, "a", ["--warning-apply-duration=1ns"]) as node:
        for one in source, node:
            one.start()
            one.settle()
        for path, body in (("kv/put", {"key": text(SECRET), "value": text(SECRET)}), ("auth/user/add", {"name": "root", "password": SECRET}),
                           ("auth/user/grant", {"user": "root", "role": "root"}), ("auth/enable", {})):
            assert source.client(PATIENCE_SECONDS).post("/v3/" + path, body), path
        (folder / "password").write_text(SECRET)
        node.regent("move", "start", f"--from={source.client_url}", "--user=root", f"--password-file={folder}/password", "--timeout=2m")
        files = report(program, node.data)
        assert set(files) == ALL and json.loads(files["status.json"])["move"]["from"] == [source.client_url]
        assert not leaks(files), leaks(files)


def report_of_broken_nodes(program, folder):
    with (Node(program, folder, "a") as a, Node(program, folder, "b") as b, Node(program, folder, "c") as c,
          Node(program, folder, "d") as spare, Node(program, folder, "e") as late):
        a.start()
        a.settle()
        a.regent("set", "standbys=0")
        token = a.token()
        for node in b, c, spare:
            node.start(f"--join={token}")
            node.settle()
        files = report(program, spare.data)
        assert set(files) == ALL and "\nregent_spare 1" in files["metrics.txt"] and "name=d\n" in files["settings.txt"], files["README.txt"]
        for node in b, c:
            node.stop()
        until(lambda: a.run("status")[0] == 2, "the loss of the quorum")
        files = report(program, a.data)
        assert set(files) == ALL and not json.loads(files["status.json"])["quorum"], files["README.txt"]
        assert '"missing-voters":"' in files["log.jsonl"] and '"missing-voters":"(hidden)' not in files["log.jsonl"]

        a.process.send_signal(signal.SIGSTOP)
        files = report(program, a.data, "--timeout=5s")
        assert set(files) == LOCAL | {"process.txt"} and "(raft) T" in files["process.txt"] and "within --timeout" in files["README.txt"]
        a.stop()
        files = report(program, a.data, "--log=-", input=Path(a.log).read_bytes())
        assert set(files) == LOCAL | {"log-1.jsonl"} and "starting regent" in files["log-1.jsonl"] and "member/wal" in files["files.txt"]
        assert set(report(program, spare.data, "--timeout=5s")) == OF_PROCESS | {"metrics.txt"}

        late.start(f"--join={token}")
        until(lambda: "is starting" in late.run("status")[1], "a node that cannot join")
        files = report(program, late.data)
        assert set(files) == OF_PROCESS and "is starting" in files["README.txt"] and not leaks(files, token[-20:])


def log_line(message):
    return json.dumps({"caller": "server/main.cc:1", "msg": message, "variable-value": SECRET}) + "\n"


def report_of_a_stopped_service(program, folder):
    """In a mount namespace whose /etc/default is the test's folder."""
    (folder / "regent").write_text(f"ETCD_DATA_DIR={folder}\nETCD_ZONE=west\nETCD_JOIN={SECRET}\nOTHER={SECRET}\nETCD_LOG_OUTPUTS={folder}/log\n")
    (folder / "log").write_text(log_line("in the file"))
    prefix = ["unshare", "-rm", "sh", "-c", 'mount --bind "$0" /etc/default && PATH=$0 exec "$@"', folder]
    assert "journalctl is missing" in report(program, folder, prefix=prefix)["README.txt"]
    (folder / "journalctl").write_text(f"#!/bin/sh\necho '{log_line('in the journal')}{SECRET}\nregent.service: Main process exited, code=killed'")
    (folder / "journalctl").chmod(0o755)
    files = report(program, folder, prefix=prefix)
    assert "zone=west\n" in files["service.txt"] and "in the file" in files["log-1.jsonl"] and not leaks(files)
    assert all(words in files["journal.jsonl"] for words in ("in the journal", "code=killed", '"count":1'))
    assert set(report(program, folder / "other", prefix=prefix)) == {"README.txt", "machine.txt"}


def report_limits(program, folder):
    log = log_line("too old") + (log_line("x" * 1000) * 5000)[-(4 << 20):] + log_line("newest")
    (folder / "log").write_text(log)
    os.mkfifo(folder / "hangs")
    for number in range(10_000):
        (folder / str(number)).touch()
    files = report(program, folder, f"--log={folder}/log", "--log=-", f"--log={folder}/hangs", "--timeout=10s", input=log.encode())
    assert files["log-1.jsonl"] == files["log-2.jsonl"] and "log-3.jsonl" not in files
    assert "newest" in files["log-1.jsonl"] and "too old" not in files["log-1.jsonl"]
    assert files["files.txt"].endswith("The list is incomplete.\n")
    with Node(program, folder, "a", ["--warning-apply-duration=1ns"]) as node:
        node.start()
        node.settle()
        until(lambda: node.client().put("k" * 2000, "") and os.path.getsize(node.log) > 256 << 10, "a long log", pause=0)
        recent = report(program, node.data)["log.jsonl"]
        assert "took too long" in recent and "starting regent" not in recent


def report_overwrites_nothing(program, folder):
    command = [program, "report", f"--data-dir={folder}"]
    said = subprocess.run(command, cwd=folder, umask=0, capture_output=True, text=True, check=True).stdout
    written, = folder.iterdir()
    before = written.read_bytes()
    assert written.stat().st_mode & 0o777 == 0o600 and said == unpack(before)["README.txt"] + f"Wrote {written.name}\n"
    (folder / "link").symlink_to("target")
    for word, code, answer in ((written.name, 1, "file exists"), ("link", 1, "file exists"), ("none/a", 1, "no such file"),
                               ("-", 3, "is a terminal"), ("--timeout=0s", 3, "between 1s and 24h"), ("--timeout=25h", 3, "between")):
        with Dialog([*command, word], cwd=folder) as dialog:
            dialog.expect(answer)
            assert dialog.process.wait(PATIENCE_SECONDS) == code
    assert written.read_bytes() == before and not (folder / "target").exists()


SCENARIOS = [report_overwrites_nothing, report_limits, report_of_a_stopped_service, report_has_no_secrets, report_during_a_move,
             report_of_broken_nodes]
