"""Performs a step on any control-plane node: one line of JSON in each direction, over TLS.

MicroK8s' cluster agent cannot do this, because it runs add-ons only while the API server answers. Both sides prove that
they have the key of the cluster's CA, which only control-plane nodes do.
"""
from __future__ import annotations

import json
import socket
import ssl
import sys
import tempfile
from pathlib import Path
from typing import Any

import steps
from machine import DATA, SNAP, STEP_SECONDS_MAX, Failure, is_local, run

PORT = 25001  # as in regent-microk8s.socket
HANDSHAKE_SECONDS = 30
LINE_BYTES_MAX = 1 << 20
KEY = DATA / "certs/ca.key"
ISSUER_CONFIG = "[req]\ndistinguished_name=name\nx509_extensions=issuer\n[name]\n[issuer]\nbasicConstraints=critical,CA:TRUE\n"
NO_CHECK_TIME = 0x200000  # OpenSSL's flag. The certificates are new, and the peer's clock may be behind.


def call(node: str, step: str, **arguments: Any) -> Any:
    answer = answer_to(step, arguments) if is_local(node) else ask(node, step, arguments)
    if "error" in answer:
        raise Failure(f"{node}: {answer['error']}")
    return answer["result"]


def ask(node: str, step: str, arguments: dict[str, Any]) -> dict[str, Any]:
    try:
        with secure(socket.create_connection((node, PORT), HANDSHAKE_SECONDS), server_side=False) as connection:
            send(connection, {"step": step, "arguments": arguments})
            return receive(connection)
    except OSError as error:
        return {"error": f"The add-on does not answer on port {PORT} ({error}). The node must be running, belong to this cluster's "
                         "control plane, and have the add-on installed."}


def serve() -> None:
    """Answers the connection that systemd passes as standard input."""
    with secure(socket.socket(fileno=sys.stdin.fileno()), server_side=True) as connection:
        request = receive(connection)
        print(f"{connection.getpeername()[0]} requests the step {request['step']!r}.")
        send(connection, answer_to(request["step"], request["arguments"]))


def answer_to(step: str, arguments: dict[str, Any]) -> dict[str, Any]:
    try:
        return {"result": steps.perform(step, arguments)}
    except (Failure, OSError) as error:
        return {"error": str(error)}


def secure(plain: socket.socket, *, server_side: bool) -> ssl.SSLSocket:
    # A step may take long, but a dead peer is noticed within half a minute.
    plain.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT):
        plain.setsockopt(socket.IPPROTO_TCP, option, 5)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 30_000)
    plain.settimeout(HANDSHAKE_SECONDS)
    connection = tls_context(server_side=server_side).wrap_socket(plain, server_side=server_side)
    connection.settimeout(STEP_SECONDS_MAX)
    return connection


def tls_context(*, server_side: bool) -> ssl.SSLContext:
    """The trusted issuer has the CA's key but another name, so no certificate of a user, pod or worker is valid here."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if server_side else ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False
    context.verify_mode = ssl.CERT_REQUIRED
    context.verify_flags |= NO_CHECK_TIME
    with tempfile.TemporaryDirectory(dir="/run") as folder:
        config, issuer, own = (Path(folder, name) for name in ("config", "issuer.crt", "own.crt"))
        config.write_text(ISSUER_CONFIG)
        openssl = SNAP / "openssl.wrapper"
        run(openssl, "req", "-x509", "-config", config, "-key", KEY, "-subj", "/CN=regent-microk8s", "-out", issuer)
        request = run(openssl, "req", "-new", "-config", config, "-key", KEY, "-subj", "/CN=node")
        run(openssl, "x509", "-req", "-CA", issuer, "-CAkey", KEY, "-set_serial", "1", "-out", own, stdin=request)
        context.load_cert_chain(own, KEY)
        context.load_verify_locations(issuer)
    return context


def send(connection: ssl.SSLSocket, message: dict[str, Any]) -> None:
    connection.sendall(json.dumps(message).encode() + b"\n")


def receive(connection: ssl.SSLSocket) -> dict[str, Any]:
    with connection.makefile("rb") as stream:
        line = stream.readline(LINE_BYTES_MAX)
    if not line.endswith(b"\n"):
        raise ConnectionError("the message is incomplete")
    return dict(json.loads(line))
