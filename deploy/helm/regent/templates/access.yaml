# The keeper's record of the cluster. While it has a token, no pod begins a new cluster, so it stays as long as the volumes.
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-join
  labels: {{ include "regent.labels" . }}
  annotations: {helm.sh/resource-policy: keep}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "regent.labels" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "regent.labels" . }}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ .Release.Name }}-join], verbs: [get, patch]}
  - {apiGroups: [apps], resources: [statefulsets/scale], resourceNames: [{{ .Release.Name }}], verbs: [get]}
  {{- if (.Values.archive).secret }}
  - {apiGroups: [""], resources: [pods], resourceNames: [{{ .Release.Name }}-0], verbs: [delete]}  # see end_hold in keeper.sh
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "regent.labels" . }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }}}
subjects: [{kind: ServiceAccount, name: {{ .Release.Name }}}]
