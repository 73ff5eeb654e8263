"""Real S3 servers from conda-forge, each with one bucket:

    with MinIO(folder) as store:
        regent("archive", "start", "site.archive", *store.flags("prefix"))
"""
import abc
import contextlib
import hashlib
import hmac
import json
import secrets
import shutil
import ssl
import time
import urllib.parse
from pathlib import Path
from typing import Self
from xml.etree import ElementTree

from regent_test import Failed, conda
from regent_test.clients import NO_ANSWER, Connection
from regent_test.ports import free_ports
from regent_test.server_process import ServerProcess

PACKAGES = {"minio": "minio-server=2025.01.20.14.49.07", "weed": "seaweedfs=4.18"}
BUCKET, REGION = "backups", "us-east-1"


def install(program: str) -> Path:
    """Returns the path of "minio" or "weed". The first call needs the network, so it must precede any network namespace."""
    return conda.install(PACKAGES[program]) / program


class ObjectStore(ServerProcess, abc.ABC):
    """`certificates` is a directory with ca.crt, store.crt and store.key, or None for plain HTTP."""

    def __init__(self, folder: Path, host: str = "127.0.0.1", certificates: Path | None = None) -> None:
        self.folder, self.host, self.certificates = Path(folder).absolute(), host, certificates
        super().__init__(type(self).__name__, self.folder / "server.log")
        self.port, = free_ports(1)
        self.address = f"[{host}]:{self.port}" if ":" in host else f"{host}:{self.port}"
        self.endpoint = f"{'https' if certificates else 'http'}://{self.address}"
        self.credentials = self.folder / "credentials"
        shutil.rmtree(self.folder, ignore_errors=True)
        (self.folder / "data").mkdir(parents=True)
        self.change_credentials()

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def flags(self, prefix: str) -> list[str]:
        """For `regent archive start`."""
        authority = [f"--cacert={self.certificates}/ca.crt"] if self.certificates else []
        return [f"--to=s3://{BUCKET}/{prefix}", f"--endpoint={self.endpoint}", f"--region={REGION}",
                f"--credentials={self.credentials}", *authority]

    def change_credentials(self) -> None:
        """From its next start, the server accepts only the new ones."""
        self.access_key, self.secret_key = "KEY" + secrets.token_hex(8).upper(), secrets.token_hex(18) + "/+ab"
        self.credentials.touch(0o600)
        self.credentials.write_text(f"[default]\naws_access_key_id = {self.access_key}\naws_secret_access_key = {self.secret_key}\n")

    def start(self) -> None:
        """Returns when the bucket takes objects."""
        command, variables = self.prepare()
        self.spawn(command, env={"HOME": str(self.folder), **variables})
        self.await_ready(self.takes_objects, pause=0.2)

    def takes_objects(self) -> bool:
        with contextlib.suppress(*NO_ANSWER):
            if self.request("PUT")[0] in (200, 409) and self.request("PUT", "ready", bytes(4096))[0] == 200:
                self.delete("ready")
                return True
        return False

    @abc.abstractmethod
    def prepare(self) -> tuple[list[str], dict[str, str]]:
        """Writes the server's configuration. Returns its command and variables."""

    def objects(self, prefix: str = "") -> dict[str, int]:
        """Returns the sizes by name."""
        found: dict[str, int] = {}
        while True:
            query = {"list-type": "2", "prefix": prefix, "start-after": max(found, default="")}
            page = ElementTree.fromstring(self.call("GET", query=query))
            found |= {one.findtext("{*}Key", ""): int(one.findtext("{*}Size", "")) for one in page.iterfind("{*}Contents")}
            if page.findtext("{*}IsTruncated") != "true":
                return found

    def get(self, name: str) -> bytes:
        return self.call("GET", name)

    def put(self, name: str, body: bytes) -> None:
        self.call("PUT", name, body)

    def delete(self, name: str) -> None:
        self.call("DELETE", name)

    def call(self, method: str, name: str = "", body: bytes = b"", query: dict[str, str] | None = None) -> bytes:
        status, answer = self.request(method, name, body, query)
        if status not in (200, 204):
            raise Failed(f"{method} {name} on {self.endpoint} returns {status}: {answer[:300]!r}")
        return answer

    def request(self, method: str, name: str = "", body: bytes = b"", query: dict[str, str] | None = None) -> tuple[int, bytes]:
        """Signs the request with AWS Signature Version 4."""
        path = urllib.parse.quote(f"/{BUCKET}/{name}".rstrip("/"))
        arguments = urllib.parse.urlencode(sorted((query or {}).items()), quote_via=urllib.parse.quote)
        now, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(body).hexdigest()
        headers = {"host": self.address, "x-amz-content-sha256": digest, "x-amz-date": now}
        scope, signed = f"{now[:8]}/{REGION}/s3/aws4_request", ";".join(headers)
        canonical = "\n".join([method, path, arguments, *map(":".join, headers.items()), "", signed, digest])
        key = f"AWS4{self.secret_key}".encode()
        for part in *scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}":
            key = hmac.digest(key, part.encode(), "sha256")
        headers["authorization"] = f"AWS4-HMAC-SHA256 Credential={self.access_key}/{scope}, SignedHeaders={signed}, Signature={key.hex()}"
        tls = ssl.create_default_context(cafile=f"{self.certificates}/ca.crt") if self.certificates else None
        with contextlib.closing(Connection(self.host, self.port, 60, tls)) as connection:
            status, answer = connection.request(method, f"{path}?{arguments}".rstrip("?"), body, headers)
        return status, answer


class MinIO(ObjectStore):
    def prepare(self) -> tuple[list[str], dict[str, str]]:
        if self.certificates:
            (self.folder / "certs").mkdir(exist_ok=True)
            shutil.copy(f"{self.certificates}/store.crt", self.folder / "certs/public.crt")
            shutil.copy(f"{self.certificates}/store.key", self.folder / "certs/private.key")
        command = [str(install("minio")), "server", f"--address={self.address}", f"--certs-dir={self.folder}/certs",
                   "--quiet", f"{self.folder}/data"]
        return command, {"MINIO_ROOT_USER": self.access_key, "MINIO_ROOT_PASSWORD": self.secret_key, "MINIO_UPDATE": "off",
                         "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off"}


class SeaweedFS(ObjectStore):
    def __init__(self, folder: Path, host: str = "127.0.0.1", certificates: Path | None = None) -> None:
        super().__init__(folder, host, certificates)
        names = ["s3.port.grpc", *(f"{part}.port{kind}" for part in ("master", "volume", "filer") for kind in ("", ".grpc"))]
        self.ports = {"s3.port": self.port} | dict(zip(names, free_ports(len(names)), strict=True))

    def stop(self) -> None:
        super().stop()
        for port in self.ports.values():
            for socket in Path("/tmp").glob(f"seaweedfs-*-{port}.sock"):  # no flag moves those for gRPC
                socket.unlink()

    def prepare(self) -> tuple[list[str], dict[str, str]]:
        identity = {"name": "test", "credentials": [{"accessKey": self.access_key, "secretKey": self.secret_key}],
                    "actions": ["Admin", "Read", "Write", "List"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        tls = [f"-s3.cert.file={self.certificates}/store.crt", f"-s3.key.file={self.certificates}/store.key"] if self.certificates else []
        command = [str(install("weed")), "-logtostderr", "server", f"-dir={self.folder}/data", f"-ip={self.host}",
                   "-master.telemetry=false", "-master.electionTimeout=1s", "-master.volumeSizeLimitMB=256",
                   "-volume.max=64", "-s3", "-s3.port.iceberg=0", f"-s3.config={self.folder}/s3.json", *tls,
                   *(f"-{name}={port}" for name, port in self.ports.items())]
        return command, {}
