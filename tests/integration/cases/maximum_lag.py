"""With synchronous_mode off, only a manual failover promotes a standby beyond maximum_lag_on_failover."""
from lab.cluster import wait_for
from scenarios.members import roles, streaming
from scenarios.stall import ALARM, stop_postmaster

from . import case

LAG_BYTES = 4 << 20  # the default limit is 1 MB


def up_with_lagging_standby(context):
    """Returns the primary, the standby that was cut off from it, and how many commits that has for certain."""
    cluster = context.make(ttl=5, dcs={"synchronous_mode": False})
    cluster.start()
    primary, standby = roles(cluster)
    wait_for("the standby streams", lambda: standby.name in streaming(primary), 120, 0.3)
    cluster.wait_three_voters()
    writer = context.load(pause=0.02)
    copied = len(writer.acks)
    wait_for("the first commits are copied", lambda: standby.sql("select count(*) from load")[0][0] >= copied + 2, 30)
    standby.cut_ports([primary], [primary.pg_port])
    primary.sql("select pg_logical_emit_message(true, 'lag', repeat('x', %s))", LAG_BYTES)
    position = primary.sql("select pg_current_wal_flush_lsn() - '0/0'")[0][0]
    cluster.wait_published(position)
    return primary, standby, copied


def fail_over(context, standby, copied):
    standby.ctl("failover", "--candidate", standby.name, "--force")
    writer = context.writer
    wait_for("a commit on the standby", lambda: writer.acks[-1].node == standby.name, 60)
    writer.stop()
    lost = set(writer.missing(standby))
    assert not lost & {(ack.node, ack.lane, ack.number) for ack in writer.acks[:copied]}
    assert all(node != standby.name for node, _, _ in lost)
    return f"{len(lost)} asynchronous commits were given up"


@case("failover-beyond-maximum-lag", short=True)
def primary_lost(context):
    """The standby waits, and the command that it names promotes it."""
    primary, standby, copied = up_with_lagging_standby(context)
    primary.kill()
    wait_for("the standby refuses",
             lambda: "maximum_lag_on_failover" in standby.rest("/patroni")[1]["pgvigil"]["reason"], 60, 0.3)
    assert standby.sql("select pg_is_in_recovery()") == [(True,)]
    return fail_over(context, standby, copied)


@case("failover-beyond-maximum-lag-stalled")
def primary_stalled(context):
    """The same for a stalled primary, which still holds the leader key."""
    primary, standby, copied = up_with_lagging_standby(context)
    stop_postmaster(primary)
    wait_for("the alarm", lambda: ALARM in primary.alarms(), 60, 0.3)
    assert standby.sql("select pg_is_in_recovery()") == [(True,)]
    return fail_over(context, standby, copied)
