{{/* The passwords of a sidecar, for the `roles` among superuser, replication, rewind and restapi. It watches the files. */}}
{{- define "pgvigil.passwordEnv" -}}
{{- range .roles }}
- {name: PGVIGIL_{{ upper . }}_PASSWORD_FILE, value: /etc/pgvigil/passwords/{{ . }}-password}
{{- end }}
{{- /* authenticateConfig=false opens nothing, because --reuse-values and copied files carry that former default. */}}
{{- $anonymous := and .root.Values.restapi.anonymousConfig (not .root.Values.restapi.authenticateConfig) }}
- {name: PGVIGIL_RESTAPI_AUTHENTICATE_CONFIG, value: {{ not $anonymous | quote }}}
{{- end }}

{{- define "pgvigil.passwordMount" -}}
- {name: pgvigil-passwords, mountPath: /etc/pgvigil/passwords, readOnly: true}
{{- end }}

{{/* Only the sidecar mounts this volume, and the mode must not depend on fsGroup. `only`: the one key that the pod gets. */}}
{{- define "pgvigil.passwordVolume" -}}
- name: pgvigil-passwords
  secret:
    secretName: {{ include "pgvigil.fullname" .root }}-credentials
    defaultMode: 0444
    {{- with .only }}
    items: [{key: {{ . }}, path: {{ . }}}]
    {{- end }}
{{- end }}

{{/* A line of pg_hba.conf for TCP connections to a database as JSON: {fields, users}. Both are empty for other lines.
     Helm compiles the expressions at each call, so callers first look for a word that they need. */}}
{{- define "pgvigil.hostLine" -}}
{{- $fields := regexFindAll "(\"[^\"]*\"|[^\\s\"])+" (regexReplaceAll ",\\s+" (regexReplaceAll "#.*" . "") ",") -1 }}
{{- if and (ge (len $fields) 3) (hasPrefix "host" (first $fields)) (ne (index $fields 1) "replication") }}
{{- toJson (dict "fields" $fields "users" (index $fields 2 | replace "\"" "" | splitList ",")) }}
{{- else }}
{{- toJson (dict "fields" list "users" list) }}
{{- end }}
{{- end }}

{{/* Not empty if a line of postgresql.hba for TCP connections to a database names the user postgres. The user's lines then
     decide alone about remote superuser access. */}}
{{- define "pgvigil.ownSuperuserRule" -}}
{{- range .Values.postgresql.hba }}
{{- if and (replace "\"" "" . | contains "postgres") (has "postgres" (include "pgvigil.hostLine" . | fromJson).users) }}true{{ end }}
{{- end }}
{{- end }}

{{/* The lines after those of the members, as a JSON list; .type is host or hostssl. The user's lines can restrict the
     superuser, but not waive its password: a trust or ident line that matches it is preceded by one that asks for it. */}}
{{- define "pgvigil.clientHba" -}}
{{- $lines := .root.Values.postgresql.hba | default (list (printf "%s all all all %s" .type (include "pgvigil.hbaPassword" .root))) }}
{{- $own := include "pgvigil.ownSuperuserRule" .root }}
{{- /* Without TLS, these roles would pass their hostssl lines. */}}
{{- if and (eq .type "hostssl") (regexMatch "trust|ident" (join " " $lines)) }}
{{- $lines = printf "hostnossl all %s all reject" (ternary "postgres,rewinder" "rewinder" (empty $own)) | prepend $lines }}
{{- end }}
{{- if $own }}[
{{- range $number, $text := $lines }}
{{- if $number }},{{ end }}
{{- if or (contains "trust" $text) (contains "ident" $text) }}
{{- $line := include "pgvigil.hostLine" $text | fromJson }}
{{- if or (has "postgres" $line.users) (has "all" $line.users) }}
{{- /* The address is one field, or two with a mask. */}}
{{- range $at, $field := $line.fields }}
{{- if and (has $at (list 4 5)) (has (trimAll "\"" $field) (list "trust" "ident")) }}
{{- printf "%s %s postgres %s scram-sha-256" (first $line.fields) (index $line.fields 1) (slice $line.fields 3 $at | join " ") | toJson }},
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $text }}
{{- end }}]
{{- else }}
{{- printf "%s all postgres all %s" .type (include "pgvigil.hbaPassword" .root) | prepend $lines | toJson }}
{{- end }}
{{- end }}

{{- define "pgvigil.refuseCredentials" -}}
{{- range $suffix := list "app" "roles" "ca" "server" "client" "pooler" "pooler-tls" }}
{{- if eq (toString $.Values.existingSecret) (printf "%s-%s" (include "pgvigil.fullname" $) $suffix) }}
{{- fail (printf "existingSecret=%s: the controller writes to the Secret of that name; give yours another name" $.Values.existingSecret) }}
{{- end }}
{{- end }}
{{- end }}
