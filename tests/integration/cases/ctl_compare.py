"""pgvigilctl compare finds what a member has lost, and nothing else."""
import concurrent.futures
import os
import subprocess

from lab import verdict
from lab.cluster import CLIENT_BIN, DATA, PASSWORDS, wait_for
from lab.session import Session
from scenarios.compare import DIFFERENT, EQUAL, FAILED, INCOMPLETE, compare, tables
from scenarios.standby_cluster import two_sites, wait_site

from . import case

SCHEMA = """
create table short with (autovacuum_enabled = off) as select n from generate_series(1, 100000) n;
create table stale with (autovacuum_enabled = off) as select n from generate_series(1, 100) n;
create table lost with (autovacuum_enabled = off) as select 1 n;
create table "Odd; ""name"" %s" as select now() t, 1::money s, null::int page, 'x' hash;
create table no_columns ();
create unlogged table scratch (n int);
create materialized view empty as select 1 with no data;
create table parted (n int) partition by list (n);
create table part partition of parted default;
"""
CHURN = """\\set n random(1, 20000)
set synchronous_commit = off;
update busy set v = v + 1 where n = :n;
set synchronous_commit = on;
begin; savepoint s; update busy set v = v + 1 where n = :n; commit;
\\if :client_id = 0 and :n % 10 = 0
begin; truncate changing; insert into changing select generate_series(1, 3000); commit;
alter table changing add extra int default 1;
alter table changing drop extra;
create table brief as select 1; vacuum busy; drop table brief;
\\endif
"""


def own_time_zone(node, config):
    if node.name == "n1":
        config["postgresql"]["parameters"]["timezone"] = "Asia/Tokyo"


def up(context, **options):
    cluster = context.up(**options)
    context.load(lanes=1, pause=0.05)
    primary = cluster.leader()
    return primary, cluster.node(cluster.sync_standbys()[0])


@case("compare-finds-losses")
def finds_losses(context):
    """A truncated, an outdated and a missing file are found with exact counts; mistakes get a clear error."""
    primary, standby = up(context, edit=own_time_zone)
    primary.sql(SCHEMA, timeout=60)
    status, report = compare(standby)
    assert (status, set(tables(report, "not checked"))) == (EQUAL, {"public.scratch", "public.empty"}), report
    assert tables(report, "equal")["public.short"]["rows"] == 100000
    status, report = compare(primary, "--table", "parted", "--table", 'public."Odd; ""name"" %s"')
    assert (status, set(tables(report, "equal"))) == (EQUAL, {"public.part", 'public."Odd; ""name"" %s"'}), report
    for option in ("--table", "--database", "--member", "--rate"):
        assert "Error: " in primary.ctl("compare", option, "typo", ok=False)
    assert compare(primary, "--table", "scratch")[0] == INCOMPLETE

    path = {name: f"{DATA}/pg/data/{file}" for name, file in primary.sql(
        "select relname, pg_relation_filepath(oid) from pg_class where relname in ('short', 'stale', 'lost')")}
    (cut,), = primary.sql("select count(*) from short where ctid >= '(3,0)'")

    def flush():
        primary.sql("checkpoint", timeout=60)
        primary.sql("insert into no_columns default values", timeout=60, options="-c synchronous_commit=remote_apply")
        standby.sql("checkpoint", timeout=60)
    flush()
    standby.exec("cp", path["stale"], f"{DATA}/stale")
    primary.sql("delete from stale where n <= 7")
    primary.sql("vacuum stale")  # later reads then write no page image
    flush()
    standby.stop()
    standby.on_volume(f"truncate -s 24K {path['short']}; cp {DATA}/stale {path['stale']}; rm {path['lost']}")
    context.damaged.append(standby)
    standby.start()
    wait_for("the standby", lambda: compare(primary, "--table", "load")[0] == EQUAL, 60, 0.5)
    status, report = compare(primary)
    found = {name: (row["only_on_leader"], row["only_on_member"]) for name, row in tables(report, "different").items()}
    assert (status, found) == (DIFFERENT, {"public.short": (cut, 0), "public.stale": (0, 7), "public.lost": (0, 0)})
    assert "pgvigilctl reinit" in primary.ctl("compare", "--table", "short", ok=False)

    primary.ctl("reinit", "--force", "--wait", standby.name)
    context.damaged.clear()
    context.settle()
    assert compare(primary)[0] == EQUAL


@case("compare-standby-first")
def standby_first(context):
    """Outdated pages are reported although the comparison's own read on the leader replaces them."""
    primary, standby = up(context, dcs={"postgresql": {"parameters": {"autovacuum": "off"}}})
    primary.sql("create table grown as select generate_series(1, 100) n; create table shrunk as table grown")
    files = [f"{DATA}/pg/data/{primary.sql('select pg_relation_filepath(%s)', name)[0][0]}"
             for name in ("grown", "shrunk")]
    verdict.compare_files(primary, [standby])  # it flushes both
    standby.exec("cp", *files, DATA)
    primary.sql("insert into grown select generate_series(1, 5); delete from shrunk where n <= 7")
    verdict.compare_files(primary, [standby])
    standby.stop()
    standby.on_volume(";".join(f"cp {DATA}/{os.path.basename(file)} {file}" for file in files))
    standby.start()
    wait_for("the standby", lambda: compare(primary, "--table", "load")[0] == EQUAL, 60, 0.5)
    for name, counts in (("grown", (5, 0)), ("shrunk", (0, 7))):
        status, report = compare(primary, "--table", name)
        assert status == DIFFERENT, report
        row = tables(report, "different")[f"public.{name}"]
        assert (row["only_on_leader"], row["only_on_member"]) == counts
        context.writer.stop()


@case("compare-under-writes")
def under_writes(context):
    """Asynchronous commits, subtransactions, VACUUM and DDL cause no false difference."""
    primary, _ = up(context)
    primary.sql("create table busy as select n, 0 v from generate_series(1, 20000) n; create index on busy (n);"
                "create table changing (n int); create role app; alter table busy owner to app;"
                "alter table changing owner to app", timeout=60)
    with subprocess.Popen([f"{CLIENT_BIN}/pgbench", "-h", primary.ip, "-U", "postgres", "-n", "-c3", "-R60", "-T900",
                           "-f-", "postgres"], stdin=subprocess.PIPE, text=True,
                          env={**os.environ, "PGPASSWORD": PASSWORDS["postgres"]}) as pgbench:
        try:
            pgbench.stdin.write(CHURN)
            pgbench.stdin.close()
            for _ in range(8):
                _, report = compare(primary, "--database", "postgres")
                assert not tables(report, "different"), tables(report, "different")
                assert set(tables(report, "not checked")) <= {"public.changing", "public.brief"}, report
                assert "public.busy" in tables(report, "equal")
            assert primary.sql("select count(*) from pg_stat_activity where application_name = 'pgbench'") == [(3,)]
        finally:
            pgbench.kill()
    context.settle()


@case("compare-cannot-tell")
def cannot_tell(context):
    """A lock, paused replay and a commit that only a standby shows are "not checked"; a switchover stops it."""
    primary, standby = up(context, data=3, ttl=60)  # the paused standby must stay synchronous
    other = next(node for node in context.cluster.data if node not in (primary, standby))
    primary.sql("create table t as select 1 n; create table large as select generate_series(1, 700000)", timeout=60)
    assert compare(primary, "--table", "t")[0] == EQUAL

    def reason(member):
        status, report = compare(primary, "--database=postgres", "--table=t", "-m", member.name, "--timeout", "3")
        assert status == INCOMPLETE, report
        entry, = tables(report, "not checked").values()
        return entry["reason"]
    with Session(primary) as session:
        session.query("begin; lock t")
        assert "lock timeout" in reason(standby)
    primary.sql("insert into t values (2)", options="-c synchronous_commit=remote_apply")
    primary.ctl("pause", "--wait")
    standby.sql("select pg_wal_replay_pause()")
    wait_for("the pause", lambda: standby.sql("select pg_get_wal_replay_pause_state()") == [("paused",)], 20)
    primary.sql("insert into t values (3)")
    assert "replay" in reason(standby)
    with Session(primary, options="-c synchronous_commit=remote_apply") as session:
        session.send("update t set n = 4")
        wait_for("the commit on the other standby", lambda: other.sql("select from t where n = 4"), 20)
        assert "synchronous standby" in reason(other)
        standby.sql("select pg_wal_replay_resume()")
    primary.ctl("resume", "--wait")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        slow = pool.submit(compare, other, "--table", "large", "--rate", "1")
        wait_for("the scan", lambda: primary.sql("select from pg_stat_activity where application_name = 'pgvigilctl'"
                                                 " and query ~ 'public.large'"), 20)
        primary.ctl("switchover", "--force")
        status, report = slow.result()
    assert status == FAILED and "no longer the leader" in report["summary"]["error"], report
    context.settle()


@case("compare-standby-cluster")
def standby_cluster(context):
    """A standby leader and its standby are equal while the source writes."""
    _, _, site = two_sites(context)
    context.load(lanes=1, pause=0.05)
    leader, _ = wait_site(site)
    for _ in range(2):
        status, report = compare(leader, "--database", "postgres")
        assert (status, report["leader"]) == (EQUAL, leader.name), report
    context.writer.cluster.wait_leader().sql(
        "create role app; create schema authorization app; set role app; create table plain (n int primary key);"
        "create function one() returns int immutable language sql return 1;"
        "create table coded (n int); create index on coded (n) where n > one()")
    wait_for("the tables", lambda: leader.sql("select from pg_class where relname = 'coded'"), 30, 0.2)
    status, report = compare(leader, "--table=plain", "--table=coded")
    assert (status, set(tables(report, "not checked"))) == (INCOMPLETE, {"app.plain", "app.coded"}), report
    assert compare(leader, "--table=plain", "--table=coded", "--accept=owners")[0] == EQUAL
