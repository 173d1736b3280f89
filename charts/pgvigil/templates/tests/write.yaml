{{- if include "pgvigil.enabled" . -}}
{{- $restricted := include "pgvigil.ownSuperuserRule" . -}}
# Writes through the primary's Service and reads it back through the replicas'.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "pgvigil.fullname" . }}-test
  labels:
    {{- include "pgvigil.labels" . | nindent 4 }}
    app.kubernetes.io/component: test
    {{- include "pgvigil.meshLabels" (dict "Values" (pick .Values "commonLabels")) | trim | nindent 4 }}
  annotations:
    linkerd.io/inject: disabled
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{ include "pgvigil.podSecurity" . | nindent 4 }}
  {{- include "pgvigil.placement" (dict "root" . "part" "job") | nindent 2 }}
  {{- with .Values.tolerations }}
  tolerations: {{ toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: psql
      image: {{ include "pgvigil.image" (dict "root" . "image" .Values.postgres.image) }}
      imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.postgres.image) }}
      securityContext: {{ include "pgvigil.security" . | nindent 8 }}
      resources: {{ toYaml .Values.rolloutHook.resources | nindent 8 }}
      env:
        - name: PGPASSWORD
          valueFrom: {secretKeyRef: {name: {{ include "pgvigil.fullname" . }}-credentials, key: {{ if $restricted }}rewind{{ else }}superuser{{ end }}-password}}
        - {name: PGUSER, value: {{ if $restricted }}rewinder{{ else }}postgres{{ end }}}
        {{- include "pgvigil.clientEnv" . | nindent 8 }}
        - {name: PGDATABASE, value: postgres}
        - {name: PGOPTIONS, value: -c search_path=pg_catalog}
        - {name: PGCONNECT_TIMEOUT, value: "3"}
        - {name: PGPORT, value: {{ .Values.service.port | quote }}}
      command:
        - /bin/sh
        - -ec
        - |
          {{- include "pgvigil.findPrograms" . | nindent 10 }}
          PGPASSWORD=$(printf %s "$PGPASSWORD" | tr -d '\r\n')
          {{- if include "pgvigil.standby" . }}
          # A standby cluster accepts no writes, and may have the remote's passwords.
          for service in primary replicas; do
            until pg_isready -h {{ include "pgvigil.fullname" . }}-$service; do sleep 1; done
          done
          exit 0
          {{- end }}
          # This follows a commit, because a table could be another role's, with triggers. The large object makes
          # it a real write, which fails on a read-only primary and waits for the synchronous standby.
          until mark=$(psql -X -A -t -h {{ include "pgvigil.fullname" . }}-primary -c "SELECT txid_current() FROM lo_unlink(lo_create(0))"); do sleep 1; done
          until psql -X -A -t -h {{ include "pgvigil.fullname" . }}-replicas -c "SELECT txid_status($mark)" | grep -qx committed; do sleep 1; done
          echo "written to the primary and read from a replica: $mark"
      volumeMounts:
        - {name: run, mountPath: /tmp}
        - {name: ca, mountPath: /etc/pgvigil-ca, readOnly: true}
  volumes:
    {{- include "pgvigil.caVolume" . | nindent 4 }}
    - name: run
      emptyDir: {sizeLimit: 16Mi}
{{ end -}}
