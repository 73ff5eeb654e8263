"""Root directories that have one program and no library. They need the test's own mount namespace."""
import os
import shutil
import subprocess
from pathlib import Path

# A program that followed this configuration of its system could neither look up a name nor use TLS.
FILES = {
    "etc/nsswitch.conf": "hosts: foreign\npasswd: foreign\ngroup: foreign\n",
    "usr/lib/ssl/openssl.cnf": "openssl_conf = init\n[init]\nalg_section = algorithms\n[algorithms]\ndefault_properties = fips=yes\n",
    "etc/resolv.conf": "nameserver 127.0.0.1\n",
    "etc/hosts": "127.0.0.1 localhost\n::1 localhost\n",
    "etc/passwd": "root:x:0:0::/:\n",
}
# Unlike chroot(1), it keeps the working directory and the name under which it was called.
LAUNCHER = """#include <sched.h>
#include <stdio.h>
#include <unistd.h>
int main(int, char** words) {
  const char* folder = getcwd(nullptr, 0);
  if (geteuid() != 0) unshare(CLONE_NEWUSER);  // allows chroot, and gives no right to a file
  if (chroot(ROOT) == 0 && (chdir(folder) == 0 || chdir("/") == 0)) execv("/regent", words);
  perror("cannot start /regent in " ROOT);
  return 127;
}
"""


def make_root(folder, program, shared=()):
    """Returns a command that runs the program in a new root, in which the `shared` directories have their usual paths."""
    root, launcher = folder / "root", folder / "regent"
    for name, text in FILES.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    shutil.copy(program, root / "regent")
    for path in "/proc", "/dev", *shared:
        os.makedirs(f"{root}{path}", exist_ok=True)
        subprocess.run(["mount", "--rbind", path, f"{root}{path}"], check=True)
    subprocess.run(["g++", "-xc++", f'-DROOT="{root}"', "-o", launcher, "-"], input=LAUNCHER, text=True, check=True)
    return launcher


def make_user_namespace():
    """Returns the beginning of a command that runs in a new user namespace, in which all users keep their numbers."""
    with subprocess.Popen(["unshare", "--user", "sh", "-c", "echo; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        for name in "uid_map", "gid_map":
            Path(f"/proc/{holder.pid}/{name}").write_text("0 0 65536")
        namespace = os.open(f"/proc/{holder.pid}/ns/user", os.O_RDONLY)
    os.set_inheritable(namespace, True)
    return ["nsenter", f"--user=/proc/{os.getpid()}/fd/{namespace}"]


def emulate_arm64():
    """From now on, arm64 programs run in every root. REQUIRES: the test's own user namespace, so that the machine stays as it is."""
    subprocess.run(["mount", "-t", "binfmt_misc", "none", "/proc/sys/fs/binfmt_misc"], check=True)
    Path("/proc/sys/fs/binfmt_misc/register").write_text(Path("/usr/lib/binfmt.d/qemu-aarch64.conf").read_text())
