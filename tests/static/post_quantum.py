"""TLS with the key exchange X25519MLKEM768, which Go's clients prefer, and with ML-DSA certificates, which kubeadm can make."""
import functools
import subprocess

from named_cluster import await_result
from regent_test import conda, processes
from regent_test.checks import require
from roots import make_root

OPENSSL = "openssl=3.5"


def post_quantum_tls(program, work, logs):
    launcher = make_root(work, program)
    run = functools.partial(subprocess.run, cwd=work / "root", capture_output=True, text=True, timeout=120)
    openssl = conda.install(OPENSSL) / "openssl"
    new = [openssl, "req", "-x509", "-newkey", "ML-DSA-65", "-nodes"]
    run([*new, "-subj", "/CN=ca", "-keyout", "ca.key", "-out", "ca.crt"], check=True)
    run([*new, "-subj", "/CN=node", "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "node.key",
         "-out", "node.crt"], check=True)

    def ask(*flags):
        done = run([openssl, "s_client", "-connect", "127.0.0.1:2379", "-brief", "-ign_eof", "-CAfile", "ca.crt", "-verify_return_error", *flags],
                   input="GET /version HTTP/1.0\r\n\r\n", check=False)
        return done.stdout + done.stderr if "etcdserver" in done.stdout else ""

    url = "https://127.0.0.1:2379"
    server = processes.start([launcher, "--data-dir=/data", f"--listen-client-urls={url}", f"--advertise-client-urls={url}", "--cert-file=/node.crt",
                              "--key-file=/node.key", "--client-cert-auth", "--trusted-ca-file=/ca.crt"], logs / "post_quantum.log", env={})
    try:
        known = functools.partial(ask, "-cert", "node.crt", "-key", "node.key")
        await_result(known, "an answer")
        require("X25519MLKEM768" in (said := known()) and "mldsa65" in said, said)
        require(known("-groups", "X25519"), "a client without ML-KEM is refused")
        require(not ask(), "a client without a certificate gets an answer")
    finally:
        processes.kill(server)
