"""Expiry does not cost a sound backup."""
import json
import time

import pytest

from lab import backup
from lab.cluster import PASSWORDS, wait_for
from lab.docker import CommandFailed
from scenarios.backups import VOLUME, begin, damage_index_page, restores_every_row
from scenarios.members import wait_alarm, wait_no_alarms
from scenarios.rejoin import PGDATA
from scenarios.restore import Program, switch_over
from scenarios.stall import holds

from . import case

TWO = {**VOLUME, "repo1-retention-full": "1", "repo2-path": "/shared/second", "repo2-retention-full": "2"}


@case("backup-missing-file")
def missing_file(context):
    """The last backup with the file stays until the damage is repaired, and one without it is marked."""
    cluster = context.make(shared=True)
    primary, _ = begin(context, {**VOLUME, "repo1-retention-full": "1"})
    backup.wait_backups(primary, ["full"])
    primary.sql("create table t with (autovacuum_enabled = off) as select 1", timeout=60)
    sound = backup.take(cluster, "full")
    path = f"{PGDATA}/" + primary.sql("select pg_relation_filepath('t')")[0][0]
    primary.exec("mv", path, "/tmp/file")
    with pytest.raises(CommandFailed, match="backup-damaged"):
        backup.take(cluster, "full")
    first, second = backup.wait_backups(primary, ["full", "full"])["backups"]
    assert first["label"] == sound and not first.get("damaged") and second["damaged"]
    wait_alarm(primary, "backup-damaged", sound)
    primary.exec("mv", "/tmp/file", path)
    wait_for("the end of the alarm", lambda: "data-damaged" not in primary.alarms(), 120, 0.5)
    backup.take(cluster, "full")
    backup.wait_backups(primary, ["full"])
    wait_no_alarms(primary)
    context.settle()


@case("backup-awaits-search")
def awaits_search(context):
    """The search for lost files outlasts the backup. Nothing expires meanwhile, nor after it has found one."""
    cluster = context.make(shared=True)
    primary, _ = begin(context, {**VOLUME, "repo1-retention-full": "1"})
    backup.wait_backups(primary, ["full"])
    primary.sql("create database app", timeout=60)
    primary.sql("create table t with (autovacuum_enabled = off) as select 1", timeout=60, dbname="app")
    path = f"{PGDATA}/" + primary.sql("select pg_relation_filepath('t')", dbname="app")[0][0]
    sound = backup.take(cluster, "full")
    primary.exec("mv", path, "/tmp/file")
    lock = primary.connect(dbname="app", timeout=10)
    context.more.append(lock.close)
    lock.cursor().execute("lock table pg_index")
    with pytest.raises(CommandFailed, match="none has expired"):
        backup.take(cluster, "full")
    wait_alarm(primary, "backup-failing", '"app"')
    lock.close()
    wait_alarm(primary, "data-damaged")
    assert backup.wait_backups(primary, ["full", "full"])["backups"][0]["label"] == sound
    primary.exec("mv", "/tmp/file", path)
    wait_for("the end of the alarm", lambda: "data-damaged" not in primary.alarms(), 120, 0.5)
    backup.take(cluster, "full")
    backup.wait_backups(primary, ["full"])
    wait_no_alarms(primary)
    context.settle()


@case("backup-two-repositories")
def two_repositories(context):
    """A backup that is the first to see a damaged page expires nothing. A sound one applies the backup's retention."""
    cluster = context.make(shared=True)
    primary, _ = begin(context, TWO)
    sound = backup.wait_backups(primary, ["full"])["last"]["label"]
    damage_index_page(primary)
    primary.ctl("backup", "--type", "full", ok=False)
    assert backup.wait_backups(primary, ["full", "full"], 20)["backups"][0]["label"] == sound

    primary.sql("drop table t", timeout=60)
    backup.configure(primary, {**TWO, "[global:backup]\nrepo1-retention-full": "2",
                               "[global:expire]\nrepo1-retention-diff": "1"})
    for type_ in ("full", "diff", "diff"):
        backup.take(cluster, type_)
    backup.wait_backups(primary, ["full", "full", "diff", "diff"])
    context.settle()


@case("backup-invalid-page")
def invalid_page(context):
    """A backup with an invalid page is restored, and holds no expiry as the oldest. pgBackRest 2.60 refuses both."""
    cluster = context.make(shared=True)
    primary, _ = begin(context, {**VOLUME, "repo1-retention-full": "2"})
    backup.wait_backups(primary, ["full"])
    damage_index_page(primary)
    primary.ctl("backup", "--type", "full", ok=False)
    damaged = backup.wait_backups(primary, ["full", "full"])["last"]["label"]
    assert f"warning: backup {damaged}" in cluster.witness.exec(
        "sh", "-c", f"pgvigil-restore restore --datadir=/tmp/restored --stanza=demo --latest "
        f"--config-path={backup.CONFIG_PATH} 2>&1", timeout=180)
    primary.sql("drop table t", timeout=60)
    backup.take(cluster, "full")
    assert backup.wait_backups(primary, ["full", "full"])["backups"][0]["label"] == damaged
    context.settle()


@case("backup-second-repository")
def second_repository(context):
    """The user's own backups to a second repository neither harm the encrypted first one, nor expire with it."""
    cluster = context.make(shared=True)
    primary, _ = begin(context, {**TWO, "repo1-cipher-type": "aes-256-cbc", "repo1-cipher-pass": "demo"})
    backup.wait_backups(primary, ["full"])
    for _ in range(3):
        primary.exec("env", f"PGPASSWORD={PASSWORDS['postgres']}", "pgbackrest", f"--config-path={backup.CONFIG_PATH}",
                     "--stanza=demo", f"--pg1-path={PGDATA}", "--pg1-socket-path=/tmp", "--repo=2",
                     "--repo2-retention-full=3", "--type=full", "backup", timeout=120)
    backup.take(cluster, "incr")
    (stanza,) = json.loads(backup.pgbackrest(primary, "info", "--output=json"))
    assert [entry["database"]["repo-key"] for entry in stanza["backup"]] == [1, 2, 2, 2, 1]
    backup.wait_backups(primary, ["full", "incr"])
    restores_every_row(context)


@case("backup-failure-of-0.2.0")
def failure_in_a_file(context):
    """A failed verification holds back expiry in the form that release 0.2.0 stored, too."""
    cluster = context.make(shared=True)
    primary, _ = begin(context, {**VOLUME, "repo1-retention-full": "1"})
    label = backup.wait_backups(primary, ["full"])["last"]["label"]
    result = {"time": int(time.time()), "ok": False, "backup": label, "duration_seconds": 7, "message": "damaged"}
    primary.exec("tee", "/shared/repository/demo.verify.json", stdin=json.dumps(result))
    backup.take(cluster, "full")
    backup.wait_backups(primary, ["full", "full"], 20)
    wait_alarm(primary, "backup-verify-failed")
    cluster.witness.exec("pgvigil-restore", "verify", "--stanza=demo", f"--config-path={backup.CONFIG_PATH}",
                         "--scratch=/tmp", timeout=120)
    backup.take(cluster, "incr")
    backup.wait_backups(primary, ["full", "incr"])
    wait_no_alarms(primary)
    context.settle()


@case("backup-verified-is-kept")
def verified_is_kept(context):
    """Only the newest verified backup outlasts the retention, until a later one passes. A long hold is an alarm."""
    cluster = context.make(shared=True)
    backup.enable(cluster, {**VOLUME, "repo1-retention-full": "1"})
    cluster.start()
    primary = cluster.wait_healthy()
    backup.start(primary)
    context.load(lanes=1, pause=0.05)
    backup.wait_backups(primary, ["full"])
    primary.sql("create table steps as select 'a' as step", timeout=30)
    verified, program = backup.take(cluster, "incr"), Program(cluster.witness)
    result = {"time": int(time.time()) - 9 * 86400, "ok": True, "backup": verified}
    backup.pgbackrest(primary, "annotate", f"--set={verified}", f"--annotation=pgvigil-verify={json.dumps(result)}")
    (segment, moment), = primary.sql("insert into steps values ('b') returning"
                                     " pg_walfile_name(pg_current_wal_insert_lsn()), now()::text", timeout=30)
    for _ in range(2):
        backup.take(cluster, "full")
    report = backup.wait_backups(primary, ["full", "incr", "full"])
    assert report["recoverable_from"] == report["last"]["stop"] + 1
    assert not primary.exec("find", "/shared", "-name", f"{segment}-*")
    assert "before the end of the oldest backup" in program.restore(f"--time={moment}", ok=False)
    assert program.steps(f"--backup={verified}", f"--lsn={report['backups'][1]['lsn']}") == "a"
    wait_alarm(primary, "backup-unverified", verified)

    program.run("verify", "--scratch=/tmp")
    latest = backup.take(cluster, "full")
    assert backup.wait_backups(primary, ["full", "full"])["backups"][0]["label"] == report["last"]["label"]
    wait_no_alarms(primary)
    program.run("verify", "--scratch=/tmp")
    assert backup.wait_backups(primary, ["full"], 120)["last"]["label"] == latest
    wait_no_alarms(primary)
    context.settle()


@case("backup-expiry-fails")
def expiry_fails(context):
    """The retry of an interrupted backup is stored, but cannot expire. It is reported, and not taken again."""
    cluster = context.make(shared=True)
    primary, _ = begin(context, VOLUME)
    backup.wait_backups(primary, ["full"])
    stanza = primary.exec("sh", "-c", "dirname $(find /shared -name backup.info)").strip()
    primary.exec("mkdir", "-p", f"{stanza}/20000101-000000F/undeletable", user="root")
    primary.exec("sh", "-c", f"mkdir {stanza}/$(date +%Y%m%d-%H%M%S)F")
    primary = switch_over(cluster)
    wait_for("the alarm", lambda: "20000101-000000F" in primary.alarms().get("backup-failing", ""), 120, 0.5)
    backup.wait_backups(primary, ["full", "full"])
    holds("there is no third backup", 25, lambda: len(backup.report(primary)["backups"]) == 2)
    primary.exec("rm", "-r", f"{stanza}/20000101-000000F", user="root")
    backup.take(cluster)
    wait_no_alarms(primary)
    context.settle()
