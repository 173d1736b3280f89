# A starting point for production on three nodes, with the Prometheus Operator. Adjust the sizes, then:
#
#   kubectl create secret generic s3-login --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
#   helm install db charts/pgvigil -f charts/pgvigil/values-production.yaml --set backup.s3.bucket=BUCKET \
#     --set pooler.mode=session --wait

postgres:
  resources:
    requests: {cpu: 1, memory: 4Gi}
    limits: {memory: 4Gi}
  shm: 1Gi
postgresql:
  tuning: auto
storage:
  data: {size: 100Gi}
  # etcd: {size: 4Gi}   # for disks with a minimum size, such as GKE's Hyperdisk
spreadOver: topology.kubernetes.io/zone
# With three zones, set these at installation. Otherwise two voters can end up in one zone.
# spreadRequired: true
# spreadMinDomains: 3

# A pooler needs a choice: session suits every application; transaction keeps clients connected in a switchover, but
# only suits those that keep no state between transactions. With this file, also pass --set pooler.mode=MODE.
pooler:
  enabled: true

backup:
  enabled: true
  s3: {bucket: "", region: us-east-1, secret: s3-login}
  options: {archive-async: true}
  verify:
    schedule: "0 6 * * 0"

# Also set networkPolicy.monitoring to your Prometheus: the exporter's port has no authentication.
monitoring:
  # kube-prometheus-stack silently ignores monitors and rules without this label. Use the name of its Helm release.
  labels: {release: kube-prometheus-stack}
  postgres: true
  podMonitor: true
  prometheusRule: true
  dashboard: true
