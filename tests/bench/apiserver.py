"""Runs an unmodified kube-apiserver that uses the server under test."""
import concurrent.futures
import json
import os
import random
import ssl
import subprocess
import threading
import time

from regent_test import Failed, processes
from regent_test.clients import NO_ANSWER, Connection
from regent_test.ports import free_ports

TOKEN = "bench"
OBJECTS = "/api/v1/namespaces/default/configmaps"
CLIENTS = 16
READY_PATIENCE_SECONDS = 180


class ApiServer:
    def __init__(self, binary, datastore, folder):
        self.binary, self.folder = binary, folder
        self.port, = free_ports(1)
        self.process = None
        self.connections = threading.local()
        os.makedirs(folder, exist_ok=True)
        key = os.path.join(folder, "sa.key")
        for command in (["openssl", "genrsa", "-out", key, "2048"],
                        ["openssl", "rsa", "-in", key, "-pubout", "-out", os.path.join(folder, "sa.pub")]):
            subprocess.run(command, check=True, capture_output=True)
        with open(os.path.join(folder, "tokens.csv"), "w") as file:
            file.write(f'{TOKEN},admin,admin-uid,"system:masters"\n')
        self.flags = [f"--etcd-servers=http://{datastore}", "--bind-address=127.0.0.1", f"--secure-port={self.port}",
                      "--advertise-address=10.10.10.10", f"--cert-dir={folder}/certs", f"--token-auth-file={folder}/tokens.csv",
                      "--authorization-mode=RBAC", "--service-account-issuer=https://kubernetes.default.svc",
                      f"--service-account-key-file={folder}/sa.pub", f"--service-account-signing-key-file={key}"]

    def start(self):
        """Returns the seconds until the API server was ready and had answered a list request."""
        begin = time.monotonic()
        self.process = processes.start([self.binary] + self.flags, os.path.join(self.folder, "kube-apiserver.log"))
        while time.monotonic() < begin + READY_PATIENCE_SECONDS:
            if self.process.poll() is not None:
                raise Failed(f"kube-apiserver ended; see {self.folder}/kube-apiserver.log")
            try:
                if self.request("GET", "/readyz")[0] == 200 and self.request("GET", OBJECTS + "?limit=1")[0] == 200:
                    return time.monotonic() - begin
            except OSError:
                pass
            time.sleep(0.05)
        raise Failed(f"kube-apiserver did not become ready; see {self.folder}/kube-apiserver.log")

    def kill(self):
        processes.kill(self.process)

    def request(self, method, path, body=None):
        """Sends a request on this thread's connection. After an error, the next request opens a new one."""
        connection = getattr(self.connections, "connection", None)
        if connection is None:
            context = ssl._create_unverified_context()  # the server generates its certificate when it starts
            connection = self.connections.connection = Connection("127.0.0.1", self.port, timeout=60, tls=context)
        try:
            return connection.request(method, path, body, {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"})
        except NO_ANSWER as error:
            raise OSError(str(error)) from error

    def create(self, count, seed):
        """Creates `count` objects. Returns the number of failures."""
        def one(number):
            text = "".join(random.Random(seed * 1_000_003 + number).choices("0123456789abcdef", k=1024))
            body = json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"object-{number:06}"},
                               "data": {"text": text}})
            return self.request("POST", OBJECTS, body)[0] == 201
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            return count - sum(pool.map(one, range(count)))

    def count_listed(self, page_limit):
        """Lists all objects and returns their number. A limit of 0 lists them in one request, otherwise page by
        page."""
        seen, continue_at = 0, ""
        while True:
            status, text = self.request("GET", f"{OBJECTS}?limit={page_limit}&continue={continue_at}")
            if status != 200:
                raise Failed(f"a list was answered with {status}: {text[:200]}")
            answer = json.loads(text)
            seen += sum(1 for item in answer["items"] if item["metadata"]["name"].startswith("object-"))
            continue_at = answer["metadata"].get("continue", "")
            if not continue_at:
                return seen
