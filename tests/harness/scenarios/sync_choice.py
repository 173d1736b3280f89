"""Tags that select the synchronous standby."""

from lab.cluster import Cluster, Node
from scenarios import Config


def set_tags(cluster: Cluster, node: Node, tags: Config) -> None:
    node.configure({**cluster.config_of(node), "tags": tags})
    assert node.rest("/reload", "POST")[0] == 202
