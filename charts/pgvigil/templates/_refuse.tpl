{{/* What the schema cannot see: values that contradict each other, or what is installed. */}}
{{- define "pgvigil.refuse" -}}
{{- if gt (len .Release.Name) 40 }}
{{- fail (printf "release name %q: must be at most 40 characters, because pod and Service names are derived from it" .Release.Name) }}
{{- end }}
{{- if or (has .Release.Name (list "y" "n" "yes" "no" "on" "off" "true" "false" "null")) (not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" .Release.Name)) }}
{{- fail (printf "release name %q: must start with a letter, contain only lowercase letters, digits and hyphens, and not be a YAML boolean or null, because Service names and labels are derived from it" .Release.Name) }}
{{- end }}
{{- range $part := list "postgres" "sidecar" "etcd" "controller" }}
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
{{- fail (printf "restapi.verifyClient=%s: requires TLS; set tls.mode to make or given" .Values.restapi.verifyClient) }}
{{- end }}
{{- if and (eq .Values.ttl "fast") (or (((.Values.postgres.resources).limits).cpu) (((.Values.sidecar.resources).limits).cpu)) }}
{{- fail "ttl=fast: with a CPU limit (resources.limits.cpu of postgres or sidecar) a lease renewal that is 250 ms late demotes the primary; remove the limit or set ttl=default" }}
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
{{- $installed := lookup "v1" "Service" .Release.Namespace (printf "%s-replicas" .Release.Name) }}
{{- if and (ne (dig "spec" "type" "" $installed) "LoadBalancer") (eq .Values.service.type "LoadBalancer") .Values.service.annotations (not $replicas.type) (not $replicas.annotations) }}
{{- fail (printf "service.replicas: %s-replicas would be a load balancer without the annotations of %s-primary and could be exposed publicly; set service.replicas.annotations, or set service.replicas.type (ClusterIP, or LoadBalancer if it needs no annotations)" .Release.Name .Release.Name) }}
{{- end }}
{{- with .Values.postgresql.database }}
{{- if has . (list "postgres" "template0" "template1") }}
{{- fail (printf "postgresql.database=%s: this is a system database; choose another name or leave it empty" .) }}
{{- end }}
{{- $owner := $.Values.postgresql.owner | default . }}
{{- if regexMatch "^(postgres|replicator|rewinder|public|none|pg_.*)$" $owner }}
{{- fail (printf "postgresql.owner=%s: this role name is reserved; choose another" $owner) }}
{{- end }}
{{- end }}
{{- include "pgvigil.refuseStorage" . }}
{{- end }}

{{/* Kubernetes takes no change of a StatefulSet's claims, and does not say what to do. */}}
{{- define "pgvigil.refuseStorage" -}}
{{- $name := .Release.Name }}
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
{{- $had_tls := false }}
{{- range $installed.spec.template.spec.volumes }}
{{- /* A volume of extraVolumes may have this name, too. */}}
{{- $had_tls = or $had_tls (and (eq .name "tls") (eq (dig "secret" "secretName" "" .) (printf "%s-server" $name))) }}
{{- end }}
{{- if ne $had_tls (eq (include "pgvigil.tls" .) "true") }}
{{- fail "tls.mode: TLS cannot be turned on or off in an installed cluster, because updated and outdated members could not connect to each other; install a new release and move the data there" }}
{{- end }}
{{- range $volume, $spec := $had }}
{{- $wanted := get $.Values.storage $volume }}
{{- $size := include "pgvigil.claimSize" (dict "root" $ "name" $volume) }}
{{- if ne (include "pgvigil.bytes" $size) (include "pgvigil.bytes" $spec.resources.requests.storage) }}
{{- if include "pgvigil.laptop" $ }}
{{- fail (printf "topology=laptop: the volume size differs from the installed one, which cannot change; add --set storage.%s.size=%s. To run an installed cluster on fewer than three nodes, use --set antiAffinity=preferred instead of topology=laptop" $volume $spec.resources.requests.storage) }}
{{- end }}
{{- fail (printf "storage.%s.size: the installed StatefulSet has %s, and its volume claim templates are immutable. Enlarge each claim (kubectl patch pvc %s-%s-0 and so on), run `kubectl delete statefulset %s --cascade=orphan` and upgrade again" $volume $spec.resources.requests.storage $volume $name $name) }}
{{- end }}
{{- if ne (default "" $wanted.storageClass) (default "" $spec.storageClassName) }}
{{- fail (printf "storage.%s.storageClass: the installed StatefulSet has %q, and existing volumes cannot change their class. Run `kubectl delete statefulset %s --cascade=orphan` and upgrade again. Then recreate one member at a time, standbys first, waiting until it is ready: kubectl delete pvc data-POD etcd-POD --wait=false; kubectl delete pod POD" $volume (default "" $spec.storageClassName) $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
