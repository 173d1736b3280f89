"""Every major operation, twice, on a demanding database. Each works, or is refused while the database serves."""
from lab import backup, majors, upgrade
from lab.cluster import wait_for
from scenarios.demanding import FEEDS, Demanding
from scenarios.members import restart, roles
from scenarios.restore import Program, fail_over, now_on

from . import case, now

NEEDS = "upgrade-postgres"
V16_TO_18 = majors.Pair(16, 18, ("18.6", "17.10", "16.14"))


def back_up_and_verify(database):
    cluster = database.cluster
    wait_for("a backup", lambda: backup.take(cluster), 120, 1)  # refused while an automatic one runs
    bin_dir = majors.bin_dir(upgrade.major(cluster.wait_leader()))
    Program(cluster.witness).run("verify", "--scratch=/tmp", f"--bin-dir={bin_dir}")
    database.check()


def restore_and_undo(database):
    writer, primary = database.context.writer, database.cluster.wait_leader()
    timeline = writer.acks[-1].timeline
    before, target = now(), now_on(primary)
    database.sql("create table mistake ()")
    writer.wait_writes()

    primary.ctl("restore", "--force", "--time", target, timeout=300)
    writer.wait_writes()
    # The writer keeps appending, so its list is changed in place.
    discarded = [ack for ack in writer.acks if ack.timeline == timeline and ack.at >= before]
    for ack in discarded:
        writer.acks.remove(ack)
    database.check(subscribed=False)
    assert primary.sql("select to_regclass('mistake')") == [(None,)]
    assert primary.sql("select count(*) from pg_subscription where not subenabled") == [(len(FEEDS),)]

    restored = writer.acks[-1].timeline
    primary.ctl("restore", "--undo", "--force", timeout=300)
    writer.wait_writes()
    for ack in [ack for ack in writer.acks if ack.timeline == restored]:
        writer.acks.remove(ack)
    writer.acks[:0] = discarded
    database.sql("drop table mistake")
    database.alter_subscriptions("enable")
    database.check()
    wait_for("the end of the restore", lambda: primary.ctl("restore", "--finish", "--force"), 120, 1)


def refuse_upgrade(database, version, *reasons):
    primary = database.cluster.wait_leader()
    postmaster, began = primary.postmaster(), now()
    said = primary.ctl("upgrade", "--to", str(version), "--force", ok=False, timeout=300)
    assert all(reason in said for reason in reasons), said
    assert primary.postmaster() == postmaster
    assert not [at for at, node in database.context.writer.failures if node == primary.name and at > began]
    database.check()


def allow_more_origins(cluster):
    primary, standby = roles(cluster)
    primary.ctl("edit-config", "--force", "-p", "max_active_replication_origins=30")
    for node in (standby, primary):
        wait_for(f"a pending restart of {node}", lambda n=node: n.rest("/patroni")[1]["pending_restart"], 60)
        restart(node)
    cluster.wait_healthy()


def upgrade_as_advised(database, version):
    surplus = FEEDS[10:]
    database.commit_prepared()
    if version == 17:
        database.alter_subscriptions("disable")
    else:
        for feed in surplus:
            database.sql(f"drop subscription {feed}")
    database.cluster.wait_leader().ctl("upgrade", "--to", str(version), "--force", timeout=400)
    upgrade.wait_whole(database.cluster, version)
    if version == 17:
        database.alter_subscriptions("enable")
        database.alter_subscriptions("refresh publication with (copy_data = false)")
    else:
        allow_more_origins(database.cluster)
        database.subscribe(surplus)
    database.prepare()
    database.check()


def fail_over_and_restore(database):
    fail_over(database.context)
    database.check()
    back_up_and_verify(database)
    restore_and_undo(database)


@case("demanding-debian")
def debian(context):
    """In Debian's layout: failover, backup, verification, restore, undo and a refused upgrade, twice."""
    database = Demanding(context, majors.V17_TO_18, debian=True)
    for _ in range(2):
        fail_over_and_restore(database)
        refuse_upgrade(database, 18, "config_dir")
    database.commit_prepared()
    context.settle()


@case("demanding-upgraded")
def upgraded(context):
    """The same without config_dir. Following each refusal's advice leads from PostgreSQL 16 to 17, and on to 18."""
    database = Demanding(context, V16_TO_18, debian=False)
    for version in (17, 18):
        fail_over_and_restore(database)
        refuse_upgrade(database, version, "subscription")
        upgrade_as_advised(database, version)
    back_up_and_verify(database)
    database.commit_prepared()
    context.settle()
