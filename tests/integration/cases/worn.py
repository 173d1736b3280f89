"""What wears a cluster down without cutting anything off: too many clients, a poor network, a full disk."""
import json
import signal
import time

import psycopg2
from clusters import SIDECAR

from lab.cluster import DATA, wait_for
from scenarios import evidence
from scenarios.members import said
from scenarios.settings import fail_over_and_rewind

from . import case, now, unharmed, within


def take_every_connection(node):
    """As superuser, so that the reserved ones are gone as well."""
    held = []
    try:
        while len(held) < 500:
            held.append(node.connect())
    except psycopg2.OperationalError as error:
        assert "too many clients" in str(error), error
        return held
    raise AssertionError("500 connections, and more are to be had")


@case("connections-exhausted", short=True)
def connections_exhausted(context):
    """Clients hold every connection of both nodes, and the sidecar begins anew: it stays primary, and a switchover goes as ever."""
    cluster = context.up(ttl=3)
    writer = context.load()
    primary = cluster.leader()
    standby = next(n for n in cluster.data if n is not primary)
    postmaster = primary.postmaster()
    held = take_every_connection(primary)
    began = now()
    primary.signal(SIDECAR, signal.SIGKILL)
    while now() - began < 2 * cluster.ttl + 1:
        held += take_every_connection(primary)  # those of the former sidecar, too
        time.sleep(0.1)
    words = unharmed(writer, primary, postmaster, began)
    assert primary.rest("/primary")[0] == 200, primary.rest("/patroni")
    blocking = take_every_connection(standby)
    began = now()
    primary.ctl("switchover", "--force")
    wait_for(f"{standby} is primary", lambda: standby.rest("/primary")[0] == 200, 10, 0.02)
    took = now() - began
    for connection in held + blocking:
        connection.close()
    context.settle()
    evidence.assert_handed_over(primary)
    return f"{len(held)} held; {words}; {within('switchover', took, 1.5)}"


@case("packets-lost")
def packets_lost(context):
    """Every node loses one packet in twenty for a minute: no takeover, and nothing is lost."""
    cluster = context.up()
    writer = context.load()
    primary = cluster.leader()
    postmaster = primary.postmaster()
    began = now()
    for node in cluster.nodes:
        node.lose(5)
    wait_for("a minute passed", lambda: now() - began > 60, 90, 0.5)
    gap = writer.gap(began)
    for node in cluster.nodes:
        node.heal()
    assert cluster.leader() is primary and primary.postmaster() == postmaster, "there was a takeover"
    context.settle()
    return f"longest pause between writes {gap:.2f} s"


@case("disk-full", short=True)
def disk_full(context):
    """The primary's disk is full: the standby takes over; with room again the old primary follows."""
    cluster = context.up(ttl=3, disk_mb=900)
    writer = context.load()
    old = cluster.leader()
    began = now()
    old.exec("sh", "-c", f"cat /dev/zero >{DATA}/ballast", check=False)

    def other():
        try:
            old.sql("select pg_switch_wal()")
        except psycopg2.Error:
            pass
        leader = cluster.leader()
        return leader if leader is not None and leader is not old else None
    new = wait_for("another primary", other, 60, 0.1)
    wait_for(f"commits on {new}", lambda: any(a.node == new.name for a in writer.acks), 30)
    gap = writer.gap(began)
    words = said(old)
    old.exec("rm", f"{DATA}/ballast")
    context.settle()
    return f"{within('write gap', gap, cluster.ttl + 1)}; {old} said: {words[:120]}"


PROMOTE = f"""
data={DATA}/pg/data
for i in $(seq 70); do
    touch $data/standby.signal
    pg_ctl -D $data -s -w -l /tmp/log -o "-c listen_addresses= -c synchronous_standby_names= -c fsync=off" start &&
        pg_ctl -D $data -s -w promote && pg_ctl -D $data -s -w -m fast stop || {{ tail -n 5 /tmp/log; exit 1; }}
done
"""


def wait_confirmed(cluster, leader):
    timeline = leader.rest("/patroni")[1]["timeline"]
    wait_for(f"a standby confirms on timeline {timeline}",
             lambda: json.loads(cluster.key("pgvigil/confirmed") or "{}").get("timeline") == timeline, 10, 0.1)


@case("many-promotions")
def many_promotions(context):
    """A cluster in its 142nd timeline or later, whose history is longer than what is compared: failover and rewind as ever."""
    cluster = context.up()
    for _ in range(2):  # a standby confirms in between: that must not be older than the histories are long
        first = cluster.leader()
        wait_confirmed(cluster, first)
        other = next(n for n in cluster.data if n is not first)
        other.stop()
        first.stop()
        first.on_volume(PROMOTE, timeout=300)
        first.start()
        cluster.wait_leader(60)
        other.start()
        cluster.wait_healthy()
    context.load()
    fail_over_and_rewind(context, cluster.leader())
    old = cluster.leader()
    old.signal("^\\S*postgres ", signal.SIGKILL)
    cluster.wait_leader(30, other_than=old)
    cluster.wait_sync()
    leader = context.settle()
    timeline = leader.rest("/patroni")[1]["timeline"]
    assert timeline > 141, timeline
    return f"timeline {timeline}"
