"""Crashes, diverged timelines and rewinds."""
import os
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lab.cluster import BIN, DATA, PG, Cluster, Node, wait_for
from scenarios import Config, Context, evidence
from scenarios.members import streaming

PGDATA = f"{DATA}/pg/data"
ASYNC = {"synchronous_mode": False}


def up(context: Context, **options: Any) -> tuple[Node, Node]:
    """A cluster under load in which every standby streams. Returns the primary and a standby."""
    context.make(**options)
    return start(context)


def start(context: Context) -> tuple[Node, Node]:
    """Like up, for a cluster that the case has made and adjusted."""
    cluster = context.cluster
    cluster.start()
    primary = cluster.wait_leader(120)
    wait_for("the standbys stream",
             lambda: all(node.name in streaming(primary) for node in cluster.data if node is not primary), 120, 0.3)
    cluster.wait_three_voters()
    if cluster.dcs.get("synchronous_mode", True):
        cluster.wait_sync()
    context.load(pause=0.02)
    return primary, next(node for node in cluster.data if node is not primary)


def hold_checkpoints(context: Context, standby: Node) -> Callable[[], object]:
    """No checkpoint ends after its promotion, until the result is called."""
    pid, = standby.pids("^postgres: .*checkpointer")
    if int(PG) < 19:
        os.kill(pid, signal.SIGSTOP)
        return lambda: os.kill(pid, signal.SIGCONT)
    # The promotion would wait for a stopped process, so this one stops in the checkpoint.
    tracer = subprocess.Popen(["strace", "-qq", "-p", str(pid), "-e", "signal=none", "-e", "trace=fsync",
                               "-e", "inject=fsync:signal=SIGSTOP"], stderr=subprocess.DEVNULL)
    context.more.append(tracer.kill)
    wait_for("strace", lambda: f"TracerPid:\t{tracer.pid}\n" in Path(f"/proc/{pid}/status").read_text(), 20)

    def release() -> None:
        tracer.kill()
        tracer.wait()
        os.kill(pid, signal.SIGCONT)
    return release


def timeline(node: Node) -> int:
    return node.rest("/patroni")[1]["timeline"]


def catch_up(primary: Node, standby: Node) -> None:
    position = primary.sql("select pg_current_wal_flush_lsn()")[0][0]
    wait_for("replay", lambda: standby.sql("select pg_last_wal_replay_lsn() >= %s", position)[0][0], 60, 0.2)


def kill_postmaster(node: Node) -> None:
    node.exec("sh", "-c", f"kill -9 $(head -n 1 {PGDATA}/postmaster.pid)")


def timeline_of(node: Node) -> int:
    """The timeline that a primary writes."""
    return int(node.sql("select pg_walfile_name(pg_current_wal_lsn())")[0][0][:8], 16)


def follows_without_rewind(old: Node) -> None:
    wait_for("the old primary follows", lambda: old.rest("/replica")[0] == 200, 30)
    # with the shutdown record on both sides there is nothing to rewind, even where pg_rewind was asked
    assert evidence.planned(old, "pg_rewind") == old.logs().count("no rewind required"), f"{old} was rewound"


def old_directories(node: Node) -> list[str]:
    return node.exec("sh", "-c", f"ls -d {DATA}/pg/data.old-*", check=False).split()


def write_wal(primary: Node, megabytes: int) -> None:
    for _ in range(megabytes // 10):
        primary.sql("select pg_logical_emit_message(true, 'test', repeat('x', 10 << 20))", timeout=30)


def break_rewind(cluster: Cluster) -> None:
    for node in cluster.data:
        node.exec("chmod", "a-x", f"{BIN}/pg_rewind", user="root")


def diverge(context: Context, postgresql: Config | None = None,
            before: Callable[..., Any] = lambda cluster: None, **options: Any) -> tuple[Cluster, Node]:
    """A primary that has commits of its own is killed while its standby is cut off; it comes back and has diverged.
    before(cluster) is called on the healthy cluster."""
    cluster = context.up(dcs={"postgresql": postgresql or {}}, **options)
    before(cluster)
    writer = context.load()
    old = cluster.leader()
    standby = next(n for n in cluster.data if n is not old)
    old.sql("create table lonely(n int)")
    standby.cut_wal(old)   # what the kernels hold of the rows is lost with the connection
    old.sql("insert into lonely select generate_series(1, 20)", options="-c synchronous_commit=local")
    os.kill(old.postmaster(), signal.SIGKILL)
    cluster.wait_leader(40, other_than=old)
    standby.heal()
    writer.wait_writes(40)
    return cluster, old


def up_with_third(context: Context, **options: Any) -> tuple[Node, Node, Node]:
    """Returns the primary, the synchronous standby and another standby, which has no vote in etcd."""
    cluster = context.make(ttl=5, data=3, **options)
    cluster.start(cluster.voters)
    primary = cluster.wait_healthy()
    third = cluster.data[2]
    cluster.start([third])
    wait_for(f"{third} streams", lambda: third.name in streaming(primary), 120, 0.3)
    context.load(pause=0.02)
    standby = cluster.node(cluster.sync_standbys()[0])
    assert third not in (standby, *cluster.voters)
    return primary, standby, third
