"""Major upgrades by `helm upgrade`."""

import contextlib

import pytest

from kubelab import s3 as s3_server
from kubelab.backups import listed, verify
from kubelab.cluster import wait_for
from kubelab.credentials import secret
from kubelab.findings import wait_finding
from kubelab.major_images import NEW, NEWEST, OLD, provide_19, provide_images
from kubelab.poolers import POOLER, PooledWriter, applications, postgres_image
from kubelab.release import CHART
from kubelab.rollouts import MAJOR, alarms, check_failover, wait_event, wait_rolled_out
from kubelab.tls import requires_client_tls
from lab.docker import CommandFailed

from . import case

NEEDS = "upgrade-postgres s3-server drivers-image"
UPGRADE = f"--set=postgres.image={NEW},upgrade.from={OLD}"


def upgrade(release, *options):
    release.helm("upgrade", release.name, CHART, "--reuse-values", "--wait", "--timeout=600s", *options, timeout=660)


def rehearsal(release):
    return release.kubectl("logs", "job/db-upgrade-check")


def assert_refused(release, option, cause):
    before = release.uids(), release.get("statefulset/db")["metadata"]["generation"]
    with pytest.raises(CommandFailed) as refusal:
        upgrade(release, option, "--set=upgrade.check.showLog=true")
    assert cause in rehearsal(release), rehearsal(release)
    assert cause in refusal.value.said, refusal.value.said
    assert (release.uids(), release.get("statefulset/db")["metadata"]["generation"]) == before


def assert_upgraded(release):
    assert [release.sql(MAJOR, pod) for pod in ("db-0", "db-1")] == [["18"], ["18"]]
    wait_event(release, "UpgradeCompleted", "17 to 18")
    assert requires_client_tls(release)


def roll_back_and_forward(context):
    """A standby that is recreated with the old image stays down, and returns with its data."""
    release = context.release
    primary = release.wait_healthy()
    standby, before = release.sync_standby(), release.uids()
    inode = ("stat", "-c", "%i %W", "/var/lib/postgresql/data/pgdata/PG_VERSION")
    directory = release.in_container(standby, "postgres", *inode)
    context.begin_watch()
    began = context.load().now()
    release.helm("rollback", release.name, "1", timeout=120)
    wait_event(release, "UpgradeIrreversible", "helm rollback")
    wait_finding(release, "upgrade-irreversible", OLD)
    assert release.uids() == before
    release.kubectl("delete", "pod", standby, timeout=150)
    wait_for("the standby's alarm", lambda: "version-mismatch" in (alarms(release, standby) or []), 120, 1)
    release.helm("rollback", release.name, timeout=300)
    wait_rolled_out(release)
    assert release.pod(primary)["metadata"]["uid"] in before
    assert release.in_container(standby, "postgres", *inode) == directory
    context.settle(began, moves=0)


@case("major-upgrade", own=True, **POOLER, **{"postgres.image": OLD, "pooler.holdTimeout": 120})
def major_upgrade(context):
    """17 to 18 fails no transaction of any driver. The same values again, a rollback and a failover lose nothing."""
    provide_images()
    release, _ = context.up()
    context.installed = None
    with applications(context, advised=False) as pools:  # the advised timeouts are for a switchover
        upgrade(release, UPGRADE)
        assert_upgraded(release)
        pools.assert_no_failure("the upgrade")
        gap = max(pools.gaps().values())
    standby = wait_for("a synchronous standby", release.sync_standby, 30, 1)
    assert pools.acknowledged <= set(release.sql("select id from driven", standby, "app"))
    noise = [event for event in map(release.event, ("OperationFailed", "LeftBehind")) if event]
    assert not noise, noise
    release.helm("test", release.name, timeout=180)
    with pytest.raises(CommandFailed, match="the data is upgraded"):  # the values that an interrupted command leaves
        upgrade(release, f"--set=postgres.image={OLD},upgrade.from=")
    before = release.uids(), release.get("job/db-upgrade-check")["metadata"]["uid"]
    upgrade(release, UPGRADE)
    assert (release.uids(), release.get("job/db-upgrade-check")["metadata"]["uid"]) == before
    roll_back_and_forward(context)
    return f"{len(pools.acknowledged)} transactions, none failed, pause {gap} s; failover: {check_failover(context)}"


@case("major-upgrade-refused", own=True, synchronousMode="strict", **{"tls.mode": "make"})
def refused(context):
    """Helm shows why Debian's 17.12 cannot become 18.6, and the leader's obstacle too. No pod is touched."""
    provide_images()
    release, _ = context.up()
    context.installed = None
    release.sql("create table orders(id int)", database="app")
    assert_refused(release, f"--set=postgres.image={NEW},upgrade.from={postgres_image()}", "pg_attver")
    assert "strict" in rehearsal(release), rehearsal(release)


@case("major-upgrade-19", own=True, **{"postgres.image": NEW, "backup.enabled": True, "backup.volume.size": "1Gi",
                                       "backup.verify.schedule": "@yearly", "backup.verify.scratch.emptyDir": True})
def to_19(context):
    """The hook refuses the default pgBackRest. One command then changes both, and the new version is backed up."""
    provide_19()
    release, _ = context.up()
    context.installed = None
    wait_for("the first backup", lambda: listed(release) == ["full"], 180, 3)
    images = f"--set=postgres.image={NEWEST},upgrade.from={NEW}"
    assert_refused(release, images, "sidecar.newerPgbackrest=true")
    began = context.load().now()
    upgrade(release, images, "--set=sidecar.newerPgbackrest=true")
    wait_event(release, "UpgradeCompleted", "18 to 19")
    wait_for("a backup of the new version", lambda: listed(release) == ["full", "full"], 180, 3)
    verify(release)
    assert_refused(release, "--set=sidecar.newerPgbackrest=false", "sidecar.newerPgbackrest=true")
    return context.settle(began, bound=60, moves=None)


@case("major-upgrade-production", own=True)
def production(context):
    """values-production.yaml with a WAL volume is rehearsed, upgraded without `lookup`, and backed up again."""
    provide_images()
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.values = {}
    with contextlib.ExitStack() as cleanup:
        s3 = s3_server.start(release)
        cleanup.callback(s3.remove)
        secret(release, "s3-login", AWS_ACCESS_KEY_ID=s3.key, AWS_SECRET_ACCESS_KEY=s3.secret)
        secret(release, "s3-ca", **{"ca.crt": s3.certificate})
        chart = (release.name, CHART, "-f", f"{CHART}/values-production.yaml", "--set=pooler.mode=transaction",
                 f"--set=backup.s3.bucket={s3.bucket},backup.s3.endpoint={s3.endpoint},backup.s3.caSecret=s3-ca",
                 "--set=monitoring.podMonitor=false,monitoring.prometheusRule=false,storage.wal.size=10Gi",
                 "--set=pooler.holdTimeout=120")
        release.helm("install", *chart, f"--set=postgres.image={OLD}", "--wait", timeout=330)
        wait_for("the first backup", lambda: listed(release) == ["full"], 180, 3)
        before = release.uids()
        upgrade(release, f"--set=upgrade.check.image={NEW}")
        assert "pause" in rehearsal(release) and release.uids() == before and release.sql(MAJOR) == ["17"]
        release.kubectl("apply", "--server-side", "--force-conflicts", "--field-manager=helm", "-f", "-",
                        stdin=release.helm("template", *chart, UPGRADE, "--show-only=templates/verify.yaml"))
        verify(release)  # the old backup, in the new image
        context.begin_watch()
        writer = context.writer = PooledWriter(release).start()
        began = writer.now()
        release.kubectl("apply", "--server-side", "--force-conflicts", "--field-manager=helm", "-f", "-",
                        stdin=release.helm("template", *chart, UPGRADE, "--no-hooks"))
        release.kubectl("rollout", "status", "deployment/db-ready", "--timeout=600s", timeout=610)
        assert_upgraded(release)
        wait_for("a backup of the new version", lambda: listed(release) == ["full", "full"], 180, 3)
        assert not [line for line in writer.lines(began) if line[0] in ("E", "W")]
        return context.settle(began, bound=30, moves=None)
