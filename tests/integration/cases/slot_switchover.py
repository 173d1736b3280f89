"""A planned change of the primary loses no logical slot without a warning."""
from lab.cluster import wait_for
from scenarios.archive import write_segments
from scenarios.in_place import findings
from scenarios.members import roles, wait_alarm, wait_no_alarms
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

DATABASE = "it's: \"1\""


@case("slots-undeclared")
def undeclared(context):
    """A consumer's own failover slot raises an alarm, whose command keeps it with its unread changes."""
    cluster = context.up(ttl=5, dcs={**LOGICAL, "ignore_slots": [{"name": "ignored"}]})
    old, new = roles(cluster)
    create = "select pg_create_logical_replication_slot(%s, 'test_decoding', failover => %s)"
    old.sql('create database "{}"'.format(DATABASE.replace('"', '""')), timeout=60)
    for name, failover in (("ignored", True), ("plain", False), ("pg_16400_sync_16390_7000", True), ("cdc", True)):
        old.sql(create, name, failover)
    old.sql(create, "odd", True, dbname=DATABASE)
    context.load(pause=0.01)
    before = slots_of(old)

    for words in ("slot cdc (and 1 more) asks", "slot odd asks"):
        wait_alarm(old, "slot-undeclared", words)
        assert "slot-undeclared" in findings(cluster.witness)
        command = old.alarms()["slot-undeclared"].split("run: ")[1]
        old.exec("sh", "-c", command.replace("pgvigilctl", f"pgvigilctl -c {old.config_path}", 1))
    wait_no_alarms(old)
    assert all(slots_of(old)[name] == before[name] for name in ("cdc", "odd"))
    old.sql("select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name ~ '^(ig|pl|pg_1)'")
    for name in ("cdc", "odd"):
        wait_synchronized(new, name)
    switch_over(context, old, new)
    leader = context.settle()
    assert "odd" in slots_of(leader)
    return check_stream(context, leader, consume(leader))


@case("slots-left-behind")
def left_behind(context):
    """A switchover to a standby without the slot needs consent, and the alarm names the way back."""
    cluster = context.up(ttl=5, dcs=LOGICAL)
    old, new = roles(cluster)
    patch(cluster, {"slots": {"cdc": CDC}})
    wait_slot(old, "cdc")
    context.load(pause=0.01)
    write_segments(old, 1)
    status, body = new.rest("/reinitialize", "POST", {"force": True}, timeout=60)
    assert status == 200, (status, body)
    wait_alarm(new, "slot-failing")
    cluster.wait_sync(60, standby=new)

    assert f"{new} has no copy of slot cdc" in old.ctl("switchover", "--force", ok=False)
    assert cluster.leader() is old
    old.ctl("switchover", "--force", "--accept-loss")
    wait_alarm(new, "slot-failing", f'"pgvigilctl switchover --candidate {old}"')
    assert "cdc" not in slots_of(new)
    switch_over(context, new, old)

    received = set()

    def copied():
        old.sql("select pg_current_xact_id(); checkpoint", timeout=60)
        received.update(consume(old))
        return "cdc" in slots_of(new)
    wait_for(f"the copy on {new}", copied, 90, 1)
    switch_over(context, old, new)
    leader = context.settle()
    return check_stream(context, leader, received | consume(leader))
