{{- define "pgvigil.witnessConfig" -}}
{{ include "pgvigil.config" . }}
pgvigil:
  guard:
    etcd_socket: /run/pgvigil/etcd.sock
  {{- if include "pgvigil.certificates" . }}
  tls: {{ include "pgvigil.tlsConfig" . | nindent 4 }}
  {{- else if include "pgvigil.chosePlaintext" . }}
  tls: {mode: "off"}
  {{- end }}
  state_dir: /var/lib/etcd/pgvigil
  etcd: {{ include "pgvigil.etcdMembers" . | nindent 4 }}
    stop_patience: 100
{{- end }}

{{/* etcd's election timeout follows ttl, and is chosen before /config can be read. As on the data pods, a change of ttl
     replaces no pod. */}}
{{- define "pgvigil.witnessConfigWithTtl" -}}
{{ include "pgvigil.witnessConfig" . }}
bootstrap: {dcs: {{ pick (include "pgvigil.settings" . | fromYaml) "ttl" | toJson }}}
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
  # The controller lifts this once both voting data pods have nodes, so that the witness cannot take theirs.
  schedulingGates:
    - name: pgvigil/witness
  {{- /* A deleted witness stays while etcd needs its vote. Deleting a namespace waits for half of this period. */}}
  terminationGracePeriodSeconds: 120
  securityContext: {{ include "pgvigil.podSecurity" . | nindent 4 }}
  {{- /* It may share a node with a data pod that has no vote. */}}
  {{- include "pgvigil.affinity" (dict "root" . "part" "witness" "components" (list "data" "witness") "apart" (include "pgvigil.dataVoterSelector" .)) | nindent 2 }}
  {{- include "pgvigil.placement" (dict "root" . "part" "witness") | nindent 2 }}
  {{- /* It has no volume, so it can leave a lost node early. */}}
  tolerations:
    - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
    - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
    {{- with (include "pgvigil.scheduling" (dict "root" . "part" "witness") | fromYaml).tolerations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  initContainers:
    {{- include "pgvigil.prepareContainer" . | nindent 4 }}
    {{- include "pgvigil.etcdContainer" . | nindent 4 }}
  containers:
    - name: sidecar
      image: {{ include "pgvigil.image" (dict "root" . "image" .Values.sidecar.image) }}
      imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.sidecar.image) }}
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
        {{- include "pgvigil.passwdMounts" . | nindent 8 }}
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
