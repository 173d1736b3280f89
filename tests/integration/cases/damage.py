"""H1, H2: the sound copy wins, and a fault that a takeover cannot cure moves nothing."""
import contextlib
import json
import re
import threading
from pathlib import Path

import psycopg2

from lab.cluster import DATA, wait_for
from lab.docker import docker
from scenarios import evidence
from scenarios.members import psql, restart, wait_alarm, wait_no_alarms
from scenarios.rejoin import PGDATA, catch_up, kill_postmaster, old_directories
from scenarios.stall import first_commit, holds, rejoined, stop_postmaster, up

from . import case, now

DAMAGED = evidence.alarm("data-damaged")
STALLED = evidence.alarm("transfer-stalled")
FINDING = f"{PGDATA}/pgsql_tmp.pgvigil_damage.DS_Store"
RUNBOOK = Path(__file__).parents[3] / "docs/runbook.md"
OFTEN = {"damage_check_interval": 2}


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
    wait_alarm(standby, DAMAGED)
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
    """A routine search finds a lost file in another database. Neither a switchover nor a crash promotes that copy."""
    primary, standby = up(context, dcs=OFTEN)
    standby.exec("rm", table_file(primary, standby, "app"))
    wait_alarm(standby, DAMAGED)
    primary.ctl("switchover", "--force", ok=False)
    assert context.cluster.wait_leader() is primary
    postmaster = primary.postmaster()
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
    primary, standby = up(context, dcs=OFTEN)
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


def lose_index(primary, standby, *nodes):
    table_file(primary, standby, "scratch")
    psql(primary, "create index lost on kept (generate_series)", "scratch")
    path = PGDATA + "/" + psql(primary, "select pg_relation_filepath('lost')", "scratch")
    primary.sql("checkpoint", timeout=60)
    catch_up(primary, standby)
    standby.sql("checkpoint", timeout=60)
    for node in nodes:
        node.exec("mv", path, "/tmp/index")
    return path


@case("damage-not-seen-in-statistics")
def not_seen_in_statistics(context):
    """Statistics are restored onto the empty file of a failed CREATE INDEX CONCURRENTLY. The standby takes over."""
    primary, standby = up(context, dcs=OFTEN)
    psql(primary, "create table twice as select 1 n from generate_series(1, 2)")
    with contextlib.suppress(psycopg2.IntegrityError):
        primary.sql("create unique index concurrently failed on twice (n)", timeout=60)
    if int(psql(primary, "show server_version_num")) >= 180000:
        psql(primary, "select pg_restore_relation_stats('schemaname', 'public', 'relname', 'failed', 'relpages', 30)")
    else:
        psql(primary, "update pg_class set relpages = 30 where relname = 'failed'")
    assert psql(primary, "select relpages, pg_relation_size(oid) from pg_class where relname = 'failed'") == "30|0"
    holds("no finding", 6, lambda: DAMAGED not in primary.alarms() | standby.alarms())
    primary.kill()
    first_commit(context, standby, now())
    primary.start()
    assert context.settle() is standby and DAMAGED not in primary.logs() + standby.logs()


@case("damaged-on-both-members")
def on_both_members(context):
    """Both have lost one index. The standby takes over, also after its own crash, and the former primary is rewound."""
    primary, standby = up(context)
    lose_index(primary, standby, primary, standby)
    restart(standby)
    wait_alarm(standby, DAMAGED, "same damage")
    context.cluster.wait_sync()
    standby.cut_wal(primary)
    primary.sql("create table lonely ()", options="-c synchronous_commit=local")
    primary.kill()
    standby.heal()
    standby.kill()
    standby.start()
    first_commit(context, standby, now())
    primary.start()
    context.cluster.wait_sync(120, standby=primary)
    psql(standby, "reindex index lost", "scratch")
    wait_no_alarms(primary, standby)
    assert context.settle() is standby and evidence.planned(primary, "pg_rewind")


@case("damaged-on-both-after-switchover")
def on_both_after_switchover(context):
    """The former primary learns while it is down that its successor has the same damage, and remembers it."""
    old, new = up(context, dcs=OFTEN)
    lose_index(old, new, old, new)
    wait_alarm(new, DAMAGED, "same damage")
    context.cluster.wait_sync()
    old.ctl("switchover", "--force")
    context.cluster.wait_sync(120, standby=old)
    new.kill()
    old.kill()
    old.start()
    first_commit(context, old, now())
    assert not context.writer.stop().missing(old)


@case("damaged-leader-is-cloned")
def leader_is_cloned(context):
    """In strict mode, a new volume gets a copy of a primary that has lost an index. The file can be put back."""
    primary, standby = up(context, dcs={**OFTEN, "synchronous_mode_strict": True})
    path = lose_index(primary, standby, primary)
    wait_alarm(primary, DAMAGED)
    standby.kill()
    standby.on_volume(f"rm -r {DATA}/pg")
    standby.start()
    wait_alarm(standby, DAMAGED, "same damage")
    first_commit(context, primary, now())
    primary.exec("cp", "/tmp/index", path)
    wait_no_alarms(primary)
    replace_damaged(context, primary, standby, "scratch")


@case("damage-search-barred")
def search_barred(context):
    """doctor names a database that pg_hba.conf closes to the superuser. That holds no rewind."""
    primary, standby = up(context)
    table_file(primary, standby, "app")

    def set_hba(*first):
        for node in (primary, standby):
            config = context.cluster.config_of(node)
            config["postgresql"]["pg_hba"][:0] = first
            node.configure(config)
            node.ctl("reload", "--force", node.name)

    def unchecked():
        report = standby.ctl("doctor", ok=None)
        return [node for node in (primary, standby) if f'{node.name} cannot search' in report and '"app"' in report]
    assert not unchecked()
    set_hba("local app postgres reject", "host app postgres all reject")
    wait_for("doctor's findings", lambda: len(unchecked()) == 2, 60, 1)
    standby.cut_wal(primary)
    primary.sql("create table lonely ()", options="-c synchronous_commit=local")
    primary.kill()
    standby.heal()
    first_commit(context, standby, now())
    primary.start()
    assert context.settle() is standby and evidence.planned(primary, "pg_rewind")
    set_hba()
    wait_for("their end", lambda: not unchecked(), 60, 1)
    # Only a search meets a rule for a group.
    set_hba("local app +postgres reject", "host app +postgres all reject")
    primary.ctl("restart", "--force", primary.name)
    wait_for("the finding after a restart", lambda: primary in unchecked(), 60, 1)
    set_hba()
    wait_for("its end", lambda: not unchecked(), 60, 1)


@case("damage-search-is-rare")
def search_is_rare(context):
    """No member logs in to an owner's database, not even for a takeover, until the interval is shortened."""
    primary, standby = up(context, dcs={"damage_check_interval": 0})
    psql(primary, "create role owner login createdb password 'owner'")
    psql(primary, "create database app")

    def sessions(node):
        return int(psql(node, "select sessions from pg_stat_database where datname = 'app'"))

    def drops():
        primary.exec("psql", "-v", "ON_ERROR_STOP=1", "host=/tmp user=owner password=owner dbname=postgres",
                     stdin="create database mine; drop database mine with (force);")
        return sessions(primary) == 0
    holds("no search", 12, drops)
    context.cluster.wait_sync()
    primary.kill()
    first_commit(context, standby, now())
    holds("no search", 2, lambda: sessions(standby) == 0)
    standby.ctl("edit-config", "--force", "-s", "damage_check_interval=1")
    wait_for("routine searches", lambda: sessions(standby) >= 2, 60, 0.5)
    primary.start()
    assert context.settle() is standby


@case("damaged-file-created-again")
def created_again(context):
    """Replay creates a lost file again, without its rows. The finding outlasts that and a restart."""
    primary, standby = up(context, dcs=OFTEN)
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


def clone_with_files_recreated(primary, standby, paths):
    """The lost files exist again, without their rows, and the standby cannot go on."""
    standby.stop()
    primary.stop()
    primary.on_volume(f"touch {' '.join(paths)}")
    primary.start()
    standby.on_volume(f"touch {DATA}/pg/pgvigil/rewinding")
    standby.start()


@case("damaged-clone-inherits")
def clone_inherits(context):
    """A standby that cannot go on moves its data aside, and clones a leader whose lost file exists again."""
    primary, standby = up(context, dcs=OFTEN)
    path = table_file(primary, standby, "app")
    primary.exec("rm", path)
    wait_alarm(primary, DAMAGED)
    clone_with_files_recreated(primary, standby, [path])
    wait_alarm(standby, DAMAGED, "same damage")
    assert old_directories(standby)
    context.cluster.wait_sync(120, standby=standby)
    holds("the alarm", 5, lambda: DAMAGED in standby.alarms())
    psql(primary, "drop table kept", "app")
    wait_for("the repair", lambda: all(DAMAGED not in node.alarms() for node in (primary, standby)), 60, 0.5)
    assert context.settle() is primary


@case("damaged-clone-inherits-many")
def clone_inherits_many(context):
    """The leader has published only a digest, and its files exist again. The clone is damaged until its reinit."""
    primary, standby = up(context, dcs=OFTEN)
    primary.sql("; ".join(f"create table many{n} as select 1" for n in range(40)))
    primary.sql("checkpoint", timeout=60)
    many = "from pg_class where relname ~ '^many'"
    paths = [f"{PGDATA}/{path}" for (path,) in primary.sql(f"select pg_relation_filepath(oid) {many}")]
    primary.exec("rm", *paths)
    wait_for("all findings", lambda: primary.exec("cat", FINDING).count("filenode") == len(paths), 60, 0.3)
    clone_with_files_recreated(primary, standby, paths)
    wait_alarm(standby, DAMAGED, "Repair the leader")
    assert old_directories(standby)
    wait_for("the stream", lambda: primary.sql("select 1 from pg_stat_replication"), 60, 0.3)
    primary.sql("drop table " + ", ".join(f"many{n}" for n in range(40)), timeout=60)
    wait_for("the leader's repair", lambda: DAMAGED not in primary.alarms(), 60, 0.3)
    assert DAMAGED in standby.alarms()
    assert "Success" in primary.ctl("reinit", standby.name, "--force", "--wait")
    wait_for("the end of the alarm", lambda: DAMAGED not in standby.alarms(), 60, 0.3)
    assert context.settle() is primary


@case("damaged-leader-is-not-copied")
def leader_is_not_copied(context):
    """After a failover to unnoticed damage, the sound copy is kept, and its alarm's command makes it lead."""
    sound, damaged = up(context, ttl=5)
    damaged.exec("rm", table_file(sound, damaged, "app"))
    context.writer.stop()
    damaged.cut_wal(sound)
    sound.sql("create table lonely ()", options="-c synchronous_commit=local")
    sound.kill()
    damaged.heal()
    context.cluster.wait_leader(other_than=sound)
    sound.start()
    wait_alarm(sound, DAMAGED, f"pgvigilctl failover --candidate {sound.name}")
    assert "damaged" in sound.ctl("reinit", sound.name, "--force", ok=False)
    damaged.stop()
    wait_alarm(sound, "no-primary", "pgvigilctl failover")
    sound.ctl("failover", "--candidate", sound.name, "--force")
    assert psql(sound, "select count(*) from lonely") == "0" and not context.writer.missing(sound)
    damaged.start()
    context.load(table="later", pause=0.02)
    context.cluster.wait_sync(120, standby=damaged)
    replace_damaged(context, sound, damaged, "app")


def lock_catalog(context, node, database):
    """A search of that database waits until the returned connection is closed."""
    connection = node.connect(dbname=database, timeout=10, options="-c synchronous_commit=local")
    context.more.append(connection.close)
    connection.cursor().execute("lock table pg_index")
    return connection


def diverge(context, old, new):
    """Leaves `old` stopped, with a commit that the new leader lacks."""
    new.cut_wal(old)
    old.sql("create table lonely ()", options="-c synchronous_commit=local")
    old.kill()
    new.heal()
    first_commit(context, new, now())


def awaits_search(node):
    return evidence.message("has searched its databases") in str(node.rest("/patroni")[1])


@case("damage-search-is-slow")
def search_is_slow(context):
    """The leader's search takes over a minute, and finds a lost file in the last database. The sound copy is kept."""
    sound, damaged = up(context, ttl=5)
    names = ("first", "second", "third")
    for name in names:
        psql(sound, f"create database {name}")
    damaged.exec("rm", table_file(sound, damaged, "app"))
    diverge(context, sound, damaged)
    locks = [lock_catalog(context, damaged, name) for name in names]
    sound.start()
    wait_for("the wait", lambda: awaits_search(sound), 60, 0.3)
    assert damaged.signal("^[^ ]*pgvigil-sidecar ", 9)
    for lock in locks:
        holds("the wait", 22, lambda: STALLED not in sound.alarms())
        assert awaits_search(sound)
        lock.close()
    wait_alarm(sound, DAMAGED, f"pgvigilctl failover --candidate {sound.name}")
    psql(damaged, "drop table kept", "app")
    assert context.settle() is damaged


@case("damage-search-is-stuck")
def search_is_stuck(context):
    """A database cannot be searched. The former primary keeps its data until the alarm's command is run."""
    old, new = up(context, ttl=5, dcs=OFTEN)
    psql(old, "create database app")
    catch_up(old, new)
    diverge(context, old, new)
    lock = lock_catalog(context, new, "app")
    old.start()
    command = f"pgvigilctl reinit {old.name} --force"
    wait_for("the alarm", lambda: command in old.alarms()[STALLED], 150, 0.5)
    assert '"app"' in old.alarms()[STALLED] and not old.pids("postgres: startup")
    new.ctl("pause", "--wait")
    wait_for("the end of the plan", lambda: not awaits_search(old), 60, 0.3)
    new.ctl("resume", "--wait")
    wait_for("the alarm again", lambda: command in old.alarms()[STALLED], 60, 0.5)
    old.ctl(*command.split()[1:])
    context.cluster.wait_sync(120, standby=old)
    lock.close()
    wait_no_alarms(old, new)
    assert context.settle() is new


@case("damage-search-other-encoding")
def search_other_encoding(context):
    """A login needs the bytes of a database's name as they are stored, here in LATIN1."""
    def edit(node, config):
        if not node.witness:
            config["bootstrap"]["initdb"] = [{"encoding": "LATIN1"}, {"locale": "C"}]
    old, new = up(context, ttl=5, edit=edit)
    old.sql('create database "büro"')
    assert old.sql("select octet_length(datname) from pg_database where datname ~ '^b'") == [(4,)]
    catch_up(old, new)
    diverge(context, old, new)
    old.start()
    context.cluster.wait_sync(60, standby=old)
    new.sql('drop database "büro"', timeout=60)  # the final comparison logs in with UTF-8
    assert evidence.planned(old, "pg_rewind") and context.settle() is new


@case("damage-search-behind-commit")
def search_behind_commit(context):
    """In strict mode, a commit keeps a catalog locked and waits for the member. The runbook's steps end both waits."""
    old, new = up(context, ttl=5, dcs={"synchronous_mode_strict": True})
    psql(old, "create database app")
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("create table lonely ()", options="-c synchronous_commit=local")
    old.kill()
    new.heal()
    context.cluster.wait_leader(60, other_than=old)
    wait_for("the search after the promotion", lambda: new.sql(
        "select not pg_is_in_recovery() and count(*) = 0 from pg_stat_activity where datname = 'app'")[0][0], 60, 0.3)
    committer = new.connect(dbname="app", timeout=10)
    context.more.append(committer.close)

    def commit():
        with contextlib.suppress(psycopg2.Error):
            committer.cursor().execute("create table waited (); lock table pg_index; commit")
    threading.Thread(target=commit, daemon=True).start()
    waiting = "select pid from pg_stat_activity where datname = 'app' and wait_event = 'SyncRep'"
    [(pid,)] = wait_for("the waiting commit", lambda: new.sql(waiting), 30, 0.2)
    old.start()
    wait_for("the alarm", lambda: '"app"' in old.alarms()[STALLED], 150, 0.5)
    query = re.search(r"^SELECT pid, datname[^;]*", RUNBOOK.read_text(), re.MULTILINE)[0]
    assert wait_for("the blocker", lambda: [row[0] for row in new.sql(query)], 60, 0.3) == [pid]
    assert "turn strict mode off" in old.alarms()[STALLED]
    new.ctl("edit-config", "--force", "-s", "synchronous_mode_strict=false")
    context.cluster.wait_sync(120, standby=old)
    assert context.settle() is new and evidence.planned(old, "pg_rewind") and not old_directories(old)
    assert psql(old, "select count(*) from waited", "app") == "0"


@case("damage-search-beside-failing-clone")
def search_beside_failing_clone(context):
    """Each attempt of another member's clone asks for a search, sooner than one can end. The rewind still follows."""
    def edit(node, config):
        if node.name == "n3":
            config["postgresql"].update(create_replica_methods=["broken"], broken={"command": "/bin/false"})
    cluster = context.make(data=3, edit=edit)
    cluster.start(cluster.voters)
    old = cluster.wait_leader(120)
    new, empty = (node for node in cluster.data if node is not old)
    empty.start()
    cluster.wait_sync(120, standby=new)
    cluster.wait_three_voters()
    context.load(pause=0.02)
    for number in range(15):
        psql(old, f"create database slow{number}")
    catch_up(old, new)
    diverge(context, old, new)
    new.ctl("edit-config", "--force", "-p", "pre_auth_delay=1")
    wait_for("slow logins", lambda: new.sql("show pre_auth_delay") == [("1s",)], 30, 0.3)
    attempts = empty.logs().count("clone: broken")
    old.start()
    wait_for("the wait", lambda: awaits_search(old), 60, 0.3)
    cluster.wait_sync(180, standby=old)
    assert evidence.planned(old, "pg_rewind") and STALLED not in old.logs()
    assert empty.logs().count("clone: broken") > attempts
    new.ctl("edit-config", "--force", "-p", "pre_auth_delay=null")
    wait_for("every row", lambda: not context.writer.missing(old), 60, 0.5)


@case("damage-search-is-repeated")
def search_is_repeated(context):
    """The first attempts in a database are canceled. The rewind follows the one that succeeds."""
    old, new = up(context, ttl=5)
    psql(old, "create database app")
    catch_up(old, new)
    diverge(context, old, new)
    lock = lock_catalog(context, new, "app")
    old.start()

    def skipped():
        new.sql("select pg_terminate_backend(pid) from pg_locks where not granted")
        return '"app"' in new.rest("/patroni")[1]["pgvigil"]["unchecked"]
    wait_for("a failed search", skipped, 60, 0.3)
    holds("the wait", 6, lambda: awaits_search(old))
    lock.close()
    assert context.settle() is new and evidence.planned(old, "pg_rewind") and not old_directories(old)
    assert "unchecked" not in new.rest("/patroni")[1]["pgvigil"] and STALLED not in old.logs()


@case("damaged-postgres-database-alone")
def postgres_database_alone(context):
    """A primary without a standby stays routed, also after a crash, and hands over only on request."""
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
    context.cluster.wait_sync()
    holds("it serves", 15, serves)
    primary.ctl("switchover", "--force")
    replace_damaged(context, standby, primary, "app")


@case("damage-not-seen-in-ddl")
def not_seen_in_ddl(context):
    """Tables and databases come and go while the standby searches every second. Nothing is reported."""
    primary, standby = up(context, dcs={"damage_check_interval": 1})
    churn = ("create table t (n serial primary key, t text);", "create unlogged table u (n serial primary key);",
             "create table p (n int primary key) partition by list (n);", "vacuum full t, pg_class;", "truncate t;",
             "insert into t select generate_series(1, 500);", "vacuum freeze t;", "delete from t;", "vacuum t;",
             "reindex table concurrently t;", "drop table t, u, p;")
    for _ in range(8):
        psql(primary, 'create database "base/1 x"')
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
