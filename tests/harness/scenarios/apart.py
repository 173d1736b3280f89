"""Members whose PostgreSQL has a container of its own, as in a pod."""
from typing import Any

from lab.cluster import DATA, Cluster, Node
from lab.docker import docker
from scenarios import Config, Context

SOCKET = f"{DATA}/pg/postgres.sock"


def container_of(node: Node) -> str:
    return f"{node.container}-pg"


def start_postgres_container(node: Node) -> None:
    """On the node's network and volume, in a pid namespace of its own."""
    docker("run", "-d", "--name", container_of(node), "--label", f"pgvigil={node.cluster.name}",
           "--network", f"container:{node.container}", "--shm-size", "256m", "-v", f"{node.volume}:{DATA}",
           "--entrypoint", "pgvigil-guard", node.cluster.image,
           "--socket", SOCKET, "--lock", f"{DATA}/pg/pgvigil/lock")


def up_apart(context: Context, **options: Any) -> Cluster:
    def edit(node: Node, config: Config) -> None:
        if not node.witness:
            config["pgvigil"]["guard"] = {"postgres_socket": SOCKET}
    cluster = context.make(edit=edit, **options)
    cluster.start()
    for node in cluster.data:
        start_postgres_container(node)
    cluster.wait_healthy()
    return cluster
