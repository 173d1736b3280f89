{{- if include "pgvigil.enabled" . }}
{{- if and .Values.rolloutHook.enabled (not .Values.hibernate) }}
{{- $timeout := add .Values.rolloutHook.timeoutSeconds (include "pgvigil.warmingSeconds" .) }}
# After an upgrade or a rollback: waits until the controller has rolled the pods to what the chart says now.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "pgvigil.fullname" . }}-rollout
  labels:
    {{- include "pgvigil.labels" . | nindent 4 }}
    app.kubernetes.io/component: rollout
  annotations:
    helm.sh/hook: post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ add $timeout 60 }}
  template:
    metadata:
      labels:
        {{- include "pgvigil.labels" . | nindent 8 }}
        app.kubernetes.io/component: rollout
        {{- include "pgvigil.meshLabels" (dict "Values" (pick .Values "commonLabels")) | trim | nindent 8 }}
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
      {{- include "pgvigil.waiterPod" . | nindent 6 }}
      containers:
        - name: rollout
          command: [pgvigilctl, rollout, {{ include "pgvigil.revision" . | quote }}, --wait, --timeout, {{ $timeout | quote }}]
          {{- include "pgvigil.waiterContainer" . | nindent 10 }}
          {{- include "pgvigil.waiterAccess" . | nindent 10 }}
{{- end }}
{{ end -}}
