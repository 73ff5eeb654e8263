"""regent archive undo beside the real API server and controller manager."""
import base64
import json
import os
import re
import shutil
import signal
import tempfile
import time

from canaries import must_fail
from kubernetes import TOKEN, ApiServer
from regent_test import Failed, processes, programs
from regent_test.checks import refused, require, succeeded, until
from regent_test.clients import text
from regent_test.ports import free_ports
from undo import Running, archiving, expect_words, restart, undo_without_check, way_back

RUNS = 20
UNCHECKED = "--skip-restart-check"  # so that the controllers which have seen the deletion also race with the undo
TEMPLATE = {"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "db", "image": "absent"}]}}
WORKLOAD = {"selector": {"matchLabels": {"app": "db"}}, "template": TEMPLATE}
STORAGE = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
CLAIM = STORAGE | {"resources": {"requests": {"storage": "1Mi"}}}
REQUEST_LIMIT = f"--max-request-bytes={1536 << 10}"  # the default
LARGE = "x" * 600_000  # two fit into a request
GROUPS = {"statefulsets": "apis/apps/v1", "deployments": "apis/apps/v1", "databases": "apis/example.com/v1",
          "customresourcedefinitions": "apis/apiextensions.k8s.io/v1"}


class ControlPlane:
    def __init__(self, stage, *key_names, flags=(), elects=False, encrypted=("secrets",)):
        self.stage, (self.node,) = stage, archiving(stage)
        self.encrypted = encrypted
        self.metadata = {}  # of each new object
        self.server = ApiServer(stage.folder, self.node.client_url, free_ports(1)[0])
        self.server.command += ["--service-cluster-ip-range=10.96.0.0/16", *flags]
        if key_names:
            self.server.command.append(f"--encryption-provider-config={stage.folder}/encryption.json")
            self.use_keys(*key_names)
        self.client = stage.enter_context(self.server).client()
        config = {"apiVersion": "v1", "kind": "Config", "current-context": "c", "users": [{"name": "c", "user": {"token": TOKEN}}],
                  "clusters": [{"name": "c", "cluster": {"server": f"https://127.0.0.1:{self.server.port}", "insecure-skip-tls-verify": True}}],
                  "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]}
        (stage.folder / "kubeconfig").write_text(json.dumps(config))
        self.elects, self.controllers = elects, None
        stage.callback(lambda: processes.kill(self.controllers))
        self.restart_controllers()

    def restart_controllers(self):
        processes.kill(self.controllers)
        command = [programs.tool("kube-controller-manager"), f"--kubeconfig={self.stage.folder}/kubeconfig", f"--leader-elect={str(self.elects).lower()}",
                   "--secure-port=0", "--kube-api-qps=1000", "--kube-api-burst=1000", f"--flex-volume-plugin-dir={self.stage.scratch}"]
        self.controllers = processes.start(command, self.stage.folder / "controllers.log")

    def use_keys(self, *names):
        keys = [{"name": name, "secret": text(name.ljust(32))} for name in names]
        resources = [{"resources": self.encrypted, "providers": [{"aescbc": {"keys": keys}}]}]
        (self.stage.folder / "encryption.json").write_text(json.dumps({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": resources}))

    def restart(self):
        self.server.__exit__()
        self.client = self.server.__enter__().client()

    def call(self, method, path, body=None):
        """`path` is like "shop/secrets/name", with nothing before the first slash for an object of the cluster. None: it is absent."""
        space, resource = path.split("/", 1)
        group = GROUPS.get(resource.split("/")[0], "api/v1")
        status, answer = self.client.call(method, f"/{group}/{f'namespaces/{space}/' if space else ''}{resource}", body)
        require(status in (200, 201, 202) or (status, method) == (404, "GET"), f"{method} {path}: {status} {answer}")
        return None if status == 404 else json.loads(answer)

    def get(self, path):
        return self.call("GET", path)

    def create(self, path, **fields):
        collection, name = path.rsplit("/", 1)
        made = self.call("POST", collection, fields | {"metadata": {"name": name} | self.metadata | fields.get("metadata", {})})
        if collection == "/namespaces":
            until(lambda: self.get(f"{name}/serviceaccounts/default"), "the account")
        return made

    def update(self, path, change):
        found = self.get(path)
        require(found, f"{path} does not exist")
        del found["metadata"]["resourceVersion"]
        change(found)
        self.call("PUT", path, found)

    def delete(self, *paths):
        for path in paths:
            self.call("DELETE", path)
        until(lambda: not any(map(self.get, paths)), f"the end of {paths}", pause=0.3)

    def uids(self, *paths):
        return {path: (found := self.get(path)) and found["metadata"]["uid"] for path in paths}

    def plan(self, *flags):
        return self.node.regent("archive", "undo", *flags)

    def undo(self, *flags):
        return succeeded(undo_without_check(self.stage, self.node, UNCHECKED, *flags))


def undo_after_rotation(stage):
    cluster = ControlPlane(stage, "old")
    cluster.create("/namespaces/shop")
    for path in "shop/secrets/password", "default/secrets/other":
        cluster.create(path, stringData={"word": "first"})
    cluster.delete("/namespaces/shop")
    expect_words(cluster.plan("--namespace=shop"), "Encryption hides the owners, addresses and volumes of 1 key")
    cluster.use_keys("new", "old")
    cluster.restart()
    cluster.update("default/secrets/other", lambda secret: None)
    cluster.use_keys("new")
    said = cluster.undo("--namespace=shop")
    cluster.restart()
    expect_words(said, "/registry/secrets/shop/password: no present object of its kind is encrypted with aescbc:v1:old")
    forced = cluster.undo("--namespace=shop", "--force")
    until(lambda: cluster.client.call("GET", "/api/v1/secrets")[0] != 200, "the harm of the forced undo")
    cluster.server.__exit__()
    expect_words(cluster.node.regent(*forced.splitlines()[-1].split()[1:], "--yes"), "/registry/secrets/shop/password", "Deleted 1 of 1")
    cluster.restart()
    require([one["metadata"]["name"] for one in cluster.get("/secrets")["items"]] == ["other"], "the Secret has stayed")
    return "skipped, forced, and taken back"


def undo_volume(stage):
    """Kubernetes deletes the files of such a volume only below /tmp."""
    cluster, folder = ControlPlane(stage), tempfile.mkdtemp(dir="/tmp")
    stage.callback(shutil.rmtree, folder, ignore_errors=True)
    cluster.create("/namespaces/shop")
    cluster.create("/persistentvolumes/disk", metadata={"annotations": {"pv.kubernetes.io/provisioned-by": "kubernetes.io/host-path"}},
                   spec=STORAGE | {"capacity": {"storage": "1Mi"}, "hostPath": {"path": folder}, "persistentVolumeReclaimPolicy": "Delete"})
    cluster.create("shop/persistentvolumeclaims/data", spec=CLAIM)

    def is_bound():
        return cluster.get("shop/persistentvolumeclaims/data")["status"]["phase"] == "Bound"

    until(is_bound, "the binding")
    cluster.delete("/namespaces/shop")
    until(lambda: not cluster.get("/persistentvolumes/disk") and not os.path.exists(folder), "the end of the volume")
    os.mkdir(folder)
    plan, prefix = cluster.plan("--namespace=shop"), "--prefix=/registry/persistentvolumes/disk"
    target = "--revision=" + re.search(r"as of revision (\d+)", plan)[1]
    expect_words(succeeded(Running(stage, cluster.node, prefix, target, UNCHECKED).end()), "first bring back the claim data in the namespace shop")
    expect_words(succeeded(Running(stage, cluster.node, prefix).end()), "already deleting", "For the moment before that")
    expect_words(plan, "its volume is absent")
    back = way_back(cluster.undo("--namespace=shop"))
    expect_words(succeeded(Running(stage, cluster.node, prefix, target, UNCHECKED).end()), "all created keys still exist")
    until(is_bound, "the new binding")
    refused(cluster.node.run("archive", "undo", "--namespace=shop", target, back, "--yes"), "may delete the data")
    require(os.path.exists(folder), "Kubernetes has deleted the files again")
    return "bound again"


def build_database(cluster, space, policy, ballast=0):
    """Returns the paths of what must return. `ballast` is the number of large objects between the Secret and its owner."""
    cluster.create(f"/namespaces/{space}")
    cluster.create(f"{space}/secrets/password", stringData={"word": "first"})
    cluster.create(f"{space}/statefulsets/db", spec=WORKLOAD | {
        "replicas": 1, "podManagementPolicy": "Parallel", "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": CLAIM}],
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": policy}})
    for number in range(200):
        cluster.create(f"{space}/podtemplates/t{number}", template=TEMPLATE)
    for number in range(ballast):
        cluster.create(f"{space}/podtemplates/large{number}", template={"spec": {"containers": [{"name": "a", "image": "a", "args": [LARGE]}]}})
    uid = cluster.create(f"{space}/deployments/young", spec=WORKLOAD | {"replicas": 0})["metadata"]["uid"]
    owner = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "young", "uid": uid}
    cluster.update(f"{space}/secrets/password", lambda secret: secret["metadata"].update(ownerReferences=[owner]))
    cluster.update(f"{space}/statefulsets/db", lambda database: database["spec"].update(replicas=2))
    until(lambda: cluster.get(f"{space}/pods/db-1"), "the second pod")
    return [f"{space}/{path}" for path in ("persistentvolumeclaims/data-db-0", "persistentvolumeclaims/data-db-1", "secrets/password", "serviceaccounts/default")]


def undo_before_controllers(stage):
    """Every second StatefulSet owns its claims."""
    cluster, spaces = ControlPlane(stage), [f"shop{number}" for number in range(RUNS)]
    before = cluster.uids(*(path for number, space in enumerate(spaces) for path in build_database(cluster, space, ["Retain", "Delete"][number % 2])))
    cluster.delete(*(f"/namespaces/{space}" for space in spaces))
    for space in spaces[1:]:
        cluster.undo("--namespace=" + space)
    succeeded(Running(stage, cluster.node, "--namespace=" + spaces[0], UNCHECKED).end())
    lost = [path for path, uid in cluster.uids(*before).items() if uid != before[path]]
    require(all(before.values()) and not lost, f"controllers have replaced or deleted {lost}")
    cluster.delete("/namespaces/shop0")
    running = Running(stage, cluster.node, "--namespace=shop0", UNCHECKED).reach("Checking in")
    cluster.delete("shop0/secrets/password")
    cluster.create("shop0/secrets/password", stringData={"word": "second"})
    refused(running.end(), "differs from the plan", "/registry/secrets/shop0/password")
    return f"{RUNS} of {RUNS} runs"


def encrypting(stage, elects=False):
    cluster = ControlPlane(stage, "key", elects=elects, encrypted=("secrets", "persistentvolumeclaims"))
    cluster.create("default/secrets/other")
    cluster.create("default/persistentvolumeclaims/other", spec=CLAIM)
    return cluster


def create_owned_secret(cluster, space):
    """A Secret adopts an older one, and owns a ConfigMap. Returns the paths."""
    paths = [f"{space}/secrets/adopted", f"{space}/secrets/parent", f"{space}/configmaps/copy"]
    cluster.create(paths[0])
    owners = [{"apiVersion": "v1", "kind": "Secret", "name": "parent", "uid": cluster.create(paths[1])["metadata"]["uid"]}]
    cluster.update(paths[0], lambda secret: secret["metadata"].update(ownerReferences=owners))
    cluster.create(paths[2], metadata={"ownerReferences": owners})
    return paths


def await_garbage_collector(cluster):
    """It deletes an orphan that is newer than all other Secrets. After a restart of the store, each resource catches up by itself."""
    body = {"metadata": {"generateName": "orphan", "ownerReferences": [{"apiVersion": "v1", "kind": "Pod", "name": "none", "uid": "none"}]}}
    made = until(lambda: (answer := cluster.client.call("POST", "/api/v1/namespaces/default/secrets", body))[0] == 201 and answer[1], "an orphan")
    until(lambda: not cluster.get("default/secrets/" + json.loads(made)["metadata"]["name"]), "the garbage collector")


def undo_slowly(stage, ballast, records):
    """The quota stops the undo at the first large object, until the controllers have acted on all that it has written."""
    cluster = encrypting(stage)
    node, paths = cluster.node, build_database(cluster, "shop", "Delete", ballast) + create_owned_secret(cluster, "shop")
    for number in range(records):
        paths.append(f"shop/secrets/sh.helm.release.v1.db.v{number}")
        cluster.create(paths[-1], stringData={"release": LARGE})
    before = cluster.uids(*paths)
    cluster.delete("/namespaces/shop")
    cluster.restart_controllers()
    await_garbage_collector(cluster)
    node.call("kv/compaction", revision=node.state().revision, physical=True)  # so that no history can make room
    used = int(node.call("maintenance/status")["dbSizeInUse"])
    restart(node, REQUEST_LIMIT, f"--quota-backend-bytes={used + len(LARGE) - 100_000}")
    said = refused(Running(stage, node, "--namespace=shop", UNCHECKED).end(), "the quota or a disk is full")
    restart(node, REQUEST_LIMIT)
    for alarm in node.call("maintenance/alarm", action="GET").get("alarms", []):
        node.call("maintenance/alarm", action="DEACTIVATE", **alarm)
    await_garbage_collector(cluster)
    result = Running(stage, node, "--namespace=shop", UNCHECKED, "--revision=" + re.search(r"as of revision (\d+)", said)[1]).end()
    lost = [path for path, uid in cluster.uids(*before).items() if uid != before[path]]
    require(all(before.values()) and not lost, f"controllers have replaced or deleted {lost}")
    succeeded(result)
    versions = [one["metadata"]["resourceVersion"] for one in cluster.get("shop/podtemplates")["items"]]
    require(len(set(versions)) == len(versions) > 200, "objects share a revision, so a watcher that resumes there would miss some")
    return f"{len(before)} objects have stayed"


def slow_undo_of_encrypted_objects(stage):
    return undo_slowly(stage, ballast=1, records=0)


def slow_undo_of_a_large_namespace(stage):
    return undo_slowly(stage, ballast=3, records=3)


def undo_needs_stopped_controllers(stage):
    cluster = encrypting(stage, elects=True)
    paths = build_database(cluster, "shop", "Delete")
    for number in range(3):
        cluster.create(f"shop/secrets/large{number}", stringData={"word": LARGE})
    before = cluster.uids(*paths, *create_owned_secret(cluster, "shop"))
    cluster.delete("/namespaces/shop")
    require("Stop kube-controller-manager" not in cluster.plan("--namespace=shop"), "the plan demands a stop although all fits")
    restart(cluster.node, REQUEST_LIMIT)
    expect_words(cluster.plan("--namespace=shop"), "Stop kube-controller-manager", "--max-request-bytes")
    until(lambda: cluster.client.call("GET", "/readyz")[0] == 200, "the API server")
    cluster.restart_controllers()
    await_garbage_collector(cluster)
    said = refused(Running(stage, cluster.node, "--namespace=shop", UNCHECKED, "--force").end(), "still renews its Lease, so nothing was written")
    require(not any(cluster.uids(*before).values()) and "take it back" not in said, f"the refused undo has written: {said}")
    processes.kill(cluster.controllers)
    succeeded(undo_without_check(stage, cluster.node, "--namespace=shop"))
    cluster.restart_controllers()
    await_garbage_collector(cluster)
    require(cluster.uids(*before) == before, f"Kubernetes has deleted objects: {cluster.uids(*before)}")
    return "refused while the controllers run, and no loss after their stop"


def define_databases(cluster):
    schema = {"openAPIV3Schema": {"type": "object"}}
    cluster.create("/customresourcedefinitions/databases.example.com", spec={
        "group": "example.com", "scope": "Namespaced", "names": {"plural": "databases", "kind": "Database"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]})
    until(lambda: cluster.client.call("GET", "/apis/example.com/v1/databases")[0] == 200, "the definition")


def build_owned_database(cluster, space):
    """A custom resource owns a StatefulSet, which owns its claims. Returns the UIDs of what must outlast a scaling to one pod."""
    cluster.create(f"/namespaces/{space}")
    kind = {"apiVersion": "example.com/v1", "kind": "Database"}
    owner = kind | {"name": "db", "uid": cluster.create(f"{space}/databases/db", **kind)["metadata"]["uid"]}
    cluster.create(f"{space}/statefulsets/db", metadata={"ownerReferences": [owner]}, spec=WORKLOAD | {
        "replicas": 2, "podManagementPolicy": "Parallel", "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": CLAIM}],
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete", "whenScaled": "Delete"}})
    until(lambda: (cluster.get(f"{space}/persistentvolumeclaims/data-db-1") or {}).get("metadata", {}).get("ownerReferences"), "the second claim")
    return cluster.uids(f"{space}/statefulsets/db", f"{space}/persistentvolumeclaims/data-db-0")


def delete_owner_first(cluster, *spaces):
    """Returns the flag for the moment before. The deletion of a namespace has this order only by chance."""
    target = f"--revision={cluster.node.state().revision}"
    cluster.delete(*(f"{space}/databases/db" for space in spaces))
    until(lambda: not any(cluster.get(f"{space}/statefulsets/db") for space in spaces), "the garbage collector")
    cluster.delete(*(f"/namespaces/{space}" for space in spaces))
    return target


def require_safe_scaling(cluster, space, before):
    """The garbage collector may strike even before the scaling."""
    path = f"{space}/statefulsets/db"
    try:
        cluster.update(path, lambda database: database["spec"].update(replicas=1))
    except Failed:
        require(cluster.get(path), f"Kubernetes has deleted objects in {space}: {path}")
        raise
    until(lambda: not cluster.get(f"{space}/persistentvolumeclaims/data-db-1"), "the end of the second claim")
    time.sleep(5)
    require(cluster.uids(*before) == before, f"Kubernetes has deleted objects in {space}: {cluster.uids(*before)}")


def undo_needs_new_controllers(stage):
    """The namespace "lost" skips the restart, and shows the loss that it prevents. A restart before the deletion does not count."""
    cluster = ControlPlane(stage, elects=True)
    define_databases(cluster)
    before = {space: build_owned_database(cluster, space) for space in ("shop", "second", "lost")}
    target = delete_owner_first(cluster, *before)
    flags = ["--namespace=shop", target]
    said = Running(stage, cluster.node, *flags).end()
    if said[0] == 0:
        require_safe_scaling(cluster, "shop", before["shop"])
    refused(said, "still has its Lease, so nothing was written")
    require(not cluster.get("/namespaces/shop") and "take it back" not in said[1], f"the refused undo has written: {said[1]}")
    cluster.undo("--namespace=lost", target)
    must_fail(lambda: require_safe_scaling(cluster, "lost", before["lost"]), "has deleted objects")

    expect_words(cluster.plan(*flags), "Restart kube-controller-manager before the undo", "The active one is")
    cluster.restart_controllers()
    until(lambda: "has restarted since" in cluster.plan("--namespace=second", target), "the new controller manager", pause=2)
    for space in "shop", "second":
        succeeded(undo_without_check(stage, cluster.node, "--namespace=" + space, target))
    require_safe_scaling(cluster, "shop", before["shop"])

    cluster.delete("/namespaces/second")
    expect_words(cluster.plan("--namespace=second", target), "Restart kube-controller-manager")
    running = Running(stage, cluster.node, "--namespace=second", target).reach("Waiting up to")
    processes.kill(cluster.controllers)
    cluster.node.call("kv/deleterange", key=text("/registry/leases/kube-system/kube-controller-manager"))  # spares its expiry
    cluster.restart_controllers()
    succeeded(running.reach("Checking in").end(signal.SIGINT))
    require_safe_scaling(cluster, "second", before["second"])
    return "refused before the restart, and no loss after it"


def undo_without_lease(stage):
    cluster = ControlPlane(stage)
    cluster.create("/namespaces/shop")
    cluster.delete("/namespaces/shop")
    expect_words(cluster.plan("--namespace=shop"), "Restart kube-controller-manager", "cannot check the restart", UNCHECKED)
    refused(cluster.node.run("archive", "undo", "--namespace=shop", "--force", "--yes"), "nothing was written", UNCHECKED)
    require(not cluster.get("/namespaces/shop"), "the refused undo has written")
    cluster.undo("--namespace=shop")
    require(cluster.get("/namespaces/shop"), "the namespace has not returned")
    return "the operator confirms the restart"


def undo_taken_address(stage):
    return skip_taken_address(ControlPlane(stage))


def skip_taken_address(cluster):
    cluster.create("/namespaces/shop")
    spec = {"type": "NodePort", "clusterIP": "10.96.0.77", "ports": [{"port": 80, "nodePort": 30077}]}
    cluster.create("shop/services/web", spec=spec)
    cluster.create("shop/services/free", spec={"ports": [{"port": 80}]})
    cluster.delete("/namespaces/shop")
    cluster.create("default/services/other", spec=spec)
    said = cluster.undo("--namespace=shop")
    require(not cluster.get("shop/services/web") and cluster.get("shop/services/free"), "the wrong Services have returned")
    expect_words(said, "shop/web: default/other has the cluster IP 10.96.0.77; default/other has the node port 30077")
    return "skipped"


def compressed_objects(stage):
    """Needs Kubernetes 1.38. Each of these objects is large enough to be compressed."""
    rules = stage.folder / "compression.json"
    rules.write_text(json.dumps({"apiVersion": "apiserver.config.k8s.io/v1alpha1", "kind": "StorageCompressionConfiguration",
                                 "compressionResources": [{"resources": ["*.*"], "algorithm": "Deflate"}]}))
    cluster = ControlPlane(stage, flags=[f"--storage-compression-config={rules}", "--min-compatibility-version=1.38"])
    cluster.metadata = {"annotations": {"padding": "text " * 2000}}
    cluster.create(f"/nodes/{cluster.node.name}", metadata={"labels": {"topology.kubernetes.io/zone": "north"}})
    skip_taken_address(cluster)
    for path in f"minions/{cluster.node.name}", "namespaces/shop", "services/specs/default/other", "services/specs/shop/free":
        stored = cluster.node.client().post("/v3/kv/range", {"key": text("/registry/" + path)})["kvs"][0]["value"]
        require(base64.b64decode(stored).startswith(b"\0k8s\1"), f"{path} is not compressed")
    until(lambda: json.loads(cluster.node.run("status", "--json")[1])["members"][0]["zone"] == "north", "the zone of the Node", pause=1)
    return "undo and the zone read them"


def undo_emptied_namespace(stage):
    cluster = ControlPlane(stage)
    cluster.create("/namespaces/shop")
    cluster.create("shop/configmaps/unrelated")
    cluster.delete("shop/configmaps/unrelated")
    cluster.create("shop/secrets/password", stringData={"word": "first", "user": "same"})
    cluster.create("shop/deployments/web", spec=WORKLOAD)
    time.sleep(1)
    cluster.delete("shop/deployments/web", "shop/secrets/password")
    cluster.delete("/namespaces/shop")
    offer = re.search(r"For the moment before that, use --revision (\d+)", plan := cluster.plan("--namespace=shop"))
    require(offer, f"the plan offers no earlier moment: {plan}")
    cluster.create("/namespaces/shop")
    cluster.create("shop/secrets/password", stringData={"word": "second", "user": "same"})
    said = cluster.undo("--namespace=shop", "--revision=" + offer[1])
    expect_words(said, "Made again", "/registry/secrets/shop/password: differs in word\n")
    require("second" not in said and text("second") not in said, "the plan shows a password")
    require(cluster.get("shop/deployments/web") and base64.b64decode(cluster.get("shop/secrets/password")["data"]["word"]) == b"second", "the result differs")
    return offer[0]


SCENARIOS = [undo_needs_new_controllers, undo_before_controllers, undo_needs_stopped_controllers,
             slow_undo_of_encrypted_objects, slow_undo_of_a_large_namespace, undo_without_lease,
             undo_after_rotation, undo_volume, undo_taken_address, undo_emptied_namespace, compressed_objects]
