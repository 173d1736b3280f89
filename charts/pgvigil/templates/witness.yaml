{{- if include "pgvigil.enabled" . }}
{{- if include "pgvigil.hasWitness" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "pgvigil.fullname" . }}-witness
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
  annotations:
    pgvigil/revision: {{ include "pgvigil.revision" . | quote }}
spec:
  {{- if .Values.hibernate }}
  replicas: 0
  {{- else }}
  # replicas is left at its default of 1, because the controller replaces the witness by scaling to 0 and back.
  {{- end }}
  revisionHistoryLimit: 2
  # A new witness waits for the data pods, which Argo CD would soon show as Degraded.
  progressDeadlineSeconds: 86400
  strategy:
    type: RollingUpdate
    # A new template only adds a gated pod. The running witness stays until the controller removes it.
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      {{- include "pgvigil.selector" . | nindent 6 }}
      app.kubernetes.io/component: witness
  template: {{ include "pgvigil.witnessTemplate" . | nindent 4 }}
{{- end }}
{{ end -}}
