"""A standby that has not replayed the WAL in which its primary raised max_connections."""
from lab.cluster import BIN, wait_for
from scenarios import evidence, rejoin
from scenarios.archive import ARCHIVE, wait_archived, write_segments
from scenarios.members import roles
from scenarios.promotion import assert_complete, follow_remote
from scenarios.stall import holds
from scenarios.standbys import set_delay, up_quorum, wait_commits, wait_confirmed_twice, wait_voters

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


def wait_paused(standby):
    wait_for("PostgreSQL's pause", lambda: standby.sql("select pg_is_wal_replay_paused()") == [(True,)], 60)


def fail_over_to_delayed(primary, standby):
    primary.kill()
    wait_for("the promotion", lambda: standby.rest("/primary")[0] == 200, 90)
    set_delay(standby, standby, "0")
    primary.start()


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
    fail_over_to_delayed(primary, standby)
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
    wait_paused(standby)
    holds("the standby is left alone", 5, lambda: standby.sql("select pg_is_wal_replay_paused()") == [(True,)])
    primary.ctl("switchover", "--force", "--candidate", standby.name, timeout=120)
    assert standby.sql("select pg_is_in_recovery(), current_setting('max_connections')") == [(False, "150")]
    standby.ctl("resume")
    assert context.settle() is standby


@case("held-replay-quorum-in-pause")
def quorum_in_pause(context):
    """The candidate needs the vote of a standby that stays in PostgreSQL's pause."""
    cluster, primary, voters = up_quorum(context, ttl=10)
    candidate, voter = voters
    primary.ctl("pause", "--wait")
    restart_with_higher_limit(primary, candidate)
    wait_voters(cluster, primary, voters, 1)
    for node in voters:
        wait_paused(node)
    wait_commits(context.writer)
    context.stop_writer()
    started = voter.sql(STARTED)
    primary.exec(f"{BIN}/pg_ctl", "-D", rejoin.PGDATA, "-w", "stop")
    wait_for("the primary's stop", lambda: primary.rest("/patroni")[1]["state"] == "stopped", 60)
    candidate.ctl("failover", "--force", "--candidate", candidate.name, timeout=90)
    assert candidate.sql("select pg_is_in_recovery(), current_setting('max_connections')") == [(False, "150")]
    assert voter.sql(STARTED) == started
    assert not context.writer.missing(candidate)
    candidate.ctl("resume")
    context.load()
    assert context.settle() is candidate
    context.compare_copies()


def delayed_synchronous(context):
    """The standby has confirmed commits beyond the higher limit, which a restart hides until its WAL is read."""
    primary, standby = roles(context.up())
    set_delay(primary, standby, "1h")
    standby.cut_ports([primary], [primary.pg_port])
    primary.sql("create table delayed_commit ()", options="-c synchronous_commit=local")
    restart_with_higher_limit(primary, standby)
    standby.heal()
    context.cluster.wait_sync()
    context.load()
    wait_confirmed_twice(context.cluster)
    assert standby.sql("show max_connections") != [("150",)]
    return primary, standby


def assert_leads_again(context, standby):
    assert context.settle() is standby
    assert standby.sql("show max_connections") == [("150",)]
    assert evidence.decided(standby, "not-fit-to-lead") <= 1, "it gave the leader key up repeatedly"
    context.compare_copies()


@case("held-replay-synchronous")
def synchronous(context):
    """The successor releases the key after its restart (S7), and acquires it again."""
    primary, standby = delayed_synchronous(context)
    fail_over_to_delayed(primary, standby)
    assert_leads_again(context, standby)


@case("held-replay-synchronous-in-pause")
def synchronous_in_pause(context):
    """A switchover outlasts that release, although a paused cluster starts no server by itself."""
    primary, standby = delayed_synchronous(context)
    primary.ctl("pause", "--wait")
    primary.ctl("switchover", "--force", "--candidate", standby.name, timeout=90)
    assert standby.sql("select pg_is_in_recovery()") == [(False,)]
    set_delay(standby, standby, "0")
    standby.ctl("resume")
    assert_leads_again(context, standby)


@case("held-replay-site-in-pause")
def site_in_pause(context):
    """A paused standby cluster is promoted while the rest of its archive lies behind PostgreSQL's pause."""
    remote, leader, other = follow_remote(context, restore_command="cp /shared/%f %p")
    leader.ctl("pause", "--wait")
    remote.sql("alter system set max_connections = 150")
    remote.exec("sh", "-c", f"cd /tmp && {BIN}/pg_ctl -D old -l old.log -w restart")
    context.writer.wait_writes(30)
    write_segments(remote, 2)
    wait_commits(context.writer)
    context.stop_writer()
    wait_archived(context.cluster, write_segments(remote, 1))
    wait_paused(leader)
    leader.ctl("promote-cluster", "--force", timeout=90)
    assert_complete(context, leader)
    leader.ctl("resume")
    wait_for("the other's restart", lambda: other.sql("show max_connections") == [("150",)], 60)
    context.compare_copies()
