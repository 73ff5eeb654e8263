"""One side of a pair: a running server, and the load programs to run against it."""
import json
import os
import subprocess
import time

from regent_test import ROOT, Failed


class Program:
    """A running load program. It prints one JSON object when it ends."""

    def __init__(self, command, environment):
        self.command = command
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env={**os.environ, **environment})

    def end(self):
        """Ends the measurement early. The result covers the time until now."""
        self.process.terminate()
        return self.result()

    def result(self):
        output, complaints = self.process.communicate()
        try:
            return json.loads(output)
        except ValueError:
            raise Failed(f"{' '.join(self.command)}: {output}{complaints}") from None


class Session:
    def __init__(self, bench, side, server):
        self.bench, self.side, self.server, self.sizes = bench, side, server, bench.sizes

    def start(self, program, arguments, urgent=False, reluctant=False, members=None):
        """`urgent`: runs with high priority (if the user may do that), because the program measures latencies during
        another load and must not wait for a CPU itself. `reluctant`: runs with low priority. `members`: connects only
        to these members of a cluster."""
        words = [str(word) for word in arguments]
        common = ["--endpoint", ",".join(member.endpoint for member in members) if members else self.server.endpoint]
        if "--behind" not in words and program != "bench_probe":
            common += ["--server-pid", self.server.pids]
            if "--seed" not in words and program != "bench_idle":
                common += ["--seed", str(self.sizes.seed)]
        nice = ["nice", "-n", "-10" if urgent else "10"] if urgent or reluctant else []
        return Program(nice + [self.bench.program(program)] + common + words, self.server.environment)

    def run(self, program, arguments, urgent=False):
        return self.start(program, arguments, urgent).result()

    def load(self, arguments, urgent=False):
        return self.run("bench_loader", arguments, urgent)

    def start_load(self, arguments):
        return self.start("bench_loader", arguments)

    def watch(self, arguments, urgent=False):
        return self.run("bench_watch", arguments, urgent)

    def duration(self, extra=0):
        return ["--seconds", self.sizes.seconds + extra, "--warmup", self.sizes.warmup]

    def fill_arguments(self, keys, value_bytes, seed=None):
        # Limits the data in flight: a request has 64 values, and a server may refuse too much at once.
        clients = 64 if value_bytes < 1024 else 8
        return ["--workload", "fill", "--keys", keys, "--value-bytes", value_bytes, "--clients", clients, "--connections", 8,
                "--seed", seed or self.sizes.seed]

    def fill(self, keys, value_bytes):
        result = self.load(self.fill_arguments(keys, value_bytes))
        self.refuse_errors(result)
        return result

    def refuse_errors(self, result):
        if result["errors"]:
            raise Failed(f"{self.side}: preparing had {result['errors']} errors: {result.get('first_error')}")

    def count_failures(self, results: list[dict]) -> dict:
        """Sums the failed requests of loads during a fault. Only Regent's are errors, which fail the row."""
        failed = sum(result["errors"] for result in results)
        return {"failed": failed, "errors": failed if self.side == "regent" else 0,
                "first_error": next((result["first_error"] for result in results if result["errors"]), None)}

    def settle(self, seconds):
        """Waits for the server to finish its background work."""
        time.sleep(seconds)

    def restart_until_read(self, signal_name):
        """Returns the seconds from the start of the process to the first linearizable read, and the output of
        bench_probe."""
        self.server.stop(signal_name)
        key = "/registry/bench/0000000000"
        probe = self.start("bench_probe", ["--key", key, "--patience", 900])
        time.sleep(0.2)  # let the probe start before the server
        begin = time.monotonic()
        self.server.launch()
        answer = probe.result()
        return answer["answered_at"] - begin, answer

    def etcd_rate(self, workload, members=1):
        return self.bench.etcd_rate(workload, members)


def program_path(name):
    override = os.environ.get("LOADERS", os.path.join(ROOT, "build/release/tests/bench"))
    path = os.path.join(override if name.startswith("bench_") else os.path.join(ROOT, "out/tools"), name)
    if not os.path.exists(path):
        raise Failed(f"{path} is not there")
    return path
