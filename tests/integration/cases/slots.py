"""Permanent slots and member slots survive a change of the primary."""
import json
import os
import signal

from lab.cluster import PASSWORDS, PG, wait_for
from lab.docker import docker
from scenarios.archive import write_segments
from scenarios.etcd import freeze_etcd, thaw_etcd, wait_failsafe
from scenarios.members import psql, roles, wait_alarm, wait_no_alarms
from scenarios.slots import (
    CDC,
    LOGICAL,
    check_stream,
    consume,
    patch,
    rows_in,
    slots_of,
    switch_over,
    wait_slot,
    wait_synchronized,
)
from scenarios.standbys import set_tags, wait_commits, wait_source, wait_voters

from . import case


@case("slots-database-renamed")
def database_renamed(context):
    """Unread changes outlast a rename, whether the declaration follows or precedes it, and a switchover in between."""
    cluster = context.up(dcs=LOGICAL)
    old, new = roles(cluster)
    context.load(pause=0.02)

    def declare(database):
        patch(cluster, {"slots": {"cdc": {**CDC, "database": database}}})
    psql(old, "create database app")
    declare("app")
    wait_synchronized(new, "cdc")
    psql(old, "create table t as select generate_series(1, 100)", "app")
    psql(old, "alter database app rename to second")
    psql(old, "create database app")
    for node in (old, new):
        wait_alarm(node, "slot-failing", '"second"')
    switch_over(context, old, new)
    declare("second")
    wait_no_alarms(new)
    declare("third")
    wait_alarm(new, "slot-failing", '"third" does not exist')
    psql(new, "alter database second rename to third")
    wait_no_alarms(new)
    assert psql(new, "select data from pg_logical_slot_get_changes('cdc', null, null)", "third").count("INSERT") == 100
    declare("app")
    wait_for("a new slot", lambda: new.sql("select from pg_replication_slots where database = 'app'"), 60, 0.3)
    context.settle()


@case("slots-logical", short=True)
def logical(context):
    """A consumer misses nothing across a crash and a switchover back, although it is idle in between."""
    cluster = context.up(ttl=5, dcs=LOGICAL)
    old, new = roles(cluster)
    patch(cluster, {"slots": {"cdc": CDC}})
    wait_slot(old, "cdc")
    writer = context.load(pause=0.01)
    wait_synchronized(new, "cdc")
    received = consume(old)
    wait_slot(new, "cdc", slots_of(old)["cdc"])

    writer.wait_writes(30)
    os.kill(old.postmaster(), signal.SIGKILL)
    cluster.wait_leader(40, other_than=old)
    cluster.wait_sync(90, standby=old)
    wait_synchronized(old, "cdc")
    switch_over(context, new, old)
    leader = context.settle()
    words = check_stream(context, leader, received | consume(leader))

    old.sql("select pg_create_logical_replication_slot('by_hand', 'test_decoding')", timeout=30)
    patch(cluster, {"slots": {"cdc": None}})
    for node in cluster.data:
        wait_for(f"cdc is dropped on {node}", lambda n=node: "cdc" not in slots_of(n), 60, 0.2)
        assert "slot-failing" not in node.alarms()
    assert "by_hand" in slots_of(old)
    return words


@case("slots-quorum")
def with_quorum(context):
    """With quorum commit, a consumer misses nothing when the primary is lost while one voter lags."""
    cluster = context.up(ttl=10, data=3, dcs={**LOGICAL, "synchronous_mode": "quorum"})
    old = cluster.leader()
    behind, ahead = voters = [node for node in cluster.data if node is not old]
    wait_voters(cluster, old, voters, 1)
    patch(cluster, {"slots": {"cdc": CDC}})
    wait_slot(old, "cdc")
    writer = context.load()
    for node in voters:
        wait_synchronized(node, "cdc")
    received = consume(old)
    cluster.move_raft_leader(cluster.witness)

    behind.cut_ports([old], [old.pg_port])
    wait_commits(writer, 50)
    old.kill()
    assert cluster.wait_leader(30, other_than=old) is ahead
    behind.heal()
    old.start()
    wait_voters(cluster, ahead, [old, behind], 1)
    for node in (old, behind):
        wait_synchronized(node, "cdc")
    leader = context.settle()
    return check_stream(context, leader, received | consume(leader))


@case("slots-adopted")
def adopted(context):
    """A slot made by hand keeps its position when it is declared, and its reader never overtakes the standby."""
    cluster = context.up(ttl=5, dcs=LOGICAL)
    old, new = roles(cluster)
    old.sql("select pg_create_logical_replication_slot('cdc', 'test_decoding')", timeout=30)
    context.load(pause=0.01)
    source = f"host={old.ip},{new.ip} user=postgres password={PASSWORDS['postgres']} dbname=postgres " \
             "target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=3000"
    docker("exec", "-d", cluster.witness.container, "sh", "-c",
           f"while :; do pg_recvlogical -S cdc --start -n -s 1 -F 1 -f /tmp/cdc -d '{source}'; sleep 0.5; done")

    def received():
        return rows_in(cluster.witness.exec("cat", "/tmp/cdc") + "\n")
    wait_for("the consumer reads", received, 30, 0.5)
    patch(cluster, {"slots": {"cdc": CDC}})
    wait_synchronized(new, "cdc")
    wait_slot(new, "cdc", slots_of(old)["cdc"] + 1)
    cluster.wait_sync(60, standby=new)

    new.cut_ports([old], [5432])
    old.sql("insert into load values ('lost', 0, 1)", options="-c synchronous_commit=local")
    old.sql("select pg_logical_emit_message(true, 'flush', ''), pg_sleep(0.5)", options="-c synchronous_commit=local")
    old.kill()
    new.heal()
    cluster.wait_leader(40, other_than=old)
    context.writer.wait_writes(30)
    context.settle(sync=False)
    new.sql("insert into load values ('last', 0, 1)")
    wait_for("the consumer has caught up", lambda: ("last", 0, 1) in received(), 60, 0.5)
    return check_stream(context, new, received())


@case("slots-at-replica-level")
def at_replica_level(context):
    """Since PostgreSQL 19, logical slots need no wal_level=logical, and must survive a failover all the same.
    A slot that cannot be synchronized does not keep the others from the standby."""
    cluster = context.up(ttl=5)
    old, new = roles(cluster)
    if int(PG) < 19:
        context.load(pause=0.01)
        patch(cluster, {"slots": {"cdc": CDC}})
        wait_alarm(old, "slot-failing", "wal_level")
        return None
    patch(cluster, {"slots": {"behind": CDC}})
    wait_slot(old, "behind")
    context.load(pause=0.01)
    write_segments(old, 1)
    assert new.rest("/reinitialize", "POST", {"force": True}, timeout=60)[0] == 200
    wait_alarm(new, "slot-failing", "behind")
    cluster.wait_sync(60, standby=new)
    patch(cluster, {"slots": {"cdc": CDC}})
    wait_slot(old, "cdc")
    wait_synchronized(new, "cdc")
    wait_for("the end of the synchronization", lambda: "slot cdc is synchronized" in new.logs(), 30, 0.5)
    assert "canceling statement due to statement timeout" not in new.logs()
    context.writer.wait_writes(30)
    unread = rows_in("".join(f"{data}\n" for data, in old.sql(
        "select data from pg_logical_slot_peek_changes('cdc', null, null)", timeout=60)))
    os.kill(old.postmaster(), signal.SIGKILL)
    assert cluster.wait_leader(40, other_than=old) is new
    patch(cluster, {"slots": {"behind": None}})
    context.settle()
    wait_synchronized(old, "cdc")
    received = consume(new)
    assert unread and unread <= received
    return f"{len(received)} rows"


@case("slots-copied")
def copied(context):
    """A cascading standby cannot synchronize slots, so it copies and advances them. It takes over without a gap."""
    cluster = context.up(ttl=5, data=3, dcs=LOGICAL)
    old = cluster.leader()
    relay = cluster.node(cluster.wait_sync()[0])
    last = next(n for n in cluster.data if n not in (old, relay))
    wait_for(f"{last} streams", lambda: last.rest("/patroni")[1].get("replication_state") == "streaming", 60, 0.2)
    patch(cluster, {"slots": {"cdc": CDC}})
    wait_slot(old, "cdc")
    context.load(pause=0.01)
    wait_synchronized(last, "cdc")
    last.configure({**cluster.config_of(last), "tags": {"replicatefrom": relay.name}})
    assert last.rest("/reload", "POST", {})[0] == 202
    wait_for(f"{last} streams from {relay}", lambda: relay.sql(
        "select 1 from pg_replication_slots where slot_name = %s and active", last.name), 60, 0.2)
    wait_for("a copy that can be advanced", lambda: last.sql(
        "select 1 from pg_replication_slots s where slot_name = 'cdc' and not to_jsonb(s) @> '{\"synced\": true}'"),
        60, 0.2)
    received = consume(old)
    wait_slot(last, "cdc", slots_of(old)["cdc"])
    wait_slot(old, last.name, slots_of(old)["cdc"])

    relay.stop()
    cluster.wait_sync(60, standby=last)
    os.kill(old.postmaster(), signal.SIGKILL)
    assert cluster.wait_leader(40, other_than=old) is last
    context.settle()
    return check_stream(context, last, received | consume(last))


@case("slots-copied-while-idle")
def copied_while_idle(context):
    """A slot with an idle consumer is copied at a position where a transaction was running. Nothing is skipped."""
    cluster = context.up(ttl=5, dcs=LOGICAL)
    old, new = roles(cluster)
    set_tags(cluster, new, replicatefrom="absent")  # rules out slot synchronization
    old.sql("select pg_create_logical_replication_slot('cdc', 'test_decoding')", timeout=30)
    writer = context.load()
    received = set()
    for _ in range(4):
        old.sql("select pg_current_xact_id(), pg_log_standby_snapshot()")
        received |= consume(old)
    wait_commits(writer, 50)
    patch(cluster, {"slots": {"cdc": CDC}})
    wait_slot(new, "cdc")
    assert "cdc is copied from the primary" in new.logs()
    switch_over(context, old, new)
    leader = context.settle()
    return check_stream(context, leader, received | consume(leader))


@case("slots-physical", short=True)
def physical(context):
    """Permanent and member slots follow the primary's on a standby. Only what was declared is dropped."""
    cluster = context.up(ttl=3)
    context.load(pause=0.01)
    old, new = roles(cluster)
    for bad in ({"slots": {"A-b": {}}}, {"slots": {"a": {"type": "logical"}}}, {"ignore_slots": {"name": "a"}}):
        assert old.rest("/config", "PATCH", bad)[0] == 400, bad
    new.sql("select pg_create_physical_replication_slot('by_hand')")
    patch(cluster, {"slots": {"wal": None, "kept": {"type": "physical"}, "there": {"cluster_type": "standby"}}})
    wait_slot(new, "wal")
    (position,), = old.sql("select (end_lsn - '0/0')::bigint"
                           " from pg_replication_slot_advance('wal', pg_current_wal_flush_lsn())")
    assert wait_slot(new, "wal", position) == position
    wait_slot(new, old.name, position)
    status = json.loads(cluster.key("status"))
    assert set(status["slots"]) == {"wal", "kept", old.name, new.name}, status
    assert sorted(status["retain_slots"]) == sorted([old.name, new.name]), status

    old.kill()
    cluster.wait_leader(40, other_than=old)
    assert slots_of(new)["wal"] == position
    old.start()
    cluster.wait_sync(90, standby=old)
    wait_slot(old, new.name, position)
    wait_slot(old, "kept")
    patch(cluster, {"slots": {"wal": None, "kept": None}, "ignore_slots": [{"name": "kept"}]})
    for node, others in ((new, {old.name, "by_hand"}), (old, {new.name})):
        wait_for(f"the slots on {node}", lambda n=node, o=others: set(slots_of(n)) == o | {"kept"}, 30, 0.2)
    context.settle()


@case("slots-failsafe")
def without_etcd(context):
    """Slots that a new cluster declares reach its standby, and keep up while etcd is unreachable."""
    cluster = context.up(ttl=5, dcs={**LOGICAL, "failsafe_mode": True, "slots": {"cdc": CDC, "wal": None}})
    primary, standby = roles(cluster)
    wait_slot(primary, "cdc")
    context.load(pause=0.01)
    wait_synchronized(standby, "cdc")
    wait_slot(standby, "wal")
    wait_failsafe(cluster)
    freeze_etcd(cluster)
    wait_for("failsafe mode", lambda: primary.metric("patroni_failsafe_mode_is_active"), 20, 0.2)
    received = consume(primary)
    primary.sql("select pg_replication_slot_advance('wal', pg_current_wal_flush_lsn())")
    for name in ("cdc", "wal"):
        wait_slot(standby, name, slots_of(primary)[name])
    thaw_etcd(cluster)
    leader = context.settle()
    return check_stream(context, leader, received | consume(leader))


@case("slots-failsafe-cascade")
def cascade_without_etcd(context):
    """While etcd is unreachable, the primary still advances the slot of a member that streams from a standby."""
    cluster = context.up(ttl=5, data=3, dcs={"failsafe_mode": True})
    primary = cluster.leader()
    relay = cluster.node(cluster.wait_sync()[0])
    leaf = next(node for node in cluster.data if node not in (primary, relay))
    context.load()
    set_tags(cluster, leaf, replicatefrom=relay.name)
    wait_source(leaf, relay)
    wait_failsafe(cluster)
    freeze_etcd(cluster)
    wait_for("failsafe mode", lambda: primary.metric("patroni_failsafe_mode_is_active"), 20, 0.2)
    wait_slot(primary, leaf.name, slots_of(primary)[relay.name] + 1)
    thaw_etcd(cluster)
    context.settle()
