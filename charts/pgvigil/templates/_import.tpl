{{/* A new release with another server's data. Every value may be absent, as after `helm upgrade --reuse-values`. */}}

{{- define "pgvigil.import" -}}
{{ if (.Values.import).secret }}true{{ end }}
{{- end }}

{{/* Keys of the section `bootstrap`, which a member reads only while the cluster has no data. */}}
{{- define "pgvigil.importBootstrap" -}}
method: import
import:
  uri_file: {{ printf "/etc/pgvigil-import/%s" (.Values.import.key | default "uri") | quote }}
  {{- with .Values.import.databases }}
  databases: {{ toJson . }}
  {{- with $.Values.postgresql.database }}
  application: {{ dict "database" . "role" (include "pgvigil.appRole" $) | toJson }}
  {{- end }}
  {{- else }}
  database: {{ toJson .Values.postgresql.database }}
  owner: {{ include "pgvigil.appRole" . | toJson }}
  {{- end }}
{{- end }}

{{/* The sidecar reads the URI, and pg_dump the certificates that it names. */}}
{{- define "pgvigil.importMount" -}}
- {name: pgvigil-import, mountPath: /etc/pgvigil-import, readOnly: true}
{{- end }}

{{/* Optional, so that pods still start once the Secret is deleted. */}}
{{- define "pgvigil.importVolume" -}}
- name: pgvigil-import
  secret: {secretName: {{ .Values.import.secret | quote }}, defaultMode: 0440, optional: true}
{{- end }}

{{- define "pgvigil.refuseImport" -}}
{{- if include "pgvigil.import" . }}
{{- if or (include "pgvigil.restore" .) (and (.Values.standbyCluster).enabled (include "pgvigil.isNew" .)) }}
{{- fail "import.secret: with restore.enabled or standbyCluster.enabled the data has another source; set import.secret=\"\"" }}
{{- end }}
{{- if not (or .Values.import.databases .Values.postgresql.database) }}
{{- fail "import.secret: there is no database to import into; set postgresql.database or import.databases" }}
{{- end }}
{{- else if and .Release.IsInstall (.Values.import).databases (not (include "pgvigil.restore" .)) }}
{{- fail "import.databases: set import.secret to a Secret with the source's URI, or remove the list if the import is done or you want to start with an empty database" }}
{{- end }}
{{- end }}

{{- define "pgvigil.importNotes" -}}
{{- if include "pgvigil.import" . }}

An import never replaces data: it has no effect if the release's volumes already hold a database. To follow it:

  kubectl -n {{ .Release.Namespace }} logs -f --tail=-1 --prefix -c sidecar -l app.kubernetes.io/instance={{ include "pgvigil.fullname" . }},app.kubernetes.io/component=data | grep import
{{- if and .Values.import.databases .Values.postgresql.database (not (has .Values.postgresql.database .Values.import.databases)) }}

WARNING: the Secret {{ include "pgvigil.fullname" . }}-app names the empty database {{ .Values.postgresql.database }}, which is not in import.databases.
To get a Secret for the imported data, see docs/install/import.md#several-databases.
{{- end }}
{{- end }}
{{- end }}
