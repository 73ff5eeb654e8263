"""A root without libraries archives to MinIO, and restores from it. TLS uses a host name, and the CAs at Red Hat's path."""
import shutil
import subprocess

import certificates
from named_cluster import await_result
from regent_test import processes, programs
from regent_test.checks import require
from regent_test.clients import Client
from regent_test.object_stores import BUCKET, MinIO
from roots import make_root


def archive_is_restored(program, work, logs):
    launcher, root, client = make_root(work, program), work / "root", Client("127.0.0.1", 2379)

    def regent(*words, code=0):
        done = subprocess.run([launcher, *words], capture_output=True, text=True, timeout=300, env=programs.environment(), check=False)
        require(done.returncode == code, f"regent {' '.join(words)} exits with {done.returncode}: {done.stderr}")
        return done.stderr

    certificates.make_authority(work / "pki")
    certificates.issue(work / "pki", "store", ["127.0.0.1"], ["localhost"])
    bundle = root / "etc/pki/tls/certs/ca-bundle.crt"
    bundle.parent.mkdir(parents=True)
    shutil.copy(work / "pki/ca.crt", bundle)
    with MinIO(logs / "minio", certificates=work / "pki") as store:
        shutil.copy(store.credentials, root / "credentials")
        server = processes.start([launcher, "--data-dir=/data"], logs / "archiving.log", env={})
        try:
            await_result(lambda: client.put("key", "value"), "a put")
            regent("archive", "start", "/site.archive", f"--to=s3://{BUCKET}/static", f"--endpoint=https://localhost:{store.port}",
                   "--credentials=/credentials", "--data-dir=/data")
            processes.kill(server)
            regent("restore", "/site.archive", "--data-dir=/restored")
            server = processes.start([launcher, "--data-dir=/restored"], logs / "restored.log", env={})
            await_result(lambda: client.keys("key") == {"key"}, "the restored key")
        finally:
            processes.kill(server)
        of_images = root / "usr/share/regent/bucket-ca-certificates.crt"
        of_images.parent.mkdir(parents=True)
        bundle.rename(of_images)
        regent("archive", "list", "/site.archive")
        of_images.unlink()
        require("--cacert" in regent("archive", "list", "/site.archive", code=1), "the missing CA is not named")
