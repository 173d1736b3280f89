"""Ways to lose the primary."""
import os
import re
import signal

from lab.cluster import BIN, DATA, wait_for
from lab.docker import docker
from lab.pages import as_lsn
from scenarios import evidence
from scenarios.rejoin import follows_without_rewind, timeline_of
from suite import speed

from . import case, now, within

ROUTED = 1.2  # seconds: kube-proxy holds a change back for one at most, and has to write it
LINGERS = 2   # seconds for which a former primary's guards outlive PostgreSQL


@case("postmaster-killed", short=True)
def postmaster_killed(context):
    """SIGKILL to the primary's postmaster: the sync standby takes over at once, the old one comes back."""
    cluster = context.up()
    writer = context.load()
    old = cluster.leader()
    began = now()
    os.kill(old.postmaster(), signal.SIGKILL)
    new = cluster.wait_leader(30, other_than=old)
    writer.wait_writes(30)
    gap = writer.gap(began - 1)
    context.settle()
    assert old.name in cluster.sync_standbys(), f"the old primary {old} is not synchronous again"
    assert new is cluster.leader()
    evidence.assert_handed_over(old)
    return within("write gap", gap, 1.0)


def restarted_in_place(cluster, writer, primary):
    """SIGKILL to the primary's postmaster: it is started again, and its key is the same; the gap in seconds."""
    key = key_revision(cluster)
    began, former = now(), primary.postmaster()
    os.kill(former, signal.SIGKILL)
    wait_for("another postmaster", lambda: primary.postmaster() not in (None, former), 20)
    writer.wait_writes(30)
    gap = writer.gap(began - 1)
    assert cluster.wait_leader(10) is primary and key_revision(cluster) == key, "the key was given up"
    return gap


@case("postmaster-killed-alone", short=True)
def postmaster_killed_alone(context):
    """SIGKILL to the primary's postmaster while nobody can take over: restarted in place, the key is kept."""
    cluster = context.up(ttl=3)
    primary = cluster.leader()
    standby = next(n for n in cluster.data if n is not primary)
    standby.stop(30)
    wait_for("/sync names nobody", lambda: cluster.sync_standbys() == [], 10)
    writer = context.load()
    timeline = timeline_of(primary)
    gap = restarted_in_place(cluster, writer, primary)
    assert timeline_of(primary) == timeline, "it was promoted, not restarted"
    standby.start()
    context.settle()
    return f"gap {gap:.2f} s, restarted in place"


@case("postmaster-killed-asynchronous", short=True)
def postmaster_killed_asynchronous(context):
    """Without synchronous replication the killed primary alone has every commit: it starts again; where it cannot, the standby leads."""
    cluster = context.up(ttl=3)
    primary = cluster.leader()
    standby = next(n for n in cluster.data if n is not primary)
    assert primary.rest("/config", "PATCH", {"synchronous_mode": False})[0] == 200
    wait_for("/sync names nobody", lambda: not cluster.sync_standbys(), 20, 0.1)
    writer = context.load()
    gap = restarted_in_place(cluster, writer, primary)
    context.settle(sync=False)
    wait_for("every acknowledged row on the standby", lambda: not writer.missing(standby), 20, 0.2)
    primary.exec("mv", f"{DATA}/pg/data/pg_replslot", f"{DATA}/pg/away")
    began = now()
    os.kill(primary.postmaster(), signal.SIGKILL)
    cluster.wait_leader(30, other_than=primary)
    took = now() - began
    primary.exec("mv", f"{DATA}/pg/away", f"{DATA}/pg/data/pg_replslot")
    wait_for("the old primary streams", lambda: primary.rest("/replica")[0] == 200, 60, 0.2)
    evidence.assert_handed_over(primary)
    return f"gap {gap:.2f} s, restarted in place; {within('another leads where it does not start', took, 5)}"


def key_revision(cluster):
    return re.search(r'"CreateRevision" : (\d+)', cluster.etcd("get", "/service/demo/leader", "-w", "fields")).group(1)


def came_after_shutdown(old, new):
    """The stopped node's shutdown record lies before the new timeline's fork: the standby had it when it was promoted."""
    control = dict(line.split(":", 1) for line in
                   old.on_volume(f"{BIN}/pg_controldata -D {DATA}/pg/data").splitlines() if ":" in line)
    assert control["Database cluster state"].strip() == "shut down", control["Database cluster state"]
    record = as_lsn(control["Latest checkpoint location"].strip())
    history = new.sql("select pg_read_file('pg_wal/' || %s || '.history')", f"{timeline_of(new):08X}")[0][0]
    fork = as_lsn([line.split()[1] for line in history.splitlines() if line.strip()][-1])
    assert fork > record, f"shutdown record at {record:X}, promoted from {fork:X}"


@case("switchover", short=True)
def switchover(context):
    """To a named candidate, through REST."""
    cluster = context.up()
    writer = context.load()
    old = cluster.leader()
    candidate = next(n for n in cluster.data if n is not old)
    began = now()
    status, answer = old.rest("/switchover", "POST", {"leader": old.name, "candidate": candidate.name}, timeout=30)
    assert status == 200 and f'over to "{candidate.name}"' in answer, (status, answer)
    assert cluster.wait_leader(10, other_than=old) is candidate
    writer.wait_writes(30)
    gap = writer.gap(began - 1)
    context.settle()
    follows_without_rewind(old)
    evidence.assert_handed_over(old)
    return within("write gap", gap, 1.0)


def node_stopped(context, stop, **options):
    """stop(node) ends the primary's node in order: handed over as in a switchover."""
    cluster = context.up(**options)
    writer = context.load()
    old = cluster.leader()
    began = now()
    stop(old)
    ended = now()
    new = cluster.wait_leader(30, other_than=old)
    writer.wait_writes(30)
    gap = writer.gap(began - 1)
    stayed = ended - min(ack.at for ack in list(writer.acks) if ack.node == new.name and ack.at > began)
    assert stayed > ROUTED or not speed.enforced, f"{old} was gone {stayed:.2f} s after {new} had its first write: whom kube-proxy still led there had no answer"
    lingered = ended - max(ack.at for ack in list(writer.acks) if ack.node == old.name)
    assert lingered > LINGERS, f"{old} was gone {lingered:.2f} s after its last write"
    came_after_shutdown(old, new)
    assert evidence.message("the guard exited unexpectedly") not in old.logs(), "an end in order was taken for a death"
    old.start()
    context.settle()
    evidence.assert_handed_over(old)
    return within("write gap", gap, 1.0)


@case("container-stop", short=True)
def container_stop(context):
    """Container stop of the primary with the raft leader, grace 30 s: handed over as in a switchover."""
    def stop(node):
        node.cluster.move_raft_leader(node)
        node.stop(30)
    return node_stopped(context, stop)


@case("container-stop-grace-10")
def container_stop_short(context):
    """The same with a grace of 10 s, of which the guards know, and an image whose STOPSIGNAL is SIGINT."""
    def stop(node):
        node.stop(10)
        assert docker("inspect", "-f", "{{.State.ExitCode}}", node.container) != "137", f"{node} had to be killed"
    return node_stopped(context, stop, grace=10, docker_options=["--stop-signal", "SIGINT"])


def node_killed(context, ttl, raft_leader_there):
    cluster = context.up(ttl=ttl)
    writer = context.load()
    old = cluster.leader()
    bound = ttl + 1
    if raft_leader_there:
        cluster.pin_raft_leader(old)
        election = 0.5 if ttl < 6 else 1.0
        bound = ttl + 2 + 2 * election
    else:
        cluster.move_raft_leader(cluster.witness)
    elected = cluster.elections()
    began = now()
    old.cut()   # a dead node sends no FIN
    old.kill()
    cluster.wait_leader(bound + 20, other_than=old)
    writer.wait_writes(30)
    assert not raft_leader_there or cluster.elections() > elected, "the raft leader was moved before the node was lost"
    gap = writer.gap(began - 1)
    old.start()
    context.settle()
    return within("write gap", gap, bound)


@case("node-killed-ttl3", short=True)
def node_killed_3(context):
    """The primary's node is gone, ttl 3, raft leader elsewhere."""
    return node_killed(context, 3, False)


@case("node-killed-ttl10")
def node_killed_10(context):
    """The primary's node is gone, ttl 10, raft leader elsewhere."""
    return node_killed(context, 10, False)


@case("node-killed-with-raft-leader-ttl3")
def node_killed_raft_3(context):
    """The primary's node and etcd's raft leader with it, ttl 3."""
    return node_killed(context, 3, True)


@case("node-killed-with-raft-leader-ttl10")
def node_killed_raft_10(context):
    """The primary's node and etcd's raft leader with it, ttl 10."""
    return node_killed(context, 10, True)
