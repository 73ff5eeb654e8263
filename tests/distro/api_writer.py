"""A client of a host's proxy that writes to Kubernetes without a pause, and never repeats a write."""
import base64
import ctypes
import http.client
import itertools
import json
import re
import select
import ssl
import threading
import time

from hosts import eventually
from regent_test.checks import require

CLONE_NEWNET = 0x40000000
PROXY_PORT = 7445


class ApiWriter:
    """Writes during a `with` block. It keeps its connection like Kubernetes' clients do, or else opens one for each write."""

    def __init__(self, host, keeps_connection=True):
        self.host, self.keeps_connection = host, keeps_connection
        self.name = f"writer-{host.name}-{int(keeps_connection)}"
        self.acknowledged, self.failures = [], []  # times, and texts
        self.stopped, self.thread = threading.Event(), threading.Thread(target=self.write)

    def __enter__(self):
        kubeconfig = self.host.path("/etc/kubernetes/admin.conf").read_text()
        require(f"server: https://127.0.0.1:{PROXY_PORT}" in kubeconfig, f"kubectl on {self.host.name} does not use the proxy")
        self.host.write("/root/admin.pem", "".join(base64.b64decode(one).decode() for one in re.findall(r"client-\w+-data: (\S+)", kubeconfig)))
        self.tls = ssl.create_default_context(cafile=self.host.path("/etc/kubernetes/pki/ca.crt"))
        self.tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        self.tls.load_cert_chain(self.host.path("/root/admin.pem"))
        self.thread.start()
        try:
            self.await_writes()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()

    def write(self):
        with open(f"/proc/{self.host.init}/ns/net", "rb") as network:
            require(ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET) == 0, "the thread cannot enter the host's network")
        connection = http.client.HTTPSConnection("127.0.0.1", PROXY_PORT, context=self.tls, timeout=120)
        while not self.stopped.wait(0.1):
            if connection.sock and (not self.keeps_connection or select.select([connection.sock], [], [], 0)[0]):
                connection.close()  # the other end may have closed the idle connection
            try:
                written = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": self.name}, "data": {"time": str(time.time())}}
                connection.request("PATCH", f"/api/v1/namespaces/default/configmaps/{self.name}?fieldManager=writer", json.dumps(written),
                                   {"Content-Type": "application/apply-patch+yaml"})
                response = connection.getresponse()
                body = response.read()
                if response.status in (200, 201):
                    self.acknowledged.append(time.monotonic())
                else:
                    self.failures.append(f"{response.status} {body[:300]}")
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(repr(error))
                connection.close()
        connection.close()

    def await_writes(self):
        wanted = len(self.acknowledged) + 10
        eventually(lambda: len(self.acknowledged) >= wanted or require(not self.failures, self.failures[-1:]), f"ten writes on {self.host.name}", 120)

    def longest_wait(self):
        return max(later - earlier for earlier, later in itertools.pairwise(self.acknowledged))
