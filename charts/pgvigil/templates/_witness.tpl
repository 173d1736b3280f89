{{- define "pgvigil.witnessConfig" -}}
{{ include "pgvigil.config" . }}
pgvigil:
  guard:
    etcd_socket: /run/pgvigil/etcd.sock
  {{- if include "pgvigil.certificates" . }}
  tls: {{ include "pgvigil.tlsConfig" . | nindent 4 }}
  {{- end }}
  state_dir: /var/lib/etcd/pgvigil
  etcd: {{ include "pgvigil.etcdMembers" . | nindent 4 }}
    stop_patience: 100
{{- end }}

{{/* A voter that is installed and not ready; nothing where all are, or where this is no upgrade of a living cluster. */}}
{{- define "pgvigil.awayVoter" -}}
{{- $witness := lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-witness" (include "pgvigil.fullname" .)) }}
{{- if gt (int (dig "status" "readyReplicas" 0 $witness)) 0 }}
{{- range $name := list (printf "%s-1" (include "pgvigil.fullname" .)) (printf "%s-0" (include "pgvigil.fullname" .)) }}
{{- $ready := false }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $name) }}
{{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) }}
{{- end }}
{{- if not $ready }}{{ $name }} {{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The voters for whose sake the witness stays as it is: two votes are left, and its own is one of them. Nothing where none is
     away, or where this upgrade would not change it. */}}
{{- define "pgvigil.keptFor" -}}
{{- $witness := lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-witness" (include "pgvigil.fullname" .)) }}
{{- if ne (dig "metadata" "annotations" "pgvigil/template" "" $witness) (include "pgvigil.witnessTemplate" . | sha256sum | trunc 16) }}
{{- include "pgvigil.awayVoter" . }}
{{- end }}
{{- end }}

{{- define "pgvigil.witnessTemplate" -}}
metadata:
  labels:
    {{- include "pgvigil.basePodLabels" . | nindent 4 }}
    app.kubernetes.io/component: witness
    pgvigil/member: "true"
    {{- with .Values.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  annotations:
    {{- include "pgvigil.podAnnotations" (dict "root" . "container" "sidecar" "volumes" "run,tmp,etcd"
        "config" (include "pgvigil.witnessConfig" .)) | nindent 4 }}
spec:
  hostname: {{ include "pgvigil.fullname" . }}-witness
  subdomain: {{ include "pgvigil.fullname" . }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- /* A Deployment replaces it without asking whether a data pod is down: then it stays until that one votes again.
         Not for longer, since a namespace that is deleted waits for half of this. */}}
  terminationGracePeriodSeconds: 120
  securityContext: {{ include "pgvigil.podSecurity" . | nindent 4 }}
  {{- /* Beside a third data pod it may be: that one has no vote. */}}
  {{- include "pgvigil.affinity" (dict "root" . "part" "witness" "components" (list "data" "witness") "apart" (include "pgvigil.votingData" .)
      "after" (printf "%s-1" (include "pgvigil.fullname" .))) | nindent 2 }}
  {{- include "pgvigil.placement" (dict "root" . "part" "witness") | nindent 2 }}
  {{- /* It has no data: elsewhere it is as good as here, soon. */}}
  tolerations:
    - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
    - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
    {{- with (include "pgvigil.scheduling" (dict "root" . "part" "witness") | fromYaml).tolerations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  initContainers:
    {{- include "pgvigil.init" . | nindent 4 }}
    {{- include "pgvigil.etcd" . | nindent 4 }}
  containers:
    - name: sidecar
      image: {{ include "pgvigil.image" (dict "root" . "image" .Values.sidecar.image) }}
      imagePullPolicy: {{ .Values.imagePullPolicy }}
      command: [pgvigil-guard, --supervise, --grace, "120", --, pgvigil-sidecar, --witness, /etc/pgvigil/pgvigil.yml]
      env:
        - {name: PGVIGIL_NAME, value: {{ include "pgvigil.fullname" . }}-witness}
        - {name: PGVIGIL_RESTAPI_CONNECT_ADDRESS, value: "{{ include "pgvigil.fullname" . }}-witness.{{ include "pgvigil.domain" . }}:8008"}
        {{- include "pgvigil.passwordEnv" (dict "root" . "roles" (list "restapi")) | trim | nindent 8 }}
      ports:
        - {name: rest, containerPort: 8008}
      {{- include "pgvigil.probes" . | nindent 6 }}
      securityContext: {{ include "pgvigil.security" . | nindent 8 }}
      resources: {{ toYaml .Values.sidecar.resources | nindent 8 }}
      volumeMounts:
        - {name: run, mountPath: /run/pgvigil}
        - {name: tmp, mountPath: /tmp, subPath: sidecar}
        - {name: config, mountPath: /etc/pgvigil/pgvigil.yml, subPath: witness.yml, readOnly: true}
        - {name: etcd, mountPath: /var/lib/etcd}
        {{- include "pgvigil.passwordMount" . | nindent 8 }}
        {{- include "pgvigil.names" . | nindent 8 }}
        {{- include "pgvigil.tlsMount" . | nindent 8 }}
  volumes:
    - name: run
      emptyDir: {medium: Memory, sizeLimit: 16Mi}
    - name: tmp
      emptyDir: {sizeLimit: 64Mi}
    - name: etcd
      emptyDir: {sizeLimit: 2Gi}
    {{- include "pgvigil.passwordVolume" (dict "root" . "only" "restapi-password") | nindent 4 }}
    - name: config
      configMap: {name: {{ include "pgvigil.fullname" . }}-config}
    {{- include "pgvigil.tlsVolume" . | nindent 4 }}
{{- end }}
