{{/* `helm upgrade --set` resets all other values. Those below have no default in values.yaml, so that an omission shows.
     It is refused if it would change what is installed. Flux always passes all values, and a reverted commit must work. */}}
{{- define "pgvigil.refuseOmitted" -}}
{{- $name := include "pgvigil.fullname" . }}
{{- $installed := dict }}
{{- if .Release.IsUpgrade }}{{ $installed = lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-settings" $name) }}{{ end }}
{{- if and $installed.data (not (dig "metadata" "labels" "helm.toolkit.fluxcd.io/name" "" $installed)) }}
{{- $file := keys $installed.data | first }}
{{- $old := get $installed.data $file | fromYaml }}
{{- $new := include "pgvigil.settings" . | fromYaml }}
{{- $settings := .Values.settings | default dict }}
{{- $changes := list }}
{{- $confirm := list }}
{{- $note := "" }}

{{- if and (kindIs "invalid" (.Values.backup).enabled) (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-backup" $name)) }}
{{- $changes = append $changes "backup.enabled, which would end the backups" }}
{{- $confirm = append $confirm "--set backup.enabled=false" }}
{{- end }}

{{- $changesMode := false }}
{{- range $key := list "synchronous_mode" "synchronous_mode_strict" }}
{{- if and (not (hasKey $settings $key)) (ne (get $old $key | default false | toString | replace "on" "true") (get $new $key | default false | toString)) }}
{{- $changesMode = true }}
{{- end }}
{{- end }}
{{- if and (kindIs "invalid" .Values.synchronousMode) $changesMode }}
{{- $changes = append $changes "synchronousMode, which would change what a commit waits for" }}
{{- $confirm = append $confirm "--set synchronousMode=on" }}
{{- end }}

{{- if and (kindIs "invalid" $settings.slots) (values ($old.slots | default dict) | toJson | regexMatch "[{]|true") }}
{{- $changes = append $changes (printf "settings.slots, which would drop the slots %s" (keys $old.slots | sortAlpha | join ", ")) }}
{{- $confirm = append $confirm "--set-json 'settings.slots={}'" }}
{{- $note = printf "With --reuse-values, only --set settings.slots.%s=null drops the slots. " (keys $old.slots | sortAlpha | join "=null,settings.slots.") }}
{{- else if and (kindIs "map" $settings.slots) (kindIs "map" $old.slots) }}
{{- $adds := false }}
{{- range $slot, $_ := $settings.slots }}{{ if not (hasKey $old.slots $slot) }}{{ $adds = true }}{{ end }}{{ end }}
{{- range $slot, $value := $old.slots }}
{{- if and $adds (toJson $value | regexMatch "[{]|true") (not (hasKey $settings.slots $slot)) }}
{{- $changes = append $changes (printf "settings.slots.%s, which would drop that slot" $slot) }}
{{- $confirm = append $confirm (printf "--set settings.slots.%s=null" $slot) }}
{{- $note = "If Helm discards the null, as with --reuse-values, remove and add slots in separate upgrades. " }}
{{- end }}
{{- end }}
{{- end }}

{{- if and (kindIs "invalid" .Values.postgresql.hba) (not ($settings.postgresql).pg_hba) }}
{{- /* A change of tls.mode changes the type of the chart's lines. */}}
{{- $anyType := ne (hasSuffix "-tls.yml" $file) (ne (include "pgvigil.tls" .) "") }}
{{- if ne (include "pgvigil.clientRules" (dict "settings" $old "anyType" $anyType)) (include "pgvigil.clientRules" (dict "settings" $new "anyType" $anyType)) }}
{{- $changes = append $changes "postgresql.hba, which would admit any user from any address" }}
{{- $confirm = append $confirm "--set-json 'postgresql.hba=[]'" }}
{{- end }}
{{- end }}

{{- if and .Values.networkPolicy.enabled (kindIs "invalid" .Values.networkPolicy.clients) }}
{{- $rules := list }}
{{- range dig "spec" "ingress" list (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace $name) }}
{{- if and (eq (len (.ports | default list)) 1) (eq (toString (first (.ports | default list)).port) "5432") }}{{ $rules = append $rules . }}{{ end }}
{{- end }}
{{- if (first $rules).from }}
{{- $changes = append $changes "networkPolicy.clients, which would open PostgreSQL to every pod" }}
{{- $confirm = append $confirm "--set-json 'networkPolicy.clients=[]'" }}
{{- end }}
{{- end }}

{{- if $changes }}
{{- fail (printf "these values leave out %s. Add --reuse-values or your values file to keep what is installed. %sTo make the change, add %s" (join "; and " $changes) $note (join " " $confirm)) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The lines of pg_hba.conf without comments, and without those that the chart adds for its optional features. */}}
{{- define "pgvigil.clientRules" -}}
{{- $optional := `^host(ssl)? (postgres (replicator|pgvigil_pooler) all scram-sha-256|postgres postgres_exporter 127.0.0.1/32 scram-sha-256|all (pgvigil_pooler|postgres_exporter) all reject|(replication|postgres) "[^"]+" all md5)$` }}
{{- range (.settings.postgresql).pg_hba }}
{{- $line := regexReplaceAll " *#.*" (toString .) "" }}
{{- if not (regexMatch $optional $line) }}
{{ if $.anyType }}{{ regexReplaceAll "^hostssl " $line "host " }}{{ else }}{{ $line }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
