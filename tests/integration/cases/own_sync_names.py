"""synchronous_mode is off, and the user has set synchronous_standby_names."""
import os
import signal

from lab.cluster import wait_for
from scenarios.members import wait_renewals
from scenarios.rejoin import ASYNC, up

from . import case

PARAMETERS = {"synchronous_standby_names": "*"}


@case("own-sync-names-failover")
def own_sync_names_failover(context):
    """The successor's first commit waits for a standby."""
    primary, standby = up(context, ttl=5, dcs={**ASYNC, "postgresql": {"parameters": PARAMETERS}})
    writer = context.writer
    primary.kill()
    assert context.cluster.wait_leader(other_than=primary) is standby
    wait_for("a waiting commit", lambda: standby.sql("select from pg_stat_activity where wait_event = 'SyncRep'"), 30)
    wait_renewals(standby, 2)
    assert not [ack for ack in writer.acks if ack.node == standby.name], "commits were acknowledged without a standby"
    primary.start()
    context.settle(sync=False)


@case("own-sync-names-unread")
def own_sync_names_unread(context):
    """The value is new, and the successor's checkpointer has not read it. The promotion waits for that."""
    primary, standby = up(context, ttl=5, dcs=ASYNC)
    checkpointer, = standby.pids("^postgres: .*checkpointer")
    os.kill(checkpointer, signal.SIGSTOP)
    assert primary.rest("/config", "PATCH", {"postgresql": {"parameters": PARAMETERS}})[0] == 200
    wait_for("the value", lambda: primary.sql("select sync_state from pg_stat_replication") == [("sync",)], 30)
    primary.kill()
    wait_for("the leader key", lambda: context.cluster.key("leader") == standby.name, 60)
    wait_renewals(standby, 2)
    assert standby.sql("select pg_is_in_recovery()") == [(True,)]
    os.kill(checkpointer, signal.SIGCONT)
    primary.start()
    assert context.settle(sync=False) is standby
