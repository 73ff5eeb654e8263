"""Checks a history of history.py with porcupine. The program in linearizable/ is built on demand."""
import functools
import json
import os
import subprocess

import history
from canaries import must_fail
from regent_test import ROOT, Failed

PLANTED = ["a stale range", "a put that was acknowledged and is not there", "a range of what was put later",
           "a range of a value that was never written", "a key that is gone"]  # these violations show without revisions


@functools.cache
def build():
    """Returns the path of the program."""
    program = os.path.join(ROOT, "out/tools/linearizable")
    done = subprocess.run([os.path.join(ROOT, "tests/tools/find-go")], capture_output=True, text=True, check=False)
    if done.returncode == 0:
        done = subprocess.run([done.stdout.strip(), "build", "-mod=readonly", "-trimpath", "-o", program, "."],
                              cwd=os.path.join(ROOT, "tests/cluster/linearizable"), capture_output=True, text=True, check=False,
                              env=os.environ | {"CGO_ENABLED": "0", "GOTOOLCHAIN": "local", "GOWORK": "off"})
    if done.returncode != 0:
        raise Failed(f"tests/cluster/linearizable cannot be built: {done.stderr.strip()}")
    return program


def check(operations):
    """Returns the verdict as a sentence, or raises Failed."""
    rows = [{"kind": op.kind, "key": op.key, "value": op.value or "", "begun": round(op.begun * 1e9),
             "ended": None if op.ended == history.FOREVER else round(op.ended * 1e9)} for op in operations]
    done = subprocess.run([build()], input=json.dumps(rows), capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"porcupine exits with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout.strip()


def porcupine_check(options):
    """Checks porcupine and its model on constructed histories, without servers."""
    check(history.sound())
    for name in PLANTED:
        must_fail(functools.partial(check, [*history.sound(), history.PLANTED[name][0]]), "is not linearizable")
    must_fail(lambda: check([]), "no history")
    return f"{len(PLANTED)} planted violations detected"
