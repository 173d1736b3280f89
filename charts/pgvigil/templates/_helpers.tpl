{{- define "pgvigil.domain" -}}
{{ include "pgvigil.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "pgvigil.selector" -}}
app.kubernetes.io/name: {{ include "pgvigil.name" . }}
app.kubernetes.io/instance: {{ include "pgvigil.fullname" . }}
{{- end }}

{{/* Without the chart's version, so that a new one alone replaces no pod. */}}
{{- define "pgvigil.chartPodLabels" -}}
{{ include "pgvigil.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
app.kubernetes.io/version: {{ .Chart.AppVersion | splitList "+" | first | quote }}
{{- end }}

{{/* A label cannot hold the build metadata of a version, such as the +digest that Flux appends. */}}
{{- define "pgvigil.chartLabels" -}}
{{ include "pgvigil.chartPodLabels" . }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | splitList "+" | first | trunc 63 | trimAll "-." }}
{{- end }}

{{/* commonLabels without the removed (null) keys and the keys of `except`. */}}
{{- define "pgvigil.commonLabels" -}}
{{- range $key, $value := .root.Values.commonLabels }}
{{- if not (or (kindIs "invalid" $value) (hasKey (default dict $.except) $key)) }}
{{ quote $key }}: {{ quote $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "pgvigil.labels" -}}
{{ include "pgvigil.chartLabels" . }}{{ include "pgvigil.commonLabels" (dict "root" .) }}
{{- end }}

{{/* These two keep a pod out of service meshes, whose proxies etcd rejects. The user's own keys take precedence. */}}
{{- define "pgvigil.meshLabels" -}}
{{- range $key, $value := dict "sidecar.istio.io/inject" "false" "istio.io/dataplane-mode" "none" }}
{{- if not (hasKey (merge (dict) (default dict $.Values.podLabels) (default dict $.Values.podAnnotations) (default dict $.Values.commonLabels)) $key) }}
{{ $key }}: {{ quote $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "pgvigil.userPodAnnotations" -}}
{{ merge (dict) (default dict .Values.podAnnotations) (dict "linkerd.io/inject" "disabled") | toYaml }}
{{- end }}

{{/* For a pod that also gets podLabels, which take precedence over commonLabels. */}}
{{- define "pgvigil.basePodLabels" -}}
{{ include "pgvigil.chartPodLabels" . }}{{ include "pgvigil.commonLabels" (dict "root" . "except" .Values.podLabels) }}{{ include "pgvigil.meshLabels" . }}
{{- end }}

{{/* For an object with labels of its own in `more`, which take precedence over commonLabels. */}}
{{- define "pgvigil.labelsWith" -}}
{{- $common := include "pgvigil.commonLabels" (dict "root" .root "except" .more) -}}
{{ merge (print (include "pgvigil.chartLabels" .root) $common | fromYaml) .more | toYaml }}
{{- end }}

{{/* The key is absent when an upgrade reuses the values of an older release. */}}
{{- define "pgvigil.enabled" -}}
{{ if ne (toString .Values.enabled) "false" }}true{{ end }}
{{- end }}

{{- define "pgvigil.laptop" -}}
{{ if eq .Values.topology "laptop" }}true{{ end }}
{{- end }}

{{- define "pgvigil.claimSize" -}}
{{- $usual := ternary (dict "data" "2Gi" "etcd" "512Mi") (dict "data" "10Gi" "etcd" "1Gi") (eq .root.Values.topology "laptop") }}
{{- get (get .root.Values.storage .name) "size" | default (get $usual .name) }}
{{- end }}

{{/* A quantity of Kubernetes, which writes it in another way than a person: 1.5Gi comes back as 1536Mi. */}}
{{- define "pgvigil.bytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" . -}}
{{- $factor := get (dict "m" 0.001 "" 1.0 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024.0 "Mi" 1048576.0 "Gi" 1073741824.0
    "Ti" 1099511627776.0 "Pi" 1125899906842624.0) $unit -}}
{{- printf "%.0f" (mulf (trimSuffix $unit .) $factor) -}}
{{- end }}

{{- define "pgvigil.external" -}}
{{ if .Values.etcd.external.endpoints }}true{{ end }}
{{- end }}

{{/* Of an etcd that others use, too: releases of one name live in many namespaces. */}}
{{- define "pgvigil.folder" -}}
service/{{ .Release.Namespace }}
{{- end }}

{{- define "pgvigil.ttl" -}}
{{ get (dict "fast" 3 "quick" 10 "default" 10 "calm" 30) (toString .Values.ttl) | default .Values.ttl | int }}
{{- end }}

{{/* The role label: {key, primary, replica}. */}}
{{- define "pgvigil.roleLabel" -}}
{{- $presets := dict "patroni" (dict "key" "role" "primary" "primary" "replica" "replica")
    "spilo" (dict "key" "spilo-role" "primary" "master" "replica" "replica")
    "cloudnativepg" (dict "key" "cnpg.io/instanceRole" "primary" "primary" "replica" "replica") -}}
{{- $labels := .Values.controller.labels -}}
{{ if kindIs "map" $labels }}{{ toYaml $labels }}{{ else }}{{ toYaml (get $presets $labels) }}{{ end }}
{{- end }}

{{- define "pgvigil.role" -}}
{{- $label := include "pgvigil.roleLabel" .root | fromYaml -}}
{{ $label.key }}: {{ get $label .role | quote }}
{{- end }}

{{/* The dynamic settings that the values set: what a new cluster begins with, and what the controller keeps in force. */}}
{{- define "pgvigil.settings" -}}
{{- $mode := ternary true false (or (kindIs "invalid" .Values.synchronousMode) (has (toString .Values.synchronousMode) (list "on" "true"))) -}}
{{- if eq (toString .Values.synchronousMode) "quorum" }}{{ $mode = "quorum" }}{{ end -}}
{{- $all := ternary "hostssl" "host" (ne (include "pgvigil.tls" .) "") -}}
{{- $password := include "pgvigil.hbaPassword" . -}}
{{- $hba := list "local all postgres peer" "local all all scram-sha-256"
    (printf "%s replication replicator all scram-sha-256" $all) (printf "%s all rewinder all %s" $all $password) -}}
{{- if (.Values.settings).slots -}}
{{- /* Slot synchronization uses an ordinary connection. */ -}}
{{- $hba = append $hba (printf "%s postgres replicator all %s" $all $password) -}}
{{- end -}}
{{- if include "pgvigil.pooler" . -}}
{{- $hba = concat $hba (list (printf "%s postgres pgvigil_pooler all %s" $all $password) "host all pgvigil_pooler all reject") -}}
{{- end -}}
{{- if .Values.monitoring.postgres -}}
{{- $hba = concat $hba (list "host postgres postgres_exporter 127.0.0.1/32 scram-sha-256" "host all postgres_exporter all reject") -}}
{{- end -}}
{{- $hba = concat $hba (include "pgvigil.standbyHba" (dict "root" . "type" $all) | fromJsonArray) -}}
{{- $hba = concat $hba (include "pgvigil.clientHba" (dict "root" . "type" $all) | fromJsonArray) -}}
{{- $parameters := include "pgvigil.parameters" . | fromJson -}}
{{- if include "pgvigil.tls" . -}}
{{- $dir := include "pgvigil.tlsDir" . -}}
{{- $parameters = merge $parameters (dict "ssl" "on" "ssl_cert_file" (print $dir "/tls.crt")
    "ssl_key_file" (print $dir "/tls.key") "ssl_ca_file" (print $dir "/ca.crt")) -}}
{{- end -}}
{{- $own := dict "ttl" (include "pgvigil.ttl" . | int) "synchronous_mode" $mode
    "postgresql" (dict "use_pg_rewind" true "use_slots" true "parameters" $parameters "pg_hba" $hba) -}}
{{- if include "pgvigil.pooler" . }}{{ $_ := set $own "pooler_pause_timeout" (.Values.pooler.pauseTimeout | default 2 | int) }}{{ end -}}
{{- if include "pgvigil.standby" . }}{{ $_ := set $own "standby_cluster" (include "pgvigil.standbySection" . | fromJson) }}{{ end -}}
{{- if eq (toString .Values.ttl) "quick" }}{{ $_ := set $own "short_lease" 2 }}{{ end -}}
{{- if .Values.singleInstance }}{{ $_ := set $own "failsafe_mode" true }}{{ end -}}
{{- $settings := mergeOverwrite $own (deepCopy .Values.settings) -}}
{{- if not $settings.slots }}{{ $_ := unset $settings "slots" }}{{ end -}}
{{- /* Other modes omit synchronous_mode_strict; the controller then removes it from /config if the chart had set it. */}}
{{- if eq (toString .Values.synchronousMode) "strict" -}}
{{- $_ := set (set $settings "synchronous_mode" true) "synchronous_mode_strict" true -}}
{{- end -}}
{{- toYaml $settings -}}
{{- end }}

{{/* What all sidecars' files have in common. */}}
{{- define "pgvigil.config" -}}
scope: {{ include "pgvigil.fullname" . | quote }}
log: {level: {{ .Values.sidecar.logLevel }}, type: json}
restapi:
  listen: "*:8008"
  authentication: {username: pgvigil}
  {{- if include "pgvigil.tls" . }}
  certfile: {{ include "pgvigil.tlsDir" . }}/tls.crt
  keyfile: {{ include "pgvigil.tlsDir" . }}/tls.key
  cafile: {{ include "pgvigil.tlsDir" . }}/ca.crt
  verify_client: {{ .Values.restapi.verifyClient }}
ctl:
  cacert: {{ include "pgvigil.tlsDir" . }}/ca.crt
  certfile: {{ include "pgvigil.tlsDir" . }}/tls.crt
  keyfile: {{ include "pgvigil.tlsDir" . }}/tls.key
  {{- end }}
{{- if include "pgvigil.external" . }}
namespace: {{ include "pgvigil.folder" . }}
etcd3:
  hosts: {{ toJson .Values.etcd.external.endpoints }}
  {{- with .Values.etcd.external.secret }}
  protocol: https
  cacert: /etc/pgvigil/etcd-tls/ca.crt
  {{- if $.Values.etcd.external.clientCertificate }}
  cert: /etc/pgvigil/etcd-tls/tls.crt
  key: /etc/pgvigil/etcd-tls/tls.key
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "pgvigil.etcdMembers" -}}
{{- $scheme := include "pgvigil.scheme" . -}}
{{- $domain := include "pgvigil.domain" . -}}
data_dir: /var/lib/etcd/data
members:
{{- range $name := include "pgvigil.voters" . | splitList " " }}
  - name: {{ $name }}
    peer_url: {{ $scheme }}://{{ $name }}.{{ $domain }}:2380
    client_url: {{ $scheme }}://{{ $name }}.{{ $domain }}:2379
    api_url: {{ $scheme }}://{{ $name }}.{{ $domain }}:8008
{{- end }}
{{- end }}

{{- define "pgvigil.podSecurity" -}}
runAsNonRoot: true
{{- with .Values.podSecurityContext }}
{{- range $key, $value := . }}
{{- if not (kindIs "invalid" $value) }}
{{ $key }}: {{ $value | int64 }}
{{- end }}
{{- end }}
{{- end }}
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "pgvigil.security" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{/* `components` are spread over zones together; no two of them share a node, or none with what `apart` selects; nodes
without `avoid` come first. */}}
{{- define "pgvigil.chartAffinity" -}}
{{- $apart := default (include "pgvigil.components" .) .apart -}}
{{- $kind := default (ternary "preferred" "required" (eq .root.Values.topology "laptop")) .root.Values.antiAffinity -}}
{{- $required := and .root.Values.spreadOver .root.Values.spreadRequired (has "data" .components) -}}
{{- /* Volumes that were placed by counting all members may not fit a count of the voters, so that is opt-in. */ -}}
{{- $voters := and $required .root.Values.spreadMinDomains -}}
{{- if ne $kind "none" }}
affinity:
  podAntiAffinity:
    {{- if eq $kind "required" }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector: {{ $apart | nindent 10 }}
    {{- end }}
    {{- $soft := ternary (list $apart) list (eq $kind "preferred") }}
    {{- with .avoid }}{{ $soft = append $soft . }}{{ end }}
    {{- /* The spread counts the witness, so every zone would suit a third data pod equally. */}}
    {{- $copies := and .root.Values.spreadOver (eq .part "data") }}
    {{- if or $soft $voters $copies }}
    preferredDuringSchedulingIgnoredDuringExecution:
      {{- if $copies }}
      - weight: 100
        podAffinityTerm:
          topologyKey: {{ .root.Values.spreadOver }}
          labelSelector: {{ $apart | nindent 12 }}
      {{- end }}
      {{- if $voters }}
      - weight: 50
        podAffinityTerm:
          topologyKey: {{ .root.Values.spreadOver }}
          labelSelector: {{ include "pgvigil.components" . | nindent 12 }}
      {{- end }}
      {{- range $soft }}
      - weight: {{ ternary 100 50 (eq . $apart) }}
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector: {{ . | nindent 12 }}
      {{- end }}
    {{- end }}
{{- end }}
{{- with .root.Values.spreadOver }}
{{- /* A client-side apply would merge two constraints with the same key. */}}
topologySpreadConstraints:
  {{- if $voters }}
  - topologyKey: {{ . }}
    maxSkew: 1
    whenUnsatisfiable: DoNotSchedule
    minDomains: {{ $.root.Values.spreadMinDomains }}
    labelSelector: {{ include "pgvigil.components" $ | nindent 6 }}
      {{- if not (include "pgvigil.external" $.root) }}
        {{- /* Only the voters count. The list does not depend on replicas, so that scaling replaces no pod. */}}
        - key: statefulset.kubernetes.io/pod-name
          operator: NotIn
          values:
            {{- range untilStep 2 9 1 }}
            - {{ include "pgvigil.fullname" $.root }}-{{ . }}
            {{- end }}
      {{- end }}
  {{- else }}
  - topologyKey: {{ . }}
    maxSkew: 1
    whenUnsatisfiable: {{ if $required }}DoNotSchedule{{ else }}ScheduleAnyway{{ end }}
    labelSelector: {{ include "pgvigil.components" $ | nindent 6 }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "pgvigil.components" -}}
matchLabels: {{ include "pgvigil.selector" .root | nindent 2 }}
matchExpressions:
  - {key: app.kubernetes.io/component, operator: In, values: {{ toJson .components }}}
{{- end }}

{{/* The data pods that have a vote beside the witness. */}}
{{- define "pgvigil.dataVoterSelector" -}}
matchLabels: {{ include "pgvigil.selector" . | nindent 2 }}
matchExpressions:
  - {key: statefulset.kubernetes.io/pod-name, operator: In, values: [{{ include "pgvigil.fullname" . }}-0, {{ include "pgvigil.fullname" . }}-1]}
{{- end }}

{{/* The values of a Service that go into its spec as they are. */}}
{{- define "pgvigil.serviceFields" -}}
{{- range $key, $value := pick . "loadBalancerClass" "loadBalancerIP" "allocateLoadBalancerNodePorts" "healthCheckNodePort"
    "externalTrafficPolicy" "internalTrafficPolicy" "trafficDistribution" "externalIPs" "clusterIP" }}
  {{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}

{{- define "pgvigil.memberPorts" -}}
- {port: 5432}
- {port: 8008}
- {port: 2379}
- {port: 2380}
{{- end }}

{{- define "pgvigil.monitoringRule" -}}
- ports:
    - {port: 8008}
  {{- with .Values.networkPolicy.monitoring }}
  from: {{ toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* Each other, DNS, and what the values say. */}}
{{- define "pgvigil.egress" -}}
- to:
    - podSelector:
        matchLabels: {{ include "pgvigil.selector" . | nindent 10 }}
  ports: {{ include "pgvigil.memberPorts" . | nindent 4 }}
- ports:
    - {port: 53, protocol: UDP}
    - {port: 53, protocol: TCP}
    - {port: 5353, protocol: UDP} # OpenShift's
    - {port: 5353, protocol: TCP}
{{- with .Values.networkPolicy.egress }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The guard and the commit libraries for the containers of other images, and the names of the uid that they all run as. */}}
{{- define "pgvigil.prepareContainer" -}}
- name: prepare
  image: {{ include "pgvigil.image" (dict "root" . "image" .Values.sidecar.image) }}
  imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.sidecar.image) }}
  command:
    - /bin/sh
    - -ec
    - |
      cp /usr/local/bin/pgvigil-guard /run/pgvigil/guard
      {{- if .server }}
      find /usr/local/lib -name 'pgvigil_commit-*.so' -exec cp {} /run/pgvigil/ ';'
      {{- end }}
      {{- if .upgrades }}
      cp /usr/local/bin/pgvigil-upgrade /run/pgvigil/
      {{- end }}
      printf 'root:x:0:0:root:/root:/bin/sh\npostgres:x:%s:%s:PostgreSQL:/var/lib/postgresql:/bin/sh\n' "$(id -u)" "$(id -g)" >/run/pgvigil/passwd
      printf 'root:x:0:\npostgres:x:%s:\n' "$(id -g)" >/run/pgvigil/group
  securityContext: {{ include "pgvigil.security" . | nindent 4 }}
  resources: {{ toYaml .Values.sidecar.resources | nindent 4 }}
  volumeMounts:
    - {name: run, mountPath: /run/pgvigil}
{{- end }}

{{- define "pgvigil.passwdMounts" -}}
- {name: run, mountPath: /etc/passwd, subPath: passwd, readOnly: true}
- {name: run, mountPath: /etc/group, subPath: group, readOnly: true}
{{- end }}

{{- define "pgvigil.etcdContainer" -}}
- name: etcd
  image: {{ include "pgvigil.image" (dict "root" . "image" .Values.etcd.image) }}
  imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.etcd.image) }}
  restartPolicy: Always
  command: [/run/pgvigil/guard, --socket, /run/pgvigil/etcd.sock, --lock, /var/lib/etcd/lock, --no-deadline, --grace, {{ .Values.terminationGracePeriodSeconds | quote }}]
  ports:
    - {name: etcd, containerPort: 2379}
    - {name: etcd-peers, containerPort: 2380}
  securityContext: {{ include "pgvigil.security" . | nindent 4 }}
  resources: {{ toYaml .Values.etcd.resources | nindent 4 }}
  volumeMounts:
    - {name: run, mountPath: /run/pgvigil}
    - {name: tmp, mountPath: /tmp, subPath: etcd}
    - {name: etcd, mountPath: /var/lib/etcd}
    {{- include "pgvigil.passwdMounts" . | nindent 4 }}
    {{- include "pgvigil.tlsMount" . | nindent 4 }}
{{- end }}

{{/* Your own etcd: its files and its user. */}}
{{- define "pgvigil.externalMount" -}}
{{- if .Values.etcd.external.secret }}
- {name: etcd-tls, mountPath: /etc/pgvigil/etcd-tls, readOnly: true}
{{- end }}
{{- end }}

{{- define "pgvigil.externalEnv" -}}
{{- with .Values.etcd.external.secret }}
- name: PGVIGIL_ETCD3_USERNAME
  valueFrom: {secretKeyRef: {name: {{ . }}, key: username, optional: true}}
- name: PGVIGIL_ETCD3_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ . }}, key: password, optional: true}}
{{- end }}
{{- end }}

{{- define "pgvigil.externalVolume" -}}
{{- with .Values.etcd.external.secret }}
- name: etcd-tls
  secret: {secretName: {{ . }}, defaultMode: 0440}
{{- end }}
{{- end }}

{{- define "pgvigil.tlsVolume" -}}
{{- include "pgvigil.certificateVolume" (dict "root" . "secret" "server") }}
{{- include "pgvigil.externalVolume" . }}
{{- end }}

{{- define "pgvigil.probes" -}}
livenessProbe:
  httpGet: {path: /liveness, port: rest, scheme: {{ include "pgvigil.scheme" . | upper }}}
  periodSeconds: 5
  timeoutSeconds: 3
  failureThreshold: 6
  terminationGracePeriodSeconds: 5
readinessProbe:
  httpGet: {path: "/readiness?mode=sustained", port: rest, scheme: {{ include "pgvigil.scheme" . | upper }}}
  periodSeconds: 1
  timeoutSeconds: 1
  failureThreshold: 2
{{- end }}

{{- define "pgvigil.podAnnotations" -}}
cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: {{ .volumes }}
kubectl.kubernetes.io/default-container: {{ .container }}
pgvigil/config: {{ .config | sha256sum | trunc 16 | quote }}
{{ include "pgvigil.userPodAnnotations" .root }}
{{- end }}

{{/* What the controller has to bring about: the pods, and the settings, for which no pod is made anew. It compares the text
     between the objects that carry it. */}}
{{- define "pgvigil.revision" -}}
{{ printf "%s\n%s\n%s" (include "pgvigil.dataTemplate" .) (include "pgvigil.witnessTemplate" .) (include "pgvigil.settings" .)
    | print (int .Values.replicas) (include "pgvigil.declared" .) (include "pgvigil.restoreRevision" .) | sha256sum | trunc 16 }}
{{- end }}
