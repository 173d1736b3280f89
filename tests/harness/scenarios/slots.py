"""Permanent slots and their consumers."""
import re

from lab.cluster import PG, Cluster, Node, wait_for
from scenarios import Config, Context, Row

LOGICAL = {"postgresql": {"parameters": {"wal_level": "logical", "max_connections": 60}}}
CDC = {"type": "logical", "database": "postgres", "plugin": "test_decoding"}
ROW = re.compile(r"table public\.load: INSERT: node\[text\]:'(\w+)' lane\[integer\]:(\d+) number\[bigint\]:(\d+)\n")
SYNCHRONIZES = int(PG) >= 17


def patch(cluster: Cluster, body: Config) -> None:
    status, reply = cluster.wait_leader().rest("/config", "PATCH", body, timeout=10)
    assert status == 200, (status, reply)


def slots_of(node: Node) -> Config:
    """{name: position} of the slots that a promotion would keep."""
    return dict(node.sql("select slot_name, (coalesce(confirmed_flush_lsn, restart_lsn) - '0/0')::bigint"
                         " from pg_replication_slots where not temporary"))


def wait_slot(node: Node, name: str, at_least: int = 1) -> int:
    return wait_for(f"slot {name} on {node} at {at_least}",
                    lambda: (at := slots_of(node).get(name) or 0) >= at_least and at, 60, 0.2)


def wait_synchronized(node: Node, name: str) -> None:
    if SYNCHRONIZES:
        wait_for(f"{name} is synchronized to {node}", lambda: node.sql(
            "select 1 from pg_replication_slots where slot_name = %s and synced and not temporary", name), 60, 0.2)
    wait_slot(node, name)


def switch_over(context: Context, old: Node, new: Node) -> None:
    context.cluster.wait_sync(60, standby=new)
    status, body = old.rest("/switchover", "POST", {"leader": old.name, "candidate": new.name}, timeout=60)
    assert status == 200, (status, body)
    context.writer.wait_writes(30)


def rows_in(text: str) -> set[Row]:
    return {(node, int(lane), int(number)) for node, lane, number in ROW.findall(text)}


def consume(node: Node, name: str = "cdc") -> set[Row]:
    changes = node.sql("select data from pg_logical_slot_get_changes(%s, null, null)", name, timeout=60)
    return rows_in("".join(f"{data}\n" for data, in changes))


def check_stream(context: Context, leader: Node, received: set[Row]) -> str:
    """The consumer has every acknowledged row, and none that the primary lacks."""
    acknowledged = {(ack.node, ack.lane, ack.number) for ack in context.writer.acks}
    assert acknowledged and not acknowledged - received, f"missed {sorted(acknowledged - received)[:5]}"
    phantoms = received - set(leader.sql("select node, lane, number from load"))
    assert not phantoms or not SYNCHRONIZES, f"{leader} lacks {sorted(phantoms)[:5]}"
    return f"{len(acknowledged)} rows"
