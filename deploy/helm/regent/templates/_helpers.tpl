{{- define "regent.labels" -}}
{app.kubernetes.io/name: regent, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{- define "regent.confined" -}}
{readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
{{- end }}

{{- define "regent.domain" -}}
{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "regent.keeper" -}}
image: {{ .Values.keeperImage | quote }}
securityContext: {{ include "regent.confined" . }}
resources: {{ .Values.keeperResources | default dict | toJson }}
env:
  - {name: RELEASE, value: {{ .Release.Name | quote }}}
  - {name: NAMESPACE, value: {{ .Release.Namespace | quote }}}
  - {name: DOMAIN, value: {{ include "regent.domain" . | quote }}}
  - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
volumeMounts:
  - {name: chart, mountPath: /etc/regent/chart}
  - {name: data, mountPath: /var/lib/regent}
  - {name: run, mountPath: /run/regent}
  {{- if (.Values.archive).secret }}
  - {name: archive, mountPath: /etc/regent/archive}
  {{- end }}
{{- end }}
