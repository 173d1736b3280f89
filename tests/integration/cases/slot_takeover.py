"""No moment of a change of the primary loses a logical slot, or replaces it silently."""
import json
import os
import random
import signal
import time

from lab.cluster import wait_for
from scenarios.members import restart_sidecar, roles, wait_alarm, wait_no_alarms
from scenarios.slots import (
    CDC,
    LOGICAL,
    check_stream,
    consume,
    patch,
    slots_of,
    switch_over,
    wait_slot,
    wait_synchronized,
)

from . import case

CREATE = "select pg_create_logical_replication_slot(%s, 'test_decoding', failover => %s)"


def synchronized(node):
    return {name for name, in node.sql("select slot_name from pg_replication_slots where synced and not temporary")}


def up_with_slots(context, count, ignored=()):
    """The slots are created out of the order of their names, after the ignored ones."""
    cluster = context.up(ttl=5, dcs={"ignore_slots": [{"name": name} for name in ignored], "postgresql": {
        "parameters": {"wal_level": "logical", "max_connections": 60, "max_replication_slots": count + 10}}})
    old, new = roles(cluster)
    names = [f"cdc_{number:03}" for number in range(count)]
    random.Random(0).shuffle(names)
    for name in (*ignored, *names):
        old.sql(CREATE, name, True, timeout=60)
    patch(cluster, {"slots": dict.fromkeys(names, CDC)})
    context.load(pause=0.05)
    wait_for(f"the copies on {new}", lambda: set(names) <= synchronized(new), 120, 0.3)
    return cluster, old, new, names


@case("slots-replaced-in-order")
def replaced_in_order(context):
    """A former primary has its 100 slots replaced, and never lacks a copy of any."""
    cluster, old, new, names = up_with_slots(context, 100)
    old.sql(CREATE, "undeclared", True, timeout=60)
    switch_over(context, old, new)
    began = time.monotonic()
    cluster.wait_sync(60, standby=old)

    def replaced():
        slots = set(slots_of(old))
        spares = [name for name in slots if name.startswith("pgvigil_spare_")]
        assert len(set(names) - slots) <= len(spares) <= 1, (set(names) - slots, spares)
        return not spares and set(names) <= synchronized(old)
    wait_for(f"the copies on {old}", replaced, 120, 0.1)
    took = time.monotonic() - began
    wait_for("the undeclared slot is dropped", lambda: not old.sql(
        "select from pg_replication_slots where slot_name = 'undeclared' and not synced"), 30, 0.2)
    wait_no_alarms(old)
    new.kill()
    assert cluster.wait_leader(40, other_than=new) is old
    context.settle(sync=False)
    for name in names[::33]:
        check_stream(context, old, consume(old, name))
    return f"copies {took:.1f} s after the switchover"


@case("slots-replacement-interrupted")
def replacement_interrupted(context):
    """A slot that the former primary may not drop blocks the synchronization, which costs no other slot. Then the
    new primary fails while a slot is dropped and waits for its replacement."""
    cluster, old, new, names = up_with_slots(context, 60, ignored=["mine"])
    wait_synchronized(new, "mine")
    switch_over(context, old, new)
    wait_alarm(old, "slot-failing", "mine")
    assert set(names) <= set(slots_of(old))
    cluster.wait_sync(60, standby=old)
    postmaster = new.postmaster()
    old.sql("select pg_drop_replication_slot('mine')")
    wait_for("the first replacement", lambda: set(names) & synchronized(old), 60, 0.005)
    os.kill(postmaster, signal.SIGSTOP)  # synchronization logs in again for each slot
    wait_for("a dropped slot", lambda: set(names) - set(slots_of(old)), 10, 0.05)
    new.kill()
    assert cluster.wait_leader(40, other_than=new) is old
    context.settle(sync=False)
    wait_for("every slot and no spare", lambda: set(slots_of(old)) - {new.name, "mine"} == set(names), 30, 0.2)
    assert "slot-failing" not in old.alarms()
    for name in names:
        check_stream(context, old, consume(old, name))


@case("slots-replacement-without-room")
def replacement_without_room(context):
    """A former primary keeps its slots and names the remedy, until it has room for the anchor, a spare, and the
    primary's undeclared failover slot."""
    _, old, new, names = up_with_slots(context, 2, ignored=["mine"])
    wait_synchronized(new, "mine")
    switch_over(context, old, new)
    wait_alarm(old, "slot-failing", "mine")
    wait_for("the successor's slot", lambda: new.name in slots_of(old), 30, 0.2)
    old.sql("select pg_create_physical_replication_slot('filler_' || n) from generate_series(1,"
            " current_setting('max_replication_slots')::int - 1 - %s) n", len(slots_of(old)))
    old.sql("select pg_drop_replication_slot('mine')")
    wait_alarm(old, "slot-failing", "raise max_replication_slots")
    assert set(names) <= set(slots_of(old)) - synchronized(old)
    old.sql("select pg_drop_replication_slot('filler_1')")
    wait_for(f"the copies on {old}", lambda: set(names) <= synchronized(old), 60, 0.3)
    old.sql("select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name ^@ 'filler'")
    wait_no_alarms(old)
    context.settle()


def keeps_row_or_alarms(leader, name, row):
    """Returns whether the slot has survived. If it has not, the alarm's remedy is applied."""
    wait_for(f"slot {name} or an alarm on {leader}", lambda: slots_of(leader).get(name) or
             f"slot {name}: this primary has no copy" in leader.alarms().get("slot-failing", ""), 60, 0.2)
    if name in slots_of(leader):
        wait_for("the slot is usable", lambda: leader.sql(
            "select from pg_replication_slots where slot_name = %s and not active", name), 30, 0.1)
        assert row in consume(leader, name), f"{name} was created again"
        return True
    leader.sql(CREATE, name, False, timeout=60)
    wait_no_alarms(leader)
    return False


def recover_from_former_primary(context, old, new):
    """A slot is declared only after a switchover has left it behind. The switch back recovers every row."""
    cluster = context.cluster
    cluster.wait_sync(90, standby=new)
    for name in json.loads(cluster.key("config"))["slots"]:
        wait_synchronized(new, name)
    old.sql(CREATE, "left", False, timeout=60)
    rows = {("left", 0, number) for number in range(20)}
    for row in rows:
        old.sql("insert into load values (%s, %s, %s)", *row)
    wait_for("the slot in /status", lambda: '"left"' in cluster.key("status"), 30, 0.1)
    position = slots_of(old)["left"]
    switch_over(context, old, new)
    cluster.wait_sync(90, standby=old)
    (written,), = new.sql("select (pg_current_wal_lsn() - '0/0')::bigint")
    wait_for("the successor's /status", lambda: json.loads(cluster.key("status"))["optime"] > written, 30, 0.1)
    patch(cluster, {"slots": {"left": CDC}})
    wait_alarm(new, "slot-failing", f"--candidate {old.name}")
    wait_alarm(old, "slot-failing", "no usable slot")  # it has acted on the published position
    switch_over(context, new, old)
    assert slots_of(old)["left"] == position
    assert rows <= consume(old, "left")


@case("slots-just-created")
def just_created(context):
    """The primary changes as soon as a slot exists or is declared. The successor has it, or raises an alarm."""
    cluster = context.up(ttl=5, dcs=LOGICAL)
    old, new = roles(cluster)
    context.load(pause=0.05)
    kept = []
    for number, (by_hand, crash) in enumerate([(False, False), (False, True), (True, True)]):
        name, row = f"cdc_{number}", ("first", 0, number)
        cluster.wait_sync(90, standby=new)
        for earlier in range(number):
            wait_synchronized(new, f"cdc_{earlier}")
        if by_hand:
            old.sql(CREATE, name, False, timeout=60)
            old.sql("insert into load values (%s, %s, %s)", *row)
            (position,), = old.sql("select (pg_current_wal_lsn() - '0/0')::bigint + 1")
            wait_for("a later /status", lambda at=position: json.loads(cluster.key("status"))["optime"] > at, 30, 0.1)
        patch(cluster, {"slots": {name: CDC}})
        if not by_hand:
            wait_for("the slot", lambda n=name, o=old: o.sql(
                "select from pg_replication_slots where slot_name = %s and not active", n), 60, 0.005)
            old.sql("insert into load values (%s, %s, %s)", *row)
        if crash:
            os.kill(old.postmaster(), signal.SIGKILL)
        else:
            assert old.rest("/switchover", "POST", {"leader": old.name, "candidate": new.name}, timeout=60)[0] == 200
        assert cluster.wait_leader(40, other_than=old) is new
        kept.append(keeps_row_or_alarms(new, name, row))
        old, new = new, old
    recover_from_former_primary(context, old, new)
    context.settle()
    return f"kept: {kept}"


@case("slots-not-yet-created")
def not_yet_created(context):
    """A slot that cannot be created yet is not taken for a lost one after a restart or a switchover."""
    cluster = context.up(ttl=5, dcs=LOGICAL)
    old, new = roles(cluster)
    context.load(pause=0.05)
    patch(cluster, {"slots": {"cdc": {**CDC, "database": "later"}}})
    wait_alarm(old, "slot-failing", "does not exist")
    restart_sidecar(old)
    wait_alarm(old, "slot-failing", "does not exist")
    switch_over(context, old, new)
    new.sql("create database later", timeout=60)
    wait_slot(new, "cdc")
    wait_synchronized(old, "cdc")
    wait_no_alarms(old, new)
    context.settle()
