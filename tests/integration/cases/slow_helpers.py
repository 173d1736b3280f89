"""Slow or hung parts of PostgreSQL do not hold up a takeover or commits."""
import os
import signal

from lab.cluster import PASSWORDS, wait_for
from lab.docker import docker
from scenarios import evidence
from scenarios.archive import quick_switchover
from scenarios.members import roles

from . import case, now, within

RESTORE = "while test -e /tmp/hang; do sleep 0.1; done; exit 1"


@case("switchover-consumers-stalled")
def consumers_stalled(context):
    """A logical and a physical consumer stop confirming. The switchover does not wait for them."""
    cluster = context.up(dcs={"postgresql": {"parameters": {"wal_level": "logical"}}})
    context.load()
    old, new = roles(cluster)
    old.sql("select pg_create_logical_replication_slot('cdc', 'test_decoding')", timeout=30)
    source = f"host={old.ip} user=postgres password={PASSWORDS['postgres']} dbname=postgres"
    for command in ("pg_recvlogical -S cdc --start -f /dev/null", "pg_receivewal -D /tmp"):
        docker("exec", "-d", cluster.witness.container, *command.split(), "-d", source)
    wait_for("both consumers stream", lambda: old.sql(
        "select count(*) from pg_stat_replication where state = 'streaming'")[0][0] == 3, 20, 0.2)
    assert cluster.witness.signal(r"^\S*pg_re(cv|ceive)", signal.SIGSTOP) == 2
    old.sql("create table bulk as select repeat('x', 1000) from generate_series(1, 20000)", timeout=30)
    words = quick_switchover(context, old, new)
    context.settle()
    return words


@case("restore-command-hung", short=True)
def restore_hung(context):
    """restore_command hangs on every member and the primary crashes: promotion within ttl, and the old one rejoins."""
    cluster = context.up(dcs={"postgresql": {"parameters": {"restore_command": RESTORE}}})
    writer = context.load()
    old, new = roles(cluster)
    for node in cluster.data:
        node.exec("touch", "/tmp/hang")
    began = now()
    os.kill(old.postmaster(), signal.SIGKILL)
    cluster.wait_leader(40, other_than=old)
    assert new.sql("select pg_is_in_recovery()") == [(False,)], "/primary returned 200 during recovery"
    writer.wait_writes(30)
    evidence.assert_handed_over(old)
    words = within("write gap", writer.gap(began), cluster.ttl)
    context.settle()
    for node in cluster.data:
        wait_for(f"restore_command is set again on {node}",
                 lambda n=node: n.sql("show restore_command") == [(RESTORE,)], 20)
    return words


@case("restore-command-hung-with-consumers")
def restore_hung_with_consumers(context):
    """The standby's archiver hangs too, and its WAL consumer is frozen. Its restart waits for neither."""
    cluster = context.up(dcs={"postgresql": {"parameters": {
        "restore_command": RESTORE, "archive_mode": "always",
        "archive_command": "while test -e /tmp/hang; do touch /tmp/archiving; sleep 0.1; done"}}})
    writer = context.load()
    old, new = roles(cluster)
    source = f"host={new.ip} user=postgres password={PASSWORDS['postgres']}"
    docker("exec", "-d", cluster.witness.container, "pg_receivewal", "-D", "/tmp", "-d", source)
    wait_for("the consumer streams",
             lambda: new.sql("select 1 from pg_stat_replication where state = 'streaming'"), 20, 0.2)
    assert cluster.witness.signal(r"^\S*pg_receivewal", signal.SIGSTOP) == 1
    new.exec("touch", "/tmp/hang")
    old.sql("select pg_switch_wal()")
    wait_for("the standby's archiver hangs", lambda: new.exec("ls", "/tmp/archiving"), 20, 0.2)
    began = now()
    os.kill(old.postmaster(), signal.SIGKILL)
    cluster.wait_leader(60, other_than=old)
    writer.wait_writes(30)
    assert evidence.planned(new, "disable restore_command")
    evidence.assert_no_shutdown_timed_out(new)
    words = within("write gap", writer.gap(began), cluster.ttl)
    new.exec("rm", "/tmp/hang")
    context.settle()
    return words


@case("remote-apply-replay-paused")
def replay_paused(context):
    """One remote_apply commit waits for a paused standby while other commits keep its flush position moving."""
    cluster = context.up(ttl=3)
    context.load()
    primary, standby = roles(cluster)
    standby.sql("select pg_wal_replay_pause()")
    wait_for("replay is paused", lambda: standby.sql("select pg_get_wal_replay_pause_state()") == [("paused",)], 10)
    began = now()
    primary.exec("psql", f"host=/tmp password={PASSWORDS['postgres']} options=-csynchronous_commit=remote_apply",
                 "-c", "create table applied(n int)", timeout=20)
    words = within("the commit waited", now() - began, cluster.ttl + 2)
    wait_for("the alarm", lambda: "sync-stalled" in primary.alarms(), 10)
    count = len(context.writer.acks)
    wait_for("more commits", lambda: len(context.writer.acks) > count + 1000, 60)
    assert cluster.sync_standbys() == [], "the paused standby was added again"
    standby.sql("select pg_wal_replay_resume()")
    context.settle()
    assert "sync-stalled" not in primary.alarms()
    return words


@case("crash-restart-stalled", short=True)
def crash_restart_stalled(context):
    """After a backend crash the postmaster waits 5 s for a child that does not exit. The standby takes over."""
    cluster = context.up(ttl=3)
    writer = context.load()
    old, new = roles(cluster)
    assert old.signal("background writer", signal.SIGSTOP) == 1
    began = now()
    assert old.signal("walwriter", signal.SIGKILL) == 1
    wait_for(f"commits on {new}", lambda: writer.acks[-1].node == new.name, 20)
    words = within("write gap", writer.gap(began), cluster.ttl + 1)
    context.settle()
    return words
