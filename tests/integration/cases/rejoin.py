"""Members rejoin a busy cluster, and are neither rewound nor cloned without evidence."""
import os
import signal

from lab import backup
from lab.cluster import BIN, DATA, wait_for
from scenarios import evidence
from scenarios.members import roles, streaming
from scenarios.rejoin import PGDATA, catch_up, old_directories, write_wal
from scenarios.restore import SOURCE, archive_all

from . import case, now

LOCAL = "-c synchronous_commit=local"
REMOVES = {"remove_data_directory_on_diverged_timelines": True, "remove_data_directory_on_rewind_failure": True}


def default_wal(node, config):
    if not node.witness:
        del config["postgresql"]["parameters"]["max_wal_size"]


def delayed(delay):
    def edit(node, config):
        if node.name == "n3":
            config["tags"] = {"nofailover": True, "nosync": True}
            config["postgresql"]["recovery_conf"] = {"recovery_min_apply_delay": delay}
    return edit


def up_with_delayed(context, delay, **options):
    """(cluster, primary, synchronous standby, n3). n3 joins last, so that it does not bootstrap the cluster."""
    cluster = context.make(data=3, ttl=5, edit=delayed(delay), **options)
    third = cluster.node("n3")
    cluster.start([node for node in cluster.nodes if node is not third])
    primary = cluster.wait_healthy()
    context.load()
    third.start()
    wait_for("n3 streams", lambda: "n3" in streaming(primary), 120, 0.3)
    return cluster, primary, cluster.node(cluster.sync_standbys()[0]), third


def never_cloned_again(*nodes):
    for node in nodes:
        assert not evidence.planned(node, "remove data") and not old_directories(node), f"{node} was cloned again"


def wait_received(node, primary):
    (position,), = primary.sql("select pg_current_wal_flush_lsn()")
    wait_for(f"{node} has received {position}",
             lambda: node.sql("select pg_last_wal_receive_lsn() >= %s", position)[0][0], 60, 0.2)


def long_checkpoint(context, ttl, **settings):
    """A primary whose latest checkpoint is a timed one, with 250 MB between its redo point and its record."""
    cluster = context.up(ttl=ttl, edit=default_wal,
                         dcs={"postgresql": {"parameters": {"checkpoint_timeout": "30s"}}, **settings})
    context.load()
    old, new = roles(cluster)
    old.sql("create table lonely(n int); create table wide as select repeat('x', 900) from generate_series(1, 3000)",
            timeout=60)

    def spans_250_mb():
        begun = old.logs().count("checkpoint starting: time")
        old.sql("update wide set repeat = repeat", timeout=60)
        wait_for("a timed checkpoint", lambda: old.logs().count("checkpoint starting: time") > begun, 90, 0.3)
        before = old.sql("select checkpoint_lsn from pg_control_checkpoint()")
        write_wal(old, 260)
        wait_for("its end", lambda: old.sql("select checkpoint_lsn from pg_control_checkpoint()") != before, 90, 0.2)
        return old.sql("select checkpoint_lsn - redo_lsn > 250e6 from pg_control_checkpoint()")[0][0]
    wait_for("a checkpoint that spans 250 MB", spans_250_mb, 240)
    context.writer.wait_writes()
    return cluster, old, new


def rejoined_by_rewind(context, old):
    context.settle(timeout=180)
    assert old.sql("select count(*) from lonely") == [(0,)] and evidence.planned(old, "pg_rewind")
    never_cloned_again(old)
    wait_for("the pins are dropped", lambda: "pgvigil" not in old.exec("ls", f"{DATA}/pg/data/pg_wal"), 20, 0.3)


@case("rejoin-spread-checkpoint", short=True)
def rejoin_spread_checkpoint(context):
    """A lost node with one unsent commit is rewound, although pg_rewind removes WAL that its replay starts with."""
    cluster, old, new = long_checkpoint(context, ttl=10)
    new.cut_ports([old], [5432])
    old.sql("insert into lonely values (1)", options=LOCAL)
    old.kill()
    cluster.wait_leader(60, other_than=old)
    new.heal()
    old.start()
    rejoined_by_rewind(context, old)


@case("rejoin-after-demotion")
def rejoin_after_demotion(context):
    """A partitioned primary is rewound, although its shutdown checkpoint removes the WAL that this needs."""
    cluster, old, _ = long_checkpoint(context, ttl=10)
    old.cut([node for node in cluster.nodes if node is not old])
    old.sql("insert into lonely values (1)", options=LOCAL)
    cluster.wait_leader(60, other_than=old)
    old.heal()
    rejoined_by_rewind(context, old)


@case("rejoin-after-stop-without-standby")
def rejoin_after_stop_without_standby(context):
    """In strict mode the standby is lost silently, the primary is stopped, and the standby returns first."""
    cluster, old, new = long_checkpoint(context, ttl=10, synchronous_mode_strict=True)
    old.cut_ports([new], [5432])
    old.sql("insert into lonely values (1)", options=LOCAL)
    wait_for("the alarm", lambda: "sync-stalled" in old.alarms(), 30, 0.3)
    old.sql("checkpoint", timeout=60)
    new.kill()
    old.stop()
    new.start()
    assert cluster.wait_leader(90, other_than=old) is new
    old.start()
    rejoined_by_rewind(context, old)


@case("two-forks-in-one-segment")
def two_forks_in_one_segment(context):
    """The primary cannot stream that segment to a standby that missed both failovers. The repository has it."""
    cluster = context.make(data=3, ttl=5, shared=True, edit=delayed("0"))
    backup.enable(cluster, SOURCE)
    third = cluster.node("n3")
    cluster.start([node for node in cluster.nodes if node is not third])
    primary = cluster.wait_healthy()
    third.start()
    backup.start(*cluster.data)
    context.load(pause=0.02)
    backup.wait_backups(primary, ["full"])
    wait_for("n3 streams", lambda: "n3" in streaming(primary), 120, 0.3)
    archive_all(primary)
    third.stop()
    for _ in range(2):
        cluster.wait_sync()
        os.kill(primary.postmaster(), signal.SIGKILL)
        primary = cluster.wait_leader(60, other_than=primary)
        context.writer.wait_writes()
    forks = "select pg_walfile_name(m[1]::pg_lsn) from regexp_matches(pg_read_file(%s), '\\w+/\\w+', 'g') m"
    first, second = primary.sql(forks, "pg_wal/00000003.history")
    assert first == second, "the forks are in different segments"
    archive_all(primary)
    third.start()
    wait_for("n3 streams again", lambda: "n3" in streaming(primary) and not context.writer.missing(third), 90, 1)
    assert "fetching the missing WAL from the backup repository" in third.logs()
    context.settle()
    never_cloned_again(third)


def lose_primary_with_surplus(cluster, primary, sync, third, before_crash=lambda: None):
    primary.sql("create table lonely(n int)")
    sync.cut_wal(primary, third)
    primary.sql("insert into lonely values (1)", options=LOCAL)
    wait_received(third, primary)
    before_crash()
    os.kill(primary.postmaster(), signal.SIGKILL)
    assert cluster.wait_leader(60, other_than=primary) is sync
    sync.heal()


def rewound_after_backlog(context, third):
    context.settle(timeout=120)
    wait_for("every acknowledged row on n3", lambda: not context.writer.missing(third), 120, 1)
    assert third.sql("select count(*) from lonely") == [(0,)] and evidence.planned(third, "pg_rewind")
    assert evidence.message("until it has replayed its backlog") in third.logs()
    never_cloned_again(third)
    assert not third.alarms()


@case("delayed-standby-past-the-fork", short=True)
def delayed_standby_past_the_fork(context):
    """A delayed standby has received WAL that the successor lacks. It replays its backlog, and is rewound."""
    cluster, primary, sync, third = up_with_delayed(context, "30s")
    lose_primary_with_surplus(cluster, primary, sync, third)
    rewound_after_backlog(context, third)


@case("stopped-standby-past-the-fork")
def stopped_standby_past_the_fork(context):
    """The same for a standby with a backlog that is down during the failover."""
    cluster, primary, sync, third = up_with_delayed(context, "30s")
    lose_primary_with_surplus(cluster, primary, sync, third, before_crash=third.kill)
    context.writer.wait_writes()
    third.start()
    rewound_after_backlog(context, third)


@case("standby-rewind-fails")
def standby_rewind_fails(context):
    """A standby has replayed past the fork. A failed rewind leaves it a standby, and a later one succeeds."""
    cluster, primary, sync, third = up_with_delayed(context, "0", dcs={"postgresql": {"auto_reclone": False}})
    third.exec("chmod", "a-x", f"{BIN}/pg_rewind", user="root")
    lose_primary_with_surplus(cluster, primary, sync, third, before_crash=lambda: catch_up(primary, third))
    wait_for("the alarm", lambda: "reinit-required" in third.alarms(), 120, 0.3)
    third.exec("chmod", "a+x", f"{BIN}/pg_rewind", user="root")
    third.exec("test", "-f", f"{PGDATA}/standby.signal")
    third.stop()
    third.start()
    wait_for("n3 streams", lambda: "n3" in streaming(sync), 120, 0.3)
    rejoined_by_rewind(context, third)


@case("delayed-standby-restarted", short=True)
def delayed_standby_restarted(context):
    """A standby with an hour's delay does not stream after a restart. It has all WAL, and keeps its data."""
    cluster, primary, _, third = up_with_delayed(context, "1h")
    write_wal(primary, 200)
    wait_received(third, primary)
    (replayed,), = third.sql("select pg_last_wal_replay_lsn()")

    def removed():
        primary.sql("checkpoint", timeout=60)
        return primary.sql("select min(name) > pg_walfile_name(%s) from pg_ls_waldir()", replayed)[0][0]
    wait_for("the primary removes the WAL that n3 replays", removed, 60, 1)
    third.stop()
    third.start()
    wait_for("n3 answers", lambda: third.sql("select 1"), 60, 0.3)
    began = now()

    def outlasted():
        never_cloned_again(third)
        assert not third.alarms()
        return now() - began > 30
    wait_for("three checks of the upstream", outlasted, 60, 1)
    assert third.sql("select pg_last_wal_replay_lsn() <= %s", replayed) == [(True,)], "the delay is gone"
    advice = primary.ctl("doctor", ok=None)
    assert "recovery_min_apply_delay" in advice and "reinit" not in advice, advice

    config = cluster.config_of(third)
    del config["postgresql"]["recovery_conf"]
    third.configure(config)
    third.rest("/reload", "POST", timeout=10)
    context.settle()
    wait_for("every acknowledged row on n3", lambda: not context.writer.missing(third), 120, 1)
    never_cloned_again(third)


@case("failed-start-is-no-divergence", short=True)
def failed_start_is_no_divergence(context):
    """Asynchronous, on timeline 1: a crashed standby whose starts fail is only started again."""
    cluster = context.make(ttl=5, dcs={"synchronous_mode": False, "postgresql": REMOVES})
    cluster.start()
    primary, standby = roles(cluster)
    wait_for("the standby streams", lambda: standby.name in streaming(primary), 120, 0.3)
    context.load()
    standby.exec("sh", "-c", "chmod 755 /tmp; rm /tmp/.s.PGSQL.*", user="root")
    os.kill(standby.postmaster(), signal.SIGKILL)
    wait_for("four failed starts", lambda: standby.logs().count("FATAL:  could not create lock file") >= 4, 90, 0.5)
    standby.exec("chmod", "1777", "/tmp", user="root")
    wait_for("the standby streams again", lambda: standby.name in streaming(primary), 60, 0.3)
    context.settle(sync=False)
    wait_for("every acknowledged row on the standby", lambda: not context.writer.missing(standby), 60, 0.5)
    assert not evidence.planned(standby, "pg_rewind")
    never_cloned_again(standby)
