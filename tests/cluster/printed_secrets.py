"""Secrets that commands print, and examples that must not work as secrets."""
import re
import socket
from pathlib import Path

from regent_test import ROOT
from regent_test.checks import require
from unvisited import unvisited

FORMER_EXAMPLE = "00010203-04050607-08090a0b-0c0d0e0f-be45cb26"  # in the manual of 0.4.0
KUBEADM_TOKEN = "abcdef.0123456789abcdef"  # from `kubeadm config print init-defaults`
# Keeps the configuration that it gets, and fails.
KUBEADM = """#!/bin/sh
[ "$1" != version ] || exec echo v1.34.3
for word; do case $word in --config=*) cat "${word#--config=}" >"$MACHINE_FOLDER/for-kubeadm"; esac; done
exit 1
"""
# Gives the command an /etc of its own, with the machine's folders in it.
WITH_OWN_ETC = """set -e
cd "$MACHINE_FOLDER"
mkdir etc
mount -t tmpfs tmpfs etc
mkdir etc/upper etc/work
mount -t overlay overlay -o lowerdir=/etc,upperdir=etc/upper,workdir=etc/work /etc
mount --bind default /etc/default
mount --bind units /etc/systemd/system
exec "$@"
"""


def redirected_secrets(options):
    """The shell creates the files for everybody to read. One of them is a log that has content already."""
    with unvisited(options, "redirected_secrets", 1) as site:
        machine, = site.machines
        path = site.folder / "output"

        def is_private(command):
            path.unlink(missing_ok=True)
            code, said = machine.run("sh", "-c", f"umask 022; ({command}) >{path}")
            require(code == 0 and path.stat().st_size > 0, f"{command} exits with {code}: {said}")
            return path.stat().st_mode & 0o777 == 0o600
        secret = ["regent init", "regent token", "regent token --json", "echo log; regent token", "regent prepare shop-17 --nodes n1",
                  f"regent archive prepare --to={site.folder}"]
        public = [command for command in secret if not is_private(command)]
        require(not is_private("regent token list"), "the list of the tokens, which has no secret, is private")
        site.write(machine)
        site.stop(machine)
        public += [command for command in ("regent inspect store /var/lib/regent", "regent inspect log /var/lib/regent") if not is_private(command)]
        require(not public, f"everybody can read the output of {public}")
        return f"{len(secret) + 2} outputs are private"


def example_secrets(options):
    with unvisited(options, "example_secrets", 1) as site:
        machine, = site.machines
        pages = [path.read_text(encoding="utf-8") for path in Path(ROOT, "docs").rglob("*.md")]
        examples = {found for page in pages for found in re.findall(r"(?m)^ *secret = (.*)", page)}
        require(examples, "the manual has no cluster file")
        for example in (FORMER_EXAMPLE, *examples):
            machine.refused(f"regent cluster 1\nname = shop-17\nnodes = {site.network.address(machine.name)}\nsecret = {example}", "regent prepare")
        return f"{len(examples) + 1} examples are refused"


def example_token_of_kubeadm(options):
    with unvisited(options, "example_token_of_kubeadm", 1) as site, socket.socket(socket.AF_UNIX) as runtime:
        machine, = site.machines
        for name in "kubeadm", "kubectl", "kubelet":
            Path(machine.folder, "tools", name).write_text(KUBEADM, encoding="ascii")
            Path(machine.folder, "tools", name).chmod(0o755)
        runtime.bind("/run/runtime.sock")
        runtime.listen()
        config, own = site.folder / "kubeadm.yaml", "own123.0123456789abcdef"
        config.write_text("apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nnodeRegistration: {criSocket: unix:///run/runtime.sock}\n"
                          f"bootstrapTokens:\n- {{token: {KUBEADM_TOKEN}, ttl: 3h0m0s}}\n- token: {own}\n", encoding="ascii")
        said = machine.run("sh", "-c", WITH_OWN_ETC, "sh", "regent", "init", "--kubernetes", f"--kubeadm-config={config}")[1]
        require("kubeadm init has failed" in said, f"regent init says: {said}")
        given = Path(machine.folder, "for-kubeadm").read_text(encoding="ascii")
        require(KUBEADM_TOKEN not in given and own in given and "3h0m0s" in given, f"kubeadm gets: {given}")
        return "kubeadm gets only the operator's own token"


SCENARIOS = [redirected_secrets, example_secrets, example_token_of_kubeadm]
