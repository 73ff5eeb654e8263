{{- if or (lt (int .Values.replicas) 1) (gt (int .Values.replicas) 15) }}
{{- fail (printf "replicas is %v, but must be from 1 to 15" .Values.replicas) }}
{{- end }}
{{- $settings := include "regent.settings" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "regent.labels" . }}
data:
  keeper.sh: {{ .Files.Get "files/keeper.sh" | toJson }}
  settings.yaml: {{ $settings | toJson }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "regent.labels" . }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-peers
  podManagementPolicy: Parallel  # no pod is ready without a quorum
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain}
  selector:
    matchLabels: {{ include "regent.labels" . }}
  template:
    metadata:
      labels: {{ include "regent.labels" . }}
      annotations:
        kubectl.kubernetes.io/default-container: regent
        checksum/settings: {{ print $settings (.Files.Get "files/keeper.sh") | sha256sum }}
    spec:
      serviceAccountName: {{ .Release.Name }}
      enableServiceLinks: false  # a Service called etcd would set ETCD_* variables
      terminationGracePeriodSeconds: 120
      securityContext:
        {runAsUser: 65532, runAsGroup: 65532, runAsNonRoot: true, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "regent.labels" $ }}
        {{- end }}
      initContainers:
        - name: prepare
          command: [sh, /etc/regent/chart/keeper.sh, prepare]
          {{- include "regent.keeper" . | nindent 10 }}
        # As a sidecar, the server stops after the keeper, which may have to remove it from the cluster.
        - name: regent
          restartPolicy: Always
          image: {{ .Values.image | quote }}
          command: [regent, --config-file=/run/regent/settings.yaml]
          env: [{name: ETCD_CONTROL_SOCKET, value: /run/regent/control.sock}]  # for the commands
          securityContext: {{ include "regent.confined" . }}
          resources: {{ toJson .Values.resources }}
          ports: [{name: client, containerPort: 2379}, {name: peer, containerPort: 2380}, {name: metrics, containerPort: 2381}]
          livenessProbe:
            httpGet: {port: 2381, path: /livez}
            failureThreshold: 30
            timeoutSeconds: 15
          readinessProbe:
            httpGet: {port: 2381, path: /readyz}
            periodSeconds: 2
            timeoutSeconds: 15
          volumeMounts:
            - {name: data, mountPath: /var/lib/regent}
            - {name: run, mountPath: /run/regent}
            - {name: tls, mountPath: /etc/regent/tls}
      containers:
        - name: keeper
          command: [sh, /etc/regent/chart/keeper.sh, keep]
          {{- include "regent.keeper" . | nindent 10 }}
      volumes:
        - {name: chart, configMap: {name: {{ .Release.Name }}}}
        - {name: run, emptyDir: {medium: Memory}}
        - {name: tls, secret: {secretName: {{ .Values.tlsSecret | default (printf "%s-server" .Release.Name) }}}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
