{{/* Backups with pgBackRest. Every value may be absent, as after `helm upgrade --reuse-values`. */}}

{{- define "pgvigil.backup" -}}
{{ if (.Values.backup).enabled }}true{{ end }}
{{- end }}

{{- define "pgvigil.usesPgbackrest" -}}
{{ if or (.Values.backup).enabled (.Values.restore).enabled }}true{{ end }}
{{- end }}

{{/* ---- A repository. These take {root, repo: its values, name: backup or restore}. ---- */}}

{{- define "pgvigil.repositoryDir" -}}
/etc/pgbackrest{{ if ne .name "backup" }}-{{ .name }}{{ end }}
{{- end }}

{{- define "pgvigil.repositoryPath" -}}
{{ .repo.path | default (printf "/pgvigil/%s/%s" .root.Release.Namespace (include "pgvigil.fullname" .root)) | clean }}
{{- end }}

{{- define "pgvigil.repositoryClaim" -}}
{{ if (.repo.volume).existingClaim }}{{ .repo.volume.existingClaim }}
{{- else if (.repo.volume).size }}{{ include "pgvigil.fullname" .root }}-backup
{{- end }}
{{- end }}

{{/* pgBackRest's options, as YAML. Secret ones are not among them. */}}
{{- define "pgvigil.repositoryOptions" -}}
{{- $dir := include "pgvigil.repositoryDir" . }}
{{- $options := dict "repo1-path" (include "pgvigil.repositoryPath" .) "repo1-bundle" true "repo1-block" true
    "compress-type" "zst" "process-max" 2 "start-fast" true "log-level-file" "off" "spool-path" "/tmp/pgbackrest-spool" }}
{{- if include "pgvigil.repositoryClaim" . }}
{{- $_ := set $options "repo1-path" (printf "/var/lib/pgbackrest-%s%s" .name (get $options "repo1-path") | clean) }}
{{- end }}
{{- if (.repo.s3).bucket }}
{{- with .repo.s3 }}
{{- $region := .region | default "us-east-1" }}
{{- $endpoint := .endpoint | default "" | trimPrefix "https://" | trimSuffix "/" }}
{{- $options = merge $options (dict "repo1-type" "s3" "repo1-s3-bucket" .bucket "repo1-s3-region" $region
    "repo1-s3-endpoint" ($endpoint | default (printf "s3.%s.amazonaws.com" $region))
    "repo1-s3-uri-style" (.uriStyle | default (ternary "host" "path" (and (empty $endpoint) (not (contains "." .bucket)))))
    "repo1-s3-key-type" (ternary "web-id" "shared" (empty .secret))) }}
{{- if .caSecret }}{{ $_ := set $options "repo1-storage-ca-file" (printf "%s/files/ca.crt" $dir) }}{{ end }}
{{- if eq (toString .verifyTLS) "false" }}{{ $_ := set $options "repo1-storage-verify-tls" false }}{{ end }}
{{- end }}
{{- end }}
{{- if (.repo.encryption).secret }}{{ $_ := set $options "repo1-cipher-type" "aes-256-cbc" }}{{ end }}
{{- if eq .name "backup" }}
{{- /* As the agent does, for a backup by hand. GCS would also throttle the repeated writes of a resumable one. */}}
{{- $_ := set $options "resume" false }}
{{- $_ := set $options "repo1-retention-full" ((.repo.retention).days | default (.repo.retention).full | default 4) }}
{{- if (.repo.retention).days }}{{ $_ := set $options "repo1-retention-full-type" "time" }}{{ end }}
{{- end }}
{{- range $option, $source := .repo.secretFiles }}
{{- if $source }}{{ $_ := set $options $option (printf "%s/files/%s" $dir $option) }}{{ end }}
{{- end }}
{{- range $option, $value := .repo.options }}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $options $option $value }}{{ end }}
{{- end }}
{{- toYaml $options }}
{{- end }}

{{/* Equal for two values that name the same repository. */}}
{{- define "pgvigil.repositoryId" -}}
{{- $options := include "pgvigil.repositoryOptions" . | fromYaml }}
{{- range $option := list "type" "s3-endpoint" "s3-bucket" "gcs-bucket" "azure-container" "sftp-host" "host" }}
{{- with get $options (print "repo1-" $option) }}{{ . }} {{ end }}
{{- end }}
{{- with include "pgvigil.repositoryClaim" . }}{{ . }} {{ end }}
{{- include "pgvigil.repositoryPath" . }}
{{- end }}

{{- define "pgvigil.repositoryConf" -}}
[global]
{{- range $option, $values := include "pgvigil.repositoryOptions" . | fromYaml }}
{{- range $value := ternary $values (list $values) (kindIs "slice" $values) }}
{{ $option }}={{ if kindIs "bool" $value }}{{ ternary "y" "n" $value }}{{ else if kindIs "string" $value }}{{ $value }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The Secrets are optional, so that a missing one stops the backups and not the database. */}}
{{- define "pgvigil.repositoryVolumes" -}}
{{- $files := dict }}
{{- if (.repo.s3).bucket }}
{{- with .repo.s3.secret }}
{{- $_ := set $files "secrets/PGBACKREST_REPO1_S3_KEY" (dict "name" . "key" "AWS_ACCESS_KEY_ID") }}
{{- $_ := set $files "secrets/PGBACKREST_REPO1_S3_KEY_SECRET" (dict "name" . "key" "AWS_SECRET_ACCESS_KEY") }}
{{- end }}
{{- with .repo.s3.caSecret }}{{ $_ := set $files "files/ca.crt" (dict "name" . "key" "ca.crt") }}{{ end }}
{{- end }}
{{- with (.repo.encryption).secret }}
{{- $_ := set $files "secrets/PGBACKREST_REPO1_CIPHER_PASS" (dict "name" . "key" "passphrase") }}
{{- end }}
{{- range $option, $source := .repo.secretOptions }}
{{- if $source }}{{ $_ := set $files (printf "secrets/PGBACKREST_%s" ($option | upper | replace "-" "_")) $source }}{{ end }}
{{- end }}
{{- range $option, $source := .repo.secretFiles }}
{{- if $source }}{{ $_ := set $files (printf "files/%s" $option) $source }}{{ end }}
{{- end -}}
- name: pgbackrest-{{ .name }}
  projected:
    defaultMode: 0440
    sources:
      - configMap: {name: {{ include "pgvigil.fullname" .root }}-{{ .name }}}
      {{- range $path, $source := $files }}
      - secret: {name: {{ quote $source.name }}, optional: true, items: [{key: {{ quote $source.key }}, path: {{ $path }}}]}
      {{- end }}
{{- with include "pgvigil.repositoryClaim" . }}
- name: repository-{{ $.name }}
  persistentVolumeClaim: {claimName: {{ quote . }}}
{{- end }}
{{- end }}

{{/* No subPath, so that changed options and Secrets reach a running pod. */}}
{{- define "pgvigil.repositoryMounts" -}}
- {name: pgbackrest-{{ .name }}, mountPath: {{ include "pgvigil.repositoryDir" . }}, readOnly: true}
{{- if include "pgvigil.repositoryClaim" . }}
- {name: repository-{{ .name }}, mountPath: /var/lib/pgbackrest-{{ .name }}{{ if .readOnly }}, readOnly: true{{ end }}}
{{- end }}
{{- end }}

{{/* What the default pgBackRest cannot do. Only its name tells the version of an image. */}}
{{- define "pgvigil.refuseOldPgbackrest" -}}
{{- if not (contains "-newer-pgbackrest" (include "pgvigil.pgbackrestImage" .root)) }}
{{- $options := include "pgvigil.repositoryOptions" . | fromYaml }}
{{- $bucket := toString (get $options "repo1-s3-bucket") }}
{{- if and (contains "." $bucket) (not (has (toString (get $options "repo1-storage-verify-tls")) (list "false" "n"))) }}
{{- fail (printf "%s.s3.bucket=%s: the default pgBackRest refuses a bucket with a dot in its name. Use another bucket, or set sidecar.newerPgbackrest=true, which adds -newer-pgbackrest to the sidecar's tag" (.key | default .name) $bucket) }}
{{- end }}
{{- $image := .root.Values.postgres.image }}
{{- if or (ge (include "pgvigil.certainMajor" $image | int) 19) (and (regexMatch ":19[.][^/]*$|[:-]pg(19|2[0-9])" $image) (not (regexMatch "pg1[0-8]" $image))) }}
{{- fail (printf "postgres.image=%s: the default pgBackRest can neither archive nor restore PostgreSQL 19 or later. Set sidecar.newerPgbackrest=true, which adds -newer-pgbackrest to the sidecar's tag" $image) }}
{{- end }}
{{- end }}
{{- end }}

{{/* `key` is the repository's place in the values, if that is not its name. */}}
{{- define "pgvigil.refuseRepository" -}}
{{- $key := .key | default .name }}
{{- $options := .repo.options | default dict }}
{{- $kinds := compact (list (.repo.s3).bucket (include "pgvigil.repositoryClaim" .)) }}
{{- if not (or $kinds (get $options "repo1-type") (get $options "repo1-host")) }}
{{- fail (printf "%[1]s: no repository is configured; set %[1]s.s3.bucket, %[1]s.volume.existingClaim, or repo1-type in %[1]s.options" $key) }}
{{- end }}
{{- if or (gt (len $kinds) 1) (and $kinds (get $options "repo1-type")) }}
{{- fail (printf "%[1]s: %[1]s.s3, %[1]s.volume and repo1-type in %[1]s.options each configure a repository; set only one" $key) }}
{{- end }}
{{- if hasPrefix "http://" ((.repo.s3).endpoint | default "") }}
{{- fail (printf "%[1]s.s3.endpoint: pgBackRest connects only with TLS; use the server's https address, with %[1]s.s3.caSecret for a private CA" $key) }}
{{- end }}
{{- include "pgvigil.refuseOldPgbackrest" . }}
{{- range $option, $value := $options }}
{{- if regexMatch "^repo[0-9]*-(s3-(key|key-secret|token|sse-customer-key)|azure-key|cipher-pass|sftp-private-key-passphrase)$" $option }}
{{- fail (printf "%[1]s.options.%[2]s: this would store a credential in a ConfigMap; put it in a Secret and set %[1]s.secretOptions.%[2]s to {name: SECRET, key: KEY}" $key $option) }}
{{- end }}
{{- if regexMatch "^(stanza|pg1?-.*|config.*|repo1?-path)$" $option }}
{{- fail (printf "%[1]s.options.%[2]s: this option is managed by pgvigil; remove it. The repository's path is %[1]s.path" $key $option) }}
{{- end }}
{{- end }}
{{- end }}

{{/* ---- The data pods ---- */}}

{{/* Copies pgBackRest out of the sidecar image, for a container of the PostgreSQL image. */}}
{{- define "pgvigil.pgbackrestInit" -}}
- name: pgbackrest
  image: {{ include "pgvigil.image" (dict "root" . "image" (include "pgvigil.pgbackrestImage" .)) }}
  imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" (include "pgvigil.pgbackrestImage" .)) }}
  command: [/bin/sh, -ec, "cp -Rf /opt/pgbackrest/* /copy/; cp -f /usr/local/bin/pgvigil-restore /copy/bin/"]
  securityContext: {{ include "pgvigil.security" . | nindent 4 }}
  resources: {{ toYaml .Values.sidecar.resources | nindent 4 }}
  volumeMounts:
    - {name: tmp, mountPath: /copy, subPath: pgbackrest}
{{- end }}

{{- define "pgvigil.pgbackrestMount" -}}
- {name: tmp, mountPath: /opt/pgbackrest, subPath: pgbackrest, readOnly: true}
{{- end }}

{{- define "pgvigil.dataAccount" -}}
{{ ((.Values.backup).serviceAccount).name | default (printf "%s-data" (include "pgvigil.fullname" .)) }}
{{- end }}

{{/* The section of the sidecar's file. That file belongs to one pod, so only pods that have pgBackRest archive with it. */}}
{{- define "pgvigil.backupSection" -}}
enabled: true
stanza: db
bin: /opt/pgbackrest/bin/pgbackrest
state_dir: /run/pgvigil/backup
{{- end }}

{{/* pgvigil-backup rereads its file, so a new schedule replaces no pod. */}}
{{- define "pgvigil.backupConfig" -}}
{{- $schedule := dict "full" "0 2 * * 0" "incremental" "0 2 * * 1-6" }}
{{- range $type, $cron := (.Values.backup).schedule }}{{ $_ := set $schedule $type ($cron | default "") }}{{ end -}}
backup:
  {{- include "pgvigil.backupSection" . | nindent 2 }}
  schedule: {{ toYaml $schedule | nindent 4 }}
log: {level: {{ .Values.sidecar.logLevel }}, type: json}
{{- end }}

{{/* It has no probes, and the guard restarts the program, so that the pod's readiness does not depend on it. */}}
{{- define "pgvigil.backupContainer" -}}
- name: backup
  image: {{ include "pgvigil.image" (dict "root" . "image" (include "pgvigil.pgbackrestImage" .)) }}
  imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" (include "pgvigil.pgbackrestImage" .)) }}
  command: [pgvigil-guard, --supervise, --grace, "1", --, pgvigil-backup, run, /etc/pgbackrest/pgvigil-backup.yml]
  env:
    - name: PGVIGIL_NAME
      valueFrom: {fieldRef: {fieldPath: metadata.name}}
    {{- with .Values.backup.extraEnv }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  securityContext: {{ include "pgvigil.security" . | nindent 4 }}
  resources: {{ toYaml (.Values.backup.resources | default (dict "requests" (dict "cpu" "10m" "memory" "64Mi"))) | nindent 4 }}
  volumeMounts:
    - {name: run, mountPath: /run/pgvigil}
    - {name: tmp, mountPath: /tmp, subPath: backup}
    - {name: socket, mountPath: /var/run/postgresql}
    - {name: data, mountPath: /var/lib/postgresql/data, readOnly: true}
    {{- if .Values.storage.wal.size }}
    - {name: wal, mountPath: /var/lib/postgresql/wal, readOnly: true}
    {{- end }}
    {{- include "pgvigil.passwdMounts" . | nindent 4 }}
    {{- include "pgvigil.repositoryMounts" (dict "root" . "repo" .Values.backup "name" "backup") | nindent 4 }}
    {{- /* Tablespaces may be on these. */}}
    {{- with .Values.postgres.extraVolumeMounts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* Not a pattern in the schema, because Helm would print the whole expression as the message. */}}
{{- define "pgvigil.refuseSchedules" -}}
{{- $fields := list }}
{{- range $value := list "[0-5]?[0-9]" "[01]?[0-9]|2[0-3]" "0?[1-9]|[12][0-9]|3[01]" "0?[1-9]|1[0-2]|[A-Za-z]{3}" "[0-7]|[A-Za-z]{3}" }}
{{- $item := printf "([*]|(%[1]s)(-(%[1]s))?)(/[1-9][0-9]?)?" $value }}
{{- $fields = append $fields (printf "%[1]s(,%[1]s)*" $item) }}
{{- end }}
{{- $pattern := printf "^(@(hourly|daily|midnight|weekly|monthly|yearly|annually)|%s)$" (join " +" $fields) }}
{{- $schedules := dict "verify.schedule" ((.Values.backup).verify).schedule }}
{{- range $kind, $schedule := (.Values.backup).schedule }}{{ $_ := set $schedules (printf "schedule.%s" $kind) $schedule }}{{ end }}
{{- range $key, $schedule := $schedules }}
{{- if and $schedule (not (regexMatch $pattern $schedule)) }}
{{- fail (printf "backup.%s: %q is not a cron schedule; give minute (0-59), hour (0-23), day, month and weekday in UTC, such as \"0 2 * * 0\", or a name such as @daily" $key $schedule) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "pgvigil.refuseBackup" -}}
{{- include "pgvigil.refuseRepository" (dict "root" . "repo" .Values.backup "name" "backup") }}
{{- range $key, $parameters := dict "postgresql.parameters" .Values.postgresql.parameters
    "settings.postgresql.parameters" ((.Values.settings).postgresql).parameters }}
{{- range $name, $value := $parameters }}
{{- if kindIs "invalid" $value }}
{{- else if or (has (lower $name) (list "archive_command" "archive_library"))
    (and (eq (lower $name) "archive_mode") (not (has (toString $value) (list "on" "true")))) }}
{{- fail (printf "%s.%s: backup.enabled archives WAL with pgBackRest; remove this parameter or disable backup" $key $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and (.Values.backup.serviceAccount).name .Values.backup.serviceAccount.annotations }}
{{- fail "backup.serviceAccount: annotations are not applied to an existing ServiceAccount; remove name or annotations" }}
{{- end }}
{{- with (.Values.backup.volume).existingClaim }}
{{- $modes := dig "spec" "accessModes" list (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace .) }}
{{- if and $modes (not (has "ReadWriteMany" $modes)) (not (include "pgvigil.laptop" $)) (not $.Values.singleInstance) }}
{{- fail (printf "backup.volume.existingClaim: every data pod mounts %s, but it is not ReadWriteMany, so pods on other nodes could not start; use a ReadWriteMany claim or S3" .) }}
{{- end }}
{{- end }}
{{- end }}
