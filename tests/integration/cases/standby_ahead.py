"""A third member has WAL that the successor lacks. The successor catches up with it (W5), or else it is
repaired (W3), and confirms no commit meanwhile (S10). It is read before the leader, which could repair its pages."""
import os
import signal

from lab.cluster import BIN, wait_for
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.archive import ARCHIVE, wait_archived, write_segments
from scenarios.members import streaming, wait_renewals
from scenarios.rejoin import (
    ASYNC,
    PGDATA,
    catch_up,
    kill_postmaster,
    old_directories,
    timeline,
    up_with_third,
    write_wal,
)
from scenarios.slots import CDC, consume, patch, slots_of, wait_slot, wait_synchronized
from scenarios.standby_cluster import two_sites, wait_site

from . import case

LOCAL = "-c synchronous_commit=local"
COMMIT = "select pg_logical_emit_message(true, 'test', 'x')"
CHECKPOINTER = "select pid from pg_stat_activity where backend_type = 'checkpointer'"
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
    wait_following(third, new)


def crash_before_commit(context, statement, query):
    old, new, third = fork_after(context, "create database app", "1h")
    rows = old.sql(query, dbname="app")
    old.sql(statement, options=LOCAL, timeout=60)
    wait_for("replay up to the commit", lambda: third.sql(DELAYED), 30, 0.2)
    third.kill()
    fail_over_and_return(old, new, third)
    assert third.sql(query, dbname="app") == rows
    assert evidence.planned(third, "pg_rewind") and not context.writer.missing(third)


@case("ahead-dropped-database")
def dropped_database(context):
    crash_before_commit(context, "drop database app with (force)", "select current_database()")


@case("ahead-relation-map")
def relation_map(context):
    crash_before_commit(context, "vacuum full pg_shdescription", "select count(*) from pg_shdescription")


@case("ahead-abort")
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


@case("ahead-after-unfinished-recovery")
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
    new.sql("checkpoint", timeout=60)
    catch_up(new, third)
    third.sql("checkpoint", timeout=60)
    assert len(third.exec("ls", f"{PGDATA}/pg_twophase").split()) == 1
    assert not context.writer.missing(third)


@case("ahead-slot-past-the-fork")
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
    assert evidence.planned(third, "pg_rewind")
    new.sql("insert into load values ('marker', 0, 0)")
    wait_synchronized(third, "cdc")
    wait_for("the switchover", lambda: new.ctl("switchover", "--force", "--candidate", third.name), 30, 1)
    assert context.cluster.wait_leader(30, other_than=new) is third
    assert ("marker", 0, 0) in consume(third)


# --- the one repair ---

def lose(old, new):
    old.kill()
    assert old.cluster.wait_leader(60, other_than=old) is new
    new.heal()


def wait_following(node, leader):
    wait_for(f"{node} follows", lambda: timeline(node) == timeline(leader) and node.name in streaming(leader), 120, 0.3)
    catch_up(leader, node)


def wait_received(node, primary):
    (end,), = primary.sql("select pg_current_wal_flush_lsn()")
    wait_for("the WAL", lambda: node.sql("select pg_last_wal_receive_lsn() >= %s", end)[0][0], 60, 0.2)


def only_third_rolls_back(context):
    """The archive offers a way around a ROLLBACK PREPARED that the control file does not show."""
    old, new, third = up_with_third(context, shared=True, dcs={"postgresql": {
        "recovery_conf": {"restore_command": "cp /shared/%f %p 2>/dev/null"},
        "parameters": {"archive_mode": "on", "archive_command": ARCHIVE, "autovacuum": "off",
                       "bgwriter_lru_maxpages": 0, "max_prepared_transactions": 5}}})
    context.writer.stop()
    old.sql("create table t as select generate_series(1, 1000) n")
    old.sql("begin; insert into t select generate_series(1, 1000); prepare transaction 'open'")
    old.sql("checkpoint", timeout=60)
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("rollback prepared 'open'", options=LOCAL)
    catch_up(old, third)
    return old, new, third


def discarded_rollback(context, crash=False, leaderless=False):
    old, new, third = only_third_rolls_back(context)
    old.kill()
    assert third.sql("select count(*) from t") == [(1000,)]
    if crash:
        third.sql("checkpoint", timeout=60)
        third.kill()
    else:
        third.stop()
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.heal()
    new.sql("commit prepared 'open'")
    wait_archived(context.cluster, write_segments(new, 1) | {"00000002.history"})
    if leaderless:
        old.start()
        wait_following(old, new)
        old.configure({**context.cluster.config_of(old), "tags": {"nofailover": True}})
        old.rest("/reload", "POST", {})
        wait_for("the tag", lambda: "nofailover" in context.cluster.key(f"members/{old.name}"), 30, 0.2)
        new.kill()
        wait_for("no leader", lambda: context.cluster.key("leader") is None, 60, 0.3)
        context.cluster.etcd("del", "/service/demo/history")  # as if the leader had been lost before it wrote that
        third.start()
        wait_for("PostgreSQL's refusal", lambda: "forked off current database" in third.logs(), 60, 0.5)
        third.kill()
        third.start()
        wait_for("the hold", lambda: third.sql("show recovery_target_timeline") == [("current",)], 60, 0.3)
        new.start()
        context.cluster.wait_leader(60)
    else:
        third.start()
    wait_following(third, new)
    assert third.sql("select count(*) from t") == [(2000,)] and not context.writer.missing(third)


@case("ahead-rollback-stopped")
def rollback_stopped(context):
    discarded_rollback(context)


@case("ahead-rollback-crashed")
def rollback_crashed(context):
    discarded_rollback(context, crash=True)


@case("ahead-rollback-leaderless")
def rollback_leaderless(context):
    discarded_rollback(context, leaderless=True)


def crash_backend(node):
    node.exec("sh", "-c", 'kill -9 "$0"', str(node.sql(CHECKPOINTER)[0][0]))


def crash_and_return(node):
    postmaster = node.postmaster()
    crash_backend(node)
    wait_for("a new postmaster", lambda: node.postmaster() not in (None, postmaster) and node.sql("select 1"), 60, 0.3)


def wait_no_own_restart(node):
    wait_for("restart_after_crash", lambda: node.sql("show restart_after_crash") == [("off",)], 60, 0.3)


@case("ahead-rollback-backend-crash")
def rollback_backend_crash(context):
    """PostgreSQL's own restart would choose the new timeline, so a diverged standby overrides the user's setting."""
    old, new, third = only_third_rolls_back(context)
    patch(context.cluster, {"postgresql": {"use_pg_rewind": False, "parameters": {"restart_after_crash": "on"}}})
    wait_for("the setting", lambda: third.sql("show restart_after_crash") == [("on",)], 30, 0.3)
    new.cut_wal(old, third)
    lose(old, new)
    new.sql("commit prepared 'open'")
    wait_archived(context.cluster, write_segments(new, 1) | {"00000002.history"})
    wait_no_own_restart(third)
    crash_backend(third)
    wait_for("the search", lambda: "which timeline 2 lacks" in third.logs(), 60, 0.5)
    wait_for("the alarm", lambda: "reinit-required" in third.alarms(), 60, 0.3)
    patch(context.cluster, {"postgresql": {"use_pg_rewind": True}})
    wait_following(third, new)
    assert third.sql("select count(*) from t") == [(2000,)] and not context.writer.missing(third)
    wait_for("the setting", lambda: third.sql("show restart_after_crash") == [("on",)], 30, 0.3)


@case("ahead-rollback-unseen-crash")
def rollback_unseen_crash(context):
    """A backend crashes before the standby's sidecar knows of the failover. The server waits for the sidecar."""
    old, new, third = only_third_rolls_back(context)
    wait_no_own_restart(third)
    new.cut_wal(old, third)
    third.signal(SIDECAR, signal.SIGSTOP)
    lose(old, new)
    new.sql("commit prepared 'open'")
    wait_archived(context.cluster, write_segments(new, 1) | {"00000002.history"})
    crash_backend(third)
    wait_for("the postmaster's exit", lambda: third.postmaster() is None, 30, 0.2)
    third.signal(SIDECAR, signal.SIGCONT)
    wait_following(third, new)
    assert third.sql("select count(*) from t") == [(2000,)] and not context.writer.missing(third)
    wait_for("the primary's own restart", lambda: new.sql("show restart_after_crash") == [("on",)], 30, 0.3)


@case("ahead-archive-only-site")
def archive_only_site(context):
    """A standby cluster has replayed an archived segment that its source discards. One member is restarted,
    and the other loses a backend. Before the fork, neither does any harm."""
    cluster, a, b = two_sites(context, shared=True, dcs={"synchronous_mode_strict": True, "postgresql": {"parameters": {
        "archive_mode": "on", "archive_command": ARCHIVE, "autovacuum": "off", "bgwriter_lru_maxpages": 0,
        "max_prepared_transactions": 5}}})
    source = {"host": None, "port": None, "restore_command": "cp /shared/%f %p 2>/dev/null"}
    assert b[0].rest("/config", "PATCH", {"standby_cluster": source})[0] == 200
    context.load().stop()
    old = cluster.wait_leader()
    new, = (node for node in a if node is not old)
    old.sql("begin; create table t (); prepare transaction 'open'", timeout=60)
    write_segments(old, 1)
    leader, other = wait_site(b, "in archive recovery")
    wait_no_own_restart(other)
    crash_and_return(other)
    leader.ctl("restart", leader.name, "--force")
    assert wait_site(b, "in archive recovery") == (leader, other)

    old.sql(COMMIT)
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("rollback prepared 'open'", options=LOCAL)
    (end,), = old.sql("select pg_switch_wal()")
    for node in b:
        wait_for("the rollback", lambda n=node: n.sql("select pg_last_wal_replay_lsn() >= %s", end)[0][0], 60, 0.3)
    lose(old, new)
    new.sql("commit prepared 'open'", options=LOCAL)
    wait_archived(cluster, write_segments(new, 1) | {"00000002.history"})
    wait_for("PostgreSQL's refusal", lambda: "forked off current database" in leader.logs(), 60, 0.5)
    leader.ctl("restart", leader.name, "--force")
    crash_and_return(other)
    wait_for("the alarm", lambda: any("timeline-conflict" in node.alarms() for node in b), 60, 0.5)
    for node in b:
        assert wait_for("the first probe", lambda n=node: n.rest("/patroni")[1].get("timeline"), 30, 0.2) == 1
        context.incomparable[node] = "is on a discarded timeline"
    old.start()
    wait_following(old, new)
    assert not context.writer.missing(old)


@case("ahead-checkpoint")
def checkpoint(context):
    """A restartpoint at the discarded checkpoint would remove the WAL that pg_rewind reads."""
    def edit(node, config):
        if not node.witness:
            del config["postgresql"]["parameters"]["max_wal_size"]
    old, new, third = up_with_third(context, edit=edit, dcs={"synchronous_mode_strict": True})
    context.writer.stop()
    write_wal(old, 200)
    catch_up(old, new)
    catch_up(old, third)
    new.cut_wal(old, third)
    old.sql("checkpoint", timeout=60)
    catch_up(old, third)
    lose(old, new)
    wait_following(third, new)
    assert evidence.planned(third, "pg_rewind") and not old_directories(third) and not context.writer.missing(third)


@case("ahead-restartpoint")
def restartpoint(context):
    """The third member is cut off together with the primary, and makes a restartpoint at its last checkpoint."""
    def edit(node, config):
        if not node.witness:
            del config["postgresql"]["parameters"]["max_wal_size"]
    # With a short lease, the primary would be halted and write no shutdown checkpoint.
    dcs = {"short_lease": 0, "postgresql": {"parameters": {"wal_keep_size": "16MB"}}}
    old, new, third = up_with_third(context, edit=edit, dcs=dcs)
    context.writer.stop()
    write_wal(old, 200)
    catch_up(old, new)
    catch_up(old, third)
    first = third.exec("sh", "-c", f"ls {PGDATA}/pg_wal | sed -n 4p").strip()
    for node in (old, third):
        node.cut([new, context.cluster.witness])
    old.sql("create table discarded ()", options=LOCAL)
    wait_for("the promotion", lambda: new.rest("/primary")[0] == 200, 60, 0.2)

    def recycled():
        third.sql("checkpoint", timeout=60)
        return first not in third.exec("ls", f"{PGDATA}/pg_wal")
    wait_for("the restartpoint", recycled, 60, 1)
    for node in (old, third):
        node.heal()
    for node in (old, third):
        wait_following(node, new)
        assert evidence.planned(node, "pg_rewind") and not old_directories(node) and not context.writer.missing(node)
    wait_for("the release of the WAL", lambda: "pgvigil_pins" not in third.exec("ls", f"{PGDATA}/pg_wal"), 30, 0.5)


def delayed_ahead(context):
    old, new, third = fork_after(context, "create table t as select 1 n", "1h")
    new.heal()
    old.sql("delete from t", timeout=60)
    new.cut_wal(old, third)
    old.sql("begin; select txid_current(); rollback; create table late ()", options=LOCAL)
    wait_received(third, old)
    return old, new, third


def delayed_waits(context):
    old, new, third = delayed_ahead(context)
    lose(old, new)
    for restart in (True, False):
        wait_for("the alarm", lambda: "backlog" in third.alarms().get("replay-stalled", ""), 60, 0.3)
        assert wait_for("a session", lambda: third.sql("select count(*) from t"), 60, 0.3) == [(1,)]
        assert not evidence.planned(third, "pg_rewind")
        if restart:
            third.stop()
            third.start()
    return new, third


@case("ahead-delayed-waits")
def delay_removed(context):
    new, third = delayed_waits(context)
    configure(third, "0")
    third.rest("/reload", "POST", {})
    wait_following(third, new)
    assert third.sql("select to_regclass('late'), count(*) from t") == [(None, 0)] and not old_directories(third)


@case("ahead-delayed-reinit")
def delayed_reinit(context):
    new, third = delayed_waits(context)
    new.ctl("reinit", third.name, "--force")
    wait_for("the clone", lambda: third.sql("select to_regclass('late'), count(*) from t") == [(None, 0)], 90, 0.5)


@case("ahead-rewind-retried")
def rewind_retried(context):
    """pg_rewind fails four times before it connects, and once after that, without changing anything."""
    old, new, third = fork_after(context, "create table t ()", "1ms")
    third.exec("sh", "-c", f"cd {BIN}; mv pg_rewind ..; cat >pg_rewind; chmod 755 pg_rewind", user="root",
               stdin=f"""#!/bin/sh
echo >>/tmp/attempts
case $(wc -l </tmp/attempts) in
[1-4]) exec {BIN}/../pg_rewind "$@" --source-server=hostaddr=none ;;
5) echo "pg_rewind: connected to server"; echo "pg_rewind: error: could not open file"; exit 1 ;;
esac
exec {BIN}/../pg_rewind "$@"
""")
    new.cut_wal(old, third)
    old.sql("drop table t", options=LOCAL)
    catch_up(old, third)
    lose(old, new)
    wait_following(third, new)
    assert third.exec("wc", "-l", "/tmp/attempts").split()[0] == "6" and not old_directories(third)
    assert third.sql("select count(*) from t") == [(0,)]


# --- positions and their timelines ---

def stranded_ahead(context, dcs):
    """The third member follows the new leader, 5 MB past the fork, and its repair cannot reach that leader."""
    old, new, third = up_with_third(context)
    patch(context.cluster, dcs)
    third.exec("chmod", "a-x", f"{BIN}/psql", user="root")
    context.writer.stop()
    write_segments(old, 1)
    old.sql(COMMIT)
    catch_up(old, new)
    new.cut_wal(old, third)
    old.sql("select pg_logical_emit_message(true, 'lost', repeat('x', 5 << 20))", options=LOCAL)
    catch_up(old, third)
    lose(old, new)
    return old, new, third


def confirms_nothing(context, dcs, later):
    _, new, third = stranded_ahead(context, dcs)
    patch(context.cluster, later)
    ahead = "select 1 from pg_stat_replication where flush_lsn > pg_current_wal_lsn()"
    wait_for("the position of the old timeline", lambda: new.sql(ahead), 30, 0.05)
    wait_renewals(new, 6)
    assert not context.cluster.sync_standbys() and not evidence.decided(new, "sync-grow")
    third.exec("chmod", "a+x", f"{BIN}/psql", user="root")
    context.cluster.wait_sync(standby=third)
    new.sql("create table acknowledged ()")
    kill_postmaster(new)
    assert context.cluster.wait_leader(60, other_than=new) is third
    assert third.sql("table acknowledged") == [] and not context.writer.missing(third)


@case("ahead-confirms-nothing")
def confirms_nothing_strict(context):
    confirms_nothing(context, {"synchronous_mode_strict": True}, {"synchronous_mode": True})


@case("ahead-confirms-nothing-quorum")
def confirms_nothing_quorum(context):
    confirms_nothing(context, {"synchronous_mode_strict": False}, {"synchronous_mode": "quorum"})


@case("ahead-wins-no-election")
def wins_no_election(context):
    """Without synchronous mode, and with a sidecar that has never seen the new leader. A manual failover works."""
    old, new, third = stranded_ahead(context, {"maximum_lag_on_failover": 1 << 30})
    cluster = context.cluster
    third.kill()
    old.configure({**cluster.config_of(old), "tags": {"nofailover": True}})
    old.start()
    patch(cluster, ASYNC)
    wait_following(old, new)
    wait_for("no /sync", lambda: cluster.key("sync") is None, 30, 0.2)
    wait_for(f"/failsafe without {third}", lambda: f'"{third.name}"' not in cluster.key("failsafe"), 60, 0.3)
    cluster.etcd("del", "/service/demo/pgvigil/confirmed")
    new.kill()
    wait_for("no leader", lambda: cluster.key("leader") is None, 60, 0.3)
    third.start()
    wait_for("the refusal", lambda: any("a failover has discarded" in text for text in third.alarms().values()), 90, 1)
    assert f"add --dead {new.name}" in third.ctl("failover", "--force", "--candidate", third.name, ok=False)
    third.ctl("failover", "--force", "--candidate", third.name, "--dead", new.name)
    assert cluster.wait_leader(60) is third
    wait_following(old, third)


@case("ahead-without-rewind-in-pause")
def without_rewind_in_pause(context):
    _, new, third = stranded_ahead(context, {"postgresql": {"use_pg_rewind": False}})
    third.exec("chmod", "a+x", f"{BIN}/psql", user="root")
    wait_for("the alarm", lambda: "reinit-required" in third.alarms(), 60, 0.3)
    new.ctl("pause")
    wait_for("the pause", lambda: third.rest("/patroni")[1].get("pause"), 30, 0.2)
    wait_for("the paused decision", lambda: evidence.rule(third) in ("idle", "pause"), 30, 0.2)
    assert "reinit-required" in third.alarms()
    new.ctl("reinit", third.name, "--force")
    wait_following(third, new)


# --- the catch-up ---

def old_job_commits(context):
    old, new, third = up_with_third(context, dcs={"postgresql": {"use_pg_rewind": False}})
    job = old.connect(options=LOCAL)
    context.more.append(job.close)
    job.cursor().execute("create table t as select generate_series(1, 1000) n")
    old.sql("checkpoint", timeout=60)
    catch_up(old, new)
    new.cut_wal(old)
    job.commit()
    catch_up(old, third)
    return old, new, third


def catches_up(context, fail):
    old, new, third = old_job_commits(context)
    postmaster = third.postmaster()
    fail(old)
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.heal()
    wait_following(third, new)
    assert third.postmaster() == postmaster and evidence.planned(new, "catch up")
    assert third.sql("select count(*) from t") == new.sql("select count(*) from t") == [(1000,)]
    context.settle()


@case("catch-up-node-lost")
def catch_up_node_lost(context):
    catches_up(context, lambda old: old.kill())


@case("catch-up-crash")
def catch_up_crash(context):
    catches_up(context, kill_postmaster)


@case("catch-up-delayed")
def catch_up_delayed(context):
    old, new, third = delayed_ahead(context)
    postmaster = third.postmaster()
    new.cut_wal(old)
    lose(old, new)
    assert new.sql("table late") == []
    wait_renewals(new, 3)
    assert third.sql("table t") == [(1,)] and not third.alarms()
    configure(third, "0")
    third.rest("/reload", "POST", {})
    wait_following(third, new)
    assert third.postmaster() == postmaster


@case("restart-before-the-fork")
def restart_before_the_fork(context):
    """A sound standby that has not reached the new timeline is searched and started, also in a pause."""
    old, new, third = delayed_ahead(context)
    new.cut_wal(old)
    lose(old, new)
    wait_for("the history", lambda: context.cluster.key("history"), 60, 0.3)
    for command in ("pause", "resume"):
        new.ctl(command, "--wait")
        new.ctl("restart", third.name, "--force")
        assert third.sql("table t") == [(1,)] and third.sql("show recovery_target_timeline") == [("latest",)]
    assert "compared with a later timeline" in third.logs()
    configure(third, "0")
    third.rest("/reload", "POST", {})
    wait_following(third, new)
    assert not evidence.planned(third, "pg_rewind")


@case("catch-up-source-lost")
def catch_up_source_lost(context):
    """The source reports its position, accepts no connection, and is killed once the successor has the key."""
    old, new, third = old_job_commits(context)
    os.kill(third.postmaster(), signal.SIGSTOP)
    old.kill()
    wait_for("the key", lambda: context.cluster.key("leader") == new.name, 60, 0.05)
    third.kill()
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.heal()
    assert evidence.planned(new, "catch up")
    patch(context.cluster, {"postgresql": {"use_pg_rewind": True}})
    third.start()
    wait_following(third, new)
    assert third.sql("select to_regclass('t')") == [(None,)]
    context.settle()
