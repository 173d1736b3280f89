{{- if include "pgvigil.enabled" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pgvigil.fullname" . }}-config
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
data:
  data.yml: | {{- include "pgvigil.dataConfig" . | nindent 4 }}
  {{- if include "pgvigil.hasWitness" . }}
  witness.yml: | {{- include "pgvigil.witnessConfigWithTtl" . | nindent 4 }}
  {{- end }}
  {{- if include "pgvigil.hasBootstrapScript" . }}
  {{- include "pgvigil.bootstrapFiles" . | nindent 2 }}
  {{- end }}
  {{- with include "pgvigil.rehearsedImages" . }}
  upgrade: {{ quote . }}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pgvigil.fullname" . }}-settings
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
  annotations:
    pgvigil/revision: {{ include "pgvigil.revision" . | quote }}
    pgvigil/restore: {{ include "pgvigil.restoreDigest" . | quote }}
    {{- if include "pgvigil.restore" . }}
    pgvigil/restore-target: {{ omit (include "pgvigil.restoreTarget" . | fromYaml) "latest" | toJson | quote }}
    {{- end }}
    {{- if not (include "pgvigil.namesSource" .) }}
    pgvigil/no-source: "true"
    {{- end }}
    {{- if eq (toString (.Values.standbyCluster).enabled) "false" }}
    pgvigil/promote: "true"
    {{- end }}
    pgvigil/tls: {{ include "pgvigil.tlsAnnotation" . | quote }}
    {{- /* During the bootstrap the controller replaces pods that are older than the last change of this object. */}}
    pgvigil/bootstrap: {{ include "pgvigil.dataConfig" . | sha256sum | trunc 16 | quote }}
data:
  {{- /* Settings that require TLS must wait for the members. An older controller would apply config.yml at once. */}}
  config{{ if include "pgvigil.tls" . }}-tls{{ end }}.yml: | {{- include "pgvigil.settings" . | nindent 4 }}
{{ end -}}
