"""A crash of a PostgreSQL process is reported, and nothing else counts as one."""
import signal

from lab.cluster import wait_for
from scenarios import evidence
from scenarios.rejoin import kill_postmaster, up

from . import case


def crashes(node):
    return node.metric("pgvigil_postgres_crashes_total")


@case("crash-reported", short=True)
def crash_reported(context):
    """A killed backend or postmaster gives one event, one count and a finding. Planned stops give none."""
    first, second = up(context)
    cluster = context.cluster
    first.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'pgvigil%'")
    first.ctl("switchover", "--force")
    cluster.wait_sync(standby=first)
    first.ctl("restart", first.name, "--force")
    cluster.wait_sync(standby=first)
    assert (crashes(first), crashes(second)) == (0, 0)

    assert second.signal("background writer", signal.SIGKILL)
    wait_for("the event", lambda: evidence.events(cluster, "postgres-crashed"), 60, 0.3)
    cluster.wait_sync()
    kill_postmaster(first)
    wait_for("the second event", lambda: len(evidence.events(cluster, "postgres-crashed")) == 2, 60, 0.3)
    context.settle()
    assert (crashes(first), crashes(second)) == (1, 1)
    assert f"process on {second.name} crashed" in first.ctl("doctor", ok=False)
