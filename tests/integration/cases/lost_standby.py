"""A synchronous standby whose node is lost, or only slow (N6)."""
import signal

from lab.cluster import wait_for
from lab.docker import CommandFailed
from lab.proc import SIDECAR
from scenarios.members import roles
from scenarios.stall import holds

from . import case, now, within

LOST = "its node does not respond"
RECEIVER = r"postgres: .*walreceiver"


def lose_standby(context, **options):
    """Returns the longest gap in the commits."""
    cluster = context.up(ttl=10, **options)
    writer = context.load()
    primary, standby = roles(cluster)
    cluster.move_raft_leader(cluster.witness)
    began = now()
    standby.cut()
    standby.kill()
    wait_for("the removal from /sync", lambda: cluster.sync_standbys() == [], 20)
    writer.wait_writes(10)
    wait_for("the end of its WAL sender", lambda: not primary.sql("select from pg_stat_replication"), 30, 0.3)
    assert LOST in primary.logs() and "sync-grow" not in primary.logs().partition(LOST)[2], "it was added again"
    gap = writer.gap(began - 1, now())
    standby.start()
    assert context.settle() is primary
    return gap


@case("standby-node-lost")
def node_lost(context):
    """By default, commits wait for half of ttl."""
    return within("stall", lose_standby(context), 5.5)


@case("standby-node-lost-short-lease")
def node_lost_with_short_lease(context):
    return within("stall", lose_standby(context, dcs={"short_lease": 2}), 2.5)


@case("standby-slow-with-short-lease")
def slow(context):
    """A standby whose kernel answers stays in /sync, even if its sidecar hangs too."""
    cluster = context.up(ttl=10, dcs={"short_lease": 2})
    writer = context.load()
    primary, standby = roles(cluster)
    try:
        primary.ctl("edit-config", "--force", "-s", "short_lease=1")
        raise AssertionError("a short lease of 1 s was accepted")
    except CommandFailed as error:
        assert "at least 2 seconds" in error.said, error.said
    assert standby.signal(SIDECAR, signal.SIGSTOP) == standby.signal(RECEIVER, signal.SIGSTOP) == 1
    holds("the standby stays synchronous", 4, lambda: cluster.sync_standbys() == [standby.name])
    assert now() - writer.last_ack() > 3, "no commit has waited"
    for name in RECEIVER, SIDECAR:
        standby.signal(name, signal.SIGCONT)
    writer.wait_writes(10)
    assert LOST not in primary.logs()
    assert context.settle() is primary
