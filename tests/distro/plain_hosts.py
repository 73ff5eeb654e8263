"""Hosts as Kubernetes' own guide leaves them: containerd, the kubelet and kubeadm are installed, and nothing is set up.

The hosts have no registry, so they get all images beforehand, under the real names. kube-proxy and Flannel's daemon are the real
programs. Flannel's CNI plugin is the last version from the CNI project's repository, and a web server stands in for CoreDNS.
"""
import os
import re
import shutil
import subprocess
from pathlib import Path

from hosts import ROOT, SHARE, WORK
from images import make_image
from kubelets import COMPONENTS, FILES, NEW, import_images, use_version
from regent_test.checks import output_of

FLANNEL = "github.com/flannel-io/flannel"
CNI_PLUGIN = "github.com/containernetworking/plugins/plugins/meta/flannel@v0.9.1"
WEB_IMAGE = "localhost/k8s/web:1"
SHELL = "#!/usr/local/bin/busybox sh\n"
WEB = SHELL + "busybox httpd -p 8181 -h /www; exec busybox httpd -f -p 8080 -h /www\n"
# The size of the table of connections belongs to the whole machine, which the hosts must leave alone.
KUBE_PROXY = SHELL + """busybox sed 's/maxPerCore: null/maxPerCore: 0/' "${1#--config=}" >/config.conf
busybox grep -q 'maxPerCore: 0' /config.conf && exec real-kube-proxy --config=/config.conf "$2"
"""
IN_USER_NAMESPACE = """apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
featureGates: {KubeletInUserNamespace: true}
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: "0%", imagefs.available: "0%"}
"""


def script(name, text):
    path = WORK / "scripts" / name
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)
    return path


def iptables():
    base = WORK / "base-bookworm"
    patterns = ("xtables/*", "libxtables.so.*", "libmnl.so.*", "libnftnl.so.*", "libnetfilter_conntrack.so.*", "libnfnetlink.so.*")
    files = {str(path.relative_to(base)): path for pattern in patterns for path in base.glob(f"usr/lib/*/{pattern}")}
    files |= {str(path)[1:]: path for path in Path("/lib").glob("*-linux-gnu/libm.so.6")}
    return files | {f"usr/local/bin/{family}tables{action}": base / "usr/sbin/xtables-nft-multi" for family in ("ip", "ip6") for action in ("", "-save", "-restore")}


def prepare_add_ons():
    go, module, built = output_of(ROOT / "tests/tools/find-go").strip(), ROOT / "tests/tools/flannel", WORK / "flannel"
    manifest = (Path(output_of(go, "mod", "download", "-C", module, "-json", FLANNEL).split('"Dir": "')[1].split('"')[0]) / "Documentation/kube-flannel.yml").read_text()
    (SHARE / "kube-flannel.yml").write_text(manifest)
    busybox, programs = shutil.which("busybox"), Path(output_of(ROOT / "tests/tools/packaged", NEW).strip())
    if not (SHARE / "images/flannel.tar").exists():
        environment = os.environ | {"CGO_ENABLED": "0", "GOBIN": str(built)}
        output_of(go, "build", "-C", module, "-trimpath", "-ldflags=-s -w", "-tags=netgo,osusergo", "-o", built / "flanneld", FLANNEL, env=environment | {"CGO_ENABLED": "1"})
        output_of(go, "install", "-trimpath", "-ldflags=-s -w", CNI_PLUGIN, env=environment)
        make_image(SHARE / "images/flannel.tar", sorted(set(re.findall(r"image: (\S+)", manifest))), {"busybox": busybox}, ["cp"],
                   iptables() | {"opt/bin/flanneld": built / "flanneld", "flannel": built / "flannel"})
    make_image(SHARE / "images/kube-proxy.tar", [f"registry.k8s.io/kube-proxy:v{NEW}"],
               {"kube-proxy": script("kube-proxy", KUBE_PROXY), "real-kube-proxy": programs / "kube-proxy", "busybox": busybox}, files=iptables())
    listed = subprocess.check_output([programs / "kubeadm", "config", "images", "list", f"--kubernetes-version={NEW}"], text=True)
    make_image(SHARE / "images/web.tar", [WEB_IMAGE, re.search(r"\S+coredns:\S+", listed)[0]], {"web": script("web", WEB), "busybox": busybox},
               files={f"www/{name}": script("ok", "ok") for name in ("health", "ready")})


def install_tools(host):
    host.write("/etc/containerd/config.toml", FILES["/etc/containerd/config.toml"].replace("/usr/lib/cni", "/opt/cni/bin").replace("localhost/k8s", "registry.k8s.io"))
    host.write("/etc/systemd/system/kubelet.service", FILES["/etc/systemd/system/kubelet.service"].replace("--config=", "--config-dir=/etc/kubelet.d --config="))
    host.write("/etc/kubelet.d/10-host.conf", IN_USER_NAMESPACE)
    host.run("mkdir -p /opt/cni; cp -a /usr/lib/cni /opt/cni/bin; systemctl daemon-reload; systemctl enable --now containerd")
    import_images(host, "pause", "kube-proxy", "flannel", "web")
    use_version(host, NEW)
    for image in "pause:3.10.1", *(f"{name}:v{NEW}" for name in COMPONENTS):
        host.run(f"ctr --namespace k8s.io images tag localhost/k8s/{image} registry.k8s.io/{image}")
