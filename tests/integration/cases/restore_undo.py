"""pgvigilctl restore --undo. Until --finish, the original data and its backups survive."""
import contextlib
import re
import signal
import subprocess
import tempfile
from pathlib import Path

from lab import backup, upgrade
from lab.cluster import DATA, wait_for
from lab.proc import SIDECAR
from lab.upgrade import PGDATA, WORK
from scenarios.archive import wait_quiet
from scenarios.backups import VOLUME
from scenarios.in_place import (
    COPYING,
    PLAIN,
    Moment,
    check_restored,
    leftovers,
    make,
    other,
    record,
    request,
    request_held,
    restore,
    start,
    step,
)
from scenarios.members import wait_alarm
from scenarios.restore import archive_all, now_on

from . import case

GUARD = r"^\S*pgvigil-guard .*--socket"


def first_try(context, primary):
    """Restores to between two steps. Returns the acknowledged rows of the original data, and its directory."""
    moment = step(context, "a")
    step(context, "b")
    restore(primary, "--time", moment.text)
    return check_restored(context, moment, "a"), kept_directory(primary)


def kept_directory(node):
    return f"{PGDATA}.abandoned/{record(node.cluster)['restored']['kept']}"


def check_undone(context, history):
    check_restored(context, Moment(history[-1].at + 1, "", history[-1].at), "ab", history=history)


@case("restore-undo")
def undo(context):
    """Three tries, the undo, --finish and a backup leave the recoverable window as it was."""
    cluster = make(context, upgrade.with_wal_directory)
    primary = start(context)
    before = backup.report(primary)
    primary.sql("create unlogged table cache as select 1")
    assert "no restore is left" in restore(primary, "--undo", ok=False)
    history, _ = first_try(context, primary)
    for _ in range(2):
        restore(primary, "--latest")
    warning, = re.findall("Warning.*", restore(primary, "--latest", "--timeline", "1", "--check"))
    assert "--finish" in warning
    restore(cluster.witness, "--undo")
    check_undone(context, history)
    assert not primary.sql("table cache")
    assert "no restore is left" in restore(primary, "--undo", ok=False)
    report = backup.wait_backups(primary, ["full"] * 5)
    tries = [listed["label"] for listed in report["backups"] if listed.get("abandoned")]
    assert len(tries) == 3 and not report["restore_undoable"] and "gap" not in report
    assert re.findall(r"(?m)^  (\S+F)$", restore(primary, "--finish")) == tries
    wait_for("the removal of the tries", lambda: not leftovers(primary), 30, 0.5)
    backup.take(cluster)
    report = backup.wait_backups(primary, ["full", "full", "incr"])
    assert report["recoverable_from"] == before["recoverable_from"]
    assert "gap" not in report
    context.settle()
    window, = re.findall(r"window is from (.* to \S+ \S+)", restore(primary, "--time", "2001-01-01 00:00Z", ok=False))
    listed = primary.ctl("backup", "list")
    assert window in listed
    restore(primary, "--time", window.split(" to ")[0], "--check")
    backup.take(cluster, "full")
    backup.wait_backups(primary, ["full"])
    wait_quiet(*cluster.data)


@case("restore-undo-gap-and-space")
def gap_and_space(context):
    """The archive lacks a file after the target, and no member has room for another copy."""
    cluster = make(context, disk_mb=900)
    primary = start(context)
    moment = step(context, "a")
    archive_all(primary)
    step(context, "b")
    lost = primary.sql("select pg_walfile_name(pg_switch_wal())")[0][0]
    archive_all(primary)
    primary.exec("find", "/shared", "-name", f"{lost}-*", "-delete")
    assert lost in restore(primary, "--time", now_on(primary), "--check", ok=False)
    assert lost in restore(primary, "--time", moment.text)
    history = check_restored(context, moment, "a")
    assert lost in restore(primary, "--latest", "--timeline", "1", "--check", ok=False)
    for path in primary.exec("find", "/shared", "-type", "f", "-name", "00000001*-*").split():
        if Path(path).name > lost:
            primary.exec("rm", path)
    assert lost in restore(primary, "--latest", "--timeline", "1", "--check", ok=False)
    for node in cluster.data:
        node.exec("sh", "-c", f"fallocate -l $(($(df -m --output=avail {DATA} | tail -n 1) - 100))M {DATA}/filler")
    assert "too little space" in restore(primary, "--time", moment.text, ok=False)
    restore(primary, "--undo")
    for node in cluster.data:
        node.exec("rm", f"{DATA}/filler")
    check_undone(context, history)
    wait_for("the gap in the list", lambda: lost in primary.ctl("backup", "list"), 30, 1)
    context.settle()


@case("restore-resets")
def resets(context):
    """Resets to one point keep the number of backups, and a time within an expired try can still be restored."""
    cluster = make(context)
    primary = start(context)
    point = step(context, "a")
    restore(primary, "--time", point.text)
    check_restored(context, point, "a")
    restore(primary, "--finish")
    within = step(context, "b")
    backup.take(cluster)
    restore(primary, "--time", point.text)
    history = check_restored(context, point, "a")
    assert "abandoned tries" not in restore(primary, "--finish")
    restore(primary, "--time", point.text)
    restore(primary, "--finish")
    backup.wait_backups(primary, ["full"] * 3)
    restore(primary, "--time", within.text)
    check_restored(context, within, "ab", history=history)
    assert "abandoned tries" not in restore(primary, "--finish"), "a restore to another point is no reset"
    backup.wait_backups(primary, ["full"] * 4)
    context.settle()


@case("restore-lease-lost")
def lease_lost(context):
    """etcd loses its quorum during the recovery. The data stays, and the outcome reports that."""
    cluster = make(context)
    primary = start(context)
    request_held(primary, COPYING, time=step(context, "a").text)
    for node in (cluster.witness, other(primary)):
        node.kill()
    wait_for("the end of the recovery", lambda: not primary.pids("^sleep 601"), 60, 0.3)
    cluster.witness.start()
    upgrade.wait_end(cluster, "failed")
    assert "lost its lease" in record(cluster)["reason"], record(cluster)
    other(primary).start()
    context.settle()


@case("restore-undo-moved-back")
def moved_back(context):
    """An administrator moves the kept directory back, and the other member leads. Each message's advice is followed."""
    cluster = make(context)
    primary = start(context)
    history, kept = first_try(context, primary)
    primary.stop()
    leader = cluster.wait_leader(other_than=primary)
    primary.on_volume(f"rm -r {PGDATA}; mv {kept} {PGDATA}")
    primary.start()
    backup.start(primary)
    wait_alarm(primary, "operation-failed", "restore --undo")
    assert "restore --undo" in leader.ctl("reinit", primary.name, "--force", ok=False)
    assert "restore --undo" in restore(leader, "--finish", ok=False)
    assert "cannot tell whether" in restore(leader, "--latest", "--timeline", "1", "--check")
    assert f"switchover --candidate {primary.name}" in restore(leader, "--undo", ok=False)
    primary.exec("mv", PGDATA, f"{DATA}/elsewhere")
    cluster.wait_sync(standby=primary)
    leader.ctl("switchover", "--candidate", primary.name, "--force")
    assert cluster.wait_healthy() is primary
    assert "--latest --timeline 1" in restore(primary, "--undo", ok=False)
    primary.exec("mv", f"{DATA}/elsewhere", kept)
    restore(primary, "--undo")
    check_undone(context, history)
    context.settle()
    wait_quiet(*cluster.data)


@case("restore-undo-without-leader")
def without_leader(context):
    """The try's directory is lost on the leader, the standby is down, and the repository is unreadable."""
    cluster = make(context, upgrade.with_wal_directory)
    primary = start(context)
    history, _ = first_try(context, primary)
    other(primary).stop()
    primary.exec("chmod", "0", VOLUME["repo1-path"])
    primary.kill()
    primary.on_volume(f"rm -r {PGDATA}")
    primary.start()
    wait_for("the loss of the leader key", lambda: not cluster.key("leader"), 60, 0.5)
    assert "no leader is running" in restore(primary, "--finish", ok=False)
    request(primary, undo=True, accept=["unarchived"])
    upgrade.wait_end(cluster, "done")
    primary.exec("chmod", "750", VOLUME["repo1-path"])
    other(primary).start()
    assert cluster.wait_healthy() is primary
    check_undone(context, history)
    archive_all(context.settle())


def steps_from_backup(cluster, label):
    plain = PLAIN.replace("--archive-mode=off", f"--archive-mode=off --set={label}")
    return cluster.witness.exec("sh", "-ec", plain, timeout=120).split()[-1]


@case("restore-undo-unarchived")
def unarchived(context):
    """The original has unarchived WAL in pg_wal and in its spool. After the undo, the archive has no gap."""
    cluster = make(context)
    primary = start(context)
    label = backup.report(primary)["last"]["label"]
    moment = step(context, "a")
    archive_all(primary)
    directory = f"{VOLUME['repo1-path']}/archive/*/*/0000000100000000"
    primary.exec("sh", "-c", f"chmod 550 {directory}")
    spooled = primary.sql("select pg_walfile_name(pg_switch_wal())")[0][0]
    step(context, "b")
    primary.sql("select pg_switch_wal()")
    spool, status = f"{PGDATA}.unarchived", f"{PGDATA}/pg_wal/archive_status/{spooled}"
    primary.exec("sh", "-ec",
                 f"mkdir -p {spool}; cp {PGDATA}/pg_wal/{spooled} {spool}; mv {status}.ready {status}.done")
    restore(primary, "--time", moment.text, "--accept", "unarchived")
    history = check_restored(context, moment, "a")
    primary.exec("sh", "-c", f"chmod 750 {directory}")
    restore(primary, "--undo")
    check_undone(context, history)
    primary.exec("sh", "-ec", f"mkdir -p {spool}; mv {spool}.old-*/* {spool}")
    wait_for("the empty spool", lambda: not primary.exec("sh", "-c", f"ls {spool} 2>&-; true"), 60, 0.5)
    step(context, "c")
    archive_all(context.settle())
    assert steps_from_backup(cluster, label) == "abc"


@case("restore-undo-standby-spool")
def standby_spool(context):
    """Only the standby's spool has a file of the original. It outlasts the try, and is archived after the undo."""
    cluster = make(context)
    primary = start(context)
    standby = other(primary)
    label = backup.report(primary)["last"]["label"]
    moment = step(context, "a")
    archive_all(primary)
    archive_all(primary)
    directory = f"{VOLUME['repo1-path']}/archive/*/*/0000000100000000"
    primary.exec("sh", "-c", f"chmod 550 {directory}")
    step(context, "b")
    spooled = primary.sql("select pg_walfile_name(pg_switch_wal())")[0][0]
    spool, status = f"{PGDATA}.unarchived", f"{PGDATA}/pg_wal/archive_status/{spooled}"
    primary.exec("sh", "-ec", f"cp {PGDATA}/pg_wal/{spooled} /shared; mv {status}.ready {status}.done")
    standby.exec("sh", "-ec", f"mkdir -p {spool}; cp /shared/{spooled} {DATA}; mv {DATA}/{spooled} {spool}")
    wait_alarm(standby, "archive-failing")
    restore(primary, "--time", moment.text, "--accept", "unarchived")
    history = check_restored(context, moment, "a")
    wait_for("the end of the alarm", lambda: "archive-failing" not in str(standby.rest("/patroni")[1]), 30, 0.5)
    assert spooled in standby.exec("ls", spool)
    primary.exec("sh", "-c", f"chmod 750 {directory}")
    restore(primary, "--undo")
    check_undone(context, history)
    wait_for("the empty spool", lambda: not standby.exec("sh", "-c", f"ls {spool} 2>&-; true"), 60, 0.5)
    step(context, "c")
    archive_all(context.settle())
    assert steps_from_backup(cluster, label) == "abc"


@case("restore-undo-twice-unarchived")
def twice_unarchived(context):
    """Nothing of an undo's timeline is archived when the next try begins. The second undo has that timeline's rows."""
    cluster = make(context)
    primary = start(context)
    moment = step(context, "a")
    step(context, "b")
    restore(primary, "--time", moment.text)
    history = check_restored(context, moment, "a")
    primary.exec("sh", "-c", f"chmod 550 {VOLUME['repo1-path']}/archive/*/*/")
    request(primary, undo=True)
    upgrade.wait_end(cluster, "done")
    check_undone(context, history)
    primary.sql("create table since_undo as select 1")
    request(primary, time=moment.text, timeline=1, accept=["unarchived"])
    upgrade.wait_end(cluster, "done")
    history = check_restored(context, moment, "a")
    primary.exec("sh", "-c", f"chmod 750 {VOLUME['repo1-path']}/archive/*/*/")
    request(primary, undo=True)
    upgrade.wait_end(cluster, "done")
    check_undone(context, history)
    assert context.settle().sql("table since_undo") == [(1,)]


@contextlib.contextmanager
def undo_held(node, process, calls, path):
    """Requests an undo, which stands still where `process`, or a new child of it, makes such a call on `path`."""
    pid = node.pids(process)[0]
    with tempfile.NamedTemporaryFile() as log, subprocess.Popen(
            ["strace", "-fqq", "-p", str(pid), "-P", path, "-e", "signal=none", "-e", f"trace=/^{calls}",
             "-e", f"inject=/^{calls}:delay_enter=600s"], stderr=log) as tracer:
        try:
            wait_for("strace", lambda: f"TracerPid:\t{tracer.pid}\n" in Path(f"/proc/{pid}/status").read_text(), 20)
            request(node, undo=True)
            wait_for(f"{calls} of {path}", lambda: path in Path(log.name).read_text(), 60, 0.2)
            yield
        finally:
            tracer.kill()


@case("restore-undo-killed")
def killed(context):
    """The undo is killed before its recovery, at the change of timeline, on the new timeline, and after its shutdown.
    Two promotions follow, and a kill after the commit. The archive still leads from the first backup to the end."""
    cluster = make(context, upgrade.with_wal_directory)
    primary = start(context)
    label = backup.report(primary)["last"]["label"]
    history, kept = first_try(context, primary)
    for calls, path in (("rename", f"{kept}/postgresql.auto.conf"), ("unlink", "recovery.signal"),
                        ("open", f"{WORK}/roles.sql"), ("rename", f"{kept}/postgresql.auto.conf.aside")):
        with undo_held(primary, GUARD, calls, path):
            assert primary.signal("pgvigil-restore in-place|^postgres: |bin/postgres -D/tmp", signal.SIGKILL)
        upgrade.wait_end(cluster, "failed")
        context.writer.wait_writes(60)
        assert cluster.wait_healthy() is primary and not context.writer.missing(primary)
    for _ in range(2):
        cluster.wait_healthy().ctl("switchover", "--force")
    assert cluster.wait_healthy() is primary
    with undo_held(primary, SIDECAR, "rename", kept):
        assert primary.signal(SIDECAR, signal.SIGKILL)
    upgrade.wait_end(cluster, "done")
    check_undone(context, history)
    step(context, "c")
    archive_all(context.settle())
    wait_quiet(*cluster.data)
    assert steps_from_backup(cluster, label) == "abc"


@case("restore-undo-leader-lost")
def leader_lost(context):
    """The leader is lost just after the undo's commit. The messages lead to the original data, and not to the try."""
    cluster = make(context)
    primary = start(context)
    history, kept = first_try(context, primary)
    with undo_held(primary, SIDECAR, "rename", kept):
        assert primary.signal(f"{SIDECAR}|pgvigil-guard", signal.SIGKILL)
    standby = other(primary)
    wait_for("the loss of the leader key", lambda: not cluster.key("leader"), 60, 0.5)
    assert "--timeline 1" in restore(standby, "--undo", ok=False)
    assert "original data is on timeline 1" in restore(standby, "--latest", "--accept", "unarchived", ok=False)
    restore(standby, "--latest", "--accept", "unarchived", "--timeline", "1")
    assert (record(cluster)["restored"]["original"], kept_directory(standby)) == (1, kept)
    primary.start()
    assert cluster.wait_healthy() is standby
    check_undone(context, history)
    assert primary.exec("sh", "-c", f"ls -d {PGDATA}.old-*/base")
    context.settle()
