{{- if include "pgvigil.enabled" . }}
{{- include "pgvigil.refuse" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "pgvigil.fullname" . }}
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
  annotations:
    pgvigil/revision: {{ include "pgvigil.revision" . | quote }}
    pgvigil/replicas: {{ include "pgvigil.dataPods" . | quote }}
    pgvigil/storage: {{ include "pgvigil.wantedVolumes" . | quote }}
    {{- if (.Values.upgrade).from }}
    pgvigil/upgrade: {{ include "pgvigil.upgradeRequest" . | quote }}
    {{- end }}
spec:
  serviceName: {{ include "pgvigil.fullname" . }}
  replicas: {{ if .Values.hibernate }}0{{ else }}{{ include "pgvigil.dataPods" . }}{{ end }}
  podManagementPolicy: Parallel
  # The controller rolls: standbys first, the primary after a switchover.
  updateStrategy: {type: OnDelete}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "pgvigil.selector" . | nindent 6 }}
      app.kubernetes.io/component: data
  template: {{ include "pgvigil.dataTemplate" . | nindent 4 }}
  volumeClaimTemplates:
    {{- range $name, $volume := include "pgvigil.templateVolumes" . | fromJson }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ $name }}
        labels: {{ include "pgvigil.selector" $ | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $volume.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $volume.size }}
    {{- end }}
{{ end -}}
