{{- if and (include "pgvigil.enabled" .) (include "pgvigil.usesPgbackrest" .) (not ((.Values.backup).serviceAccount).name) }}
---
# The identity with which the data pods reach the repository. It has no rights in the Kubernetes API.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "pgvigil.dataAccount" . }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
  {{- with ((.Values.backup).serviceAccount).annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- if and (include "pgvigil.enabled" .) (include "pgvigil.backup" .) }}
{{- include "pgvigil.refuseBackup" . }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pgvigil.fullname" . }}-backup
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
data:
  pgbackrest.conf: | {{- include "pgvigil.repositoryConf" (dict "root" . "repo" .Values.backup "name" "backup") | nindent 4 }}
  pgvigil-backup.yml: | {{- include "pgvigil.backupConfig" . | nindent 4 }}
{{- if and (.Values.backup.volume).size (not .Values.backup.volume.existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "pgvigil.fullname" . }}-backup
  {{- /* Without the labels by which the release's other claims are selected for deletion. */}}
  labels:
    {{- omit (include "pgvigil.labels" . | fromYaml) "app.kubernetes.io/name" "app.kubernetes.io/instance" | toYaml | nindent 4 }}
    app.kubernetes.io/component: backup
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
spec:
  accessModes: [{{ if include "pgvigil.laptop" . }}ReadWriteOnce{{ else }}ReadWriteMany{{ end }}]
  {{- with .Values.backup.volume.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ .Values.backup.volume.size }}
{{- end }}
{{- end }}
