# The default values of release 1.2.0. `helm upgrade --reuse-values` supplies them in place of values.yaml.
enabled: true
nameOverride: ""
fullnameOverride: ""
commonLabels: {}
synchronousMode: "on"
replicas: 2
singleInstance: false
hibernate: false
ttl: default
topology: spread
settings:
  maximum_lag_on_failover: 1048576
tags: {}
postgresql:
  parameters:
    max_connections: 100
  tuning: "off"
  hba: []
  database: app
  owner: app
  initSQL: ""
  superuserInitSQL: ""
  initdb: []
roles: []
databases: []
postgres:
  image: docker.io/postgres:17.12-trixie
  binDir: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  shm: 256Mi
  tmp: 1Gi
  extraEnv: []
  extraVolumeMounts: []
sidecar:
  image: pgvigil/sidecar:1.2.0
  newerPgbackrest: false
  logLevel: info
  resources:
    requests: {cpu: 50m, memory: 32Mi}
    limits: {memory: 128Mi}
extraInitContainers: []
extraContainers: []
extraVolumes: []
imagePullPolicy: IfNotPresent
localImages: false
imagePullSecrets: []
upgrade:
  from: ""
  accept: []
  attempt: 1
  check:
    enabled: true
    showLog: false
    image: ""
    resources:
      requests: {cpu: 100m, memory: 256Mi}
etcd:
  image: pgvigil/etcd:1.2.0
  resources:
    requests: {cpu: 100m, memory: 96Mi}
    limits: {memory: 512Mi}
  external:
    endpoints: []
    secret: ""
    clientCertificate: false
controller:
  image: pgvigil/controller:1.2.0
  replicas: 2
  logLevel: info
  watchNodes: false
  acceptSlotLoss: false
  labels: patroni
  resources:
    requests: {cpu: 50m, memory: 16Mi}
    limits: {memory: 64Mi}
serviceAccount:
  annotations: {}
readyCheck:
  enabled: true
rolloutHook:
  enabled: false
  timeoutSeconds: 270
  resources:
    requests: {cpu: 10m, memory: 16Mi}
    limits: {memory: 64Mi}
routing: label
service:
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []
  port: 5432
  replicas:
    type: ""
    annotations: {}
    loadBalancerSourceRanges: []
  reads:
    type: ClusterIP
    annotations: {}
    loadBalancerSourceRanges: []
clusterDomain: cluster.local
pooler:
  enabled: false
  replicas: 2
  pauseTimeout: 2
  holdTimeout: 30
  stopDelay: 5
  drainTimeout: 90
  stopTimeout: 20
  parameters: {}
  hba: []
  image: ""
  logLevel: info
  resources:
    requests: {cpu: 100m, memory: 32Mi}
    limits: {memory: 256Mi}
  service:
    type: ClusterIP
    annotations: {}
    loadBalancerSourceRanges: []
    sessionAffinity: ClientIP
storage:
  data: {size: "", storageClass: ""}
  etcd: {size: "", storageClass: ""}
  wal: {size: "", storageClass: ""}
backup:
  enabled: false
  s3:
    bucket: ""
    region: us-east-1
    endpoint: ""
    uriStyle: ""
    secret: ""
    caSecret: ""
    verifyTLS: true
  volume: {existingClaim: "", size: "", storageClass: ""}
  path: ""
  encryption: {secret: ""}
  schedule:
    full: "0 2 * * 0"
    differential: ""
    incremental: "0 2 * * 1-6"
  retention: {full: 4, days: 0}
  options: {}
  secretOptions: {}
  secretFiles: {}
  serviceAccount: {name: "", annotations: {}}
  resources:
    requests: {cpu: 10m, memory: 64Mi}
  extraEnv: []
  verify:
    schedule: ""
    scratch: {size: "", storageClass: "", emptyDir: false}
    jobs: 2
    timeoutSeconds: 43200
    resources:
      requests: {cpu: 100m, memory: 256Mi}
restore:
  enabled: null
  source: {}
  target: {}
import:
  secret: ""
  key: uri
  databases: []
standbyCluster:
  enabled: null
  host: ""
  port: 5432
  primarySlotName: ""
  restoreCommand: ""
  archiveCleanupCommand: ""
  recoveryMinApplyDelay: ""
  auth:
    secret: ""
    username: replicator
    passwordKey: replication-password
    rewindUsername: ""
    rewindPasswordKey: rewind-password
  tls:
    caSecret: ""
    caKey: ca.crt
    sslmode: ""
  peers: []
tls:
  mode: auto
  names: []
existingSecret: ""
restapi:
  anonymousConfig: false
  verifyClient: none
podSecurityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}
networkPolicy:
  enabled: true
  clients: []
  monitoring: []
  ingress: []
  egress: [{}]
antiAffinity: ""
spreadOver: ""
spreadRequired: false
spreadMinDomains: 0
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
witness: {}
podAnnotations: {}
podLabels: {}
terminationGracePeriodSeconds: 120
podDisruptionBudget:
  enabled: true
monitoring:
  postgres: false
  postgresArgs: []
  postgresResources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 256Mi}
  podMonitor: false
  serviceMonitor: false
  prometheusRule: false
  labels: {}
  runbookURL: ""
  dashboard: false
  dashboardLabels: {grafana_dashboard: "1"}
