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
    """The former primary has archived its side of the fork, and the leader has removed its own."""
    old, new = up(context, ttl=5, shared=True, dcs={
        **ASYNC, "postgresql": {"use_slots": False, "auto_reclone": False, "parameters": PARAMETERS}})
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
    old.start()
    wait_for("the missing WAL", lambda: "has already been removed" in old.logs(), 90, 0.5)
    assert evidence.planned(old, "pg_rewind")
    return old, new, first


def follow_through_outage(context, old, new, first):
    """The archive delivers the old timeline's file, and only later the new one's."""
    old.exec("mv", f"/shared/{first}", "/shared/withheld")
    new.ctl("edit-config", "--force", "-s", "postgresql.recovery_conf.restore_command=cp /shared/%f %p")
    wait_for("several attempts", lambda: old.logs().count(f"/shared/{first}") >= 3, 60, 0.5)
    assert f'restored log file "00000001{first[8:]}"' not in old.logs()
    old.exec("mv", "/shared/withheld", f"/shared/{first}")
    wait_for("streaming", lambda: old.name in streaming(new), 60, 0.5)
    catch_up(new, old)
    assert old.sql("select count(*) from t") == [(1000,)]
    assert not context.writer.missing(old)


@case("rewound-without-fork-segment")
def without_fork_segment(context):
    """The member waits at the fork, with an alarm, until it gets the new timeline's file."""
    old, new, first = rewind_without_fork_segment(context)
    wait_for("the alarm", lambda: "reinit-required" in old.alarms(), 90, 0.5)
    follow_through_outage(context, old, new, first)


@case("rewound-at-segment-boundary")
def at_segment_boundary(context):
    follow_through_outage(context, *rewind_without_fork_segment(context, at_boundary=True))
