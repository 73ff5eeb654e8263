"""A node that crashed on the way back of a live move. Its store has the move's rows, and its log all kinds of the move's commands.
A later program must read the data without etcd's help, and then use the stored password and fence to return to etcd."""

import shutil
import signal

from contents import add_user, put, read_state, require_equal, write_round
from fixed_nodes import PASSWORD, fixed_node
from regent_test import Failed, programs
from regent_test.checks import PATIENCE_SECONDS, output_of

FILE = "back.db"
KINDS = ["source", "transition", "revisions", "compaction", "leases", "users", "evidence", "report", "check"]
TIMEOUT = f"--timeout={PATIENCE_SECONDS}s"


def source_in(folder):
    return fixed_node(programs.tool("etcd"), folder, 2)


def return_and_switch(node, folder):
    with source_in(folder) as etcd:
        shutil.rmtree(etcd.data, ignore_errors=True)
        output_of(programs.tool("etcdutl"), "snapshot", "restore", folder / FILE, *etcd.identity())
        (folder / FILE).unlink()
        etcd.serve()
        node.regent("move", "back", "--wait", TIMEOUT)
        node.regent("move", "switch", "--quiet-time=0s", TIMEOUT)


def move_and_leave(node, folder):
    """Leaves the node running."""
    (folder / "password").write_text(PASSWORD)
    with source_in(folder) as etcd:
        start = ["move", "start", f"--from={etcd.client_url}", "--user=root", f"--password-file={folder / 'password'}"]
        etcd.serve()
        add_user(etcd, "root")
        etcd.call_once("auth/enable")
        write_round(etcd, 1)
        node.serve()
        node.regent(*start)
        node.stop(signal.SIGTERM)  # flushes the store
        node.serve()
        node.regent(*start)
        write_round(node, 2)
        add_user(etcd, "in the log")
        node.regent("move", "switch", "--quiet-time=0s")
    put(node, "switched", "only in the log")
    node.regent("move", "back", folder / FILE)
    return_and_switch(node, folder)
    node.regent("move", "back", folder / FILE)


def require_all_commands(node):
    """The second start of the move follows the flush."""
    log = output_of(node.program, "inspect", "log", node.data)
    replayed = log[log.rindex('"move_source"'):]
    if missing := [kind for kind in KINDS if f'"move_{kind}"' not in replayed]:
        raise Failed(f"the log lacks the commands {missing}")


def check_move(check_data, program, folder, states):
    """Finishes the move, and then runs `check_data`."""
    with fixed_node(program, folder) as node:
        require_all_commands(node)
        node.serve()
        require_equal("on the way back", states[node.name], read_state(node))
        return_and_switch(node, folder)
        node.regent("move", "finish")
    check_data(program, folder, states)
