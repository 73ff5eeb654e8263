"""regent demo, as a user other than root."""
import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
from pathlib import Path

from regent_test import programs
from regent_test.checks import PATIENCE_SECONDS, until
from regent_test.clients import Client, Connection
from regent_test.nodes import Node
from terminal import Dialog

TUTORIAL = Path(__file__).resolve().parents[2] / "docs/start/tutorial.md"
NOBODY = {"user": 65534, "group": 65534, "extra_groups": []} if os.geteuid() == 0 else {}


class Demo(Dialog):
    def __init__(self, program, folder, stdin=None, command=("regent", "demo"), **variables):
        self.folder = folder
        folder.mkdir(exist_ok=True)
        folder.chmod(0o777)
        self.options = {"env": programs.environment(PATH=f"{program.parent}:/usr/bin:/bin", TMPDIR=str(folder), HOME=str(folder)) | variables,
                        "cwd": folder, **NOBODY}
        super().__init__(command, stdin, **self.options)

    def await_ready(self):
        self.port = int(self.expect(r"Ready\. .*http://127\.0\.0\.1:(\d+),")[1])
        self.client_ports = [int(port) for port in re.findall(r"n\d  endpoint http://127\.0\.0\.1:(\d+)", self.said)]

    def page(self):
        with contextlib.closing(Connection("127.0.0.1", self.port, PATIENCE_SECONDS)) as connection:
            return connection.request("GET", "/", headers={"Accept": "text/html"})[1].decode()

    def shell(self, line):
        return subprocess.run(["sh", "-c", line], capture_output=True, text=True, check=False, **self.options)

    def processes(self):
        """Those that work in the demo's directory, whatever their parent is now."""
        links = self.shell(r"cd /; exec find /proc/[0-9]*/cwd -maxdepth 0 -printf '%h %l\n'").stdout
        return [int(pid) for pid in re.findall(rf"^/proc/(\d+) {re.escape(str(self.folder))}/regent-demo-", links, re.M)]

    def require_end(self, code):
        assert self.process.wait(PATIENCE_SECONDS) == code, self.process.returncode
        assert not self.processes() and not list(self.folder.iterdir())


def tutorial(program, folder):
    """Types the first line of each transcript, and waits for all others. Numbers and paths may differ."""
    text = TUTORIAL.read_text()
    start, *lines = re.findall(r"^regent .*", "".join(re.findall(r"```sh\n(.*?)```", text, re.S)), re.M)
    transcripts = re.findall(r"```console\n(.*?)\n(.*?)```", text, re.S)
    assert {"kill", "damage", "stop", "start", "check"} <= {typed for typed, _ in transcripts} and lines
    with Demo(program, folder, command=start.partition("#")[0].split()) as demo:
        demo.await_ready()
        assert len(demo.processes()) == 5
        assert Client("127.0.0.1", demo.client_ports[0], PATIENCE_SECONDS).put("greeting", "hello")
        for typed, shown in transcripts:
            demo.type(typed + "\n")
            for line in shown.splitlines():
                demo.expect(re.sub(r"\d+", r"\\d+", re.escape(line)).replace("…", ".*"))
            on_page = {"damage": "repaired lately", "stop": "Unreachable"}.get(typed, "<title>Highly available")
            until(lambda words=on_page: words in demo.page(), f"{on_page} on the page")
            if demo.said.rfind("one more failure") > demo.said.rfind("highly available again"):  # the page may be ahead of the terminal
                demo.expect(r"(?s)one more failure(?!.*one more failure).*highly available again")
        for port in demo.client_ports:
            assert Client("127.0.0.1", port, PATIENCE_SECONDS).get("greeting")[0] == "hello"
        for line in lines:
            done = demo.shell(line.replace("/tmp/", f"{folder}/"))
            assert done.returncode == 0 and done.stdout, done
        demo.type("\x03")
        demo.expect("deleted their files")
        demo.require_end(-signal.SIGINT)


def demo_survives_other_harm(program, folder):
    with Demo(program, folder, subprocess.PIPE) as demo:
        demo.await_ready()
        for typed, answer in (("kill n9", 'no node "n9"'), ("\x1b[2J", r'no command "\?\[2J"'), ("x" * 300, 'no command "x{256}"'),
                              ("start", "on already"), ("status", "leader"), ("stop n5", "Switched n5 off"), ("kill n5", "off already")):
            demo.type(typed + "\n")
            demo.expect(answer)
        until(lambda: re.search("as seen by n[1-4]", demo.page()), "the page of another node")
        shutil.rmtree(next(folder.glob("*/n5")))
        demo.type("start n5\n")
        demo.expect("n5 is repaired and in sync")
        demo.type("".join(f"stop n{number}\n" for number in range(1, 5)))
        demo.expect("has no quorum")
        until(lambda: "<title>No quorum" in demo.page(), "the page without a quorum")
        demo.type("start\n")
        demo.expect("highly available again")
        demo.type("nodes\n")
        os.kill(int(demo.expect(r"/n2  process (\d+)\n")[1]), signal.SIGKILL)
        demo.expect("(?s)process of n2 has ended.*n2 starts again")
        demo.type("quit\n")
        demo.require_end(0)


def internet_sockets(demo):
    """The protocol and the local address of each socket of the demo and its nodes."""
    links = demo.shell("readlink " + " ".join(f"/proc/{pid}/fd/*" for pid in [demo.process.pid, *demo.processes()])).stdout
    return {(protocol, row[1].partition(":")[0]) for protocol in ("tcp", "udp", "tcp6", "udp6") for table in Path("/proc/net").glob(protocol)
            for row in map(str.split, table.read_text().splitlines()) if f"socket:[{row[9]}]" in links}


def demos_disturb_nothing(program, folder):
    """Two of them, beside a node that the environment names."""
    with Node(program, folder, "installed") as installed:
        installed.start()
        installed.settle()
        variables = {"ETCD_DATA_DIR": installed.data, "ETCD_JOIN": installed.token(), "ETCD_CONFIG_FILE": str(folder / "none"),
                     "ETCD_CONTROL_SOCKET": f"{installed.data}/control.sock", "REGENT_RESTARTED": "1"}
        with (Demo(program, folder / ("long, odd=" + "x" * 200), subprocess.DEVNULL, **variables) as one,
              Demo(program, folder / "other", subprocess.DEVNULL) as other):
            for demo in one, other:
                demo.await_ready()
                assert internet_sockets(demo) == {("tcp", "0100007F")}
            assert one.port != other.port
            one.process.terminate()
            one.require_end(-signal.SIGTERM)
            assert len(other.processes()) == 5
            other.output.close()
            other.require_end(0)
        assert installed.roles() == {"installed": "voter"} and not installed.client().keys("/")


def demo_ends_while_it_starts(program, folder):
    with Demo(program, folder) as demo:
        demo.expect("n2 has joined")
        demo.output.close()
        demo.require_end(-signal.SIGHUP)
    with Demo(program, folder, subprocess.DEVNULL) as demo:
        demo.expect("n2 has joined")
        assert demo.processes()
        demo.process.kill()
        until(lambda: not demo.processes(), "the end of the nodes")


def demo_refuses_clearly(program, folder):
    with socket.create_server(("127.0.0.1", 0)) as busy:
        for words, variables, code, answer in (([f"--port={busy.getsockname()[1]}"], {}, 1, "already in use. Choose another --port"),
                                               (["--port=65536"], {}, 3, "up to 65535"), (["kill"], {}, 3, "into the running demo"),
                                               ([], {"TMPDIR": str(folder / "none")}, 1, "none: no such file.*Set TMPDIR")):
            with Demo(program, folder, subprocess.DEVNULL, ["regent", "demo", *words], **variables) as demo:
                demo.expect(answer)
                demo.require_end(code)
    with Dialog(["unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o size=1000m none "$1" && TMPDIR=$1 exec "$0" demo', program, folder]) as small:
        small.expect("free, and the demo needs 1")


SCENARIOS = [demo_refuses_clearly, tutorial, demo_survives_other_harm, demos_disturb_nothing, demo_ends_while_it_starts]
