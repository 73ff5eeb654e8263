"""A node that crashed after its switch from kine. Its store and its log both name kine as the source, and both have the setting event-guard."""

import json

from contents import put, write_round
from nodes import CLIENT_PORT, ETCDCTL, Node, execute
from regent_test import Failed, processes, programs

ADDRESS = f"127.0.77.2:{CLIENT_PORT}"


def move_and_switch(node, folder):
    """Leaves the node running."""
    kine = processes.start([programs.tool("kine"), f"--listen-address={ADDRESS}", "--metrics-bind-address=0",
                            f"--endpoint=sqlite://{folder}/kine.db"], folder / "kine.log")
    try:
        execute(ETCDCTL, f"--endpoints={ADDRESS}", "--dial-timeout=60s", "--command-timeout=60s", "put", "/listed", "value")
        node.start()
        node.control("move", "start", f"--from=http://{ADDRESS}")
        put(node, "/forwarded", "value", lease=86400)
        node.control("move", "switch", "--no-fence", "--quiet-time=0s")
        node.control("set", "event-guard=off")
        write_round(node, 1)
        node.stop()  # flushes the store
        node.start()
        node.control("move", "start", f"--from=http://{ADDRESS}")
        node.control("set", "event-guard=on")
        write_round(node, 2)
    finally:
        processes.kill(kine)


def check_move(check_data, program, folder, states):
    """Runs `check_data`, and then finishes the move."""
    check_data(program, folder, states)
    with Node(program, folder) as node:
        node.start()
        status = json.loads(node.control("move", "status", "--json"))
        if (status["source"], status["phase"]) != ("kine", "serving"):
            raise Failed(f"the move has become {status}")
        node.control("move", "finish")
        node.stop()
    rows = [row for row in execute(program, "inspect", "store", node.data).splitlines() if "event-guard" in row]
    if not any('"on"' in row for row in rows):
        raise Failed(f"the setting has become {rows}")
