{{- if or (lt (int .Values.replicas) 1) (gt (int .Values.replicas) 15) }}
{{- fail (printf "replicas is %v, but must be from 1 to 15" .Values.replicas) }}
{{- end }}
{{- /* The volumes of an installed StatefulSet cannot change, and some provisioners ignore their size. */}}
{{- $bytes := include "regent.bytes" (.Values.storage.size | default 0 | toString) | int64 }}
{{- if and .Release.IsInstall (lt $bytes 1048576) }}
{{- fail (printf "storage.size is %v, which means %d bytes; give it a unit, as in 8Gi" .Values.storage.size $bytes) }}
{{- end }}
{{- $archive := .Values.archive | default dict }}
{{- if and $archive.restore (not $archive.secret) }}
{{- fail "archive.restore needs archive.secret, the name of a Secret with the key site.archive" }}
{{- end }}
{{- if and $archive.restoreFlags (not $archive.restore) }}
{{- fail "archive.restoreFlags needs archive.restore=true" }}
{{- end }}
{{- /* The manual's Secret outlives the release. Without a token, the pods begin a new cluster. */}}
{{- $usualSecret := printf "%s-archive" .Release.Name }}
{{- if and .Release.IsInstall (not $archive.secret) (lookup "v1" "Secret" .Release.Namespace $usualSecret | dig "data" "site.archive" "") }}
{{- if not (lookup "v1" "Secret" .Release.Namespace (printf "%s-join" .Release.Name) | dig "data" "target" "") }}
{{- fail (printf "the Secret %[1]s has the site file of an archive, but this release would begin without its data. To restore the archive, add --set archive.secret=%[1]s,archive.restore=true. If the archive is new, set only archive.secret. To begin without an archive, keep a copy of the site file, and delete the Secret" $usualSecret) }}
{{- end }}
{{- end }}
{{- if and .Release.IsInstall $archive.restore (lookup "v1" "Secret" .Release.Namespace (printf "%s-join" .Release.Name) | dig "data" "target" "") }}
{{- fail (printf "the cluster of an earlier release still exists, so nothing would be restored. To continue with its data, leave out archive.restore. To replace its data, first run: kubectl --namespace %s delete pvc,secret --selector app.kubernetes.io/instance=%s" .Release.Namespace .Release.Name) }}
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
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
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
          command: [sh, /etc/regent/chart/keeper.sh, prepare{{ if $archive.restore }}, restore{{ end }}]
          {{- include "regent.keeper" . | nindent 10 }}
        {{- if $archive.restore }}
        # This image has no shell, so the step before decides: it provides the file only if this pod begins the cluster.
        - name: restore
          image: {{ .Values.image | quote }}
          command: [regent, restore, /run/regent/restore.archive, --if-exists, --self-healing, --data-dir=/var/lib/regent/data]
          {{- $url := printf "https://%s-0.%s:2380" .Release.Name (include "regent.domain" .) }}
          {{- $member := list (printf "--name=%s-0" .Release.Name) (print "--initial-advertise-peer-urls=" $url) }}
          args: {{ $archive.restoreFlags | default list | concat $member | toJson }}
          securityContext: {{ include "regent.confined" . }}
          resources: {{ toJson .Values.resources }}
          volumeMounts: [{name: data, mountPath: /var/lib/regent}, {name: run, mountPath: /run/regent}]
        {{- end }}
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
            {{- if $archive.secret }}
            - {name: archive, mountPath: /etc/regent/archive}  # for the commands
            {{- end }}
      containers:
        - name: keeper
          command: [sh, /etc/regent/chart/keeper.sh, keep]
          {{- include "regent.keeper" . | nindent 10 }}
      volumes:
        - {name: chart, configMap: {name: {{ .Release.Name }}}}
        - {name: run, emptyDir: {medium: Memory}}
        - {name: tls, secret: {secretName: {{ .Values.tlsSecret | default (printf "%s-server" .Release.Name) }}}}
        {{- with $archive.secret }}
        - {name: archive, secret: {secretName: {{ quote . }}, items: [{key: site.archive, path: site.archive}]}}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
