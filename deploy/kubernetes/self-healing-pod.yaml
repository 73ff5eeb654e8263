# A static pod for each control-plane node of a cluster that heals itself. Copy it to /etc/kubernetes/manifests/regent.yaml.
#
# On the first machine, replace the line with --join by "- --self-healing". On each further machine, write ADDRESS/TOKEN to
# /etc/regent/join before the pod starts. The first machine prints it:
#   crictl exec "$(crictl ps --name regent --quiet)" regent token
# If /etc/regent/join is a cluster file from "regent prepare" instead, all machines use this manifest as it is.
#
# Keep /var/lib/regent-member off the data disk. A node whose data is lost or not mounted finds its cluster with the file in
# that directory, and does not begin a new one.
#
# kube-apiserver runs on the same machine with --etcd-servers=unix:///var/lib/regent/client/client.sock. Its pod mounts
# the directory /var/lib/regent/client, and it must run as root or as user 65532. For another user, add
# "- --client-socket-group=65532" here, and 65532 to the supplementalGroups of its pod.
apiVersion: v1
kind: Pod
metadata:
  name: regent
  namespace: kube-system
  labels:
    component: etcd
    tier: control-plane
spec:
  hostNetwork: true
  priorityClassName: system-node-critical
  securityContext:
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: regent
      image: docker.io/library/regent:0.4.0
      imagePullPolicy: Never
      command:
        - regent
        - --join=@/run/secrets/regent/join
        - --name=$(NODE_NAME)
        - --data-dir=/var/lib/regent
        - --member-file-dir=/var/lib/regent-member
        - --watch-progress-notify-interval=5s
      env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
      securityContext:
        runAsUser: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        capabilities:
          drop: [ALL]
      resources:
        requests:
          cpu: 100m
          memory: 100Mi
      # A member that waits for its cluster is alive.
      startupProbe:
        httpGet: {host: 127.0.0.1, port: 2381, path: /livez}
        failureThreshold: 60
        periodSeconds: 5
        timeoutSeconds: 15
      livenessProbe:
        httpGet: {host: 127.0.0.1, port: 2381, path: /livez}
        failureThreshold: 8
        periodSeconds: 10
        timeoutSeconds: 15
      readinessProbe:
        httpGet: {host: 127.0.0.1, port: 2381, path: /readyz}
        periodSeconds: 1
        timeoutSeconds: 15
      volumeMounts:
        - name: data
          mountPath: /var/lib/regent
        - name: member-file
          mountPath: /var/lib/regent-member
        - name: join
          mountPath: /run/secrets/regent
          readOnly: true
  volumes:
    # All three directories must belong to user 65532:
    #   install -d -o 65532 -g 65532 -m 700 /var/lib/regent /var/lib/regent-member /etc/regent
    - name: data
      hostPath:
        path: /var/lib/regent
        type: Directory
    - name: member-file
      hostPath:
        path: /var/lib/regent-member
        type: Directory
    - name: join
      hostPath:
        path: /etc/regent
        type: Directory
