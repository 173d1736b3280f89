"""A copy keeps a transaction that was prepared after the checkpoint at which its recovery starts."""
import signal
from concurrent.futures import ThreadPoolExecutor

from lab import backup
from lab.cluster import DATA, wait_for
from scenarios import evidence, in_place
from scenarios.file_backup import clone_by_copy, copy_files, start_backup, stop_backup
from scenarios.members import roles
from scenarios.rejoin import PGDATA, catch_up, diverge, up, up_with_third

from . import case

SETTINGS = {"parameters": {"max_prepared_transactions": 9}}


def prepare(primary, name):
    """PostgreSQL itself copes with the very first transaction ID after a checkpoint, so that one is used up."""
    primary.sql("select txid_current()")
    primary.sql(f"begin; create table {name} as select 1; prepare transaction '{name}'")


def prepare_and_checkpoint(primary, name):
    prepare(primary, name)
    primary.sql("checkpoint", timeout=60)


def commit_both_on(context, node):
    leader = context.cluster.wait_leader()
    if leader is not node:
        wait_for(f"{node} is synchronous", lambda: node.rest("/synchronous")[0] == 200, 120, 0.3)
        leader.ctl("switchover", "--force", "--candidate", node.name)
    assert context.settle() is node
    for name in ("earlier", "later"):
        node.sql(f"commit prepared '{name}'")
        assert node.sql(f"table {name}") == [(1,)]


@case("prepared-after-rewind")
def after_rewind(context):
    def before(cluster):
        prepare_and_checkpoint(cluster.leader(), "earlier")
        prepare(cluster.leader(), "later")
    cluster, old = diverge(context, SETTINGS, before)
    cluster.wait_sync(120, old)
    assert evidence.planned(old, "pg_rewind")
    commit_both_on(context, old)


@case("prepared-commit-discarded")
def commit_discarded(context):
    """A standby crashes after it has replayed a COMMIT PREPARED that the failover discards."""
    old, new, third = up_with_third(context, dcs={"postgresql": SETTINGS})
    prepare(old, "earlier")
    prepare_and_checkpoint(old, "later")
    catch_up(old, third)
    third.sql("checkpoint", timeout=60)
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("commit prepared 'later'", options="-c synchronous_commit=local")
    catch_up(old, third)
    third.kill()
    old.kill()
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.heal()
    wait_for("the new timeline", lambda: new.rest("/patroni")[1]["timeline"] == 2, 30)
    third.start()
    context.cluster.wait_sync(120, third)
    new.ctl("switchover", "--force", "--candidate", third.name)
    old.start()
    commit_both_on(context, third)


@case("prepared-during-clone")
def during_clone(context):
    def slow_clone(node, config):
        if not node.witness:
            config["postgresql"]["basebackup"] = [{"max-rate": "3M"}]
    cluster = context.up(dcs={"postgresql": SETTINGS}, edit=slow_clone)
    context.load()
    primary, standby = roles(cluster)
    prepare(primary, "earlier")
    primary.ctl("reinit", standby.name, "--force")
    copying = "select 1 from pg_stat_progress_basebackup where phase = 'streaming database files'"
    wait_for("the clone", lambda: primary.sql(copying), 60)
    assert standby.signal("pg_basebackup", signal.SIGSTOP)
    prepare_and_checkpoint(primary, "later")
    assert primary.sql(copying)
    standby.signal("pg_basebackup", signal.SIGCONT)
    commit_both_on(context, standby)


@case("prepared-backup-without-wal")
def backup_without_wal(context):
    """Only the backup's control file has its checkpoint."""
    old, new = up(context, edit=clone_by_copy,
                  dcs={"postgresql": {"parameters": {**SETTINGS["parameters"], "wal_keep_size": "512MB"}}})
    prepare(old, "earlier")
    cursor = start_backup(context, old)
    old.exec("cp", f"{PGDATA}/global/pg_control", DATA)
    prepare_and_checkpoint(old, "later")
    copy_files(old)
    stop_backup(old, cursor)
    old.exec("sh", "-c", f"cd {DATA}; mv pg_control base/global; find base/pg_wal -type f -delete; touch base/copied")
    old.ctl("switchover", "--force", "--candidate", new.name)
    old.kill()
    old.wipe("pg/data")
    old.start()
    commit_both_on(context, old)
    old.exec("test", "-e", f"{PGDATA}/copied")


@case("prepared-during-backup")
def during_backup(context):
    """pgBackRest waits for the archiver between its checkpoint and its list of files."""
    in_place.make(context, dcs={"postgresql": SETTINGS})
    primary = in_place.start(context)
    prepare(primary, "earlier")
    checkpoint = "select redo_lsn from pg_control_checkpoint()"
    last = primary.sql(checkpoint)
    assert primary.signal("^postgres: .*archiver", signal.SIGSTOP)
    with ThreadPoolExecutor() as pool:
        taken = pool.submit(backup.take, context.cluster, "full")
        try:
            wait_for("the backup's checkpoint", lambda: primary.sql(checkpoint) != last, 40, 0.2)
            prepare_and_checkpoint(primary, "later")
        finally:
            primary.signal("^postgres: .*archiver", signal.SIGCONT)
    manifest = primary.exec("find", "/shared", "-path", f"*/{taken.result()}/backup.manifest").strip()
    assert primary.exec("cat", manifest).count("pg_data/pg_twophase/") == 2
    moment = in_place.step(context, "a")
    in_place.restore(primary, "--time", moment.text, "--backup", taken.result())
    in_place.check_restored(context, moment, "a")
    commit_both_on(context, primary)
