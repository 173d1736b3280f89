"""Restore and verification from S3, set up as docs/backup/restore.md describes for plain machines."""

import json
import re
import time
from unittest import mock

from lab import backup
from lab.cluster import DATA, PASSWORDS, wait_for
from lab.s3 import S3
from scenarios.members import wait_alarm
from scenarios.restore import SOURCE_CONFIG, Program, fail_over, lose_everything, now_on, rows_of

from . import case

NEEDS = "s3-server"
SOURCE, OWN = "/source", "/restored"
CA = "/etc/pgvigil/s3-ca.crt"
ENCRYPTED = {"repo1-cipher-type": "aes-256-cbc", "repo1-cipher-pass": "demo-passphrase"}
WINDOW = re.compile(r"window is from \d{4}-\S+ \S+ to \d{4}-\d\d-\d\d")


def source_cluster(context, **more):
    """A cluster under load that has taken its first backup, and its S3 server."""
    cluster = context.make(ttl=5)
    s3 = S3.beside(cluster)
    backup.enable(cluster, {**s3.options(CA, SOURCE), **more})
    for node in cluster.nodes:
        s3.trust(node.container, CA)
    cluster.start()
    primary = cluster.wait_healthy()
    backup.start(*cluster.data)
    context.load(pause=0.02)
    backup.wait_backups(primary, ["full"])
    return cluster, s3


def archive_all(primary, s3):
    """Returns the name of the last WAL file once it is in the repository."""
    primary.sql("select pg_logical_emit_message(true, 'test', 'end')")
    name = primary.sql("select pg_walfile_name(pg_switch_wal())")[0][0]
    wait_for(f"{name} in the archive", lambda: any(f"/{name}-" in key for key in s3.objects()), 60, 0.5)
    return name


def configure_restore(cluster, s3, restore, own=OWN, **more):
    """Configures members that are not running."""

    def edit(node, config):
        config["bootstrap"]["dcs"]["postgresql"]["parameters"]["max_connections"] = 30
        if not node.witness:
            config["bootstrap"].update(
                method="restore", restore={"config_path": SOURCE_CONFIG, **restore}, post_bootstrap="false"
            )

    cluster.edit = edit
    for node in cluster.nodes:
        s3.trust(node.container, CA)
        backup.configure(node, {**s3.options(CA, SOURCE), **more}, SOURCE_CONFIG)
    backup.enable(cluster, {**s3.options(CA, own), **more})


@case("backup-pitr")
def backup_pitr(context):
    """Under load: a backup, two failovers, a dropped table; the restore has every row acknowledged before."""
    cluster, s3 = source_cluster(context, **ENCRYPTED)
    writer = context.writer
    cluster.leader().exec(
        "tee",
        "-a",
        f"{DATA}/pg/data/postgresql.auto.conf",
        stdin="work_mem = '7MB'\narchive_cleanup_command = 'false'\nshared_buffers = '70MB'\n",
    )
    backup.take(cluster)
    fail_over(context)
    primary = fail_over(context)
    before = time.monotonic()
    target = now_on(primary)
    after = time.monotonic()
    wait_for("a commit after the target", lambda: writer.acks[-1].sent > after, 20)
    primary.sql("drop table load", timeout=30)
    writer.stop()
    backup.take(cluster)  # the newest backup is of no use
    archive_all(primary, s3)
    lose_everything(context)
    source = s3.objects(SOURCE)

    passwords = mock.patch.dict(PASSWORDS, {role: f"new '\\ {role}" for role in PASSWORDS})
    passwords.start()
    context.more.append(passwords.stop)
    for node in cluster.nodes:
        node.create()
    configure_restore(cluster, s3, {"time": target}, **ENCRYPTED)
    cluster.start()
    primary = cluster.wait_healthy(180)
    wanted = rows_of(ack for ack in writer.acks if ack.at < before)
    later = rows_of(ack for ack in writer.acks if ack.sent > after)
    assert len({ack.timeline for ack in writer.acks if ack.at < before}) == 3
    for node in cluster.data:
        rows = set(node.sql("select node, lane, number from load", timeout=30))
        assert not wanted - rows, f"{len(wanted - rows)} acknowledged rows are missing on {node}"
        assert not later & rows, f"{node} has {len(later & rows)} rows from after the target"
    shown = [
        primary.sql(f"show {name}")[0][0]
        for name in ("max_connections", "work_mem", "archive_cleanup_command", "shared_buffers")
    ]
    assert shown == ["30", "7MB", "", "64MB"], shown
    wait_alarm(primary, "left-behind")
    report = " ".join(primary.exec("pgvigilctl", "doctor", check=False).split())
    assert "these differ: postgresql.parameters.max_connections." in report, report
    assert json.loads(primary.exec("cat", re.findall(r'--apply (\S+)"', report)[0]))["synchronous_mode"]

    backup.start(*cluster.data)
    context.load(table="load_after", pause=0.02)
    backup.wait_backups(primary, ["full"])
    primary.ctl("switchover", "--force")
    archive_all(cluster.wait_leader(other_than=primary), s3)
    context.settle()
    assert s3.objects(SOURCE) == source, "the source's repository has changed"
    return f"{len(wanted)} rows from 3 timelines, none of {len(later)} later ones"


@case("restore-targets")
def restore_targets(context):
    """Each kind of target is reached from the right backup across timelines; one outside the window fails."""
    cluster, s3 = source_cluster(context)
    primary = cluster.leader()

    def step(name):
        primary.sql("insert into steps values (%s)", name)

    primary.sql("create table steps(step text)")
    step("a")
    primary.sql("select pg_create_restore_point('it''s a point')")
    step("b")
    backup.take(cluster)
    old = primary
    primary.ctl("switchover", "--force")
    primary = cluster.wait_leader(other_than=old)
    step("c")
    lsn = primary.sql("select pg_current_wal_insert_lsn()::text")[0][0]
    step("d")
    backup.take(cluster)
    context.settle()
    step("e")
    middle = archive_all(primary, s3)
    step("f")
    archive_all(primary, s3)
    quiet = now_on(primary)
    for node in cluster.data:
        node.kill()
    source = s3.objects(SOURCE)

    program = Program(cluster.witness)
    assert program.steps("--latest") == "abcdef"
    assert program.steps("--name=it's a point") == "a"
    assert program.steps(f"--lsn={lsn}", "--exclusive") == "abc"
    assert program.steps("--latest", "--timeline=1") == "ab"
    for outside in (
        "--time=2020-01-01 00:00Z",
        "--time=2999-01-01 00:00Z",
        f"--time={quiet}",
        "--lsn=0/1",
        "--lsn=FF/0",
        "--name=unknown",
    ):
        said = program.restore(outside, ok=False)
        assert WINDOW.search(said), f"{outside}: {said}"
    program.node.exec("sh", "-c", "mkdir /tmp/typo && cat >/tmp/typo/pgbackrest.conf", stdin="repo1-cipher-pass=hidden")
    typo = program.node.exec(
        "pgvigil-restore", "verify", "--stanza=demo", "--scratch=/tmp", "--config-path=/tmp/typo", check=False
    )
    assert "line 1" in typo and "hidden" not in typo, typo
    program.node.exec("sh", "-c", "mkdir /tmp/used && echo data >/tmp/used/file")
    program.run("restore", "--datadir=/tmp/used", "--latest", ok=False)
    assert program.node.exec("sh", "-c", "cat /tmp/used/*") == "data"
    assert s3.objects(SOURCE) == source, "the source's repository has changed"

    # PostgreSQL by itself would take either for the end of the archive.
    (key,) = (key for key in source if f"/{middle}-" in key)
    s3.put(key, b"damaged")
    assert "could not fetch WAL" in program.restore("--latest", ok=False)
    s3.delete(key)
    advised = program.restore("--latest", ok=False).split("set the target LSN to ")[1].split()[0]
    assert program.steps(f"--lsn={advised}") == "abcd"
    return said


@case("restore-corrected")
def restore_corrected(context):
    """A refused, failed or interrupted restore leaves no cluster; a corrected one never archives to its source."""
    cluster, s3 = source_cluster(context)
    writer = context.writer
    archive_all(context.settle(), s3)
    lose_everything(context)
    source = s3.objects(SOURCE)
    for node in cluster.nodes:
        node.create()

    def attempt(restore, **more):
        for node in cluster.data:
            if node.running:
                node.stop()
        configure_restore(cluster, s3, restore, **more)
        cluster.start()

    def assert_no_cluster():
        assert cluster.leader() is None
        assert not any(node.exec("ls", "-A", f"{DATA}/pg/data", check=False) for node in cluster.data)

    def failure():
        said = wait_for(
            "the alarm", lambda: "".join(n.alarms().get("operation-failed", "") for n in cluster.data), 90, 0.3
        )
        assert_no_cluster()
        return said

    attempt({"latest": True}, own=SOURCE)
    assert "already exists" in failure()
    wal = f"{DATA}/wal"
    attempt({"name": "unknown", "waldir": wal})
    assert WINDOW.search(failure())

    # This pgbackrest restores the files, and then keeps recovery waiting for WAL.
    script = '#!/bin/sh\ncase "$*" in *archive-get*) touch /tmp/waiting; sleep 600;; esac\nexec pgbackrest "$@"\n'
    for node in cluster.data:
        node.exec("sh", "-c", "cat >/tmp/slow && chmod +x /tmp/slow", stdin=script)
    attempt({"latest": True, "waldir": wal, "bin": "/tmp/slow"})
    (busy,) = wait_for(
        "recovery", lambda: [n for n in cluster.data if n.exec("ls", "/tmp/waiting", check=False)], 90, 0.3
    )
    wait_for("progress in the status", lambda: "replaying WAL" in json.dumps(busy.rest("/patroni")[1]), 10)
    assert_no_cluster()
    busy.kill()
    attempt({"latest": True, "waldir": wal})
    primary = cluster.wait_healthy(180)
    assert not writer.missing(primary)
    assert primary.exec("readlink", f"{DATA}/pg/data/pg_wal") == wal

    # A restart with another target and with the source's repository as its own, as when old values are applied again.
    primary.sql("create table kept as select 1")
    attempt({"time": "2020-01-01 00:00Z"}, own=SOURCE)
    primary = cluster.wait_healthy(120)
    assert primary.sql("select count(*) from kept") == [(1,)]
    context.load(table="load_after", pause=0.02)
    primary.sql("select pg_switch_wal()")
    wait_for("a refused WAL file", lambda: "was restored from" in primary.logs(), 60, 0.5)
    context.settle()
    assert s3.objects(SOURCE) == source, "the source's repository has changed"


@case("backup-verify")
def backup_verify(context):
    """Verification passes a good backup and catches a damaged file and a corrupt index, across a switchover."""
    cluster, s3 = source_cluster(context)
    program = Program(cluster.witness)
    primary = cluster.leader()

    def verify(ok):
        program.run("verify", "--scratch=/tmp", ok=ok)
        (stanza,) = json.loads(backup.pgbackrest(program.node, "info", "--output=json"))
        result = json.loads(stanza["backup"][-1]["annotation"]["pgvigil-verify"])
        assert result["ok"] is ok and result["duration_seconds"] > 0, result
        assert not program.node.exec("sh", "-c", "ls -d /tmp/pgvigil-*; true") and not program.node.pids("postgres")
        return result

    # Started with the source's configuration, the copy would wait for a standby and archive a new timeline.
    label = verify(True)["backup"]
    assert not [key for key in s3.objects() if key.endswith(".history")]
    key = f"{SOURCE[1:]}/backup/demo/{label}/bundle/1"
    good = s3.get(key)
    s3.put(key, good[: len(good) // 2] + bytes(64) + good[len(good) // 2 + 64 :])
    assert "pgbackrest" in verify(False)["message"]
    s3.put(key, good)

    # Every checksum is right, but the index does not match its table.
    define = "create or replace function f(int) returns int immutable language plpgsql as 'begin return %s; end'"
    primary.sql(define % "$1")
    primary.sql("create table t as select generate_series(1, 1000) as n; create index on t (f(n))")
    primary.sql(define % "-$1")
    label = backup.take(cluster)
    result = verify(False)
    assert result["backup"] == label and "t_f_idx" in result["message"], result

    primary.ctl("switchover", "--force")
    new = cluster.wait_leader(other_than=primary)
    wait_for("the latest result on the new primary",
             lambda: "t_f_idx" in new.alarms().get("backup-verify-failed", ""), 90, 0.5)
    assert new.metric("pgvigil_backup_verify_success") == 0
    assert new.metric("pgvigil_backup_verify_duration_seconds") == result["duration_seconds"]
    context.settle()
    return result["message"]
