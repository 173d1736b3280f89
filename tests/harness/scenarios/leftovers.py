"""Crashes that leave files ahead of the WAL (W3)."""
import contextlib
import os
import signal
from typing import Any

from lab import copies
from lab.cluster import Node, wait_for
from scenarios import Context
from scenarios.members import streaming
from scenarios.rejoin import PGDATA
from scenarios.stall import POSTGRES, up

NEXT_OID = "pg_nextoid('pg_am', 'oid', 'pg_am_oid_index')::int8"
TABLE = "create table t (n int primary key); insert into t select generate_series(1, 1000)"
CLUSTER = "cluster t using t_pkey"


def with_table(context: Context, **options: Any) -> tuple[Node, Node]:
    """No client goes on committing, which would flush the WAL."""
    primary, standby = up(context, **options)
    primary.sql(TABLE, timeout=30)
    context.writer.stop()
    return primary, standby


def use_up_reserved_oids(primary: Node) -> None:
    """The next relation gets a number that no flushed WAL has reserved."""
    primary.sql("checkpoint", timeout=60)
    primary.sql(f"select max({NEXT_OID}) from pg_control_checkpoint(),"
                f" generate_series((select {NEXT_OID}) + 1, next_oid::int8 - 1)", timeout=30)


def crash_in(context: Context, primary: Node, sql: str, table: str = "t") -> str:
    """Returns the path of the table's new file."""
    session = primary.connect(timeout=30)
    context.more.append(session.close)
    assert primary.signal("walwriter", signal.SIGSTOP)
    processes = primary.pids(POSTGRES)
    cursor = session.cursor()
    cursor.execute(f"{sql}; select pg_relation_filepath('{table}')")
    # A backend that outlives the postmaster aborts its transaction, which removes the file.
    for signum in (signal.SIGSTOP, signal.SIGKILL):
        for pid in processes:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signum)
    return f"{PGDATA}/{cursor.fetchone()[0]}"


def assert_equal_copies(context: Context, primary: Node, standby: Node) -> None:
    wait_for("the stream", lambda: standby.name in streaming(primary), 120, 0.3)
    copies.insist(lambda: primary, [primary, standby], 90)
    assert not context.writer.missing(standby)
