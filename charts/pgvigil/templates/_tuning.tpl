{{/* postgresql.parameters on top of the chart's defaults, as JSON. A null leaves such a parameter unset. */}}
{{- define "pgvigil.parameters" -}}
{{- $defaults := dict "shared_buffers" "128MB" }}
{{- if eq (toString .Values.postgresql.tuning) "auto" }}{{ $defaults = include "pgvigil.tuned" . | fromYaml }}{{ end }}
{{- $parameters := dict }}
{{- range $name, $value := .Values.postgresql.parameters }}
{{- if not (and (kindIs "invalid" $value) (hasKey $defaults (lower $name))) }}{{ $_ := set $parameters $name $value }}{{ end }}
{{- $_ := unset $defaults (lower $name) }}
{{- end }}
{{- range $name, $_ := include "pgvigil.podParameters" . | fromJson }}{{ $_ := unset $defaults $name }}{{ end }}
{{- range $name, $value := $defaults }}{{ $_ := set $parameters $name $value }}{{ end }}
{{- toJson $parameters }}
{{- end }}

{{/* The tuned parameters that depend on the pod's memory, and so belong to the pod and not to the cluster. As JSON. */}}
{{- define "pgvigil.podParameters" -}}
{{- $own := dict }}
{{- if eq (toString .Values.postgresql.tuning) "auto" }}{{ $own = omit (include "pgvigil.tuned" . | fromYaml) "max_wal_size" "min_wal_size" }}{{ end }}
{{- range keys (default dict .Values.postgresql.parameters) (default dict ((.Values.settings).postgresql).parameters) }}{{ $_ := unset $own (lower .) }}{{ end }}
{{- toJson $own }}
{{- end }}

{{/* Volumes grow without a restart, so only parameters that a reload applies depend on them. */}}
{{- define "pgvigil.tuned" -}}
{{- $quantity := ((.Values.postgres.resources).limits).memory | default ((.Values.postgres.resources).requests).memory | default 0 }}
{{- $memory := div (include "pgvigil.bytes" (toString $quantity)) 1048576 }}
{{- if lt $memory 128 }}
{{- fail "postgresql.tuning=auto needs the container's memory; set postgres.resources.limits.memory to 128Mi or more" }}
{{- end }}
{{- $connections := (((.Values.settings).postgresql).parameters).max_connections | default (.Values.postgresql.parameters).max_connections | default 100 }}
{{- $volume := ternary "data" "wal" (empty .Values.storage.wal.size) }}
{{- $size := div (include "pgvigil.claimSize" (dict "root" . "name" $volume) | include "pgvigil.bytes") 1048576 }}
{{- $wal := div $size (ternary 10 4 (eq $volume "data")) | max 128 | min 16384 -}}
shared_buffers: {{ div $memory 4 }}MB
effective_cache_size: {{ div (mul $memory 3) 4 }}MB
maintenance_work_mem: {{ div $memory 16 | min 2048 }}MB
work_mem: {{ div $memory (mul 4 (max 1 $connections)) | max 1 | min 256 }}MB
max_wal_size: {{ $wal }}MB
min_wal_size: {{ div $wal 4 }}MB
{{- end }}
