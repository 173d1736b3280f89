"""A primary that is started by hand in pause while its sidecar cannot see it (I2, L8). Replication is asynchronous,
so that two primaries would both acknowledge commits."""
import json
import signal
from concurrent.futures import ThreadPoolExecutor

from lab.cluster import wait_for
from lab.proc import SIDECAR
from scenarios.etcd import pause
from scenarios.members import freeze_supervisor_and_kill, other_than, pg_ctl, thaw_supervisor, wait_reason, wait_state

from . import case

ETCD_PORTS = [2379, 2380]


def paused_cluster(context):
    cluster = context.make(ttl=5, dcs={"synchronous_mode": False})
    cluster.start()
    primary = cluster.wait_leader(120)
    standby = other_than(cluster, primary)
    wait_for("a standby", lambda: standby.rest("/replica")[0] == 200, 120, 0.3)
    wait_for("three etcd voters", lambda: len(cluster.voters_started()) == len(cluster.voters), 120, 0.3)
    context.load()
    pause(cluster)
    return cluster, primary, standby


def status(node):
    return node.rest("/patroni")[1]


def resume_without_promotion(context, standby):
    """The standby still refuses promotion after the last leader's lease has expired."""
    wait_for("resume", lambda: standby.rest("/config", "PATCH", {"pause": None}, timeout=10)[0] == 200, 60, 0.3)

    def decided():
        promoted = standby.sql("select not pg_is_in_recovery()") == [(True,)]
        return promoted or "previous leader" in (why := status(standby)["pgvigil"]["reason"]) and "lease" not in why
    wait_for("the result of the race", decided, 90, 0.2)
    assert standby.sql("select pg_is_in_recovery()") == [(True,)], "the standby was promoted beside a primary"
    context.writer.wait_writes(30)


def wait_guarded(context, primary, by_hand):
    """The server that was started by hand is gone, and the cluster has a primary with every row."""
    wait_for("a stop of the unmanaged server", lambda: primary.postmaster() != by_hand, 90, 0.2)
    wait_for("the mark is cleared", lambda: not json.loads(context.cluster.key("pgvigil/release")).get("lifted"), 60)
    context.settle(sync=False)


@case("pause-unmanaged-new-sidecar")
def new_sidecar(context):
    """A new sidecar learns of the pause after it has inspected the data, and is then cut off. Nobody is promoted."""
    cluster, primary, standby = paused_cluster(context)
    others = [standby, cluster.witness]
    freeze_supervisor_and_kill(primary)
    pg_ctl(cluster, primary, "stop", "-m", "fast")
    pg_ctl(cluster, primary, "start")
    by_hand = primary.postmaster()
    marked = cluster.etcd("get", "/service/demo/pgvigil/release", "-w", "json", node=standby)
    primary.cut_ports(others, ETCD_PORTS)
    thaw_supervisor(primary)
    wait_for("the inspection", lambda: status(primary)["role"] in {"demoted", "primary"}, 60)
    primary.heal()
    wait_for("the sidecar has seen the pause", lambda: "started by hand" in status(primary)["pgvigil"]["reason"], 90)
    record = cluster.etcd("get", "/service/demo/pgvigil/release", "-w", "json", node=standby)
    assert json.loads(record)["kvs"] == json.loads(marked)["kvs"], "the mark was cleared"

    primary.cut_ports(others, [*ETCD_PORTS, 8008])
    resume_without_promotion(context, standby)
    primary.heal()
    wait_guarded(context, primary, by_hand)


@case("pause-unmanaged-without-sidecar")
def without_sidecar(context):
    """The primary is stopped, loses its sidecar and is started by hand. The sidecar returns after the pause."""
    cluster, primary, standby = paused_cluster(context)
    pg_ctl(cluster, primary, "stop", "-m", "fast")
    wait_state(cluster, primary, "stopped")
    wait_reason(primary, "not started automatically")
    freeze_supervisor_and_kill(primary)
    pg_ctl(cluster, primary, "start")
    by_hand = primary.postmaster()
    resume_without_promotion(context, standby)
    thaw_supervisor(primary)
    wait_guarded(context, primary, by_hand)


@case("pause-unmanaged-after-node-restart")
def after_node_restart(context):
    """The last leader's node restarts in pause, which releases the key. Its server is started by hand, and cut off."""
    cluster, primary, standby = paused_cluster(context)
    primary.stop()
    primary.start()
    wait_reason(primary, "not started automatically")
    pg_ctl(cluster, primary, "start")
    by_hand = primary.postmaster()
    wait_state(cluster, primary, "running")
    primary.cut_ports([standby, cluster.witness], [*ETCD_PORTS, 8008])
    wait_for("the sidecar has lost etcd", lambda: status(primary)["pgvigil"]["rule"] == "store-away", 60)
    resume_without_promotion(context, standby)
    primary.heal()
    wait_guarded(context, primary, by_hand)


@case("pause-wait-without-mark")
def wait_without_mark(context):
    """The leader's sidecar freezes after it has shown the pause, and before its mark. pause --wait warns of that."""
    cluster = context.up(ttl=10)
    context.load()
    primary = cluster.leader()
    standby = other_than(cluster, primary)
    assert standby.signal(SIDECAR, signal.SIGSTOP)
    with ThreadPoolExecutor() as pool:
        said = pool.submit(standby.exec, "sh", "-c", f"pgvigilctl -c {standby.config_path} pause --wait 2>&1",
                           timeout=90)
        wait_for("the leader shows the pause", lambda: json.loads(cluster.key(f"members/{primary.name}")).get("pause"),
                 30, 0.1)
        assert primary.signal(SIDECAR, signal.SIGSTOP)
        standby.signal(SIDECAR, signal.SIGCONT)
        assert "do not start a primary by hand" in said.result()
    primary.signal(SIDECAR, signal.SIGCONT)
    standby.ctl("resume", "--wait")
    cluster.wait_sync()
    assert "Warning" not in standby.exec("sh", "-c", f"pgvigilctl -c {standby.config_path} pause --wait 2>&1")
    assert json.loads(cluster.key("pgvigil/release"))["lifted"]
    standby.ctl("resume", "--wait")
    context.settle()
