"""A cluster with applications that time out, cancel and retry."""
import contextlib
from collections.abc import Iterator
from typing import Any

from lab import impatient
from lab.cluster import Cluster, Node, wait_for
from lab.impatient import Impatient
from lab.pooler import create_app
from scenarios import Context
from scenarios.members import roles
from scenarios.pooler import login_at

STRICT = {"synchronous_mode_strict": True}
WAITING = "select pid from pg_stat_activity where wait_event = 'SyncRep' and query ^@ 'insert into public.orders'"


def up(context: Context, **options: Any) -> tuple[Cluster, Node, Node]:
    cluster = context.up(**options)
    context.load(lanes=1, pause=0.05)
    primary, standby = roles(cluster)
    create_app(primary)
    primary.sql(impatient.SCHEMA)
    return cluster, primary, standby


@contextlib.contextmanager
def applications(*nodes: Node) -> Iterator[Impatient]:
    with Impatient(pause=0.02) as clients:
        for node in nodes:
            clients.add_reader(login_at(node))
            for _ in range(4):
                clients.add_writer(login_at(node))
        wait_for("the applications", lambda: len(clients.seen()) > 20, 30)
        yield clients


def assert_kept(clients: Impatient, node: Node) -> str:
    rows = {row for row, in node.sql("select id from orders")}
    lost = [seen for seen in clients.seen() if seen.row not in rows]
    assert not lost, f"{len(lost)} rows are lost: {lost[:5]}"
    return f"{len(rows)} rows, {clients.retries} retries"
