"""No number of replication slots or WAL senders hides one from pgvigil."""
import json
import os
import signal

from lab.cluster import PASSWORDS, wait_for
from lab.docker import docker
from scenarios.members import roles
from scenarios.slots import CDC, check_stream, consume, patch, slots_of, switch_over, wait_synchronized
from scenarios.standbys import set_tags

from . import case

QUIET = "-c log_min_error_statement=panic"  # or the whole statement is logged for each logical slot


def room(slots, **parameters):
    return {"postgresql": {"parameters": {
        "wal_level": "logical", "max_connections": 60, "max_replication_slots": slots, **parameters}}}


def names(prefix, count):
    return [f"{prefix}_{number:04}" for number in range(count)]


def make_by_hand(node, physical=(), logical=()):
    node.sql("select pg_create_physical_replication_slot(name, true) from unnest(%s::name[]) name",
             list(physical), timeout=300)
    node.sql("select pg_create_logical_replication_slot(name, 'test_decoding') from unnest(%s::name[]) name",
             list(logical), timeout=300, options=QUIET)


def wait_positions(node, wanted):
    """Every slot of `wanted` has at least its position there."""
    def reached():
        slots = slots_of(node)
        return all((slots.get(name) or 0) >= position for name, position in wanted.items())
    wait_for(f"{len(wanted)} slots on {node}", reached, 600, 1)


def advance(node, slots):
    return dict(node.sql("select slot_name, (end_lsn - '0/0')::bigint from unnest(%s::name[]) name,"
                         " pg_replication_slot_advance(name, pg_current_wal_flush_lsn())", slots, timeout=300,
                         options=QUIET))


def published(cluster):
    return json.loads(cluster.key("status")).get("slots", {})


def crash(cluster, old, new):
    cluster.wait_sync(60, standby=new)
    os.kill(old.postmaster(), signal.SIGKILL)
    assert cluster.wait_leader(60, other_than=old) is new


@case("slots-thousand")
def thousand(context):
    """1,000 declared slots, physical and logical, keep their positions in a failover beside 1,000 made by hand."""
    cluster = context.up(dcs=room(2100))
    old, new = roles(cluster)
    physical, logical = names("wal", 500), names("cdc", 500)
    by_hand = names("a_by_hand", 500), names("z_by_hand", 500)
    context.load(pause=0.1)
    make_by_hand(old, *by_hand)
    patch(cluster, {"slots": {**{name: {"type": "physical"} for name in physical}, **dict.fromkeys(logical, CDC)}})
    wait_positions(old, dict.fromkeys(physical + logical, 1))
    first = {(ack.node, ack.lane, ack.number) for ack in context.writer.acks}
    positions = advance(old, physical + logical[:-1])
    wait_positions(new, {**positions, logical[-1]: 1})
    wait_synchronized(new, logical[0])
    wait_for("the slots' positions in /status", lambda: positions.items() <= published(cluster).items(), 30, 0.5)
    wait_for("a metric for every slot",
             lambda: old.rest("/metrics")[1].count("pgvigil_slot_retained_bytes{") == 2001, 30, 0.5)
    assert set(published(cluster)) == {*physical, *logical, old.name, new.name}
    assert set(slots_of(old)) >= {*by_hand[0], *by_hand[1]}

    crash(cluster, old, new)
    kept = slots_of(new)
    assert {name: kept.get(name) for name in positions} == positions
    leader = context.settle(timeout=180)
    words = check_stream(context, leader, first | consume(leader, logical[-1]))
    wait_positions(old, positions)
    for node in cluster.data:
        wait_for(f"no alarm on {node}", lambda n=node: "slot-failing" not in n.alarms(), 60, 1)

    make_by_hand(new, physical=["stays"])
    patch(cluster, {"slots": None})
    wait_for("only the declared slots are dropped", lambda: set(slots_of(new)) == {old.name, "stays"}, 600, 1)
    return words


@case("slots-many-copied")
def many_copied(context):
    """A standby that cannot synchronize slots copies 100 with few restarts, and advances every one."""
    cluster = context.up(dcs=room(120))
    old, new = roles(cluster)
    logical = names("cdc", 100)
    set_tags(cluster, new, replicatefrom="absent")  # rules out slot synchronization
    make_by_hand(old, logical=logical)
    context.load(pause=0.1)
    patch(cluster, {"slots": dict.fromkeys(logical, CDC)})
    wait_for("the copies", lambda: set(logical) <= set(slots_of(new)), 300, 1)
    wait_positions(new, advance(old, logical[1:]))
    switch_over(context, old, new)
    leader = context.settle()
    return check_stream(context, leader, consume(leader, logical[0]))


@case("senders-many")
def many_senders(context):
    """A member becomes synchronous although 40 other receivers with slots have connected before it."""
    cluster = context.up(dcs=room(60, max_wal_senders=60))
    primary, standby = roles(cluster)
    receivers = names("receiver", 40)
    context.load(pause=0.05)
    standby.stop()
    primary.sql("checkpoint", timeout=60)  # otherwise each receiver compresses the full segment of the base backup
    make_by_hand(primary, physical=receivers)
    source = f"host={primary.ip} user=replicator password={PASSWORDS['replicator']}"
    docker("exec", "-d", cluster.witness.container, "sh", "-c",
           f"for name in {' '.join(receivers)}; do mkdir /tmp/$name; PGAPPNAME=$name"
           f" pg_receivewal -n -Z 1 -S $name -D /tmp/$name -d '{source}' & done; wait")
    wait_for("all receivers", lambda: len(primary.rest("/patroni")[1].get("replication", [])) == 40, 60, 0.5)
    wait_for("no synchronous standby", lambda: not cluster.sync_standbys(), 60, 0.5)
    standby.start()
    cluster.wait_sync(90, standby=standby)
    context.settle()
