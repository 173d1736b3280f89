# The default values of release 0.1.0. `helm upgrade --reuse-values` supplies them in place of values.yaml.
antiAffinity: ''
clusterDomain: cluster.local
controller:
  image: pgvigil/controller:0.1.0
  labels: patroni
  logLevel: info
  replicas: 2
  resources:
    limits: {memory: 64Mi}
    requests: {cpu: 50m, memory: 16Mi}
  watchNodes: false
etcd:
  external:
    clientCertificate: false
    endpoints: []
    secret: ''
  image: pgvigil/etcd:0.1.0
  resources:
    limits: {memory: 512Mi}
    requests: {cpu: 100m, memory: 96Mi}
extraContainers: []
extraVolumes: []
imagePullPolicy: IfNotPresent
imagePullSecrets: []
monitoring:
  dashboard: false
  dashboardLabels: {grafana_dashboard: '1'}
  labels: {}
  podMonitor: false
  prometheusRule: false
  serviceMonitor: false
networkPolicy:
  clients: []
  egress:
  - {}
  enabled: true
  ingress: []
  monitoring: []
nodeSelector: {}
podAnnotations: {}
podDisruptionBudget: {enabled: true}
podLabels: {}
podSecurityContext: {fsGroup: 999, runAsGroup: 999, runAsUser: 999}
postgres:
  binDir: /usr/lib/postgresql/17/bin
  extraEnv: []
  extraVolumeMounts: []
  image: postgres:17.12-trixie
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  shm: 256Mi
postgresql:
  database: app
  hba: []
  initSQL: ''
  initdb:
  - {encoding: UTF8}
  - {locale-provider: builtin}
  - {builtin-locale: C.UTF-8}
  - {locale: C.UTF-8}
  - data-checksums
  owner: app
  parameters: {max_connections: 100, shared_buffers: 128MB}
priorityClassName: ''
replicas: 2
restapi: {verifyClient: none}
rolloutHook:
  enabled: false
  resources:
    limits: {memory: 64Mi}
    requests: {cpu: 10m, memory: 16Mi}
  timeoutSeconds: 270
routing: label
service:
  annotations: {}
  port: 5432
  replicas:
    annotations: {}
    type: ''
  type: ClusterIP
settings: {maximum_lag_on_failover: 1048576}
sidecar:
  image: pgvigil/sidecar:0.1.0
  logLevel: info
  resources:
    limits: {memory: 128Mi}
    requests: {cpu: 50m, memory: 32Mi}
spreadOver: ''
storage:
  data: {size: '', storageClass: ''}
  etcd: {size: '', storageClass: ''}
  wal: {size: '', storageClass: ''}
synchronousMode: 'on'
tags: {}
terminationGracePeriodSeconds: 120
tls:
  mode: 'off'
  names: []
tolerations: []
topology: spread
ttl: default
