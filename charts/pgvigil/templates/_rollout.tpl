{{/* Parts of the pods that wait for a rollout. */}}

{{/* settings.standby_warm_size as text, or nothing if it is off. A value that cannot work fails. */}}
{{- define "pgvigil.warmSize" -}}
{{- $value := (.Values.settings).standby_warm_size | default 0 -}}
{{- $text := kindIs "float64" $value | ternary (toJson $value) (toString $value) -}}
{{- $units := dict "" 1 "B" 1 "kB" 1024 "MB" 1048576 "GB" 1073741824 "TB" 1099511627776 -}}
{{- $bytes := -1.0 -}}
{{- if regexMatch "^[0-9]+([.][0-9]+)? *(B|kB|MB|GB|TB)?$" $text -}}
{{- $bytes = mulf (regexFind "^[0-9.]+" $text) (get $units (regexFind "[A-Za-z]*$" $text)) -}}
{{- end -}}
{{- $limit := ((.Values.postgres.resources).limits).memory -}}
{{- if and $limit (ge $bytes (include "pgvigil.bytes" (toString ($limit | default 0)) | float64)) (gt $bytes 0.0) }}
{{- fail (printf "settings.standby_warm_size=%s does not fit into postgres.resources.limits.memory=%v, so every round would read it from the disk; use half of the memory" $text $limit) }}
{{- else if and (ge $bytes 1048576.0) (lt $bytes 9e15) }}{{ $text }}
{{- else if ne $bytes 0.0 }}
{{- fail (printf "settings.standby_warm_size=%s: expected 0, or at least 1MB in PostgreSQL's units, such as 512MB or 2GB" $text) }}
{{- end -}}
{{- end }}

{{/* The longest time for which a rollout's switchover waits for the standby's cache. */}}
{{- define "pgvigil.warmingSeconds" -}}
{{ empty (include "pgvigil.warmSize" .) | ternary 0 120 }}
{{- end }}

{{- define "pgvigil.waiterPod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ include "pgvigil.podSecurity" . | nindent 2 }}
{{- include "pgvigil.placement" (dict "root" . "part" "job") | nindent 0 }}
{{- with .Values.tolerations }}
tolerations: {{ toYaml . | nindent 2 }}
{{- end }}
volumes:
  - name: config
    configMap: {name: {{ include "pgvigil.fullname" . }}-config}
  {{- include "pgvigil.certificateVolume" (dict "root" . "secret" "client") | nindent 2 }}
  {{- include "pgvigil.externalVolume" . | nindent 2 }}
{{- end }}

{{- define "pgvigil.waiterContainer" -}}
image: {{ include "pgvigil.image" (dict "root" . "image" .Values.sidecar.image) }}
imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.sidecar.image) }}
securityContext: {{ include "pgvigil.security" . | nindent 2 }}
resources: {{ toYaml .Values.rolloutHook.resources | nindent 2 }}
{{- end }}

{{- define "pgvigil.waiterEnv" -}}
- {name: PGVIGIL_NAME, value: {{ include "pgvigil.fullname" . }}-0}
- {name: PGVIGIL_RESTAPI_CONNECT_ADDRESS, value: "{{ include "pgvigil.fullname" . }}-0.{{ include "pgvigil.domain" . }}:8008"}
- {name: PGVIGIL_POSTGRESQL_CONNECT_ADDRESS, value: "{{ include "pgvigil.fullname" . }}-0.{{ include "pgvigil.domain" . }}:5432"}
{{- range $name := list "SUPERUSER" "REPLICATION" "REWIND" }}
- {name: PGVIGIL_{{ $name }}_PASSWORD, value: unused}
{{- end }}
{{- end }}

{{- define "pgvigil.waiterAccess" -}}
# It reads etcd, by the file of a data pod, and needs none of the passwords that such a pod has.
env:
  {{- include "pgvigil.waiterEnv" . | nindent 2 }}
  - {name: PGVIGIL_RESTAPI_PASSWORD, value: unused}
  {{- include "pgvigil.externalEnv" . | nindent 2 }}
volumeMounts:
  - {name: config, mountPath: /etc/pgvigil/pgvigil.yml, subPath: data.yml, readOnly: true}
  {{- include "pgvigil.tlsMount" . | nindent 2 }}
  {{- include "pgvigil.externalMount" . | nindent 2 }}
{{- end }}
