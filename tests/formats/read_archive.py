#!/usr/bin/env python3
"""Prints one state of an archive in a directory as JSON. It follows the grammars in storage/archive/*.h, and shares no code with Regent.

    tests/formats/read_archive.py SITE_FILE DIRECTORY REVISION

It needs Python 3.15 with PyNaCl, and an archive with one timeline and no hole.
"""

import base64
import hashlib
import io
import json
import re
import sys
from collections.abc import Iterator
from compression import zstd
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from nacl import bindings, exceptions

CHANGE, LEASE, NOTE, AUTH, USER, ROLE, FIRST_KEY, TOTALS, TEXT_SETTING, SETTING = range(1, 11)
FIELDS = {CHANGE: "vvtt", LEASE: "ss", NOTE: "vv", AUTH: "vv", USER: "tt", ROLE: "tt", FIRST_KEY: "t", TOTALS: "vv",
          TEXT_SETTING: "tt", SETTING: "tt"}
KEY_VALUE_FIELDS = {2: "create_revision", 3: "mod_revision", 4: "version", 5: "value", 6: "lease"}


class Mark(NamedTuple):
    number: int
    revision: int
    time: int
    previous: int
    id: int


class Record(NamedTuple):
    kind: int
    fields: list[Any]
    encoded: bytes


class Reader(io.BytesIO):
    def varint(self) -> int:
        more, low = divmod(self.read(1)[0], 128)
        return low + (self.varint() << 7 if more else 0)

    def take(self, form: str) -> int | bytes:
        number = self.varint()
        if form == "t":
            return self.read(number)
        return (number >> 1) ^ -(number & 1) if form == "s" else number


def unseal(key: bytes, name: str, sealed: bytes) -> bytes:
    if sealed[:4] != b"RGA1":
        sys.exit(f"{name} has another format")
    try:
        frame = bindings.crypto_aead_xchacha20poly1305_ietf_decrypt(sealed[28:], name.encode(), sealed[4:28], key)
    except exceptions.CryptoError:
        sys.exit(f"{name} is not authentic")
    return zstd.decompress(frame)


def records_in(plain: bytes) -> Iterator[Record]:
    reader = Reader(plain)
    while (begin := reader.tell()) < len(plain):
        kind = reader.varint()
        yield Record(kind, [reader.take(form) for form in FIELDS[kind]], plain[begin : reader.tell()])


def read_series(key: bytes, top: Path, kind: str) -> dict[Mark, list[list[Record]]]:
    """The parts of each complete series, in ascending order."""
    fingerprint = hashlib.blake2b(b"regent timeline", key=key, digest_size=32).hexdigest()[:8]
    begun: dict[Mark, list[list[Record]]] = {}
    complete = {}
    for path in sorted(top.glob(f"{fingerprint}*/{kind}/*")):
        *numbers, part = (int(digits, 16) for digits in path.name.removesuffix("-end").split("-"))
        parts = begun.setdefault(Mark(*numbers), [])
        if part != len(parts):
            sys.exit(f"the part before {path} is missing")
        parts.append(list(records_in(unseal(key, str(path.relative_to(top)), path.read_bytes()))))
        if path.name.endswith("-end"):
            complete[Mark(*numbers)] = parts
    return complete


def check_index(parts: list[list[Record]]) -> None:
    changes = [[record for record in part if record.kind == CHANGE] for part in parts[:-1]]
    hashes = [int.from_bytes(bindings.crypto_shorthash_siphash24(one.encoded, bytes(16)), "little") for part in changes for one in part]
    expected = [*([part[0].fields[2][:256]] for part in changes), [len(hashes), sum(hashes) % 2**64]]
    if [record.fields for record in parts[-1] if record.kind in (FIRST_KEY, TOTALS)] != expected:
        sys.exit("the index does not fit its base")


def key_value(key: bytes, rest: bytes) -> dict[str, int | bytes]:
    reader = Reader(rest)
    decoded: dict[str, int | bytes] = {"key": key}
    while reader.tell() < len(rest):
        number, wire_type = divmod(reader.varint(), 8)
        decoded[KEY_VALUE_FIELDS[number]] = reader.take("t" if wire_type else "v")
    return decoded


@dataclass
class State:
    revision: int
    keys: dict[bytes, bytes] = field(default_factory=dict)
    ttls: dict[int, int] = field(default_factory=dict)
    seconds: dict[int, int] = field(default_factory=dict)
    users: dict[str, Any] = field(default_factory=dict)

    def apply(self, mark: Mark, parts: list[list[Record]]) -> None:
        for kind, fields, _ in (record for part in parts for record in part):
            if kind == CHANGE and fields[0] <= self.revision:
                self.keys[fields[2]] = fields[3]
            elif kind in (LEASE, NOTE):
                (self.ttls if kind == LEASE else self.seconds)[fields[0]] = fields[1]
            elif kind == AUTH and mark.revision <= self.revision:
                self.users = {"enabled": bool(fields[0]), "users": [], "roles": []}
            elif kind in (USER, ROLE) and mark.revision <= self.revision:
                self.users["users" if kind == USER else "roles"].append(fields[0].decode())
        self.seconds[mark.time] = mark.revision


def main(site: Path, top: Path, revision: int) -> None:
    key = bytes.fromhex(re.findall(r"^key = (\S+)", site.read_text(), re.MULTILINE)[0].replace("-", ""))[:32]
    last, base = next(iter(read_series(key, top, "base").items()))
    check_index(base)
    state = State(revision)
    state.apply(last, base)
    oldest = last.revision
    for mark, parts in read_series(key, top, "log").items():
        if (mark.number, mark.previous) == (last.number + 1, last.id):
            state.apply(mark, parts)
            last = mark
    if not oldest <= revision <= last.revision:
        sys.exit(f"the archive has only the revisions from {oldest} to {last.revision}")
    kvs = [key_value(name, rest) for name, rest in sorted(state.keys.items()) if rest]
    result = {"kvs": kvs, "ttls": state.ttls, "seconds": state.seconds, **state.users}
    json.dump(result, sys.stdout, default=lambda data: base64.b64encode(data).decode())


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]))
