"""A move together with old disks, a small quota and an etcd that has lost data."""
import os
import shutil

from regent_test.checks import execute, refused, require, succeeded, until
from sides import Etcd, Regent


def rights_while_differing(site):
    """The copy stands still, but calls are still forwarded with root's rights."""
    etcd, regent = Etcd(site), Regent(site)
    etcd.enable_users()
    etcd.do(f"snapshot save {site.folder}/old.db", "put lost 1")
    regent.follow(etcd, *site.login("root"))
    etcd.restore(site.folder / "old.db")
    regent.await_phase("differs")
    lease = f"{regent.first.ask('lease', 'grant', '999')['ID']:x}"
    succeeded(regent.first.etcdctl("put", "private", "1", "--lease=" + lease))
    refused(regent.first.etcdctl("lease", "revoke", lease, user="bob"), "permission denied")
    succeeded(regent.first.etcdctl("put", "alice/a", "1", user="alice"))
    etcd.do("user revoke-role alice own")
    until(lambda: "permission denied" in regent.first.etcdctl("put", "alice/a", "2", user="alice")[1], "the end of Alice's rights")
    return "a lease of root and a revoked role were respected"


def returns_after_undo(site):
    etcd, regent = Etcd(site), Regent(site)
    regent.follow(etcd)
    regent.switch()
    regent.evidence(lambda seen: seen["equal_hashes"] >= 3, "the hashes at the start, and before and after the switch")
    regent.kill()
    etcd.do("alarm disarm", "put only-there 1")
    regent.start()
    return regent.evidence(lambda seen: "without its fence" in seen["difference"], "a warning")["difference"]


def forgotten_switch(site):
    etcd, regent = Etcd(site), Regent(site)
    etcd.do("put a 1")
    regent.follow(etcd)
    regent.kill()
    shutil.copytree(regent.first.data, site.folder / "image", ignore=shutil.ignore_patterns("*.sock"))
    regent.start()
    regent.switch()
    regent.kill()
    shutil.rmtree(regent.first.data)
    os.rename(site.folder / "image", regent.first.data)
    regent.start()
    regent.evidence(lambda seen: "lost the switch" in seen["problem"], "a warning")
    etcd.require_fence()
    return regent.switch_and_compare(etcd)


def no_backup_of_half_a_copy(site):
    (site.folder / "backups").mkdir()
    etcd, regent = Etcd(site), Regent(site, flags=["--quota-backend-bytes=4000000", f"--backup-dir={site.folder}/backups"])
    regent.follow(etcd)
    regent.kill()
    for number in range(16):
        last = etcd.first.put(f"large/{number}", os.urandom(500_000))
    etcd.do(f"compact {last}")
    regent.start()
    regent.evidence(lambda seen: "--quota-backend-bytes" in seen["problem"], "advice on the quota")
    refused(regent.first.run("backup"), "is incomplete")
    code, said = regent.first.etcdctl("snapshot", "save", site.folder / "half.db")
    require(code != 0 and "is incomplete" in said, f"a snapshot was not refused: {said}")
    return f"etcd still took a write at revision {regent.first.put('later', '1')}"


def backup_of_a_trial(site):
    """Its restore would be a second store that takes writes."""
    etcd, regent = Etcd(site), Regent(site)
    regent.follow(etcd)
    succeeded(regent.first.run("backup", "--to", site.folder / "trial"))
    restore = site.program, "restore", site.folder / "trial", "--data-dir", site.folder / "restored"
    refused(execute(*restore), "live migration", "--allow-incomplete")
    succeeded(execute(*restore, "--allow-incomplete"))
    regent.switch()
    succeeded(regent.first.run("backup", "--to", site.folder / "trial"))
    succeeded(execute(*restore[:-1], site.folder / "switched"))
    return "only the backup from after the switch is restored without the flag"


def kubeadm_is_not_told(site):
    key, configuration = "/registry/configmaps/kube-system/kubeadm-config", "k8s\0dns: {{}}\netcd:\n  {}:\n    dataDir: /var/lib/etcd\n"
    etcd, regent = Etcd(site), Regent(site)
    etcd.first.put(key, configuration.format("local"))
    regent.follow(etcd)
    regent.await_refusal("kubeadm-config")
    regent.first.put(key, configuration.format("external"))
    return regent.switch_and_compare(etcd)


SCENARIOS = [kubeadm_is_not_told, rights_while_differing, returns_after_undo, forgotten_switch, no_backup_of_half_a_copy, backup_of_a_trial]
