{{/* The local file of a data pod. */}}
{{- define "pgvigil.dataConfig" -}}
{{ include "pgvigil.dataConfigWithoutBootstrap" . }}
bootstrap:
  dcs: {{ include "pgvigil.settings" . | nindent 4 }}
  {{- $wal := ternary (list (dict "waldir" "/var/lib/postgresql/wal/pg_wal")) list (ne .Values.storage.wal.size "") }}
  {{- if .Values.postgresql.initdb }}
  initdb: {{ toYaml (concat .Values.postgresql.initdb $wal) | nindent 4 }}
  {{- else if $wal }}
  initdb_extra: {{ toYaml $wal | nindent 4 }}
  {{- end }}
  {{- if include "pgvigil.import" . }}
  {{- include "pgvigil.importBootstrap" . | nindent 2 }}
  {{- end }}
  {{- if include "pgvigil.restore" . }}
  {{- include "pgvigil.restoreBootstrap" . | nindent 2 }}
  {{- else if include "pgvigil.hasBootstrapScript" . }}
  post_bootstrap: /bin/sh /etc/pgvigil/first.sh
  {{- end }}
{{- end }}

{{/* What a sidecar reads of it whenever it starts, not only in a new cluster. */}}
{{- define "pgvigil.dataConfigWithoutBootstrap" -}}
{{ include "pgvigil.config" . }}
postgresql:
  listen: "*:5432"
  data_dir: /var/lib/postgresql/data/pgdata
  {{- with include "pgvigil.binDir" . }}
  bin_dir: {{ . | quote }}
  {{- end }}
  use_unix_socket: true
  parameters: {unix_socket_directories: /var/run/postgresql{{ include "pgvigil.poolerReserve" . }}}
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator{{ include "pgvigil.tlsLogin" . }}}
    rewind: {username: rewinder{{ include "pgvigil.tlsLogin" . }}}
    {{- with include "pgvigil.standbyLogins" . }}
    {{- trim . | nindent 4 }}
    {{- end }}
  {{- if .Values.storage.wal.size }}
  basebackup: [{waldir: /var/lib/postgresql/wal/pg_wal}]
  {{- end }}
{{- with .Values.tags }}
tags: {{ toYaml . | nindent 2 }}
{{- end }}
{{- if include "pgvigil.backup" . }}
backup: {{ include "pgvigil.backupSection" . | nindent 2 }}
{{- end }}
pgvigil:
  guard:
    postgres_socket: /run/pgvigil/postgres.sock
    etcd_socket: /run/pgvigil/etcd.sock
  roles_file: /etc/pgvigil/roles/roles.json
  {{- if include "pgvigil.certificates" . }}
  tls: {{ include "pgvigil.tlsConfig" . | nindent 4 }}
  {{- else if include "pgvigil.chosePlaintext" . }}
  tls: {mode: "off"}
  {{- end }}
  cpu_limited: {{ if (((.Values.postgres.resources).limits).cpu) }}true{{ else }}false{{ end }}
  {{- if not (include "pgvigil.external" .) }}
  etcd: {{ include "pgvigil.etcdMembers" . | nindent 4 }}
  {{- end }}
{{- end }}

{{- define "pgvigil.dataTemplate" -}}
{{- $tuned := include "pgvigil.podParameters" . | fromJson -}}
{{- $from := (.Values.upgrade).from -}}
metadata:
  labels:
    {{- include "pgvigil.basePodLabels" . | nindent 4 }}
    app.kubernetes.io/component: data
    pgvigil/member: "true"
    {{- with .Values.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  annotations:
    {{- include "pgvigil.podAnnotations" (dict "root" . "container" "postgres" "volumes" (printf "run,tmp,socket,shm%s" (ternary ",etcd" "" (eq (include "pgvigil.external" .) "true")))
        "config" (include "pgvigil.dataConfigWithoutBootstrap" .)) | nindent 4 }}
    {{- /* Not in the ConfigMap, whose new content would reach an old pod when its container restarts. */}}
    {{- with $tuned }}
    pgvigil/tuning: {{ dict "postgresql" (dict "parameters" .) | toJson | quote }}
    {{- end }}
    {{- with $from }}
    pgvigil/upgrade-from: {{ include "pgvigil.image" (dict "root" $ "image" .) | quote }}
    pgvigil/upgrade-to: {{ include "pgvigil.image" (dict "root" $ "image" $.Values.postgres.image) | quote }}
    {{- end }}
    {{- /* Webhooks for workload identity read the ServiceAccount only when a pod is created. */}}
    {{- with and (include "pgvigil.usesPgbackrest" .) ((.Values.backup).serviceAccount).annotations }}
    pgvigil/identity: {{ toJson . | sha256sum | trunc 16 | quote }}
    {{- end }}
spec:
  automountServiceAccountToken: false
  {{- if include "pgvigil.usesPgbackrest" . }}
  serviceAccountName: {{ include "pgvigil.dataAccount" . }}
  {{- /* The API server restores a removed serviceAccountName from this alias, unless the same update removes both. */}}
  serviceAccount: {{ include "pgvigil.dataAccount" . }}
  {{- end }}
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  securityContext: {{ include "pgvigil.podSecurity" . | nindent 4 }}
  {{- include "pgvigil.affinity" (dict "root" . "part" "data" "components" (list "data" "witness")
      "apart" (include "pgvigil.components" (dict "root" . "components" (list "data")))) | nindent 2 }}
  {{- include "pgvigil.placement" (dict "root" . "part" "data") | nindent 2 }}
  {{- with .Values.tolerations }}
  tolerations: {{ toYaml . | nindent 4 }}
  {{- end }}
  initContainers:
    {{- include "pgvigil.prepareContainer" (dict "Values" .Values "server" true "upgrades" (or $from (include "pgvigil.import" .))) | nindent 4 }}
    {{- if $from }}
    {{- include "pgvigil.upgradeInit" (dict "root" . "old" $from "new" .Values.postgres.image "data" true) | trim | nindent 4 }}
    {{- end }}
    {{- if include "pgvigil.usesPgbackrest" . }}
    {{- include "pgvigil.pgbackrestInit" . | nindent 4 }}
    {{- end }}
    {{- /* Before the sidecars, so that they finish before anything uses the volumes. */}}
    {{- with .Values.extraInitContainers }}
    {{- include "pgvigil.containers" (dict "root" $ "containers" .) | nindent 4 }}
    {{- end }}
    {{- if not (include "pgvigil.external" .) }}
    {{- include "pgvigil.etcdContainer" . | nindent 4 }}
    {{- end }}
    - name: sidecar
      image: {{ include "pgvigil.image" (dict "root" . "image" .Values.sidecar.image) }}
      imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.sidecar.image) }}
      restartPolicy: Always
      command: [pgvigil-guard, --supervise, --grace, {{ .Values.terminationGracePeriodSeconds | quote }}, --, pgvigil-sidecar, /etc/pgvigil{{ if not $tuned }}/pgvigil.yml{{ end }}]
      env:
        - name: PGVIGIL_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - {name: PGVIGIL_RESTAPI_CONNECT_ADDRESS, value: "$(PGVIGIL_NAME).{{ include "pgvigil.domain" . }}:8008"}
        - {name: PGVIGIL_POSTGRESQL_CONNECT_ADDRESS, value: "$(PGVIGIL_NAME).{{ include "pgvigil.domain" . }}:5432"}
        {{- include "pgvigil.passwordEnv" (dict "root" . "roles" (list "superuser" "replication" "rewind" "restapi")) | trim | nindent 8 }}
        {{- if include "pgvigil.pooler" . }}
        - {name: PGVIGIL_POOLER_PASSWORD_FILE, value: /etc/pgvigil/pooler-password/password}
        {{- end }}
        {{- if or $from (include "pgvigil.import" .) }}
        - {name: PGVIGIL_UPGRADE_PROGRAM, value: /run/pgvigil/pgvigil-upgrade}
        {{- end }}
        {{- include "pgvigil.externalEnv" . | nindent 8 }}
      ports:
        - {name: rest, containerPort: 8008}
      {{- include "pgvigil.probes" . | nindent 6 }}
      securityContext: {{ include "pgvigil.security" . | nindent 8 }}
      resources: {{ toYaml .Values.sidecar.resources | nindent 8 }}
      volumeMounts:
        - {name: run, mountPath: /run/pgvigil}
        - {name: tmp, mountPath: /tmp, subPath: sidecar}
        - {name: socket, mountPath: /var/run/postgresql}
        {{- /* Pinned by subPath on purpose: a change replaces the pods one at a time instead of reaching all at once. */}}
        - {name: config, mountPath: /etc/pgvigil/pgvigil.yml, subPath: data.yml, readOnly: true}
        {{- if $tuned }}
        - {name: pgvigil-tuning, mountPath: /etc/pgvigil/tuning.yml, subPath: tuning.yml, readOnly: true}
        {{- end }}
        - {name: pgvigil-roles, mountPath: /etc/pgvigil/roles, readOnly: true}
        {{- if include "pgvigil.import" . }}
        {{- include "pgvigil.importMount" . | nindent 8 }}
        {{- end }}
        - {name: data, mountPath: /var/lib/postgresql/data}
        - {name: etcd, mountPath: /var/lib/etcd}
        {{- if .Values.storage.wal.size }}
        - {name: wal, mountPath: /var/lib/postgresql/wal}
        {{- end }}
        {{- include "pgvigil.passwdMounts" . | nindent 8 }}
        {{- include "pgvigil.tlsMount" . | nindent 8 }}
        {{- include "pgvigil.externalMount" . | nindent 8 }}
        {{- include "pgvigil.passwordMount" . | nindent 8 }}
        {{- with include "pgvigil.standbyLoginMount" . }}
        {{- trim . | nindent 8 }}
        {{- end }}
        {{- if include "pgvigil.pooler" . }}
        {{- include "pgvigil.poolerPasswordMount" . | nindent 8 }}
        {{- end }}
  containers:
    - name: postgres
      image: {{ include "pgvigil.image" (dict "root" . "image" .Values.postgres.image) }}
      imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.postgres.image) }}
      command: [/run/pgvigil/guard, --socket, /run/pgvigil/postgres.sock, --lock, /var/lib/postgresql/data/pgvigil/lock, --grace, {{ .Values.terminationGracePeriodSeconds | quote }}]
      env:
        {{- /* Server-side apply refuses a name that occurs twice. */}}
        {{- if not (contains "\"name\":\"PGVIGIL_WORKLOAD_NICE\"" (toJson .Values.postgres.extraEnv)) }}
        - {name: PGVIGIL_WORKLOAD_NICE, value: "10"}
        {{- end }}
        {{- with .Values.postgres.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - {name: postgres, containerPort: 5432}
      securityContext: {{ include "pgvigil.security" . | nindent 8 }}
      resources: {{ toYaml .Values.postgres.resources | nindent 8 }}
      volumeMounts:
        - {name: run, mountPath: /run/pgvigil}
        - {name: tmp, mountPath: /tmp, subPath: postgres}
        {{- if $from }}
        - {name: tmp, mountPath: /usr/pgsql-previous, subPath: previous, readOnly: true}
        {{- end }}
        - {name: shm, mountPath: /dev/shm}
        {{- with include "pgvigil.homeMount" . }}
        {{ . }}
        {{- end }}
        - {name: socket, mountPath: /var/run/postgresql}
        - {name: data, mountPath: /var/lib/postgresql/data}
        {{- if .Values.storage.wal.size }}
        - {name: wal, mountPath: /var/lib/postgresql/wal}
        {{- end }}
        {{- if include "pgvigil.hasBootstrapScript" . }}
        {{- /* No subPath, so that a corrected script reaches the running pod. */}}
        - {name: config, mountPath: /etc/pgvigil, readOnly: true}
        {{- end }}
        {{- if .Values.postgresql.database }}
        - {name: app, mountPath: /etc/pgvigil/app, readOnly: true}
        {{- end }}
        {{- include "pgvigil.passwdMounts" . | nindent 8 }}
        {{- include "pgvigil.tlsMount" . | nindent 8 }}
        {{- if include "pgvigil.usesPgbackrest" . }}
        {{- include "pgvigil.pgbackrestMount" . | nindent 8 }}
        {{- end }}
        {{- if include "pgvigil.import" . }}
        {{- include "pgvigil.importMount" . | nindent 8 }}
        {{- end }}
        {{- if include "pgvigil.restore" . }}
        {{- include "pgvigil.restoreMounts" . | nindent 8 }}
        {{- end }}
        {{- if include "pgvigil.backup" . }}
        {{- include "pgvigil.repositoryMounts" (dict "root" . "repo" .Values.backup "name" "backup") | nindent 8 }}
        {{- end }}
        {{- with include "pgvigil.standbyCaMount" . }}
        {{- trim . | nindent 8 }}
        {{- end }}
        {{- with .Values.postgres.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- if include "pgvigil.backup" . }}
    {{- include "pgvigil.backupContainer" . | nindent 4 }}
    {{- end }}
    {{- if .Values.monitoring.postgres }}
    {{- include "pgvigil.exporterContainer" . | nindent 4 }}
    {{- end }}
    {{- with .Values.extraContainers }}
    {{- include "pgvigil.containers" (dict "root" $ "containers" .) | nindent 4 }}
    {{- end }}
  volumes:
    - name: run
      emptyDir: {medium: Memory, sizeLimit: 16Mi}
    - name: tmp
      emptyDir: {sizeLimit: {{ .Values.postgres.tmp | default "1Gi" }}}
    - name: socket
      emptyDir: {medium: Memory, sizeLimit: 1Mi}
    - name: shm
      emptyDir: {medium: Memory, sizeLimit: {{ .Values.postgres.shm }}}
    {{- include "pgvigil.passwordVolume" (dict "root" .) | nindent 4 }}
    {{- if include "pgvigil.pooler" . }}
    {{- include "pgvigil.poolerPasswordVolume" . | nindent 4 }}
    {{- end }}
    - name: config
      configMap: {name: {{ include "pgvigil.fullname" . }}-config}
    {{- if $tuned }}
    - name: pgvigil-tuning
      downwardAPI:
        items: [{path: tuning.yml, fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['pgvigil/tuning']"}}]
    {{- end }}
    - name: pgvigil-roles
      projected:
        defaultMode: 0440
        sources:
          - secret: {name: {{ include "pgvigil.fullname" . }}-roles, optional: true}
          - secret: {name: {{ include "pgvigil.fullname" . }}-source-named, optional: true}
    {{- if .Values.postgresql.database }}
    - name: app
      secret: {secretName: {{ include "pgvigil.fullname" . }}-app, defaultMode: 0440}
    {{- end }}
    {{- if include "pgvigil.external" . }}
    - name: etcd
      emptyDir: {sizeLimit: 16Mi}
    {{- end }}
    {{- include "pgvigil.tlsVolume" . | nindent 4 }}
    {{- if include "pgvigil.import" . }}
    {{- include "pgvigil.importVolume" . | nindent 4 }}
    {{- end }}
    {{- if include "pgvigil.restore" . }}
    {{- include "pgvigil.restoreVolumes" . | nindent 4 }}
    {{- end }}
    {{- if include "pgvigil.backup" . }}
    {{- include "pgvigil.repositoryVolumes" (dict "root" . "repo" .Values.backup "name" "backup") | nindent 4 }}
    {{- end }}
    {{- with include "pgvigil.standbyVolumes" . }}
    {{- trim . | nindent 4 }}
    {{- end }}
    {{- if .Values.monitoring.postgres }}
    {{- include "pgvigil.exporterVolume" . | nindent 4 }}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
