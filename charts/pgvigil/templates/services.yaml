{{- if include "pgvigil.enabled" . -}}
# The pods by name, whether ready or not: they find each other before they are.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "pgvigil.fullname" . }}
  labels:
    {{- include "pgvigil.labels" . | nindent 4 }}
    {{- /* For the ServiceMonitor, because Argo CD's label tracking overwrites app.kubernetes.io/instance. */}}
    pgvigil/members-of: {{ include "pgvigil.fullname" . | quote }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- include "pgvigil.selector" . | nindent 4 }}
    pgvigil/member: "true"
  ports:
    - {name: postgres, port: 5432}
    - {name: rest, port: 8008}
    - {name: etcd, port: 2379}
    - {name: etcd-peers, port: 2380}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "pgvigil.fullname" . }}-primary
  labels: {{ include "pgvigil.labelsWith" (dict "root" . "more" (default dict .Values.service.labels)) | nindent 4 }}
  {{- /* Applications have its address in libpq-uri. A load balancer costs money, and a kept slice would go stale. */}}
  {{- $kept := ternary (dict "helm.sh/resource-policy" "keep") dict (and (eq .Values.service.type "ClusterIP") (eq .Values.routing "label")) }}
  {{- with merge (deepCopy (.Values.service.annotations | default dict)) $kept }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- include "pgvigil.serviceFields" .Values.service }}
  ipFamilyPolicy: PreferDualStack
  # The label is stricter than the probe, and faster.
  publishNotReadyAddresses: true
  selector:
    {{- include "pgvigil.selector" . | nindent 4 }}
    {{- if eq .Values.routing "label" }}
    {{ include "pgvigil.role" (dict "root" . "role" "primary") }}
    {{- else }}
    # Nobody: the controller writes a slice of its own. Without any selector Kubernetes would leave those that it made
    # before, which lead to a former primary for ever.
    app.kubernetes.io/component: nobody
    {{- end }}
  ports:
    - {name: postgres, port: {{ .Values.service.port }}, targetPort: 5432{{ with .Values.service.nodePort }}, nodePort: {{ . }}{{ end }}}
---
{{- /* Absent where an upgrade reuses the values of a release from before it. */}}
{{- $replicas := .Values.service.replicas | default dict }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "pgvigil.fullname" . }}-replicas
  labels: {{ include "pgvigil.labelsWith" (dict "root" . "more" (default dict $replicas.labels)) | nindent 4 }}
  {{- with $replicas.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $replicas.type | default .Values.service.type }}
  {{- if eq ($replicas.type | default .Values.service.type) "LoadBalancer" }}
  {{- with $replicas.loadBalancerSourceRanges | default .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- /* Without the primary's class it could be a public load balancer. */}}
  {{- $replicas = merge (deepCopy $replicas) (pick .Values.service "loadBalancerClass") }}
  {{- end }}
  {{- include "pgvigil.serviceFields" $replicas }}
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- include "pgvigil.selector" . | nindent 4 }}
    {{ include "pgvigil.role" (dict "root" . "role" (ternary "replica" "primary" (empty .Values.singleInstance))) }}
  ports:
    - {name: postgres, port: {{ .Values.service.port }}, targetPort: 5432{{ with $replicas.nodePort }}, nodePort: {{ . }}{{ end }}}
---
{{- /* It does not inherit the type, so that an upgrade opens no further load balancer. */}}
{{- $reads := .Values.service.reads | default dict }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "pgvigil.fullname" . }}-reads
  labels: {{ include "pgvigil.labelsWith" (dict "root" . "more" (default dict $reads.labels)) | nindent 4 }}
  {{- with $reads.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $reads.type | default "ClusterIP" }}
  {{- if eq (toString $reads.type) "LoadBalancer" }}
  {{- with $reads.loadBalancerSourceRanges | default .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- $reads = merge (deepCopy $reads) (pick .Values.service "loadBalancerClass") }}
  {{- end }}
  {{- include "pgvigil.serviceFields" $reads }}
  ipFamilyPolicy: PreferDualStack
  # The controller labels the ready standbys, or else the primary. Readiness removes a stale one while no controller acts.
  selector:
    {{- include "pgvigil.selector" . | nindent 4 }}
    pgvigil/reads: "true"
  ports:
    - {name: postgres, port: {{ .Values.service.port }}, targetPort: 5432{{ with $reads.nodePort }}, nodePort: {{ . }}{{ end }}}
{{ end -}}
