# For many small clusters that share one etcd. See "Many small clusters" in docs/install/kubernetes-options.md.
#
#   kubectl create secret generic etcd-login --from-file=ca.crt --from-literal=username=... --from-file=password
#   helm install db charts/pgvigil -f charts/pgvigil/values-small.yaml --set 'etcd.external.endpoints={HOST:2379,...}'

etcd:
  external:
    # Give each release an etcd user of its own, which can write only its keys.
    secret: etcd-login
controller:
  replicas: 1
readyCheck:
  enabled: false
