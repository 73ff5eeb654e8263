"""Container images of single programs, as archives that containerd imports."""
import hashlib
import io
import json
import re
import subprocess
import tarfile

from regent_test.checks import output_of

PAUSE = "#include <signal.h>\n#include <unistd.h>\nvoid end(int) { _exit(0); }\nint main(int n, char**) { signal(SIGTERM, end); while (n == 1) pause(); }\n"


def add(archive, name, content, mode=0o644):
    member = tarfile.TarInfo(name)
    member.size, member.mode = len(content), mode
    archive.addfile(member, io.BytesIO(content))


def make_image(path, tags, programs, links=(), files=None):
    """`programs` maps names in /usr/local/bin to files. The first one is the entry point. `links` are further names for it. `files`
    maps other paths in the image to files."""
    if path.exists():
        return
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w", dereference=True) as tree:
        # A program that needs no library may still need the loader.
        libraries = set(re.findall(r"^\s+(/\S+) \(0x", output_of("ldd", "/bin/sh"), re.M))
        for name, program in programs.items():
            tree.add(program, f"usr/local/bin/{name}")
            libraries.update(re.findall(r"(/\S+) \(0x", subprocess.run(["ldd", program], capture_output=True, text=True, check=False).stdout))
        for library in sorted(libraries):
            tree.add(library, library[1:] if library.startswith("/lib") else "lib/" + library.rpartition("/")[2])
        for name, source in (files or {}).items():
            tree.add(source, name)
        for name in links:
            link = tarfile.TarInfo(f"usr/local/bin/{name}")
            link.type, link.linkname = tarfile.SYMTYPE, next(iter(programs))
            tree.addfile(link)
    digest = hashlib.sha256(layer.getbuffer()).hexdigest()
    config = {"architecture": output_of("dpkg", "--print-architecture").strip(), "os": "linux", "rootfs": {"type": "layers", "diff_ids": ["sha256:" + digest]},
              "config": {"Env": ["PATH=/usr/local/bin"], "Entrypoint": [next(iter(programs))]}}
    with tarfile.open(path.with_suffix(".new"), "w") as archive:
        add(archive, "layer.tar", layer.getvalue())
        add(archive, "config.json", json.dumps(config).encode())
        add(archive, "manifest.json", json.dumps([{"Config": "config.json", "RepoTags": tags, "Layers": ["layer.tar"]}]).encode())
    path.with_suffix(".new").rename(path)


def make_pause(folder):
    output_of("g++", "-static", "-xc++", "-o", folder / "pause", "-", input=PAUSE)
    make_image(folder / "pause.tar", ["localhost/k8s/pause:3.10", "localhost/k8s/pause:3.10.1"], {"pause": folder / "pause"})
