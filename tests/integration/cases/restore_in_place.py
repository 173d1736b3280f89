"""pgvigilctl restore."""
import contextlib
import json
import os
import re
import signal
import ssl
import time

import psycopg2
import pytest

from lab import backup, loop_disk, upgrade
from lab.cluster import BIN, DATA, PASSWORDS, wait_for
from lab.docker import docker
from lab.pooler import Clients, accept_poolers, create_app, start_pooler
from lab.proc import SIDECAR
from lab.tls import FILES, put_files
from lab.upgrade import PGDATA, WAL, WORK
from scenarios import roles
from scenarios.archive import wait_quiet
from scenarios.backups import VOLUME
from scenarios.certificates import Authority, use_tls_in_test
from scenarios.in_place import (
    COPYING,
    PLAIN,
    REPLAYING,
    Moment,
    check_restored,
    findings,
    leftovers,
    make,
    other,
    record,
    request,
    request_held,
    restore,
    start,
    step,
    steps,
)
from scenarios.members import wait_alarm
from scenarios.restore import archive_all, lose_everything
from scenarios.standby_cluster import hosts, put_in_site_b, standby_leader

from . import case


@case("restore-in-place")
def dropped_table(context):
    """A table is dropped after a failover. The restored history then survives a failover and reaches the backups."""
    cluster = make(context, accept_poolers)
    first = start(context)
    create_app(first)
    pooler = start_pooler(cluster)
    first.ctl("switchover", "--force")
    primary = cluster.wait_healthy()
    with Clients(pooler, count=2, pause=0.1) as clients, contextlib.closing(pooler.connect()) as idle:
        moment = step(context, "a")
        primary.sql("drop table steps")
        said = cluster.witness.ctl("restore", "--time", moment.text, answers="demo\n")
        print(said)
        assert "restore --latest --timeline 2" in said
        check_restored(context, moment, "a")
        clients.wait_writes()
        with pytest.raises(psycopg2.Error):
            idle.cursor().execute("select 1")
    report = backup.wait_backups(primary, ["full", "full"])
    assert report["recoverable_from"] == report["backups"][0]["stop"] + 1, report
    assert "restore-unfinished" in findings(primary) and leftovers(primary)
    restore(primary, "--finish")
    wait_for("the removal of the old data", lambda: not leftovers(primary) + leftovers(first), 30, 0.5)
    assert "restore-unfinished" not in findings(primary)

    os.kill(primary.postmaster(), signal.SIGKILL)
    assert cluster.wait_leader(other_than=primary) is first
    step(context, "b")
    backup.take(cluster)
    backup.wait_backups(first, ["full", "full", "incr"])
    context.settle()
    cluster.witness.exec("pgvigil-restore", "verify", "--scratch=/tmp", "--stanza=demo",
                         f"--config-path={backup.CONFIG_PATH}", timeout=180)
    assert cluster.witness.exec("sh", "-ec", PLAIN, timeout=120).split()[-1] == "ab"
    wait_quiet(*cluster.data)


@case("restore-in-place-again")
def again(context):
    """In strict mode: a target before a failover is too early, a later one follows, and then the undo."""
    cluster = make(context, upgrade.with_wal_directory, dcs={"synchronous_mode_strict": True})
    first = start(context)
    early = step(context, "a")
    first.ctl("switchover", "--force")
    primary = cluster.wait_healthy()
    later = step(context, "b")
    lsn = primary.sql("select pg_create_restore_point('it''s')::text")[0][0]
    step(context, "c")
    backup.take(cluster)
    primary.sql("create unlogged table cache as select 'unlogged row' as note")

    undo = re.findall(r"from the archive: pgvigilctl restore (.*)", restore(primary, "--time", early.text))[0]
    history = check_restored(context, early, "a")
    step(context, "x")
    assert "ambiguous" in restore(primary, "--lsn", lsn, ok=False)
    assert undo in restore(primary, "--time", later.text)
    check_restored(context, later, "ab", history=history)
    restore(primary, *undo.split())
    check_restored(context, Moment(history[-1].at + 1, "", history[-1].at), "abc", history=history)
    assert "unlogged row" in primary.exec("sh", "-c", f"""cd $(ls -d {PGDATA}.abandoned/* | head -n 1)
        echo 'table cache' | {BIN}/postgres --single -D . -c config_file=/dev/null postgres""")
    context.settle()
    wait_quiet(*cluster.data)
    restore(primary, "--finish")
    wait_for("the removal of the old data", lambda: not leftovers(primary), 30, 0.5)


@case("restore-in-place-refused")
def refused(context):
    """Refusals leave the primary running. After a failure or a cancellation, it serves again with every row."""
    cluster = make(context, disk_mb=900)
    primary = start(context)
    moment, postmaster = step(context, "a"), primary.postmaster()
    primary.sql("create unlogged table cache as select 1")
    for words, *target in (("invalid target time", "--time", "2026-13-45 14:30:00+00"),
                           ("no time zone", "--time", moment.text[:19]),
                           ("recoverable window", "--time", "2001-01-01 00:00:00Z"),
                           ("after the last archived", "--time", "2101-01-01 00:00:00Z"),
                           ("after the last archived", "--lsn", "FF/0"),
                           ("no backup leads", "--latest", "--timeline", "7"),
                           ("exactly one", "--latest", "--name", "x"),
                           ("no restore", "--cancel")):
        assert words in restore(primary, *target, ok=False), target
    assert "Aborted" in primary.ctl("restore", "--latest", answers="y\n", ok=False)
    assert primary.rest("/pgvigil/restore", "POST", {"latest": True}, auth=False)[0] == 401
    for body in ({}, {"time": 1}, {"latest": True, "tmie": ""}, {"latest": True, "accept": ["all"]},
                 {"name": "x" * 64}):
        assert primary.rest("/pgvigil/restore", "POST", body)[0] == 400, body
    for node in cluster.data:
        node.exec("sh", "-c", f"fallocate -l $(($(df -m --output=avail {DATA} | tail -n 1) - 90))M {DATA}/filler")
        assert re.search(r"needs \d+ MB", restore(primary, "--time", moment.text, ok=False))
        node.exec("rm", f"{DATA}/filler")
    assert "discarded" in restore(primary, "--time", moment.text, "--check")
    assert primary.postmaster() == postmaster and cluster.key("pgvigil/upgrade") is None

    assert "was not found" in restore(primary, "--name", "mistyped", ok=False)
    context.writer.wait_writes()
    request_held(primary, REPLAYING, time=moment.text)
    wait_for("the progress", lambda: "replaying" in str(primary.rest("/pgvigil/operations")), 20, 0.3)
    restore(cluster.witness, "--cancel")
    assert context.settle() is primary and primary.sql("table cache") == [(1,)]
    assert not leftovers(primary) and not primary.pids("^sleep 601|pgvigil-restore\\.")
    primary.sql("create database doomed", timeout=30)
    before_drop = primary.sql("select clock_timestamp()::text")[0][0]
    primary.sql("drop database doomed", timeout=30)
    assert "DROP DATABASE" in restore(primary, "--time", before_drop, ok=False)
    assert cluster.wait_healthy() is primary
    assert not primary.exec("find", "/shared", "-path", "*/archive/*", "-name", "00000002*")
    wait_quiet(*cluster.data)


def interrupted(context, power, renamed, made):
    cluster = make(context, upgrade.with_wal_directory)
    if power:
        loop_disk.build_image()
    disks = {node: loop_disk.LoopDisk(node, "ext4") for node in cluster.data if power}
    for node in disks:  # it has a new container
        backup.configure(node, VOLUME)
    start(context)
    moment = step(context, "a")
    step(context, "b")

    def fail(node, hold=None):
        if power:
            disks[node].lose_power()
        assert node.signal("." if power else SIDECAR, signal.SIGKILL)
        if hold:
            hold.close()
        if power:
            docker("wait", node.container)
            node.start()

    for where in (COPYING, REPLAYING):
        primary = cluster.wait_healthy()
        request_held(primary, where, time=moment.text)
        fail(primary)
        assert "interrupted" in upgrade.wait_end(cluster, "failed")
        context.writer.wait_writes(60)
        assert not context.writer.missing(cluster.wait_healthy()) and not leftovers(primary)

    primary = cluster.wait_healthy()
    with contextlib.ExitStack() as first, contextlib.ExitStack() as second:
        first.enter_context(upgrade.held_at_rename(primary, renamed, after=made is not None))
        second.enter_context(upgrade.held_at_rename(other(primary), WAL, after=True))
        request(primary, time=moment.text)
        wait_for("the commit", lambda: record(cluster)["phase"] == "committed", 90, 0.3)
        wait_for("the rename", lambda: primary.exec("ls", "-d", made or renamed), 30)
        fail(primary, first)
        wait_for("the standby's rename", lambda: other(primary).exec("ls", "-d", f"{WAL}.upgrade/old"), 90, 0.3)
        fail(other(primary), second)
    upgrade.wait_end(cluster, "done")
    check_restored(context, moment, "a")
    step(context, "c")
    archive_all(context.settle())
    assert cluster.witness.exec("sh", "-ec", PLAIN, timeout=120).split()[-1] == "ac"


@case("restore-in-place-sidecar-dies")
def sidecar_dies(context):
    """While files are copied, during the replay, and while there is no data directory."""
    interrupted(context, False, PGDATA, f"{WORK}/old")


@case("restore-in-place-power-loss")
def power_loss(context):
    """At the same two steps, and just after the commit. Unsynced data is lost."""
    interrupted(context, True, f"{WORK}/linking", None)


@case("restore-in-place-member-returns")
def member_returns(context):
    """In asynchronous mode, a member misses two restores and a canceled one, and returns while the leader is down."""
    cluster = make(context, upgrade.with_wal_directory)
    primary = start(context)
    standby = other(primary)
    primary.ctl("edit-config", "--force", "-s", "synchronous_mode=false")
    moment = step(context, "a")
    step(context, "b")
    primary.sql("select pg_create_restore_point('it''s')")
    step(context, "c")
    standby.stop()
    restore(primary, "--time", moment.text)
    restore(primary, "--name", "it's")
    assert steps(primary) == "ab"
    request_held(primary, COPYING, latest=True)
    restore(primary, "--cancel")
    context.writer.wait_writes()
    wait_for("asynchronous mode", lambda: cluster.key("sync") is None, 30)
    primary.kill()
    standby.start()
    backup.start(standby)
    wait_alarm(standby, "no-primary", "pgvigilctl restore --accept unarchived")
    standby.ctl("failover", "--candidate", standby.name, "--force", ok=False)
    assert not standby.postmaster() and not cluster.key("leader") and standby.rest("/replica")[0] == 503

    assert "unarchived" in restore(standby, "--time", moment.text, ok=False)
    restore(standby, "--time", moment.text, "--accept", "unarchived")
    primary.start()
    standby.ctl("edit-config", "--force", "-s", "synchronous_mode=true")
    assert cluster.wait_healthy() is standby
    check_restored(context, moment, "a")
    assert primary.exec("sh", "-c", f"ls -d {PGDATA}.old-*"), "it may have had commits that were not archived"
    context.settle()


def with_tls(node, config):
    config["pgvigil"]["tls"] = {"mode": "require", "restapi": True, **FILES}
    if not node.witness:
        config["postgresql"]["pg_hba"].insert(1, "host all all all scram-sha-256 # hostssl with require_client_tls")


@case("restore-in-place-total-loss")
def total_loss(context):
    """The alarm's command brings back a lost cluster: over a new, empty database, and while initdb is refused."""
    cluster = make(context, upgrade.with_wal_directory, with_tls)
    authority = Authority(context)
    use_tls_in_test(cluster)
    for node in cluster.nodes:
        node.rest_tls = ssl.create_default_context(cafile=authority.ca)
        node.rest_tls.verify_flags &= ~ssl.VERIFY_X509_STRICT  # the tests' CA has no keyUsage
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    primary = start(context)
    identifier, command = cluster.key("initialize"), "restore --latest --accept predecessor"
    settings = json.loads(cluster.key("config"))
    assert settings["require_https"] and settings["require_client_tls"]
    for names, alarm in (("a", "backup-failing"), ("ab", "operation-failed")):
        step(context, names[-1])
        lost = context.writer.stop()
        archive_all(primary)
        lose_everything(context)
        for node in cluster.nodes:
            node.create()
            put_files(node.container, authority.issue(f"IP:{node.ip}"))
            backup.configure(node, VOLUME)
        for node in cluster.data if alarm == "operation-failed" else ():
            state = cluster.config_of(node)["pgvigil"]["state_dir"]
            node.on_volume(f"mkdir -pm700 {state}; touch {state}/had-data; chown -R postgres: {DATA}")
        cluster.start()
        backup.start(*cluster.data)
        wait_alarm(cluster.wait_healthy() if alarm == "backup-failing" else cluster.data[0], alarm, command)
        assert "permanently lost" in restore(cluster.witness, "--latest", ok=False)
        restore(cluster.witness, *command.split()[1:])
        primary = cluster.wait_healthy()
        assert cluster.key("initialize") == identifier
        assert all(steps(node) == names and not lost.missing(node) for node in cluster.data)
        context.load(lanes=1, pause=0.03, table=f"load_{names}")
        report = backup.wait_backups(primary, ["full"] * (len(names) + 1))
        assert report["recoverable_from"] == report["backups"][0]["stop"] + 1, report
        wait_quiet(*cluster.data)
        assert json.loads(cluster.key("config")) == settings, "no alarm names the settings that were lost"
        with pytest.raises(psycopg2.Error, match="rejects connection"):
            psycopg2.connect(host=primary.ip, user="postgres", password=PASSWORDS["postgres"], sslmode="disable")
    forgotten = record(cluster)
    forgotten["restored"]["id"] -= 2 * 86400 * 1000
    cluster.etcd("put", "/service/demo/pgvigil/upgrade", json.dumps(forgotten))
    wait_alarm(primary, "backup-failing", "pgvigilctl restore --finish")
    restore(primary, "--finish")
    wait_quiet(*cluster.data)
    context.settle()


def two_standby_clusters(node, config):
    if node.name in ("n3", "n4"):
        put_in_site_b(node, config, {"host": hosts(node.cluster.data[:2]), "port": 5432})
        config["scope"] = node.name
        config["bootstrap"]["dcs"]["postgresql"]["use_pg_rewind"] = False


@case("restore-in-place-surroundings")
def surroundings(context):
    """Passwords and settings are today's. A slot, a subscription and standby clusters do not go on in silence."""
    cluster = make(context, roles.use_file, two_standby_clusters, data=4,
                   dcs={"postgresql": {"parameters": {"wal_level": "logical"}},
                        "slots": {"cdc": {"type": "logical", "database": "postgres", "plugin": "pgoutput"}}})
    streaming, reading = context.damaged = cluster.data[2:]
    primary = start(context, cluster.voters)
    for node in (streaming, reading):
        node.configure({**cluster.config_of(node), "backup": {}})
        node.start()
    command = f"pgbackrest --config-path={backup.CONFIG_PATH} --stanza=demo --pg1-path={PGDATA} archive-get %f %p"
    source = {"host": None, "port": None, "restore_command": command}
    assert standby_leader([reading]).rest("/config", "PATCH", {"standby_cluster": source})[0] == 200
    standby_leader([streaming])

    def declare(password):
        roles.write(cluster, roles.PASSWORD_FILE, password)
        roles.write(cluster, roles.FILE, f"roles: [{{name: shop, login: true, password_file: {roles.PASSWORD_FILE}}}]")
        wait_for("the declared password", lambda: roles.logs_in(primary, "shop", password), 30, 0.3)
    declare("then")
    extension = f"{PGDATA}/extension"
    primary.exec("sh", "-c", f"mkdir {extension}; echo then >{extension}/keys")
    backup.take(cluster)
    backup.wait_backups(primary, ["full", "incr"])
    for node in cluster.data[:2]:
        node.exec("sh", "-c", f"mkdir -p {extension}; echo now | tee {extension}/keys {extension}/later")
        node.exec("tee", f"{PGDATA}/server.key", stdin=node.name)
    primary.sql("select pg_create_physical_replication_slot('barman')")
    primary.sql("create subscription news connection 'host=/nowhere' publication p with (connect = false)")
    primary.sql("alter subscription news enable")
    with contextlib.closing(primary.connect()) as connection:
        connection.autocommit = True
        cursor = connection.cursor()
        cursor.execute("insert into steps values ('a');"
                       + "".join(f"alter role {r} password 'then';" for r in PASSWORDS))
        before = time.monotonic()
        cursor.execute("select clock_timestamp()::text")
        moment = Moment(before, cursor.fetchone()[0], time.monotonic())
        cursor.execute("".join(f"alter role {role} password '{now}';" for role, now in PASSWORDS.items()))
    declare("now")
    primary.exec("tee", "-a", f"{PGDATA}/postgresql.base.conf", stdin="work_mem = 7MB\n")
    step(context, "b")
    assert "barman, cdc" in restore(primary, "--time", moment.text, ok=False)
    archive_all(primary)
    wait_for("the last step in the standby clusters", lambda: steps(streaming) == steps(reading) == "ab", 60, 0.5)

    assert "subscription news" in restore(primary, "--time", moment.text, "--accept", "slots")
    check_restored(context, moment, "a", cluster.data[:2])
    for node in cluster.data[:2]:
        assert node.exec("sh", "-c", f"cat {extension}/* {PGDATA}/server.key").split() == ["then", node.name]
    assert all(roles.logs_in(primary, *login) for login in (*PASSWORDS.items(), ("shop", "now")))
    assert primary.sql("select current_setting('work_mem'), subenabled from pg_subscription") == [("7MB", False)]
    wait_for("the slot's alarm", lambda: any("cdc" in text for text in primary.alarms().values()), 30, 0.5)
    assert not primary.sql("select from pg_replication_slots where slot_name = 'cdc'")
    for node in (streaming, reading):
        wait_alarm(node, "reinit-required")
    assert "standby cluster" in restore(streaming, "--latest", ok=False)
    context.settle()


@case("restore-in-place-damaged")
def damaged(context):
    """Every member has lost a table's file. The end of the archive has it, and every commit."""
    cluster = make(context, dcs={"damage_check_interval": 5})
    primary = start(context)
    step(context, "a")
    path = primary.sql("select pg_relation_filepath('steps')")[0][0]
    for node in (primary, other(primary)):
        node.sql("checkpoint", timeout=30)
        node.exec("rm", f"{PGDATA}/{path}")
    wait_alarm(primary, "data-damaged")
    restore(primary, "--latest")
    context.settle()
    assert [steps(node) for node in cluster.data] == ["a", "a"]
    wait_quiet(*cluster.data)
