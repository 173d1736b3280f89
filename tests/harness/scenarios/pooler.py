"""A cluster with poolers."""
import contextlib
import threading
from typing import Any

from lab.cluster import Cluster, Node
from lab.pooler import Pooler, accept_poolers, create_app, start_pooler
from scenarios import Config, Context


def set_up(context: Context, poolers: int = 1, config: Config | None = None, **options: Any) -> Any:
    cluster = context.up(**{"edit": accept_poolers, **options})
    context.load(lanes=1, pause=0.02)
    create_app(cluster.leader())
    started = [start_pooler(cluster, number + 1, **(config or {})) for number in range(poolers)]
    context.others += started
    return cluster, *started


def request_switchover(cluster: Cluster) -> Node:
    """Returns the old primary at once."""
    old = cluster.wait_leader()

    def ask() -> None:
        with contextlib.suppress(OSError):
            old.rest("/switchover", "POST", {"leader": old.name}, timeout=60)
    threading.Thread(target=ask, daemon=True).start()
    return old


def rejoined(cluster: Cluster, old: Node) -> Node:
    new = cluster.wait_leader(60, other_than=old)
    cluster.wait_sync(standby=old)
    return new


def switch_over(cluster: Cluster) -> Node:
    return rejoined(cluster, request_switchover(cluster))


def open_transaction(pooler: Pooler) -> Any:
    connection = pooler.connect()
    connection.cursor().execute("begin; select 1")
    return connection


def works(connection: Any) -> bool:
    with connection.cursor() as cursor:
        cursor.execute("select pg_is_in_recovery()")
        return cursor.fetchone() == (False,)
