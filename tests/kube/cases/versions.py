"""PostgreSQL 16 and 18, on images laid out like the official ones, and a change of the major version."""

import os

from kubelab import images, machine
from kubelab.cluster import wait_for
from kubelab.rollouts import MAJOR, STARTED, alarms, check_failover, roll_back, rollout, wait_rolled_out, wait_warning
from lab.docker import CommandFailed, run

from . import case

NEEDS = "other-postgres"


def image(major):
    """Not the official name, so the chart cannot tell the version."""
    return f"pgvigil/postgres:{major}.0-conda"


def provide(major):
    script = os.path.join(machine.HERE, "..", "..", "scripts", "setup", "postgres_image.sh")
    run(script, str(major), image(major), timeout=600)
    images.load([image(major)])


def install_and_fail_over(context, major):
    provide(major)
    release, primary = context.up()
    assert release.sql(MAJOR, primary) == [str(major)]
    assert release.sql("show data_checksums", primary) == ["on"]
    release.test()
    return check_failover(context)


@case("postgres-16", own=True, **{"postgres.image": image(16), "storage.wal.size": "1Gi"})
def postgres_16(context):
    """PostgreSQL 16 with a WAL volume installs with the default initdb options, and fails over."""
    return install_and_fail_over(context, 16)


@case("postgres-18", own=True, **{"postgres.image": image(18)})
def postgres_18(context):
    """PostgreSQL 18 installs although /var/lib/postgresql/data is a symbolic link in its image, and fails over."""
    return install_and_fail_over(context, 18)


def wait_mismatch(release, pod):
    """The Event alone could be from an earlier case on this installation."""
    wait_for(f"the alarm of {pod}", lambda: "version-mismatch" in (alarms(release, pod) or []), 180, pause=1)
    wait_warning(release, ("VersionMismatch",), "version 18")


@case("major-change-rollback", own=True)
def major_change_rollback(context):
    """18 on data of 17 is refused by the chart, or stops at the standby. Rollback heals it without a clone."""
    provide(18)
    release, primary = context.up()
    standby = release.sync_standby()
    began = context.load().now()
    started, uid = release.sql(STARTED, primary), release.pod(primary)["metadata"]["uid"]
    inode = ("stat", "-c", "%i %W", "/var/lib/postgresql/data/pgdata/PG_VERSION")
    before = release.in_container(standby, "postgres", *inode)
    try:
        release.upgrade(**{"postgres.image": "postgres:18.1-trixie"})
        raise AssertionError("the chart accepted the official image of another major version")
    except CommandFailed as error:
        assert "postgres.image=" in error.said, error.said

    release.upgrade(**{"postgres.image": image(18)})
    wait_mismatch(release, standby)
    wait_for("the rollout to stop", lambda: "version-mismatch" in rollout(release), 60, pause=1)
    assert "reinit-required" not in alarms(release, standby)
    roll_back(release, "postgres.image")
    wait_rolled_out(release)
    assert release.in_container(standby, "postgres", *inode) == before
    assert (release.sql(STARTED, primary), release.pod(primary)["metadata"]["uid"]) == (started, uid)
    return context.settle(began, moves=0)


@case("major-change-primary-deleted", own=True)
def major_change_primary_deleted(context):
    """The primary's pod is deleted while the image is wrong: writes stop, and rollback restores every row."""
    provide(18)
    release, primary = context.up()
    standby = release.sync_standby()
    began = context.load().now()
    release.upgrade(**{"postgres.image": image(18)})
    wait_mismatch(release, standby)
    release.kubectl("delete", "pod", primary, timeout=200)
    wait_for("the former primary's alarm", lambda: "version-mismatch" in (alarms(release, primary) or []), 120, pause=1)
    roll_back(release, "postgres.image")
    wait_rolled_out(release)
    return context.settle(began, bound=600, moves=None)  # an outage is expected
