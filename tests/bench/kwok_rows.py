"""Row 27: one store under a real kube-apiserver, while kwok plays the kubelets.

The nodes renew their leases. Pods arrive at a fixed rate, already bound to a node, and each replaces the oldest one. kwok
reports them as running, and completes their deletion. Ten minutes contain a compaction of the API server and of kine, which both
remove the history that is five minutes old.
"""
import concurrent.futures
import contextlib
import json
import os
import random
import statistics
import subprocess
import time
from pathlib import Path

from apiserver import CLIENTS, TOKEN, ApiServer
from metrics import lower, path
from regent_test import ROOT, Failed, processes, programs
from regent_test.checks import until
from rows import Group, Row
from session import program_path

NODES, PODS_AT_A_TIME, PODS_PER_SECOND = 100, 500, 10
NAMESPACE = "/api/v1/namespaces/default"
STAGES = ("node/fast/node-initialize", "node/heartbeat-with-lease/node-heartbeat-with-lease", "pod/fast/pod-ready", "pod/fast/pod-delete")


def start_kwok(api):
    go = subprocess.check_output([os.path.join(ROOT, "tests/tools/find-go")], text=True).strip()
    module = subprocess.check_output([go, "mod", "download", "-json", "sigs.k8s.io/kwok"], cwd=os.path.join(ROOT, "tests/tools/kwok"))
    stages = [f"--config={json.loads(module)['Dir']}/kustomize/stage/{stage}.yaml" for stage in STAGES]
    kubeconfig = Path(api.folder, "kubeconfig")
    kubeconfig.write_text(json.dumps({
        "clusters": [{"name": "bench", "cluster": {"server": f"https://127.0.0.1:{api.port}", "insecure-skip-tls-verify": True}}],
        "users": [{"name": "bench", "user": {"token": TOKEN}}],
        "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench"}}], "current-context": "bench"}))
    return processes.start([program_path("kwok"), f"--kubeconfig={kubeconfig}", "--manage-all-nodes", "--node-lease-duration-seconds=40",
                            "--cidr=127.128.0.1/16", *stages], os.path.join(api.folder, "kwok.log"), env={"HOME": api.folder})


def call(api, method, url, body=None):
    status, text = api.request(method, url, body and json.dumps(body))
    if status >= 300:
        raise Failed(f"{method} {url} was answered with {status}: {text[:200]}")
    return text


def create_pod(api, number):
    container = {"name": "app", "image": "example.test/app", "env": [{"name": "KEY", "value": random.Random(number).randbytes(256).hex()}]}
    call(api, "POST", NAMESPACE + "/pods",
         {"metadata": {"name": f"pod-{number}"}, "spec": {"nodeName": f"node-{number % NODES}", "containers": [container]}})


def await_pods(api):
    def phases():
        return [pod["status"]["phase"] for pod in json.loads(call(api, "GET", NAMESPACE + "/pods"))["items"]]
    until(lambda: phases() == ["Running"] * PODS_AT_A_TIME, f"{PODS_AT_A_TIME} running pods; see {api.folder}/kwok.log", pause=1)


def populate(api, pool):
    until(lambda: api.request("GET", NAMESPACE)[0] == 200, "the default namespace")
    call(api, "POST", NAMESPACE + "/serviceaccounts", {"metadata": {"name": "default"}})
    list(pool.map(lambda number: call(api, "POST", "/api/v1/nodes", {"metadata": {"name": f"node-{number}"}}), range(NODES)))
    list(pool.map(lambda number: create_pod(api, number), range(PODS_AT_A_TIME)))
    await_pods(api)


def replace_pods(api, pool, seconds):
    """Returns the latencies in ms. They count from the planned start, so a stall also shows in the calls that it delays."""
    begun = time.monotonic()

    def step(number):
        due = begun + number / (2 * PODS_PER_SECOND)
        time.sleep(max(0, due - time.monotonic()))
        if number % 2 == 0:
            create_pod(api, PODS_AT_A_TIME + number // 2)
        else:
            call(api, "DELETE", f"{NAMESPACE}/pods/pod-{number // 2}")
        return 1000 * (time.monotonic() - due)
    return list(pool.map(step, range(2 * PODS_PER_SECOND * seconds)))


def run(session):
    store, seconds = session.server, session.sizes.kwok_seconds
    api = ApiServer(programs.tool("kube-apiserver"), store.endpoint, os.path.join(store.folder, "apiserver"))
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool, contextlib.ExitStack() as stack:
        stack.callback(api.kill)
        api.start()
        stack.callback(processes.kill, start_kwok(api))
        populate(api, pool)
        cpu_before, written_before = store.cpu_seconds(), store.device_written_bytes()
        percentiles = statistics.quantiles(replace_pods(api, pool, seconds), n=100, method="inclusive")
        pool.submit(await_pods, api).result()  # the API server has closed this thread's idle connection
        return {"p50_ms": percentiles[49], "p99_ms": percentiles[98], "cpu_seconds": store.cpu_seconds() - cpu_before,
                "written_mb": (store.device_written_bytes() - written_before) / 1e6, "peak_mb": store.memory()["resident_peak_bytes"] / 1e6,
                "errors": 0}  # a failed call raises


def groups(sizes):
    metrics = [lower("p50 of the API", "ms", 1, None, path("p50_ms")), lower("p99 of the API", "ms", 1, None, path("p99_ms")),
               lower("server CPU", "s", 3, None, path("cpu_seconds")), lower("peak memory", "MB", 2, None, path("peak_mb")),
               lower("written to disk", "MB", 3, None, path("written_mb"))]
    title = f"kube-apiserver, {NODES} nodes, {PODS_PER_SECOND} new pods a second for {sizes.kwok_seconds} s"
    return [Group([Row("27", title, metrics, run)], sizes.kwok_seconds + 30, pairs_max=1, with_kine=True)]
