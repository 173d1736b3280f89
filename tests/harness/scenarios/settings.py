"""Changes settings, including to values that PostgreSQL rejects."""
import os
import signal
from collections.abc import Callable
from typing import Any

from lab.cluster import DATA, Cluster, Node, wait_for
from scenarios import Config, Context

HBA = ["local all all scram-sha-256", "host all all 0.0.0.0/0 scram-sha-256",
       "host replication all 0.0.0.0/0 scram-sha-256"]
TYPO = "pg_stat_statement"


def cluster_wide_hba(_: Node, config: Config) -> None:
    config.get("postgresql", {}).pop("pg_hba", None)
    config["bootstrap"]["dcs"]["postgresql"]["pg_hba"] = HBA


def start(context: Context) -> tuple[Cluster, Node, Node]:
    cluster = context.up(ttl=10, edit=cluster_wide_hba)
    context.load()
    primary = cluster.leader()
    return cluster, primary, next(node for node in cluster.data if node is not primary)


def patch(node: Node, **postgresql: Any) -> None:
    wait_for("PATCH /config", lambda: node.rest("/config", "PATCH", {"postgresql": postgresql})[0] == 200, 30, 0.3)


def on_all(cluster: Cluster, what: str, condition: Callable[..., Any]) -> None:
    for node in cluster.data:
        wait_for(f"{what} on {node}", lambda n=node: condition(n), 60, 0.3)


def set_parameters(cluster: Cluster, **parameters: Any) -> None:
    """Returns once every server has reloaded them, which the new work_mem shows."""
    patch(cluster.data[0], parameters={**parameters, "work_mem": "7MB"})
    on_all(cluster, "the reload", lambda n: n.sql("show work_mem") == [("7MB",)])


def restart_nodes(cluster: Cluster) -> None:
    for node in cluster.data:
        node.kill()
    cluster.start(cluster.data)


def fail_over_and_rewind(context: Context, primary: Node) -> None:
    """The crashed primary has WAL that the standby lacks, and must come back without a new base backup."""
    directory = primary.exec("stat", "-c", "%i %W", f"{DATA}/pg/data")
    standby = next(node for node in context.cluster.data if node is not primary)
    standby.cut_wal(primary)
    primary.sql("create table diverged (); select pg_switch_wal()", options="-c synchronous_commit=local")
    os.kill(primary.postmaster(), signal.SIGKILL)
    context.cluster.wait_leader(30, other_than=primary)
    standby.heal()
    context.cluster.wait_sync(90, primary)
    assert primary.sql("select to_regclass('diverged')", options=r"-c default_transaction_isolation=read\ committed") \
        == [(None,)]
    assert primary.exec("stat", "-c", "%i %W", f"{DATA}/pg/data") == directory, "it was cloned"
