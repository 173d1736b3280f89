"""W3: what a crash leaves in the files ahead of the WAL does not make a copy differ."""
import signal

from lab import stall
from lab.cluster import BIN, wait_for
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.archive import wait_first_checkpoint
from scenarios.leftovers import CLUSTER, assert_equal_copies, crash_in, use_up_reserved_oids, with_table
from scenarios.members import psql, streaming
from scenarios.rejoin import ASYNC, PGDATA, catch_up, kill_postmaster
from scenarios.restore import switch_over
from scenarios.stall import POSTGRES

from . import case


@case("leftover-files", short=True)
def leftover_files(context):
    """A rewritten table's file with a reserved or a new number, and an init fork, each cause a rewind."""
    with_table(context)
    cluster = context.cluster
    old = switch_over(cluster)
    for n, (sql, table, fork) in enumerate([(CLUSTER, "t", ""), (CLUSTER, "t", ""),
                                            ("create unlogged table u ()", "u", "_init")]):
        wait_first_checkpoint(old)
        if n > 0:
            use_up_reserved_oids(old)
        rewinds = evidence.planned(old, "pg_rewind")
        path = crash_in(context, old, sql, table) + fork
        new = cluster.wait_leader(other_than=old)
        new.sql(f"create table one{n} as select 1", timeout=30)
        cluster.wait_sync(120, standby=old)
        assert_equal_copies(context, new, old)
        assert old.sql(f"table one{n}") == [(1,)]
        assert evidence.planned(old, "pg_rewind") > rewinds, sql
        assert not old.exec("sh", "-c", f"ls {path} 2>&-; true")
        old = new


@case("leftover-among-many-databases")
def among_many_databases(context):
    """Copies of one template need several queries. A plain crash needs no rewind, but a leftover still does."""
    old, new = with_table(context)
    for leftover in (False, True):
        wait_first_checkpoint(old)
        model = f"model{int(leftover)}"
        old.sql(f"create database {model}")
        psql(old, "; ".join(f"create table t{n} (n int primary key)" for n in range(500)), model)
        for number in range(18):
            old.sql(f"create database {model}_{number} template {model} strategy file_copy", timeout=120)
        old.sql("checkpoint", timeout=120)
        catch_up(old, new)
        rewinds = evidence.planned(old, "pg_rewind")
        if leftover:
            crash_in(context, old, CLUSTER)
        else:
            kill_postmaster(old)
        assert context.cluster.wait_leader(other_than=old) is new
        context.cluster.wait_sync(240, standby=old)
        assert_equal_copies(context, new, old)
        assert (evidence.planned(old, "pg_rewind") > rewinds) == leftover
        old, new = new, old


@case("leftover-after-reboot")
def after_reboot(context):
    """The primary's node is back before its leader key has expired. Its files are compared all the same."""
    old, new = with_table(context, ttl=20)
    use_up_reserved_oids(old)
    assert old.signal(SIDECAR, signal.SIGSTOP)
    path = crash_in(context, old, CLUSTER)
    old.kill()
    old.start()
    assert context.cluster.wait_leader() is new
    assert_equal_copies(context, new, old)
    assert evidence.planned(old, "pg_rewind") and not old.exec("sh", "-c", f"ls {path} 2>&-; true")


@case("leftover-after-lost-race")
def after_lost_race(context):
    """Both nodes crash. The primary's is back first and loses the race. It is rewound only if it has a leftover."""
    old, new = with_table(context)
    cluster = context.cluster
    for leftover in (True, False):
        wait_first_checkpoint(old)
        use_up_reserved_oids(old)
        config = cluster.config_of(old)
        old.configure({**config, "tags": {"nofailover": True}})
        rewinds = evidence.planned(old, "pg_rewind")
        catch_up(old, new)
        assert old.signal(SIDECAR, signal.SIGSTOP) and new.signal(SIDECAR, signal.SIGSTOP)
        path = crash_in(context, old, CLUSTER if leftover else "select")
        new.kill()
        for _ in range(2):  # the second start finds the control file of a standby
            old.kill()
            old.start()
            wait_for("a standby", lambda n=old: n.sql("select pg_is_in_recovery()") == [(True,)], 90, 0.3)
        new.start()
        wait_for("a new table", lambda n=new, t=leftover: not n.sql(f"create table if not exists t{t} as select 1"),
                 90, 0.005)
        old.configure(config)
        old.signal(SIDECAR, signal.SIGHUP)
        cluster.wait_sync(120, standby=old)
        assert_equal_copies(context, new, old)
        assert evidence.decided(old, "stop-uncompared")
        assert (evidence.planned(old, "pg_rewind") > rewinds) == leftover
        assert not leftover or old.exec("sh", "-c", f"stat -c %s {path} 2>&-; true") in ("", "0", "8192")
        old, new = new, old


@case("leftover-after-restart-in-place")
def after_restart_in_place(context):
    """The file outlasts crash recovery and a clean switchover. No table gets its number."""
    old, new = with_table(context, dcs=ASYNC)
    use_up_reserved_oids(old)
    postmaster = old.postmaster()
    path = crash_in(context, old, CLUSTER)
    wait_for("the restart", lambda: old.postmaster() not in (None, postmaster) and new.name in streaming(old), 60)
    old.exec("test", "-s", path)
    old.ctl("switchover", "--force", "--candidate", new.name)
    new.sql("create table one as select 1", timeout=30)
    assert_equal_copies(context, new, old)


def stop_during_crash_recovery(context, checkpoint_past_fork=False, just_promoted=False):
    old, new = with_table(context, dcs=ASYNC)
    old.sql("create extension pg_buffercache; create table slow (t text) with (fillfactor = 10)", timeout=30)
    old.sql("vacuum freeze t", timeout=30)
    old.sql("checkpoint", timeout=60)
    catch_up(old, new)
    if just_promoted:
        old, new = new, old
        old.sql("checkpoint", timeout=60)  # after a replayed checkpoint, the shutdown would leave another state
        assert old.signal("checkpointer", signal.SIGSTOP)
        new.kill()
        assert context.cluster.wait_leader(90, other_than=new) is old
        wait_for("the promotion", lambda: old.sql("select pg_is_in_recovery()") == [(False,)], 30)
        assert old.sql("select timeline_id from pg_control_checkpoint()") == [(1,)]
    new.stop()
    if checkpoint_past_fork:
        old.sql("checkpoint", timeout=60)
    # Replay has to extend the truncated file again, page by page.
    slow = old.sql("select pg_relation_filepath('slow')")[0][0]
    old.sql("insert into slow select repeat('x', 500) from generate_series(1, 300); truncate slow", timeout=30)
    old.sql("delete from t", timeout=30)
    old.sql("table t; select pg_buffercache_evict(bufferid) from pg_buffercache"
            " where relfilenode = pg_relation_filenode('t')", timeout=30)
    stall.hang(old, writes=True, ms=300, directory=f"{PGDATA}/{slow}")
    kill_postmaster(old)
    wait_for("crash recovery", lambda: int(old.exec("stat", "-c", "%s", f"{PGDATA}/{slow}")), 90, 0.3)
    old.stop()
    old.on_volume(f"{BIN}/pg_controldata {PGDATA} | grep 'shut down in recovery'")
    new.start()
    assert context.cluster.wait_leader(90) is new
    old.start()
    stall.end_stall(old)
    wait_for("the stream", lambda: old.name in streaming(new), 180, 0.3)
    new.sql("do $$ begin for n in 1..20 loop insert into slow values (n); commit; end loop; end $$", timeout=30)
    catch_up(new, old)
    assert old.sql("select count(*) from t") == [(1000,)]
    assert_equal_copies(context, new, old)


@case("crash-recovery-interrupted")
def recovery_interrupted(context):
    """A shutdown during crash recovery leaves a standby's control file. Pages from past the fork are still rewound."""
    stop_during_crash_recovery(context)


@case("crash-recovery-interrupted-past-the-fork")
def recovery_interrupted_past_fork(context):
    """The same with a checkpoint past the fork, at which pg_rewind alone would stop reading."""
    stop_during_crash_recovery(context, checkpoint_past_fork=True)


@case("crash-recovery-interrupted-after-promotion")
def recovery_interrupted_after_promotion(context):
    """The same before the first checkpoint of its timeline, when it still has a minimum recovery point."""
    stop_during_crash_recovery(context, just_promoted=True)


@case("leftover-dropped-tablespace")
def dropped_tablespace(context):
    """DROP TABLESPACE removes the directory before it writes WAL, and the successor goes on using it."""
    old, new = with_table(context)
    for node in (old, new):
        node.exec("mkdir", "/tmp/space")
    old.sql("create tablespace space location '/tmp/space'", timeout=30)
    old.sql("checkpoint", timeout=60)
    catch_up(old, new)
    stall.hang(old, writes=True, directory=stall.WAL)
    old.exec("sh", "-c", "psql 'host=/tmp password=demo-superuser' -c 'drop tablespace space' >/dev/null 2>&1 &")
    wait_for("the removal", lambda: not old.exec("ls", f"{PGDATA}/pg_tblspc"), 30)
    old.signal(POSTGRES, signal.SIGKILL)
    stall.end_stall(old)
    context.cluster.wait_leader(other_than=old).sql("create table one tablespace space as select 1", timeout=30)
    assert_equal_copies(context, new, old)
    assert old.exec("find", f"{PGDATA}/pg_tblspc", "-type", "l")
