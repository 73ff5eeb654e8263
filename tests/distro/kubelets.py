"""containerd, the kubelet and kubeadm on hosts, and the commands of the manual."""
import json
import re

from hosts import ROOT, eventually
from regent_test.checks import require

OLD, NEW = "1.33.4", "1.34.3"
COMPONENTS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
FILES = {
    "/etc/containerd/config.toml": """version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/k8s/pause:3.10.1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  disable_hugetlb_controller = true
  cni.bin_dir = "/usr/lib/cni"
""",
    "/etc/systemd/system/kubelet.service": """[Unit]
After=containerd.service
StartLimitIntervalSec=0
[Service]
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
ExecStart=/usr/local/bin/kubelet --config=/var/lib/kubelet/config.yaml --kubeconfig=/etc/kubernetes/kubelet.conf \\
  --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf $KUBELET_KUBEADM_ARGS
Restart=always
RestartSec=3
[Install]
WantedBy=multi-user.target
""",
}
# What these hosts need beyond the manual: they have no registry, no add-ons, and a user namespace.
INIT = "skipPhases: [addon]\nnodeRegistration:\n  imagePullPolicy: Never\n  taints: []\n"
CLUSTER = """kubernetesVersion: v{version}
imageRepository: localhost/k8s
dns: {{disabled: true}}
proxy: {{disabled: true}}
networking: {{serviceSubnet: "{services}"}}
"""
ROOTLESS = "featureGates: {RootlessControlPlane: true}\n"
KUBELET = """---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
clusterDNS: ["{gateway}"]
featureGates: {{KubeletInUserNamespace: true}}
imageGCHighThresholdPercent: 100
evictionHard: {{nodefs.available: "0%", imagefs.available: "0%"}}
"""


def blocks(page, heading):
    """Returns the blocks of code in a section of the manual, including its subsections."""
    _, level, rest = re.split(rf"^(##+) {re.escape(heading)}\n", (ROOT / "docs" / page).read_text(), maxsplit=1, flags=re.M)
    section = re.split(rf"^#{{2,{len(level)}}} ", rest, flags=re.M)[0]
    return re.findall(r"```\w+\n(.*?)```", section, re.S)


def use_version(host, version):
    host.run(f"ln -sf /mnt/{version}/kube{{adm,let,ctl}} /usr/local/bin/")
    import_images(host, *(f"{name}-{version}" for name in COMPONENTS))


def import_images(host, *names):
    host.run("".join(f"ctr --namespace k8s.io images import /mnt/images/{name}.tar; " for name in names))


def install_kubelets(hosts, version):
    """The name of the control plane leads to the host's own API server, or else to the first one."""
    for host in hosts:
        for path, text in FILES.items():
            host.write(path, text)
        addresses = {"type": "host-local", "subnet": host.lan.pods, "routes": [{"dst": host.lan.everywhere}]}
        host.write("/etc/cni/net.d/10-pods.conflist", json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": addresses}]}))
        admit_api_server(host)
        host.run(f"printf '%s kubernetes.example\\n' {host.address} {hosts[0].address} >>/etc/hosts; ln -s /mnt/deploy deploy; "
                 "systemctl daemon-reload; systemctl enable kubelet; systemctl enable --now containerd")
        import_images(host, "pause")
        use_version(host, version)


def admit_api_server(host):
    if host.rootless:
        host.run(blocks("deploy/kubernetes.md", "An API server that is not root")[0])


def init(host, command, version):
    """Returns the command that adds a control-plane node."""
    printed = run_with_configuration(host, command, host.path("/root/kubeadm.yaml").read_text(), version)
    return re.search(r"kubeadm join [^\n]*\\\n[^\n]*\\\n[^\n]*--certificate-key \w+", printed)[0]


def init_with_regent(host, command):
    """What the hosts need is the operator's own configuration."""
    run_with_configuration(host, command + " --kubeadm-config=kubeadm.yaml", "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n", NEW)


def run_with_configuration(host, command, text, version):
    """Adapts `text` to the hosts, saves it as kubeadm.yaml, and runs the command."""
    if "InitConfiguration" not in text:
        text += "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nnodeRegistration:\n"
    cluster = CLUSTER.format(version=version, services=host.lan.services) + (ROOTLESS if host.rootless else "")
    text = text.replace("nodeRegistration:\n", INIT).replace("kind: ClusterConfiguration\n", "kind: ClusterConfiguration\n" + cluster)
    host.write("/root/kubeadm.yaml", text + KUBELET.format(gateway=host.lan.gateway))
    printed = host.run(command)
    host.run("kubectl wait --for=create serviceaccount/default --timeout=300s")
    require((host.run("ps -C kube-apiserver -o uid=").strip() != "0") == host.rootless, "the API server has the wrong user")
    return printed


def scale(host, replicas):
    """Scales a Deployment whose pods run on this host, and waits for them."""
    overrides = f'{{"spec": {{"template": {{"spec": {{"nodeName": "{host.name}"}}}}}}}}'
    eventually(lambda: host.run("kubectl get deployment sleeper || kubectl create deployment sleeper --image=localhost/k8s/pause:3.10.1 --replicas=0; "
                                f"kubectl patch deployment sleeper --patch '{overrides}'; kubectl scale deployment sleeper --replicas={replicas}"), "the scaling")
    eventually(lambda: host.run("kubectl get deployment sleeper --output='jsonpath={.status.readyReplicas}'") == str(replicas), f"{replicas} running pods")
