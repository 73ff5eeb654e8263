# Saves a snapshot of kubeadm's etcd pod on every control-plane node: at once, and then every night at 03:00 UTC. Each node keeps its
# last seven as /var/backups/etcd/snapshot-DATE.db, and snapshot.db is the newest. Copy them to another machine from any of these nodes.
#
# A CronJob would run on one node of the scheduler's choice, so this is a DaemonSet. If a snapshot fails, Kubernetes restarts the
# container, which tries again. A pod is ready while its newest snapshot is less than 26 hours old.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: etcd-backup
  namespace: kube-system
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: etcd-backup}
  template:
    metadata:
      labels: {app.kubernetes.io/name: etcd-backup}
    spec:
      hostNetwork: true
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1  # an interrupted snapshot replaces nothing
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]
      initContainers:
        # Regent's image has neither a shell nor libraries, so it needs a BusyBox that is linked statically.
        - name: tools
          image: docker.io/library/busybox:1.38.0-musl
          command: [sh, -c, 'cp "$(which busybox)" /tools/ && /tools/busybox --install -s /tools']
          volumeMounts:
            - {name: tools, mountPath: /tools}
      containers:
        - name: backup
          image: localhost/regent/etcd:3.7.5-regent.0.4.0
          workingDir: /backups
          command:
            - /tools/sh
            - -ec
            - |
              while true; do
                today=snapshot-$(TZ=UTC+3 date +%F).db  # in this time zone, the day begins at 03:00 UTC
                if [ ! -e "$today" ]; then
                  etcdctl --command-timeout=1h snapshot save snapshot.db
                  ln snapshot.db "$today"
                  ls -r snapshot-????-??-??.db | grep -v "$today" | tail -n +7 | xargs rm -f
                fi
                sleep 60
              done
          env:
            - {name: PATH, value: "/usr/local/bin:/tools"}
            - {name: ETCDCTL_ENDPOINTS, value: "https://localhost:2379"}
            - {name: ETCDCTL_CACERT, value: /pki/ca.crt}
            - {name: ETCDCTL_CERT, value: /pki/healthcheck-client.crt}
            - {name: ETCDCTL_KEY, value: /pki/healthcheck-client.key}
          readinessProbe:
            exec:
              command: [/tools/sh, -c, find /backups/snapshot.db -mmin -1560 | grep -q .]
            timeoutSeconds: 10
          volumeMounts:
            - {name: tools, mountPath: /tools, readOnly: true}
            - {name: pki, mountPath: /pki, readOnly: true}
            - {name: backups, mountPath: /backups}
      volumes:
        - {name: tools, emptyDir: {}}
        - {name: pki, hostPath: {path: /etc/kubernetes/pki/etcd, type: Directory}}
        - {name: backups, hostPath: {path: /var/backups/etcd, type: DirectoryOrCreate}}
