"""A restored copy leaves the publisher's slot to the original."""
from lab import backup
from lab.cluster import PASSWORDS, wait_for
from lab.source import Source
from scenarios.archive import hold_shared_volume
from scenarios.backups import VOLUME
from scenarios.in_place import findings
from scenarios.restore import PGDATA, SOURCE_CONFIG, archive_all, lose_everything

from . import case


def start_publisher(context):
    publisher = Source(context.cluster)
    context.others.append(publisher)
    publisher.sql("alter system set wal_level = logical")
    publisher.stop()
    publisher.start()
    wait_for("the publisher", lambda: publisher.sql("select 1"), 60, 0.3)
    publisher.sql("create table feed (n int); create publication feed for table feed")
    return publisher


def restore_a_subscriber(context, method, section):
    cluster = context.make(shared=True)
    backup.enable(cluster, VOLUME)
    cluster.start()
    publisher = start_publisher(context)
    primary = cluster.wait_healthy()
    context.load(lanes=1, pause=0.05)
    primary.exec("tee", "-a", f"{PGDATA}/postgresql.auto.conf", stdin="max_logical_replication_workers = 3\n")
    backup.start(*cluster.data)
    backup.wait_backups(primary, ["full"])
    primary.sql("create table feed (n int)")
    primary.sql("create subscription news connection %s publication feed with (copy_data = false)",
                f"host={publisher.ip} user=postgres password={PASSWORDS['postgres']}", timeout=60)
    publisher.sql("insert into feed values (1)")
    wait_for("the subscribed row", lambda: primary.sql("table feed"), 30, 0.3)
    context.writer.stop()
    archive_all(primary)
    hold_shared_volume(cluster)
    lose_everything(context)
    wait_for("a free slot", lambda: publisher.sql("select from pg_replication_slots where not active"), 90, 0.3)
    publisher.sql("insert into feed values (2)")
    slot = "select confirmed_flush_lsn, active from pg_replication_slots"
    before = publisher.sql(slot)

    def edit(node, config):
        if not node.witness:
            config["bootstrap"].update({"method": method, method: section})
    cluster.edit = edit
    for node in cluster.nodes:
        node.create()
        backup.configure(node, VOLUME, SOURCE_CONFIG)
    backup.enable(cluster, {"repo1-path": "/shared/copy"})
    cluster.start()
    primary = cluster.wait_healthy(180)
    assert primary.sql("select subenabled from pg_subscription") == [(False,)]
    assert primary.sql("show max_logical_replication_workers") == [("3",)]
    assert primary.sql("table feed") == [(1,)] and publisher.sql(slot) == before
    wait_for("the warning", lambda: "subscription news in database postgres" in primary.ctl("doctor", ok=None), 60, 1)
    assert "restart-required" not in findings(primary)
    primary.sql("alter subscription news enable")
    wait_for("the next row", lambda: len(primary.sql("table feed")) == 2, 30, 0.3)
    context.load(table="load_after", lanes=1, pause=0.05)
    context.settle()


@case("restore-subscriptions")
def built_in(context):
    """The restore disables and names the subscription."""
    restore_a_subscriber(context, "restore", {"config_path": SOURCE_CONFIG, "latest": True})


@case("restore-subscriptions-by-command")
def by_command(context):
    """So does a bootstrap with the user's own command, before a worker can start."""
    pgbackrest = f"pgbackrest --config-path={SOURCE_CONFIG} --stanza=demo"
    restore_a_subscriber(context, "own", {"command": f"{pgbackrest} --pg1-path={PGDATA} restore", "no_params": True})
