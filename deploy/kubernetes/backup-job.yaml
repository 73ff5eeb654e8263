# Saves a snapshot of kubeadm's etcd pod every night, as /var/backups/etcd/snapshot.db on one of the control-plane nodes.
# Copy the file to another machine from there.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcd-backup
  namespace: kube-system
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec:
          hostNetwork: true
          restartPolicy: OnFailure
          nodeSelector: {node-role.kubernetes.io/control-plane: ""}
          tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]
          containers:
            - name: backup
              image: localhost/regent/etcd:3.7.5-regent.0.4.0
              command: [etcdctl, --endpoints=https://localhost:2379, snapshot, save, /backups/snapshot.db]
              env:
                - {name: ETCDCTL_CACERT, value: /pki/ca.crt}
                - {name: ETCDCTL_CERT, value: /pki/healthcheck-client.crt}
                - {name: ETCDCTL_KEY, value: /pki/healthcheck-client.key}
              volumeMounts:
                - {name: pki, mountPath: /pki, readOnly: true}
                - {name: backups, mountPath: /backups}
          volumes:
            - {name: pki, hostPath: {path: /etc/kubernetes/pki/etcd, type: Directory}}
            - {name: backups, hostPath: {path: /var/backups/etcd, type: DirectoryOrCreate}}
