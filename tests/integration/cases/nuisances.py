"""Ordinary trouble costs no failover, and faults that look like health are reported with a way out."""
import contextlib
import os
import re
import shlex
import socket

from lab import nuisances, stall
from lab.cluster import DATA, wait_for
from lab.docker import in_network_of
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios import stall as stalls
from scenarios.members import roles, streaming, wait_alarm, wait_no_alarms, wait_renewals

from . import case, now

UNREACHABLE, SLOW = "primary-unreachable", "sync-slow"


def advised(message):
    """The arguments of the first command in an alarm."""
    return shlex.split(re.search(r'"pgvigilctl (.*?)"', message).group(1))


@case("priorities")
def priorities(context):
    """In the image, PostgreSQL and scripts run ten levels below the sidecar, the guards and etcd."""
    def edit(node, config):
        if not node.witness:
            config["postgresql"]["callbacks"] = {"on_reload": "sh -c 'sleep 60; exit' callback"}
    cluster = context.up(edit=edit)
    context.load()
    primary, _ = roles(cluster)
    primary.ctl("edit-config", "--force", "-p", "work_mem=5MB")

    def nice(pattern):
        return {os.getpriority(os.PRIO_PROCESS, pid) for pid in primary.pids(pattern)}
    assert nice(SIDECAR) == nice(r"^\S*pgvigil-guard ") == nice(r"^\S*etcd ") == {0}
    assert nice(r"^postgres: .*(checkpointer|walwriter)") == {10}
    wait_for("the callback's priority", lambda: nice(r"^sleep 60") == {10}, 20, 0.2)


def fill_listen_queue(stack, node):
    """Until the kernel drops a connection."""
    def drops():
        counters = in_network_of(node.container, "nstat", "-asz", "TcpExtListenOverflows")
        return int(counters.split()[-2])

    def overflows():
        for _ in range(500):
            with socket.socket() as client:  # its place in the queue stays taken
                client.setblocking(False)
                client.connect_ex((node.ip, node.rest_port))
        return drops() > before
    before = drops()
    stack.enter_context(nuisances.stopped([node], SIDECAR))
    wait_for("a full listen queue", overflows, 5, 0)


@case("full-listen-queue")
def full_listen_queue(context):
    """A node whose sidecar stalls with a full listen queue is not taken for lost, as a standby or as the primary."""
    cluster = context.up(ttl=20, dcs={"short_lease": 2})
    context.load()
    primary, standby = roles(cluster)
    postmaster = primary.postmaster()
    wait_for("the short lease", lambda: primary.metric("pgvigil_short_lease_seconds") == 2, 40, 0.1)
    wait_renewals(primary, 1)
    with contextlib.ExitStack() as stack:
        fill_listen_queue(stack, primary)
        stalls.holds("the leader key", 4, lambda: cluster.key("leader") == primary.name)
    context.writer.wait_writes(30)
    with contextlib.ExitStack() as stack:
        fill_listen_queue(stack, standby)
        stack.enter_context(nuisances.stopped([standby], r"^postgres: .*walreceiver"))
        stalls.holds("the synchronous standby", 4, lambda: cluster.sync_standbys() == [standby.name])
    assert context.settle() is primary and primary.postmaster() == postmaster


def close_primary(context, **dcs):
    cluster = context.up(ttl=5, dcs=dcs)
    context.load()
    primary, standby = roles(cluster)
    assert not primary.alarms()
    stalls.holds("no alarm while the witness tests the port", 6, lambda: not primary.alarms())
    primary.close_port(primary.pg_port)
    wait_alarm(primary, UNREACHABLE, f"nor can the witness {cluster.witness.name}")
    assert UNREACHABLE in primary.ctl("doctor", ok=False)
    return cluster, primary, standby


@case("primary-unreachable")
def primary_unreachable(context):
    """A firewall before the primary is reported, and replaces nobody. One that only stops a standby is not."""
    cluster, primary, standby = close_primary(context)
    wait_for("an empty /sync", lambda: not cluster.sync_standbys(), 20)
    assert "no other way out without risk" in primary.alarms()[UNREACHABLE]
    for verb in "switchover", "failover":
        assert "To lose nothing, repair" in primary.ctl(verb, "--force", "--candidate", standby.name, ok=False)
    primary.heal()
    wait_no_alarms(primary, standby)
    cluster.wait_sync()
    primary.cut_ports([standby], [primary.pg_port])
    wait_for("the standby's finding", lambda: "pgvigil_cannot_reach" in cluster.key(f"members/{standby.name}"), 60, 0.3)
    stalls.holds("no alarm on the primary", 3, lambda: evidence.alarm(UNREACHABLE) not in primary.alarms())
    primary.heal()
    assert context.settle() is primary


@case("primary-unreachable-strict")
def primary_unreachable_strict(context):
    """In strict mode the standby has every commit, and the alarm's command lets it take over."""
    _, primary, standby = close_primary(context, synchronous_mode_strict=True)
    primary.ctl(*advised(primary.alarms()[UNREACHABLE]), "--force")
    primary.ctl("start", primary.name)
    context.writer.wait_writes(60)
    primary.heal()
    assert context.settle() is standby


@case("sync-slow")
def sync_slow(context):
    """Slow flushes of the synchronous standby are reported, and the alarm's command replaces it. A bulk load is not."""
    primary, _ = stalls.up(context, data=3)
    cluster = context.cluster
    wait_for("two standbys stream", lambda: len(streaming(primary)) == 2, 60, 0.2)
    slow = cluster.node(cluster.sync_standbys()[0])
    sound = next(node for node in cluster.data if node not in (primary, slow))
    stall.hang(slow, ms=700)
    until = now() + 18
    while now() < until:
        primary.sql("select pg_logical_emit_message(true, 'bulk', repeat('x', 8 << 20))", timeout=30)
    assert evidence.logged_alarm(SLOW) not in primary.logs()
    stall.hang(slow, ms=1500)
    wait_alarm(primary, SLOW, f"To let {sound.name} replace it")
    message = primary.alarms()[SLOW]
    assert f"standby {slow.name} delays" in message and SLOW in primary.ctl("doctor", ok=False)
    primary.ctl(*advised(message), "--force")
    cluster.wait_sync(standby=sound)
    wait_for("the alarm's end", lambda: SLOW not in primary.alarms(), 20)
    stall.end_stall(slow)
    primary.ctl("start", slow.name)
    wait_for("two standbys stream", lambda: len(streaming(primary)) == 2, 60, 0.2)
    assert context.settle() is primary


@case("standby-volume-full")
def standby_volume_full(context):
    """A standby whose volume is full is advised to get space, and that is enough."""
    def edit(_node, config):
        config["pgvigil"]["etcd"]["data_dir"] = "/tmp/etcd/data"  # as if on a volume of its own
    cluster = context.up(disk_mb=400, edit=edit)
    context.load()
    primary, standby = roles(cluster)
    with nuisances.full_volume(standby, DATA, primary):
        wait_alarm(standby, "replay-stalled", "free space")
    wait_no_alarms(standby)
    assert context.settle() is primary
    assert evidence.message("pgvigilctl reinit") not in standby.logs()
