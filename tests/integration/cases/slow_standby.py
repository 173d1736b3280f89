"""A standby that is slow, or held up by a reader, is not hung: it stays ready and takes over."""
import os
import signal
import socket
import struct

from lab import stall
from lab.cluster import PASSWORDS, PG, wait_for
from lab.docker import docker
from scenarios.stall import first_commit, holds, rejoined, up

from . import case, now

STARTUP_WAIT = "select wait_event from pg_stat_activity where backend_type = 'startup'"
CONFLICTS = ("relation", "RecoveryConflictSnapshot", "BufferPin", "BufferCleanup")
JUDGED_S = 20  # replay that stands still for 15 s can count as hung


def stays_ready(standby):
    holds(f"{standby} is ready", JUDGED_S,
          lambda: standby.rest("/replica", timeout=10)[0] == 200 and "replay-stalled" not in standby.alarms())


@case("stall-slow-standby-takes-over")
def slow_standby(context):
    """Each flush takes the standby a second, and the primary's disk hangs."""
    primary, standby = up(context)
    stall.hang(standby, sidecar=True, ms=1000)
    stall.hang(primary)
    took = first_commit(context, standby, now())
    for node in (primary, standby):
        stall.end_stall(node)
    rejoined(context, primary)
    assert context.settle() is standby
    return f"takeover {took:.0f} s"


@case("replay-long-record")
def long_record(context):
    """The standby needs minutes for one record that copies a database. Replay hangs only once its I/O does."""
    primary, standby = up(context)
    copy = f"{stall.VOLUME}/data/base/99999"
    stall.hang(standby, ms=1000, directory=copy)
    primary.sql("create database copied strategy file_copy oid 99999", timeout=60)
    stays_ready(standby)
    assert not standby.sql("select 1 from pg_database where datname = 'copied'"), "the record was replayed too soon"
    stall.hang(standby, directory=copy)
    wait_for("the alarm", lambda: "replay-stalled" in standby.alarms(), 60, 0.5)
    stall.end_stall(standby)
    rejoined(context, standby)
    context.settle()


def block_replay(context, conflict, **options):
    """pg_dump writes into a pipe that nobody reads, until PostgreSQL has tried in vain to cancel it."""
    primary, standby = up(context, **options)
    primary.sql("create table wide as select repeat('x', 20000000) from generate_series(1, 5);"
                "create table narrow as select 1", timeout=60, options="-c synchronous_commit=remote_apply")
    docker("exec", "-d", "-e", f"PGPASSWORD={PASSWORDS['postgres']}", standby.container,
           "sh", "-c", "pg_dump -h /tmp -U postgres -t wide | sleep 3600")
    stuck = ("select 1 from pg_stat_activity where application_name = 'pg_dump' and wait_event = 'ClientWrite'"
             " and now() - query_start > '3s'")
    wait_for("pg_dump is stuck", lambda: standby.sql(stuck), 60, 0.5)
    for statement in conflict:
        primary.sql(statement, timeout=60)
    wait_for("the conflict", lambda: standby.sql(STARTUP_WAIT)[0][0] in CONFLICTS, 60, 0.5)
    wait_for("the end of max_standby_streaming_delay", lambda: standby.sql(STARTUP_WAIT) == [(None,)], 60, 0.5)
    holds(f"{standby} is a candidate", JUDGED_S,
          lambda: "nofailover" not in context.cluster.key(f"members/{standby}"))
    assert standby.sql(stuck), "the reader was ended without need"
    return primary, standby


@case("reader-stuck-failover")
def reader_stuck_failover(context):
    """A reader that cannot be canceled holds a lock that replay needs, and the primary dies. The reader is ended."""
    primary, standby = block_replay(context, ["alter table wide add n int"])
    bystander = standby.connect(timeout=10)
    context.more.append(bystander.close)
    os.kill(primary.postmaster(), signal.SIGKILL)
    first_commit(context, standby, now())
    bystander.cursor().execute("select n from wide")
    assert context.settle() is standby


@case("clients-stuck-failover")
def clients_stuck_failover(context):
    """A promotion of PostgreSQL 19 waits for every process, also for a dump, a base backup and a login that hang."""
    primary, standby = up(context, dcs={"postgresql": {"parameters": {"authentication_timeout": "10min"}}})
    primary.sql("create table wide as select repeat('x', 20000000) from generate_series(1, 5)", timeout=60,
                options="-c synchronous_commit=remote_apply")
    for user, command in (("postgres", "pg_dump -t wide"), ("replicator", "pg_basebackup -D - -Ft -X none -c fast")):
        docker("exec", "-d", "-e", f"PGPASSWORD={PASSWORDS[user]}", standby.container,
               "sh", "-c", f"{command} -h {standby.ip} -U {user} | sleep 3600")
    login = socket.create_connection((standby.ip, standby.pg_port), timeout=10)
    context.more.append(login.close)
    greeting = b"user\0postgres\0\0"
    login.sendall(struct.pack("!II", 8 + len(greeting), 3 << 16) + greeting)
    assert login.recv(1) == b"R", "no password was requested"
    stuck = "select count(*) from pg_stat_activity where wait_event = 'ClientWrite' and now() - backend_start > '3s'"
    wait_for("both are stuck", lambda: standby.sql(stuck) == [(2,)], 60, 0.5)
    bystander = standby.connect(timeout=10)
    context.more.append(bystander.close)
    os.kill(primary.postmaster(), signal.SIGKILL)
    took = first_commit(context, standby, now())
    bystander.cursor().execute("select 1")
    if int(PG) < 19:
        assert standby.sql(f"{stuck} and backend_type = 'client backend'") == [(1,)], "the dump was ended without need"
        # PostgreSQL itself ends a base backup that notices the promotion.
        wait_for("a base backup that lives, or that PostgreSQL has ended",
                 lambda: standby.sql(stuck) == [(2,)] or "promoted during online backup" in standby.logs(), 10, 0.2)
    assert context.settle() is standby
    return f"takeover {took:.1f} s"


@case("reader-stuck-switchover")
def reader_stuck_switchover(context):
    """The same with a snapshot conflict, for which PostgreSQL names no blocker. Success means a writable primary."""
    primary, standby = block_replay(context, ["delete from narrow", "vacuum narrow"],
                                    dcs={"postgresql": {"parameters": {"hot_standby_feedback": "off"}}})
    status, body = primary.rest("/switchover", "POST", {"leader": primary.name, "candidate": standby.name}, 120)
    assert status == 200 and standby.sql("select pg_is_in_recovery()") == [(False,)], (status, body)
    assert context.settle() is standby
