{{- if and (include "pgvigil.enabled" .) (include "pgvigil.rehearsedImages" .) (ne (toString ((.Values.upgrade).check).enabled) "false") }}
{{- $wanted := include "pgvigil.rehearsedImages" . }}
{{- $images := splitList " " $wanted | rest }}
{{- $name := include "pgvigil.fullname" . }}
{{- $accept := .Values.upgrade.accept | default list | join "," }}
# Rehearses a major upgrade before Helm changes anything. Its ConfigMap and Secrets are those of the installed revision.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-upgrade-check
  labels:
    {{- include "pgvigil.labels" . | nindent 4 }}
    app.kubernetes.io/component: upgrade-check
  annotations:
    {{- /* Helm can roll back to a revision that this hook has refused. */}}
    helm.sh/hook: pre-upgrade{{ if hasPrefix "upgrade" $wanted }},pre-rollback{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-succeeded,hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 7200
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "pgvigil.basePodLabels" . | nindent 8 }}
        app.kubernetes.io/component: upgrade-check
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations: {{ include "pgvigil.userPodAnnotations" . | nindent 8 }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{ include "pgvigil.podSecurity" . | nindent 8 }}
      {{- include "pgvigil.placement" (dict "root" . "part" "job") | nindent 6 }}
      {{- with .Values.tolerations }}
      tolerations: {{ toYaml . | nindent 8 }}
      {{- end }}
      initContainers:
        {{- include "pgvigil.prepareContainer" (dict "Values" .Values "upgrades" true) | nindent 8 }}
        {{- include "pgvigil.upgradeInit" (dict "root" . "old" (first $images) "new" (last $images)) | trim | nindent 8 }}
        # Helm shows only the log of the last container, which therefore reports this one's obstacle.
        - name: members
          command:
            - /bin/sh
            - -ec
            - |
              {{- .Files.Get "files/ask-leader.sh" | replace "$" "$$" | trim | nindent 14 }}
            - members
            {{- with $accept }}
            - --accept={{ . }}
            {{- end }}
          {{- include "pgvigil.waiterContainer" . | nindent 10 }}
          env:
            {{- include "pgvigil.waiterEnv" . | nindent 12 }}
            - {name: WANTED, value: {{ $wanted | quote }}}
            - name: INSTALLED
              valueFrom: {configMapKeyRef: {name: {{ $name }}-config, key: upgrade, optional: true}}
            - name: PGVIGIL_RESTAPI_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ $name }}-credentials, key: restapi-password, optional: true}}
            {{- include "pgvigil.externalEnv" . | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /previous, subPath: previous}
            - {name: config, mountPath: /etc/pgvigil/config, readOnly: true}
            {{- include "pgvigil.tlsMount" . | nindent 12 }}
            {{- include "pgvigil.externalMount" . | nindent 12 }}
      containers:
        - name: rehearsal
          image: {{ include "pgvigil.image" (dict "root" . "image" (last $images)) }}
          imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" (last $images)) }}
          command:
            - /bin/sh
            - -ec
            - |
              {{- print (include "pgvigil.findPrograms" .) "\n" (.Files.Get "files/rehearse.sh") | replace "$" "$$" | trim | nindent 14 }}
            - rehearse
            - --user=postgres
            - --old-bin=/usr/pgsql-previous/bin
            - --scratch=/scratch
            - --hold={{ if include "pgvigil.pooler" . }}{{ .Values.pooler.holdTimeout | default 30 | int }}{{ else }}0{{ end }}
            - --accept={{ $accept }}
          env:
            - {name: PGHOST, value: {{ $name }}-primary}
            - {name: PGPORT, value: {{ .Values.service.port | quote }}}
            - {name: PGCONNECT_TIMEOUT, value: "10"}
            - name: PGPASSWORD
              valueFrom: {secretKeyRef: {name: {{ $name }}-credentials, key: superuser-password, optional: true}}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {{ include "pgvigil.security" . | nindent 12 }}
          resources: {{ toYaml ((.Values.upgrade.check).resources | default (dict "requests" (dict "cpu" "100m" "memory" "256Mi"))) | nindent 12 }}
          volumeMounts:
            - {name: run, mountPath: /run/pgvigil, readOnly: true}
            - {name: tmp, mountPath: /usr/pgsql-previous, subPath: previous, readOnly: true}
            - {name: tmp, mountPath: /scratch, subPath: scratch}
            - {name: tmp, mountPath: /tmp, subPath: tmp}
            {{- include "pgvigil.passwdMounts" . | nindent 12 }}
      volumes:
        - name: run
          emptyDir: {medium: Memory, sizeLimit: 16Mi}
        - name: tmp
          emptyDir: {sizeLimit: 20Gi}
        - name: config
          configMap: {name: {{ $name }}-config, optional: true}
        {{- if include "pgvigil.certificates" . }}
        - name: {{ include "pgvigil.tlsVolumeName" . }}
          secret: {secretName: {{ $name }}-client, defaultMode: 0440, optional: true}
        {{- end }}
        {{- include "pgvigil.externalVolume" . | nindent 8 }}
{{ end -}}
