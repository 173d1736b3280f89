"""A rewound member never replays the WAL that the rewind has undone."""
from lab.cluster import wait_for
from scenarios import evidence
from scenarios.archive import write_segments
from scenarios.members import streaming
from scenarios.rejoin import ASYNC, catch_up, up

from . import case

PARAMETERS = {"archive_mode": "on", "archive_command": "cp %p /shared/%f.part && mv /shared/%f.part /shared/%f",
              "wal_keep_size": "16MB"}


@case("rewound-without-fork-segment")
def without_fork_segment(context):
    """The leader has removed the fork's segment. The member waits there until it gets a restore_command."""
    old, new = up(context, ttl=5, shared=True, dcs={
        **ASYNC, "postgresql": {"use_slots": False, "auto_reclone": False, "parameters": PARAMETERS}})
    old.sql("create table t as select generate_series(1, 1000) n")
    context.writer.stop()
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("delete from t")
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
    new.ctl("edit-config", "--force", "-s", "postgresql.recovery_conf.restore_command=cp /shared/%f %p")
    wait_for("streaming", lambda: old.name in streaming(new), 60, 0.5)
    catch_up(new, old)
    assert old.sql("select count(*) from t") == [(1000,)]
    assert not context.writer.missing(old)
