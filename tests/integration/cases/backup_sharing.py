"""What the repository shows decides about the backups, not what the members' settings say."""
from lab import backup
from lab.cluster import DATA, wait_for
from scenarios.archive import write_segments
from scenarios.backups import VOLUME, begin, switch_over
from scenarios.members import wait_alarm, wait_no_alarms

from . import case


def window_begins_with(node, label):
    def begins():
        report = backup.report(node)
        stop = next(entry["stop"] for entry in report["backups"] if entry["label"] == label)
        return report["recoverable_from"] == stop + 1
    wait_for(f"a window that begins with {label}", begins, 90, 0.5)


@case("backup-local-repositories")
def local_repositories(context):
    """Each member has a repository of its own. The standby and the successor say so, and the window has no gap."""
    context.make()
    old, new = begin(context, {"repo1-path": f"{DATA}/repository"})
    first = backup.wait_backups(old, ["full"])["last"]["label"]
    wait_alarm(new, "backup-not-shared", first)
    assert "backup-not-shared" not in old.alarms()

    switch_over(context, old, new)
    second = backup.wait_backups(new, ["full"])["last"]["label"]
    wait_alarm(new, "backup-not-shared", f"{first} of its predecessor")
    wait_alarm(old, "backup-not-shared", second)
    backup.take(context.cluster)
    wait_for("the successor's alarm ends", lambda: "backup-not-shared" not in new.alarms(), 30, 0.5)
    write_segments(new, 2)

    switch_over(context, new, old)
    write_segments(old, 1)
    report = backup.wait_backups(old, ["full", "incr"], timeout=150)
    window_begins_with(old, report["last"]["label"])
    context.settle()


@case("backup-deleted-wal")
def deleted_wal(context):
    """A shared repository raises no alarm. The window leaves out a deleted WAL file, until that is put back."""
    context.make(shared=True)
    old, new = begin(context, VOLUME)
    first = backup.wait_backups(old, ["full"])["last"]["label"]
    wait_for("the standby sees the backup", lambda: backup.report(new)["last"]["label"] == first, 30, 0.5)
    switch_over(context, old, new)
    write_segments(new, 1)
    (lost,), = new.sql("select pg_walfile_name(pg_current_wal_lsn() + 1)")
    write_segments(new, 2)
    backup.take(context.cluster)
    window_begins_with(new, first)
    assert "gap" not in backup.report(new)

    path = new.exec("find", "/shared", "-name", f"{lost}-*").strip()
    new.exec("mv", path, "/tmp/lost")
    backup.take(context.cluster)
    report = backup.report(new)
    assert report["gap"]["file"] == lost and lost in new.ctl("backup", "list")
    assert report["recoverable_from"] == report["backups"][1]["stop"] + 1
    new.exec("mv", "/tmp/lost", path)
    backup.take(context.cluster)
    window_begins_with(new, first)
    wait_no_alarms(old, new)
    assert not any("backup-not-shared" in node.logs() for node in (old, new))
    context.settle()


@case("backup-discarded-wal")
def discarded_wal(context):
    """archive-push-queue-max discards WAL, and reports success. An alarm lasts until its remedy is followed."""
    context.make(shared=True)
    primary, _ = begin(context, VOLUME)
    backup.wait_backups(primary, ["full"])
    backup.configure(primary, {**VOLUME, "archive-push-queue-max": "1MB"})
    write_segments(primary, 2)
    wait_for("the alarm", lambda: "archive-gap" in primary.alarms(), 100, 1)
    wait_alarm(primary, "archive-gap", "archive-push-queue-max")
    backup.configure(primary, VOLUME)
    primary.ctl("backup", timeout=180)
    wait_for("the alarm's end", lambda: "archive-gap" not in primary.alarms(), 30, 0.5)
    assert backup.report(primary)["gap"]["until"]
    context.settle()
