{{- if include "pgvigil.enabled" . }}
{{- $members := dict "root" . "components" (list "data" "witness") }}
{{- $controller := dict "root" . "components" (list "controller") }}
{{- if and .Values.podDisruptionBudget.enabled (not .Values.singleInstance) }}
# One member may go at a time. The controller exempts a second one if that is safe and a node holds both. Pods that
# a scale-in removes do not count as available.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "pgvigil.fullname" . }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  {{- if include "pgvigil.external" . }}
  maxUnavailable: 1
  selector: {{ include "pgvigil.components" $members | nindent 4 }}
      - {key: pgvigil/detached, operator: DoesNotExist}
  {{- else }}
  minAvailable: {{ .Values.replicas }}
  selector: {{ include "pgvigil.components" $members | nindent 4 }}
      - {key: pgvigil/budget-exempt, operator: NotIn, values: ["true"]}
      {{- with slice (include "pgvigil.possibleDataPods" . | fromJsonArray) (int .Values.replicas) }}
      - {key: statefulset.kubernetes.io/pod-name, operator: NotIn, values: {{ toJson . }}}
      {{- end }}
  {{- end }}
{{- if gt (int .Values.controller.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "pgvigil.fullname" . }}-controller
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector: {{ include "pgvigil.components" $controller | nindent 4 }}
{{- end }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "pgvigil.fullname" . }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  podSelector: {{ include "pgvigil.components" $members | nindent 4 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{ include "pgvigil.selector" . | nindent 14 }}
            {{- if include "pgvigil.pooler" . }}
            matchExpressions:
              - {key: app.kubernetes.io/component, operator: NotIn, values: [pooler]}
            {{- end }}
      ports: {{ include "pgvigil.memberPorts" . | nindent 8 }}
    {{- if include "pgvigil.pooler" . }}
    - from:
        - podSelector: {{ include "pgvigil.components" (dict "root" . "components" (list "pooler")) | nindent 12 }}
      ports:
        - {port: 5432}
        - {port: 8008}
    {{- end }}
    - ports:
        - {port: 5432}
      {{- with .Values.networkPolicy.clients }}
      from: {{ toYaml (concat . (($.Values.standbyCluster).peers | default list)) | nindent 8 }}
      {{- end }}
    {{- if and .Values.networkPolicy.monitoring .Values.networkPolicy.clients }}
    # The health checks of a proxy in a client's pod.
    - ports:
        - {port: 8008}
      from: {{ toYaml .Values.networkPolicy.clients | nindent 8 }}
    {{- end }}
    {{- include "pgvigil.monitoringRule" . | nindent 4 }}
    {{- if .Values.monitoring.postgres }}
    - ports:
        - {port: 9187}
      {{- with .Values.networkPolicy.monitoring }}
      from: {{ toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- with .Values.networkPolicy.ingress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  egress: {{ include "pgvigil.egress" . | nindent 4 }}
    {{- if include "pgvigil.pooler" . }}
    - to:
        - podSelector: {{ include "pgvigil.components" (dict "root" . "components" (list "pooler")) | nindent 12 }}
      ports:
        - {port: 6432}
    {{- end }}
    {{- with include "pgvigil.standbyEgress" . }}
    {{- trim . | nindent 4 }}
    {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "pgvigil.fullname" . }}-controller
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  podSelector: {{ include "pgvigil.components" $controller | nindent 4 }}
  policyTypes: [Ingress, Egress]
  ingress:
    {{- include "pgvigil.monitoringRule" . | nindent 4 }}
  egress:
    {{- include "pgvigil.egress" . | nindent 4 }}
    {{- if include "pgvigil.pooler" . }}
    - to:
        - podSelector: {{ include "pgvigil.components" (dict "root" . "components" (list "pooler")) | nindent 12 }}
      ports:
        - {port: 8009}
    {{- end }}
    # The Kubernetes API, wherever it is: of minikube 8443, of MicroK8s 16443.
    - ports:
        - {port: 443}
        - {port: 6443}
        - {port: 8443}
        - {port: 16443}
---
# `helm test`, the rehearsal of a major upgrade, and the pods that wait for a rollout.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "pgvigil.fullname" . }}-jobs
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  podSelector: {{ include "pgvigil.components" (dict "root" . "components" (concat (list "test" "rollout" "ready" "upgrade-check") (ternary (list "verify") list (not (empty ((.Values.backup).verify).schedule))))) | nindent 4 }}
  policyTypes: [Ingress, Egress]
  egress: {{ include "pgvigil.egress" . | nindent 4 }}
{{- end }}
{{ end -}}
