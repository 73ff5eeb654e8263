"""Much data: the memory of the members must not grow with it."""
import json
import os
import subprocess

from regent_test import ROOT, Failed

LOADER = os.path.join(ROOT, "build/release/tests/bench/bench_loader")
VALUE_BYTES = 10_240
VALUES = {"ci": 40_000, "full": 400_000}
MEMORY_MB_MAX = 350  # of each member: the store's cache may use 256 MiB


def memory_mb(member):
    """Returns the memory of the member's process that is not backed by a file."""
    with open(f"/proc/{member.process.pid}/smaps_rollup", encoding="utf-8") as lines:
        return next(int(line.split()[1]) for line in lines if line.startswith("Anonymous:")) // 1024


def large_values(cluster, options):
    """Writes much more than the members may hold in memory."""
    endpoint = cluster.members[0].client_url.removeprefix("http://")
    command = [LOADER, "--endpoint", endpoint, "--workload", "fill", "--keys", VALUES[options.tier], "--value-bytes", VALUE_BYTES,
               "--clients", 4, "--connections", 4, "--seed", 1]
    loaded = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False)
    if loaded.returncode != 0:
        raise Failed(f"{' '.join(loaded.args)}: {loaded.stderr}")
    result = json.loads(loaded.stdout)
    if result["errors"]:
        raise Failed(f"{result['errors']} writes failed: {result['first_error']}")
    memory = {member.name: memory_mb(member) for member in cluster.members}
    if max(memory.values()) > MEMORY_MB_MAX:
        raise Failed(f"after {VALUES[options.tier] * VALUE_BYTES >> 20} MiB, the members use {memory} MB of memory, more than {MEMORY_MB_MAX}")
    return f"{VALUES[options.tier] * VALUE_BYTES >> 20} MiB written in {result['seconds']:.0f} s; {max(memory.values())} MB of memory at most"
