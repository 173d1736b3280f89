"""Tags, cascading and quorum commit."""
import json
from typing import Any

from lab.cluster import Cluster, Node, wait_for
from lab.writer import Writer
from scenarios import Context


def set_tags(cluster: Cluster, node: Node, **tags: Any) -> None:
    node.configure({**cluster.config_of(node), "tags": tags})
    assert node.rest("/reload", "POST", {})[0] == 202


def set_delay(leader: Node, node: Node, delay: str) -> None:
    """Sets the cluster's recovery_min_apply_delay, and waits until `node` has it."""
    patch = {"postgresql": {"recovery_conf": {"recovery_min_apply_delay": delay}}}
    # After a promotion, etcd drops a write that arrives while its raft leadership moves.
    wait_for("the changed setting", lambda: leader.rest("/config", "PATCH", patch)[0] == 200, 30, 0.2)
    wait_for("the delay", lambda: node.sql("show recovery_min_apply_delay") == [(delay,)], 30, 0.2)


def wait_source(node: Node, source: Node) -> None:
    """Until `node` streams from `source`, with its own slot there."""
    query = ("select pid from pg_stat_replication join pg_replication_slots on active_pid = pid"
             " where application_name = %s and slot_name = %s and state = 'streaming'")
    wait_for(f"{node} streams from {source}", lambda: source.sql(query, node.name, node.name), 40, 0.2)


def wait_voters(cluster: Cluster, primary: Node, voters: list[Node], needed: int, timeout: float = 60) -> None:
    """Until /sync and the primary agree that commits wait for any `needed` of the voters."""
    names = ",".join(sorted(node.name for node in voters))
    sync = {"leader": primary.name, "quorum": len(voters) - needed, "sync_standby": names}
    wait_for(f"/sync is {sync}", lambda: json.loads(cluster.key("sync") or "{}") == sync, timeout)
    wait_names(primary, f"ANY {needed} ({names})")


def up_quorum(context: Context, ttl: int) -> tuple[Cluster, Node, list[Node]]:
    """A primary under load and its two voters."""
    cluster = context.up(data=3, ttl=ttl, dcs={"synchronous_mode": "quorum"})
    primary = cluster.wait_leader()
    voters = [node for node in cluster.data if node is not primary]
    wait_voters(cluster, primary, voters, 1)
    context.load()
    cluster.move_raft_leader(cluster.witness)
    return cluster, primary, voters


def wait_names(primary: Node, value: str) -> None:
    wait_for(f"synchronous_standby_names is {value!r}",
             lambda: primary.sql("show synchronous_standby_names") == [(value,)], 20)


def wait_commits(writer: Writer, count: int = 200) -> None:
    before = len(writer.acks)
    wait_for(f"{count} more commits", lambda: len(writer.acks) > before + count, 30, slows_writer=False)


def wait_confirmed_twice(cluster: Cluster) -> None:
    """Until the confirmed position in etcd is past what had been committed at the call."""
    seen: set[str | None] = set()

    def moved() -> bool:
        seen.add(cluster.key("pgvigil/confirmed"))
        return len(seen) > 2
    wait_for("new confirmed positions", moved, 60, 0.3)
