{{- if include "pgvigil.enabled" . }}
{{- $name := printf "%s-controller" (include "pgvigil.fullname" .) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
  {{- with (.Values.serviceAccount).annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
# Only the controller's pods mount its token, and say so themselves.
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: {{ include "pgvigil.possibleDataPods" . }}
    verbs: [delete]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list, watch, create]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    resourceNames: {{ include "pgvigil.possibleClaims" . }}
    verbs: [patch, delete]
  {{- if .Values.podDisruptionBudget.enabled }}
  # For the pods that a delayed scale-in keeps.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [create]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    resourceNames: [{{ include "pgvigil.possibleDataPods" . | fromJsonArray | join "-detached, " }}-detached]
    verbs: [delete]
  {{- end }}
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ include "pgvigil.fullname" . }}]
    verbs: [get, list, watch, patch]
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [{{ include "pgvigil.fullname" . }}-witness]
    verbs: [get, list, watch, patch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $name }}]
    verbs: [get, update]
  {{- if eq .Values.routing "slice" }}
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices, endpointslices/restricted]
    verbs: [create]
  {{- end }}
  - apiGroups: [""]
    resources: [services]
    resourceNames: [{{ include "pgvigil.fullname" . }}-primary]
    verbs: [list, watch]
  # With `label`, too: a controller of before the change goes on, the next one takes the slices away.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    resourceNames: [{{ include "pgvigil.fullname" . }}-primary-ipv4, {{ include "pgvigil.fullname" . }}-primary-ipv6]
    verbs: [patch, delete]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ include "pgvigil.fullname" . }}-settings]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ range $i, $secret := list "credentials" "app" "ca" "server" "client" }}{{ if $i }}, {{ end }}{{ include "pgvigil.fullname" $ }}-{{ $secret }}{{ end }}]
    verbs: [get, list, watch, patch]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ include "pgvigil.fullname" . }}-source-named]
    verbs: [patch]
  {{- if include "pgvigil.pooler" . }}
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ include "pgvigil.fullname" . }}-pooler, {{ include "pgvigil.fullname" . }}-pooler-tls]
    verbs: [get, list, watch, patch]
  {{- end }}
  {{- include "pgvigil.rolesRules" . | nindent 2 }}
  {{- with .Values.existingSecret }}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ quote . }}]
    verbs: [get, list, watch]
  {{- end }}
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
{{- if .Values.controller.watchNodes }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ .Release.Namespace }}-{{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
{{ end -}}
