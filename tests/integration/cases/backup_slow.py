"""A repository that is slow to list its archive is not a dead one."""
import pytest

from lab import backup
from lab.cluster import wait_for
from lab.docker import CommandFailed
from lab.slow_s3 import SlowS3
from scenarios import evidence
from scenarios.archive import while_stopped, write_segments
from scenarios.backups import begin, on_s3
from scenarios.members import wait_alarm
from scenarios.rejoin import timeline
from scenarios.restore import switch_over

from . import case

NEEDS = "s3-server"
FAILING = evidence.alarm("backup-failing")
READY = "select 1 from pg_ls_archive_statusdir() where name like '%.ready'"


def behind_proxy(context):
    cluster = context.make()
    s3, options = on_s3(cluster)
    proxy = SlowS3(s3, f"{cluster.subnet}.1", 0)
    context.more.append(proxy.close)
    primary, _ = begin(context, options | proxy.options() | {"io-timeout": "120", "archive-timeout": "300"})
    backup.wait_backups(primary, ["full"])
    return proxy, primary


@case("backup-slow-listing")
def slow_listing(context):
    """Each listing of the archive takes 8 s. A backup is taken, and no alarm is raised for it."""
    proxy, primary = behind_proxy(context)
    proxy.delay_s = 8
    label = backup.take(context.cluster)
    assert proxy.delayed and backup.report(primary)["last"]["label"] == label
    assert evidence.message("cannot use the backup repository", "backup") not in backup.log(primary)
    proxy.delay_s = 0
    context.settle()


@case("snapshots-with-slow-listing")
def snapshots_with_slow_listing(context):
    """All volumes return to snapshots. The start waits for the listings, and so skips the archived timeline."""
    proxy, _ = behind_proxy(context)
    cluster = context.cluster
    context.writer.stop()
    while_stopped(cluster, "cp -a pg etcd snapshot/")
    cluster.start()
    cluster.wait_healthy()
    primary = switch_over(cluster)
    write_segments(primary, 1)
    wait_for("a complete archive", lambda: not primary.sql(READY), 90, 0.3)
    while_stopped(cluster, "rm -r pg etcd; mv snapshot/* .")
    proxy.delay_s = 8
    cluster.start()
    primary = cluster.wait_leader(180)
    proxy.delay_s = 0
    assert timeline(primary) == 3 and not context.writer.missing(primary)


@case("backup-repository-hangs")
def repository_hangs(context):
    """A hung repository is reported, and a dead one fails a request, both before the user's io-timeout has passed."""
    proxy, primary = behind_proxy(context)
    proxy.hangs = True
    request = {"type": "incr"}
    assert primary.rest("/pgvigil/backup", "POST", request)[0] < 300
    wait_alarm(primary, FAILING, "timeout after 10000ms")
    proxy.hangs = False
    backup.wait_backups(primary, ["full", "incr"])
    wait_for("the end of the alarm", lambda: FAILING not in primary.alarms(), 60, 0.5)
    proxy.close()
    with pytest.raises(CommandFailed, match="unable to connect"):
        primary.ctl("backup", timeout=100)
