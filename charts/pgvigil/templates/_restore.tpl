{{/* A new release from a pgBackRest repository. Every value may be absent, as after `helm upgrade --reuse-values`. */}}

{{- define "pgvigil.restore" -}}
{{ if (.Values.restore).enabled }}true{{ end }}
{{- end }}

{{- define "pgvigil.namesSource" -}}
{{ if or (include "pgvigil.restore" .) (include "pgvigil.import" .) (include "pgvigil.standby" .) .Values.settings.standby_cluster }}true{{ end }}
{{- end }}

{{/* Whether the cluster is known to have no data yet. For `helm template` and Argo CD every rendering is an installation,
     and `lookup` returns not even an empty list. */}}
{{- define "pgvigil.isNew" -}}
{{- if and .Release.IsInstall (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" (include "pgvigil.fullname" .))) }}true{{ end }}
{{- end }}
{{- end }}

{{- define "pgvigil.sourceNotes" -}}
{{- $name := include "pgvigil.fullname" . }}
{{- $mark := dig "data" "source-named" "" (lookup "v1" "Secret" .Release.Namespace (print $name "-source-named")) }}
{{- $hadData := dig "data" "had-data" "" (lookup "v1" "Secret" .Release.Namespace (print $name "-roles")) }}
{{- if and $mark (or .Release.IsInstall (not $hadData)) (not (include "pgvigil.namesSource" .)) }}

WARNING: the Secret {{ $name }}-source-named records that {{ $name }} was to get its data from a restore, an import or a
remote primary, and these values name none. Unless the volumes have data, no database starts. Add those values again or,
for an EMPTY database now and in later installations, run this once the pods are running:

  kubectl -n {{ .Release.Namespace }} exec {{ $name }}-0 -c sidecar -- pgvigilctl accept {{ $name }}-0 --force
{{- end }}
{{- end }}

{{/* The keys of restore.target that are set, as YAML. */}}
{{- define "pgvigil.restoreTarget" -}}
{{- $target := dict }}
{{- range $key, $value := (.Values.restore).target }}
{{- if $value }}{{ $_ := set $target $key $value }}{{ end }}
{{- end }}
{{- toYaml $target }}
{{- end }}

{{/* Keys of the section `bootstrap`, which a member reads only while the cluster has no data. */}}
{{- define "pgvigil.restoreBootstrap" -}}
{{- $section := include "pgvigil.restoreTarget" . | fromYaml }}
{{- if not (pick $section "time" "lsn" "name") }}{{ $_ := set $section "latest" true }}{{ end }}
{{- if .Values.storage.wal.size }}{{ $_ := set $section "waldir" "/var/lib/postgresql/wal/pg_wal" }}{{ end -}}
method: restore
restore:
  program: /opt/pgbackrest/bin/pgvigil-restore
  bin: /opt/pgbackrest/bin/pgbackrest
  config_path: {{ include "pgvigil.repositoryDir" (dict "name" "restore") }}
  stanza: {{ (.Values.restore.source).stanza | default "db" | quote }}
  {{- range $key, $value := $section }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
{{- end }}

{{/* A pod cannot name one claim in two volumes. */}}
{{- define "pgvigil.restoreSharesClaim" -}}
{{- $claim := ((.Values.restore.source).volume).existingClaim }}
{{- if and $claim (include "pgvigil.backup" .) }}
{{- if eq $claim (include "pgvigil.repositoryClaim" (dict "root" . "repo" .Values.backup)) }}true{{ end }}
{{- end }}
{{- end }}

{{- define "pgvigil.restoreMounts" -}}
{{- $mounts := include "pgvigil.repositoryMounts" (dict "root" . "repo" (.Values.restore.source | default dict) "name" "restore" "readOnly" true) }}
{{- if include "pgvigil.restoreSharesClaim" . }}{{ $mounts = replace "repository-restore" "repository-backup" $mounts }}{{ end }}
{{- $mounts }}
{{- end }}

{{- define "pgvigil.restoreVolumes" -}}
{{- $source := .Values.restore.source | default dict }}
{{- if include "pgvigil.restoreSharesClaim" . }}{{ $source = omit $source "volume" }}{{ end }}
{{- include "pgvigil.repositoryVolumes" (dict "root" . "repo" $source "name" "restore") }}
{{- end }}

{{- define "pgvigil.refuseRestoreTarget" -}}
{{- $target := include "pgvigil.restoreTarget" . | fromYaml }}
{{- $points := pick $target "latest" "time" "lsn" "name" | keys | sortAlpha }}
{{- if gt (len $points) 1 }}
{{- fail (printf "restore.target: %s are set; keep one and set the others to null" (join " and " $points)) }}
{{- end }}
{{- range $key := list "time" "lsn" "name" }}
{{- if and (not $points) (hasKey ($.Values.restore.target | default dict) $key) (kindIs "string" (get $.Values.restore.target $key)) }}
{{- fail (printf "restore.target.%s is empty; give it a value, or set restore.target.latest=true to restore all archived WAL" $key) }}
{{- end }}
{{- end }}
{{- with $target.time }}
{{- $clock := "^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])[Tt ]([01][0-9]|2[0-3]):[0-5][0-9](:[0-5][0-9]([.][0-9]+)?)?" }}
{{- if regexMatch (print $clock "$") . }}
{{- fail (printf "restore.target.time: %q has no time zone; add one, as in \"%sZ\" for UTC or \"%s+02:00\"" . . .) }}
{{- else if not (regexMatch (print $clock " ?([Zz]|UTC|GMT|[-+][0-9]{2}(:?[0-9]{2})?)$") .) }}
{{- fail (printf "restore.target.time: %q is not a time with a UTC offset; write it as \"2026-01-31 14:30:00+00\"" .) }}
{{- end }}
{{- end }}
{{- if and $target.exclusive (not (pick $target "time" "lsn")) }}
{{- fail "restore.target.exclusive applies only to a time or an LSN; remove it" }}
{{- end }}
{{- end }}

{{- define "pgvigil.refuseRestore" -}}
{{- $source := dict "root" . "repo" (.Values.restore.source | default dict) "name" "restore" "key" "restore.source" }}
{{- include "pgvigil.refuseRepository" $source }}
{{- include "pgvigil.refuseRestoreTarget" . }}
{{- if and (include "pgvigil.backup" .) (eq ($source.repo.stanza | default "db") "db") }}
{{- if eq (include "pgvigil.repositoryId" $source) (include "pgvigil.repositoryId" (dict "root" . "repo" .Values.backup "name" "backup")) }}
{{- $path := include "pgvigil.repositoryPath" $source }}
{{- fail (printf "restore.source and backup are the same repository (path %[1]s), so the restored cluster would write into its source's archive. For a new release, set backup.path to an unused path such as %[1]s-2, and restore.source.path to the source's. An existing release is never restored in place; install a new one" $path) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Without this, a forgotten switch would give an empty database. */}}
{{- define "pgvigil.refuseUnswitchedRestore" -}}
{{- with .Values.restore }}
{{- if and (kindIs "invalid" .enabled) (or .source .target) }}
{{- fail "restore has a source or target but restore.enabled is not set; set it to true to restore, or to false to start with an empty database" }}
{{- end }}
{{- end }}
{{- end }}

{{/* Which data the values ask for. Clusters store this, so equal values must give it in every later release. */}}
{{- define "pgvigil.restoreDigest" -}}
{{- if include "pgvigil.restore" . }}
{{- $source := .Values.restore.source | default dict }}
{{- list (include "pgvigil.repositoryId" (dict "root" . "repo" $source "name" "restore")) ($source.stanza | default "db")
    (omit (include "pgvigil.restoreTarget" . | fromYaml) "latest") | toJson | sha256sum | trunc 16 }}
{{- else }}none{{ end }}
{{- end }}

{{/* Remaining claims still record the earlier installation's revision as complete, so this one needs another. */}}
{{- define "pgvigil.restoreRevision" -}}
{{- include "pgvigil.restoreDigest" . }}
{{- if and .Release.IsInstall (include "pgvigil.restore" .) }}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" (include "pgvigil.fullname" .)) }} again{{ end }}
{{- end }}
{{- end }}

{{- define "pgvigil.restoreNotes" -}}
{{- if include "pgvigil.restore" . }}
{{- $name := include "pgvigil.fullname" . }}
{{- $kept := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- if or .Release.IsUpgrade $kept }}

NOTE: restore never replaces data. If the volumes of {{ $name }} already hold a database, the restore values have no
effect on it. To restore, install a release under another name, or run "kubectl pgvigil restore"; see
docs/backup/restore.md. A restore that has not succeeded yet uses these values. If the database was restored to
another target, the release becomes ready only with restore.enabled=false. Another source alone may give only a warning.
{{- end }}

To follow the restore, or to see why it failed:

  kubectl -n {{ .Release.Namespace }} logs -f --tail=-1 --prefix -c sidecar -l app.kubernetes.io/instance={{ $name }},app.kubernetes.io/component=data | grep restore
{{- end }}
{{- end }}
