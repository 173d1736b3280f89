"""The standby and the synchronous set (S2, S5)."""
import os
import re
import signal
import time

from lab.cluster import wait_for
from scenarios import evidence
from scenarios.etcd import freeze_etcd, thaw_etcd, wait_failsafe
from scenarios.stall import STREAMING_SENDER

from . import case, now, within


def standby_of(cluster):
    primary = cluster.leader()
    return primary, next(n for n in cluster.data if n.name in cluster.sync_standbys() and n is not primary)


def wait_until_all_wait(primary, writer):
    waiting = "select count(*) from pg_stat_activity where wait_event = 'SyncRep' and application_name like 'load-%'"
    wait_for("the clients' commits wait", lambda: primary.sql(waiting)[0][0] == writer.lanes, 10)


@case("standby-stopped", short=True)
def standby_stopped(context):
    """Sync standby stopped in order: it leaves /sync first; writes stall for at most a second."""
    cluster = context.up()
    writer = context.load()
    primary, standby = standby_of(cluster)
    before = len(evidence.events(cluster, "one-copy"))
    began = now()
    standby.stop(30)
    writer.wait_writes(10)
    gap = writer.gap(began - 1, now())
    assert cluster.sync_standbys() == [] and cluster.leader() is primary
    wait_for("the one-copy event", lambda: len(evidence.events(cluster, "one-copy")) > before, 10, 0.2)
    standby.start()
    context.settle()
    evidence.assert_no_standby_timed_out(primary)
    return within("stall", gap, 1.0)


@case("standby-killed", short=True)
def standby_killed(context):
    """The standby's postmaster killed: its walsender is closed; writes stall for at most a second."""
    cluster = context.up()
    writer = context.load()
    primary, standby = standby_of(cluster)
    began = now()
    os.kill(standby.postmaster(), signal.SIGKILL)
    wait_for("some writes after the kill", lambda: writer.last_ack() > began + 2.5, 20)
    gap = writer.gap(began - 1)
    context.settle()
    evidence.assert_no_standby_timed_out(primary)
    return within("stall", gap, 1.0)


def lose_answer(primary, standby, writer):
    """The connection ends after the standby has got every commit that waits, and before the primary has read its answer."""
    assert standby.signal(r"postgres: .*walreceiver", signal.SIGSTOP) == 1
    wait_until_all_wait(primary, writer)
    sent = wait_for("everything is sent", lambda: primary.sql(
        "select sent_lsn from pg_stat_replication where sent_lsn = pg_current_wal_flush_lsn()"), 3)[0][0]
    walsender, = primary.pids(STREAMING_SENDER)
    os.kill(walsender, signal.SIGSTOP)
    standby.signal(r"postgres: .*walreceiver", signal.SIGCONT)
    wait_for("the standby has it", lambda: standby.sql("select pg_last_wal_replay_lsn() >= %s", sent)[0][0], 3)
    os.kill(walsender, signal.SIGTERM)
    os.kill(walsender, signal.SIGCONT)


def stall_of_a_return(primary, standby, writer):
    # It is sent its segment from the beginning; often its only answer comes before the end of that.
    primary.sql("select pg_switch_wal(), pg_logical_emit_message(true, 'load', repeat('x', 600000))")
    lose_answer(primary, standby, writer)
    return writer.wait_writes(20)


def judge_returns(primary, stalls):
    evidence.assert_no_standby_timed_out(primary)
    return f"{within('longest stall', max(stalls), 1.0)}; asked again {primary.logs().count('sync-wake:')} times in {len(stalls)}"


@case("standby-returns-with-everything")
def returns_with_everything(context):
    """A standby that returns at once and has every commit that waits has nothing new to say: they go on all the same."""
    cluster = context.up()
    writer = context.load()
    primary, standby = standby_of(cluster)
    stalls = []
    for _ in range(30):
        stalls.append(stall_of_a_return(primary, standby, writer))
        cluster.wait_sync(30)
    context.settle()
    return judge_returns(primary, stalls)


@case("standby-returns-without-etcd")
def returns_without_etcd(context):
    """The same while etcd stands still everywhere, and the primary goes on by failsafe_mode."""
    cluster = context.up(dcs={"failsafe_mode": True})
    writer = context.load()
    primary, standby = standby_of(cluster)
    wait_failsafe(cluster)
    freeze_etcd(cluster)
    wait_for("the primary misses etcd", lambda: evidence.decided(primary, "store-away"), 20, 0.2)
    stalls = [stall_of_a_return(primary, standby, writer) for _ in range(30)]
    thaw_etcd(cluster)
    context.settle()
    return judge_returns(primary, stalls)


@case("ready-under-load")
def ready_under_load(context):
    """Five times maximum_lag_on_failover is written each second: a standby that keeps up stays ready, for kubelet and HAProxy."""
    cluster = context.up(ttl=3)
    writer = context.load()
    primary, standby = standby_of(cluster)
    asked, refused, written = 0, [], 0
    began = now()
    with primary.connect() as connection, connection.cursor() as cursor:
        while asked < 12:
            cursor.execute("select pg_logical_emit_message(true, 'load', repeat('x', 250000))")
            connection.commit()
            written += 250000
            if now() - began > asked + 1:  # each second, as kubelet does: who asks at once again gets newer positions
                asked += 1
                if standby.rest("/readiness")[0] != 200:
                    refused.append(f"{now() - began:.1f} s")
            time.sleep(max(0, began + written / 5e6 - now()))
    assert written > 48e6, f"only {written} bytes were written"
    assert not refused, f"{len(refused)} of {asked} times not ready: after {', '.join(refused)}"
    writer.wait_writes(10)
    context.settle()
    return f"{written / 1e6:.0f} MB in 12 s, {asked} times ready"


def standby_silent(context, ttl):
    cluster = context.up(ttl=ttl)
    writer = context.load()
    primary, standby = standby_of(cluster)
    cluster.move_raft_leader(cluster.witness)
    began = now()
    standby.cut()
    wait_for("writes go on", lambda: writer.last_ack() > began + 1.5, ttl + 20)
    gap = writer.gap(began - 1)
    assert cluster.leader() is primary
    standby.heal()
    context.settle()
    return within("stall", gap, ttl + 1)


@case("standby-silent-ttl3", short=True)
def standby_silent_3(context):
    """The standby's node falls silent: writes stall for at most ttl + 1 s."""
    return standby_silent(context, 3)


@case("standby-silent-ttl10")
def standby_silent_10(context):
    """The same at ttl 10."""
    return standby_silent(context, 10)


@case("standby-lost-strict", short=True)
def standby_strict(context):
    """Strict mode: writes block without a standby, and the node says so; they go on when it is back."""
    cluster = context.up(ttl=3, dcs={"synchronous_mode_strict": True})
    writer = context.load()
    primary, standby = standby_of(cluster)
    standby.stop(30)
    began = now()
    wait_for("three ttl passed", lambda: now() - began > 9, 20, 0.2)
    assert writer.last_ack() < began + 0.5, "a commit was acknowledged with one copy in strict mode"
    reason = primary.rest("/patroni")[1]["pgvigil"]["reason"]
    for said, where in ((reason, "/patroni"), (primary.logs(), "the log")):
        assert re.search(r"no commit is acknowledged.*synchronous_mode_strict", said), f"{where}: {said[-300:]}"
    standby.start()
    writer.wait_writes(60)
    context.settle()
    return reason[:80]


@case("takeover-strict", short=True)
def takeover_strict(context):
    """Strict mode: a new primary without a standby acknowledges nothing either, from its first commit on."""
    cluster = context.up(ttl=3, dcs={"synchronous_mode_strict": True})
    writer = context.load()
    old, new = standby_of(cluster)
    old.kill()
    assert cluster.wait_leader(30, other_than=old) is new
    wait_until_all_wait(new, writer)
    began = now()
    wait_for("a ttl passed", lambda: now() - began > cluster.ttl, 20, 0.2)
    alone = [ack for ack in writer.acks if ack.node == new.name]
    assert not alone, f"{len(alone)} commits were acknowledged with one copy in strict mode"
    old.start()
    writer.wait_writes(60)
    context.settle()
    return "nothing acknowledged with one copy"


def reader(context, lose):
    """A long reading transaction on the standby holds up replay while lose(old, standby) moves the leadership.
    PostgreSQL itself would wait for it forever."""
    cluster = context.up(dcs={"postgresql": {"parameters": {"max_standby_streaming_delay": -1}}})
    writer = context.load()
    old, standby = standby_of(cluster)
    old.sql("create table scratch as select generate_series(1, 1000) n")
    wait_for("the table on the standby", lambda: standby.sql("select count(*) from scratch"), 10)
    reading = standby.connect(options="-c statement_timeout=0")
    cursor = reading.cursor()
    cursor.execute("begin isolation level repeatable read")
    cursor.execute("select count(*) from scratch")
    old.sql("drop table scratch")   # conflicts with the reader: replay waits for it
    began = now()
    lose(old, standby)
    cluster.wait_leader(40, other_than=old)
    writer.wait_writes(40)
    gap = writer.gap(began - 1)
    reading.close()
    context.settle()
    evidence.assert_handed_over(old)
    return within("write gap", gap, 1.0)


@case("reader-blocks-replay", short=True)
def reader_failover(context):
    """A long reading transaction on the standby does not hold up the promotion after a crash."""
    return reader(context, lambda old, standby: os.kill(old.postmaster(), signal.SIGKILL))


@case("reader-blocks-switchover")
def reader_switchover(context):
    """Nor a switchover."""
    def switch(old, standby):
        status, body = old.rest("/switchover", "POST", {"leader": old.name, "candidate": standby.name}, timeout=30)
        assert status == 200, (status, body)
    return reader(context, switch)


@case("grow-with-stopped-checkpointer", short=True)
def grow(context):
    """S2: with the primary's checkpointer stopped /sync does not grow, whatever pg_stat_replication shows."""
    cluster = context.up(ttl=3)
    primary, standby = standby_of(cluster)
    standby.stop(30)
    wait_for("/sync names nobody", lambda: cluster.sync_standbys() == [], 10)
    context.load()
    assert primary.signal(r"postgres: .*checkpointer", signal.SIGSTOP) == 1
    try:
        standby.start()
        wait_for("the standby streams", lambda: primary.sql(
            "select 1 from pg_stat_replication where application_name = %s", standby.name), 40)
        began = now()
        wait_for("a while passed", lambda: now() - began > 6, 10, 0.2)
        assert cluster.sync_standbys() == [], "grew on a flag that backends do not obey"
    finally:
        primary.signal(r"postgres: .*checkpointer", signal.SIGCONT)
    context.settle()
    return "grew only after the checkpointer went on"


POSTGRES = r"^(\S*/)?postgres(:| )"
PAGES = ("/liveness", "/primary", "/patroni", "/metrics")


def answers_while_stopped(node, seconds, until_left=False):
    """Each page of a node whose Postgres processes all stand still; (status by page, the slowest answer).
    until_left: until load balancers are told to leave it, too."""
    assert node.signal(POSTGRES, signal.SIGSTOP) > 5
    try:
        began, slowest, seen = now(), 0.0, {}
        while now() - began < seconds:
            for page in PAGES:
                asked = now()
                seen.setdefault(page, set()).add(node.rest(page, timeout=5)[0])
                slowest = max(slowest, now() - asked)
        if until_left:
            wait_for("/replica says no", lambda: node.rest("/replica")[0] == 503, 10, 0.2)
            assert node.rest("/patroni")[1]["state"] == "unknown"
    finally:
        node.signal(POSTGRES, signal.SIGCONT)
    return seen, slowest


@case("rest-while-postgres-hangs")
def rest_while_hanging(context):
    """All of Postgres stands still, first on the standby, then on the primary: REST answers from memory."""
    cluster = context.up()
    writer = context.load()
    primary, standby = standby_of(cluster)
    postmaster, began = primary.postmaster(), now()
    words = []
    for node, status in ((standby, 503), (primary, 200)):
        seen, slowest = answers_while_stopped(node, 5, until_left=node is standby)
        words.append(f"{node}: {within('slowest answer', slowest, 1.0)}")
        assert seen == {page: {status if page == "/primary" else 200} for page in PAGES}, (node, seen)
        writer.wait_writes(30)
        cluster.wait_sync(60)
    assert cluster.leader() is primary and primary.postmaster() == postmaster
    context.settle()
    return f"{', '.join(words)}, write gap {writer.gap(began):.1f} s"
