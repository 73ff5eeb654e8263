"""Members of a real etcd on the loopback interface."""
import contextlib
import random

from regent_test import ROOT, Failed
from regent_test.checks import PATIENCE_SECONDS, output_of, succeeded
from regent_test.clients import text
from regent_test.clusters import Cluster

WORK = ROOT / "out/model/source"
REFUSALS = ("etcdserver: corrupt cluster", "etcdserver: mvcc: database space exceeded")


class EtcdCluster(Cluster):
    def __init__(self, options, size, flags=()):
        super().__init__(options.etcd, WORK, size, flags)
        self.options, self.random = options, random.Random(options.seed)

    def restart(self, _=None):
        self.kill()
        self.start()
        return True

    def hash_at(self, revision):
        """The JSON gateway of etcd 3.4 lacks this call."""
        return self.members[0].ask("endpoint", "hashkv", f"--rev={revision}")[0]["HashKV"]["hash"]

    def save(self):
        self.call("kv/range", self.members[0], key=text("catch up"))
        succeeded(self.members[0].etcdctl("snapshot", "save", WORK / "db"))
        return WORK / "db"

    def restore(self, _):
        file = self.save()
        self.kill()
        for member in self.members:
            member.wipe()
            output_of(self.options.etcdutl, "snapshot", "restore", file, *member.identity())
        return self.restart()

    def call(self, path, member=None, **body):
        """Returns None if an alarm has refused the call."""
        with contextlib.closing((member or self.random.choice(self.members)).client(PATIENCE_SECONDS)) as client:
            answer = client.post("/v3/" + path, body)
        if answer is None and client.error not in REFUSALS:
            raise Failed(f"{path}: {client.error}")
        return answer
