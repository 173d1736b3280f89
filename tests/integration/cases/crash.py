"""Loss of all processes of the primary's node. Runs on containers and on processes."""
from . import case, now


@case("node-crashed", short=True)
def node_crashed(context):
    """Every process of the primary is killed: the standby is promoted after the lease, and the old primary rejoins."""
    cluster = context.up(ttl=3)
    writer = context.load()
    old = cluster.leader()
    began = now()
    old.kill()
    assert not old.running
    new = cluster.wait_leader(60, other_than=old)
    writer.wait_writes(30)
    gap = writer.gap(began - 1)
    old.start()
    cluster.wait_sync(standby=old)
    assert context.settle() is new
    return f"write gap {gap:.2f} s, {len(writer.acks)} rows"
