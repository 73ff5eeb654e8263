"""A server of the benchmarks with the commands of the archive."""
import json
import subprocess
import time

import certificates
from regent_test import Failed
from regent_test.clients import fetch, text
from servers import Running

PATIENCE_SECONDS = 1800


def certificates_for(folder, address, hosts=()):
    """Returns the directory for an ObjectStore."""
    certificates.make_authority(folder / "certificates")
    certificates.issue(folder / "certificates", "store", [address], hosts)
    return folder / "certificates"


class Archiving(Running):
    @property
    def site(self):
        return self.folder / "site.archive"

    def regent(self, *words):
        done = subprocess.run([self.binary.path, *words, f"--data-dir={self.folder}/data"], capture_output=True, text=True, check=False)
        if done.returncode != 0 and not done.stdout.startswith("{"):  # a single member's status is never "highly available"
            raise Failed(f"regent {words[0]} exits with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout

    def call(self, method, **message):
        return json.loads(fetch("127.0.0.1", self.client_port, "/v3/" + method, message, timeout=PATIENCE_SECONDS)[1])

    def revision(self):
        return int(self.call("kv/range", key=text("key"))["header"]["revision"])

    def begin(self, place, *settings):
        for setting in settings:
            self.regent("set", setting)
        self.regent("archive", "start", self.site, *place, f"--timeout={PATIENCE_SECONDS}s")

    def archive(self, holds=bool):
        """Waits until the status of the archive meets the condition, and returns it."""
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            seen = json.loads(self.regent("status", "--json"))["archive"]
            if seen["error"] or seen["warning"] or seen["incident"] or seen["holes"] or time.monotonic() > end:
                raise Failed(f"the archive is not in order: {seen}")
            if holds(seen):
                return seen
            time.sleep(0.5)
