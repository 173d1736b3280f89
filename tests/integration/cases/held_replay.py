"""A standby that has not replayed the WAL in which its primary raised max_connections."""
from lab.cluster import wait_for
from scenarios import evidence, rejoin
from scenarios.archive import ARCHIVE, wait_archived, write_segments
from scenarios.members import roles
from scenarios.stall import holds
from scenarios.standbys import set_delay

from . import case

STARTED = "select pg_postmaster_start_time()"


def up(context):
    """A standby whose replay waits does not reconnect to a restarted primary, so the archive has to supply the WAL."""
    parameters = {"archive_mode": "on", "archive_command": ARCHIVE, "restore_command": "cp /shared/%f %p"}
    dcs = {**rejoin.ASYNC, "maximum_lag_on_failover": 1 << 30, "postgresql": {"parameters": parameters}}
    return rejoin.up(context, shared=True, dcs=dcs)


def restart_with_higher_limit(primary, standby):
    primary.ctl("edit-config", "--force", "-p", "max_connections=150")
    for node in primary, standby:
        wait_for(f"a pending restart on {node}", lambda n=node: n.rest("/patroni")[1].get("pending_restart"), 60)
    primary.ctl("restart", "--force", primary.name)


def raise_limit(context, primary, standby):
    started = standby.sql(STARTED)
    restart_with_higher_limit(primary, standby)
    context.writer.wait_writes(60)
    holds("the standby is left alone", 5, lambda: standby.sql(STARTED) == started)
    context.stop_writer()
    wait_archived(context.cluster, write_segments(primary, 1))


def paused(context):
    primary, standby = up(context)
    standby.sql("select pg_wal_replay_pause()")
    raise_limit(context, primary, standby)
    return primary, standby


def assert_leads(context, standby):
    wait_for("the promotion", lambda: standby.sql("select pg_is_in_recovery()") == [(False,)], 90)
    assert standby.sql("show max_connections") == [("150",)]
    assert evidence.decided(standby, "not-fit-to-lead") == 0, "it gave the leader key up"
    assert not context.writer.missing(standby)
    context.load()
    assert context.settle(sync=False) is standby
    context.compare_copies()


@case("held-replay-resumed")
def resumed(context):
    """The user's pause lasts although a restart is pending. Only PostgreSQL's own pause leads to the restart."""
    primary, standby = paused(context)
    standby.sql("select pg_wal_replay_resume()")
    wait_for("the restart", lambda: standby.sql("show max_connections") == [("150",)], 60)
    wait_for("every acknowledged row", lambda: not context.writer.missing(standby), 60)
    assert context.cluster.wait_leader() is primary


@case("held-replay-failover")
def failover(context):
    """The promotion ends the user's pause and runs into PostgreSQL's."""
    primary, standby = paused(context)
    primary.kill()
    wait_for("the promotion", lambda: standby.rest("/primary")[0] == 200, 90)
    primary.start()
    assert_leads(context, standby)


@case("held-replay-failover-in-pause")
def failover_in_pause(context):
    """The same in a paused cluster, on request."""
    primary, standby = paused(context)
    primary.ctl("pause", "--wait")
    primary.kill()
    wait_for("the leader key to expire", lambda: context.cluster.key("leader") is None, 60)
    standby.ctl("failover", "--force", "--candidate", standby.name, timeout=120)
    assert standby.sql("select pg_is_in_recovery()") == [(False,)]
    standby.ctl("resume")
    primary.start()
    assert_leads(context, standby)


@case("held-replay-delayed")
def delayed(context):
    """The promotion of a delayed standby replays that WAL too."""
    primary, standby = up(context)
    set_delay(primary, standby, "1h")
    raise_limit(context, primary, standby)
    primary.kill()
    wait_for("the promotion", lambda: standby.rest("/primary")[0] == 200, 90)
    set_delay(standby, standby, "0")
    primary.start()
    assert_leads(context, standby)


@case("held-replay-switchover-in-pause")
def switchover_in_pause(context):
    """The cluster's pause leaves the synchronous standby in PostgreSQL's pause, until it is asked to take over."""
    primary, standby = roles(context.up())
    context.load()
    primary.ctl("pause", "--wait")
    restart_with_higher_limit(primary, standby)
    context.cluster.wait_sync()
    context.writer.wait_writes(60)
    wait_for("PostgreSQL's pause", lambda: standby.sql("select pg_is_wal_replay_paused()") == [(True,)], 60)
    holds("the standby is left alone", 5, lambda: standby.sql("select pg_is_wal_replay_paused()") == [(True,)])
    primary.ctl("switchover", "--force", "--candidate", standby.name, timeout=120)
    assert standby.sql("select pg_is_in_recovery(), current_setting('max_connections')") == [(False, "150")]
    standby.ctl("resume")
    assert context.settle() is standby
