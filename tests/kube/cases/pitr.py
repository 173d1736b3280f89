"""A new release from the repository of a lost one, and the verification job."""

import re

from kubelab import s3 as s3_server
from kubelab.backups import give_credentials, verify, wait_backup
from kubelab.cluster import wait_for
from kubelab.failovers import fail_over
from kubelab.plugin import output

from . import case

NEEDS = "s3-server"
INIT_SQL = "create table runs as select 1 as n"


def lose_the_source(context, s3):
    """Returns the time before the drop, the rows acknowledged by then, and the application's password."""
    release = context.release
    wait_backup(release)
    writer = context.load()
    output(release, "backup")
    fail_over(release, writer)
    fail_over(release, writer)
    primary = release.wait_healthy(180)
    before = writer.now()
    (target,) = release.sql("select clock_timestamp()", primary)
    writer.wait_writes(after=writer.now())
    release.sql("drop table load", primary)
    writer.stop()
    rows = {(line[2], line[3]) for line in writer.lines() if line[0] == "A" and float(line[1]) < before}
    (name,) = release.sql("select pg_walfile_name(pg_switch_wal())", primary)
    wait_for(f"{name} in the archive", lambda: any(f"/{name}-" in key for key in s3.objects()), 90, 1)
    password = release.secret(f"{release.name}-app", "password")
    context.tear_down()
    return target, rows, password


@case("backup-pitr", own=True)
def backup_pitr(context):
    """Two failovers, a dropped table, a deleted namespace; a wrong target is corrected; a new backup is verified."""
    release = context.release
    s3 = s3_server.start(release)
    repository = {
        "s3": {"bucket": s3.bucket, "endpoint": s3.endpoint, "secret": "s3", "caSecret": "s3"},
        "encryption": {"secret": "key"},
    }
    common = {"networkPolicy.egress": [{"ports": [{"port": s3.port}]}], "postgresql.initSQL": INIT_SQL}
    try:
        context.values = {
            **common,
            "backup": {"enabled": True, **repository},
            "postgresql.parameters.max_connections": 300,
        }
        context.up(lambda _: give_credentials(release, s3))
        target, rows, old_password = lose_the_source(context, s3)
        folder = f"pgvigil/{release.namespace}/"
        source = s3.objects(folder)

        release.make_namespace()
        give_credentials(release, s3)
        release.install(
            **common,
            **{
                "storage.wal.size": "1Gi",
                "restore": {"enabled": True, "source": repository},
                "restore.target.time": "2020-01-01 00:00:00+00",
                "backup": {"enabled": True, **repository, "path": "/restored", "verify": {"schedule": "0 0 29 2 *"}},
            },
        )
        said = wait_for("the Event", lambda: release.event("OperationFailed"), 240, 2)
        assert re.search(r"window is from \d{4}.* to .*\d{4}", said) and release.primary() is None, said
        release.upgrade(**{"restore.target.time": target})
        primary = release.wait_healthy(360)

        for pod in release.pods("data"):
            found = {
                tuple(row.split("|")) for row in release.sql("select lane, number from load", pod["metadata"]["name"])
            }
            assert rows and not rows - found, f"{len(rows - found)} of {len(rows)} acknowledged rows are missing"
        assert release.secret(f"{release.name}-app", "password") != old_password
        uri = release.secret(f"{release.name}-app", "uri")
        wait_for(
            "the application's login",
            lambda: (
                release.in_container(primary, "postgres", "psql", "-XAt", uri, "-c", "select count(*) from runs") == "1"
            ),
            120,
            2,
        )
        assert release.sql("select current_setting('max_connections') <> '300'", primary) == ["t"]
        wait_backup(release)
        verify(release)
        assert s3.objects(folder) == source, "the source's repository has changed"
        return f"{len(rows)} rows; {said}"
    finally:
        s3.remove()
        context.installed = None
