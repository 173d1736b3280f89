"""A rewound member never replays the WAL that the rewind has undone."""
from lab.cluster import wait_for
from scenarios import evidence
from scenarios.archive import write_segments
from scenarios.members import streaming
from scenarios.rejoin import ASYNC, catch_up, up

from . import case

PARAMETERS = {"archive_mode": "on", "archive_command": "cp %p /shared/%f.part && mv /shared/%f.part /shared/%f",
              "wal_keep_size": "16MB"}


def rewind_without_fork_segment(context, at_boundary=False):
    """The former primary has archived its side of the fork, and the leader has removed its own.
    The member waits there, with an alarm, until the archive delivers the leader's file too."""
    old, new = up(context, ttl=5, shared=True, dcs={
        **ASYNC, "maximum_lag_on_failover": 1 << 30,
        "postgresql": {"use_slots": False, "auto_reclone": False, "parameters": PARAMETERS}})
    old.sql("create table t as select generate_series(1, 1000) n")
    context.writer.stop()
    if at_boundary:
        old.sql("select pg_switch_wal()")
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("delete from t")
    discarded = old.sql("select pg_walfile_name(pg_switch_wal())")[0][0]
    wait_for("the archiver", lambda: discarded in old.exec("ls", "/shared").split(), 30, 0.2)
    old.kill()
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.heal()
    first = new.sql("select pg_walfile_name(pg_current_wal_lsn())")[0][0]

    def is_removed():
        write_segments(new, 1)
        new.sql("checkpoint", timeout=60)
        return not new.sql("select 1 from pg_ls_waldir() where substr(name, 9, 16) = %s", first[8:])
    wait_for("the removal of the fork's segment", is_removed, 60, 0.5)
    new.exec("mv", f"/shared/{first}", "/shared/withheld")
    new.ctl("edit-config", "--force", "-s", "postgresql.recovery_conf.restore_command=cp /shared/%f %p")
    old.start()
    wait_for("the alarm", lambda: "no longer has the WAL" in old.alarms().get("reinit-required", ""), 120, 0.5)
    assert evidence.planned(old, "pg_rewind")
    assert f'restored log file "00000001{first[8:]}"' not in old.logs()
    old.exec("mv", "/shared/withheld", f"/shared/{first}")
    wait_for("streaming", lambda: old.name in streaming(new), 60, 0.5)
    catch_up(new, old)
    assert old.sql("select count(*) from t") == [(1000,)]
    assert not context.writer.missing(old)
    return old, new


@case("rewound-without-fork-segment")
def without_fork_segment(context):
    rewind_without_fork_segment(context)


@case("rewound-at-segment-boundary")
def at_segment_boundary(context):
    rewind_without_fork_segment(context, at_boundary=True)


@case("rewound-twice")
def twice(context):
    """The pg_rewind of PostgreSQL 19 keeps the segments before a fork, also those that an earlier rewind has cut."""
    old, new = rewind_without_fork_segment(context)
    wait_for("its sidecar to see it running", lambda: old.rest("/replica")[0] == 200, 30)
    new.ctl("switchover", "--force", "--candidate", old.name)
    wait_for("streaming", lambda: new.name in streaming(old), 60, 0.5)
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("delete from t")
    old.kill()
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.heal()
    new.sql("insert into t values (0)")
    rewinds = evidence.planned(old, "pg_rewind")
    old.start()
    wait_for("streaming", lambda: old.name in streaming(new), 120, 0.5)
    catch_up(new, old)
    assert evidence.planned(old, "pg_rewind") == rewinds + 1
    assert old.sql("select count(*) from t") == [(1001,)]
