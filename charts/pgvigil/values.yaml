# false renders nothing. A parent chart can use it as the dependency's condition.
enabled: true

# The cluster's name, written <release> below, is the Helm release's name unless one of these is set. Neither can
# change after installation, because volumes and Secrets are found by name.
#   nameOverride      The name becomes RELEASE-NAMEOVERRIDE. Also the label app.kubernetes.io/name.
#   fullnameOverride  The whole name.
nameOverride: ""
fullnameOverride: ""

# Labels for every object that the chart renders, and its pods. A change replaces the pods.
commonLabels: {}

# global:
#   # Replaces the registry of every image, including those of extra containers.
#   imageRegistry: registry.example.org/mirror
#   # Added to imagePullSecrets.
#   imagePullSecrets: [mirror-login]

# What a commit waits for.
#   on      A standby has flushed it, which costs one round trip. While no standby is available the primary
#           continues alone and reports it.
#   strict  A standby has flushed it, always. While no standby is available commits block; consider replicas: 3.
#   quorum  Any one of the standbys has flushed it, so a slow or lost standby delays no commit. For replicas: 3 or
#           more. A failover needs all other standbys; see docs/replication/standbys.md.
#   off     The primary has flushed it. Fastest, but a failover can lose the most recent commits.
synchronousMode: "on"

# Number of data pods: one primary and its standbys. The witness, which has no data, is the third etcd voter.
replicas: 2

# One data pod without a witness or failover, for development and CI. It can grow to a cluster, but a cluster cannot
# shrink to it; see docs/install/single-instance.md.
singleInstance: false

# Stops every pod, and keeps the volumes, Secrets and Services.
hibernate: false

# Lifetime of the leader lease: fast (3 s), default (10 s), calm (30 s), or seconds from 3 to 3600. A shorter one
# detects a lost node sooner; a longer one tolerates longer network or etcd outages.
ttl: default

# spread, or laptop for a single node (kind, minikube): preferred anti-affinity and small volumes.
topology: spread

# Dynamic cluster settings, as in `pgvigilctl edit-config`. The controller enforces the keys listed here and
# leaves other keys unchanged.
settings:
  maximum_lag_on_failover: 1048576
  # Whether clients must use TLS, also at the pooler. Unless it is set here, a cluster that starts empty requires it, and
  # a restored, imported, standby or earlier one does not. The lines of postgresql.hba and pooler.hba apply as written.
  # require_client_tls: true
  # Seconds within which a synchronous standby replaces a primary whose disk hangs. The default is three times
  # ttl; 0 only raises the alarm.
  # primary_stall_timeout: 30
  # How much of the data that the primary uses each standby keeps cached; half of the memory request is a good value.
  # A rollout then takes up to two minutes longer. The default is 0, which turns it off.
  # standby_warm_size: 2GB
  # Replication slots that survive a failover. Logical ones need postgresql.parameters.wal_level: logical.
  # slots:
  #   cdc: {type: logical, database: app, plugin: pgoutput}

postgresql:
  # PostgreSQL parameters. If one needs a restart, the controller restarts the standbys first.
  parameters:
    max_connections: 100
  # auto derives the memory and WAL parameters from postgres.resources and storage; see docs/configure/settings.md.
  # With off, shared_buffers is 128MB. The parameters above take precedence.
  tuning: "off"
  # pg_hba.conf lines, added after pgvigil's own. Empty: any user from any address, with a password.
  # postgres can connect from any address too, unless a line here names that user; then only these lines decide.
  hba: []
  # Application database and its owner, created at bootstrap. The password is in the Secret <release>-app.
  database: app
  owner: app
  # SQL that runs once in that database, as its owner, in one transaction (do not use COMMIT). Until it succeeds,
  # only superusers can connect to the database; the database setting pgvigil.first records success. If it fails,
  # the Event BootstrapFailed has the error: correct it with `helm upgrade`.
  initSQL: ""
  # Like initSQL, but as superuser. It runs just before initSQL, in the same transaction.
  superuserInitSQL: ""
  # Options for initdb, such as [{encoding: UTF8}, {locale: en_US.UTF-8}, data-checksums]. They replace the defaults:
  # UTF8, the locale C.UTF-8 (builtin from PostgreSQL 17 on) and data checksums.
  initdb: []

# Roles and databases that the primary keeps in place; see docs/configure/roles.md. An upgrade applies changes without a
# restart. Removing an entry drops nothing.
roles: []
#  - {name: shop, login: true}  # the password is generated into the Secret <release>-role-shop
#  - {name: reporting, inRoles: [pg_read_all_data], passwordSecret: {name: reporting-login, key: password}}
databases: []
#  - {name: shop, owner: shop, extensions: [pg_trgm, {name: hstore, schema: extensions}]}

postgres:
  # Any PostgreSQL 16, 17 or 18 image; another major version also needs upgrade.from. Use an exact tag or a
  # digest: a different C library can change the sort order and corrupt indexes.
  image: docker.io/postgres:17.12-trixie
  # Directory of the PostgreSQL programs in that image. Empty: found at run time.
  binDir: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  # Size of /dev/shm. It counts towards the container's memory.
  shm: 256Mi
  # Size of /tmp, on the node's disk. Kubernetes evicts a pod that exceeds it, so do not write dumps there.
  tmp: 1Gi
  extraEnv: []
  extraVolumeMounts: []

# A major upgrade of PostgreSQL (docs/operate/major-upgrade.md).
upgrade:
  # The present postgres.image. Set it together with the new postgres.image to upgrade the data. That cannot be rolled
  # back, and there is only one copy of new commits until a standby has been cloned.
  # First raise the clients' timeouts above the pause that check.image predicts, even behind a pooler.
  from: ""
  # pause: a pause beyond pooler.holdTimeout. slots: the loss of logical slots. space: a standby without room for both copies.
  accept: []
  # Every `helm upgrade` tries a failed upgrade again. With Argo CD or Flux, raise this instead.
  attempt: 1
  check:
    # Rehearse in a pre-upgrade hook.
    enabled: true
    # Have Helm print the report. Flux's helm-controller 1.4 to 1.6 crashes on this.
    showLog: false
    # Only rehearse the upgrade to this image.
    image: ""
    resources:
      requests: {cpu: 100m, memory: 256Mi}

sidecar:
  image: pgvigil/sidecar:1.2.0
  # Takes pgBackRest from that image's tag with the suffix -newer-pgbackrest. PostgreSQL 19 needs it for backups and restores.
  newerPgbackrest: false
  logLevel: info
  # The CPU request is well above normal use so that failover stays fast on a busy node.
  resources:
    requests: {cpu: 50m, memory: 32Mi}
    limits: {memory: 128Mi}

etcd:
  image: pgvigil/etcd:1.2.0
  # Each failover step writes to etcd, so CPU starvation here delays failover.
  resources:
    requests: {cpu: 100m, memory: 96Mi}
    limits: {memory: 512Mi}
  # Use an existing etcd cluster (host:port) instead of the built-in one. No witness is deployed.
  external:
    endpoints: []
    # Secret with ca.crt, which enables TLS, and optionally username and password. Empty: plain HTTP.
    secret: ""
    # Authenticate with the Secret's tls.crt and tls.key.
    clientCertificate: false

# nodeSelector, tolerations, affinity and priorityClassName for the witness alone. Each replaces the top-level
# value, even if it is empty. Example: {nodeSelector: {topology.kubernetes.io/zone: c}, tolerations: []}
witness: {}

# The controller's ServiceAccount. The other pods do not use the Kubernetes API.
serviceAccount:
  annotations: {}

# Also accepts nodeSelector, tolerations, affinity and priorityClassName, like witness.
controller:
  image: pgvigil/controller:1.2.0
  replicas: 2
  logLevel: info
  # Switch over when the primary's node is cordoned, and delay the rollout of a pod on a cordoned node. Creates a
  # ClusterRole to read nodes.
  watchNodes: false
  # Let a rollout switch over to a standby that has no copy of a declared logical slot. Its consumer must then be resynchronized.
  acceptSlotLoss: false
  # Role label of the pods.
  #   patroni        role=primary|replica
  #   spilo          spilo-role=master|replica
  #   cloudnativepg  cnpg.io/instanceRole=primary|replica
  # Or your own: {key: example.org/role, primary: leader, replica: follower}
  labels: patroni
  resources:
    requests: {cpu: 50m, memory: 16Mi}
    limits: {memory: 64Mi}

# The Deployment <release>-ready: one idle pod that starts when the cluster is healthy and up to date. Without it,
# Helm's --wait, Flux and Argo CD report success whatever the state of the database.
readyCheck: {enabled: true}

# Make `helm upgrade` and `helm rollback` wait for the rollout even without --wait, and fail on timeout.
# Helm's own limit is 5 minutes; raise it with --timeout.
rolloutHook:
  enabled: false
  # settings.standby_warm_size adds 120.
  timeoutSeconds: 270
  # Also used for the pods of `helm test` and readyCheck.
  resources:
    requests: {cpu: 10m, memory: 16Mi}
    limits: {memory: 64Mi}

# How the Service <release>-primary finds the primary.
#   label  The Service selects by role label. With kube-proxy's defaults it can follow a failover a second later.
#   slice  The controller writes the Service's EndpointSlice directly, which avoids that delay.
# When an installed release changes from label to slice, new connections fail until the controllers have restarted.
routing: label

# PgBouncer behind the Service <release>-pooler. Its clients keep their connections, and no transaction fails, during
# a switchover, restart or upgrade of the primary. See docs/configure/pooler.md. Also accepts nodeSelector, tolerations,
# affinity and priorityClassName, like witness.
pooler:
  # A change replaces the data pods.
  enabled: false
  # Required. session suits every application, and reconnects clients in a switchover. transaction keeps them connected,
  # and is only for applications that keep no state between transactions. A change replaces the pooler pods.
  # mode: session
  replicas: 2
  # Seconds that a planned stop of the primary waits for running transactions, from 1 to 20. Longer ones are aborted.
  pauseTimeout: 2
  # Seconds after which a pooler stops holding transactions, even without a primary.
  holdTimeout: 30
  # A pooler pod that is told to stop serves for stopDelay seconds, then for up to drainTimeout until its clients have
  # left, and then waits stopTimeout for running transactions.
  stopDelay: 5
  drainTimeout: 90
  stopTimeout: 20
  # PgBouncer settings, such as {max_client_conn: 5000}. Without default_pool_size, the pools adapt to max_connections.
  parameters: {}
  # pg_hba.conf lines for the pooler's clients. Empty: any user from any address, with a password.
  hba: []
  # Empty: sidecar.image. A change replaces the pooler pods.
  image: ""
  logLevel: info
  # No CPU limit: throttling would delay every transaction. Memory grows with max_client_conn.
  resources:
    requests: {cpu: 100m, memory: 32Mi}
    limits: {memory: 256Mi}
  # The port is service.port.
  service:
    type: ClusterIP
    annotations: {}
    # Empty: service.loadBalancerSourceRanges.
    loadBalancerSourceRanges: []
    # With None, a request to cancel a query may reach another pooler and have no effect. AWS's in-tree load
    # balancer requires None.
    sessionAffinity: ClientIP

# The Service <release>-primary. It, service.replicas and pooler.service also accept labels, nodePort, clusterIP,
# externalIPs, loadBalancerClass, loadBalancerIP, allocateLoadBalancerNodePorts, healthCheckNodePort,
# externalTrafficPolicy, internalTrafficPolicy and trafficDistribution. service.replicas inherits loadBalancerClass.
service:
  type: ClusterIP
  annotations: {}
  # Networks (CIDR) that may connect, with type LoadBalancer. Empty: any.
  loadBalancerSourceRanges: []
  port: 5432
  # The Service <release>-replicas, on the same port. Empty type: same as above. Annotations are not inherited, so
  # repeat any that make a load balancer internal.
  replicas:
    type: ""
    annotations: {}
    # Empty: same as above.
    loadBalancerSourceRanges: []

# A larger size enlarges the claims; see docs/operate/volumes.md. A volume also accepts:
#   autoGrow: {limit: 100Gi, thresholdPercent: 80, stepPercent: 50}   data and wal only
#   initial: {size: 10Gi, storageClass: ""}   as installed; for a change with helm template or Argo CD
storage:
  # Empty size: 10Gi for data and 1Gi for etcd, or 2Gi and 512Mi with topology=laptop.
  data: {size: "", storageClass: ""}
  etcd: {size: "", storageClass: ""}
  # Separate volume for pg_wal. Empty size: none.
  wal: {size: "", storageClass: ""}

# WAL archiving and scheduled backups with pgBackRest; see docs/backup/backup.md. Set s3, volume, or repo1-type in options.
backup:
  enabled: false
  s3:
    bucket: ""
    region: us-east-1
    # host[:port] of a server with TLS. Empty: Amazon S3 in that region.
    endpoint: ""
    # host or path. Empty: host for Amazon S3, path for other endpoints.
    uriStyle: ""
    # Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Empty: workload identity; see serviceAccount below.
    secret: ""
    # Secret with ca.crt, for an endpoint with a private CA.
    caSecret: ""
    verifyTLS: true
  # Every data pod mounts this volume, so it must be ReadWriteMany (except with topology=laptop). Name a claim, or set
  # a size to create <release>-backup, which `helm uninstall` keeps.
  volume: {existingClaim: "", size: "", storageClass: ""}
  # Directory in the bucket or volume. Empty: /pgvigil/<namespace>/<release>.
  path: ""
  # Secret with the key passphrase. Keep a copy elsewhere: the backups cannot be read without it.
  encryption: {secret: ""}
  # Cron syntax, in UTC. Empty: never. The first backup is taken at once.
  schedule:
    full: "0 2 * * 0"
    differential: ""
    incremental: "0 2 * * 1-6"
  # Keep this many full backups or, if days is not 0, what recovery to any time in that many days needs.
  retention: {full: 4, days: 0}
  # Further pgBackRest options, such as {process-max: 4}.
  options: {}
  # Options whose value is in a Secret, such as {repo1-azure-key: {name: azure, key: key}}.
  secretOptions: {}
  # Options that name a file whose content is in a Secret, such as {repo1-gcs-key: {name: gcs, key: key.json}}.
  secretFiles: {}
  # The data pods' ServiceAccount: annotations for <release>-data, or the name of an existing one.
  serviceAccount: {name: "", annotations: {}}
  # The container that takes backups. If it exceeds a memory limit, the pod is not ready until it has restarted.
  resources:
    requests: {cpu: 10m, memory: 64Mi}
  extraEnv: []
  # A CronJob that restores the latest backup to scratch space and checks it; see docs/backup/restore.md.
  verify:
    # Cron syntax, in UTC. Empty: never.
    schedule: ""
    # Empty size and class: those of storage.data. emptyDir uses the node's disk instead of a claim.
    scratch: {size: "", storageClass: "", emptyDir: false}
    # Connections of pg_amcheck.
    jobs: 2
    timeoutSeconds: 43200
    resources:
      requests: {cpu: 100m, memory: 256Mi}

# Creates a new release's database from a backup repository; see docs/backup/restore.md. It never replaces existing data.
restore:
  # true or false. It must be set once there is a source.
  enabled: null
  # The keys s3, volume.existingClaim, path, encryption, options, secretOptions and secretFiles of `backup`, and stanza.
  source: {}
  # One of time ("2026-01-31 14:30:00+00"), lsn and name; also exclusive, timeline and backup. Empty: all archived WAL.
  target: {}

# Starts a new release with the data of another PostgreSQL server; see docs/install/import.md. It never replaces data.
import:
  # The Secret, and its key with the source's URI: postgresql://USER:PASSWORD@HOST:5432/DATABASE
  secret: ""
  key: uri
  # Databases to copy under their names, with all roles. Empty: the URI's database becomes postgresql.database.
  databases: []

# Makes the release a read-only copy of another PostgreSQL server, the remote; see docs/replication/standby-clusters.md.
standbyCluster:
  # Changing it to true demotes the cluster, and changing it to false promotes it. Neither replaces a pod.
  enabled: null
  # The remote's address; of several, separated by commas, the primary is used.
  host: ""
  port: 5432
  # An existing physical slot on the remote.
  primarySlotName: ""
  restoreCommand: ""
  archiveCleanupCommand: ""
  recoveryMinApplyDelay: ""
  # The remote's roles. Without a secret, it must have this release's replication and rewind passwords.
  auth:
    secret: ""
    username: replicator
    passwordKey: replication-password
    # For pg_rewind. Empty: the role above.
    rewindUsername: ""
    rewindPasswordKey: rewind-password
  tls:
    # A Secret with the CA of the remote's certificate.
    caSecret: ""
    caKey: ca.crt
    # Empty: verify-full. A host needs a caSecret, or a mode that does not verify it: require, prefer or disable.
    sslmode: ""
  # NetworkPolicy peers of the other site. They limit egress to the remote, and are added to networkPolicy.clients.
  peers: []

tls:
  # auto     A new cluster has mutual TLS for etcd and verified TLS for replication. Clients must use TLS if it starts
  #          empty; see settings.require_client_tls. A cluster that was installed without TLS keeps running without
  #          it, and raises the alarm "plaintext".
  # require  Like auto, and turns TLS on online in such a cluster.
  # make     Like require; in addition port 8008 uses HTTPS and clients must use TLS.
  # given    Like make, with your own Secrets <release>-server and <release>-client. In the modes above the
  #          controller creates and renews the certificates.
  # off      No TLS. A cluster that uses TLS cannot go back to it.
  mode: auto
  # Additional DNS names and IP addresses for the server certificate.
  names: []

# A Secret of yours with any of the keys superuser-password, replication-password, rewind-password, restapi-password and
# app-password; the others are generated. Changing it rotates the passwords without a restart.
existingSecret: ""

restapi:
  # Answer GET /config without the REST password. It shows settings such as archive_command and pg_hba.
  anonymousConfig: false
  # With tls.mode make or given: none, or optional to require a client certificate for requests that change state.
  # `required` is rejected because Kubernetes probes send no certificate.
  verifyClient: none

# Images named pgvigil/… are never pulled without a digest, because on Docker Hub these names are not ours.
imagePullPolicy: IfNotPresent
# Do not pull them even with a digest.
localImages: false
imagePullSecrets: []
clusterDomain: cluster.local

# All containers of a pod run as one user. On OpenShift, set all three to null so that the SCC assigns them.
podSecurityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}

# Time for a graceful shutdown before Kubernetes kills the pod. The guard uses the same limit.
terminationGracePeriodSeconds: 120

# required (no two etcd voters or data pods on one node), preferred or none.
# Empty: required, or preferred with topology=laptop.
antiAffinity: ""
# Topology key over which the etcd voters are spread if possible, such as topology.kubernetes.io/zone.
spreadOver: ""
# Leave a member Pending instead of spreading unevenly. Every node then needs the label spreadOver.
spreadRequired: false
# With spreadRequired, 3 counts only the etcd voters, and keeps them apart even while a zone has no node.
spreadMinDomains: 0
nodeSelector: {}
tolerations: []
# Added to the rules of antiAffinity. The test pod and the rollout hook get only nodeAffinity.
affinity: {}
priorityClassName: ""
# Pods opt out of Istio and Linkerd unless these set sidecar.istio.io/inject, istio.io/dataplane-mode or linkerd.io/inject.
podAnnotations: {}
podLabels: {}

# Tags for all data pods, such as {clonefrom: true}.
tags: {}

# Run in each data pod before etcd, the sidecar and PostgreSQL start.
extraInitContainers: []
extraContainers: []
extraVolumes: []

podDisruptionBudget: {enabled: true}

networkPolicy:
  enabled: true
  # Peers that may connect to PostgreSQL. Empty: any.
  clients: []
  # Peers outside the release that may connect to port 8008 (metrics and status). Empty: any.
  monitoring: []
  # Additional ingress rules. Ports of extraContainers need one, such as {ports: [{port: 9187}]}.
  ingress: []
  # Egress rules for destinations other than the release's pods, DNS and the Kubernetes API, such as a WAL archive
  # or an external etcd. The empty rule allows all destinations.
  egress: [{}]

monitoring:
  # Runs postgres_exporter in each data pod, on port 9187. A change replaces the data pods.
  postgres: false
  # Further options of the exporter, such as --collector.stat_statements.
  postgresArgs: []
  postgresResources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 256Mi}
  # Objects for the Prometheus Operator.
  podMonitor: false
  serviceMonitor: false
  prometheusRule: false
  labels: {}
  # URL of your copy of docs/runbook.md, for the alerts' runbook_url. Empty: that relative path.
  runbookURL: ""
  # A ConfigMap with a Grafana dashboard, and the labels by which Grafana's sidecar finds it.
  dashboard: false
  dashboardLabels: {grafana_dashboard: "1"}
