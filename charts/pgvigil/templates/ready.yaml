{{- if and (include "pgvigil.enabled" .) (ne (toString (.Values.readyCheck).enabled) "false") }}
# Helm's --wait, Flux and Argo CD cannot tell when a StatefulSet with OnDelete is up to date. They wait for this
# Deployment instead, whose pod starts once the cluster runs this revision and is healthy.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "pgvigil.fullname" . }}-ready
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
spec:
  replicas: {{ if .Values.hibernate }}0{{ else }}1{{ end }}
  revisionHistoryLimit: 0
  # A restore can take hours; the caller has its own timeout.
  progressDeadlineSeconds: 86400
  # The pod of an earlier revision must not answer for a rollback.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "pgvigil.selector" . | nindent 6 }}
      app.kubernetes.io/component: ready
  template:
    metadata:
      labels:
        {{- include "pgvigil.basePodLabels" . | nindent 8 }}
        app.kubernetes.io/component: ready
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations: {{ include "pgvigil.userPodAnnotations" . | nindent 8 }}
    spec:
      # Also removes the pod from a lost node, where it would block Recreate.
      terminationGracePeriodSeconds: 0
      {{- /* Placed like the controller, because the database's nodes may have no room. */}}
      {{- $values := deepCopy .Values }}
      {{- range $key, $value := include "pgvigil.scheduling" (dict "root" . "part" "controller") | fromYaml }}
      {{- $_ := set $values $key $value }}
      {{- end }}
      {{- include "pgvigil.waiterPod" (dict "Values" $values "Release" .Release "Chart" .Chart) | nindent 6 }}
      initContainers:
        - name: rollout
          # Each attempt reads the certificates again.
          command: [/bin/sh, -c, 'until pgvigilctl rollout {{ include "pgvigil.revision" . }} --wait --timeout 60; do sleep 1; done']
          {{- include "pgvigil.waiterContainer" . | nindent 10 }}
          {{- include "pgvigil.waiterAccess" . | nindent 10 }}
      containers:
        - name: ready
          command: [sleep, infinity]
          readinessProbe:
            exec: {command: [bash, -c, ": </dev/tcp/{{ include "pgvigil.fullname" . }}-primary/{{ .Values.service.port }}"]}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- include "pgvigil.waiterContainer" . | nindent 10 }}
{{ end -}}
