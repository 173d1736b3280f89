"""Servers that are stopped, started and promoted with pg_ctl in pause (docs/operate/maintenance.md)."""
import json

from lab.cluster import wait_for
from scenarios.etcd import pause
from scenarios.members import other_than, pg_ctl, wait_reason, wait_state

from . import case


def restart(node):
    status, text = node.rest("/restart", "POST", {}, timeout=60)
    assert status == 200, (status, text)


def paused_under_load(context):
    cluster = context.up(ttl=5)
    context.load()
    primary = cluster.leader()
    pause(cluster)
    return cluster, primary, other_than(cluster, primary)


@case("pause-standby-by-hand")
def standby_by_hand(context):
    """In pause, a standby is stopped, restarted, reinitialized, started by hand and made the leader."""
    cluster, primary, standby = paused_under_load(context)
    pg_ctl(cluster, standby, "stop", "-m", "immediate")
    wait_state(cluster, standby, "stopped")
    assert standby.rest("/replica")[0] == 503 and "stopped" in primary.ctl("list")
    wait_reason(standby, "not started automatically")
    restart(standby)
    cluster.wait_sync(30, standby)

    pg_ctl(cluster, standby, "stop", "-m", "fast")
    wait_state(cluster, standby, "stopped")
    assert standby.rest("/reinitialize", "POST", {})[0] == 200
    wait_state(cluster, standby, "running")
    cluster.wait_sync(30, standby)

    pg_ctl(cluster, standby, "stop", "-m", "fast")
    wait_state(cluster, standby, "stopped")
    pg_ctl(cluster, standby, "start")
    wait_state(cluster, standby, "running")
    wait_reason(standby, "started by hand")
    assert standby.rest("/replica")[0] == 200
    cluster.wait_sync(30, standby)
    status, text = primary.rest("/switchover", "POST", {"leader": primary.name, "candidate": standby.name}, timeout=60)
    assert status == 200, (status, text)
    cluster.wait_sync(60, primary)
    pause(cluster, False)
    assert context.settle() is standby


@case("pause-primary-by-hand")
def primary_by_hand(context):
    """In pause, the primary is stopped and started by hand, restarted with its node, and replaced by a failover."""
    cluster, primary, standby = paused_under_load(context)
    pg_ctl(cluster, primary, "stop", "-m", "fast")
    wait_state(cluster, primary, "stopped")
    pg_ctl(cluster, primary, "start")
    wait_state(cluster, primary, "running")
    assert primary.rest("/primary")[0] == 200
    wait_for("the race is barred", lambda: json.loads(cluster.key("pgvigil/release")).get("lifted"), 10, 0.2)
    by_hand = primary.sql("select pg_postmaster_start_time()")
    pause(cluster, False)
    wait_for("a restart under the guard", lambda: primary.sql("select pg_postmaster_start_time()") != by_hand, 30, 0.2)
    assert cluster.wait_leader() is primary
    cluster.wait_sync(30, standby)

    pause(cluster)
    primary.stop()
    primary.start()
    wait_reason(primary, "not started automatically")
    restart(primary)
    assert cluster.wait_leader(30) is primary
    cluster.wait_sync(30, standby)

    pg_ctl(cluster, primary, "stop", "-m", "immediate")
    wait_state(cluster, primary, "stopped")
    status, text = standby.rest("/failover", "POST", {"candidate": standby.name}, timeout=60)
    assert status == 200, (status, text)
    context.writer.wait_writes(30)
    wait_state(cluster, primary, "stopped")
    pause(cluster, False)
    assert context.settle() is standby


@case("pause-promoted-by-hand")
def promoted_by_hand(context):
    """A standby that is promoted by hand in pause is killed, and rejoins after the pause."""
    cluster = context.up(ttl=5)
    primary = cluster.leader()
    standby = other_than(cluster, primary)
    pause(cluster)
    pg_ctl(cluster, standby, "promote", "--no-wait")
    wait_state(cluster, standby, "stopped")
    assert "promoted by hand" in standby.logs()
    context.load()
    pause(cluster, False)
    cluster.wait_sync(60, standby)
    assert context.settle() is primary
