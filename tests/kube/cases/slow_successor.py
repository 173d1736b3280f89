"""The controller and a successor whose replay is slow."""
from kubelab.cluster import wait_for
from kubelab.rollouts import wait_event, wait_rolled_out

from . import case

STARTUP = "select pid from pg_stat_activity where backend_type = 'startup'"
SLOW_DOWN = ("touch /tmp/slow; (while [ -e /tmp/slow ]; do kill -STOP {0}; sleep 0.3; kill -CONT {0}; sleep 0.001;"
             " done) >/dev/null 2>&1 &")


def lag(release, standby, rows):
    """Lets the standby's startup process run for only a moment at a time, and gives it a backlog."""
    release.in_container(standby, "postgres", "sh", "-c", SLOW_DOWN.format(release.sql(STARTUP, standby)[0]))
    release.sql("create table if not exists bulk (n int);"
                f"insert into bulk select generate_series(1, {rows})")


def replay_ms(release, standby):
    return release.rest(standby, "/patroni")[1]["pgvigil"].get("replay_ms", 0)


@case("slow-successor-pod-deleted")
def pod_deleted(context):
    """A deleted primary serves until its successor has caught up."""
    release, primary = context.up()
    standby = release.sync_standby()
    writer = context.load()
    lag(release, standby, 400000)
    wait_for("a long replay", lambda: replay_ms(release, standby) > 5000, 30, 0.5)
    began, estimate = writer.now(), replay_ms(release, standby)
    release.kubectl("delete", "pod", primary, "--wait=false")

    def held():
        return any("catching up with its replay" in release.kubectl("logs", pod["metadata"]["name"])
                   for pod in release.pods("controller"))
    wait_for("the controller's hold", held, 20, 0.5)
    release.wait_primary(other_than=primary, timeout=120)
    waited = writer.now() - began
    release.in_container(standby, "postgres", "rm", "/tmp/slow")
    writer.wait_writes(60, after=writer.now())
    since, until = writer.gap(began)
    assert until - since < waited / 2, f"writes stopped for {until - since:.0f} of {waited:.0f} s"
    return f"estimated {estimate / 1000:.0f} s, waited {waited:.0f} s; {context.settle(began)}"


@case("slow-successor-rollout", **{"settings.maximum_lag_on_failover": 1 << 29})
def rollout(context):
    """The switchover waits with an Event, and follows when the standby has caught up. Its pod stays ready."""
    release, primary = context.up()
    standby = release.sync_standby()
    began, old = context.load().now(), release.pod(standby)["metadata"]["uid"]
    release.upgrade(**{"podAnnotations.roll": "once"})
    wait_for("the new standby", lambda: old not in release.uids() and release.sql(STARTUP, standby), 240, 0.3)
    lag(release, standby, 1000000)
    wait_event(release, "SuccessorLagging", "replay")
    assert release.primary() == primary
    release.in_container(standby, "postgres", "rm", "/tmp/slow")
    release.wait_primary(other_than=primary, timeout=120)
    wait_rolled_out(release)
    return context.settle(began)
