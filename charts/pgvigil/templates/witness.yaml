{{- if include "pgvigil.enabled" . }}
{{- if not (include "pgvigil.external" .) }}
{{- $template := include "pgvigil.witnessTemplate" . }}
{{- $marks := dict "pgvigil/revision" (include "pgvigil.revision" .) "pgvigil/template" ($template | sha256sum | trunc 16) }}
{{- if include "pgvigil.keptFor" . }}
{{- $there := lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-witness" (include "pgvigil.fullname" .)) }}
{{- $template = $there.spec.template | toYaml }}
{{- $marks = pick $there.metadata.annotations "pgvigil/revision" "pgvigil/template" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "pgvigil.fullname" . }}-witness
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
  annotations: {{ $marks | toYaml | nindent 4 }}
spec:
  replicas: 1
  revisionHistoryLimit: 2
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels:
      {{- include "pgvigil.selector" . | nindent 6 }}
      app.kubernetes.io/component: witness
  template: {{ $template | nindent 4 }}
{{- end }}
{{ end -}}
