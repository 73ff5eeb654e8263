"""Runs the load generator for the benchmarks that start their own servers."""
import json
import os
import subprocess

from regent_test import Failed
from session import program_path


def run_loader(endpoint, *arguments, environment=None, program="bench_loader"):
    """Returns the result of the program. Fails if a request has failed."""
    command = [str(word) for word in (program_path(program), "--endpoint", endpoint, *arguments)]
    done = subprocess.run(command, env=os.environ | (environment or {}), capture_output=True, text=True, check=False)
    result = json.loads(done.stdout) if done.stdout else {"errors": 0}
    if result["errors"]:
        raise Failed(f"{result['errors']} requests failed: {result.get('first_error')}")
    if done.returncode != 0:
        raise Failed(f"{program} exits with {done.returncode}: {done.stderr}")
    return result
