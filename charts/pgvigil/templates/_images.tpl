{{/* `image` with global.imageRegistry in place of its registry. As in Docker, the first path component is a registry if
     it has a dot or a port, or is localhost. */}}
{{- define "pgvigil.image" -}}
{{- $registry := (.root.Values.global).imageRegistry | default "" | trimSuffix "/" }}
{{- if or (not $registry) (hasPrefix (print $registry "/") .image) }}{{ .image }}
{{- else }}{{ $registry }}/{{ regexReplaceAll "^([^/]*[.:][^/]*|localhost)/" .image "" }}
{{- end }}
{{- end }}

{{/* The user's `containers`, with global.imageRegistry applied. */}}
{{- define "pgvigil.containers" -}}
{{- $containers := deepCopy .containers }}
{{- range $containers }}
{{- if .image }}{{ $_ := set . "image" (include "pgvigil.image" (dict "root" $.root "image" .image)) }}{{ end }}
{{- end }}
{{- toYaml $containers }}
{{- end }}

{{/* A parent chart may use global.imagePullSecrets for something other than a list, which must not block an upgrade. */}}
{{- define "pgvigil.pullSecrets" -}}
{{- $secrets := .Values.imagePullSecrets | default list }}
{{- if kindIs "slice" (.Values.global).imagePullSecrets }}
{{- range .Values.global.imagePullSecrets }}
{{- $secrets = append $secrets (ternary (dict "name" .) . (kindIs "string" .)) | uniq }}
{{- end }}
{{- end }}
{{- with $secrets }}
imagePullSecrets: {{ toYaml . | nindent 2 }}
{{- end }}
{{- end }}
