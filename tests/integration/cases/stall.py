"""H1: a PostgreSQL that runs but makes no progress is reported and replaced; a slow one stays."""
import os
import signal
import threading

import psycopg2

from lab import stall
from lab.cluster import wait_for
from lab.proc import live_process
from scenarios.stall import (
    ALARM,
    POSTGRES,
    STREAMING_SENDER,
    TTL,
    first_commit,
    holds,
    rejoined,
    replaced,
    reported,
    stop_postmaster,
    up,
)

from . import Skip, case, now, within


def stays(primary, seconds):
    postmaster = primary.postmaster()
    holds(f"{primary} leads", seconds, lambda: primary.rest("/leader")[0] == 200 and live_process(postmaster))


@case("stall-fsync", short=True)
def hung_fsync(context):
    """fsync hangs for the primary's PostgreSQL: the standby takes over, and the former primary rejoins."""
    primary, standby = up(context)
    stall.hang(primary)
    said = replaced(context, primary, standby, now())
    stall.end_stall(primary)
    rejoined(context, primary)
    assert context.settle() is standby
    return said


def hang_in_strict_mode(context, directory):
    primary, standby = up(context, dcs={"synchronous_mode_strict": True})
    stall.hang(primary, sidecar=True, writes=True, directory=directory)
    began = now()
    said = [reported(primary, began)]
    context.cluster.wait_leader(9 * TTL, other_than=primary)
    said.append(within("takeover", now() - began, 3 * TTL))
    stall.end_stall(primary)
    rejoined(context, primary)
    first_commit(context, standby, began)
    context.settle()
    return ", ".join(said)


@case("stall-volume-strict")
def hung_volume(context):
    """Strict mode. Writes hang too, and also for the sidecar."""
    return hang_in_strict_mode(context, stall.VOLUME)


@case("stall-wal-volume-strict")
def hung_wal_volume(context):
    """The same for the WAL volume alone."""
    return hang_in_strict_mode(context, stall.WAL)


@case("stall-repeated")
def repeated(context):
    """The successor stalls in the same way. It stays until the alarm's command replaces it."""
    first, second = up(context)
    stall.hang(first)
    replaced(context, first, second, now())
    stall.end_stall(first)
    rejoined(context, first)
    stall.hang(second)
    wait_for("the alarm names the command", lambda: 'anyway, run "pgvigilctl failover"' in second.logs(), 3 * TTL, 0.5)
    stays(second, 3 * TTL)
    first.ctl("failover", "--candidate", first.name, "--force")
    assert context.cluster.wait_leader(6 * TTL, other_than=second) is first
    stall.end_stall(second)
    rejoined(context, second)
    assert context.settle() is first


@case("stall-postmaster-stopped")
def postmaster_stopped(context):
    """SIGSTOP to the postmaster. Its WAL sender ends too, and the standby must stay in /sync all the same."""
    primary, standby = up(context)
    stop_postmaster(primary)
    began = now()
    assert primary.signal(STREAMING_SENDER, signal.SIGTERM) == 1
    said = replaced(context, primary, standby, began)
    rejoined(context, primary)
    context.settle()
    return said


@case("stall-smart-shutdown")
def smart_shutdown(context):
    """SIGTERM to the postmaster refuses new clients and waits for the old ones. The server is restarted."""
    primary, standby = up(context)
    for node in primary, standby:
        postmaster = node.postmaster()
        os.kill(postmaster, signal.SIGTERM)
        wait_for(f"{node} accepts connections again",
                 lambda n=node, old=postmaster: n.postmaster() != old and n.sql("select 1"), 60, 0.2)
        context.cluster.wait_sync()
    assert context.settle() is primary


@case("stall-unkillable")
def unkillable(context):
    """The primary's processes outlive SIGKILL, and resume after the takeover. failsafe_mode must not delay it."""
    primary, standby = up(context, dcs={"failsafe_mode": True})
    freezer = stall.Freezer(primary)
    if freezer.group is None:
        raise Skip("needs the cgroup v1 freezer")
    postmaster = primary.postmaster()
    context.more.append(freezer.thaw)
    freezer.freeze(primary.pids(POSTGRES))
    said = replaced(context, primary, standby, now())
    assert live_process(postmaster), "the fault did not keep the postmaster alive"
    assert primary.rest("/primary")[0] == 503 and ALARM in primary.alarms()
    taken_over = now()
    freezer.thaw()
    rejoined(context, primary)
    assert context.settle() is standby
    assert not [a for a in context.writer.acks if a.node == primary.name and a.at > taken_over]
    return said


@case("stall-requests")
def requests(context):
    """Switchover, failover, restart and stop work on a stalled primary, without the automatic replacement."""
    a, b = up(context, dcs={"primary_stall_timeout": 0})

    def switchover(primary, standby):
        answer = standby.rest("/switchover", "POST", {"leader": primary.name, "candidate": standby.name}, timeout=60)
        assert answer[0] == 200, answer

    def failover(primary, standby):
        standby.ctl("failover", "--candidate", standby.name, "--force")

    def restart(primary, _standby):
        assert primary.rest("/restart", "POST", {}, timeout=120)[0] == 200

    def stop(primary, _standby):
        primary.stop(60)
        primary.start()

    def stop_checkpointer(node):
        wait_for("an idle checkpointer", lambda: node.sql(
            "select 1 from pg_stat_activity where wait_event = 'CheckpointerMain'"), 60, 0.3)
        assert node.signal(r"^postgres: .*checkpointer", signal.SIGSTOP) == 1

    said = []
    for fault, request in ((stall.hang, switchover), (stop_postmaster, failover), (stop_checkpointer, switchover),
                           (stop_postmaster, restart), (stop_postmaster, stop)):
        fault(a)
        began = now()
        request(a, b)
        bound = 1.5 * TTL if request is restart else TTL + 1
        said.append(within(request.__name__, first_commit(context, b, began), bound))
        stall.end_stall(a)
        rejoined(context, a)
        a, b = b, a
    context.settle()
    return ", ".join(said)


@case("stall-both-members")
def both(context):
    """Both disks hang, and the standby's returns first: the primary stays. Then only the standby stalls."""
    primary, standby = up(context)
    stall.hang(primary)
    stall.hang(standby)
    stays(primary, 2.5 * TTL)
    assert ALARM in primary.alarms() and ALARM in standby.alarms()
    stall.end_stall(standby)
    stays(primary, TTL / 2)
    assert context.cluster.sync_standbys() == [standby.name]
    stall.end_stall(primary)
    first_commit(context, primary, now())
    said = []
    for fault, undo in ((stop_postmaster, lambda n: os.kill(n.postmaster(), signal.SIGCONT)),
                        (stall.hang, stall.end_stall)):
        rejoined(context, standby)
        fault(standby)
        said.append(reported(standby, now()))
        assert primary.rest("/switchover", "POST", {"leader": primary.name, "candidate": standby.name}, 60)[0] != 200
        assert ALARM not in primary.alarms()
        undo(standby)
    assert context.settle() is primary
    return ", ".join(said)


@case("stall-slow-primary-stays")
def slow(context):
    """Each fsync takes 2 s during a long checkpoint, the CPU is contended, and every connection is in use."""
    primary, _ = up(context)
    primary.sql("do $$ begin for i in 1..8 loop execute format('create table t%s as select 1', i); end loop; end $$",
                timeout=60)
    clients = []

    def connect():
        clients.append(primary.connect(timeout=10))
        return clients[-1].cursor()

    def run(cursor, query):
        try:
            cursor.execute(query)
        except psycopg2.errors.QueryCanceled:
            pass

    busy = "set statement_timeout = '25s'; do $$ begin loop end loop; end $$"
    threads = [threading.Thread(target=run, args=(connect(), query), daemon=True)
               for query in ("checkpoint", busy, busy)]
    try:
        while True:
            connect()
    except psycopg2.OperationalError:
        assert len(clients) > 40
    stall.hang(primary, sidecar=True, ms=2000)
    for thread in threads:
        thread.start()
    postmaster = primary.postmaster()
    holds("the primary serves", 3 * TTL, lambda: primary.rest("/primary", timeout=10)[0] == 200)
    assert threads[0].is_alive(), "the checkpoint was not a long one"
    stall.end_stall(primary)
    for thread in threads:
        thread.join(60)
    for client in clients:
        client.close()
    assert context.settle() is primary and primary.postmaster() == postmaster


@case("stall-without-successor")
def without_successor(context):
    """In pause, and without synchronous replication, a stalled primary stays until a failover is requested."""
    a, b = up(context, ttl=5)
    a.ctl("pause", "--wait")
    stall.hang(a)
    stays(a, 15)
    assert "paused" in a.alarms()[ALARM]
    b.ctl("failover", "--candidate", b.name, "--force")
    stall.end_stall(a)
    b.ctl("resume", "--wait")
    rejoined(context, a)

    assert b.rest("/config", "PATCH", {"synchronous_mode": False})[0] == 200
    wait_for("/sync is gone", lambda: context.cluster.key("sync") is None, 30, 0.3)
    stop_postmaster(b)
    stays(b, 15)
    assert ALARM in b.alarms()
    assert a.rest("/switchover", "POST", {"leader": b.name, "candidate": a.name}, timeout=60)[0] == 503
    stays(b, 1)
    context.writer.stop()  # a failover would accept the loss of the last commits
    wait_for("the standby has every row", lambda: not context.writer.missing(a), 20, 0.3)
    a.ctl("failover", "--candidate", a.name, "--force")
    assert context.cluster.wait_leader() is a and not context.writer.missing(a)


@case("stall-idle")
def idle(context):
    """An idle primary gets no test commit and no log line. A hung disk shows with the first commit."""
    primary, standby = up(context)
    context.writer.stop()
    xid = "select pg_snapshot_xmax(pg_current_snapshot())"
    primary.sql("alter table load set (autovacuum_enabled = off)")
    before, lines = primary.sql(xid), primary.logs().count(" LOG: ")
    stays(primary, TTL)
    assert primary.sql(xid) == before and primary.logs().count(" LOG: ") == lines
    stall.hang(primary)
    client = primary.connect(options="-c synchronous_commit=off")
    client.cursor().execute("create table one_commit ()")
    client.commit()
    client.close()
    began = now()
    said = reported(primary, began)
    context.cluster.wait_leader(9 * TTL, other_than=primary)
    assert not context.writer.missing(standby)
    return f"{said}, {within('takeover', now() - began, 3 * TTL)}"


@case("stall-quorum")
def quorum(context):
    """Strict quorum commit. The primary's WAL senders are stopped, so no commit is acknowledged."""
    primary, _ = up(context, data=3, dcs={"synchronous_mode": "quorum", "synchronous_mode_strict": True})
    wait_for("two voters", lambda: len(context.cluster.sync_standbys()) == 2, 60, 0.3)
    assert primary.signal(STREAMING_SENDER, signal.SIGSTOP) == 2
    began = now()
    context.cluster.wait_leader(9 * TTL, other_than=primary)
    said = within("takeover", now() - began, 3 * TTL)
    rejoined(context, primary)
    context.settle()
    return said


@case("stall-probe-hangs")
def probe_hangs(context):
    """The checkpointer hangs with a lock that the sidecar's query needs. The primary stays while it commits."""
    primary, standby = up(context)
    stall.hang(primary, directory=f"{stall.VOLUME}/data/global/pg_control")
    client = primary.connect(options="-c statement_timeout=1s")
    context.more.append(client.close)
    try:
        client.cursor().execute("checkpoint")
    except psycopg2.errors.QueryCanceled:
        pass
    wait_for("the probe hangs", lambda: "probe-failing" in primary.alarms(), 60, 0.3)
    holds("the primary serves", 2 * TTL, lambda: primary.rest("/primary")[0] == 200)
    stall.hang(primary)
    said = within("takeover", first_commit(context, standby, now()), 3 * TTL)
    stall.end_stall(primary)
    rejoined(context, primary)
    context.settle()
    return said
