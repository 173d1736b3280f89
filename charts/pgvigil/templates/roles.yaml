{{- if include "pgvigil.enabled" . -}}
{{- include "pgvigil.refuseRoles" . -}}
{{- $declared := set (include "pgvigil.declared" . | fromJson) "revision" (include "pgvigil.revision" .) -}}
# The controller adds the passwords and writes the result to the Secret of the same name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pgvigil.fullname" . }}-roles
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
data:
  roles.json: {{ toJson $declared | quote }}
{{ end -}}
