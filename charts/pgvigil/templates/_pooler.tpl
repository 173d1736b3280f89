{{/* The connection pooler (docs/configure/pooler.md). Every value may be absent, as after `helm upgrade --reuse-values`. */}}

{{- define "pgvigil.pooler" -}}
{{ if (.Values.pooler).enabled }}true{{ end }}
{{- end }}

{{/* It has no default, because either value would harm some installation. */}}
{{- define "pgvigil.poolerMode" -}}
{{- if not .Values.pooler.mode }}
{{- fail "pooler.mode is missing. Set it to session, which suits every application but reconnects clients in a switchover. Set it to transaction, as releases before 1.2.0 behaved, only if no client keeps state between transactions, such as SET, temporary tables or LISTEN" }}
{{- end }}
{{- .Values.pooler.mode }}
{{- end }}

{{/* PgBouncer's settings. With tls.mode auto, a cluster may not have TLS yet; the agent then verifies the primary once
     that reports its certificate in use. A certificate of the user's cannot be verified with the release's CA.
     Without client_tls_ca_file, PgBouncer parses the system's CAs at every reload, which lengthens each handover. */}}
{{- define "pgvigil.poolerSettings" -}}
{{- $settings := dict }}
{{- if include "pgvigil.certificates" . }}
{{- $settings = dict "client_tls_sslmode" (ternary "prefer" "require" (empty (include "pgvigil.tls" .)))
    "client_tls_cert_file" "/etc/pgvigil/tls/tls.crt" "client_tls_key_file" "/etc/pgvigil/tls/tls.key"
    "client_tls_ca_file" "/etc/pgvigil/tls/ca.crt" "server_tls_ca_file" "/etc/pgvigil/tls/ca.crt" }}
{{- end }}
{{- if include "pgvigil.tls" . }}{{ $_ := set $settings "server_tls_sslmode" "verify-ca" }}
{{- else if (((include "pgvigil.settings" . | fromYaml).postgresql).parameters).ssl_cert_file }}
{{- $_ := set $settings "server_tls_sslmode" "prefer" }}
{{- end }}
{{- range $name, $value := .Values.pooler.parameters }}
{{- if eq $name "pool_mode" }}
{{- fail "pooler.parameters.pool_mode: remove it, and set pooler.mode" }}
{{- else if regexMatch "^(auth_(dbname|file|hba_file|user)|conffile|listen_(addr|port)|max_sessions|pidfile|unix_socket_(dir|mode)|user)$" $name }}
{{- fail (printf "pooler.parameters.%s: this setting is managed by pgvigil; remove it" $name) }}
{{- end }}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $settings $name $value }}{{ end }}
{{- end }}
{{- toJson $settings }}
{{- end }}

{{- define "pgvigil.poolerStopDelay" -}}
{{ if kindIs "invalid" .Values.pooler.stopDelay }}5{{ else }}{{ int .Values.pooler.stopDelay }}{{ end }}
{{- end }}

{{/* The agent rereads this file, so a change replaces no pod. */}}
{{- define "pgvigil.poolerConfig" -}}
scope: {{ include "pgvigil.fullname" . | quote }}
members:
{{- range $ordinal := until (min 2 (include "pgvigil.dataPods" .) | int) }}
  - {{ if include "pgvigil.certificates" $ }}https{{ else }}http{{ end }}://{{ include "pgvigil.fullname" $ }}-{{ $ordinal }}.{{ include "pgvigil.domain" $ }}:8008
{{- end }}
password_file: /etc/pgvigil/pooler-password/password
hold_timeout: {{ .Values.pooler.holdTimeout | default 30 | int }}
stop_delay: {{ include "pgvigil.poolerStopDelay" . }}
stop_timeout: {{ .Values.pooler.stopTimeout | default 20 | int }}
{{- if include "pgvigil.certificates" . }}
rest: {cacert: /etc/pgvigil/tls/ca.crt}
{{- end }}
pgbouncer:
  settings: {{ include "pgvigil.poolerSettings" . }}
  hba: {{ .Values.pooler.hba | default list | toJson }}
log: {level: {{ .Values.pooler.logLevel | default "info" }}, type: json}
{{- end }}

{{/* Connections for the password look-ups. The setting needs a restart, so it comes with the pods' own file. */}}
{{- define "pgvigil.poolerReserve" -}}
{{- $parameters := ((include "pgvigil.settings" . | fromYaml).postgresql).parameters | default dict }}
{{- if and (include "pgvigil.pooler" .) (kindIs "invalid" $parameters.reserved_connections) }}, reserved_connections: 4{{ end }}
{{- end }}

{{/* No node gets all poolers. Unlike an anti-affinity, the constraint ignores departing pods and those of an earlier
     template, so it does not block their replacement. */}}
{{- define "pgvigil.poolerAffinity" -}}
{{- $data := include "pgvigil.components" (dict "root" . "components" (list "data")) }}
{{- if ne (toString .Values.antiAffinity) "none" }}
topologySpreadConstraints:
  {{- $kind := .Values.antiAffinity | default (ternary "preferred" "required" (eq .Values.topology "laptop")) }}
  {{- range $key := list "kubernetes.io/hostname" .Values.spreadOver | compact | uniq }}
  - topologyKey: {{ $key }}
    {{- /* With more replicas, one full node would keep some of them pending. */}}
    {{- $required := and (eq $kind "required") (eq $key "kubernetes.io/hostname") (le ($.Values.pooler.replicas | default 2 | int) 2) }}
    maxSkew: 1
    whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" $required }}
    nodeTaintsPolicy: Honor
    matchLabelKeys: [pod-template-hash]
    labelSelector: {{ include "pgvigil.components" (dict "root" $ "components" (list "pooler")) | nindent 6 }}
  {{- end }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 30
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector: {{ $data | nindent 12 }}
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector: {{ include "pgvigil.components" (dict "root" . "components" (list "pooler")) | nindent 12 }}
  # At installation, this delays the poolers until the data pods are placed.
  podAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/os
        labelSelector: {{ $data | nindent 10 }}
{{- end }}
{{- end }}

{{/* For the poolers and the data pods' sidecars. */}}
{{- define "pgvigil.poolerPasswordMount" -}}
- {name: pgvigil-pooler-password, mountPath: /etc/pgvigil/pooler-password, readOnly: true}
{{- end }}

{{- define "pgvigil.poolerPasswordVolume" -}}
- name: pgvigil-pooler-password
  secret: {secretName: {{ include "pgvigil.fullname" . }}-pooler, defaultMode: 0444}
{{- end }}
