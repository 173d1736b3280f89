{{/* An "off" without quotes is a false in YAML. */}}
{{- define "pgvigil.tlsMode" -}}
{{ toString .Values.tls.mode | replace "false" "off" }}
{{- end }}

{{/* The pods have certificates. Whether they use them is decided at run time (docs/configure/tls.md), so the manifests are the same
     for a new cluster and for one that began in plaintext. */}}
{{- define "pgvigil.certificates" -}}
{{ if ne (include "pgvigil.tlsMode" .) "off" }}true{{ end }}
{{- end }}

{{/* Port 8008 uses HTTPS, and clients must use TLS. */}}
{{- define "pgvigil.tls" -}}
{{ if has (include "pgvigil.tlsMode" .) (list "make" "given") }}true{{ end }}
{{- end }}

{{/* The end of the chart's own lines of pg_hba.conf. The members render a line with this comment as hostssl while the
     cluster has require_client_tls, which a new one gets at its bootstrap (sidecar/postgres/conf/client_tls.h). */}}
{{- define "pgvigil.hbaPassword" -}}
scram-sha-256{{ if and (include "pgvigil.certificates" .) (not (include "pgvigil.tls" .)) }} # hostssl with require_client_tls{{ end }}
{{- end }}

{{- define "pgvigil.scheme" -}}
{{ if include "pgvigil.tls" . }}https{{ else }}http{{ end }}
{{- end }}

{{/* For the controller. The value `enabled` is absent only when an upgrade reuses the values of an older release, whose
     default was off. */}}
{{- define "pgvigil.tlsAnnotation" -}}
{{ if or (include "pgvigil.certificates" .) (hasKey .Values "enabled") }}{{ include "pgvigil.tlsMode" . }}{{ else }}inherited{{ end }}
{{- end }}

{{/* An inherited off is nobody's choice, so the members' files state no mode, and the members raise their alarm. */}}
{{- define "pgvigil.chosePlaintext" -}}
{{ if eq (include "pgvigil.tlsAnnotation" .) "off" }}true{{ end }}
{{- end }}

{{/* Not empty if the installed revision has no certificates. */}}
{{- define "pgvigil.hadTlsOff" -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-settings" (include "pgvigil.fullname" .)) }}
{{- if has (dig "metadata" "annotations" "pgvigil/tls" "" $installed) (list "off" "inherited") }}true{{ end }}
{{- end }}

{{/* A release that had no certificates may use the usual path or volume name for its own. */}}
{{- define "pgvigil.tlsDir" -}}
{{- $dir := "/etc/pgvigil/tls" }}
{{- range .Values.postgres.extraVolumeMounts }}
{{- if hasPrefix "/etc/pgvigil/tls/" (printf "%s/" .mountPath) }}{{ $dir = "/etc/pgvigil/member-tls" }}{{ end }}
{{- end }}
{{- $dir }}
{{- end }}

{{- define "pgvigil.tlsVolumeName" -}}
{{- $name := "tls" }}
{{- range .Values.extraVolumes }}{{ if eq .name "tls" }}{{ $name = "pgvigil-tls" }}{{ end }}{{ end }}
{{- $name }}
{{- end }}

{{- define "pgvigil.tlsMount" -}}
{{- if include "pgvigil.certificates" . }}
- {name: {{ include "pgvigil.tlsVolumeName" . }}, mountPath: {{ include "pgvigil.tlsDir" . }}, readOnly: true}
{{- end }}
{{- end }}

{{/* `secret`: server or client. */}}
{{- define "pgvigil.certificateVolume" -}}
{{- if include "pgvigil.certificates" .root }}
- name: {{ include "pgvigil.tlsVolumeName" .root }}
  secret: {secretName: {{ include "pgvigil.fullname" .root }}-{{ .secret }}, defaultMode: 0440}
{{- end }}
{{- end }}

{{/* The section pgvigil.tls of a sidecar's file. */}}
{{- define "pgvigil.tlsConfig" -}}
{{- $dir := include "pgvigil.tlsDir" . -}}
mode: {{ ternary "auto" "require" (eq (include "pgvigil.tlsMode" .) "auto") }}
cert: {{ $dir }}/tls.crt
key: {{ $dir }}/tls.key
ca: {{ $dir }}/ca.crt
restapi: true
{{- end }}

{{/* The sidecar verifies only the chart's own server certificate by itself. make and given verify any. */}}
{{- define "pgvigil.tlsLogin" -}}
{{- $file := (((include "pgvigil.settings" . | fromYaml).postgresql).parameters).ssl_cert_file }}
{{- if and (include "pgvigil.tls" .) (ne (toString $file) (printf "%s/tls.crt" (include "pgvigil.tlsDir" .))) -}}
, sslmode: verify-full, sslrootcert: {{ include "pgvigil.tlsDir" . }}/ca.crt
{{- end }}
{{- end }}

{{/* libpq's variables for a pod that logs in through a Service, with caVolume at /etc/pgvigil-ca. A server that cannot be
     verified does not get the password in clear text. With auto, only the members know whether they use TLS. */}}
{{- define "pgvigil.clientEnv" -}}
{{- $parameters := ((include "pgvigil.settings" . | fromYaml).postgresql).parameters | default dict }}
{{- $file := printf "%s/tls.crt" (include "pgvigil.tlsDir" .) }}
{{- $ours := and (eq (toString (dig "ssl_cert_file" $file $parameters)) $file) (has (dig "ssl" "on" $parameters | toString | lower) (list "on" "true" "yes" "1")) }}
{{- if and $ours (not (has (include "pgvigil.tlsMode" .) (list "off" "auto"))) -}}
- {name: PGSSLMODE, value: verify-full}
- {name: PGSSLROOTCERT, value: /etc/pgvigil-ca/ca.crt}
{{- else -}}
- {name: PGREQUIREAUTH, value: "!password"}
{{- end }}
{{- end }}

{{- define "pgvigil.caVolume" -}}
- name: ca
  secret: {secretName: {{ include "pgvigil.fullname" . }}-client, items: [{key: ca.crt, path: ca.crt}], optional: true}
{{- end }}

{{/* The controller refuses this and more at run time. Pods, not the StatefulSet: a refused change has reached only that. */}}
{{- define "pgvigil.refuseTls" -}}
{{- $https := 0 }}
{{- range $ordinal := list 0 1 }}
{{- range dig "spec" "initContainers" list (lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" (include "pgvigil.fullname" $) $ordinal)) }}
{{- if and (eq .name "sidecar") (eq (dig "readinessProbe" "httpGet" "scheme" "" .) "HTTPS") }}{{ $https = add1 $https }}{{ end }}
{{- end }}
{{- end }}
{{- if and (eq (int $https) 2) (not (include "pgvigil.tls" .)) }}
{{- fail (printf "tls.mode=%s: this cluster serves HTTPS on port 8008, which cannot be turned off; set tls.mode to make or given" (include "pgvigil.tlsMode" .)) }}
{{- end }}
{{- end }}

{{/* A new cluster decides at its bootstrap, so the values cannot tell whether an existing one requires TLS. */}}
{{- define "pgvigil.clientTlsNotes" -}}
{{- if include "pgvigil.certificates" . }}
{{- $name := include "pgvigil.fullname" . }}

{{ if include "pgvigil.tls" . }}Clients must use TLS.
{{- else }}A cluster that starts empty requires TLS from clients; `pgvigilctl doctor` tells if this one does not.
{{- end }}
The URI alone does not verify the server. This does, from a pod that has ca.crt:

  kubectl -n {{ .Release.Namespace }} get secret {{ $name }}-app -o jsonpath='{.data.ca\.crt}' | base64 -d >ca.crt
  psql "host={{ $name }}-primary.{{ .Release.Namespace }}.svc port={{ .Values.service.port }} dbname={{ .Values.postgresql.database }} user={{ include "pgvigil.appRole" . }} sslmode=verify-full sslrootcert=ca.crt"

node-postgres uses no TLS unless it is told to; see docs/configure/applications.md#tls
{{- end }}
{{- end }}
