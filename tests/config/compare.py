#!/usr/bin/env python3
"""Gives generated configuration files to Regent's reader and to etcd's, and compares all settings. Needs Go and the target
read_config.

Both must refuse a file, or read the same settings. Only a damaged file, or one with an internal field of etcd, may be refused by
Regent alone, and only the syntax that docs/reference/configuration.md lists by etcd alone. Every refusal names a line."""

import argparse
import collections
import json
import os
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from random_yaml import BARE, KEYS, RandomYaml

REPOSITORY = Path(__file__).resolve().parents[2]
COUNTERS = [
    "same settings", "both refuse", "Regent refuses", "alias", "merge key", "merged list", "repeated key", "other case", "null",
    "several documents", "other line ends", "byte order mark", "block scalar", "bare scalar", "flow map", "quoted key", "damage",
]  # fmt: skip
# Planted bugs: with these changes of its input, Regent acts like a reader that lacks a rule.
PLANTED = {"ignores merge keys": (b"<<:", b"'<<':"), "minds the case": (b"TRUSTED-CA", b"unknown"), "splits items": (b'"a,b"', b"a,b")}
EMPTY_MEANS = {"log-format": "json", "backend-bbolt-freelist-type": "map"}
READING_ERRORS = ("error converting YAML", "error unmarshaling JSON", "invalid peer-transport-security", "exit")


def build_oracle():
    go = subprocess.check_output([REPOSITORY / "tests/tools/find-go"], text=True).strip()
    program = REPOSITORY / "out/config/read-config"
    # With the settings of tests/tools/build, etcd's packages are already compiled.
    subprocess.run(
        [go, "build", "-mod=readonly", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "./read-config"],
        cwd=REPOSITORY / "tests/tools/etcd",
        env={**os.environ, "CGO_ENABLED": "0", "GOTOOLCHAIN": "local", "GOWORK": "off"},
        check=True,
    )
    return program


def why_ended(ended):
    if b"unrecognized level" in ended.stderr:
        return "invalid log level"
    # docs/reference/etcd-differences.md: Regent takes the rest of such a URL as a path or a zone.
    return "invalid URL" if re.search(rb'parse "(unixs?://|https?://\[[0-9a-f:]+%)', ended.stderr) else f"exit {ended.returncode}"


def read_all(program, texts):
    """etcd ends its process at some errors. The program then starts again with the next file."""
    readings = []
    with tempfile.TemporaryDirectory() as folder:
        for number, text in enumerate(texts):
            Path(folder, f"{number}.yml").write_bytes(text)
        while len(readings) < len(texts):
            paths = "".join(f"{number}.yml\n" for number in range(len(readings), len(texts)))
            ended = subprocess.run([program], input=paths.encode(), cwd=folder, capture_output=True, check=False)
            readings += map(json.loads, ended.stdout.splitlines())
            if len(readings) < len(texts):
                readings.append({"error": why_ended(ended)})
    return readings


def judge(etcd, regent, features):
    """Returns the outcome. A fault begins with "wrong"."""
    if "error" in regent:
        if not re.match(r"\d+\.yml line \d+: \S", regent["error"]):
            return f"wrong: no line and cause in {regent['error']}"
        if "error" in etcd:
            return "both refuse"
        return "Regent refuses" if features & {"damage", "internal"} else f"wrong: only Regent says {regent['error']}"
    if "internal" in features:
        return "wrong: an internal field is ignored"
    if "error" in etcd:
        if "newer syntax" in features and re.search("did not find expected ','|unknown escape", etcd["error"]):
            return "valid YAML that etcd refuses"
        # tests/conformance/commandline compares the checks that follow the reading.
        return f"wrong: only etcd says {etcd['error']}" if etcd["error"].startswith(READING_ERRORS) else "invalid settings"
    if etcd["settings"]["discovery-srv"] != "":
        etcd["settings"].pop("initial-cluster", None)  # etcd clears its default, and Regent ignores it
    theirs, ours = ({flag: value or EMPTY_MEANS.get(flag, value) for flag, value in one["settings"].items()} for one in (etcd, regent))
    differences = {flag: (value, ours[flag]) for flag, value in theirs.items() if value != ours[flag]}
    return f"wrong: (etcd, Regent) read {differences}" if differences else "same settings"


def generate(declared, options):
    """Yields the text and the features of each file."""
    internal = [key for key, kind in declared.items() if kind in ("internal", "[]grpc.ServerOption")]
    for key in internal:
        yield f"{key}:\n".encode(), {"internal"}
    for key in ("name", "pre-vote", "snapshot-count", "quota-backend-bytes", "corrupt-check-time", "cipher-suites"):
        for value in [*BARE, ".inf", ".NaN"]:
            yield f"{key}: {value}\n".encode(), set()
    keys = {key: kind for key, kind in declared.items() if key not in internal} | KEYS
    chance = random.Random(options.seed)
    for _ in range(options.files):
        one = RandomYaml(chance, keys)
        yield one.file(), one.features


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--files", type=int, default=3000)
    parser.add_argument("--reader", type=os.path.abspath, default=REPOSITORY / "build/release/tests/config/read_config")
    options = parser.parse_args()
    oracle = build_oracle()
    texts, features = zip(*generate(json.loads(subprocess.check_output([oracle, "keys"])), options), strict=True)
    expected = read_all(oracle, texts)
    counters, faults, same = collections.Counter(), [], []
    for text, used, etcd, regent in zip(texts, features, expected, read_all(options.reader, texts), strict=True):
        outcome = judge(etcd, regent, used)
        if outcome.startswith("wrong"):
            faults.append(f"{outcome}\n  {text!r}")
            continue
        counters[outcome] += 1
        if outcome == "same settings":
            counters.update(used)
            same.append((text, etcd))
    passed = len(texts) - len(faults) - counters["invalid settings"]
    faults += [f"never met: {name}" for name in COUNTERS if counters[name] == 0]
    for name, (old, new) in PLANTED.items():
        affected = {text.replace(old, new): etcd for text, etcd in same if old in text}
        readings = zip(affected.values(), read_all(options.reader, affected), strict=True)
        if not any(judge(etcd, regent, {"damage"}).startswith("wrong") for etcd, regent in readings):
            faults.append(f"the planted bug was not found: {name}")
    print(", ".join(f"{name}: {count}" for name, count in sorted(counters.items())))
    if faults:
        print(*sorted(faults, key=len)[:20], f"replay: tests/config/compare.py --seed {options.seed} --files {options.files}", sep="\n")
    print(f"config: {passed} passed, {len(faults)} failed")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
