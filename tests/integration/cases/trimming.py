"""A standby's WAL is not trimmed if its replay may have changed files that the control file does not cover."""
from lab.cluster import wait_for
from scenarios import evidence
from scenarios.members import streaming
from scenarios.rejoin import ASYNC, PGDATA, catch_up, timeline, up_with_third
from scenarios.slots import CDC, consume, patch, slots_of, wait_slot, wait_synchronized

from . import case

LOCAL = "-c synchronous_commit=local"
COMMIT = "select pg_logical_emit_message(true, 'test', 'x')"
DELAYED = "select 1 from pg_stat_activity where wait_event = 'RecoveryApplyDelay'"


def configure(node, delay):
    config = {**node.cluster.config_of(node), "tags": {"nosync": True}}
    config["postgresql"]["recovery_conf"] = {"recovery_min_apply_delay": delay}
    node.configure(config)


def fork_after(context, statement, delay, last=COMMIT):
    """From here on, only the third member gets WAL. It writes no page, so its minimum recovery point stays."""
    old, new, third = up_with_third(context, dcs={"synchronous_mode_strict": True, "postgresql": {
        "parameters": {"autovacuum": "off", "bgwriter_lru_maxpages": 0, "max_prepared_transactions": 5}}})
    context.writer.stop()
    old.sql(statement, timeout=60)
    for node, then in ((old, COMMIT), (third, last)):
        node.sql("checkpoint", timeout=60)
        old.sql(then, timeout=60)
        catch_up(old, third)
    catch_up(old, new)
    configure(third, delay)
    third.rest("/reload", "POST", {})
    wait_for("the reload", lambda: third.sql("show recovery_min_apply_delay") == [(delay,)], 30, 0.2)
    new.cut_wal(old)
    return old, new, third


def fail_over_and_return(old, new, third):
    configure(third, "0")
    old.kill()
    wait_for("the promotion", lambda: timeline(new) == 2 and new.rest("/primary")[0] == 200, 60, 0.2)
    new.heal()
    third.start()
    wait_for(f"{third} streams", lambda: third.name in streaming(new) and third.sql("select 1"), 120, 0.5)
    catch_up(new, third)


def crash_before_commit(context, statement, query):
    old, new, third = fork_after(context, "create database app", "1h")
    rows = old.sql(query, dbname="app")
    old.sql(statement, options=LOCAL, timeout=60)
    wait_for("replay up to the commit", lambda: third.sql(DELAYED), 30, 0.2)
    third.kill()
    fail_over_and_return(old, new, third)
    assert third.sql(query, dbname="app") == rows
    assert not evidence.planned(third, "trim WAL") and not context.writer.missing(third)


@case("trim-dropped-database")
def dropped_database(context):
    crash_before_commit(context, "drop database app with (force)", "select current_database()")


@case("trim-relation-map")
def relation_map(context):
    crash_before_commit(context, "vacuum full pg_shdescription", "select count(*) from pg_shdescription")


@case("trim-abort")
def abort(context):
    """A restartpoint has saved discarded rollbacks, and the new timeline uses their transaction IDs again."""
    old, new, third = fork_after(context, "create table t (n int)", "1ms", last="checkpoint")
    for _ in range(50):
        old.sql("begin; select txid_current(); rollback")
    end = old.sql("select pg_current_wal_insert_lsn()")[0][0]
    wait_for("the flush", lambda: old.sql("select pg_current_wal_flush_lsn() >= %s", end)[0][0], 30, 0.2)
    catch_up(old, third)
    third.sql("checkpoint", timeout=60)
    assert third.sql("select min_recovery_end_lsn < %s from pg_control_recovery()", end) == [(True,)]
    third.kill()
    fail_over_and_return(old, new, third)
    third.configure(context.cluster.config_of(third))
    third.rest("/reload", "POST", {})
    new.sql("begin; insert into t values (1); prepare transaction 'open'", timeout=60)
    wait_for("the switchover", lambda: new.ctl("switchover", "--force", "--candidate", third.name), 60, 1)
    assert context.cluster.wait_leader(30, other_than=new) is third
    third.sql("commit prepared 'open'", timeout=60)
    assert third.sql("table t") == [(1,)]
    assert not context.writer.missing(third)


@case("trim-after-unfinished-recovery")
def after_unfinished_recovery(context):
    """After its crash, the standby is stopped cleanly before it has replayed as far.
    The delay stands for a long recovery."""
    old, new, third = fork_after(context, "begin; create table t (); prepare transaction 'open'", "1ms")
    old.sql("commit prepared 'open'", options=LOCAL)
    catch_up(old, third)
    third.kill()
    configure(third, "1h")
    third.start()
    wait_for("recovery waits", lambda: third.sql(DELAYED), 60, 0.3)
    third.stop()
    fail_over_and_return(old, new, third)
    assert len(third.exec("ls", f"{PGDATA}/pg_twophase").split()) == 1
    assert not context.writer.missing(third)


@case("trim-slot-past-the-fork")
def slot_past_the_fork(context):
    """The consumer of an asynchronous cluster has confirmed WAL that the failover discards."""
    old, new, third = up_with_third(context, dcs={"postgresql": {
        "parameters": {"autovacuum": "off", "bgwriter_lru_maxpages": 0, "wal_level": "logical"}}})
    context.writer.stop()
    patch(context.cluster, {**ASYNC, "maximum_lag_on_failover": 1 << 30, "slots": {"cdc": CDC, "idle": CDC}})
    for node in (new, third):
        wait_synchronized(node, "cdc")
        wait_synchronized(node, "idle")
    waits = "select 1 from pg_settings where name = 'synchronized_standby_slots' and setting <> ''"
    wait_for("asynchronous slots", lambda: not old.sql(waits), 30, 0.2)
    old.sql(COMMIT)
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("select pg_log_standby_snapshot()")  # PostgreSQL 16 saves the copy when its restart_lsn moves
    old.sql("select pg_logical_emit_message(true, 'lost', repeat('x', 2 << 20))")
    catch_up(old, third)
    consume(old)
    wait_slot(third, "cdc", slots_of(old)["cdc"])
    third.exec("touch", f"{PGDATA}/pg_logical/snapshots/1-28.snap")
    third.kill()
    fail_over_and_return(old, new, third)
    assert "1-28.snap" not in third.exec("ls", f"{PGDATA}/pg_logical/snapshots")
    assert evidence.planned(third, "trim WAL") and third.logs().count("whose position is in the discarded WAL") == 1
    new.sql("insert into load values ('marker', 0, 0)")
    wait_synchronized(third, "cdc")
    wait_for("the switchover", lambda: new.ctl("switchover", "--force", "--candidate", third.name), 30, 1)
    assert context.cluster.wait_leader(30, other_than=new) is third
    assert ("marker", 0, 0) in consume(third)
