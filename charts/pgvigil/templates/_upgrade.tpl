{{/* Init containers that put the programs of the image `old` where the sidecar finds them in the image `new`.
     The second reports both major versions to the controller. `data`: the pod has the data volume. */}}
{{- define "pgvigil.upgradeInit" -}}
{{- range $step := list "old" "new" }}
- name: pgvigil-{{ $step }}-version
  image: {{ include "pgvigil.image" (dict "root" $.root "image" (get $ $step)) }}
  imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" $.root "image" (get $ $step)) }}
  command:
    - /bin/sh
    - -ec
    - |
      {{- print (include "pgvigil.findPrograms" $.root) "\n" ($.root.Files.Get "files/upgrade.sh") | replace "$" "$$" | trim | nindent 6 }}
    - upgrade
    - {{ $step }}
  terminationMessagePolicy: FallbackToLogsOnError
  securityContext: {{ include "pgvigil.security" $.root | nindent 4 }}
  resources: {{ toYaml $.root.Values.sidecar.resources | nindent 4 }}
  volumeMounts:
    - {name: tmp, mountPath: /previous, subPath: previous}
    {{- if and $.data (eq $step "new") }}
    - {name: data, mountPath: /data, readOnly: true}
    {{- end }}
{{- end }}
{{- end }}

{{/* The controller's POST /pgvigil/upgrade, without the version and ID. Only a higher attempt follows a failure. */}}
{{- define "pgvigil.upgradeRequest" -}}
{{- $accept := .Values.upgrade.accept | default list }}
{{- $pause := 3600 }}
{{- if and (include "pgvigil.pooler" .) (not (has "pause" $accept)) }}{{ $pause = .Values.pooler.holdTimeout | default 30 | int }}{{ end }}
{{- toJson (dict "attempt" (add .Release.Revision (.Values.upgrade.attempt | default 1) -1) "max_pause" $pause "accept" (without $accept "pause")) }}
{{- end }}

{{/* "check OLD NEW" or "upgrade OLD NEW" with the two images, or "". */}}
{{- define "pgvigil.rehearsedImages" -}}
{{- $next := ((.Values.upgrade).check).image }}
{{- if and $next (ne $next .Values.postgres.image) }}check {{ .Values.postgres.image }} {{ $next }}
{{- else if (.Values.upgrade).from }}upgrade {{ .Values.upgrade.from }} {{ .Values.postgres.image }}
{{- end }}
{{- end }}

{{/* Is there anything to rehearse? Not if the controller has recorded that the data has left upgrade.from, and both
     images are as installed. Without `lookup`, the hook finds that out by itself. */}}
{{- define "pgvigil.rehearses" -}}
{{- $wanted := include "pgvigil.rehearsedImages" . }}
{{- if and $wanted (ne (toString ((.Values.upgrade).check).enabled) "false") }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "pgvigil.fullname" .) }}
{{- $config := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-config" (include "pgvigil.fullname" .)) }}
{{- $old := include "pgvigil.image" (dict "root" . "image" (index (splitList " " $wanted) 1)) | include "pgvigil.shortImage" }}
{{- $superseded := dig "metadata" "annotations" "pgvigil/superseded-image" "" $set | include "pgvigil.shortImage" }}
{{- if or (ne $old $superseded) (ne $wanted (dig "data" "upgrade" "" $config)) }}true{{ end }}
{{- end }}
{{- end }}

{{- define "pgvigil.shortImage" -}}
{{ trimPrefix "docker.io/" . | trimPrefix "library/" }}
{{- end }}

{{/* After a timeout or Ctrl-C, Helm reuses the values from before that command, although it has applied the new ones. */}}
{{- define "pgvigil.refuseOldImage" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "pgvigil.fullname" .) }}
{{- $image := include "pgvigil.image" (dict "root" . "image" .Values.postgres.image) | include "pgvigil.shortImage" }}
{{- $repeat := "After a failed helm upgrade, --reuse-values has the earlier values; set the new postgres.image, upgrade.from and that command's other values again" }}
{{- if eq $image (dig "metadata" "annotations" "pgvigil/superseded-image" "" $set | include "pgvigil.shortImage") }}
{{- fail (printf "postgres.image=%s: the data is upgraded, or being upgraded, to a version that this image cannot read. %s (docs/operate/major-upgrade.md)" .Values.postgres.image $repeat) }}
{{- end }}
{{- $abandons := and (not (.Values.upgrade).from) (eq $image (dig "spec" "template" "metadata" "annotations" "pgvigil/upgrade-from" "" $set | include "pgvigil.shortImage")) }}
{{- if and $abandons (gt (int (.Values.upgrade).attempt) 1) }}
{{- fail (printf "upgrade.attempt: these values would give the upgrade up instead of retrying it. %s. To give up, set upgrade.attempt=1" $repeat) }}
{{- end }}
{{- end }}
