"""Tests docs/deploy/static-cluster.md with the real binaries: its settings unchanged, and its procedures through static_drill.md."""
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

from regent_test import ROOT, Failed, processes, programs
from regent_test.programs import binary_of
from time_limits import allowed

PAGE = "docs/deploy/static-cluster.md"
DRILL = "tests/cluster/static_drill.md"
PATIENCE = allowed(90)  # the drill takes half a minute
BLOCK = re.compile(r"^```(sh|text)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
MARK = "=== next block"


def blocks(page):
    """Returns each block of commands with its expected output, which is the text block that follows it, or nothing."""
    found = []
    for language, content in BLOCK.findall(page):
        if language == "sh":
            found.append([content, ""])
        elif found:
            found[-1][1] = content
    return found


def run_page(page, folder):
    """Runs all blocks in one shell, like a reader who follows the page. Raises Failed at the first block whose output
    or exit code is not as documented."""
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder + "/bin")
    for name, binary in {"regent": binary_of("regent"), "etcdctl": programs.tool("etcdctl")}.items():
        os.symlink(binary, f"{folder}/bin/{name}")
    commands = blocks(page)
    script = "set -eu\ntrap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n" + f"echo '{MARK}'\n".join(block for block, _ in commands)
    with open(folder + "/output", "w+", encoding="utf-8") as output, open(folder + "/errors", "w+", encoding="utf-8") as errors:
        try:
            status = subprocess.run(["bash", "-c", script], cwd=folder, stdout=output, stderr=errors, timeout=PATIENCE, check=False,
                                    env={**os.environ, "PATH": f"{folder}/bin:{os.environ['PATH']}"}).returncode
        except subprocess.TimeoutExpired:
            status = f"no end within {PATIENCE} s"
        output.seek(0)
        errors.seek(0)
        printed, said = output.read().split(MARK + "\n"), errors.read()
    for (block, expected), actual in zip(commands, printed):
        # Members are listed in the order of their random IDs.
        if sorted(actual.split("\n")) != sorted(expected.split("\n")):
            raise Failed(f"a block prints\n{actual}instead of\n{expected}{block}{said[-800:]}")
    if status != 0 or len(printed) != len(commands):
        raise Failed(f"block {len(printed)} of {len(commands)} fails ({status}):\n{commands[len(printed) - 1][0]}{said[-800:]}")
    return len(commands)


def three_machines(page, folder):
    """Starts three members with the page's settings for three machines, which are three addresses here."""
    settings = re.search(r"^```ini\n(ETCD_NAME=m1\n.*?)^```$", page, re.MULTILINE | re.DOTALL).group(1)
    members = []
    try:
        for number in "123":
            own, shared = settings.split("ETCD_INITIAL_CLUSTER=")
            own = own.replace("m1", "m" + number).replace("10.0.0.1", "10.0.0." + number).replace(",http://127.0.0.1:2379", "")
            lines = (own + "ETCD_INITIAL_CLUSTER=" + shared).replace("10.0.0.", "127.0.1.").split()
            environment = {**os.environ, **dict(line.split("=", 1) for line in lines), "ETCD_DATA_DIR": f"{folder}/machine-{number}"}
            members.append(processes.start([binary_of("regent")], f"{folder}/machine-{number}.log", env=environment, own_session=False))
        command = [programs.tool("etcdctl"), "--endpoints=http://127.0.1.1:2379", "endpoint", "health", "--cluster"]
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            answer = subprocess.run(command, capture_output=True, text=True, check=False)
            if (answer.stdout + answer.stderr).count("is healthy") == 3:
                return
            time.sleep(0.5)
        raise Failed(f"the three machines are not healthy: {answer.stdout}{answer.stderr}")
    finally:
        for member in members:
            processes.kill(member)


def etcdctl_calls(page):
    """Returns the command and the flags' names of each etcdctl call in the sh blocks, such as "member add --learner --peer-urls"."""
    script = "".join(re.findall(r"^ *```sh\n(.*?)^ *```$", page, re.MULTILINE | re.DOTALL))
    calls = re.findall(r"etcdctl ((?:(?:member|endpoint|alarm) )?[a-z][a-z-]*)([^|;\n]*)", script)
    return {" ".join([command, *sorted(re.findall(r"--[a-z-]+", rest))]) for command, rest in calls}


def check_drill_covers(page, drill):
    """The page's procedures need several machines, so the drill must make each of their calls."""
    drilled = [set(call.split()) for call in etcdctl_calls(drill)]
    for call in etcdctl_calls(page):
        if not any(set(call.split()) <= words for words in drilled):
            raise Failed(f"{PAGE} has a call that {DRILL} lacks: etcdctl {call}")


PLANTED = {
    "another output": "```sh\necho blue\n```\n\n```text\ngreen\n```\n",
    "an output that is not documented": "```sh\necho blue\n```\n",
    "a command that fails": "```sh\nfalse\n```\n",
    "a flag that does not exist": "```sh\nregent --no-such-flag\n```\n",
}


def documentation(options):
    folder = os.path.join(ROOT, "out/cluster/documentation")
    for name, page in PLANTED.items():
        try:
            run_page(page, folder)
        except Failed:
            continue
        raise Failed(f"not detected on a page: {name}")
    page, drill = (Path(ROOT, path).read_text(encoding="utf-8") for path in (PAGE, DRILL))
    check_drill_covers(page, drill)
    count = run_page(drill, folder)
    three_machines(page, folder)
    return f"{count} blocks of the drill, the settings of {PAGE}, {len(PLANTED)} planted errors detected"
