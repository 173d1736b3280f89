"""A restart shows the commits that were waiting, so a standby that lacks them must not be promoted (S13)."""
import signal

from lab.cluster import wait_for
from lab.proc import SIDECAR
from scenarios.commit_wait import STRICT, WAITING, applications, assert_kept, up
from scenarios.evidence import message
from scenarios.members import restart, restart_sidecar, wait_alarm, wait_no_alarms, wait_renewals

from . import case

ARCHIVING = {"postgresql": {"parameters": {"archive_mode": "on", "archive_command": "true"}}}


def shows_waiting_commits(context, interrupt):
    cluster, primary, standby = up(context, dcs=STRICT)
    with applications(primary, standby) as clients:
        standby.cut_wal(primary)
        wait_for("held commits", lambda: primary.sql(f"{WAITING} and now() - query_start > '1 s'"), 30)
        interrupt(primary)
        copied = {row for row, in standby.sql("select id from orders")}
        wait_for("a reader of those commits", lambda: {seen.row for seen in clients.seen()} - copied, 60, 0.3)
        wait_for("the standby's removal", lambda: not cluster.sync_standbys(), 20, 0.2)
        wait_alarm(primary, "sync-stalled", "strict mode has no synchronous standby")
        primary.kill()
        wait_alarm(standby, "no-primary")
        assert standby.sql("select pg_is_in_recovery()") == [(True,)]
        standby.heal()
        primary.start()
        assert context.settle() is primary
    return assert_kept(clients, primary)


@case("restart-shows-commits")
def restarted(context):
    """After a restart in strict mode, no failover reaches the standby that lacks the rows which readers saw."""
    return shows_waiting_commits(context, restart)


@case("backend-crash-shows-commits")
def crashed(context):
    def crash(primary):
        assert primary.signal(r"^postgres: demo: app .*waiting for", signal.SIGKILL)
    return shows_waiting_commits(context, crash)


@case("restart-shows-commits-after-new-slot")
def new_slot(context):
    """A slot that was created again past the waiting commits does not pass for the standby's confirmation."""
    def replace_slot_and_restart(primary):
        (slot, created), = primary.sql("select slot_name, restart_lsn from pg_replication_slots")
        primary.sql("checkpoint")
        primary.sql("select pg_terminate_backend(pid, 5000) from pg_stat_replication")
        primary.sql("select pg_drop_replication_slot(%s)", slot)
        wait_for("the new slot", lambda: primary.sql(
            "select from pg_replication_slots where restart_lsn is distinct from %s", created), 30)
        restart(primary)
    return shows_waiting_commits(context, replace_slot_and_restart)


@case("restart-spares-standby")
def spared(context):
    """A standby that had every commit stays in /sync however late it returns, also beside a new sidecar."""
    cluster, primary, standby = up(context, ttl=5, dcs={**STRICT, **ARCHIVING})
    removal = message("may lack commits that the primary's restart")
    restart(primary)
    context.writer.wait_writes()
    wait_no_alarms(primary, standby)

    standby.cut_new_connections(primary, primary.pg_port)
    restart(primary)
    wait_for("commits after the restart",
             lambda: primary.sql("select from pg_stat_activity where wait_event = 'SyncRep'"), 30)
    wait_renewals(primary, 2)
    primary.sql("checkpoint")
    restart_sidecar(primary)
    wait_renewals(primary, 3)
    assert cluster.sync_standbys() == [standby.name] and removal not in primary.logs()
    assert message("cannot read whether the synchronous standbys") not in primary.logs()

    primary.kill()
    standby.heal()
    assert cluster.wait_leader(other_than=primary) is standby
    primary.start()
    context.settle()


@case("restart-shows-commits-to-new-sidecar")
def new_sidecar(context):
    """A crash recovery and a checkpoint pass while the sidecar is stopped. The next sidecar reads the WAL."""
    cluster, primary, standby = up(context, ttl=30, dcs={**STRICT, "short_lease": 0})
    with applications(primary) as clients:
        standby.cut_wal(primary)
        wait_for("held commits", lambda: primary.sql(f"{WAITING} and now() - query_start > '1 s'"), 30)
        assert primary.signal(SIDECAR, signal.SIGSTOP)
        assert primary.signal(r"^postgres: demo: app .*waiting for", signal.SIGKILL)
        wait_for("the recovery", lambda: any(seen.inherited for seen in clients.seen()), 20)
        primary.sql("checkpoint")
        restart_sidecar(primary)
        wait_for("the standby's removal", lambda: not cluster.sync_standbys(), 20, 0.2)
        standby.heal()
        assert context.settle() is primary
    return assert_kept(clients, standby)
