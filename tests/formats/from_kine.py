"""A node that crashed after its switch from kine. Its store and its log both name kine as the source, and both have the setting event-guard."""

import json
import signal

from contents import put, write_round
from fixed_nodes import CLIENT_PORT, ETCDCTL, fixed_node
from regent_test import Failed, processes, programs
from regent_test.checks import output_of

ADDRESS = f"127.0.77.2:{CLIENT_PORT}"


def move_and_switch(node, folder):
    """Leaves the node running."""
    kine = processes.start([programs.tool("kine"), f"--listen-address={ADDRESS}", "--metrics-bind-address=0",
                            f"--endpoint=sqlite://{folder}/kine.db"], folder / "kine.log")
    try:
        output_of(ETCDCTL, f"--endpoints={ADDRESS}", "--dial-timeout=60s", "--command-timeout=60s", "put", "/listed", "value")
        node.serve()
        node.regent("move", "start", f"--from=http://{ADDRESS}")
        put(node, "/forwarded", "value", lease=86400)
        node.regent("move", "switch", "--no-fence", "--quiet-time=0s")
        node.regent("set", "event-guard=off")
        write_round(node, 1)
        node.stop(signal.SIGTERM)  # flushes the store
        node.serve()
        node.regent("move", "start", f"--from=http://{ADDRESS}")
        node.regent("set", "event-guard=on")
        write_round(node, 2)
    finally:
        processes.kill(kine)


def check_move(check_data, program, folder, states):
    """Runs `check_data`, and then finishes the move."""
    check_data(program, folder, states)
    with fixed_node(program, folder) as node:
        node.serve()
        status = json.loads(node.regent("move", "status", "--json"))
        if (status["source"], status["phase"]) != ("kine", "serving"):
            raise Failed(f"the move has become {status}")
        node.regent("move", "finish")
        node.stop(signal.SIGTERM)
    rows = [row for row in output_of(program, "inspect", "store", node.data).splitlines() if "event-guard" in row]
    if not any('"on"' in row for row in rows):
        raise Failed(f"the setting has become {rows}")
