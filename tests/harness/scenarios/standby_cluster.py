"""Two sites, of which one follows the other."""
from types import SimpleNamespace
from typing import Any, cast

from lab.cluster import Cluster, Node, wait_for
from lab.writer import Writer
from scenarios import Config, Context

SITE_B = ("n3", "n4")


def hosts(site: list[Node]) -> str:
    return ",".join(node.ip for node in site)


def put_in_site_b(node: Node, config: Config, source: Config) -> None:
    del config["pgvigil"]["etcd"]
    config["scope"] = "other"
    config["etcd3"] = {"hosts": [f"{voter.ip}:2379" for voter in node.cluster.voters]}
    config["bootstrap"]["dcs"]["standby_cluster"] = source


def two_sites(context: Context, **options: Any) -> tuple[Cluster, list[Node], list[Node]]:
    def edit(node: Node, config: Config) -> None:
        if node.name in SITE_B:
            put_in_site_b(node, config, {"host": hosts(node.cluster.data[:2]), "port": 5432})
    cluster = context.make(data=4, ttl=5, edit=edit, **options)
    cluster.start(cluster.voters)
    cluster.wait_healthy()
    a, b = cluster.data[:2], cluster.data[2:]
    cluster.start(b)
    wait_site(b)
    return cluster, a, b


def answers(node: Node, path: str) -> bool:
    try:
        return node.rest(path)[0] == 200
    except OSError:
        return False


def standby_leader(site: list[Node]) -> Node:
    return wait_for("a standby leader", lambda: next((n for n in site if answers(n, "/standby-leader")), None), 60)


def wait_site(site: list[Node], state: str = "streaming") -> tuple[Node, Node]:
    """Returns the standby leader and the other member, once both receive WAL."""
    leader = standby_leader(site)
    other = next(node for node in site if node is not leader)
    wait_for(f"{leader} to be {state}", lambda: leader.rest("/patroni")[1]["replication_state"] == state, 60)
    query = "select 1 from pg_stat_replication where application_name = %s and state = 'streaming'"
    wait_for(f"{other} to stream from {leader}", lambda: leader.sql(query, other.name), 60)
    return leader, other


def wait_rows(writer: Writer, site: list[Node]) -> None:
    """Every row that has been acknowledged so far arrives at these members."""
    so_far = SimpleNamespace(acks=list(writer.acks), table=writer.table)
    for node in site:
        wait_for(f"every acknowledged row on {node}",
                 lambda n=node: not Writer.missing(cast(Writer, so_far), n), 60, 0.3)
