"""The Helm chart on one host. The test stands in for the add-ons: the cluster's DNS, and the address of the API's Service."""
import contextlib
import ipaddress
import json
import socket
import struct
import threading
import time

from chart_values import released_chart
from hosts import WORK, booted, eventually, with_port
from kubelets import NEW, blocks, import_images, init, install_kubelets
from regent_test import Failed
from regent_test.checks import output_of, require
from regent_test.object_stores import MinIO

PEERS = ".store-peers.default.svc.cluster.local"
VOLUME = """apiVersion: v1
kind: PersistentVolume
metadata: {{name: volume{0}}}
spec: {{capacity: {{storage: 8Gi}}, accessModes: [ReadWriteOnce], hostPath: {{path: /srv/volume{0}}}}}
"""


@contextlib.contextmanager
def cluster_dns(host):
    addresses, stopped = {}, threading.Event()
    family, record_type = (socket.AF_INET6, 28) if host.lan.version == 6 else (socket.AF_INET, 1)

    def follow_pods():
        while not stopped.wait(2):
            with contextlib.suppress(Failed):
                listed = host.run("kubectl get pods --output='jsonpath={range .items[*]}{.metadata.name}={.status.podIP} {end}'")
                addresses.update(pair.split("=") for pair in listed.split())

    def serve():
        while (received := server.recvfrom(4096))[0]:
            query, labels, at = received[0], [], 12
            while query[at]:
                labels.append(query[at + 1:at + 1 + query[at]].decode())
                at += query[at] + 1
            address = addresses.get(".".join(labels).removesuffix(PEERS))
            packed = socket.inet_pton(family, address) if address and query[at + 2] == record_type else b""
            record = packed and struct.pack(">3HIH", 0xC00C, record_type, 1, 1, len(packed)) + packed
            server.sendto(query[:2] + struct.pack(">5H", 0x8580 if address else 0x8583, 1, bool(record), 0, 0) + query[12:at + 5] + record, received[1])

    with socket.socket(family, socket.SOCK_DGRAM) as server:
        server.bind((host.lan.gateway, 53))
        threads = [threading.Thread(target=work) for work in (follow_pods, serve)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            stopped.set()
            server.sendto(b"", server.getsockname())
            for thread in threads:
                thread.join()


def prepare(host):
    install_kubelets([host], NEW)
    import_images(host, "etcd", "regent", "keeper")
    configuration, begin, *_ = blocks("deploy/kubernetes.md", "Create a new cluster")
    host.write("/root/kubeadm.yaml", configuration)
    init(host, begin, NEW)
    output_of("ip", "route", "add", host.lan.pods, "via", host.address)
    api = str(ipaddress.ip_network(host.lan.services)[1])
    host.run(f"ip address add {api} dev lo; "
             f"systemd-run --socket-property=ListenStream={with_port(api, 443)} /lib/systemd/systemd-socket-proxyd 127.0.0.1:6443")
    host.write("/root/volumes.yaml", "---\n".join(VOLUME.format(number) for number in range(24)))
    host.run("install -d -o 65532 -g 65532 /srv/volume{0..23}; kubectl apply --filename volumes.yaml")


def await_members(host, count):
    """Returns the cluster's ID, and the ID of each member."""
    def whole():
        seen = json.loads(host.run("kubectl exec store-0 -- regent status --json || true") or "{}")
        members = {one["name"]: one["id"] for one in seen.get("members", []) if one["state"] == "ready"}
        pods = host.run("kubectl get pods --no-headers").splitlines()
        is_whole = sorted(members) == [f"store-{number}" for number in range(count)] and len(seen["members"]) == len(pods) == count
        return is_whole and all(" 2/2 " in pod for pod in pods) and seen["highly_available"] == (count >= 3) and (seen["cluster_id"], members)

    begun = time.monotonic()
    found = eventually(whole, f"a cluster of {count} pods", 400)
    print(f"  {count} pods after {time.monotonic() - begun:.0f} s", flush=True)
    return found


def etcdctl(host, command):
    return eventually(lambda: host.run(
        "for file in ca.crt tls.crt tls.key; do kubectl get secret store-client --output=\"jsonpath={.data.${file/./\\\\.}}\" | base64 -d >$file; done; "
        "sed /store.default/d /etc/hosts >hosts; echo $(kubectl get pod store-0 --output='jsonpath={.status.podIP}') store.default >>hosts; cp hosts /etc; "
        f"etcdctl --endpoints=https://store.default:2379 --cacert=ca.crt --cert=tls.crt --key=tls.key {command}"), f"the answer to {command}")


def stop_and_resume(host):
    def claims():
        return host.run("kubectl get pvc --output='jsonpath={range .items[*]}{.metadata.uid}{.metadata.deletionTimestamp} {end}'").split()

    before = await_members(host, 3), claims()
    host.run("kubectl scale statefulset store --replicas=0")
    eventually(lambda: not host.run("kubectl get pods --output=name").strip(), "the end of all pods")
    require(claims() == before[1], "stopping all pods has deleted volume claims")
    host.run("kubectl scale statefulset store --replicas=3")
    require((await_members(host, 3), claims()) == before, "the cluster has resumed with other members or volumes")


def uninstall(host):
    host.run("helm uninstall store --wait; kubectl delete pvc,secret --selector app.kubernetes.io/instance=store")


def reinstall_without_restore(host):
    """Neither way of forgetting archive.restore gives clients an empty store."""
    said = host.run("! helm install store deploy/helm/regent 2>&1")
    require("archive.secret=store-archive,archive.restore=true" in said, f"Helm does not advise a restore: {said}")
    host.run("helm install store deploy/helm/regent --set archive.secret=store-archive")
    eventually(lambda: host.run("kubectl logs store-0 --container keeper").count("--set archive.restore=true") >= 3, "the keeper's refusals")
    address = host.run("kubectl get pod store-0 --output='jsonpath={.status.podIP}'")
    code = host.run(f"curl --silent --insecure --noproxy '*' https://{with_port(address, 2379)}/version || echo $?")
    require(code == "7\n", f"the empty store does not refuse connections: curl says {code}")
    pods = host.run("kubectl get pods --no-headers")
    require(" 2/2 " not in pods, f"a pod of the empty store is ready:\n{pods}")
    host.run(blocks("deploy/helm.md", "A new release beside an archive")[0])
    host.run("kubectl rollout status statefulset store --timeout=400s")


def install_with_a_new_archive(host):
    host.run("sed s,s3://backups/store,s3://backups/second, site.archive >second.archive; "
             "kubectl create secret generic second --from-file=site.archive=second.archive; "
             "helm install store deploy/helm/regent --set archive.secret=second,replicas=1")
    await_members(host, 1)
    require("kvs" not in json.loads(etcdctl(host, "get greeting --write-out=json")), "the new store is not empty")
    host.run("kubectl exec store-0 -- regent archive start /etc/regent/archive/site.archive")


def archive_and_restore(host):
    """A new release gets the data of the archive. It archives by itself, and a pod without data then joins instead of restoring."""
    def archived():
        seen = json.loads(host.run("kubectl exec store-0 -- regent status --json"))["archive"]
        revision = json.loads(etcdctl(host, "get greeting --write-out=json"))["header"]["revision"]
        return seen and seen["restorable_revision"] == revision and seen["timeline"]

    [start], [restore] = blocks("deploy/helm.md", "Back up continuously"), blocks("deploy/helm.md", "Restore from the archive")
    with MinIO(WORK / "chart_bucket", host=host.lan.gateway) as store:
        host.write("/root/credentials", store.credentials.read_text())
        host.run(start.replace("https://s3.example", store.endpoint).replace("--reuse-values", "--reuse-values --set replicas=3"))
        host.run("kubectl exec store-0 -- regent set archive-interval=1s")
        etcdctl(host, "put greeting archived")
        timeline = eventually(archived, "the upload of the last change")
        host.run("helm uninstall store --wait")
        refusal = host.run(f"! {restore.strip()} 2>&1")
        require("nothing would be restored" in refusal, f"Helm does not refuse a restore beside the former cluster: {refusal}")
        host.run(refusal.split("first run: ")[1].splitlines()[0])
        host.run(restore)
        await_members(host, 3)
        require(etcdctl(host, "get greeting --print-value-only") == "archived\n", "the data is not restored")
        require(eventually(archived, "the archive of the restored cluster") != timeline, "the old timeline continues")
        host.run("kubectl delete pvc data-store-0 --wait=false; kubectl delete pod store-0")
        await_members(host, 3)
        require("restored revision" not in host.run("kubectl logs store-0 --container restore"), "a pod has restored a second cluster")

        etcdctl(host, "put greeting again")
        eventually(archived, "the upload of the last change")
        uninstall(host)
        reinstall_without_restore(host)
        await_members(host, 3)
        require(etcdctl(host, "get greeting --print-value-only") == "again\n", "the data is not restored after the refusal")
        uninstall(host)
        install_with_a_new_archive(host)


def upgrade_under_quota(host):
    """The released chart, with today's image, gets no pod under a quota. An upgrade that reuses its values helps."""
    released_chart(host.path("/root/released"))
    host.run("kubectl create namespace limited; kubectl --namespace limited create quota memory --hard=requests.memory=1Gi; "
             "helm --namespace limited install old ./released --set replicas=1,image=$(sed -n 's/^image: //p' deploy/helm/regent/values.yaml)")
    eventually(lambda: "must specify requests.memory" in host.run("kubectl --namespace limited get events"), "the refusal of the pod")
    host.run("helm --namespace limited upgrade old deploy/helm/regent --reuse-values --wait "
             "--set keeperResources.requests.memory=16Mi,settings.auto-compaction-retention=1,settings.watch-progress-notify-interval=5s")
    require(f'"memory-bytes":{256 << 20}' in host.run("kubectl --namespace limited logs old-0"), "the server does not know its request")


def chart(variant):
    """It grows, loses the volume of its first pod, loses all addresses at once, shrinks, grows again, stops, resumes and is restored."""
    with booted("chart", 1, variant=variant) as [host]:
        prepare(host)
        with cluster_dns(host):
            install, grow, status = blocks("deploy/helm.md", "Install and scale")[0].splitlines()
            host.run(install)
            cluster, _ = await_members(host, 3)
            etcdctl(host, "put greeting hello")
            host.run("curl --fail --noproxy '*' --cacert ca.crt --cert tls.crt --key tls.key https://store.default:2379/version")
            authority = r"kubectl get secret store-client --output='jsonpath={.data.ca\.crt}'"
            generated = host.run(authority)
            host.run(f"{grow}; {status}")
            _, before = await_members(host, 5)
            require(host.run(authority) == generated, "the upgrade has replaced the CA")
            host.run("kubectl delete pvc data-store-0 --wait=false; kubectl delete pod store-0")
            require(await_members(host, 5)[1]["store-0"] != before["store-0"], "the pod without its volume has its former ID")
            host.run("kubectl delete pods --all")
            await_members(host, 5)
            for count in (3, 1, 3):
                host.run(f"kubectl scale statefulset store --replicas={count}")
                require(await_members(host, count)[0] == cluster, "another cluster has begun")
            stop_and_resume(host)
            _, before = await_members(host, 3)
            host.run("kubectl exec store-0 -- regent remove store-2 --yes")
            require(await_members(host, 3)[1]["store-2"] != before["store-2"], "the removed pod has its former ID")
            require(etcdctl(host, "get greeting --print-value-only") == "hello\n", "the data is lost")
            archive_and_restore(host)
            upgrade_under_quota(host)
