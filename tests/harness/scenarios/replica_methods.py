"""A cluster that clones with the user's pgBackRest."""
from collections.abc import Callable
from typing import Any

from lab import backup
from lab.cluster import DATA, Cluster, Node
from scenarios import Config, Context

PGDATA = f"{DATA}/pg/data"
RESTORE = "pgbackrest --stanza=demo --delta restore"
ARCHIVING = {"parameters": {"archive_mode": "on", "archive_command": "pgbackrest --stanza=demo archive-push %p"},
             "recovery_conf": {"restore_command": "pgbackrest --stanza=demo archive-get %f %p"}}


def make_with_pgbackrest(context: Context, edit: Callable[..., Any], **options: Any) -> Cluster:
    cluster = context.make(ttl=5, shared=True, edit=edit, **options,
                           docker_options=["-e", f"PGBACKREST_CONFIG_PATH={backup.CONFIG_PATH}"])
    for node in cluster.nodes:
        backup.configure(node, {"repo1-path": "/shared/repository", "process-max": "1",
                                "[demo]\npg1-socket-path": "/tmp", "pg1-path": PGDATA})
    return cluster


def take_backup(node: Node, password: str = "demo-superuser") -> None:
    node.exec("env", f"PGPASSWORD={password}", "sh", "-ec",
              "pgbackrest --stanza=demo stanza-create; pgbackrest --stanza=demo backup", timeout=120)


def restoring(node: Node, config: Config) -> None:
    if not node.witness:
        config["postgresql"].update(
            create_replica_methods=["pgbackrest", "basebackup"],
            pgbackrest={"command": RESTORE, "keep_data": True, "no_params": True, "no_leader": 1})
