{{- if include "pgvigil.enabled" . }}
{{- include "pgvigil.refuseUnswitchedRestore" . }}
{{- include "pgvigil.refuseImport" . }}
{{- if include "pgvigil.namesSource" . }}
---
# Outlives these values and the release. While it has its key, the members start no empty database by themselves.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "pgvigil.fullname" . }}-source-named
  labels:
    {{- include "pgvigil.labels" . | nindent 4 }}
    pgvigil/generated-for: {{ include "pgvigil.fullname" . | quote }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
data:
  source-named: {{ b64enc "true" }}
{{- end }}
{{- if include "pgvigil.restore" . }}
{{- include "pgvigil.refuseRestore" . }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pgvigil.fullname" . }}-restore
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
data:
  pgbackrest.conf: | {{- include "pgvigil.repositoryConf" (dict "root" . "repo" .Values.restore.source "name" "restore") | nindent 4 }}
{{- end }}
{{- end }}
