"""Restores backups with pgvigil-restore."""
import re
from typing import Any

from lab import backup
from lab.cluster import BIN, DATA, Cluster, Node, wait_for
from lab.docker import CommandFailed
from scenarios import Context, Row

SOURCE_CONFIG = "/etc/pgvigil/source"
PGDATA = f"{DATA}/pg/data"
SOURCE = {"repo1-path": "/shared/source"}


def fail_over(context: Context) -> Node:
    cluster = context.cluster
    old = cluster.wait_leader()
    cluster.wait_sync()
    old.kill()
    new = cluster.wait_leader(other_than=old)
    old.start()
    backup.start(old)
    cluster.wait_sync(standby=old)
    context.writer.wait_writes()
    return new


def now_on(primary: Node) -> str:
    return primary.sql("select clock_timestamp()::text")[0][0]


def lose_everything(context: Context) -> None:
    """Removes the members and their volumes. Only the repository is left."""
    context.check_primaries()
    context.check_logs()
    for node in context.cluster.nodes:
        node.remove()


def rows_of(acks: Any) -> set[Row]:
    return {(ack.node, ack.lane, ack.number) for ack in acks}


class Program:
    """pgvigil-restore on a machine that has no part of the cluster's data."""

    def __init__(self, node: Node) -> None:
        self.node = node

    def run(self, *argv: str, ok: bool = True) -> str:
        try:
            said = self.node.exec(
                "pgvigil-restore", *argv, "--stanza=demo", f"--config-path={backup.CONFIG_PATH}", timeout=180
            )
        except CommandFailed as error:
            assert not ok, error
            return error.said.splitlines()[-1]
        assert ok, f"{argv} succeeded: {said}"
        return said

    def restore(self, *argv: str, ok: bool = True) -> str:
        self.node.exec("rm", "-rf", "/tmp/restored")
        return self.run("restore", "--datadir=/tmp/restored", *argv, ok=ok)

    def steps(self, *argv: str) -> str:
        """The content of the table `steps` after a restore."""
        self.restore(*argv)
        said = self.node.exec(
            f"{BIN}/postgres",
            "--single",
            "-D",
            "/tmp/restored",
            "-c",
            "config_file=/tmp/restored/postgresql.base.conf",
            "-c",
            "max_prepared_transactions=0",
            "postgres",
            stdin="select string_agg(step, '' order by step) as steps from steps\n",
        )
        return re.findall(r'steps = "(\w*)"', said)[0]


def with_backups(context: Context, **options: Any) -> Cluster:
    cluster = context.make(shared=True, **options)
    backup.enable(cluster, SOURCE)
    cluster.start()
    primary = cluster.wait_healthy()
    backup.start(*cluster.data)
    context.load(pause=0.02)
    backup.wait_backups(primary, ["full"])
    primary.sql("create table steps(step text)")
    return cluster


def step(cluster: Cluster, name: str) -> str:
    """Returns a time after this step and before the next."""
    primary = cluster.wait_leader()
    primary.sql("insert into steps values (%s)", name, timeout=30)
    return now_on(primary)


def switch_over(cluster: Cluster) -> Node:
    old = cluster.wait_leader()
    cluster.wait_sync()
    old.ctl("switchover", "--force")
    new = cluster.wait_leader(other_than=old)
    cluster.wait_sync(standby=old)
    return new


def archive_all(node: Node) -> None:
    node.sql("select pg_logical_emit_message(true, 'test', 'end')", timeout=30)
    name = node.sql("select pg_walfile_name(pg_switch_wal())", timeout=30)[0][0]
    wait_for(f"{name} in the archive", lambda: node.exec("find", "/shared", "-name", f"{name}-*"), 90, 0.5)
