{{- if and (include "pgvigil.enabled" .) (include "pgvigil.rehearses" .) }}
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
    {{- if ((.Values.upgrade).check).showLog }}
    helm.sh/hook-output-log-policy: hook-succeeded,hook-failed
    {{- end }}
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
        {{- if include "pgvigil.backup" . }}
        {{- include "pgvigil.pgbackrestInit" . | nindent 8 }}
        {{- end }}
        # The last container judges this one's report. A NetworkPolicy can take a moment to admit a new pod.
        - name: members
          command:
            - /bin/sh
            - -ec
            - |
              {{- /* Argo CD also runs the hook before an installation, when the ConfigMap's volume is empty. The Secrets
                     may remain from an earlier one. Images of different systems are still refused. */}}
              read -r _ old_system </previous/version
              read -r new new_system </previous/new-version
              if files=$(ls /etc/pgvigil/config) && [ -z "$files" ] && [ "$old_system" = "$new_system" ]; then
                exec touch /previous/not-installed
              fi
              for _ in 1 2; do
                pgvigilctl -c /etc/pgvigil/config/data.yml upgrade --to "$new" --check --cluster-only -f json "$@" \
                  >/previous/cluster.json && break
                sleep 2
              done
            - members
            {{- with $accept }}
            - --accept={{ . }}
            {{- end }}
          {{- include "pgvigil.waiterContainer" . | nindent 10 }}
          env:
            {{- include "pgvigil.waiterEnv" . | nindent 12 }}
            - {name: HOOK_WANTED, value: {{ $wanted | quote }}}
            - name: HOOK_INSTALLED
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
              if [ -e /usr/pgsql-previous/not-installed ]; then
                echo "Nothing was rehearsed, because the cluster is not installed yet."
                exit
              fi
              cd /usr/pgsql-previous
              set -a
              read -r _ HOOK_OLD_SYSTEM <version
              read -r new HOOK_NEW_SYSTEM <new-version
              HOOK_CLUSTER=$(cat cluster.json)
              {{- if include "pgvigil.backup" . }}
              HOOK_PGBACKREST=$(/opt/pgbackrest/bin/pgbackrest version)
              {{- end }}
              exec /run/pgvigil/pgvigil-upgrade check --to="$new" "$@"
            - rehearse
            - --user=postgres
            - --old-bin=/usr/pgsql-previous/bin
            - --scratch=/scratch
            - --hold={{ if include "pgvigil.pooler" . }}{{ .Values.pooler.holdTimeout | default 30 | int }}{{ else }}0{{ end }}
            - --accept={{ $accept }}
          env:
            - {name: HOOK_WANTED, value: {{ $wanted | quote }}}
            - name: HOOK_INSTALLED
              valueFrom: {configMapKeyRef: {name: {{ $name }}-config, key: upgrade, optional: true}}
            {{- include "pgvigil.clientEnv" . | nindent 12 }}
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
            {{- if include "pgvigil.backup" . }}
            {{- include "pgvigil.pgbackrestMount" . | nindent 12 }}
            {{- end }}
            - {name: ca, mountPath: /etc/pgvigil-ca, readOnly: true}
            {{- include "pgvigil.passwdMounts" . | nindent 12 }}
      volumes:
        {{- include "pgvigil.caVolume" . | nindent 8 }}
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
