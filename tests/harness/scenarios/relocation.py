"""Volumes that were copied or moved."""
import json
from typing import Any

from lab.cluster import Cluster, Node, wait_for


def wait_held(nodes: list[Node], packets: Any = None, words: str = "pgvigilctl relocate copy") -> None:
    def held(node: Node) -> bool:
        if packets:
            packets.assert_none()
        return words in node.alarms()["address-changed"]
    for node in nodes:
        wait_for(f"the alarm on {node}", lambda n=node: held(n), 60, 0.3)
        assert not node.pids(r"^\S*(etcd|postgres) ")
        assert (node.rest("/liveness")[0], node.rest("/readiness")[0]) == (200, 503)


def relocate(node: Node, word: str, *argv: str, ok: bool = True) -> str:
    return node.ctl("relocate", word, "--force", "--timeout", "240", *argv, ok=ok, timeout=300)


def cluster_id(cluster: Cluster) -> int:
    return json.loads(cluster.etcd("member", "list", "-w", "json"))["header"]["cluster_id"]
