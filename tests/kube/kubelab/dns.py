"""Places the cluster's DNS servers."""
from kubelab.cluster import wait_for
from kubelab.release import is_ready


def move_replica(release, node, ready_pods):
    """Replaces one of ready_pods() while all other nodes are cordoned, unless one is on `node` already."""
    def there():
        return any(pod["spec"]["nodeName"] == node for pod in ready_pods())

    if there():
        return
    others = [n["metadata"]["name"] for n in release.get("nodes")["items"] if n["metadata"]["name"] != node]
    moved = ready_pods()[0]["metadata"]
    release.kubectl("cordon", *others)
    try:
        release.kubectl("delete", "pod", moved["name"], "-n", moved["namespace"])
        wait_for(f"the replacement of {moved['name']} on {node}", there, 60)
    finally:
        release.kubectl("uncordon", *others)


def put_dns_on(release, node):
    """Until Kubernetes notices the loss of that node, half of all DNS queries get no response."""
    def ready_pods():
        return list(filter(is_ready, release.get("pods", "-n", "kube-system", "-l", "k8s-app=kube-dns")["items"]))

    move_replica(release, node, ready_pods)
