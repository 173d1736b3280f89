{{- if include "pgvigil.enabled" . }}
{{- $settings := include "pgvigil.settings" . | fromYaml }}
{{- $ttl := regexFind "^[0-9]+" (toString $settings.ttl) | int }}
{{- $short := regexFind "^[0-9]+s?$" (toString $settings.short_lease) | trimSuffix "s" | default (ternary (div $ttl 2) 0 (and (ge $ttl 4) (lt $ttl 20))) | int }}
{{- $silence := ternary $ttl $short (or (eq $short 0) (not $settings.synchronous_mode) (not (empty .Values.singleInstance))) }}
{{- $pods := include "pgvigil.possibleDataPods" . | fromJsonArray }}
{{- $domain := include "pgvigil.domain" . }}
# For an HAProxy container in an application's pod (docs/configure/applications.md#a-proxy-in-the-applications-pod). The release itself runs none.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pgvigil.fullname" . }}-proxy
  labels: {{ include "pgvigil.labels" . | nindent 4 }}
data:
  haproxy.cfg: |
    global
      maxconn 1000
      nbthread 1

    # A member keeps its last address while DNS fails.
    resolvers dns
      parse-resolv-conf
      timeout resolve 2s
      {{- range list "nx" "other" "refused" "timeout" }}
      hold {{ . }} 20d
      {{- end }}

    defaults
      mode tcp
      retries 0
      timeout connect 2s
      timeout check 3s
      timeout client 24d
      timeout server 24d
      default-server resolvers dns init-addr none resolve-prefer ipv4 resolve-opts allow-dup-ip rise 1

    # Chooses the server for new connections. Addresses are reused, so each check names its member.
    backend leader
      option httpchk
      http-check send meth GET uri {{ ternary "/leader" "/primary" (not (empty (include "pgvigil.standby" .))) }} hdr Pgvigil-Member %[srv_name] hdr Pgvigil-Scope {{ include "pgvigil.fullname" . }}
      http-check expect status 200
      {{- range $pods }}
      server {{ . }} {{ . }}.{{ $domain }}:8008 check inter 1s fastinter 100ms downinter 500ms fall 2
      {{- if include "pgvigil.certificates" $ }} check-ssl verify required ca-file /db/ca.crt verifyhost {{ . }}.{{ $domain }}{{ end }}
      {{- end }}

    # Finds a member that has been silent for about {{ $silence }} s. A failed check takes 0.5 to 0.6 s.
    backend alive
      timeout connect 100ms
      {{- range $pods }}
      server {{ . }} {{ . }}.{{ $domain }}:8008 check inter 1s fastinter 500ms downinter 500ms fall {{ mul 2 $silence }}
      {{- end }}

    # Only that silence closes sessions.
    listen primary
      bind 127.0.0.1:{{ .Values.service.port }}
      tcp-request connection reject unless { nbsrv(leader) eq 1 }
      {{- range $pods }}
      use-server {{ . }} if { srv_is_up(leader/{{ . }}) }
      server {{ . }} {{ . }}.{{ $domain }}:5432 weight 0 track alive/{{ . }} on-marked-down shutdown-sessions
      {{- end }}
{{ end -}}
