apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "regent.labels" . }}
spec:
  selector: {{ include "regent.labels" . }}
  ports: [{name: client, port: 2379}]
---
# Gives each pod a name that outlasts its address.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{ include "regent.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "regent.labels" . }}
  ports: [{name: peer, port: 2380}, {name: metrics, port: 2381}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "regent.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "regent.labels" . }}
