{{- if include "pgvigil.enabled" . }}
{{- if .Values.rolloutHook.enabled }}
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
  activeDeadlineSeconds: {{ add .Values.rolloutHook.timeoutSeconds 60 }}
  template:
    metadata:
      labels:
        {{- include "pgvigil.labels" . | nindent 8 }}
        app.kubernetes.io/component: rollout
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{ include "pgvigil.podSecurity" . | nindent 8 }}
      {{- include "pgvigil.placement" (dict "root" . "part" "job") | nindent 6 }}
      {{- with .Values.tolerations }}
      tolerations: {{ toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: rollout
          image: {{ include "pgvigil.image" (dict "root" . "image" .Values.sidecar.image) }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [pgvigilctl, rollout, {{ include "pgvigil.revision" . | quote }}, --wait, --timeout, {{ .Values.rolloutHook.timeoutSeconds | quote }}]
          # It reads etcd, by the file of a data pod, and needs none of the passwords that such a pod has.
          env:
            - {name: PGVIGIL_NAME, value: {{ include "pgvigil.fullname" . }}-0}
            - {name: PGVIGIL_RESTAPI_CONNECT_ADDRESS, value: "{{ include "pgvigil.fullname" . }}-0.{{ include "pgvigil.domain" . }}:8008"}
            - {name: PGVIGIL_POSTGRESQL_CONNECT_ADDRESS, value: "{{ include "pgvigil.fullname" . }}-0.{{ include "pgvigil.domain" . }}:5432"}
            {{- range $name := list "SUPERUSER" "REPLICATION" "REWIND" "RESTAPI" }}
            - {name: PGVIGIL_{{ $name }}_PASSWORD, value: unused}
            {{- end }}
            {{- include "pgvigil.externalEnv" . | nindent 12 }}
          securityContext: {{ include "pgvigil.security" . | nindent 12 }}
          resources: {{ toYaml .Values.rolloutHook.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/pgvigil/pgvigil.yml, subPath: data.yml, readOnly: true}
            {{- include "pgvigil.tlsMount" . | nindent 12 }}
            {{- include "pgvigil.externalMount" . | nindent 12 }}
      volumes:
        - name: config
          configMap: {name: {{ include "pgvigil.fullname" . }}-config}
        {{- include "pgvigil.certificateVolume" (dict "root" . "secret" "client") | nindent 8 }}
        {{- include "pgvigil.externalVolume" . | nindent 8 }}
{{- end }}
{{ end -}}
