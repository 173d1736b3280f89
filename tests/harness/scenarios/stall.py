"""Stalled servers."""
import os
import signal
import time
from collections.abc import Callable
from typing import Any

from lab import stall
from lab.cluster import Node, wait_for
from scenarios import Context
from suite.speed import within

ALARM = "postgres-stalled"
TTL = 10
POSTGRES = r"^(\S*/)?postgres(:| )"
# A member's test login starts a WAL sender too, which does not stream.
STREAMING_SENDER = r"^postgres: .*walsender replicator .*(streaming|START_REPLICATION)"


def up(context: Context, **options: Any) -> tuple[Node, Node]:
    """A healthy cluster under load whose disks can hang: (primary, another data member)."""
    cluster = context.make(**options)
    stall.install(cluster.data)
    cluster.start()
    primary = cluster.wait_leader(120)
    if options.get("dcs", {}).get("synchronous_mode", True):
        cluster.wait_healthy()
    cluster.wait_three_voters()
    for node in cluster.data:
        wait_for(f"{node} is ready", lambda n=node: n.rest("/readiness")[0] == 200, 120, 0.3)
    context.load(pause=0.02)
    return primary, next(n for n in cluster.data if n is not primary)


def stop_postmaster(node: Node) -> None:
    os.kill(node.postmaster(), signal.SIGSTOP)


def reported(node: Node, began: float) -> str:
    """The alarm comes within ttl, and load balancers are told to leave the member."""
    wait_for(f"the alarm on {node}", lambda: ALARM in node.alarms(), 3 * TTL, 0.1)
    took = time.monotonic() - began
    for page in ("/primary", "/replica", "/read-only", "/health", "/readiness"):
        assert node.rest(page)[0] == 503, page
    return within("alarm", took, TTL)


def first_commit(context: Context, node: Node, began: float) -> float:
    """Seconds from `began` to the first commit on that node."""
    def look() -> Any:
        return next((a.at for a in list(context.writer.acks) if a.node == node.name and a.at > began), None)
    return wait_for(f"a commit on {node}", look, 9 * TTL, 0.2) - began


def replaced(context: Context, primary: Node, standby: Node, began: float) -> str:
    alarm = reported(primary, began)
    assert standby.name in context.cluster.sync_standbys()
    return f"{alarm}, {within('takeover', first_commit(context, standby, began), 3 * TTL)}"


def rejoined(context: Context, node: Node) -> None:
    context.cluster.wait_sync(120, standby=node)
    wait_for(f"{node} is ready", lambda: node.rest("/readiness")[0] == 200 and ALARM not in node.alarms(), 60, 0.3)


def holds(what: str, seconds: float, condition: Callable[..., Any]) -> None:
    began = time.monotonic()

    def look() -> Any:
        assert condition(), f"{what}: no longer after {time.monotonic() - began:.1f} s"
        return time.monotonic() - began > seconds
    wait_for(what, look, 2 * seconds + 10, 0.5)
