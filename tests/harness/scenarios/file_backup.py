"""A base backup by PostgreSQL's low-level API, and a replica method that restores it on the same node."""
from typing import Any

from lab.cluster import DATA, Node
from scenarios import Config, Context
from scenarios.rejoin import PGDATA


def clone_by_copy(node: Node, config: Config) -> None:
    if not node.witness:
        config["postgresql"].update(create_replica_methods=["copy", "basebackup"],
                                    copy={"command": f"cp -aT {DATA}/base {PGDATA}", "no_params": True})


def start_backup(context: Context, node: Node) -> Any:
    """Returns the cursor for stop_backup()."""
    session = node.connect()
    context.more.append(session.close)
    cursor = session.cursor()
    cursor.execute("select pg_backup_start('files', true)")
    return cursor


def copy_files(node: Node) -> None:
    node.exec("sh", "-c", f"cp -a {PGDATA} {DATA}/base; rm -r {DATA}/base/postmaster.pid {DATA}/base/pg_replslot/*")


def stop_backup(node: Node, cursor: Any) -> None:
    cursor.execute("select labelfile from pg_backup_stop(false)")
    node.exec("sh", "-c", f"cat >{DATA}/base/backup_label", stdin=cursor.fetchone()[0])
