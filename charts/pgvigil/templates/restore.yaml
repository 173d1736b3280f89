{{- if include "pgvigil.enabled" . }}
{{- include "pgvigil.refuseUnswitchedRestore" . }}
{{- include "pgvigil.refuseImport" . }}
{{- include "pgvigil.refuseForgottenSource" . }}
{{- if include "pgvigil.restore" . }}
{{- include "pgvigil.refuseRestore" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pgvigil.fullname" . }}-restore
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
data:
  pgbackrest.conf: | {{- include "pgvigil.repositoryConf" (dict "root" . "repo" .Values.restore.source "name" "restore") | nindent 4 }}
{{- end }}
{{- end }}
