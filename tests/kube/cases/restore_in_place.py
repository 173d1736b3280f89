"""kubectl pgvigil restore."""
from kubelab import s3 as s3_server
from kubelab.backups import archive_all, give_credentials, listed, verify, wait_backup
from kubelab.cluster import wait_for
from kubelab.failovers import fail_over
from kubelab.plugin import output, plugin

from . import case

NEEDS = "s3-server"


def as_application(release, sql):
    uri = release.secret(f"{release.name}-app", "pooler-uri")
    return wait_for("the application's query",
                    lambda: release.in_container(release.primary(), "postgres", "psql", "-XAt", uri, "-c", sql), 90, 2)


def rows_on_members(release):
    return [{tuple(row.split("|")) for row in release.sql("select lane, number from load", pod["metadata"]["name"])}
            for pod in release.pods("data")]


def undo_mistake(context):
    release, writer = context.release, context.load()
    as_application(release, "create table notes as select 'kept'")
    before = writer.now()
    (target,) = release.sql("select clock_timestamp()")
    fail_over(release, writer)
    release.wait_healthy(180)
    as_application(release, "drop table notes")
    after = writer.now()
    writer.wait_writes(after=after)
    acks = {(line[2], line[3]): float(line[1]) for line in writer.lines() if line[0] == "A"}
    assert "discarded" in output(release, "restore", "--time", target, "--check")
    print(output(release, "restore", "--time", target, stdin=f"{release.name}\n"))
    writer.wait_writes(after=writer.now())
    for rows in rows_on_members(release):
        assert all((row in rows) == (at < before) for row, at in acks.items() if not before <= at <= after)
    assert as_application(release, "table notes") == "kept"
    assert "RestoreCompleted" in release.kubectl("get", "events")
    context.end_load()


@case("restore-in-place", own=True)
def restore_in_place(context):
    """With the pooler and S3: a dropped table returns across a failover, and all data after the namespace's loss."""
    release = context.release
    s3 = s3_server.start(release)
    context.values = {
        "networkPolicy.egress": [{"ports": [{"port": s3.port}]}],
        "pooler.enabled": True,
        "pooler.mode": "transaction",
        "storage.wal.size": "1Gi",
        "backup": {
            "enabled": True,
            "encryption": {"secret": "key"},
            "verify": {"schedule": "0 0 29 2 *"},
            "s3": {"bucket": s3.bucket, "endpoint": s3.endpoint, "secret": "s3", "caSecret": "s3"},
        },
    }
    try:
        context.up(lambda _: give_credentials(release, s3))
        wait_backup(release)
        undo_mistake(context)
        writer = context.load()
        fail_over(release, writer)
        writer.stop()
        assert not writer.missing(release.wait_healthy(180))
        archive_all(release)
        rows = rows_on_members(release)
        context.tear_down()

        context.up(lambda _: give_credentials(release, s3))
        command = "restore --latest --accept predecessor"
        wait_for("the alarm", lambda: command in plugin(release, "status").stdout, 90, 2)
        print(output(release, *command.split(), "--force"))
        release.wait_healthy(180)
        assert rows_on_members(release) == rows and as_application(release, "table notes") == "kept"
        output(release, "restore", "--finish", "--force")
        assert listed(release) == ["full"] * 3
        verify(release)
    finally:
        s3.remove()
        context.installed = None
