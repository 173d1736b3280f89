{{/* postgres_exporter in the data pods (monitoring.postgres). */}}

{{/* The value roles, and the exporter's, as JSON. */}}
{{- define "pgvigil.allRoles" -}}
{{- $roles := .Values.roles | default list }}
{{- if .Values.monitoring.postgres }}
{{- range $roles }}
{{- if eq .name "postgres_exporter" }}{{ fail "roles: monitoring.postgres declares postgres_exporter itself; remove that entry" }}{{ end }}
{{- end }}
{{- $roles = append $roles (dict "name" "postgres_exporter" "login" true "connectionLimit" 6 "inRoles" (list "pg_read_all_stats")) }}
{{- end }}
{{- toJson $roles }}
{{- end }}

{{/* The exporter refuses a repeated option, so one of monitoring.postgresArgs replaces the chart's of that name. */}}
{{- define "pgvigil.exporterArgs" -}}
{{- $given := .Values.monitoring.postgresArgs | default list }}
{{- $names := list }}
{{- range $given }}{{ $names = append $names (regexReplaceAll "^--(no-)?|=.*" . "") }}{{ end }}
{{- $own := list }}
{{- range list "--log.format=json" "--collector.database_wraparound" "--collector.stat_checkpointer" "--no-collector.wal"
    "--no-collector.stat_user_tables" "--no-collector.statio_user_tables" }}
{{- if not (has (regexReplaceAll "^--(no-)?|=.*" . "") $names) }}{{ $own = append $own . }}{{ end }}
{{- end }}
{{- toYaml (concat $own $given) }}
{{- end }}

{{/* It gets no Unix socket, which would admit it as the superuser. The script restarts it after a crash, so that
     the pod's readiness does not depend on it. Its own password options are read only once, and log a password that has a
     space. */}}
{{- define "pgvigil.exporterContainer" -}}
- name: postgres-exporter
  image: {{ include "pgvigil.image" (dict "root" . "image" .Values.sidecar.image) }}
  imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.sidecar.image) }}
  command:
    - /bin/sh
    - -c
    - |
      trap 'exit 0' TERM
      umask 077
      while :; do
        sed 's/[\\:]/\\&/g; s/^/127.0.0.1:5432:postgres:postgres_exporter:/' /etc/pgvigil/exporter/password >/tmp/new
        mv /tmp/new "$PGPASSFILE"
        kill -0 "$exporter" 2>/dev/null || { "$0" "$@" & exporter=$!; }
        sleep 5 & wait $!
      done
    - prometheus-postgres-exporter
    {{- include "pgvigil.exporterArgs" . | nindent 4 }}
  env:
    - name: DATA_SOURCE_NAME
      value: postgresql://postgres_exporter@127.0.0.1:5432/postgres?sslmode=disable&connect_timeout=5&statement_timeout=8000
    - {name: PGPASSFILE, value: /tmp/pgpass}
  ports:
    - {name: pg-metrics, containerPort: 9187}
  securityContext: {{ include "pgvigil.security" . | nindent 4 }}
  resources: {{ toYaml (.Values.monitoring.postgresResources | default .Values.sidecar.resources) | nindent 4 }}
  volumeMounts:
    - {name: pgvigil-exporter, mountPath: /etc/pgvigil/exporter, readOnly: true}
    - {name: tmp, mountPath: /tmp, subPath: exporter}
{{- end }}

{{- define "pgvigil.exporterVolume" -}}
- name: pgvigil-exporter
  secret: {secretName: {{ include "pgvigil.fullname" . }}-role-postgres-exporter, defaultMode: 0444, optional: true}
{{- end }}
