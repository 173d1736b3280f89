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

{{/* Not empty if `image` must already be on the node. Docker Hub's namespace pgvigil is not this project's, so only a
     digest makes a pull from there safe. */}}
{{- define "pgvigil.isLocalImage" -}}
{{- $foreign := regexMatch "^((((index|registry-1)[.])?docker[.]io|registry[.]hub[.]docker[.]com)(:443)?/)?pgvigil/" (include "pgvigil.image" .) }}
{{- if and $foreign (or .root.Values.localImages (not (contains "@" .image))) }}true{{ end }}
{{- end }}

{{- define "pgvigil.pullPolicy" -}}
{{ if include "pgvigil.isLocalImage" . }}Never{{ else }}{{ .root.Values.imagePullPolicy }}{{ end }}
{{- end }}

{{- define "pgvigil.imageNotes" -}}
{{- $found := list }}
{{- $etcd := ternary .Values.etcd.image "" (empty (include "pgvigil.external" .)) }}
{{- $pgbackrest := and (include "pgvigil.usesPgbackrest" .) (include "pgvigil.pgbackrestImage" .) }}
{{- range $image := list .Values.sidecar.image $pgbackrest $etcd .Values.controller.image .Values.postgres.image (.Values.pooler).image | compact | uniq }}
{{- if include "pgvigil.isLocalImage" (dict "root" $ "image" $image) }}{{ $found = append $found $image }}{{ end }}
{{- end }}
{{- with $found }}
ErrImageNeverPull means that a node lacks one of {{ join ", " . }}.
They are never pulled, because on Docker Hub these names are not this project's. Load them on every node, or name your
registry in global.imageRegistry; see docs/getting-started.md#build-and-load-the-images
{{- end }}
{{- end }}

{{/* The user's `containers`, with global.imageRegistry and the pull policy of local images applied. */}}
{{- define "pgvigil.containers" -}}
{{- $containers := deepCopy .containers }}
{{- range $containers }}
{{- if .image }}
{{- $named := dict "root" $.root "image" .image }}
{{- $_ := set . "image" (include "pgvigil.image" $named) }}
{{- if include "pgvigil.isLocalImage" $named }}{{ $_ := set . "imagePullPolicy" "Never" }}{{ end }}
{{- end }}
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

{{/* Programs before 1.2.0 cannot run beside this chart's images. With those of 1.2.0, as after `--reuse-values`, an upgrade
     would succeed and fix nothing. Only the numbers of actual releases count, because other tags can be the user's own. */}}
{{- define "pgvigil.refuseOldRelease" -}}
{{- $old := ":v?(0[.][1-7]|1[.][01])[.]0([-_+][^/]*|@.*)?$" }}
{{- $earlier := ":v?(0[.][1-7]|1[.][0-2])[.]0([-_+][^/]*|@.*)?$" }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "pgvigil.fullname" .) }}
{{- $installed := list (printf ":%s" (dig "metadata" "labels" "app.kubernetes.io/version" "" $set)) }}
{{- range dig "spec" "template" "spec" "initContainers" list $set }}
{{- if eq .name "sidecar" }}{{ $installed = append $installed .image }}{{ end }}
{{- end }}
{{- range $installed }}
{{- with regexFind $old . }}
{{- fail (printf "this cluster runs pgvigil %s, which cannot run beside %s. Upgrade the chart and its images to 1.2.0 first, or uninstall the release and install it again on the kept volumes and Secrets; see docs/upgrading-earlier.md" (trimPrefix ":" .) $.Chart.AppVersion) }}
{{- end }}
{{- end }}
{{- $stale := list }}
{{- range $part := list "sidecar" "controller" (ternary "etcd" "" (empty (include "pgvigil.external" .))) "pooler" | compact }}
{{- $image := get (get $.Values $part | default dict) "image" | default "" }}
{{- if regexMatch $earlier $image }}{{ $stale = append $stale (printf "%s.image=%s" $part $image) }}{{ end }}
{{- end }}
{{- with $stale }}
{{- fail (printf "%s: the values name an earlier release of pgvigil, so the pods would not be upgraded. Set the images of %s, and keep a suffix such as -etcd3.6; --reset-then-reuse-values does so for those that you never set. To stay on the earlier release, use its chart. If such a tag is your own, choose another; see docs/upgrading.md" (join ", " .) $.Chart.AppVersion) }}
{{- end }}
{{- end }}
