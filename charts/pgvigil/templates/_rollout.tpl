{{/* Parts of the pods that wait for a rollout. */}}

{{- define "pgvigil.waiterPod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ include "pgvigil.podSecurity" . | nindent 2 }}
{{- include "pgvigil.placement" (dict "root" . "part" "job") | nindent 0 }}
{{- with .Values.tolerations }}
tolerations: {{ toYaml . | nindent 2 }}
{{- end }}
volumes:
  - name: config
    configMap: {name: {{ include "pgvigil.fullname" . }}-config}
  {{- include "pgvigil.certificateVolume" (dict "root" . "secret" "client") | nindent 2 }}
  {{- include "pgvigil.externalVolume" . | nindent 2 }}
{{- end }}

{{- define "pgvigil.waiterContainer" -}}
image: {{ include "pgvigil.image" (dict "root" . "image" .Values.sidecar.image) }}
imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.sidecar.image) }}
securityContext: {{ include "pgvigil.security" . | nindent 2 }}
resources: {{ toYaml .Values.rolloutHook.resources | nindent 2 }}
{{- end }}

{{- define "pgvigil.waiterEnv" -}}
- {name: PGVIGIL_NAME, value: {{ include "pgvigil.fullname" . }}-0}
- {name: PGVIGIL_RESTAPI_CONNECT_ADDRESS, value: "{{ include "pgvigil.fullname" . }}-0.{{ include "pgvigil.domain" . }}:8008"}
- {name: PGVIGIL_POSTGRESQL_CONNECT_ADDRESS, value: "{{ include "pgvigil.fullname" . }}-0.{{ include "pgvigil.domain" . }}:5432"}
{{- range $name := list "SUPERUSER" "REPLICATION" "REWIND" }}
- {name: PGVIGIL_{{ $name }}_PASSWORD, value: unused}
{{- end }}
{{- end }}

{{- define "pgvigil.waiterAccess" -}}
# It reads etcd, by the file of a data pod, and needs none of the passwords that such a pod has.
env:
  {{- include "pgvigil.waiterEnv" . | nindent 2 }}
  - {name: PGVIGIL_RESTAPI_PASSWORD, value: unused}
  {{- include "pgvigil.externalEnv" . | nindent 2 }}
volumeMounts:
  - {name: config, mountPath: /etc/pgvigil/pgvigil.yml, subPath: data.yml, readOnly: true}
  {{- include "pgvigil.tlsMount" . | nindent 2 }}
  {{- include "pgvigil.externalMount" . | nindent 2 }}
{{- end }}
