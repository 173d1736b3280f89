{{/* Whether a new cluster runs files/post-bootstrap.sh. */}}
{{- define "pgvigil.hasBootstrapScript" -}}
{{ if or .Values.postgresql.database .Values.postgresql.superuserInitSQL }}true{{ end }}
{{- end }}

{{/* The keys of the ConfigMap that a new cluster uses. Running pods of earlier releases expect the name first.sh. */}}
{{- define "pgvigil.bootstrapFiles" -}}
first.sh: | {{- .Files.Get "files/post-bootstrap.sh" | trim | nindent 2 }}
databases.json: {{ (include "pgvigil.declared" . | fromJson).databases | toJson | quote }}
{{- if and (include "pgvigil.import" .) .Values.postgresql.database }}
import-login: {{ printf "database %s and role %s" .Values.postgresql.database (include "pgvigil.appRole" .) | toJson }}
{{- if not .Values.import.databases }}
import-into-app: "true"
{{- end }}
{{- end }}
{{- with .Values.postgresql.superuserInitSQL }}
superuser.sql: {{ quote . }}
{{- end }}
{{- with .Values.postgresql.initSQL }}
init.sql: |2 {{- . | nindent 2 }}
{{- end }}
{{- end }}
