{{- if and (include "pgvigil.enabled" .) (include "pgvigil.backup" .) (.Values.backup.verify).schedule }}
{{- $verify := .Values.backup.verify }}
{{- $repository := dict "root" . "repo" .Values.backup "name" "backup" }}
{{- $parameters := (include "pgvigil.settings" . | fromYaml).postgresql.parameters }}
{{- /* backup.extraEnv takes precedence. Server-side apply refuses a name that occurs twice. */}}
{{- $overridden := dict }}
{{- range .Values.backup.extraEnv }}{{ $_ := set $overridden .name true }}{{ end }}
{{- $env := list }}
{{- range .Values.postgres.extraEnv }}{{ if not (hasKey $overridden .name) }}{{ $env = append $env . }}{{ end }}{{ end }}
{{- $env = concat $env (.Values.backup.extraEnv | default list) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "pgvigil.fullname" . }}-verify
  labels:
    {{- include "pgvigil.labels" . | nindent 4 }}
    app.kubernetes.io/component: verify
spec:
  schedule: {{ quote $verify.schedule }}
  {{- if .Values.hibernate }}
  suspend: true
  {{- end }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: {{ $verify.timeoutSeconds | default 43200 | int }}
      # The scratch volume exists as long as the pod does. The result is in the repository.
      ttlSecondsAfterFinished: 7200
      template:
        metadata:
          labels:
            {{- include "pgvigil.basePodLabels" . | nindent 12 }}
            app.kubernetes.io/component: verify
            {{- with .Values.podLabels }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          annotations: {{ include "pgvigil.userPodAnnotations" . | nindent 12 }}
        spec:
          restartPolicy: Never
          serviceAccountName: {{ include "pgvigil.dataAccount" . }}
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {{ include "pgvigil.podSecurity" . | nindent 12 }}
          {{- include "pgvigil.placement" (dict "root" . "part" "job") | nindent 10 }}
          {{- with .Values.tolerations }}
          tolerations: {{ toYaml . | nindent 12 }}
          {{- end }}
          initContainers:
            {{- include "pgvigil.prepareContainer" . | nindent 12 }}
            {{- include "pgvigil.pgbackrestInit" . | nindent 12 }}
            {{- with (.Values.upgrade).from }}
            {{- include "pgvigil.upgradeInit" (dict "root" $ "old" . "new" $.Values.postgres.image) | trim | nindent 12 }}
            {{- end }}
          containers:
            - name: verify
              image: {{ include "pgvigil.image" (dict "root" . "image" .Values.postgres.image) }}
              imagePullPolicy: {{ include "pgvigil.pullPolicy" (dict "root" . "image" .Values.postgres.image) }}
              command:
                - /bin/sh
                - -ec
                - |
                  {{- include "pgvigil.findPrograms" . | replace "$" "$$" | nindent 18 }}
                  exec /opt/pgbackrest/bin/pgvigil-restore verify "$$@"
                - verify
                - --stanza=db
                - --scratch=/scratch
                - --bin=/opt/pgbackrest/bin/pgbackrest
                - --jobs={{ $verify.jobs | default 2 | int }}
                {{- with include "pgvigil.binDir" . }}
                - {{ printf "--bin-dir=%s" . | quote }}
                {{- end }}
                {{- with ($parameters).shared_preload_libraries }}
                - {{ printf "--preload=%s" . | quote }}
                {{- end }}
              {{- with $env }}
              env: {{ toYaml . | nindent 16 }}
              {{- end }}
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext: {{ include "pgvigil.security" . | nindent 16 }}
              resources: {{ toYaml ($verify.resources | default (dict "requests" (dict "cpu" "100m" "memory" "256Mi"))) | nindent 16 }}
              volumeMounts:
                - {name: scratch, mountPath: /scratch}
                - {name: tmp, mountPath: /tmp, subPath: verify}
                {{- if (.Values.upgrade).from }}
                - {name: tmp, mountPath: /usr/pgsql-previous, subPath: previous, readOnly: true}
                {{- end }}
                {{- include "pgvigil.passwdMounts" . | nindent 16 }}
                {{- include "pgvigil.pgbackrestMount" . | nindent 16 }}
                {{- include "pgvigil.repositoryMounts" $repository | nindent 16 }}
          volumes:
            - name: run
              emptyDir: {medium: Memory, sizeLimit: 16Mi}
            - name: tmp
              emptyDir: {sizeLimit: 1Gi}
            {{- $size := ($verify.scratch).size | default (.Values.storage.data.autoGrow).limit | default (include "pgvigil.claimSize" (dict "root" . "name" "data")) }}
            - name: scratch
              {{- if ($verify.scratch).emptyDir }}
              emptyDir: {sizeLimit: {{ $size }}}
              {{- else }}
              ephemeral:
                volumeClaimTemplate:
                  spec:
                    accessModes: [ReadWriteOnce]
                    {{- with ($verify.scratch).storageClass | default .Values.storage.data.storageClass }}
                    storageClassName: {{ quote . }}
                    {{- end }}
                    resources:
                      requests:
                        storage: {{ $size }}
              {{- end }}
            {{- include "pgvigil.repositoryVolumes" $repository | nindent 12 }}
{{- end }}
