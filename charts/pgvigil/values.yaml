# What a commit waits for.
#   on   until a standby has flushed it: losing a node loses nothing that was acknowledged. Each commit
#        costs a round trip to the standby; while there is none the primary goes on alone and says so.
#   off  until the primary has flushed it: fastest; a failover can lose the last moments of commits.
synchronousMode: "on"

# Data pods: a primary and standbys. Two are enough; the third vote is the witness's, which has no data.
replicas: 2

# How soon a lost node is noticed, and how much silence is forgiven:
#   fast 3 s · default 10 s · calm 30 s
ttl: default

# laptop: one node is enough (kind, minikube): soft anti-affinity, small volumes.
topology: spread

# Dynamic settings of the cluster, as in `pgvigilctl edit-config`. What stands here is kept in force by the
# controller; what was set by edit-config alone stays.
settings:
  maximum_lag_on_failover: 1048576

postgresql:
  # Parameters of PostgreSQL. Those that need a restart are taken over standby first.
  parameters:
    max_connections: 100
    shared_buffers: 128MB
  # Lines of pg_hba.conf, after those that the cluster itself needs. Empty: everybody with a password.
  hba: []
  # Made once, when the cluster is new. The password is in the secret <release>-app.
  database: app
  owner: app
  # SQL that is run once in that database, as its owner, in one transaction (no COMMIT in it); the database's own setting
  # pgvigil.first says that it was. Until then only superusers can connect to the database. If it fails, the Event
  # BootstrapFailed has the error: correct it with `helm upgrade`.
  initSQL: ""
  # Options of initdb.
  initdb:
    - encoding: UTF8
    - locale-provider: builtin
    - builtin-locale: C.UTF-8
    - locale: C.UTF-8
    - data-checksums

postgres:
  # Any image with PostgreSQL 17. An exact tag: one that moves changes the C library, and with it the order of text.
  image: postgres:17.12-trixie
  binDir: /usr/lib/postgresql/17/bin
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  # Size of /dev/shm; it counts as the container's memory.
  shm: 256Mi
  extraEnv: []
  extraVolumeMounts: []

sidecar:
  image: pgvigil/sidecar:0.1.0
  logLevel: info
  # It needs a tenth of that, but a takeover on a busy node is as quick as its share of the processors.
  resources:
    requests: {cpu: 50m, memory: 32Mi}
    limits: {memory: 128Mi}

etcd:
  image: pgvigil/etcd:0.1.0
  # Each step of a takeover is a write here, and two of three members have to get a processor for it.
  resources:
    requests: {cpu: 100m, memory: 96Mi}
    limits: {memory: 512Mi}
  # Your own etcd instead of the built-in one. No witness then, and no etcd containers do any work.
  external:
    endpoints: []
    # Secret with ca.crt, which turns TLS on, and where it wants them username and password. Empty: plain HTTP.
    secret: ""
    # The secret has tls.crt and tls.key too, and etcd wants them.
    clientCertificate: false

controller:
  image: pgvigil/controller:0.1.0
  replicas: 2
  logLevel: info
  # A cordon of the primary's node makes a switchover, and an upgrade waits with the pod of a cordoned node; wants a
  # ClusterRole to read nodes.
  watchNodes: false
  # patroni: role=primary|replica · spilo: spilo-role=master|replica · cloudnativepg: cnpg.io/instanceRole=primary|replica
  # or your own: {key: example.org/role, primary: leader, replica: follower}
  labels: patroni
  resources:
    requests: {cpu: 50m, memory: 16Mi}
    limits: {memory: 64Mi}

# After `helm upgrade`, wait until the controller has rolled the pods; the upgrade fails where it has not in time.
# Helm itself waits 5 minutes unless its --timeout says more.
rolloutHook:
  enabled: false
  timeoutSeconds: 270
  # Of the pod of `helm test`, too.
  resources:
    requests: {cpu: 10m, memory: 16Mi}
    limits: {memory: 64Mi}

# How <release>-primary finds the primary.
#   label  the Service selects by label: plain, and a second slower where kube-proxy's rules are at their defaults
#   slice  the controller writes the Service's EndpointSlice itself: follows within 100 ms
# From label to slice in an installed release: new connections find nobody until the controllers are new, some seconds.
routing: label

# Of <release>-primary.
service:
  type: ClusterIP
  annotations: {}
  port: 5432
  # Of <release>-replicas, with the same port. Empty: the same type; annotations are never the primary's, so that a load
  # balancer which is internal by one has to be told twice.
  replicas:
    type: ""
    annotations: {}

storage:
  # Empty sizes: 10Gi for data and 1Gi for etcd; 2Gi and 512Mi with topology=laptop.
  data: {size: "", storageClass: ""}
  etcd: {size: "", storageClass: ""}
  # A volume of its own for pg_wal. Empty size: none.
  wal: {size: "", storageClass: ""}

tls:
  # off · make: CA and certificates are made and renewed by the controller · given: they are in the secrets
  # <release>-server and <release>-client
  mode: "off"
  # More names and addresses in the server certificate.
  names: []

restapi:
  # With TLS: client certificates for nothing (none) or for what changes something (optional).
  # `required` cannot be: the probes of Kubernetes are GET requests without a certificate.
  verifyClient: none

imagePullPolicy: IfNotPresent
imagePullSecrets: []
clusterDomain: cluster.local

# All containers of a pod run as one uid. OpenShift: set all three to null, its SCC picks.
podSecurityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}

# From a stop signal until Kubernetes kills; the guard is told the same.
terminationGracePeriodSeconds: 120

# required: no two voters and no two data pods on one node · preferred · none. Default: required, with topology=laptop preferred.
antiAffinity: ""
# E.g. topology.kubernetes.io/zone: voters are spread over zones where they can be.
spreadOver: ""
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}

# Tags of members, e.g. {clonefrom: true}.
tags: {}

extraContainers: []
extraVolumes: []

podDisruptionBudget: {enabled: true}

networkPolicy:
  enabled: true
  # Who may reach PostgreSQL. Empty: everybody who can reach the pod.
  clients: []
  # Who may read metrics and status on 8008 beside the cluster itself. Empty: everybody.
  monitoring: []
  # More rules for the members: ports of extraContainers are closed without one, e.g. {ports: [{port: 9187}]}.
  ingress: []
  # Where to the pods may connect beside each other, DNS and the Kubernetes API: archive, backup, your own etcd.
  # The empty rule is everywhere.
  egress: [{}]

monitoring:
  # Objects of the Prometheus operator.
  podMonitor: false
  serviceMonitor: false
  prometheusRule: false
  labels: {}
  # A ConfigMap with a Grafana dashboard, and the labels by which Grafana's sidecar finds it.
  dashboard: false
  dashboardLabels: {grafana_dashboard: "1"}
