"""A rollout and standby_warm_size."""
from kubelab.cluster import wait_for
from kubelab.tls import wait_rollout

from . import case

LOCK = "begin; lock pgvigil_warm.pg_buffercache; select pg_sleep(600)"
HOLDER = "select {} from pg_stat_activity where wait_event = 'PgSleep'"


@case("warm-rollout", **{"settings.standby_warm_size": "64MB"})
def warm_rollout(context):
    """The switchover waits for the new standby's first round, which a lock holds up. The pod is ready meanwhile."""
    release, primary = context.up()
    standby = release.sync_standby()
    began = context.load().now()
    wait_for("the extension", lambda: release.sql("select 1 from pg_extension where extname = 'pg_buffercache'"), 30, 1)
    release.in_container(primary, "postgres", "sh", "-c", f"psql -U postgres -c '{LOCK}' >/dev/null 2>&1 &")
    wait_for("the lock", lambda: release.sql(HOLDER.format("pid")), 30, 1)
    release.upgrade(**{"podAnnotations.roll": "once"})

    def waits():
        return "warming its cache" in release.in_container(primary, "sidecar", "sh", "-c", "pgvigilctl rollout; true")
    wait_for("the rollout's wait", waits, 240, 1)
    assert release.primary() == primary and release.healthy()
    release.sql(HOLDER.format("pg_terminate_backend(pid)"), primary)
    wait_rollout(release)
    assert release.primary() == standby
    assert release.said_at("warming: read"), f"{standby} was promoted without a round"
    return context.settle(began)
