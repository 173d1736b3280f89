"""Members that are renamed, or that share a name."""
import signal

from lab.cluster import wait_for
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.etcd import up_external
from scenarios.members import roles, streaming

from . import case


def set_name(node, name):
    node.configure({**node.cluster.config_of(node), "name": name})


def rename(node, name):
    set_name(node, name)
    node.signal(SIDECAR, signal.SIGKILL)


def wait_name(node, name):
    wait_for(f"{node} runs as {name}", lambda: node.rest("/patroni")[1]["patroni"]["name"] == name, 90, 0.3)


@case("rename-leader")
def rename_leader(context):
    """In a pause, a new name for the leader and the leader's name for a standby are refused. A standby's is not."""
    cluster, _ = up_external(context, ttl=10)
    writer = context.load()
    primary, standby = roles(cluster)
    postmaster = primary.postmaster()
    primary.ctl("pause", "--wait")
    wait_for("suspended fencing", lambda: evidence.decided(primary, "lift") and evidence.rule(primary) == "idle", 30)
    for node, name, refusal in ((primary, "other", "cannot be renamed"), (standby, primary.name, "is the name of")):
        rename(node, name)
        wait_for("the refusal", lambda n=node, text=refusal: evidence.message(text) in n.logs(), 60, 0.5)
        writer.wait_writes(30)
        rename(node, node.name)
        wait_name(node, node.name)
    refusals = primary.logs().count("cannot be renamed")
    moved = {**cluster.config_of(primary), "name": "other"}
    moved["restapi"]["connect_address"] = f"{primary.container}:8008"
    primary.configure(moved)
    primary.signal(SIDECAR, signal.SIGKILL)
    wait_for("the refusal at a new address", lambda: primary.logs().count("cannot be renamed") > refusals, 60, 0.5)
    rename(primary, primary.name)
    wait_name(primary, primary.name)
    primary.ctl("resume", "--wait")
    for name in ("other", standby.name):
        rename(standby, name)
        wait_for("the stream", lambda n=name: n in streaming(primary) and cluster.sync_standbys() == [n], 90, 0.3)
    assert context.settle() is primary and primary.postmaster() == postmaster
    assert not any("name-conflict" in node.alarms() for node in cluster.data)


@case("name-conflict")
def name_conflict(context):
    """The last leader is renamed while it is stopped, and a new member has the leader's name. Both raise the alarm."""
    cluster, _ = up_external(context, ttl=10)
    context.load()
    primary, standby = roles(cluster)
    standby.stop()
    primary.stop()
    set_name(primary, "other")
    primary.start()
    wait_for("the alarm", lambda: f"name to {primary}" in primary.alarms().get("name-conflict", ""), 60, 0.3)
    rename(primary, primary.name)
    assert cluster.wait_leader(90) is primary

    standby.wipe("pg")
    set_name(standby, primary.name)
    standby.start()
    wait_for("the alarm", lambda: primary.ip in standby.alarms().get("name-conflict", ""), 60, 0.3)
    standby.stop()
    set_name(standby, standby.name)
    standby.start()
    assert context.settle() is primary
