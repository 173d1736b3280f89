"""Restores a cluster in place, under write load."""
import json
import time
from typing import Any, NamedTuple

from lab import backup
from lab.cluster import BIN, Cluster, Node, wait_for
from lab.upgrade import PGDATA, WAL, WORK
from scenarios import Context
from scenarios.archive import hold_shared_volume
from scenarios.backups import VOLUME
from scenarios.restore import rows_of

# Comes first in PATH, and hangs once if its arguments contain the text in /tmp/hold.
WRAPPER = """#!/bin/sh
if [ -e /tmp/hold ]; then case "$*" in *"$(cat /tmp/hold)"*) rm /tmp/hold; exec sleep 601 ;; esac; fi
exec /usr/bin/pgbackrest "$@"
"""
COPYING, REPLAYING = " restore ", "--no-archive-async --log-level-console=warn"
PLAIN = f"""exec 2>&1; cd /tmp
pgbackrest --config-path={backup.CONFIG_PATH} --stanza=demo --pg1-path=/tmp/plain --archive-mode=off restore
echo "local all all trust" >plain/pg_hba.conf; echo "unix_socket_directories = '/tmp'" >plain/postgresql.conf
{BIN}/pg_ctl -D plain -l plain.log -o '-c hot_standby=off' start
until {BIN}/psql -h /tmp -Atc "select string_agg(name, '' order by name) from steps"; do sleep 0.3; done
{BIN}/pg_ctl -s -D plain stop -m immediate"""


class Moment(NamedTuple):
    before: float
    text: str
    after: float


def make(context: Context, *edits: Any, **options: Any) -> Cluster:
    def edit(node: Node, config: dict[str, Any]) -> None:
        for function in edits:
            function(node, config)
    cluster = context.make(shared=True, edit=edit, **options)
    hold_shared_volume(cluster)
    backup.enable(cluster, {**VOLUME, "repo1-retention-full": "1"})
    return cluster


def start(context: Context, nodes: list[Node] | None = None) -> Node:
    cluster = context.cluster
    cluster.start(nodes)
    primary = cluster.wait_healthy()
    backup.start(*cluster.data[:2])
    for node in cluster.data[:2]:
        node.exec("sh", "-c", "cat >/tmp/wrapper; chmod +x /tmp/wrapper; mv /tmp/wrapper /usr/local/bin/pgbackrest",
                  stdin=WRAPPER, user="root")
    primary.sql("create table steps (name text)")
    context.load(lanes=1, pause=0.03)
    backup.wait_backups(primary, ["full"])
    return primary


def other(primary: Node) -> Node:
    return next(node for node in primary.cluster.data if node is not primary)


def step(context: Context, name: str) -> Moment:
    """Adds a step, and returns a moment after it that lies between two of the writer's commits."""
    primary = context.cluster.wait_leader()
    primary.sql("insert into steps values (%s)", name, timeout=30)
    context.writer.wait_writes()
    moment = Moment(time.monotonic(), primary.sql("select clock_timestamp()::text")[0][0], time.monotonic())
    context.writer.wait_writes()
    context.writer.wait_writes()
    return moment


def steps(node: Node) -> str:
    return node.sql("select string_agg(name, '' order by name) from steps")[0][0]


def restore(node: Node, *argv: str, ok: bool = True) -> str:
    return node.ctl("restore", "--force", *argv, ok=ok, timeout=240)


def request(node: Node, **body: object) -> None:
    def accepted() -> bool:
        status, text = node.rest("/pgvigil/restore", "POST", body, timeout=60)
        if status != 202:
            raise ValueError(status, text)
        return True
    wait_for("the request", accepted, 60, 0.5)


def request_held(node: Node, where: str, **body: object) -> None:
    node.exec("tee", "/tmp/hold", stdin=where)
    request(node, **body)
    wait_for("the held restore", lambda: node.pids("^sleep 601"), 60, 0.2)


def record(cluster: Cluster) -> Any:
    return json.loads(cluster.key("pgvigil/upgrade"))


def check_restored(context: Context, moment: Moment, names: str, nodes: Any = None, history: Any = None) -> list[Any]:
    """The nodes have exactly the rows of `history` (default: the writer's) up to the moment, and no others from before
    the restore. The writer forgets the rest."""
    writer, first = context.writer, record(context.cluster)["restored"]["timeline"]
    writer.wait_writes(90)
    earlier = [ack for ack in list(writer.acks) if int(ack.timeline[-8:], 16) < first]
    history = history or earlier
    kept = [ack for ack in history if ack.at < moment.before]
    gone = rows_of(earlier + history) - rows_of(ack for ack in history if ack.sent <= moment.after)
    assert kept and gone
    for node in nodes or context.cluster.data:
        rows = set(node.sql("select node, lane, number from load"))
        assert (steps(node), rows_of(kept) - rows, gone & rows) == (names, set(), set()), node
    writer.acks[:len(earlier)] = kept
    return earlier


def findings(node: Node) -> set[str]:
    checks = json.loads(node.exec("pgvigilctl", "-c", node.config_path, "doctor", "-f", "json", check=False))["checks"]
    return {found["code"] for check in checks for found in check["findings"]}


def leftovers(node: Node) -> list[str]:
    return node.exec("sh", "-c", f"ls -d {WORK}* {WAL}.* {PGDATA}.abandoned 2>&-; true").split()
