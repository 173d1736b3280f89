{{/* Which members a release has, and whether they run: the values singleInstance and hibernate. */}}

{{- define "pgvigil.dataPods" -}}
{{ if .Values.singleInstance }}1{{ else }}{{ int .Values.replicas }}{{ end }}
{{- end }}

{{- define "pgvigil.hasWitness" -}}
{{ if not (or .Values.singleInstance (include "pgvigil.external" .)) }}true{{ end }}
{{- end }}

{{/* The names of the built-in etcd's members, separated by spaces. */}}
{{- define "pgvigil.voters" -}}
{{- $name := include "pgvigil.fullname" . -}}
{{ $name }}-0{{ if not .Values.singleInstance }} {{ $name }}-1 {{ $name }}-witness{{ end }}
{{- end }}

{{- define "pgvigil.refuseSingleInstance" -}}
{{- if .Values.singleInstance }}
{{- if has (lower (toString (include "pgvigil.settings" . | fromYaml).synchronous_mode_strict)) (list "true" "on" "yes" "1") }}
{{- fail "singleInstance: in strict synchronous mode every commit would wait for a standby; remove synchronousMode=strict and settings.synchronous_mode_strict" }}
{{- end }}
{{- if include "pgvigil.external" . }}
{{- fail "singleInstance: it runs its own etcd; remove etcd.external" }}
{{- end }}
{{- if gt (int .Values.replicas) 2 }}
{{- fail (printf "singleInstance: replicas=%d contradicts it; remove one of the two. To grow an installed instance, see docs/install/kubernetes-options.md#a-single-instance" (int .Values.replicas)) }}
{{- end }}
{{- if (.Values.upgrade).from }}
{{- fail "singleInstance: a major upgrade in place needs a standby, so remove upgrade.from. Import the data into a new release, or grow to a cluster first; see docs/install/kubernetes-options.md#a-single-instance" }}
{{- end }}
{{- end }}
{{- end }}

{{/* A cluster of an earlier release has no layout, and an uninstalled one has only claims. */}}
{{- define "pgvigil.refuseLayoutChange" -}}
{{- $name := include "pgvigil.fullname" . }}
{{- $installed := dig "data" "singleInstance" "" (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-layout" $name)) }}
{{- if and .Values.singleInstance (ne $installed "true") }}
{{- $second := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-1" $name) }}
{{- if or $installed (dig "spec" "volumeName" "" $second) }}
{{- fail (printf "singleInstance=true: %s is a cluster, or has the claims of one, and would lose its quorum. Set singleInstance=false. To shrink it, restore a backup into a release of another name. If %s-1 has never run, see docs/install/kubernetes-options.md#a-single-instance" $name $name) }}
{{- end }}
{{- else if and (not .Values.singleInstance) (eq $installed "true") }}
{{- fail (printf "singleInstance: %s is a single instance; pass your values file or --reuse-values to keep it. To grow it permanently, run \"kubectl -n %s delete configmap %s-layout\", repeat this command without --wait, and delete the pod %s-0 once the others run; see docs/install/kubernetes-options.md#a-single-instance" $name .Release.Namespace $name $name) }}
{{- end }}
{{- end }}

{{- define "pgvigil.refuseHibernation" -}}
{{- if .Values.hibernate }}
{{- if (.Values.upgrade).from }}
{{- fail "hibernate: it would interrupt a major upgrade; complete that and remove upgrade.from first" }}
{{- end }}
{{- $claims := include "pgvigil.possibleClaims" . | fromJsonArray }}
{{- range (include "pgvigil.dataTemplate" . | fromYaml).spec.volumes }}
{{- with .persistentVolumeClaim }}{{ $claims = append $claims .claimName }}{{ end }}
{{- end }}
{{- range dig "items" list (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "") }}
{{- if and .metadata.deletionTimestamp (has .metadata.name $claims) }}
{{- fail (printf "hibernate: the claim %s has been deleted, and its data would be lost when the pods stop; first follow \"Deleted claims\" in docs/operate/volumes.md" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
