{{- if include "pgvigil.enabled" . }}
{{- $scheme := include "pgvigil.scheme" . }}
{{- $labels := include "pgvigil.labelsWith" (dict "root" . "more" .Values.monitoring.labels) }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "pgvigil.fullname" . }}
  labels: {{ $labels | nindent 4 }}
spec:
  # The job is "pgvigil", which the rules look for.
  jobLabel: app.kubernetes.io/name
  selector: {{ include "pgvigil.components" (dict "root" . "components" (list "data" "witness")) | nindent 4 }}
  podMetricsEndpoints:
    - port: rest
      scheme: {{ $scheme }}
      {{- if eq $scheme "https" }}
      tlsConfig: {insecureSkipVerify: true}
      {{- end }}
      {{- if .Values.nameOverride }}
      relabelings:
        - {targetLabel: job, replacement: pgvigil}
      {{- end }}
{{- end }}
{{- /* The controller has no Service, and the routing alerts need its metrics. */}}
{{- if or .Values.monitoring.podMonitor .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "pgvigil.fullname" . }}-controller
  labels: {{ $labels | nindent 4 }}
spec:
  selector: {{ include "pgvigil.components" (dict "root" . "components" (list "controller")) | nindent 4 }}
  podMetricsEndpoints:
    - port: rest
      relabelings:
        - {targetLabel: scope, replacement: {{ include "pgvigil.fullname" . | quote }}}
{{- end }}
{{- if and .Values.monitoring.postgres (or .Values.monitoring.podMonitor .Values.monitoring.serviceMonitor) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "pgvigil.fullname" . }}-postgres
  labels: {{ $labels | nindent 4 }}
spec:
  selector: {{ include "pgvigil.components" (dict "root" . "components" (list "data")) | nindent 4 }}
  podMetricsEndpoints:
    - port: pg-metrics
      relabelings:
        - {targetLabel: job, replacement: postgres}
        - {targetLabel: scope, replacement: {{ include "pgvigil.fullname" . | quote }}}
        - {targetLabel: name, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "pgvigil.fullname" . }}
  labels: {{ $labels | nindent 4 }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      pgvigil/members-of: {{ include "pgvigil.fullname" . | quote }}
  endpoints:
    - port: rest
      scheme: {{ $scheme }}
      {{- if eq $scheme "https" }}
      tlsConfig: {insecureSkipVerify: true}
      {{- end }}
      {{- if .Values.nameOverride }}
      relabelings:
        - {targetLabel: job, replacement: pgvigil}
      {{- end }}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "pgvigil.fullname" . }}
  labels: {{ $labels | nindent 4 }}
{{- $runbook := .Values.monitoring.runbookURL | default "docs/runbook.md" }}
spec: {{ .Files.Get "files/pgvigil.rules.yml" | replace "docs/runbook.md#" (printf "%s#" $runbook) | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
# The same for every release: it asks for the cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pgvigil.fullname" . }}-dashboard
  labels: {{ include "pgvigil.labelsWith" (dict "root" . "more" .Values.monitoring.dashboardLabels) | nindent 4 }}
data:
  pgvigil.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
{{ end -}}
