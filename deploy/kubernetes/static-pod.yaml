# A static pod that runs Regent instead of etcd on a single control-plane node. Copy it to
# /etc/kubernetes/manifests/regent.yaml.
#
# Build the image with deploy/image/build and import it into containerd:
#   ctr --namespace k8s.io images import regent.tar
#
# Regent listens only on the node's loopback interface, without TLS. Start kube-apiserver with
# --etcd-servers=http://127.0.0.1:2379.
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
        - etcd
        - --name=$(NODE_NAME)
        - --data-dir=/var/lib/regent
        - --listen-client-urls=http://127.0.0.1:2379
        - --advertise-client-urls=http://127.0.0.1:2379
        - --listen-peer-urls=http://127.0.0.1:2380
        - --initial-advertise-peer-urls=http://127.0.0.1:2380
        - --initial-cluster=$(NODE_NAME)=http://127.0.0.1:2380
        - --listen-metrics-urls=http://127.0.0.1:2381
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
      startupProbe:
        httpGet: {host: 127.0.0.1, port: 2381, path: /readyz}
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
  volumes:
    # The directory must belong to user 65532: install -d -o 65532 -g 65532 -m 700 /var/lib/regent
    - name: data
      hostPath:
        path: /var/lib/regent
        type: Directory
