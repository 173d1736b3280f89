"""Data on which an administrator has run pg_resetwal."""
from lab.cluster import BIN, wait_for
from scenarios.members import streaming, wait_alarm
from scenarios.rejoin import PGDATA, up

from . import case


def lose_both_and_reset(context, primary, standby):
    context.writer.wait_writes(30)
    primary.sql("checkpoint", timeout=60)
    for node in (primary, standby):
        node.kill()
    context.writer.stop()
    primary.on_volume(f"rm {PGDATA}/postmaster.pid; {BIN}/pg_resetwal -f {PGDATA}")
    primary.start()
    wait_alarm(primary, "start-failed", "pg_resetwal")
    assert "config-rejected" not in primary.alarms()


@case("resetwal-only-copy")
def only_copy(context):
    """The alarm names the cause, and the manual's commands give the cluster a primary."""
    primary, standby = up(context, ttl=5)
    primary.sql("create table kept as select generate_series(1, 100)")
    lose_both_and_reset(context, primary, standby)
    primary.ctl("pause", "--wait")
    primary.exec("rm", "-f", f"{PGDATA}/standby.signal")
    primary.exec(f"{BIN}/postgres", "--single", "-D", PGDATA, "template1", stdin="")
    primary.ctl("resume")
    assert context.cluster.wait_leader(90) is primary
    assert primary.sql("select count(*) from kept") == [(100,)]
    standby.wipe("pg/data")
    standby.start()
    wait_for("the new standby", lambda: standby.name in streaming(primary), 90, 0.3)
    assert not primary.alarms()


@case("resetwal-beside-standby")
def beside_standby(context):
    """The sound standby leads with every row, although the other's position is ahead."""
    primary, standby = up(context, ttl=5)
    lose_both_and_reset(context, primary, standby)
    standby.start()
    assert context.cluster.wait_leader(90) is standby
    assert not context.writer.missing(standby)
    primary.ctl("reinit", primary.name, "--force", "--wait")
    wait_for("the new standby", lambda: primary.name in streaming(standby), 90, 0.3)


@case("resetwal-in-pause")
def in_pause(context):
    """A paused primary keeps the leader key, but does not start on reset WAL while its standby is away."""
    primary, standby = up(context, ttl=5)
    context.writer.wait_writes(30)
    primary.ctl("pause", "--wait")
    context.writer.stop()
    standby.exec(f"{BIN}/pg_ctl", "stop", "-D", PGDATA)
    wait_for("the standby's removal from /sync", lambda: not context.cluster.sync_standbys(), 30)
    primary.exec(f"{BIN}/pg_ctl", "stop", "-D", PGDATA, "-m", "immediate")
    primary.exec(f"{BIN}/pg_resetwal", "-f", PGDATA)
    primary.ctl("resume")
    wait_alarm(primary, "start-failed", "pg_resetwal")
    wait_alarm(standby, "no-primary", "/sync does not name")
    standby.ctl("failover", "--candidate", standby.name, "--force")
    assert context.cluster.wait_leader(90, other_than=primary) is standby
    assert not context.writer.missing(standby)
