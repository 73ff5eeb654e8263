"""The certificates of the rows over TLS."""
import os
import ssl
import sys

from regent_test import ROOT

sys.path.append(os.path.join(ROOT, "tests/cluster"))

import certificates


class Tls:
    """An authority, a server and a client. The server requires the client's certificate."""

    def __init__(self, folder):
        certificates.make_authority(folder)
        certificates.issue(folder, "server", ["127.0.0.1"])
        certificates.issue(folder, "client")
        authority, server, client = (os.path.join(folder, name) for name in ("ca.crt", "server", "client"))
        self.server_flags = [f"--cert-file={server}.crt", f"--key-file={server}.key", f"--trusted-ca-file={authority}", "--client-cert-auth=true"]
        self.environment = {"ETCDCTL_CACERT": authority, "ETCDCTL_CERT": client + ".crt", "ETCDCTL_KEY": client + ".key"}
        self.context = ssl.create_default_context(cafile=authority)
        self.context.load_cert_chain(client + ".crt", client + ".key")
