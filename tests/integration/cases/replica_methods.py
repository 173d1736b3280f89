"""Replica and bootstrap methods as Patroni's users write them, on real pgBackRest."""
from lab.cluster import DATA, wait_for
from scenarios import evidence
from scenarios.archive import write_segments
from scenarios.members import roles
from scenarios.replica_methods import ARCHIVING, PGDATA, RESTORE, make_with_pgbackrest, restoring, take_backup

from . import case

UNCHANGED = f"{PGDATA}/base/1/PG_VERSION"


def reinitialize(node, *options):
    """Returns whether a file that is the same in every copy was left in place."""
    node.exec("ln", "-f", UNCHANGED, f"{DATA}/second-name")
    before = node.postmaster()
    node.ctl("reinit", node.name, "--force", *options)
    wait_for(f"{node} is cloned", lambda: node.postmaster() != before and node.rest("/sync")[0] == 200, 90, 0.3)
    return node.exec("stat", "-c", "%h", UNCHANGED).strip() == "2"


@case("replica-method-pgbackrest", short=True)
def pgbackrest_replica(context):
    """The usual pgBackRest method: the next one if it fails, a delta on reinit, not with --from-leader, no leader."""
    cluster = make_with_pgbackrest(context, restoring, dcs={"postgresql": ARCHIVING})
    cluster.start()
    cluster.wait_healthy()  # the repository is empty, so pg_basebackup has made the standby
    writer = context.load()
    old, new = roles(cluster)
    take_backup(old)
    assert not reinitialize(new, "--from-leader")
    assert reinitialize(new), "keep_data has not kept the files"
    old.kill()
    cluster.wait_leader(40, other_than=old)
    writer.wait_writes(30)
    write_segments(new, 1)
    wait_for("the archive is complete", lambda: new.sql(
        "select count(*) from pg_ls_archive_statusdir() where name like '%.ready'") == [(0,)], 30, 0.2)

    new.stop()
    old.wipe("pg/data")
    old.start()
    wait_for(f"{old} is restored without a leader", lambda: old.sql("select pg_is_in_recovery()") == [(True,)], 90, 0.3)
    wait_for(f"{old} refuses to lead", lambda: evidence.rule(old) == "race", 20, 0.2)
    assert cluster.leader() is None
    new.start()
    assert context.settle() is new


@case("bootstrap-method-pgbackrest", short=True)
def pgbackrest_bootstrap(context):
    """A new cluster from the backup of a server with another password, by the usual pgBackRest command."""
    def edit(node, config):
        config["bootstrap"].update(method="pgbackrest", pgbackrest={
            "command": RESTORE, "keep_existing_recovery_conf": True, "no_params": True})
    cluster = make_with_pgbackrest(context, edit)
    source = cluster.witness
    source.start()
    source.exec("sh", "-ec", f"""
        echo other >/tmp/password; export PGPASSWORD=other PGHOST=/tmp
        initdb --no-sync -A scram-sha-256 --pwfile /tmp/password {PGDATA}
        printf '%s\\n' archive_mode=on "archive_command='{ARCHIVING["parameters"]["archive_command"]}'" \\
            >>{PGDATA}/postgresql.auto.conf
        pg_ctl start -D {PGDATA} -l /tmp/source.log -o '-k /tmp -c fsync=off'
        psql -c 'create table old as select 1 as n'
        printf '' >{PGDATA}/postgresql.auto.conf""", timeout=90)
    take_backup(source, "other")
    source.exec("sh", "-ec", "PGPASSWORD=other psql -h /tmp -c 'insert into old values (2)';"
                             f"pg_ctl stop -D {PGDATA}")
    cluster.start(cluster.data)
    cluster.wait_healthy()
    context.load()
    old, new = roles(cluster)
    for node in cluster.data:
        assert node.sql("select count(*) from pg_hba_file_rules where auth_method = 'trust'") == [(0,)]
    old.kill()
    assert context.settle(sync=False) is new
    assert new.sql("select n from old order by n") == [(1,), (2,)]
