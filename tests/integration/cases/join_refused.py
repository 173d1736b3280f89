"""An etcd member joins although the raft leader counts a working voter as disconnected."""
import signal

from lab.cluster import wait_for
from scenarios.members import roles

from . import case

PEER_PORT = 2380
ETCD = r"^\S*etcd "


@case("join-refused")
def join_refused(context):
    """The raft leader cannot dial the other voter, so leadership moves and the new witness joins."""
    cluster = context.up(ttl=10)
    writer = context.load()
    primary, standby = roles(cluster)
    # Raft messages still flow, over the connections that the primary's etcd opens.
    standby.cut_new_connections(primary, PEER_PORT)
    old = standby.pids(ETCD)
    assert standby.signal(ETCD, signal.SIGKILL) == 1
    wait_for("etcd has restarted", lambda: standby.pids(ETCD) not in ([], old), 30, 0.2)
    wait_for("it votes", lambda: standby.etcd_metric("etcd_server_has_leader"), 30, 0.2)
    cluster.move_raft_leader(standby)
    cluster.witness.recreate(empty=True)
    wait_for("etcd refuses the learner", lambda: "unhealthy cluster" in standby.logs(), 60, 0.5)
    cluster.wait_three_voters(90)
    assert "etcd keeps refusing to add" in standby.logs()
    standby.heal()
    writer.wait_writes(30)
    assert context.settle() is primary
