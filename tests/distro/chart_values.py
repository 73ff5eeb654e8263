"""The values of the Helm chart, without Kubernetes: `helm template` renders them, and the real server reads the result."""
import json
import re
import shutil
import subprocess

import certificates
from hosts import ROOT, SHARE, WORK, eventually
from regent_test import Failed, processes
from regent_test.checks import output_of, require
from regent_test.releases import LAST_RELEASE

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
    "tlsSecret=": ("tlsSecret is needed", "helm template", "new CA"),
    "replicas=16": ("replicas is 16", "from 1 to 15"),
    "settings.scrub-interval=1w": ("scrub-interval", "must be a duration", "7d"),
    "settings.scrub-interval=-1d": ("scrub-interval", "at least 0"),
    "settings.scrub-interval=106752d": ("scrub-interval", "at most"),
    "settings.memory-bytes=1Gig": ("memory-bytes", "must be a size", "512MiB"),
    "settings.memory-bytes=128MB": ("memory-bytes", "0 or at least 134217728"),
    "settings.auth-token=jwt\\,ttl=2d": ("auth-token", "write 48h"),
    "settings.pre-vote=maybe": ("pre-vote", "true or false"),
    "settings.client-cert-auth=false": ("client-cert-auth", "chosen by the chart"),
    "settings.client-transport-security.client-cert-auth=false": ("security.client-cert-auth", "chosen by the chart"),
    "settings.client-transport-security.Cert-File=/a": ("security.Cert-File", "chosen by the chart"),
    "settings.peer-key-file=/a,settings.peer-transport-security.key-file=/b": ("security.key-file contradicts settings.peer-key-file",),
    "settings.name=a": ("settings.name", "chosen by the chart"),
    "settings.client-crl-file=/a": ("client-crl-file", "remove it"),
}
# Settings that the server refuses, and words of the chart's error.
REFUSED_BY_BOTH = [
    ({"auto-compaction-retention": "1d"}, "no unit for days, so write 24h"),
    ({"auto-compaction-retention": "1d12h"}, "write 36h"),
    ({"Auto-Compaction-Retention": "hour"}, "such as 30m or 24h"),
    ({"auto-compaction-retention": "1.5"}, "a whole number of hours"),
    ({"auto-compaction-retention": "-1"}, "from 0 to"),
    ({"auto-compaction-retention": "-1h"}, "from 0 to"),
    ({"auto-compaction-retention": "1_000"}, "a whole number of hours"),
    ({"auto-compaction-retention": "2562048"}, "to 2562047h"),
    ({"auto-compaction-retention": "2562048h"}, "to 2562047h"),
    ({"auto-compaction-retention": "1d", "auto-compaction-mode": "revision"}, "a number of revisions"),
    ({"auto-compaction-retention": str(2**63), "auto-compaction-mode": "revision"}, "a number of revisions"),
    ({"auto-compaction-mode": "daily"}, "periodic or revision"),
    ({"corrupt-check-time": "1d"}, "write 24h"),
    ({"corrupt-check-time": "2562048h"}, "at most"),
    ({"compact-hash-check-time": 0}, "at least 1ns"),
    ({"backup-interval": -1, "backup-dir": str(FOLDER)}, "at least 0"),
    ({"backup-keep": 3}, "needs settings.backup-dir"),
    ({"quota-backend-bytes": "8Gi"}, "must be a whole number without a unit; write 8589934592"),
    ({"quota-backend-bytes": 2**63}, f"at most {2**63 - 1}"),
    ({"quota-backend-bytes": -2**63 - 1}, f"at least {-2**63}"),
    ({"snapshot-count": -1}, "at least 0"),
    ({"snapshot-count": 2**64}, f"at most {2**64 - 1}"),
    ({"max-concurrent-streams": 2**32}, f"at most {2**32 - 1}"),
    ({"max-request-bytes": (128 << 20) + 1}, f"at most {128 << 20}"),
    ({"memory-bytes": (128 << 20) - 1}, f"0 or at least {128 << 20}"),
    ({"response-memory-bytes": (16 << 20) - 1}, f"0 or at least {16 << 20}"),
    ({"heartbeat-interval": "100ms"}, "milliseconds without a unit"),
    ({"heartbeat-interval": 0}, "at least 1"),
    ({"heartbeat-interval": 201}, "election-timeout is 1000, but must be at least 1005"),
    ({"election-timeout": 499}, "at least 500"),
    ({"election-timeout": 50001}, "at most 50000"),
    ({"self-signed-cert-validity": 1001}, "at most 1000"),
    ({"distributed-tracing-sampling-rate": -1, "enable-distributed-tracing": True}, "at least 0"),
    ({"log-level": "verbose"}, 'settings.log-level is "verbose", but must be debug, info'),
    ({"Log-Format": "text"}, "json or console"),
    ({"logger": "logrus"}, "must be zap"),
    ({"log-outputs": ["default", "stdout"]}, "write stderr instead"),
    ({"enable-log-rotation": True}, "exactly one file"),
    ({"tls-min-version": "1.3"}, "TLS1.2 or TLS1.3"),
    ({"tls-max-version": "TLS1.1"}, "TLS1.2 or TLS1.3"),
    ({"tls-min-version": "TLS1.3", "tls-max-version": "TLS1.2"}, "is below"),
    ({"tls-min-version": "TLS1.3", "cipher-suites": ["TLS_AES_128_GCM_SHA256"]}, "only to TLS 1.2"),
    ({"cipher-suites": ["TLS_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"]}, '"ECDHE-RSA-AES128-GCM-SHA256", but must be a cipher'),
    ({"feature-gates": "InitialCorruptCheck"}, "true or false"),
    ({"feature-gates": "AllBeta=true,CorruptCheck=true"}, '"CorruptCheck=true"'),
    ({"feature-gates": "LeaseCheckpointPersist=true"}, "needs LeaseCheckpoint=true"),
    ({"auth-token": "bearer"}, "simple or jwt"),
    ({"auth-token": "jwt,ttl=10m"}, "needs a sign-method"),
    ({"initial-cluster-state": "old"}, "new or existing"),
    ({"discovery-token": "a"}, "no discovery service"),
    ({"cors": "example.com"}, "URLs with a port"),
    ({"listen-peer-urls": "0.0.0.0:2380"}, "a URL with an IP address"),
    ({"listen-client-http-urls": "http://regent:2382"}, "a URL with an IP address"),
]
# Settings at the edges of the ranges.
ACCEPTED_BY_BOTH = [
    {"auto-compaction-retention": "2562047", "heartbeat-interval": 200, "max-request-bytes": 128 << 20, "memory-bytes": "128Mi"},
    {"auto-compaction-retention": "1.5h30m", "election-timeout": 500, "quota-backend-bytes": -1, "response-memory-bytes": 0},
    {"auto-compaction-retention": "", "self-signed-cert-validity": 1000, "max-txn-ops": "0x100", "scrub-interval": 0},
    {"auto-compaction-retention": 2562048, "auto-compaction-mode": "revision", "max-concurrent-streams": 2**32 - 1},
    {"auto-compaction-retention": "1h", "auto-compaction-mode": "revision", "quota-backend-bytes": str(2**63 - 1)},
    {"log-level": "WARNING", "log-format": "", "log-outputs": "stderr,stdout", "tls-min-version": "TLS1.3", "tls-max-version": "TLS1.3"},
    {"cors": "https://a.example:443, http://b:80", "listen-client-http-urls": "http://127.0.0.1:2382", "auth-token": "simple,a=b", "logger": "capnslog"},
    # Whatever the server's source lists, so that the chart cannot miss an addition.
    {"cipher-suites": re.findall(r'"(TLS_\w+)"', (ROOT / "server/base/config/tls_settings.cc").read_text()),
     "feature-gates": "AllAlpha=0, AllBeta = True," + ",".join(
         f"{name}=false" for name in re.findall(r'{"(\w+)", k[AB]', (ROOT / "server/base/config/feature_gates.cc").read_text()))},
]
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
    return output_of(SHARE / "bin/helm", "template", "store", chart, "--values=-", *options, input=json.dumps({"tlsSecret": "own"} | (values or {})))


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


def serve(manifest, more_settings=""):
    """Starts the server as the first pod does. Returns its log."""
    pod = FOLDER / "pod"
    shutil.rmtree(pod, ignore_errors=True)
    certificates.make_authority(pod / "tls")
    certificates.issue(pod / "tls", "tls", hosts=["localhost"])
    (pod / "settings.yaml").write_text(re.sub("/(var/lib|run|etc)/regent", str(pod), file_in(manifest)) + more_settings +
                                       "advertise-client-urls: https://localhost:2379\nself-healing: true\n")
    server = processes.start([PROGRAM, f"--config-file={pod}/settings.yaml"], pod / "log")
    try:
        eventually(lambda: not processes.running(server) or output_of("curl", "--fail", "--noproxy", "*", "http://127.0.0.1:2381/readyz"), "the server", 60)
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


def the_chart_refuses_what_the_server_refuses():
    """Each setting also reaches the server unchecked, so that the chart's rules cannot outlive the server's."""
    manifest = render()
    for settings, words in REFUSED_BY_BOTH:
        said = failure_of(lambda given: render(values={"settings": given}), settings)
        require(words in said, f"the error for {settings} lacks {words!r}: {said!r}")
        unchecked = "".join(f"{name}: {json.dumps(value)}\n" for name, value in settings.items())
        require(failure_of(serve, manifest, unchecked), f"the server accepts {settings}")
    for settings in ACCEPTED_BY_BOTH:
        serve(render(values={"settings": settings}))


def own_flags_take_units():
    for name, given, wanted in (("scrub-interval", "7d", 7 * 86400 * 10**9), ("backup-interval", "1.5d1s", 129601 * 10**9),
                                ("memory-bytes", "1GiB", 1 << 30), ("memory-bytes", "1.5Gi", 3 << 29), ("memory-bytes", "2G", 2 * 10**9),
                                ("response-memory-bytes", "20000kB", 2 * 10**7), ("response-memory-bytes", "20 mib", 20 << 20)):
        found = settings_in(render(values={"settings": {name: given, "backup-dir": "/backups"}}))[name]
        require(found == wanted, f"{name}={given} has become {found}")


def settings_are_written_as_flags():
    for manifest in renderings({name: given for name, given, _ in TYPED}):
        found = settings_in(manifest)
        require(all(found[name] == wanted for name, _, wanted in TYPED), f"the settings are {found}")
        require(f'"quota-size-bytes":{8 << 30}' in serve(manifest), "the server has another quota")


def every_flag_works(chart=CHART):
    """Each gets its default, as the program prints it. The others belong to the chart, or have no key and no effect."""
    others = ("name|data-dir|control-socket|listen-(client|metrics|peer)-urls|.*advertise-.*|(cert|key|trusted-ca)-file|client-cert-auth|.*crl-file|"
              "initial-cluster|join|config-file|version|raft-.*|discovery-(?!srv).*")
    listed = re.findall(r"^\| `--([\w-]+)` \| `?(.*?)`? \|", output_of(PROGRAM, "--help-markdown"), re.M)
    settings = {name: int(value) if value.isdigit() else value for name, value in listed if not re.fullmatch(others, name)}
    settings["backup-dir"] = str(FOLDER)
    require(len(settings) > 90, f"only {len(settings)} flags were found")
    for manifest in renderings(settings, chart):
        serve(manifest)


def a_forgotten_flag_is_noticed():
    planted = shutil.copytree(CHART, FOLDER / "planted")
    (planted / "files/flags.yaml").write_text((CHART / "files/flags.yaml").read_text().replace("corrupt-check-time,", ""))
    require("corrupt-check-time must be a duration" in failure_of(every_flag_works, planted), "the planted bug was not found")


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
    require("replicas: 5\n" in render("--set", "global.a=b,own=1,regent.enabled=true,regent.tlsSecret=own,regent.replicas=5", chart=parent), "the subchart ignores its values")


def resources_reach_the_containers():
    require(render("--set", "keeperResources.requests.cpu=7m").count('resources: {"requests":{"cpu":"7m"}}') == 2, "a keeper has no resources")
    require(f'"memory-bytes":{256 << 20}' in serve(render()), "the server does not know its request")
    for request, wanted in (("1.5Gi", 3 << 29), ("500M", 5 * 10**8), ("4e8", 4 * 10**8), (3 * 10**9, 3 * 10**9), ("64Mi", 128 << 20), (None, 0)):
        require(settings_in(render(values={"resources": {"requests": {"memory": request}}}))["memory-bytes"] == wanted, f"{request} is not {wanted} bytes")
    for value in ("resources.limits.memory=1Gi", "settings.memory-bytes=0", "resources=null,settings=null"):
        require(settings_in(render("--set", value))["memory-bytes"] == 0, f"the request counts in spite of {value}")


def renderings_are_equal():
    require(render() == render(), "each rendering differs, so a GitOps tool would change the release each time")


def pull_secrets_reach_the_pod():
    require('imagePullSecrets: [{"name":"a"}]' in render("--set", "imagePullSecrets[0].name=a"), "the pod has no pull secret")


def chart_values(_variant):
    shutil.rmtree(FOLDER, ignore_errors=True)
    wrong_values_are_refused()
    the_chart_refuses_what_the_server_refuses()
    own_flags_take_units()
    settings_are_written_as_flags()
    every_flag_works()
    a_forgotten_flag_is_noticed()
    released_values_work()
    it_can_be_a_subchart()
    resources_reach_the_containers()
    renderings_are_equal()
    pull_secrets_reach_the_pod()
    shutil.rmtree(FOLDER)
