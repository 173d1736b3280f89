{{- if include "pgvigil.enabled" . }}
{{- $name := printf "%s-controller" (include "pgvigil.fullname" .) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  replicas: {{ if .Values.hibernate }}0{{ else if or .Values.singleInstance (include "pgvigil.laptop" .) }}1{{ else }}{{ .Values.controller.replicas }}{{ end }}
  revisionHistoryLimit: 2
  # Where there are as many nodes as controllers one more would find none.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels:
      {{- include "pgvigil.selector" . | nindent 6 }}
      app.kubernetes.io/component: controller
  template:
    metadata:
      labels:
        {{- include "pgvigil.basePodLabels" . | nindent 8 }}
        app.kubernetes.io/component: controller
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
        {{- include "pgvigil.userPodAnnotations" . | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      securityContext: {{ include "pgvigil.podSecurity" . | nindent 8 }}
      # A drain of the primary's node, or its loss, moves no controller at the same time, where there are nodes enough.
      {{- include "pgvigil.affinity" (dict "root" . "part" "controller" "components" (list "controller")
          "avoid" (include "pgvigil.components" (dict "root" . "components" (list "data")))) | nindent 6 }}
      {{- include "pgvigil.placement" (dict "root" . "part" "controller") | nindent 6 }}
      tolerations:
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        {{- with (include "pgvigil.scheduling" (dict "root" . "part" "controller") | fromYaml).tolerations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      containers:
        - name: controller
          image: {{ include "pgvigil.image" (dict "root" . "image" .Values.controller.image) }}
          imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.controller.image) }}
          env:
            - {name: PGVIGIL_RELEASE, value: {{ include "pgvigil.fullname" . | quote }}}
            {{- if .Values.nameOverride }}
            - name: PGVIGIL_POD_SELECTOR
              value: app.kubernetes.io/name={{ include "pgvigil.name" . }},app.kubernetes.io/instance={{ include "pgvigil.fullname" . }}
            {{- end }}
            - name: PGVIGIL_POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: PGVIGIL_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: PGVIGIL_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            {{- range $part, $value := include "pgvigil.roleLabel" . | fromYaml }}
            - {name: PGVIGIL_LABEL_{{ upper $part }}, value: {{ $value | quote }}}
            {{- end }}
            - {name: PGVIGIL_ROUTING, value: {{ .Values.routing }}}
            - {name: PGVIGIL_POSTGRES_PORT, value: {{ .Values.service.port | quote }}}
            - {name: PGVIGIL_CERTIFICATES, value: {{ include "pgvigil.tlsMode" . | replace "require" "auto" | quote }}}
            {{- with .Values.tls.names }}
            - {name: PGVIGIL_CERTIFICATE_NAMES, value: {{ join "," . | quote }}}
            {{- end }}
            - {name: PGVIGIL_CLUSTER_DOMAIN, value: {{ .Values.clusterDomain }}}
            {{- if include "pgvigil.external" . }}
            - {name: PGVIGIL_ETCD3_HOSTS, value: {{ join "," .Values.etcd.external.endpoints | quote }}}
            - {name: PGVIGIL_NAMESPACE, value: {{ include "pgvigil.folder" . }}}
            {{- else }}
            - name: PGVIGIL_ETCD3_HOSTS
              value: {{ range $i, $member := include "pgvigil.voters" . | splitList " " }}{{ if $i }},{{ end }}{{ $member }}.{{ include "pgvigil.domain" $ }}:2379{{ end }}
            {{- end }}
            {{- if include "pgvigil.external" . }}
            - {name: PGVIGIL_ETCD3_PROTOCOL, value: {{ ternary "https" "http" (ne .Values.etcd.external.secret "") }}}
            {{- if .Values.etcd.external.secret }}
            - {name: PGVIGIL_ETCD3_CACERT, value: /etc/pgvigil/etcd-tls/ca.crt}
            {{- end }}
            {{- if .Values.etcd.external.clientCertificate }}
            - {name: PGVIGIL_ETCD3_CERT, value: /etc/pgvigil/etcd-tls/tls.crt}
            - {name: PGVIGIL_ETCD3_KEY, value: /etc/pgvigil/etcd-tls/tls.key}
            {{- end }}
            {{- else }}
            - {name: PGVIGIL_ETCD3_PROTOCOL, value: auto}
            {{- end }}
            {{- include "pgvigil.externalEnv" . | nindent 12 }}
            {{- if .Values.postgresql.database }}
            - {name: PGVIGIL_APP_DATABASE, value: {{ .Values.postgresql.database | quote }}}
            - {name: PGVIGIL_APP_USER, value: {{ .Values.postgresql.owner | default .Values.postgresql.database | quote }}}
            {{- end }}
            {{- /* The controller cannot see which names a certificate of the user's own has. */}}
            {{- if not (or (.Values.postgresql.parameters).ssl_cert_file (((.Values.settings).postgresql).parameters).ssl_cert_file) }}
            - {name: PGVIGIL_READ_SERVICE, value: "true"}
            {{- end }}
            - {name: PGVIGIL_ROLES, value: "true"}
            {{- with .Values.existingSecret }}
            - {name: PGVIGIL_EXISTING_SECRET, value: {{ quote . }}}
            {{- end }}
            {{- if include "pgvigil.pooler" . }}
            - {name: PGVIGIL_POOLER, value: "true"}
            - {name: PGVIGIL_POOLER_HOLD_TIMEOUT, value: {{ .Values.pooler.holdTimeout | default 30 | int | quote }}}
            {{- end }}
            - {name: PGVIGIL_WATCH_NODES, value: {{ .Values.controller.watchNodes | quote }}}
            {{- if .Values.controller.acceptSlotLoss }}
            - {name: PGVIGIL_ACCEPT_SLOT_LOSS, value: "true"}
            {{- end }}
            {{- with .Values.spreadOver }}
            - {name: PGVIGIL_SPREAD_OVER, value: {{ quote . }}}
            {{- end }}
            - {name: PGVIGIL_LOG_LEVEL, value: {{ .Values.controller.logLevel }}}
          ports:
            - {name: rest, containerPort: 8008}
          livenessProbe:
            httpGet: {path: /healthz, port: rest}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: rest}
            periodSeconds: 2
          securityContext: {{ include "pgvigil.security" . | nindent 12 }}
          resources: {{ toYaml .Values.controller.resources | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- include "pgvigil.externalMount" . | nindent 12 }}
      volumes:
        - name: tmp
          emptyDir: {sizeLimit: 16Mi}
        {{- include "pgvigil.externalVolume" . | nindent 8 }}
{{ end -}}
