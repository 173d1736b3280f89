"""A cluster with the built-in backups."""
import time
from typing import Any

from lab import backup
from lab.cluster import Cluster, Node, wait_for
from lab.s3 import S3
from scenarios import Config, Context, evidence
from scenarios.archive import wait_quiet, write_segments
from scenarios.members import roles
from scenarios.rejoin import PGDATA

VOLUME = {"repo1-path": "/shared/repository"}


def on_s3(cluster: Cluster) -> Any:
    s3 = S3.beside(cluster)
    for node in cluster.nodes:
        authority = s3.trust(node.container)
    return s3, s3.options(authority)


def begin(context: Context, options: Config, schedule: Config | None = None, timer: bool = False) -> tuple[Node, Node]:
    """Starts the cluster that has been made, with backups and a writer; (primary, standby)."""
    cluster = context.cluster
    backup.enable(cluster, options, schedule)
    cluster.start()
    backup.start(*cluster.data, timer=timer)
    cluster.wait_healthy()
    context.load()
    return roles(cluster)


def damage_index_page(primary: Node) -> None:
    """Creates the table t with the index i, and damages a page of the index on this member only."""
    # A new index is written without passing through shared buffers.
    primary.sql("create table t as select generate_series(1, 1000) as id; create index i on t (id)", timeout=60)
    primary.sql("checkpoint", timeout=60)
    ((file,),) = primary.sql("select pg_relation_filepath('i')")
    primary.exec("dd", f"of={PGDATA}/{file}", "bs=1", "seek=12000", "conv=notrunc", stdin="damage")


def restores_every_row(context: Context, sync: bool = True) -> None:
    """Restores the newest backup and all WAL on the witness, and finds every acknowledged row there."""
    primary, spare = context.settle(sync=sync), context.cluster.witness
    write_segments(primary, 1)
    wait_for("the archive is complete", lambda: primary.sql(
        "select count(*) from pg_ls_archive_statusdir() where name like '%.ready'") == [(0,)], 90, 0.3)
    wait_quiet(primary)
    backup.pgbackrest(spare, "--pg1-path=/tmp/restore", "restore", timeout=120)
    spare.exec("sh", "-ec", "cd /tmp/restore; pg_ctl start -t 120 -D . -l log -o '-c archive_mode=off "
               "-c hba_file=pg_hba.conf -c ident_file=pg_ident.conf -c synchronous_standby_names='", timeout=130)
    wait_for("every acknowledged row in the restored backup", lambda: not context.writer.missing(spare), 90, 0.5)


def switch_over(context: Context, old: Node, new: Node) -> float:
    """Returns the write gap."""
    began = time.monotonic()
    status, body = old.rest("/switchover", "POST", {"leader": old.name, "candidate": new.name}, timeout=60)
    assert status == 200, (status, body)
    context.writer.wait_writes(30)
    gap = context.writer.gap(began)
    context.cluster.wait_sync(60, standby=old)
    evidence.assert_handed_over(old)
    return gap
