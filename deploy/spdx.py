#!/usr/bin/env python3
"""Prints what the files of a release contain, as a document of SPDX 2.3.

    deploy/spdx.py VERSION FILES COMPONENTS

For a file in the directory FILES, the one of the same name in COMPONENTS has a line "NAME VERSION" for each Debian package
and Go module in it. The variable SOURCE_DATE_EPOCH gives the date.
"""
import hashlib
import json
import os
import platform
import re
import subprocess
import sys
import time
import uuid
from pathlib import Path
from urllib.parse import quote

type Entry = dict[str, object]

# The packages that third_party/CMakeLists.txt and deploy/cross/sysroot download, with their source packages.
FROM_DEBIAN_13 = {"libssl-dev": "openssl", "libstdc++-14-dev": "gcc-14", "libgcc-14-dev": "gcc-14"}


def package_url(name: str, version: str) -> str:
    """Scanners look vulnerabilities up by this, and Debian files them under the source package."""
    if name == "go":
        return f"pkg:golang/stdlib@{version.removeprefix('go')}"
    if "/" in name or version.startswith("v"):
        return f"pkg:golang/{name}@{quote(version)}"
    if name == "gcc":  # see deploy/notices
        return f"pkg:generic/gcc@{quote(version)}"
    if name in FROM_DEBIAN_13:
        source, debian = FROM_DEBIAN_13[name], "13"
    else:
        source = subprocess.check_output(["dpkg-query", "--show", "--showformat", "${source:Package}\n", name], text=True).split()[0]
        debian = platform.freedesktop_os_release()["VERSION_ID"]
    return f"pkg:deb/debian/{quote(name)}@{quote(version)}?distro=debian-{debian}&upstream={quote(source)}"


def reference(name: str, version: str) -> str:
    return "SPDXRef-" + re.sub(r"[^A-Za-z0-9.-]", "-", f"{name}-{version}")


def package(name: str, version: str) -> Entry:
    return {"SPDXID": reference(name, version), "name": name, "versionInfo": version, "downloadLocation": "NOASSERTION", "filesAnalyzed": False}


def describe_file(file: Path, version: str) -> Entry:
    checksum = {"algorithm": "SHA256", "checksumValue": hashlib.sha256(file.read_bytes()).hexdigest()}
    return package(file.name, version) | {"packageFileName": file.name, "licenseDeclared": "Apache-2.0", "checksums": [checksum]}


def describe_component(name: str, version: str) -> Entry:
    url = {"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": package_url(name, version)}
    licence = f"The files that contain it have its licence in third-party/{name.replace('/', '_')}.copyright."
    return package(name, version) | {"externalRefs": [url], "licenseComments": licence}


def read_components(path: Path) -> set[tuple[str, str]]:
    lines = path.read_text().splitlines() if path.exists() else []
    return {(name, version) for name, version in map(str.split, lines)}


def make_document(version: str, files: Path, lists: Path) -> Entry:
    contents = {file: read_components(lists / file.name) for file in sorted(files.iterdir())}
    packages = [describe_file(file, version) for file in contents]
    packages += [describe_component(*one) for one in sorted(set().union(*contents.values()))]
    relations = [("SPDXRef-DOCUMENT", "DESCRIBES", reference(file.name, version)) for file in contents]
    relations += [(reference(file.name, version), "CONTAINS", reference(*one)) for file in contents for one in sorted(contents[file])]
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(int(os.environ["SOURCE_DATE_EPOCH"])))
    return {
        "spdxVersion": "SPDX-2.3",
        "dataLicense": "CC0-1.0",
        "SPDXID": "SPDXRef-DOCUMENT",
        "name": f"regent-{version}",
        "documentNamespace": uuid.uuid5(uuid.NAMESPACE_OID, json.dumps(packages)).urn,
        "creationInfo": {"created": created, "creators": [f"Tool: regent-release-{version}"]},
        "packages": packages,
        "relationships": [{"spdxElementId": one, "relationshipType": kind, "relatedSpdxElement": other} for one, kind, other in relations],
    }


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    print(json.dumps(make_document(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])), indent=1))
