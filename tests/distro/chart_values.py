"""The values of the Helm chart, without Kubernetes: `helm template` renders them, and the real server reads the result."""
import base64
import json
import re
import shutil
import subprocess

from hosts import ROOT, SHARE, WORK, eventually, execute, require
from regent_test import Failed, processes
from release_upgrade import LAST_RELEASE

CHART = ROOT / "deploy/helm/regent"
FOLDER = WORK / "chart_values"
PROGRAM = ROOT / "build/package/server/regent"
REFUSED = {
    "replicaCount=5": ("replicaCount", "'replicas'"),
    "persistence.size=50Gi": ("persistence", "'storage'"),
    "auth.rbac.rootPassword=x": ("auth", "'tlsSecret'"),
    "image.repository=example/regent": ("/image", "want string"),
    "storage.storageClass=fast": ("storageClass", "'className'"),
    "storage.size=50GB": ("/storage/size", "50GB"),
    "storage.size=50": ("storage.size", "50 bytes", "8Gi"),
    "storage.size=500m": ("storage.size is 500m", "0 bytes"),
    "resources.request.cpu=1": ("'request'", "'requests'"),
    "archive.to=s3://a": ("'to'", "'secret'"),
    "archive.restore=true": ("archive.restore needs archive.secret",),
    "archive.restoreFlags={--revision=5}": ("needs archive.restore=true",),
    "archive.restoreFlags={--name=a}": ("/archive/restoreFlags", "timeline"),
    "imagePullSecrets={registry}": ("/imagePullSecrets", "want object"),
    "replicas=16": ("replicas is 16", "from 1 to 15"),
    "settings.scrub-interval=7d": ("scrub-interval", "must be a duration"),
    "settings.quota-backend-bytes=8Gi": ("quota-backend-bytes", "must be a whole number"),
    "settings.pre-vote=maybe": ("pre-vote", "true or false"),
    "settings.client-cert-auth=false": ("client-cert-auth", "chosen by the chart"),
    "settings.client-transport-security.client-cert-auth=false": ("security.client-cert-auth", "chosen by the chart"),
    "settings.client-transport-security.Cert-File=/a": ("security.Cert-File", "chosen by the chart"),
    "settings.peer-key-file=/a,settings.peer-transport-security.key-file=/b": ("security.key-file contradicts settings.peer-key-file",),
    "settings.name=a": ("settings.name", "chosen by the chart"),
    "settings.client-crl-file=/a": ("client-crl-file", "remove it"),
}
# A flag, its value in the chart, and its value in the configuration file.
TYPED = [
    ("watch-progress-notify-interval", "5s", 5 * 10**9),
    ("scrub-interval", "1h0.5m1ns", 3630 * 10**9 + 1),
    ("corrupt-check-time", 7200 * 10**9, 7200 * 10**9),
    ("experimental-warning-apply-duration", 2 * 10**8, 2 * 10**8),
    ("auto-compaction-retention", 1, "1"),
    ("zone", 20000000, "20000000"),
    ("quota-backend-bytes", 8 << 30, 8 << 30),
    ("snapshot-count", str(2**64 - 1), 2**64 - 1),
    ("pre-vote", False, False),
    ("strict-reconfig-check", 1, True),
    ("log-outputs", "stderr,stdout", ["stderr", "stdout"]),
    ("initial-cluster-token", 'a: "b" #c', 'a: "b" #c'),
]


def render(*options, values=None, chart=CHART):
    return execute(SHARE / "bin/helm", "template", "store", chart, "--values=-", *options, input=json.dumps(values or {}))


def renderings(settings, chart=CHART):
    """Helm gives a value another type in each of these ways."""
    pairs = [f"settings.{name}=" + (value if isinstance(value, str) else json.dumps(value)).replace(",", r"\,").replace("{", r"\{")
             for name, value in settings.items()]
    yield render(values={"settings": settings}, chart=chart)
    for option in ("--set", "--set-string"):
        yield render(option, ",".join(pairs), chart=chart)


def file_in(manifest):
    return json.loads(re.search(r"^  settings.yaml: (.*)$", manifest, re.M)[1])


def settings_in(manifest):
    return json.loads("{" + ",".join(file_in(manifest).splitlines()) + "}")


def serve(manifest):
    """Starts the server as the first pod does. Returns its log."""
    pod = FOLDER / "pod"
    shutil.rmtree(pod, ignore_errors=True)
    (pod / "tls").mkdir(parents=True)
    for name, content in re.findall(r"^  (\w+\.(?:crt|key)): (\S+)$", manifest.split("name: store-server\n")[1].split("---")[0], re.M):
        (pod / "tls" / name).write_bytes(base64.b64decode(content))
    (pod / "settings.yaml").write_text(re.sub("/(var/lib|run|etc)/regent", str(pod), file_in(manifest)) +
                                       "advertise-client-urls: https://localhost:2379\nself-healing: true\n")
    server = processes.start([PROGRAM, f"--config-file={pod}/settings.yaml"], pod / "log")
    try:
        eventually(lambda: not processes.running(server) or execute("curl", "--fail", "--noproxy", "*", "http://127.0.0.1:2381/readyz"), "the server", 60)
        log = (pod / "log").read_text()
        require(processes.running(server) and not re.search("unknown key|ignored the", log), f"the server does not take the settings:\n{log[:3000]}")
        return log
    finally:
        processes.kill(server)


def failure_of(attempt, *arguments):
    try:
        attempt(*arguments)
    except Failed as failure:
        return str(failure).partition("\n")[2]
    return ""


def wrong_values_are_refused():
    for value, words in REFUSED.items():
        said = failure_of(render, "--set", value)
        require(all(word in said for word in words), f"the error for {value} lacks {words}: {said!r}")


def settings_are_written_as_flags():
    for manifest in renderings({name: given for name, given, _ in TYPED}):
        found = settings_in(manifest)
        require(all(found[name] == wanted for name, _, wanted in TYPED), f"the settings are {found}")
        require(f'"quota-size-bytes":{8 << 30}' in serve(manifest), "the server has another quota")


def every_flag_works(chart=CHART):
    """Each gets its default, as the program prints it. The others belong to the chart, or have no key and no effect."""
    others = ("name|data-dir|control-socket|listen-(client|metrics|peer)-urls|.*advertise-.*|(cert|key|trusted-ca)-file|client-cert-auth|.*crl-file|"
              "initial-cluster|join|config-file|version|raft-.*|discovery-(?!srv).*")
    listed = re.findall(r"^\| `--([\w-]+)` \| `?(.*?)`? \|", execute(PROGRAM, "--help-markdown"), re.M)
    settings = {name: int(value) if value.isdigit() else value for name, value in listed if not re.fullmatch(others, name)}
    settings["backup-dir"] = str(FOLDER)
    require(len(settings) > 90, f"only {len(settings)} flags were found")
    for manifest in renderings(settings, chart):
        serve(manifest)


def a_forgotten_flag_is_noticed():
    planted = shutil.copytree(CHART, FOLDER / "planted")
    (planted / "files/flags.yaml").write_text((CHART / "files/flags.yaml").read_text().replace("scrub-interval,", ""))
    require("scrub-interval must be a duration" in failure_of(every_flag_works, planted), "the planted bug was not found")


def released_chart(folder):
    folder.mkdir(parents=True, exist_ok=True)
    archive = subprocess.run(["git", "-C", ROOT, "archive", f"{LAST_RELEASE}:deploy/helm/regent"], stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    return folder


def released_values_work():
    """With --reuse-values, the defaults of the installed chart replace those of the new one."""
    reusing = shutil.copytree(CHART, FOLDER / "reusing")
    shutil.copy(released_chart(FOLDER / "released") / "values.yaml", reusing)
    settings = {"client-transport-security": {"allowed-cn": ["a,b"]}, "log-outputs": ["stderr"], "Max-Txn-Ops": 256, "zone": None}
    manifest = render(values={"replicas": "5", "settings": settings}, chart=reusing)
    found = settings_in(manifest)
    tls = found["client-transport-security"]
    require((tls["allowed-cn"], tls["client-cert-auth"], found["max-txn-ops"], found["watch-progress-notify-interval"]) == (["a,b"], True, 256, 5 * 10**9),
            f"the settings are {found}")
    serve(manifest)
    require("storage: 50}" in render("--is-upgrade", "--set", "storage.size=50"), "an upgrade changes the size of the volumes")


def it_can_be_a_subchart():
    parent = FOLDER / "parent"
    shutil.copytree(CHART, parent / "charts/regent")
    (parent / "Chart.yaml").write_text("{apiVersion: v2, name: parent, version: 1.0.0, dependencies: [{name: regent, version: '*', condition: regent.enabled}]}")
    require("replicas: 5\n" in render("--set", "global.a=b,own=1,regent.enabled=true,regent.replicas=5", chart=parent), "the subchart ignores its values")


def resources_reach_the_containers():
    require(render("--set", "keeperResources.requests.cpu=7m").count('resources: {"requests":{"cpu":"7m"}}') == 2, "a keeper has no resources")
    require(f'"memory-bytes":{256 << 20}' in serve(render()), "the server does not know its request")
    for request, wanted in (("1.5Gi", 3 << 29), ("500M", 5 * 10**8), ("4e8", 4 * 10**8), (3 * 10**9, 3 * 10**9), ("64Mi", 128 << 20), (None, 0)):
        require(settings_in(render(values={"resources": {"requests": {"memory": request}}}))["memory-bytes"] == wanted, f"{request} is not {wanted} bytes")
    for value in ("resources.limits.memory=1Gi", "settings.memory-bytes=0", "resources=null,settings=null"):
        require(settings_in(render("--set", value))["memory-bytes"] == 0, f"the request counts in spite of {value}")


def pull_secrets_reach_the_pod():
    require('imagePullSecrets: [{"name":"a"}]' in render("--set", "imagePullSecrets[0].name=a"), "the pod has no pull secret")


def chart_values(_variant):
    shutil.rmtree(FOLDER, ignore_errors=True)
    wrong_values_are_refused()
    settings_are_written_as_flags()
    every_flag_works()
    a_forgotten_flag_is_noticed()
    released_values_work()
    it_can_be_a_subchart()
    resources_reach_the_containers()
    pull_secrets_reach_the_pod()
    shutil.rmtree(FOLDER)
