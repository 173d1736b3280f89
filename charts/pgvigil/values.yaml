# A comment describes the keys below it, up to the next comment or blank line. A line such as "#mode: session" shows a
# value that is not set by default. `make manifests` copies the comments into README.md and values.schema.json.

# --- Names and labels ---
# `<release>` stands for the cluster's name, which is the Helm release's name unless you override it. It is also
# the label `app.kubernetes.io/instance`, the `scope` in metrics and the argument of `kubectl pgvigil --release`.
# It may have up to 40 lowercase letters, digits and hyphens, and must start with a letter. It
# [cannot change after installation](docs/install/kubernetes-options.md#names-and-subcharts), because volumes and
# Secrets are found by name.

# `false` renders nothing. Use it as the `condition` of a subchart.
enabled: true
# Appended to the release's name with a hyphen, unless that name contains it. Also replaces `pgvigil` in the label
# `app.kubernetes.io/name`.
nameOverride: ""
# The cluster's whole name.
fullnameOverride: ""
# Labels of all rendered objects and pods, but not of claims or of objects that the controller creates. A change
# replaces the pods. The chart's own labels and the role label are rejected. `podLabels` and the `monitoring` labels
# take precedence.
commonLabels: {}

# --- Cluster ---

# What a commit waits for.
# `on`: a standby has flushed it, which costs one round trip. Without a standby, the primary continues alone and
# reports it.
# [`strict`](docs/replication/standbys.md#strict-synchronous-mode): without a standby, commits block; consider
# `replicas: 3`.
# [`quorum`](docs/replication/standbys.md): any one of the standbys has flushed it, so a slow or lost one delays no
# commit. It is for three or more `replicas`, and a failover needs all other standbys.
# `off`: the primary has flushed it. That is fastest, but a failover can lose recent commits. Not set: `on`.
synchronousMode: null
# Number of data pods, 2 to 9: one primary and its standbys. The witness, which has no data, is the third etcd voter.
replicas: 2
# Run [one data pod](docs/install/kubernetes-options.md#a-single-instance) without a witness or failover, for development and CI. It can
# grow to a cluster, but a cluster cannot shrink to it.
singleInstance: false
# [Stop every pod](docs/operate/maintenance.md#stop-and-start-a-cluster), and keep the volumes, Secrets and Services.
hibernate: false
# Lifetime of the [leader lease](docs/operate/failover.md#choose-a-ttl). A shorter one detects a lost node sooner, and
# a longer one tolerates longer outages of the network or of etcd.
# `quick`: 10 s with a `short_lease` of 2 s. It replaces a lost node soonest, but also one that is frozen or cut off
# for 2 s.
# `default`: 10 s.
# `calm`: 30 s without a `short_lease`, for hosts that pause.
# `fast`: 3 s, which slow disks can exceed; prefer `quick`.
# A number is seconds, from 3 to 3600. Less than 5 cannot be combined with a CPU limit on `postgres` or `sidecar`.
ttl: default
# `laptop` selects preferred anti-affinity and small volumes, for a single node as with kind or minikube.
topology: spread
# [Dynamic settings](docs/configure/settings.md), as in `pgvigilctl edit-config`. The controller enforces these keys
# and leaves others unchanged.
settings:
  # The lag in bytes beyond which a standby serves no reads and, in asynchronous mode, is not promoted.
  maximum_lag_on_failover: 1048576
  # Whether clients must use TLS, also at the pooler. Unless it is set here, a cluster that starts empty requires it,
  # and one that was created by a restore or an import, as a standby or before 1.2.0 does not. The lines of
  # `postgresql.hba` and `pooler.hba` apply as written.
  #require_client_tls: true
  # Seconds within which a synchronous standby replaces a [primary whose disk hangs](docs/operate/failover.md). The
  # default is three times `ttl`; 0 only raises the alarm.
  #primary_stall_timeout: 30
  # How much each standby reads to [keep its cache warm](docs/replication/standbys.md#warm-standby). Half of the memory
  # request is a good value. A rollout then takes up to two minutes longer. The default is 0, which turns it off.
  #standby_warm_size: 2GB
  # [Replication slots](docs/replication/slots.md) that survive a failover. Logical ones need
  # `postgresql.parameters.wal_level: logical`.
  #slots: {cdc: {type: logical, database: app, plugin: pgoutput}}
# Tags for all data pods, such as `{clonefrom: true}`. `nofailover` and `nosync` cannot be true.
tags: {}

# --- PostgreSQL ---

postgresql:
  # Server parameters. If one needs a restart, standbys restart first. Parameters that pgvigil manages, such as `port`,
  # are rejected.
  parameters:
    max_connections: 100
  # `auto` [derives memory and WAL parameters](docs/configure/settings.md#automatic-tuning) from `postgres.resources`
  # and the requested volume size, also if the volume cannot grow. With `off`, `shared_buffers` is 128MB.
  # `postgresql.parameters` takes precedence.
  tuning: "off"
  # `pg_hba.conf` lines, added after pgvigil's own. Empty: any user from any address, with a password. `postgres` can
  # connect from any address too, unless a line [names that user](docs/configure/passwords.md#restrict-superuser-access).
  hba: null
  # The application's database, created at bootstrap. Empty: none. pgvigil's own schemas are always in `postgres`.
  database: app
  # The owner of that database. Empty: the database's name. The password is in the Secret `<release>-app`.
  owner: app
  # SQL that runs once in that database, as its owner, in one transaction (do not use `COMMIT`). Until it succeeds, only
  # superusers can connect to the database; the database setting `pgvigil.first` records success. If it fails, the Event
  # `BootstrapFailed` has the error; correct it with `helm upgrade`.
  initSQL: ""
  # Like `initSQL`, but as superuser. It runs just before `initSQL`, in the same transaction.
  superuserInitSQL: ""
  # Options for `initdb`, such as `[{encoding: UTF8}, {locale: en_US.UTF-8}, data-checksums]`. They replace the
  # defaults: UTF8, the locale `C.UTF-8` (builtin from PostgreSQL 17 on) and data checksums.
  initdb: []

# [Roles](docs/configure/roles.md#roles), with their attributes, memberships and passwords. An upgrade applies changes
# without a restart; removing an entry drops nothing.
# `{name: shop, login: true}` gets a generated password in the Secret `<release>-role-shop`.
# `{name: reporting, inRoles: [pg_read_all_data], passwordSecret: {name: reporting-login, key: password}}` has yours.
roles: []
# [Databases](docs/configure/roles.md#databases), applied like `roles`. An example is
# `{name: shop, owner: shop, extensions: [pg_trgm, {name: hstore, schema: extensions}]}`.
databases: []

# --- Containers ---
# Every image needs an exact tag or a digest.

postgres:
  # Any [PostgreSQL 16, 17 or 18](docs/install/kubernetes.md#postgresql-versions) image. Another major version needs
  # [`upgrade.from`](docs/operate/major-upgrade.md#on-kubernetes). A different C library can change the sort order and
  # corrupt indexes.
  image: docker.io/postgres:17.12-trixie
  # Directory of the PostgreSQL programs in that image. Empty: found at run time.
  binDir: ""
  # Resources of the `postgres` container.
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  # Size of `/dev/shm`. It counts towards the container's memory.
  shm: 256Mi
  # Size of `/tmp`, on the node's disk. Kubernetes evicts a pod that exceeds it, so stream dumps out of the pod instead.
  tmp: 1Gi
  # Environment variables for PostgreSQL and its tools.
  extraEnv: []
  # Mounts of `extraVolumes` in the `postgres` container.
  extraVolumeMounts: []

sidecar:
  # Image with the sidecar, the guard, `pgvigilctl`, pgBackRest and the pooler.
  image: pgvigil/sidecar:1.3.0
  # Takes [pgBackRest](docs/backup/repositories.md#a-newer-pgbackrest) from that image's tag with the suffix
  # `-newer-pgbackrest`. PostgreSQL 19 needs it for backups and restores. A change replaces the data pods.
  newerPgbackrest: false
  # `debug`, `info`, `warn` or `error`.
  logLevel: info
  # Resources of the `sidecar` container. The CPU request is well above normal use, so that failover stays fast on a
  # busy node.
  resources:
    requests: {cpu: 50m, memory: 32Mi}
    limits: {memory: 128Mi}

# Init containers of the data pods. They run before etcd, the sidecar and PostgreSQL, and can mount `data` and
# `extraVolumes`.
extraInitContainers: []
# Additional containers in the data pods.
extraContainers: []
# Additional volumes of the data pods.
extraVolumes: []
# Pull policy. Images named `pgvigil/…` are never pulled without a digest, because on Docker Hub these names are not
# this project's.
imagePullPolicy: IfNotPresent
# Do not pull those images even with a digest.
localImages: false
# Pull secrets of all pods.
imagePullSecrets: []

#global:
  # `host[:port][/path]` that replaces the registry of every image, including extra containers.
  # `postgres:17.12-trixie` becomes `<registry>/postgres:17.12-trixie`.
  #imageRegistry: registry.example.org/mirror
  # Names, or `{name}` objects, added to `imagePullSecrets`.
  #imagePullSecrets: [mirror-login]

# --- Major upgrade ---
# See [Major upgrades](docs/operate/major-upgrade.md).

upgrade:
  # The present `postgres.image`. Together with a newer `postgres.image`, it upgrades the data. That cannot be rolled
  # back, and new commits have only one copy until a standby has been cloned. First raise the clients' timeouts above
  # the pause that `upgrade.check.image` predicts, even behind a pooler.
  from: ""
  # Consent to any of these.
  # `pause`: a pause beyond `pooler.holdTimeout`.
  # `slots`: the loss of logical slots.
  # `space`: a standby without room for both copies.
  accept: []
  # Every `helm upgrade` tries a failed upgrade again. With Argo CD or Flux, raise this instead.
  attempt: 1
  check:
    # Rehearse in a pre-upgrade hook. Helm omits it once the data has been upgraded.
    enabled: true
    # Have Helm print the rehearsal's report. Flux's helm-controller 1.4 to 1.6 crashes on this.
    showLog: false
    # Only rehearse the upgrade to this image.
    image: ""
    # Resources of the rehearsal.
    resources:
      requests: {cpu: 100m, memory: 256Mi}

# --- etcd ---
# An installed release cannot switch between built-in and external etcd.

etcd:
  # Image of the built-in etcd.
  image: pgvigil/etcd:1.3.0
  # Resources of the `etcd` container. Each failover step writes to etcd, so CPU starvation here delays failover.
  resources:
    requests: {cpu: 100m, memory: 96Mi}
    limits: {memory: 512Mi}
  external:
    # `host:port` of the members of an existing etcd cluster. If set, no witness is deployed.
    endpoints: []
    # Secret with `ca.crt`, which enables TLS, and optionally `username` and `password`. Empty: plain HTTP.
    secret: ""
    # Authenticate with the Secret's `tls.crt` and `tls.key`.
    clientCertificate: false

# --- Controller and rollouts ---

controller:
  # Image of the controller.
  image: pgvigil/controller:1.3.0
  # 1 to 3. One is active at a time.
  replicas: 2
  # `debug`, `info`, `warn` or `error`.
  logLevel: info
  # Switch over when the primary's node is cordoned, and delay the rollout of a pod on a cordoned node. Creates a
  # ClusterRole to read nodes.
  watchNodes: false
  # Let a rollout switch over to a standby that has no copy of a declared logical slot. Its consumer must then be
  # resynchronized.
  acceptSlotLoss: false
  # Role label of the pods: a preset, or your own, such as `{key: example.org/role, primary: leader, replica: follower}`.
  # `patroni`: `role` is `primary` or `replica`.
  # `spilo`: `spilo-role` is `master` or `replica`.
  # `cloudnativepg`: `cnpg.io/instanceRole` is `primary` or `replica`.
  labels: patroni
  # Resources of the controller.
  resources:
    requests: {cpu: 50m, memory: 16Mi}
    limits: {memory: 64Mi}
  # Each replaces the shared value for the controller, even if it is empty.
  #nodeSelector: {}
  #tolerations: []
  #affinity: {}
  #priorityClassName: ""

serviceAccount:
  # Annotations of the controller's ServiceAccount. The other pods do not use the Kubernetes API.
  annotations: {}

readyCheck:
  # Create the Deployment `<release>-ready`, whose one idle pod starts when the cluster is healthy and up to date.
  # Without it, Helm's `--wait`, Flux and Argo CD report success whatever the state of the database.
  enabled: true

rolloutHook:
  # Make `helm upgrade` and `helm rollback` wait for the rollout even without `--wait`.
  enabled: false
  # Time after which the hook fails; at least 30. `settings.standby_warm_size` adds 120. Raise Helm's `--timeout`
  # (5 minutes) with it.
  timeoutSeconds: 270
  # Resources of the hook, `readyCheck` and the `helm test` pod.
  resources:
    requests: {cpu: 10m, memory: 16Mi}
    limits: {memory: 64Mi}

# --- Services ---

# How `<release>-primary` [finds the primary](docs/install/kubernetes-options.md#routing).
# `label`: it selects by role label. With kube-proxy's defaults, it can follow a failover a second later.
# `slice`: the controller writes its EndpointSlice, which avoids that delay. When an installed release changes to
# this, new connections fail until the controllers have restarted.
routing: label

service:
  # Type of `<release>-primary`: `ClusterIP`, `NodePort` or `LoadBalancer`.
  type: ClusterIP
  # Annotations of `<release>-primary`.
  annotations: {}
  # Networks (CIDR) that may connect. Requires type `LoadBalancer`. Empty: any.
  loadBalancerSourceRanges: []
  # Port of all Services for clients. Must be 5432 with `routing=slice`.
  port: 5432
  # As in a Service.
  #labels: {}
  #nodePort: 30432
  #clusterIP: ""
  #externalIPs: []
  #loadBalancerClass: example.org/internal
  #loadBalancerIP: ""
  #allocateLoadBalancerNodePorts: true
  #healthCheckNodePort: 30433
  #externalTrafficPolicy: Cluster
  #internalTrafficPolicy: Cluster
  #trafficDistribution: PreferClose
  # The Service `<release>-replicas`, with the same keys except `port`. An empty `type` or `loadBalancerSourceRanges`,
  # and `loadBalancerClass`, are inherited. Annotations are not, so repeat any that make a load balancer internal.
  replicas:
    type: ""
    annotations: {}
    loadBalancerSourceRanges: []
  # The Service [`<release>-reads`](docs/configure/applications.md#reads-from-standbys). It is like `service.replicas`, but does not inherit `type`.
  reads:
    type: ClusterIP
    annotations: {}
    loadBalancerSourceRanges: []

# DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# --- Pooler ---
# See [Connection pooler](docs/configure/pooler.md).

pooler:
  # Run PgBouncer behind `<release>-pooler`. A change replaces the data pods.
  enabled: false
  # [Required](docs/configure/pooler.md#choose-a-mode) with the pooler. A change replaces the poolers.
  # `session`: suits every application, and reconnects clients in a switchover.
  # `transaction`: clients keep their connections, and no transaction fails, during a switchover, restart or upgrade of
  # the primary. It is only for applications that keep no state between transactions.
  #mode: session
  # 1 to 12. Always 1 with `topology=laptop`.
  replicas: 2
  # Seconds that a planned stop of the primary waits for running transactions, from 1 to 20. Longer ones are aborted.
  pauseTimeout: 2
  # Seconds after which a pooler stops holding transactions, even without a primary.
  holdTimeout: 30
  # Seconds that a stopping pooler keeps serving.
  stopDelay: 5
  # Seconds that a stopping pooler then waits for its clients to leave.
  drainTimeout: 90
  # Seconds that a stopping pooler finally waits for running transactions.
  stopTimeout: 20
  # PgBouncer settings, such as `{max_client_conn: 5000}`. Without `default_pool_size`, the pools adapt to
  # `max_connections`.
  parameters: {}
  # `pg_hba.conf` lines for the pooler's clients. Empty: any user from any address, with a password.
  hba: []
  # Empty: `sidecar.image`. A change replaces the poolers.
  image: ""
  # `debug`, `info`, `warn` or `error`.
  logLevel: info
  # Resources of the agent and PgBouncer together. A CPU limit would delay every transaction. Memory grows with
  # `max_client_conn`.
  resources:
    requests: {cpu: 100m, memory: 32Mi}
    limits: {memory: 256Mi}
  # The Service `<release>-pooler`, with the keys of `service` except `port`. An empty `loadBalancerSourceRanges` is
  # inherited. With `sessionAffinity: None`, a request to cancel a query may reach another pooler and have no effect.
  # AWS's in-tree load balancer requires `None`.
  service:
    type: ClusterIP
    annotations: {}
    loadBalancerSourceRanges: []
    sessionAffinity: ClientIP
  # Each replaces the shared value for the poolers, even if it is empty.
  #nodeSelector: {}
  #tolerations: []
  #affinity: {}
  #priorityClassName: ""

# --- Storage ---
# A WAL volume cannot be added or removed after installation. Volumes can
# [grow](docs/operate/volumes.md#resize-volumes); a smaller size or another class applies when you
# [replace a member](docs/operate/volumes.md#replace-a-member). An empty `storageClass` is the default StorageClass.
#
# For a change with `helm template` or Argo CD, give a volume its values as installed, such as
# `initial: {size: 10Gi, storageClass: ""}`. The data and WAL volumes grow by themselves with
# `autoGrow: {limit: 100Gi}`, which also takes `thresholdPercent` (80) and `stepPercent` (50).

storage:
  # The data volume. Empty size: 10Gi, or 2Gi with `topology=laptop`.
  data: {size: "", storageClass: ""}
  # etcd's volume. Empty size: 1Gi, or 512Mi with `topology=laptop`.
  etcd: {size: "", storageClass: ""}
  # A separate volume for `pg_wal`. Empty size: none.
  wal: {size: "", storageClass: ""}

# --- Backups ---
# See [Backups](docs/backup/backup.md) for examples. Set one of `backup.s3.bucket`, `backup.volume`, or `repo1-type` in
# `backup.options`.

backup:
  # Archive WAL and take backups with pgBackRest. Off unless it is set. A change replaces the data pods.
  enabled: null
  s3:
    # An existing bucket, without `s3://` or a path.
    bucket: ""
    # The bucket's region.
    region: us-east-1
    # `host[:port]` of a server with TLS. Empty: Amazon S3 in that region.
    endpoint: ""
    # `host` or `path`. Empty: `host` for Amazon S3, otherwise `path`.
    uriStyle: ""
    # Secret with `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. Empty: workload identity, through
    # `backup.serviceAccount`.
    secret: ""
    # Secret with `ca.crt`, for an endpoint with a private CA.
    caSecret: ""
    # Whether to verify the endpoint's certificate.
    verifyTLS: true
  # Every data pod mounts this volume, so it must be `ReadWriteMany`, except with `topology=laptop`. Name a claim, or set
  # a size to create `<release>-backup`, which `helm uninstall` keeps.
  volume: {existingClaim: "", size: "", storageClass: ""}
  # Absolute directory in the bucket or volume. Empty: `/pgvigil/<namespace>/<release>`.
  path: ""
  # Secret with the key `passphrase`. Keep a copy elsewhere, because the backups cannot be read without it. Empty: no
  # encryption.
  encryption: {secret: ""}
  # Cron syntax in UTC, or a name such as `@daily`. Empty: never. The first backup is taken at once.
  schedule:
    full: "0 2 * * 0"
    differential: ""
    incremental: "0 2 * * 1-6"
  # Keep this many full backups or, if `days` is not 0, what recovery to any time in that many days needs.
  retention: {full: 4, days: 0}
  # Further pgBackRest options, such as `{process-max: 4}`.
  options: {}
  # Options whose value is in a Secret, such as `{repo1-azure-key: {name: azure, key: key}}`.
  secretOptions: {}
  # Options that name a file whose content is in a Secret, such as `{repo1-gcs-key: {name: gcs, key: key.json}}`.
  secretFiles: {}
  # The data pods' ServiceAccount: annotations for `<release>-data`, or the name of an existing one.
  serviceAccount: {name: "", annotations: {}}
  # Resources of the container `backup`. If it exceeds a memory limit, the pod is not ready until it has restarted.
  resources:
    requests: {cpu: 10m, memory: 64Mi}
  # The environment of that container. Archiving runs in `postgres`, which has `postgres.extraEnv`.
  extraEnv: []
  verify:
    # When a CronJob restores the latest backup to scratch space and [verifies](docs/backup/backup.md#verification) it. Cron
    # syntax in UTC. Empty: never.
    schedule: ""
    # The job's temporary volume. Empty size and class: those of `storage.data`, or its `autoGrow.limit`. `emptyDir`
    # uses the node's disk instead of a claim.
    scratch: {size: "", storageClass: "", emptyDir: false}
    # Connections of `pg_amcheck`.
    jobs: 2
    # The job's time limit.
    timeoutSeconds: 43200
    # The job's resources.
    resources:
      requests: {cpu: 100m, memory: 256Mi}

# --- Restore ---
# A restore or an import creates the database of a new release. Neither replaces existing data.

restore:
  # [Restore](docs/backup/restore.md) from a repository instead of running `initdb`. It must be `true` or `false` once
  # there is a source.
  enabled: null
  # The repository: the keys `s3`, `volume.existingClaim`, `path`, `encryption`, `options`, `secretOptions` and
  # `secretFiles` of `backup`, and `stanza`.
  source: {}
  # One of `time` ("2026-01-31 14:30:00+00"), `lsn` and `name`; also `exclusive`, `timeline` and `backup`. Empty: all
  # archived WAL.
  target: {}

import:
  # The Secret with the URI of a server to [import](docs/install/import.md), as
  # `postgresql://USER:PASSWORD@HOST:5432/DATABASE`.
  secret: ""
  # The key of that URI.
  key: uri
  # Databases to copy under their names, with all roles. Empty: the URI's database becomes `postgresql.database`.
  databases: []

# --- Standby cluster ---
# A [standby cluster](docs/replication/standby-clusters.md) is a read-only copy of another PostgreSQL server, the remote.

standbyCluster:
  # Changing it to `true` demotes a running cluster, and changing it to `false` promotes it. Neither replaces a pod.
  enabled: null
  # The remote's address. Of several hosts, separated by commas, the primary is used.
  host: ""
  port: 5432
  # An existing physical slot on the remote.
  primarySlotName: ""
  # Recovery parameters of the standby leader.
  restoreCommand: ""
  archiveCleanupCommand: ""
  recoveryMinApplyDelay: ""
  auth:
    # A Secret with the remote's passwords. Empty: the remote has this release's replication and rewind passwords.
    secret: ""
    # The remote's replication role, and the key of its password.
    username: replicator
    passwordKey: replication-password
    # The remote's role for `pg_rewind`, and the key of its password. Empty: the replication role.
    rewindUsername: ""
    rewindPasswordKey: rewind-password
  tls:
    # The Secret and key with the CA of the remote's certificate.
    caSecret: ""
    caKey: ca.crt
    # Empty: `verify-full`. A `host` needs a `caSecret`, or a mode that does not verify it: `require`, `prefer` or
    # `disable`.
    sslmode: ""
  # NetworkPolicy peers of the other site. They limit egress to the remote, and are added to `networkPolicy.clients`.
  # Empty: egress to the remote's port at any address.
  peers: []

# --- Security ---
# [TLS](docs/configure/tls.md) can be turned on in a running cluster, but not off.

tls:
  # `auto`: a new cluster has mutual TLS for etcd and verified TLS for replication, and
  # [requires TLS from clients](docs/configure/applications.md#tls) if it starts empty. A cluster that was installed
  # without TLS keeps running without it, and raises the alarm `plaintext`.
  # `require`: like `auto`, and turns TLS on online in such a cluster.
  # `make`: like `require`; in addition, port 8008 serves only HTTPS, and clients must always use TLS.
  # `given`: like `make`, with your own Secrets `<release>-server` and `<release>-client`. In the modes above, the
  # controller creates and renews the certificates.
  # `off`: no TLS.
  mode: auto
  # Additional DNS names and IP addresses for the server certificate.
  names: []

# A Secret with [your own passwords](docs/configure/passwords.md#use-your-own-passwords), in any of the keys
# `superuser-password`, `replication-password`, `rewind-password`, `restapi-password` and `app-password`. The others are
# generated. Changing it rotates the passwords without a restart.
existingSecret: ""

restapi:
  # Answer `GET /config` without the REST password. It shows settings such as `archive_command` and `pg_hba`.
  anonymousConfig: false
  # `true` overrides `anonymousConfig`.
  #authenticateConfig: true
  # `optional` requires a client certificate for requests that change state, and needs `tls.mode` `make` or `given`.
  # `required` is rejected, because Kubernetes probes send no certificate.
  verifyClient: none

# All containers of a pod run as one user. On OpenShift, set all three to `null`, so that the SCC assigns them.
podSecurityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}

networkPolicy:
  # Create NetworkPolicies.
  enabled: true
  # Peers that may connect to PostgreSQL, and to port 8008 for health checks. Empty: any may connect to PostgreSQL.
  clients: null
  # Peers outside the release that may connect to port 8008 (metrics and status). Empty: any.
  monitoring: []
  # Additional ingress rules. Ports of `extraContainers` need one, such as `{ports: [{port: 9187}]}`.
  ingress: []
  # Egress rules for destinations other than the release's pods, DNS and the Kubernetes API, such as a WAL archive or
  # an external etcd. The empty rule allows all destinations.
  egress: [{}]

# --- Scheduling ---

# `required` (no two etcd voters or data pods on one node), `preferred` or `none`. Empty: `required`, or `preferred`
# with `topology=laptop`.
antiAffinity: ""
# Topology key over which the etcd voters and the data pods are spread if possible, such as
# `topology.kubernetes.io/zone`.
spreadOver: ""
# Leave a member `Pending` instead of spreading the members unevenly. Every node then needs the label `spreadOver`.
spreadRequired: false
# With `spreadRequired`, 3 counts only the etcd voters, and keeps them apart even while a zone has no node.
spreadMinDomains: 0
# Node selector of all pods.
nodeSelector: {}
# Tolerations of all pods.
tolerations: []
# Affinity of all pods, added to the rules of `antiAffinity`. The test pod and the jobs get only `nodeAffinity`.
affinity: {}
# PriorityClass of all pods.
priorityClassName: ""
# `nodeSelector`, `tolerations`, `affinity` and `priorityClassName` for
# [the witness alone](docs/install/kubernetes-options.md#place-the-witness-and-the-controller). Each replaces the shared
# value, even if it is empty. An example is `{nodeSelector: {topology.kubernetes.io/zone: c}, tolerations: []}`.
witness: {}
# Additional annotations and labels of the data, witness, controller, pooler and verification pods. Pods opt out of
# Istio and Linkerd unless these set `sidecar.istio.io/inject`, `istio.io/dataplane-mode` or `linkerd.io/inject`.
podAnnotations: {}
podLabels: {}
# Time for a data pod's graceful shutdown before Kubernetes kills it; at least 20. The guard uses the same limit.
terminationGracePeriodSeconds: 120

podDisruptionBudget:
  # Create PodDisruptionBudgets that let one member, one controller and one pooler go at a time.
  enabled: true

# --- Monitoring ---

monitoring:
  # Run [postgres_exporter](docs/operate/monitoring.md#postgresql) in the data pods, on port 9187. A change replaces
  # them. Restrict it with `networkPolicy.monitoring`: its `/probe` connects to any address from inside the pod. If it
  # keeps exceeding its memory limit, the pod becomes unready.
  postgres: false
  # Further options of the exporter, such as `--collector.stat_statements`. Each replaces the chart's option of the same
  # name.
  postgresArgs: []
  # Resources of the exporter.
  postgresResources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 256Mi}
  # Create the Prometheus Operator's PodMonitors for the members, the controller and the poolers.
  podMonitor: false
  # Create a ServiceMonitor for the members, and PodMonitors for the controller and the poolers.
  serviceMonitor: false
  # Create a PrometheusRule with the alerts.
  prometheusRule: false
  # Additional labels of the monitors and the rule.
  labels: {}
  # URL of your copy of [the runbook](docs/runbook.md), without a fragment. Each alert's `runbook_url` adds its anchor.
  # Empty: the relative path `docs/runbook.md`.
  runbookURL: ""
  # Create a ConfigMap with a Grafana dashboard.
  dashboard: false
  # Labels by which Grafana's sidecar finds that ConfigMap.
  dashboardLabels: {grafana_dashboard: "1"}
