{{- if and (include "pgvigil.enabled" .) (include "pgvigil.pooler" .) }}
{{- $name := printf "%s-pooler" (include "pgvigil.fullname" .) }}
{{- $pooler := .Values.pooler }}
{{- $service := $pooler.service | default dict }}
{{- $selector := include "pgvigil.components" (dict "root" . "components" (list "pooler")) }}
{{- $replicas := ternary 1 ($pooler.replicas | default 2 | int) (or (not (empty .Values.singleInstance)) (eq .Values.topology "laptop")) }}
{{- $drain := ternary 90 (int $pooler.drainTimeout) (kindIs "invalid" $pooler.drainTimeout) }}
{{- $grace := add (include "pgvigil.poolerStopDelay" .) $drain ($pooler.stopTimeout | default 20) 5 }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
data:
  pooler.yml: | {{- include "pgvigil.poolerConfig" . | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labelsWith" (dict "root" . "more" (default dict $service.labels)) | nindent 4 }}
  {{- with $service.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type | default "ClusterIP" }}
  {{- if eq ($service.type | default "") "LoadBalancer" }}
  {{- with $service.loadBalancerSourceRanges | default .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- include "pgvigil.serviceFields" $service }}
  ipFamilyPolicy: PreferDualStack
  # A request to cancel a query is a new connection, and must reach the same pooler.
  sessionAffinity: {{ $service.sessionAffinity | default "ClientIP" }}
  selector:
    {{- include "pgvigil.selector" . | nindent 4 }}
    app.kubernetes.io/component: pooler
  ports:
    - {name: postgres, port: {{ .Values.service.port }}, targetPort: 6432{{ with $service.nodePort }}, nodePort: {{ . }}{{ end }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  replicas: {{ if .Values.hibernate }}0{{ else }}{{ $replicas }}{{ end }}
  revisionHistoryLimit: 2
  # A pooler waits for the primary, and a restore can take hours.
  progressDeadlineSeconds: 86400
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      {{- include "pgvigil.selector" . | nindent 6 }}
      app.kubernetes.io/component: pooler
  {{- /* Any change below makes clients reconnect, so it has neither the chart's version nor a checksum of the settings. */}}
  template:
    metadata:
      labels:
        {{- include "pgvigil.selector" . | nindent 8 }}
        app.kubernetes.io/component: pooler
        {{- with include "pgvigil.commonLabels" (dict "root" . "except" .Values.podLabels) | trim }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- include "pgvigil.meshLabels" . | trim | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations: {{ include "pgvigil.userPodAnnotations" . | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ $grace }}
      securityContext: {{ include "pgvigil.podSecurity" . | nindent 8 }}
      {{- include "pgvigil.affinity" (dict "root" . "part" "pooler" "own" (include "pgvigil.poolerAffinity" .)) | nindent 6 }}
      {{- include "pgvigil.placement" (dict "root" . "part" "pooler") | nindent 6 }}
      tolerations:
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        {{- with (include "pgvigil.scheduling" (dict "root" . "part" "pooler") | fromYaml).tolerations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      containers:
        - name: pooler
          image: {{ include "pgvigil.image" (dict "root" . "image" ($pooler.image | default .Values.sidecar.image)) }}
          imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" ($pooler.image | default .Values.sidecar.image)) }}
          command: [pgvigil-guard, --supervise, --grace, {{ quote $grace }}, --, pgvigil-pooler, /etc/pgvigil/pooler/pooler.yml]
          env:
            - {name: PGVIGIL_POOLER_DRAIN_TIMEOUT, value: {{ quote $drain }}}
            - {name: PGVIGIL_POOLER_MODE, value: {{ include "pgvigil.poolerMode" . }}}
          ports:
            - {name: postgres, containerPort: 6432}
            - {name: status, containerPort: 8009}
          livenessProbe:
            httpGet: {path: /liveness, port: status}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            {{- /* An older image, which its name need not reveal, lacks the second path. */}}
            httpGet: {path: {{ ternary "/readiness/session" "/readiness" (eq $pooler.mode "session") }}, port: status}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 3
          securityContext: {{ include "pgvigil.security" . | nindent 12 }}
          resources: {{ toYaml ($pooler.resources | default (dict "requests" (dict "cpu" "100m" "memory" "32Mi"))) | nindent 12 }}
          volumeMounts:
            - {name: run, mountPath: /run/pgvigil-pooler}
            - {name: config, mountPath: /etc/pgvigil/pooler, readOnly: true}
            {{- include "pgvigil.poolerPasswordMount" . | nindent 12 }}
            {{- if include "pgvigil.certificates" . }}
            - {name: tls, mountPath: /etc/pgvigil/tls, readOnly: true}
            {{- end }}
      volumes:
        - name: run
          emptyDir: {medium: Memory, sizeLimit: 4Mi}
        - name: config
          configMap: {name: {{ $name }}}
        {{- include "pgvigil.poolerPasswordVolume" . | nindent 8 }}
        {{- if include "pgvigil.certificates" . }}
        - name: tls
          projected:
            defaultMode: 0444
            sources:
              - secret: {name: {{ $name }}-tls, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
              # Only the CA: etcd would accept the members' certificate.
              - secret: {name: {{ include "pgvigil.fullname" . }}-server, items: [{key: ca.crt, path: ca.crt}]}
        {{- end }}
{{- if and .Values.podDisruptionBudget.enabled (gt $replicas 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: {{ $selector | nindent 4 }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  podSelector: {{ $selector | nindent 4 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - {port: 6432}
      {{- with .Values.networkPolicy.clients }}
      from: {{ toYaml . | nindent 8 }}
      {{- end }}
    - ports:
        - {port: 8009}
      {{- with .Values.networkPolicy.monitoring }}
      from: {{ toYaml . | nindent 8 }}
      {{- end }}
    # The primary logs in after a password change, and the controllers look for lost poolers.
    {{- range $component, $port := dict "data" 6432 "controller" 8009 }}
    - ports:
        - {port: {{ $port }}}
      from:
        - podSelector: {{ include "pgvigil.components" (dict "root" $ "components" (list $component)) | nindent 12 }}
    {{- end }}
  # Not etcd, and not the Kubernetes API.
  egress:
    - to:
        - podSelector: {{ include "pgvigil.components" (dict "root" . "components" (list "data")) | nindent 12 }}
      ports:
        - {port: 5432}
        - {port: 8008}
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        - {port: 5353, protocol: UDP} # OpenShift's
        - {port: 5353, protocol: TCP}
{{- end }}
{{- if or .Values.monitoring.podMonitor .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labelsWith" (dict "root" . "more" .Values.monitoring.labels) | nindent 4 }}
spec:
  selector: {{ $selector | nindent 4 }}
  podMetricsEndpoints:
    - port: status
      relabelings:
        # The alerts take a job with pgvigil in its name for a member.
        - {targetLabel: job, replacement: pooler}
        - {targetLabel: scope, replacement: {{ include "pgvigil.fullname" . | quote }}}
{{- end }}
{{ end -}}
