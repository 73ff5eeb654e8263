"""A client that keeps scaling the Deployment of kubelets.scale(), and knows which of its writes were acknowledged."""
import itertools
import json
import threading

from hosts import eventually
from regent_test import Failed


class Scaling:
    """Uses the API servers in turn. Each write also adds an annotation of its own, so that later writes cannot hide its loss."""

    def __init__(self, hosts):
        self.hosts = hosts
        self.acknowledged, self.failures = [], []
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.keep_scaling)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *unused):
        self.stopped.set()
        self.thread.join()

    def keep_scaling(self):
        for number, host in enumerate(itertools.cycle(self.hosts)):
            if self.stopped.wait(1):
                return
            name = f"write-{number}"
            patch = {"metadata": {"annotations": {name: host.name}}, "spec": {"replicas": 1 + number // 5 % 3}}
            try:
                host.run(f"kubectl --server=https://{host.name}:6443 patch deployment sleeper --patch='{json.dumps(patch)}'", patience=90)
                self.acknowledged.append(name)
            except Failed as failure:
                self.failures.append(str(failure))

    def await_writes(self):
        """Waits until all API servers in a row have acknowledged a new write."""
        def succeeds():
            failures, wanted = len(self.failures), len(self.acknowledged) + len(self.hosts) + 1
            eventually(lambda: len(self.acknowledged) >= wanted, "further writes")
            return len(self.failures) == failures
        eventually(succeeds, "a write through each API server")

    def lost(self, host):
        expected = list(self.acknowledged)
        found = json.loads(eventually(lambda: host.run(f"kubectl --server=https://{host.name}:6443 get deployment sleeper --output=json"), "the Deployment"))
        return [name for name in expected if name not in found["metadata"]["annotations"]]
