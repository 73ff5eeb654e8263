"""The commands as a newcomer types them, on real nodes: the status on a terminal, the listings, and a backup into any directory."""
import json
import os
import signal
import subprocess
from pathlib import Path

from regent_test import programs
from regent_test.checks import PATIENCE_SECONDS, until
from regent_test.clusters import form_cluster
from regent_test.nodes import Node
from regent_test.object_stores import MinIO
from terminal import Dialog

GREEN = r"\x1b\[1;32m"


def status_on_a_terminal(program, folder):
    with Node(program, folder, "a") as a, Node(program, folder, "b") as b, Node(program, folder, "c") as c:
        form_cluster([a, b, c])
        a.regent("status", "--wait=ha")
        status = [program, "--data-dir", a.data, "status"]
        with Dialog(status, env=programs.environment(PATH=os.environ["PATH"], TERM="xterm")) as dialog:
            dialog.expect(GREEN + r"Highly available: yes.*\n.*NAME +ADDRESS +VERSION +ROLE.*\n  \w +127.0.0.1 +\d+\.\d+\.\d+ +leader")
        with Dialog(status, env=programs.environment(PATH=os.environ["PATH"], TERM="xterm", NO_COLOR="1")) as dialog:
            dialog.expect("Next change")
            assert "\x1b" not in dialog.said + a.regent("status"), dialog.said
        with Dialog([*status, "--watch"], env=programs.environment(PATH=os.environ["PATH"], TERM="xterm")) as dialog:
            dialog.expect(GREEN + "Highly available: yes")
            a.kill()
            dialog.expect("no server answers")
            a.start()
            dialog.expect(f"(?s)no server answers.*{GREEN}Highly available: yes")
            dialog.type("\x03")
            assert dialog.process.wait(PATIENCE_SECONDS) == -signal.SIGINT


def a_leftover_directory_hides_no_service(program, folder):
    """A mount namespace makes the node `service` that of /var/lib/regent."""
    def name_in_status():
        script = 'mount -t tmpfs none /etc/default && mount -t tmpfs none /var/lib && ln -s "$1" /var/lib/regent && "$2" status --json'
        done = subprocess.run(["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh", service.data, program], cwd=folder,
                              capture_output=True, text=True, check=False, timeout=PATIENCE_SECONDS)
        assert done.stdout, done.stderr
        return json.loads(done.stdout)["members"][0]["name"]

    with Node(program, folder, "service") as service, Node(program, folder, "default.etcd") as local:
        for node in service, local:
            node.start()
            node.settle()
        assert name_in_status() == "default.etcd"
        local.kill()
        assert name_in_status() == "service"


def listings_and_strict_status(program, folder):
    """All commands go through a spare."""
    with (MinIO(folder / "s3") as store, Node(program, folder, "a", ["--memory-bytes=1GiB"]) as a, Node(program, folder, "b") as b,
          Node(program, folder, "c") as c, Node(program, folder, "d") as spare):
        form_cluster([a, b, c, spare])
        spare.regent("token", "revoke")
        secret = json.loads(spare.regent("token", "--ttl=30d", "--uses=2", "--json"))
        assert [(one["expires"], one["uses"]) for one in json.loads(spare.regent("token", "list", "--json"))] == [(secret["expires"], 2)]
        assert secret["join"][-16:] not in spare.regent("token", "list")
        for line in "archive-interval=1s", "archive-rate=1MiB", "b zone=east":
            spare.regent("set", *line.split())
        settings = spare.regent("get")
        assert {"archive-rate=1048576", "b zone=east", "standbys=0"} <= set(settings.splitlines()), settings
        for line in settings.splitlines():
            spare.regent("set", *line.split())
        assert spare.regent("get") == settings
        for part in "archive", "witness":
            assert spare.run(part, "status", "--json") == (1, "null\n")
        spare.regent("archive", "start", str(folder / "site"), *store.flags("site"))
        spare.regent("witness", "start")
        assert "restorable up to" in spare.regent("archive", "status") and "not used" in spare.regent("witness", "status")
        until(lambda: spare.run("status", "--strict")[0] == 0, "a status without warnings")
        store.stop()
        assert a.client().put("k", "v")
        until(lambda: "Warning: Uploads to the archive fail" in spare.run("archive", "status")[1], "the warning")
        assert (spare.run("status")[0], spare.run("status", "--strict")[0], spare.run("archive", "status")[0]) == (0, 1, 1)
        assert any("Uploads to the archive fail" in text for text in json.loads(spare.regent("status", "--json"))["warnings"])
        code, said = spare.run("backup", "--to", str(folder / "backups"))
        assert code == 1 and "this node is a spare" in said, said


def backup_into_any_directory(program, folder):
    def restore(name, *flags):
        done = subprocess.run([program, "restore", folder / "backups", "--self-healing", f"--data-dir={folder / name}", f"--name={name}",
                               f"--initial-advertise-peer-urls=https://127.0.0.1:{restored.peer_port}", *flags],
                              capture_output=True, text=True, check=True, timeout=PATIENCE_SECONDS)
        return done.stderr

    with Node(program, folder, "a") as node, Node(program, folder, "restored") as restored:
        node.start()
        node.settle()
        assert "regent backup --to DIR" in node.run("backup")[1]
        assert node.client().put("first", "1")
        first = node.regent("backup", "--to", f"{folder}/backups/").splitlines()[-1]
        assert "warning" not in restore("plain")
        assert node.client().put("/registry/namespaces/kube-system", "2")
        second = json.loads(node.regent("backup", "--to", str(folder / "backups"), "--json"))
        assert Path(first).exists() and second["path"] != first and second["copied_bytes"] < second["bytes"], second
        assert Path(first).stat().st_mode & 0o077 == 0, "other users can read the secrets in the backup"
        for place, words in (folder / "not-mounted/backups", "mount its disk"), (Path(node.data, "backups"), "in the data directory"):
            code, said = node.run("backup", "--to", str(place))
            assert code == 1 and words in said and not place.exists(), said
        assert not list(Path(node.data).glob("member/snap/outgoing-*")), "links remain"
        assert "warning" not in restore("restored")
        restored.start()
        restored.settle()
        assert restored.client().get("first") and restored.client().get("/registry/namespaces/kube-system")


def backup_without_a_quorum(program, folder):
    (folder / "own").mkdir()
    with (Node(program, folder, "a", [f"--backup-dir={folder}/own"]) as a, Node(program, folder, "b") as b,
          Node(program, folder, "c") as c):
        form_cluster([a, b, c])
        a.regent("status", "--wait=ha")
        assert "warning" not in a.regent("backup") + a.regent("backup", "--to", str(folder / "backups"))
        b.kill()
        c.kill()
        until(lambda: a.run("status")[0] == 2, "the loss of the quorum")
        assert "may lack the latest writes" in a.regent("backup")
        code, said = a.run("backup", "--to", str(folder / "backups"))
        assert code == 1 and "may lack the latest writes" in said and (folder / "backups/a/backup-000002").exists(), said


SCENARIOS = [status_on_a_terminal, a_leftover_directory_hides_no_service, listings_and_strict_status, backup_into_any_directory,
             backup_without_a_quorum]
