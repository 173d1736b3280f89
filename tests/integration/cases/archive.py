"""The WAL archive stays complete across failovers."""
import re
import signal

import psycopg2
import pytest

from lab.cluster import DATA, wait_for
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.archive import (
    ARCHIVE,
    archived,
    archiving,
    backlog,
    ledger,
    quick_switchover,
    reinit,
    slots,
    wait_archived,
    wait_quiet,
    write_segments,
)
from scenarios.members import roles
from scenarios.rejoin import PGDATA, catch_up, up_with_third
from scenarios.slots import CDC, check_stream, consume, switch_over, wait_slot, wait_synchronized

from . import case


@case("archive-filled-by-successor", short=True)
def filled_by_successor(context):
    """The primary is lost with a backlog. Its successor fills the hole, and a restore replays across it."""
    cluster, old, new = archiving(context)
    cluster.witness.exec("pg_basebackup", "-d", f"host={old.ip} user=replicator password=demo-replication",
                         "-D", "/tmp/restore", "-c", "fast")
    wait_quiet(old)
    current = int(old.sql("select pg_walfile_name(pg_current_wal_lsn())")[0][0][8:], 16)
    wait_for("the archiver's progress in etcd", lambda: ledger(cluster)["next"] >= current, 20, 0.2)
    names = backlog(context, old)
    new.sql("checkpoint", timeout=30)  # a restartpoint would remove them without the slot
    wait_for("the early alarm", lambda: "archive-failing" in old.alarms(), 20, 0.2)
    wait_for("the backlog is counted", lambda: old.metric("pgvigil_archive_pending_files") >= 4, 20, 0.2)
    old.kill()
    cluster.wait_leader(30, other_than=old)
    wait_for("the alarm about the hole", lambda: "archive-gap" in new.alarms(), 20, 0.2)
    cluster.witness.exec("rm", "/shared/down")
    context.settle(sync=False)
    wait_archived(cluster, names | write_segments(new, 1))
    wait_quiet(new)
    wait_for("the slot is dropped", lambda: "pgvigil_archive" not in slots(new), 20, 0.2)
    cluster.witness.exec("sh", "-ec", """cd /tmp/restore; touch recovery.signal
        echo "restore_command='cp /shared/%f %p'" >>postgresql.conf
        pg_ctl start -D . -l log -o '-c archive_mode=off -c hba_file=pg_hba.conf -c ident_file=pg_ident.conf'""")
    wait_for("every acknowledged row in the restored backup",
             lambda: not context.writer.missing(cluster.witness), 60, 0.5)


def hole(context):
    """Only the lost primary has four segments, because its standby was cloned after they were written."""
    cluster, old, new = archiving(context)
    names = backlog(context, old)
    reinit(new)
    old.kill()
    cluster.wait_leader(30, other_than=old)
    wait_for("the alarm about the hole", lambda: "archive-gap" in new.alarms(), 20, 0.2)
    return cluster, old, new, names


@case("archive-before-rewind")
def before_rewind(context):
    """The archive recovers and the old primary returns: it archives its backlog before it is rewound."""
    cluster, old, new, names = hole(context)
    cluster.witness.exec("rm", "/shared/down")
    old.start()
    wait_for("the old primary starts", old.postmaster, 60, 0.2)
    context.settle()
    wait_archived(cluster, names | write_segments(new, 1))
    wait_quiet(old, new)


@case("archive-down-during-reclone")
def down_during_reclone(context):
    """The old primary is rewound and recloned while the archive is down. Its backlog survives both."""
    cluster, old, new, names = hole(context)
    old.start()
    cluster.wait_sync(90, standby=old)
    wait_for("the alarm about the saved files", lambda: "archive-failing" in old.alarms(), 20, 0.2)
    reinit(old)
    cluster.witness.exec("rm", "/shared/down")
    wait_archived(cluster, names | write_segments(new, 1))
    wait_quiet(old, new)
    old.exec("test", "!", "-e", f"{DATA}/pg/data.unarchived")
    context.settle()


@case("archive-hole-acknowledged")
def hole_acknowledged(context):
    """A permanent hole stays alarmed across a restart until the command in the alarm is run."""
    cluster, _, new, _ = hole(context)
    cluster.witness.exec("rm", "/shared/down")
    new.signal(SIDECAR, 9)
    message = wait_for("the alarm after the restart", lambda: new.alarms().get("archive-gap"), 20, 0.2)
    assert "WAL segment" in new.ctl("edit-config", "-s", "archive_ignore_before=yesterday", "--force", ok=False)
    new.ctl(*message.split('"')[1].split()[1:], "--force")
    wait_for("the alarm is cleared", lambda: "archive-gap" not in new.alarms(), 20, 0.2)
    context.settle(sync=False)


@case("switchover-archiver-hung", short=True)
def archiver_hung(context):
    """A hung archiver does not delay a switchover, and its files are archived afterwards."""
    cluster, old, new = archiving(context)
    cluster.witness.exec("touch", "/shared/hang")
    names = write_segments(old, 2)
    words = quick_switchover(context, old, new)
    cluster.witness.exec("rm", "/shared/hang")
    wait_archived(cluster, names)
    wait_quiet(old, new)
    quick_switchover(context, new, old)
    wait_archived(cluster, write_segments(old, 1))
    wait_quiet(old, new)
    numbers = {int(name[8:], 16) for name in archived(cluster) if len(name) == 24}
    assert numbers == set(range(1, max(numbers) + 1)), sorted(numbers)
    context.settle()
    return words


@case("archive-ready-file-missed-by-former-primary")
def ready_file_missed_by_former_primary(context):
    """The primary completes a later segment, and is lost before its sidecar has seen the one without a status.
    It then makes no report, so its successor needs restore_command to see what it archives."""
    cluster, old, new = archiving(context, wal_keep_size="1GB")
    new.ctl("edit-config", "--force", "-s", "postgresql.recovery_conf.restore_command=cp /shared/%f %p")
    wait_quiet(old)
    assert old.signal("^postgres: .*archiver", signal.SIGSTOP)
    (missed,) = write_segments(old, 1)
    later = write_segments(old, 1)
    context.writer.wait_writes()
    cluster.witness.exec("touch", "/shared/down")
    assert old.signal(SIDECAR, signal.SIGSTOP)
    old.exec("rm", f"{DATA}/pg/data/pg_wal/archive_status/{missed}.ready")
    old.kill()
    assert cluster.wait_leader(60, other_than=old) is new
    old.start()
    cluster.wait_sync(90, standby=old)
    cluster.witness.exec("rm", "/shared/down")
    wait_archived(cluster, {missed} | later)
    wait_quiet(old, new)
    context.settle()


@case("archive-ready-file-missed")
def ready_file_missed(context):
    """A crash at the end of a segment leaves it without a .ready file. It must not count as archived."""
    cluster, old, new = archiving(context, wal_keep_size="1GB")
    wait_quiet(old)
    assert old.signal("^postgres: .*archiver", signal.SIGSTOP)
    (missed,) = write_segments(old, 1)
    assert old.signal(SIDECAR, signal.SIGSTOP)
    old.exec("rm", f"{DATA}/pg/data/pg_wal/archive_status/{missed}.ready")
    for process in (SIDECAR, "^postgres: .*archiver"):
        old.signal(process, signal.SIGCONT)
    wait_for("the ledger", lambda: write_segments(old, 1) and ledger(cluster)["next"] > int(missed[8:], 16), 30, 2)
    old.kill()
    assert cluster.wait_leader(60, other_than=old) is new
    assert missed in archived(cluster)
    context.settle(sync=False)


@case("archive-backlog-standby-ahead")
def backlog_standby_ahead(context):
    """After the crash recovery for its rewind, a standby looks like a former primary that has archived all its WAL."""
    old, new, third = up_with_third(context, shared=True, dcs={
        "postgresql": {"parameters": {"archive_mode": "on", "archive_command": ARCHIVE}}})
    cluster = context.cluster
    wait_for("the standby's archive slot", lambda: "pgvigil_archive" in slots(new), 20, 0.2)
    names = backlog(context, old)
    new.cut_wal(old, third)
    old.sql("create table lonely ()", options="-c synchronous_commit=local")
    catch_up(old, third)
    old.kill()
    assert cluster.wait_leader(60, other_than=old) is new
    new.heal()
    cluster.wait_sync(120, standby=third)
    assert evidence.planned(third, "pg_rewind")
    cluster.witness.exec("rm", "/shared/down")
    wait_archived(cluster, names)
    old.start()
    context.settle()


@case("archive-backlog-always")
def backlog_always(context):
    """A base backup marks its WAL as archived, also for a standby that archives what it streams."""
    cluster, old, new = archiving(context, archive_mode="always",
                                  archive_command=f"cmp -s %p /shared/%f || ({ARCHIVE})")
    cluster.witness.exec("touch", "/shared/down")
    reinit(new)
    label = new.exec("cat", f"{DATA}/pg/data/backup_label.old")
    first = re.search(r"\(file (\w+)\)", label)[1]
    names = backlog(context, old)
    old.kill()
    assert cluster.wait_leader(60, other_than=old) is new
    cluster.witness.exec("rm", "/shared/down")
    wait_archived(cluster, {first} | names | write_segments(new, 1))
    context.settle(sync=False)


def failing_library(context):
    cluster, primary, standby = archiving(context, archive_command="", archive_library="basic_archive",
                                          **{"basic_archive.archive_directory": "/shared"})
    cluster.witness.exec("chmod", "a-w", "/shared", user="root")
    return cluster, primary, standby


def fail_over_and_repair_library(context, old, new, names):
    cluster = context.cluster
    context.writer.wait_writes()
    old.kill()
    assert cluster.wait_leader(60, other_than=old) is new
    cluster.witness.exec("chmod", "a+w", "/shared", user="root")
    wait_for("the backlog in the archive", lambda: write_segments(new, 1) and names <= archived(cluster), 90, 4)
    context.settle(sync=False)


@case("archive-backlog-library")
def backlog_library(context):
    _, old, new = failing_library(context)
    fail_over_and_repair_library(context, old, new, write_segments(old, 3))
    wait_for("no backlog", lambda: new.metric("pgvigil_archive_pending_files") == 0, 60, 0.3)


@case("archive-backlog-library-history")
def backlog_library_history(context):
    """An earlier timeline's history file waits in the queue of a primary that is lost."""
    cluster, first, second = failing_library(context)
    for old, new in ((first, second), (second, first)):
        old.ctl("switchover", "--force", "--candidate", new.name)
        cluster.wait_sync(90, standby=old)
    wait_for("the earlier history file is queued", lambda: "00000002.history.ready" in first.exec(
        "ls", f"{DATA}/pg/data/pg_wal/archive_status"), 90, 0.5)
    fail_over_and_repair_library(context, first, second, {f"{timeline:08}.history" for timeline in (2, 3, 4)})


@case("archive-backlog-removed-by-hand")
def backlog_removed_by_hand(context):
    """The former primary waits for a reinit, and its data directory is removed instead."""
    cluster, old, new = archiving(context)
    new.ctl("edit-config", "--force", "-s", "postgresql.use_pg_rewind=false", "-s", "postgresql.auto_reclone=false")
    names = backlog(context, old)
    new.cut_wal(old)
    old.sql("create table lonely ()", options="-c synchronous_commit=local")
    old.kill()
    assert cluster.wait_leader(60, other_than=old) is new
    new.heal()
    old.start()
    wait_for("the alarm", lambda: "reinit-required" in old.alarms(), 90, 0.5)
    old.exec("mv", f"{DATA}/pg/data", f"{DATA}/removed")
    cluster.wait_sync(120, standby=old)
    cluster.witness.exec("rm", "/shared/down")
    wait_archived(cluster, names)
    context.settle()


@case("archive-spool-keeps-slot")
def spool_keeps_slot(context):
    """On a volume that is over half full, the spool leaves a slot's unarchived segments in pg_wal."""
    cluster = context.up(shared=True, disk_mb=2000, dcs={"slots": {"cdc": CDC}, "postgresql": {"parameters": {
        "wal_level": "logical", "archive_mode": "on", "archive_command": ARCHIVE}}})
    old, new = roles(cluster)
    wait_slot(old, "cdc")
    context.load(pause=0.02)
    wait_synchronized(new, "cdc")
    old.exec("fallocate", "-l", "900M", f"{DATA}/ballast")
    names = backlog(context, old)
    switch_over(context, old, new)
    wait_for("the spool", lambda: names <= set(old.exec("ls", f"{PGDATA}.unarchived").split()), 60, 0.3)
    assert names <= set(old.exec("ls", f"{PGDATA}/pg_wal").split()), "the slot's WAL was moved"
    cluster.witness.exec("rm", "/shared/down")
    wait_archived(cluster, names)
    wait_synchronized(old, "cdc")
    switch_over(context, new, old)
    context.settle()
    old.exec("rm", f"{PGDATA}/pg_wal/{max(names)}")  # the manual's remedy, for a volume without room
    with pytest.raises(psycopg2.Error, match="has already been removed"):
        consume(old)
    old.exec("cp", f"/shared/{max(names)}", f"{PGDATA}/pg_wal/")
    return check_stream(context, old, consume(old))
