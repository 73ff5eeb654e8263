"""Clients for HTTP and for etcd's JSON API."""
import base64
import contextlib
import http.client
import json

NO_ANSWER = (OSError, http.client.HTTPException)


def text(data):
    """A string or bytes, as the JSON API takes keys and values."""
    return base64.b64encode(data if isinstance(data, bytes) else data.encode()).decode()


def plain(data):
    return base64.b64decode(data).decode()


class Connection:
    """One connection, which is reopened after an error. `tls` is an SSL context, or None for a connection without TLS."""

    def __init__(self, host, port, timeout=8, tls=None):
        self.host, self.port, self.timeout, self.tls, self.connection = host, port, timeout, tls, None

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection(self.host, self.port, timeout=self.timeout, context=self.tls)
        return http.client.HTTPConnection(self.host, self.port, timeout=self.timeout)

    def request(self, method, path, body=None, headers=None):
        """Returns the status and the bytes of the response, or raises one of NO_ANSWER."""
        try:
            if self.connection is None:
                self.connection = self.connect()
            self.connection.request(method, path, body, headers or {})
            response = self.connection.getresponse()
            return response.status, response.read()
        except NO_ANSWER:
            self.close()
            raise

    def close(self):
        if self.connection is not None:
            self.connection.close()
        self.connection = None


def fetch(host, port, path, message=None, *, timeout):
    """Gets a page, or posts the message as JSON, on a new connection. Returns the status and the text of the response."""
    method, body = ("GET", None) if message is None else ("POST", json.dumps(message))
    with contextlib.closing(Connection(host, port, timeout)) as connection:
        status, answer = connection.request(method, path, body, {"Connection": "close"})
    return status, answer.decode()


class Client(Connection):
    """Methods return None if a request fails; `error` then has the reason."""

    error = ""
    login = ""  # the token of a user

    def post(self, path, body):
        try:
            status, response = self.request("POST", path, json.dumps(body), {"Authorization": self.login} if self.login else None)
            answer = json.loads(response or b"{}")
            if status == 200:
                return answer
            self.error = answer.get("message", str(status))
        except (*NO_ANSWER, ValueError) as error:
            self.error = f"no answer: {error}"
            self.close()
        return None

    def put(self, key, value):
        """Returns the revision of the put."""
        answer = self.post("/v3/kv/put", {"key": text(key), "value": text(value)})
        return None if answer is None else int(answer["header"]["revision"])

    def get(self, key):
        """Returns the value, its mod_revision and the revision of the state that was read. The value is None if the key
        does not exist."""
        answer = self.post("/v3/kv/range", {"key": text(key)})
        if answer is None:
            return None
        revision = int(answer["header"]["revision"])
        kvs = answer.get("kvs", [])
        return (plain(kvs[0]["value"]), int(kvs[0]["mod_revision"]), revision) if kvs else (None, 0, revision)

    def keys(self, prefix, serializable=False):
        """Returns the keys with this prefix."""
        end = prefix[:-1] + chr(ord(prefix[-1]) + 1)
        answer = self.post("/v3/kv/range", {"key": text(prefix), "range_end": text(end), "keys_only": True,
                                            "serializable": serializable})
        return None if answer is None else {plain(kv["key"]) for kv in answer.get("kvs", [])}

    def status(self):
        return self.post("/v3/maintenance/status", {})
