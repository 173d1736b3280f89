"""H1, H2: the sound copy wins, and a fault that a takeover cannot cure moves nothing."""
import contextlib
import json
import signal

import psycopg2

from lab import majors, upgrade
from lab.cluster import DATA, IMAGE, wait_for
from lab.docker import docker
from scenarios import evidence
from scenarios.members import psql, wait_alarm, wait_no_alarms
from scenarios.rejoin import PGDATA, catch_up, kill_postmaster, old_directories
from scenarios.stall import first_commit, holds, rejoined, stop_postmaster, up

from . import case, now

DAMAGED = "data-damaged"
FINDING = f"{PGDATA}/pgsql_tmp.pgvigil_damage.DS_Store"


def table_file(primary, standby, database):
    if database != "postgres":
        psql(primary, f"create database {database}")
    psql(primary, "create table kept as select generate_series(1, 500)", database)
    psql(primary, "vacuum freeze kept", database)
    primary.sql("checkpoint", timeout=60)
    catch_up(primary, standby)
    standby.sql("checkpoint", timeout=60)
    return PGDATA + "/" + psql(primary, "select pg_relation_filepath('kept')", database)


def replace_damaged(context, sound, damaged, database):
    assert context.cluster.wait_leader() is sound
    wait_alarm(damaged, DAMAGED, f"pgvigilctl reinit {damaged.name}")
    wait_for("the reinit", lambda: "Success" in sound.ctl("reinit", damaged.name, "--force", "--wait"), 120, 1)
    wait_no_alarms(sound, damaged)
    assert context.settle() is sound
    assert psql(damaged, "select count(*) from kept", database) == "500"


@case("damaged-standby-primary-reset", short=True)
def primary_reset(context):
    """The standby has lost a table and PG_VERSION. It waits for the primary, also after its own restart."""
    primary, standby = up(context, ttl=5)
    standby.exec("rm", table_file(primary, standby, "postgres"), f"{PGDATA}/base/5/PG_VERSION")
    wait_alarm(standby, "postgres-stalled")
    primary.kill()
    wait_alarm(standby, "no-primary", "damaged")
    standby.stop()
    standby.start()
    wait_alarm(standby, "no-primary", "damaged")
    primary.start()
    replace_damaged(context, primary, standby, "postgres")
    assert not evidence.planned(primary, "pg_rewind") and not evidence.planned(standby, "pg_promote")


@case("damaged-standby-unnoticed")
def unnoticed(context):
    """A file of another database is lost just before a switchover, and again before a crash."""
    primary, standby = up(context)
    path = table_file(primary, standby, "app")
    holds("the file and the last search grow older", 2, lambda: not standby.alarms())
    standby.exec("mv", path, "/tmp/file")
    primary.ctl("switchover", "--force", ok=False)
    assert context.cluster.wait_leader() is primary
    standby.exec("mv", "/tmp/file", path)
    wait_no_alarms(primary, standby)
    context.cluster.wait_sync()
    holds("no search is recent", 2, lambda: not standby.alarms())
    postmaster = primary.postmaster()
    standby.exec("rm", path)
    kill_postmaster(primary)
    wait_for("a new postmaster", lambda: primary.postmaster() not in (None, postmaster), 60)
    replace_damaged(context, primary, standby, "app")


@case("damaged-in-two-files")
def two_files(context):
    """One lost table is dropped, and replay creates the other's file again. The standby stays damaged."""
    primary, standby = up(context)
    primary.sql("create table dropped as select 1")
    path = table_file(primary, standby, "postgres")
    standby.exec("rm", path, PGDATA + "/" + psql(primary, "select pg_relation_filepath('dropped')"))
    standby.ctl("restart", standby.name, "--force")
    wait_alarm(standby, DAMAGED)
    primary.sql("update kept set generate_series = 0 where generate_series = 500; drop table dropped", timeout=30)
    catch_up(primary, standby)
    holds("the finding", 6, lambda: DAMAGED in standby.alarms())
    replace_damaged(context, primary, standby, "postgres")


@case("damaged-in-two-databases")
def two_databases(context):
    """The same across databases. A new sidecar knows the finding while PostgreSQL is down."""
    primary, standby = up(context)
    standby.exec("rm", table_file(primary, standby, "postgres"), table_file(primary, standby, "app"))
    standby.ctl("restart", standby.name, "--force")
    wait_for("both findings", lambda: len(json.loads(standby.exec("cat", FINDING))["lost"]) == 2, 60, 0.3)
    psql(primary, "update kept set generate_series = 0 where generate_series = 500", "app")
    psql(primary, "drop table kept")
    catch_up(primary, standby)
    holds("the finding", 6, lambda: DAMAGED in standby.alarms())
    primary.ctl("pause", "--wait")
    standby.kill()
    standby.start()
    wait_alarm(standby, DAMAGED)
    assert not standby.pids("postgres: startup")
    primary.ctl("resume", "--wait")
    replace_damaged(context, primary, standby, "app")


@case("damaged-primary-partly-repaired")
def partly_repaired(context):
    """Crash recovery creates two lost files again. The alarm lasts until both tables are dropped."""
    primary, standby = up(context)
    psql(primary, "create table other as select generate_series(1, 500)")
    paths = {"kept": table_file(primary, standby, "postgres"),
             "other": PGDATA + "/" + psql(primary, "select pg_relation_filepath('other')")}
    psql(primary, "insert into kept values (0); insert into other values (0)")
    primary.exec("rm", *paths.values())
    standby.stop()
    wait_for("both findings", lambda: len(json.loads(primary.exec("cat", FINDING))["lost"]) == 2, 60, 0.3)
    kill_postmaster(primary)
    wait_for("the recovery", lambda: int(psql(primary, "select count(*) from kept")) < 500, 60, 0.5)
    first, second = sorted(paths, key=lambda table: paths[table].removeprefix(PGDATA + "/") not in
                           primary.alarms()[DAMAGED])
    psql(primary, f"drop table {first}")
    wait_alarm(primary, DAMAGED, paths[second].removeprefix(PGDATA + "/"))
    psql(primary, f"drop table {second}")
    standby.start()
    wait_no_alarms(primary, standby)
    assert context.settle() is primary


@case("damaged-file-emptied")
def emptied(context):
    """An emptied table or index is found, but not a table that VACUUM has truncated before it updated pg_class."""
    primary, standby = up(context)
    for sql in ("create table gone as select 1", "vacuum freeze gone", "delete from gone"):
        psql(primary, sql)

    def is_truncated():
        psql(primary, "vacuum gone")
        return psql(primary, "select pg_relation_size('gone')") == "0"
    wait_for("the truncation", is_truncated, 60, 0.5)
    psql(primary, "update pg_class set relpages = 1, reltuples = 1, relallvisible = 1 where relname = 'gone'")
    psql(primary, "create table indexed (n int primary key)")
    index = PGDATA + "/" + psql(primary, "select pg_relation_filepath('indexed_pkey')")
    for path in (index, table_file(primary, standby, "app")):
        standby.exec("truncate", "-s0", path)
        standby.ctl("restart", standby.name, "--force")
        wait_alarm(standby, DAMAGED, path.removeprefix(PGDATA + "/"))
        psql(primary, f"update pg_class set relpages = 0 where relfilenode = {path.rpartition('/')[2]}",
             "postgres" if path == index else "app")
        holds("the finding outlasts new statistics", 5, lambda: DAMAGED in standby.alarms())
        if path == index:
            psql(primary, "reindex table indexed")
            wait_no_alarms(standby)
    replace_damaged(context, primary, standby, "app")
    assert DAMAGED not in primary.logs()


@case("damaged-table-shortened")
def shortened(context):
    """A lost later segment and a truncated one are found, and so is an emptied table that was never vacuumed.
    Statistics from before a truncation by VACUUM are no finding."""
    primary, standby = up(context)
    context.writer.stop()

    def create(name, pages):
        primary.sql(f"create table {name} (n int, pad char(900)) with (fillfactor = 10, autovacuum_enabled = off);"
                    f" insert into {name} select generate_series(1, {pages}), ''", timeout=600)
        primary.sql(f"analyze {name}", timeout=120)
        return psql(primary, f"select pg_relation_filepath('{name}')")

    create("shrunk", 20000)
    primary.sql("delete from shrunk where n > 10", timeout=120)

    def is_truncated():
        primary.sql("vacuum shrunk", timeout=120)
        return psql(primary, "select pg_relation_size('shrunk') / 8192") == "10"
    wait_for("the truncation", is_truncated, 180, 0.5)
    psql(primary, "update pg_class set relpages = 20000 where relname = 'shrunk'")
    faults = {"small": ("truncate -s0", create("small", 10)), "medium": ("truncate -s8M", create("medium", 20000)),
              "large": ("rm", create("large", 150000) + ".1")}
    primary.sql("checkpoint", timeout=300)
    standby.ctl("restart", standby.name, "--force", timeout=300)
    assert DAMAGED not in primary.logs()
    for name, (command, path) in faults.items():
        primary.exec(*command.split(), f"{PGDATA}/{path}")
        wait_alarm(primary, DAMAGED, path + " ")
        psql(primary, f"update pg_class set relpages = 0 where relname = '{name}'")
        first_segment = f"{PGDATA}/{path.removesuffix('.1')}"
        if name == "large":  # as after a write and a truncation by VACUUM
            primary.exec("sh", "-ec", f"touch {first_segment}; truncate -s 24K {first_segment}_fsm")
        holds("the finding outlasts new statistics", 5, lambda p=path: p + " " in primary.alarms()[DAMAGED])
        primary.sql(f"drop table {name}", timeout=120)
        wait_for("the end of the alarm", lambda: DAMAGED not in primary.alarms(), 60)
    assert DAMAGED not in standby.logs() and not context.writer.missing(standby)


@case("damaged-file-created-again")
def created_again(context):
    """Replay creates a lost file again, without its rows. The finding outlasts that and a restart."""
    primary, standby = up(context)
    path = table_file(primary, standby, "app")
    standby.exec("rm", path)
    wait_alarm(standby, DAMAGED)
    standby.stop()
    psql(primary, "insert into kept values (0); delete from kept where generate_series = 0", "app")
    standby.start()
    catch_up(primary, standby)
    assert int(psql(standby, "select count(*) from kept", "app")) < 500
    wait_alarm(standby, DAMAGED)
    holds("the alarm", 5, lambda: DAMAGED in standby.alarms())
    replace_damaged(context, primary, standby, "app")


@case("damaged-leader-is-not-copied")
def leader_is_not_copied(context):
    """After a manual failover to a damaged member, the sound copy is kept, and its alarm's command makes it lead."""
    sound, damaged = up(context, ttl=5)
    damaged.exec("rm", table_file(sound, damaged, "app"))
    context.writer.stop()
    damaged.cut_wal(sound)
    sound.sql("create table lonely ()", options="-c synchronous_commit=local")
    sound.kill()
    damaged.heal()
    wait_alarm(damaged, "no-primary", "pgvigilctl failover")
    damaged.ctl("failover", "--candidate", damaged.name, "--force")
    sound.start()
    wait_alarm(sound, DAMAGED, f"pgvigilctl failover --candidate {sound.name}")
    assert "damaged" in sound.ctl("reinit", sound.name, "--force", ok=False)
    damaged.stop()
    wait_alarm(sound, "no-primary", "pgvigilctl failover")
    sound.ctl("failover", "--candidate", sound.name, "--force")
    assert not evidence.planned(sound, "pg_rewind") and not context.writer.missing(sound)
    damaged.start()
    context.load(table="later", pause=0.02)
    context.cluster.wait_sync(120, standby=damaged)
    replace_damaged(context, sound, damaged, "app")


@case("damaged-postgres-database-alone")
def postgres_database_alone(context):
    """A primary without a standby stays routed, also after a crash, and hands over once a sound one is back."""
    primary, standby = up(context, ttl=5)
    table_file(primary, standby, "app")
    standby.stop()
    primary.exec("rm", f"{PGDATA}/base/5/PG_VERSION")

    def serves():
        psql(primary, "insert into kept values (0); delete from kept where generate_series = 0", "app")
        return primary.rest("/primary")[0] == primary.rest("/readiness")[0] == 200
    wait_alarm(primary, DAMAGED)
    holds("it serves", 8, serves)
    kill_postmaster(primary)
    wait_for("it serves again", serves, 60, 0.5)
    holds("it serves", 8, serves)
    standby.start()
    first_commit(context, standby, now())
    replace_damaged(context, standby, primary, "app")


@case("major-upgrade-missed-half-rewound")
def half_rewound(context):
    """A member returns without the old programs. Its half-rewound data and its unarchived WAL are moved aside."""
    cluster = context.make(**majors.V16_TO_17.options(lambda node, config: None), data=3)
    cluster.start()
    cluster.wait_leader(120)
    upgrade.wait_whole(cluster, 16)
    context.load(lanes=1, pause=0.02)
    late, segment = cluster.data[2], "000000010000000000000002"
    late.stop()
    late.on_volume(f"cd {DATA}/pg; mkdir -p data.unarchived; touch pgvigil/rewinding data.unarchived/{segment};"
                   " chown -R --reference=data data.unarchived pgvigil")
    cluster.wait_leader(other_than=late)
    upgrade.request(cluster, 17)
    upgrade.wait_end(cluster, "done")
    cluster.image = IMAGE
    late.recreate()
    upgrade.wait_whole(cluster, 17)
    assert old_directories(late) and not evidence.planned(late, "keep old data")
    assert late.exec("sh", "-c", f"ls {PGDATA}.unarchived.old-*").split() == [segment]
    context.settle()


@case("damage-not-seen-in-ddl")
def not_seen_in_ddl(context):
    """Tables and databases come and go while the standby searches after each broken stream. Nothing is reported."""
    primary, standby = up(context)
    churn = ("create table t (n serial primary key, t text);", "create unlogged table u (n serial primary key);",
             "create table p (n int primary key) partition by list (n);", "vacuum full t, pg_class;", "truncate t;",
             "insert into t select generate_series(1, 500);", "vacuum freeze t;", "delete from t;", "vacuum t;",
             "reindex table concurrently t;", "drop table t, u, p;")
    for _ in range(8):
        psql(primary, 'create database "base/1 x"')
        primary.signal("walsender replicator .*streaming", signal.SIGTERM)
        primary.exec("psql", "-v", "ON_ERROR_STOP=1", "host=/tmp password=demo-superuser dbname='base/1 x'",
                     stdin="\n".join(churn * 4))
        psql(primary, 'drop database "base/1 x"')
    assert context.settle() is primary
    assert DAMAGED not in primary.logs() + standby.logs()


@case("process-limit-reached")
def process_limit(context):
    """No process can be started while the open sessions commit. That raises an alarm, and nothing else."""
    primary, _ = up(context, ttl=5, dcs={"primary_stall_timeout": 10})
    postmaster = primary.postmaster()
    docker("update", "--pids-limit", "10", primary.container)
    with contextlib.suppress(psycopg2.OperationalError):
        primary.connect()
        raise AssertionError("the limit has no effect")
    wait_alarm(primary, "login-failing", "raise the limit")
    holds("it serves", 15, lambda: context.writer.wait_writes(10) and primary.rest("/primary")[0] == 200)
    docker("update", "--pids-limit", "10000", primary.container)
    wait_no_alarms(primary)
    assert context.settle() is primary and primary.postmaster() == postmaster


@case("stall-follows-the-clients")
def stall_follows(context):
    """A stall that recurs on the successor is not handed back, except by the alarm's command."""
    first, second = up(context, ttl=5, dcs={"primary_stall_timeout": 10})
    stop_postmaster(first)
    first_commit(context, second, now())
    rejoined(context, first)
    stop_postmaster(second)
    wait_alarm(second, "postgres-stalled", "pgvigilctl failover")
    holds("it leads", 12, lambda: context.cluster.key("leader") == second.name)
    first.ctl("failover", "--candidate", first.name, "--force")
    rejoined(context, second)
    assert context.settle() is first
