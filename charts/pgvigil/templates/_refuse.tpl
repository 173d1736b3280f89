{{/* What the schema cannot see: values that contradict each other, or what is installed. */}}
{{- define "pgvigil.refuse" -}}
{{- include "pgvigil.refuseNames" . }}
{{- include "pgvigil.refuseCredentials" . }}
{{- include "pgvigil.refuseOldRelease" . }}
{{- $parts := list "postgres" "sidecar" "etcd" "controller" }}
{{- if (.Values.pooler).image }}{{ $parts = append $parts "pooler" }}{{ end }}
{{- range $part := $parts }}
{{- $image := get (get $.Values $part) "image" }}
{{- $tag := regexFind ":[^:/]+$" $image }}
{{- /* Of the official image only 17.12-trixie says which Debian it is. */}}
{{- $moves := or (has $tag (list "" ":latest")) (and (regexMatch "^(docker.io/)?(library/)?postgres:" $image) (not (regexMatch "^:[0-9]+[.][0-9]+-[a-z]" $tag))) }}
{{- if and $moves (not (contains "@" $image)) }}
{{- fail (printf "%s.image %q: use an exact tag, such as postgres:17.12-trixie, or a digest. A floating tag changes the binaries without an upgrade, and a different C library can change the sort order and corrupt indexes" $part $image) }}
{{- end }}
{{- end }}
{{- range $name := list "synchronous_standby_names" "primary_conninfo" "primary_slot_name" "hot_standby"
    "cluster_name" "port" "listen_addresses" "data_directory" "config_file" "unix_socket_directories" "allow_alter_system"
    "wal_sender_timeout" "wal_receiver_timeout" }}
{{- if hasKey $.Values.postgresql.parameters $name }}
{{- fail (printf "postgresql.parameters.%s: this parameter is managed by pgvigil; remove it" $name) }}
{{- end }}
{{- end }}
{{- $postgresql := (include "pgvigil.settings" . | fromYaml).postgresql }}
{{- range $name, $value := ($postgresql).parameters }}
{{- $valid := and (regexMatch "^[A-Za-z_][A-Za-z0-9_]*([.][A-Za-z_][A-Za-z0-9_]*)?$" $name) (lt (len $name) 64) }}
{{- if and (not (kindIs "invalid" $value)) (or (not $valid) (has (lower $name) (list "include" "include_dir" "include_if_exists"))) }}
{{- fail (printf "postgresql.parameters.%s: postgresql.conf cannot set a parameter of this name. Use at most 63 letters, digits and underscores with at most one dot, or set it with ALTER DATABASE or ALTER ROLE" $name) }}
{{- end }}
{{- end }}
{{- range $key, $limit := dict "parameters" 2000 "pg_hba" 5000 "pg_ident" 5000 }}
{{- $entries := get (default dict $postgresql) $key }}
{{- if and (or (kindIs "map" $entries) (kindIs "slice" $entries)) (gt (len $entries) $limit) }}
{{- fail (printf "postgresql.%s: more than %d entries, counting those that the chart adds" $key $limit) }}
{{- end }}
{{- end }}
{{- if eq (toString (get .Values.postgresql.parameters "wal_level")) "minimal" }}
{{- fail "postgresql.parameters.wal_level=minimal: standbys cannot replicate at this level; use replica or logical" }}
{{- end }}
{{- if and .Values.postgresql.initSQL (not .Values.postgresql.database) }}
{{- fail "postgresql.initSQL: requires postgresql.database; set it to the database in which the SQL runs" }}
{{- end }}
{{- range $tag := list "nofailover" "nosync" }}
{{- if eq (toString (get $.Values.tags $tag)) "true" }}
{{- fail (printf "tags.%s=true: the tag applies to every data pod, so no standby could take over; remove it" $tag) }}
{{- end }}
{{- end }}
{{- $label := include "pgvigil.roleLabel" . | fromYaml }}
{{- if eq (toString $label.primary) (toString $label.replica) }}
{{- fail (printf "controller.labels: primary and replica are both %q, so writes would be routed to standbys; use two different values" (toString $label.primary)) }}
{{- end }}
{{- if eq .Values.restapi.verifyClient "required" }}
{{- fail "restapi.verifyClient=required: Kubernetes probes send no client certificate and would fail; use optional, which requires a certificate for requests that change state" }}
{{- end }}
{{- if and (ne .Values.restapi.verifyClient "none") (not (include "pgvigil.tls" .)) }}
{{- fail (printf "restapi.verifyClient=%s: requires HTTPS on port 8008; set tls.mode to make or given" .Values.restapi.verifyClient) }}
{{- end }}
{{- if and (lt (include "pgvigil.ttl" . | int) 5) (or (((.Values.postgres.resources).limits).cpu) (((.Values.sidecar.resources).limits).cpu)) }}
{{- fail (printf "ttl=%v: with a CPU limit (resources.limits.cpu of postgres or sidecar) a slightly late lease renewal demotes the primary; remove the limit or set ttl to default or to at least 5" .Values.ttl) }}
{{- end }}
{{- if and (not (kindIs "string" .Values.ttl)) (hasKey (default dict .Values.settings) "ttl") (ne (toString .Values.settings.ttl) (include "pgvigil.ttl" .)) }}
{{- fail (printf "ttl=%v: settings.ttl=%v would override it; remove settings.ttl" .Values.ttl .Values.settings.ttl) }}
{{- end }}
{{- with .Values.etcd.external }}
{{- if and (or .secret .clientCertificate) (not .endpoints) }}
{{- fail "etcd.external: secret and clientCertificate require endpoints; for the built-in etcd, use tls.mode instead" }}
{{- end }}
{{- if and .clientCertificate (not .secret) }}
{{- fail "etcd.external.clientCertificate: requires etcd.external.secret with ca.crt, tls.crt and tls.key" }}
{{- end }}
{{- end }}
{{- if and (eq .Values.routing "slice") (ne (int .Values.service.port) 5432) }}
{{- fail (printf "service.port=%d: routing=slice requires port 5432; set routing=label to use another port" (int .Values.service.port)) }}
{{- end }}
{{- $replicas := .Values.service.replicas | default dict }}
{{- /* One that is a load balancer already stays what it is. */}}
{{- $installed := lookup "v1" "Service" .Release.Namespace (printf "%s-replicas" (include "pgvigil.fullname" .)) }}
{{- if and (ne (dig "spec" "type" "" $installed) "LoadBalancer") (eq .Values.service.type "LoadBalancer") .Values.service.annotations (not $replicas.type) (not $replicas.annotations) }}
{{- fail (printf "service.replicas: %s-replicas would be a load balancer without the annotations of %s-primary and could be exposed publicly; set service.replicas.annotations, or set service.replicas.type (ClusterIP, or LoadBalancer if it needs no annotations)" (include "pgvigil.fullname" .) (include "pgvigil.fullname" .)) }}
{{- end }}
{{- with .Values.postgresql.database }}
{{- if has . (list "postgres" "template0" "template1") }}
{{- fail (printf "postgresql.database=%s: this is a system database; choose another name or leave it empty" .) }}
{{- end }}
{{- $owner := $.Values.postgresql.owner | default . }}
{{- if or (regexMatch "^(postgres|replicator|rewinder|public|none|pg_.*)$" $owner) (and (include "pgvigil.pooler" $) (eq $owner "pgvigil_pooler")) }}
{{- fail (printf "postgresql.owner=%s: this role name is reserved; choose another" $owner) }}
{{- end }}
{{- end }}
{{- if and .Values.service.loadBalancerSourceRanges (ne .Values.service.type "LoadBalancer") }}
{{- fail "service.loadBalancerSourceRanges: requires service.type=LoadBalancer; for other types, restrict clients with networkPolicy.clients" }}
{{- end }}
{{- if and $replicas.loadBalancerSourceRanges (ne ($replicas.type | default .Values.service.type) "LoadBalancer") }}
{{- fail "service.replicas.loadBalancerSourceRanges: requires service.replicas.type=LoadBalancer" }}
{{- end }}
{{- if and (.Values.service.reads).loadBalancerSourceRanges (ne (toString .Values.service.reads.type) "LoadBalancer") }}
{{- fail "service.reads.loadBalancerSourceRanges: requires service.reads.type=LoadBalancer" }}
{{- end }}
{{- with and (include "pgvigil.pooler" .) .Values.pooler.service }}
{{- if and .loadBalancerSourceRanges (ne (toString .type) "LoadBalancer") }}
{{- fail "pooler.service.loadBalancerSourceRanges: requires pooler.service.type=LoadBalancer; for other types, restrict clients with networkPolicy.clients" }}
{{- end }}
{{- end }}
{{- if and ((.Values.backup).verify).schedule (not (include "pgvigil.backup" .)) }}
{{- fail "backup.verify.schedule: there are no backups to verify; set backup.enabled=true or remove the schedule" }}
{{- end }}
{{- include "pgvigil.refuseSchedules" . }}
{{- include "pgvigil.refuseLabels" . }}
{{- include "pgvigil.refuseContainers" . }}
{{- include "pgvigil.refuseMounts" . }}
{{- include "pgvigil.refuseSingleInstance" . }}
{{- include "pgvigil.refuseLayoutChange" . }}
{{- include "pgvigil.refuseHibernation" . }}
{{- include "pgvigil.refuseStrict" . }}
{{- $_ := include "pgvigil.warmSize" . }}
{{- include "pgvigil.refuseRename" . }}
{{- include "pgvigil.refuseStorage" . }}
{{- include "pgvigil.refuseTls" . }}
{{- include "pgvigil.refuseStandby" . }}
{{- include "pgvigil.refuseOmitted" . }}
{{- include "pgvigil.refuseMajorChange" . }}
{{- end }}

{{- define "pgvigil.refuseLabels" -}}
{{- $reserved := concat (keys (include "pgvigil.chartLabels" . | fromYaml)) (list (include "pgvigil.roleLabel" . | fromYaml).key
    "app.kubernetes.io/component" "statefulset.kubernetes.io/pod-name" "apps.kubernetes.io/pod-index"
    "controller-revision-hash" "pod-template-hash" "kubernetes.io/service-name" "service.kubernetes.io/headless"
    "service.kubernetes.io/service-proxy-name") }}
{{- range $key, $_ := include "pgvigil.commonLabels" (dict "root" .) | fromYaml }}
{{- /* Not in the schema, because Helm reports a propertyNames error under the wrong value. */}}
{{- if not (regexMatch "^([a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$" $key) }}
{{- fail (printf "commonLabels: %q is not a valid label key; use up to 63 letters, digits, '-', '_' and '.', optionally after a DNS name and '/'" $key) }}
{{- end }}
{{- if or (has $key $reserved) (hasPrefix "pgvigil/" $key) }}
{{- fail (printf "commonLabels: %q is reserved, because the chart, the controller or Kubernetes sets or selects on it; remove it" $key) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "pgvigil.refuseContainers" -}}
{{- $taken := list "prepare" "etcd" "sidecar" "postgres" }}
{{- if include "pgvigil.external" . }}{{ $taken = without $taken "etcd" }}{{ end }}
{{- if include "pgvigil.usesPgbackrest" . }}{{ $taken = append $taken "pgbackrest" }}{{ end }}
{{- if include "pgvigil.backup" . }}{{ $taken = append $taken "backup" }}{{ end }}
{{- range $key := list "extraContainers" "extraInitContainers" }}
{{- range get $.Values $key | default list }}
{{- if has .name $taken }}
{{- fail (printf "%s: the name %q is used by another container of the data pods; choose another" $key .name) }}
{{- end }}
{{- $taken = append $taken .name }}
{{- end }}
{{- end }}
{{- end }}

{{/* A release that ran a pgBackRest of its own is likely to use these paths. */}}
{{- define "pgvigil.refuseMounts" -}}
{{- range .Values.postgres.extraVolumeMounts }}
{{- $path := printf "%s/" (clean (toString .mountPath)) }}
{{- if or (and (include "pgvigil.backup" $) (hasPrefix "/etc/pgbackrest/" $path))
    (and (include "pgvigil.usesPgbackrest" $) (hasPrefix "/opt/pgbackrest/" $path)) }}
{{- fail (printf "postgres.extraVolumeMounts: the chart mounts pgBackRest and its configuration at %s; remove this mount, and set pgBackRest's options in backup.options" .mountPath) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Values that would void the guarantee of strict mode, or block writes permanently. */}}
{{- define "pgvigil.refuseStrict" -}}
{{- if eq (toString .Values.synchronousMode) "strict" }}
{{- $true := list "true" "on" "yes" "1" }}
{{- $settings := include "pgvigil.settings" . | fromYaml }}
{{- range $key := list "synchronous_mode" "synchronous_mode_strict" }}
{{- $value := dig $key nil (default dict $.Values.settings) }}
{{- if not (or (kindIs "invalid" $value) (has (lower (toString $value)) $true)) }}
{{- fail (printf "synchronousMode=strict: settings.%s=%v contradicts it; remove that setting" $key $value) }}
{{- end }}
{{- end }}
{{- if has (lower (toString ($settings.postgresql).use_slots)) (list "false" "off" "no" "0") }}
{{- fail "synchronousMode=strict: requires replication slots; remove settings.postgresql.use_slots" }}
{{- end }}
{{- range $name, $value := ($settings.postgresql).parameters }}
{{- if and (eq (lower $name) "synchronous_commit") (not (kindIs "invalid" $value)) (not (has (lower (toString $value)) (append $true "remote_apply"))) }}
{{- fail (printf "synchronousMode=strict: with synchronous_commit=%v a commit does not wait until a standby has flushed it; remove the parameter, or set it to on or remote_apply" $value) }}
{{- end }}
{{- end }}
{{- if or (has (lower (toString (get .Values.tags "nosync"))) $true) (regexMatch "^(0|-[0-9]+)$" (toString (get .Values.tags "sync_priority"))) }}
{{- fail "synchronousMode=strict: with tags.nosync, or tags.sync_priority below 1, no standby can become synchronous and every commit would block; remove the tag" }}
{{- end }}
{{- end }}
{{- end }}

{{/* Kubernetes takes no change of a StatefulSet's claims, and does not say what to do. */}}
{{- define "pgvigil.refuseStorage" -}}
{{- $name := include "pgvigil.fullname" . }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if $installed }}
{{- $had := dict }}
{{- range $claim := $installed.spec.volumeClaimTemplates }}
{{- $_ := set $had $claim.metadata.name $claim.spec }}
{{- end }}
{{- if ne (hasKey $had "wal") (ne .Values.storage.wal.size "") }}
{{- fail "storage.wal: a WAL volume cannot be added to or removed from an installed cluster; install a new release and move the data there" }}
{{- end }}
{{- if ne (hasKey $had "etcd") (eq (include "pgvigil.external" .) "") }}
{{- fail "etcd.external: an installed cluster cannot switch between built-in and external etcd; install a new release and move the data there" }}
{{- end }}
{{- range $volume, $spec := $had }}
{{- $size := include "pgvigil.claimSize" (dict "root" $ "name" $volume) }}
{{- if and (include "pgvigil.laptop" $) (not (get $.Values.storage $volume).size) (lt (include "pgvigil.bytes" $size | int64) (include "pgvigil.bytes" $spec.resources.requests.storage | int64)) }}
{{- fail (printf "topology=laptop: its default volume size is less than the installed one; add --set storage.%s.size=%s. To run an installed cluster on fewer than three nodes, use --set antiAffinity=preferred instead of topology=laptop" $volume $spec.resources.requests.storage) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
