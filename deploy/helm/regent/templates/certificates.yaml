{{- if not .Values.tlsSecret }}
{{- $name := .Release.Name }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $hosts := list $name $service (printf "%s.svc" $service) (printf "%s.svc.%s" $service .Values.clusterDomain) "localhost" }}
{{- $hosts = append $hosts (printf "*.%s-peers.%s.svc.%s" $name .Release.Namespace .Values.clusterDomain) }}
{{- /* If the CA had the server's name, OpenSSL would refuse the server's certificate as self-signed. */}}
{{- $ca := genCA (printf "%s CA" $name) 3650 }}
{{- $new := dict "server" (genSignedCert $name (list "127.0.0.1" "::1") $hosts 3650 $ca) "client" (genSignedCert "client" nil nil 3650 $ca) }}
{{- /* An upgrade keeps both, or replaces both if one was deleted. */}}
{{- $kept := and (lookup "v1" "Secret" .Release.Namespace (printf "%s-server" $name)) (lookup "v1" "Secret" .Release.Namespace (printf "%s-client" $name)) }}
{{- /* Only an API server answers with a list, even with an empty one. */}}
{{- if not (or $kept (lookup "v1" "Secret" .Release.Namespace "")) }}
{{- fail "tlsSecret is needed, because Helm renders the chart without access to the cluster, as in helm template. Each rendering would generate a new CA, which locks out the clients. Set tlsSecret to the name of a Secret with ca.crt, tls.crt and tls.key. For a preview of helm install or helm upgrade, use --dry-run=server" }}
{{- end }}
{{- range $role, $certificate := $new }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-{{ $role }}
  labels: {{ include "regent.labels" $ }}
{{- if $kept }}
data: {{ (lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s" $name $role)).data | toJson }}
{{- else }}
data:
  ca.crt: {{ $ca.Cert | b64enc }}
  tls.crt: {{ $certificate.Cert | b64enc }}
  tls.key: {{ $certificate.Key | b64enc }}
{{- end }}
{{- end }}
{{- end }}
