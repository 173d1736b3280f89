{{/* The passwords of a sidecar, for the `roles` among superuser, replication, rewind and restapi. It watches the files,
     which override the variables; those remain for sidecar images that do not know password files. */}}
{{- define "pgvigil.passwordEnv" -}}
{{- range .roles }}
{{ include "pgvigil.secretEnv" (dict "root" $.root "name" (printf "PGVIGIL_%s_PASSWORD" (upper .)) "key" (printf "%s-password" .)) }}
- {name: PGVIGIL_{{ upper . }}_PASSWORD_FILE, value: /etc/pgvigil/passwords/{{ . }}-password}
{{- end }}
{{- if .root.Values.restapi.authenticateConfig }}
- {name: PGVIGIL_RESTAPI_AUTHENTICATE_CONFIG, value: "true"}
{{- end }}
{{- end }}

{{- define "pgvigil.passwordMount" -}}
- {name: pgvigil-passwords, mountPath: /etc/pgvigil/passwords, readOnly: true}
{{- end }}

{{/* The controller recognizes a pod that can rotate passwords by this volume's name. Only the sidecar mounts it, and the
     mode must not depend on fsGroup. `only`: the one key that the pod gets. */}}
{{- define "pgvigil.passwordVolume" -}}
- name: pgvigil-passwords
  secret:
    secretName: {{ include "pgvigil.fullname" .root }}-credentials
    defaultMode: 0444
    {{- with .only }}
    items: [{key: {{ . }}, path: {{ . }}}]
    {{- end }}
{{- end }}

{{/* Not empty if a line of postgresql.hba for TCP connections to a database names the user postgres. The user's lines then
     decide alone about remote superuser access. */}}
{{- define "pgvigil.ownSuperuserRule" -}}
{{- range .Values.postgresql.hba }}
{{- $fields := regexFindAll "(\"[^\"]*\"|[^\\s\"])+" (regexReplaceAll ",\\s+" (regexReplaceAll "#.*" . "") ",") -1 }}
{{- if and (ge (len $fields) 3) (hasPrefix "host" (first $fields)) (ne (index $fields 1) "replication") }}
{{- if has "postgres" (index $fields 2 | replace "\"" "" | splitList ",") }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "pgvigil.refuseCredentials" -}}
{{- range $suffix := list "app" "roles" "ca" "server" "client" }}
{{- if eq (toString $.Values.existingSecret) (printf "%s-%s" (include "pgvigil.fullname" $) $suffix) }}
{{- fail (printf "existingSecret=%s: the controller writes to the Secret of that name; give yours another name" $.Values.existingSecret) }}
{{- end }}
{{- end }}
{{- end }}
