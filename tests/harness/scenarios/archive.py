"""A cluster that archives its WAL to a shared volume."""
import json
import time
from typing import Any

from lab.cluster import DATA, Cluster, Node, wait_for
from lab.docker import docker
from scenarios import Config, Context, evidence
from scenarios.members import roles
from suite.speed import within

# Like the example in the PostgreSQL manual, this refuses a file that is already archived.
ARCHIVE = ("while test -e /shared/hang; do sleep 0.1; done; test ! -e /shared/down && test ! -f /shared/%f"
           " && cp %p /shared/tmp.$(hostname).$$ && mv /shared/tmp.$(hostname).$$ /shared/%f")


def small_wal(node: Node, config: Config) -> None:
    if not node.witness:
        config["postgresql"]["parameters"].update(max_wal_size="64MB", min_wal_size="32MB")


def archived(cluster: Cluster) -> set[str]:
    return set(cluster.witness.exec("ls", "/shared").split())


def write_segments(primary: Node, n: int) -> set[str]:
    """Completes n segments and returns their names."""
    return {primary.sql("select pg_logical_emit_message(false, 'test', 'x'), pg_walfile_name(pg_switch_wal())",
                        timeout=30)[0][1] for _ in range(n)}


def wait_archived(cluster: Cluster, names: set[str]) -> None:
    wait_for(f"{sorted(names)} in the archive", lambda: names <= archived(cluster), 60, 0.3)


def wait_quiet(*nodes: Node) -> None:
    for node in nodes:
        wait_for(f"no alarm and no backlog on {node}",
                 lambda n=node: not n.alarms() and n.metric("pgvigil_archive_pending_files") == 0, 60, 0.3)


def ledger(cluster: Cluster) -> Config:
    return json.loads(cluster.key("pgvigil/archive") or "{}")


def slots(node: Node) -> set[str]:
    return {row[0] for row in node.sql("select slot_name from pg_replication_slots")}


def archiving(context: Context, **parameters: Any) -> tuple[Cluster, Node, Node]:
    """A cluster under load whose archive is up to date; (cluster, primary, standby)."""
    parameters = {"archive_mode": "on", "archive_command": ARCHIVE, "wal_keep_size": "16MB", **parameters}
    cluster = context.up(shared=True, edit=small_wal, dcs={"postgresql": {"parameters": parameters}})
    context.load()
    primary, standby = roles(cluster)
    (name,) = write_segments(primary, 1)
    wait_for("the archiver's progress in etcd", lambda: ledger(cluster)["next"] > int(name[8:], 16), 20, 0.2)
    wait_for("the standby's archive slot", lambda: "pgvigil_archive" in slots(standby), 20, 0.2)
    return cluster, primary, standby


def backlog(context: Context, primary: Node) -> set[str]:
    context.cluster.witness.exec("touch", "/shared/down")
    names = write_segments(primary, 4)
    primary.sql("checkpoint", timeout=30)
    primary.sql("create table after_backlog as select 42 as n",
                options="-c synchronous_commit=remote_apply", timeout=30)
    return names


def reinit(node: Node) -> None:
    before = node.postmaster()
    assert node.rest("/reinitialize", "POST", {"force": True}, timeout=30)[0] == 200
    wait_for(f"{node} is cloned", lambda: node.postmaster() != before and node.rest("/sync")[0] == 200, 90, 0.3)


def quick_switchover(context: Context, old: Node, new: Node) -> str:
    """Status 200, a write gap of at most 2 s, and no rewind."""
    data_id = context.cluster.key(f"pgvigil/data/{old}")
    began = time.monotonic()
    status, body = old.rest("/switchover", "POST", {"leader": old.name, "candidate": new.name}, timeout=60)
    assert status == 200, (status, body)
    context.writer.wait_writes(30)
    evidence.assert_handed_over(old)
    words = within("write gap", context.writer.gap(began), 2.0)
    context.cluster.wait_sync(60, standby=old)
    assert context.cluster.key(f"pgvigil/data/{old}") == data_id, f"{old} was rewound or cloned"
    return words


def current_segment(primary: Node) -> str:
    return primary.sql("select pg_walfile_name(pg_current_wal_insert_lsn())")[0][0]


def wait_first_checkpoint(primary: Node) -> None:
    """Also waits for the sidecar to have seen it, after which it requests no other."""
    query = ("select timeline_id = ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int"
             " from pg_control_checkpoint()")
    wait_for("the first checkpoint", lambda: primary.sql(query) == [(True,)] and evidence.rule(primary) == "idle", 60)


def while_stopped(cluster: Cluster, script: str) -> None:
    for node in (*reversed(roles(cluster)), cluster.witness):
        node.stop()
        node.on_volume(f"cd {DATA}; mkdir -p pg snapshot; {script}")


def hold_shared_volume(cluster: Cluster) -> str:
    """It is a tmpfs, which lasts only while a container has it."""
    return docker("run", "-d", "--label", f"pgvigil={cluster.name}", "--network", "none", "-v",
                  f"{cluster.name}-shared:/shared", "--entrypoint", "sleep", cluster.image, "3600").strip()
