{{/* `image` with global.imageRegistry in place of its registry. As in Docker, the first path component is a registry if
     it has a dot or a port, or is localhost. */}}
{{- define "pgvigil.image" -}}
{{- $registry := (.root.Values.global).imageRegistry | default "" | trimSuffix "/" }}
{{- if or (not $registry) (hasPrefix (print $registry "/") .image) }}{{ .image }}
{{- else }}{{ $registry }}/{{ regexReplaceAll "^([^/]*[.:][^/]*|localhost)/" .image "" }}
{{- end }}
{{- end }}

{{/* The sidecar image that supplies pgBackRest. A published chart has an annotation with the digests of both tags. It is
     no value, because `--reuse-values` would keep that beside a new sidecar.image. */}}
{{- define "pgvigil.pgbackrestImage" -}}
{{- $suffix := "-newer-pgbackrest" }}
{{- $parts := splitList "@" .Values.sidecar.image }}
{{- $digests := index .Chart.Annotations "pgvigil/sidecar-digests" | splitList " " }}
{{- if or (not .Values.sidecar.newerPgbackrest) (hasSuffix $suffix (first $parts)) }}{{ .Values.sidecar.image }}
{{- else if eq (len $parts) 1 }}{{ .Values.sidecar.image }}{{ $suffix }}
{{- else if eq (last $parts) (first $digests) }}{{ regexReplaceAll ":[^:/]+$" (first $parts) "" }}:{{ .Chart.AppVersion }}{{ $suffix }}@{{ last $digests }}
{{- else }}
{{- $remedy := ternary "Use this chart's default for sidecar.image, or set" "It was published without that tag; if you have one, set" (eq (len $digests) 2) }}
{{- fail (printf "sidecar.newerPgbackrest: this chart knows no %s tag for the digest in sidecar.image. %s sidecar.image to that tag with its own digest" $suffix $remedy) }}
{{- end }}
{{- end }}

{{/* Not empty if `image` is in Docker Hub's namespace pgvigil, which is not this project's. */}}
{{- define "pgvigil.isLocalImage" -}}
{{ if regexMatch "^((index[.])?docker[.]io/)?pgvigil/" (include "pgvigil.image" .) }}true{{ end }}
{{- end }}

{{- define "pgvigil.pullPolicy" -}}
{{ if and .root.Values.localImages (include "pgvigil.isLocalImage" .) }}Never{{ else }}{{ .root.Values.imagePullPolicy }}{{ end }}
{{- end }}

{{/* The images that a node could pull from there. A digest fixes the content. */}}
{{- define "pgvigil.foreignImages" -}}
{{- $found := list }}
{{- $etcd := ternary .Values.etcd.image "" (empty (include "pgvigil.external" .)) }}
{{- range $image := list .Values.sidecar.image $etcd .Values.controller.image .Values.postgres.image (.Values.pooler).image | compact | uniq }}
{{- $named := dict "root" $ "image" $image }}
{{- if and (include "pgvigil.isLocalImage" $named) (not (contains "@" $image)) (ne (include "pgvigil.pullPolicy" $named) "Never") }}
{{- $found = append $found $image }}
{{- end }}
{{- end }}
{{- join ", " $found }}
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

{{/* Non-empty for the image of a release before 0.6.0, which `--reuse-values` keeps. */}}
{{- define "pgvigil.isEarlierImage" -}}
{{- regexFind `:v?0\.[1-5]\.[0-9]+` . }}
{{- end }}
