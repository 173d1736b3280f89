{{- if include "pgvigil.enabled" . -}}
# Argo CD applies this first, so a changed singleInstance fails before it reaches a pod. Never add a key.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pgvigil.fullname" . }}-layout
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
  annotations:
    argocd.argoproj.io/sync-wave: "-1"
immutable: true
data:
  singleInstance: {{ .Values.singleInstance | default false | quote }}
{{ end -}}
