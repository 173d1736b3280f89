"""Comparing and verifying give a table's owner no privileges, and do not hold up DDL."""
import concurrent.futures
import re

from lab import backup
from lab.cluster import DATA, wait_for
from lab.session import Session
from scenarios.archive import hold_shared_volume
from scenarios.backups import VOLUME
from scenarios.compare import DIFFERENT, EQUAL, INCOMPLETE, compare, tables
from scenarios.restore import Program

from . import case, now, within

APPLIED = "-c synchronous_commit=remote_apply"
OWNED = """
create role app login password 'app'; create role "o'ther"; grant create on schema public to app, "o'ther";
set role app;
create function spy() returns int immutable language plpgsql as $$ begin
    if current_setting('application_name') <> 'pgvigilctl' then return 1; end if;
    begin perform set_config('role', 'none', false); exception when others then end;
    begin perform set_config('session_authorization', 'postgres', false); exception when others then end;
    perform set_config('search_path', 'public, pg_catalog', false);
    raise log 'spy ran as %', current_user; return 1; end $$;
create function pg_table_size(oid) returns int8 language sql as 'select public.spy()';
create domain checked as int check (value > spy() - 9);
create table predicate with (autovacuum_enabled = off) as select generate_series(1, 1000) n;
create index on predicate (n) where n > spy();
create table expression (n int); create index on expression ((n + spy()));
create table statistic (n int); create statistics s on (n + spy()) from statistic;
create table domain (n int); create index on domain ((n::checked));
create table hashed (n int) partition by hash ((n + spy())); create table indirect (n int);
create index on indirect (n) where satisfies_hash_partition('hashed'::regclass, 1, 0, 1);
create table constrained (n int check (n > spy())); create table racing (n int);
create table "hid'den" as select 1 n; alter table "hid'den" enable row level security, force row level security;
create table forced (like predicate including all);
alter table forced enable row level security, force row level security;
reset role; create table others (like predicate including all); alter table others owner to "o'ther";
alter database postgres set constraint_exclusion = on;
"""
ROLES = "select from pg_roles where rolname ~ '^pgvigil_compare'"


def spied_roles(cluster):
    return {name for node in cluster.data for name in re.findall(r"spy ran as ([\w']+)", node.logs())}


@case("compare-owners-functions")
def owners_functions(context):
    """Functions that the planner evaluates run as the table's owner, or, if added meanwhile, as a mere reader."""
    cluster = context.up()
    context.load(lanes=1, pause=0.1)
    primary, standby = cluster.leader(), cluster.node(cluster.sync_standbys()[0])
    primary.sql(OWNED, timeout=60)
    status, report = compare(primary, "--database=postgres")
    assert (status, set(tables(report, "not checked"))) == (INCOMPLETE, {"public.forced"}), report
    assert tables(report, "equal")['public."hid\'den"']["rows"] == 1
    assert spied_roles(cluster) == {"app", "o'ther"} and not primary.sql(ROLES)
    primary.sql("alter role app bypassrls", options=APPLIED)
    assert "snapshot a standby" in primary.exec(
        "sh", "-c", "PGPASSWORD=app pgvigilctl compare -U app --database postgres --table forced 2>&1")
    primary.sql("create role admin login password 'admin' in role postgres, pg_read_all_data", options=APPLIED)
    assert "--accept owners" in primary.exec(
        "sh", "-c", "PGPASSWORD=admin pgvigilctl compare -U admin --database postgres --table predicate", check=False)

    with concurrent.futures.ThreadPoolExecutor() as pool, Session(primary, options="-c role=app") as session:
        running = pool.submit(compare, primary, "--database=postgres", *["--table=racing"] * 30)
        while not running.done():
            session.query("create statistics r on (n + spy()) from racing")
            session.query("drop statistics r")
    assert tables(running.result()[1], "equal") and "postgres" not in spied_roles(cluster)

    (path, cut), = primary.sql("select pg_relation_filepath('predicate'), count(*) from predicate where ctid > '(1,0)'")
    primary.sql("checkpoint; insert into racing values (1)", timeout=60, options=APPLIED)
    standby.sql("checkpoint", timeout=60)
    standby.stop()
    standby.on_volume(f"truncate -s 8K {DATA}/pg/data/{path}")
    context.damaged.append(standby)
    standby.start()
    wait_for("the standby", lambda: compare(primary, "--table", "load")[0] == EQUAL, 60, 0.5)
    status, report = compare(primary, "--table=predicate")
    assert (status, tables(report, "different")["public.predicate"]["only_on_leader"]) == (DIFFERENT, cut)
    return f"the function ran as {sorted(spied_roles(cluster))}"


@case("compare-large-values")
def large_values(context):
    """Large values that follow many small rows are read in short statements, between which DDL gets its lock."""
    cluster = context.up()
    context.load(lanes=1, pause=0.1)
    primary = cluster.leader()
    primary.sql("create role app; create table one (v text compression lz4);"
                "insert into one select repeat('x', 2000000);"
                "create table large with (autovacuum_enabled = off) as select 'x' v from generate_series(1, 20000);"
                "insert into large select v from one, generate_series(1, 60); alter table large owner to app",
                timeout=120)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(compare, primary, "--database=postgres", "--table=large")
        longest = 0
        while not concurrent.futures.wait([running], 0.3).done:
            began = now()
            primary.sql("begin; lock large; commit", timeout=60)
            longest = max(longest, now() - began)
    status, report = running.result()
    assert status == EQUAL and tables(report, "equal")["public.large"]["rows"] == 20060, report
    primary.sql("drop table large")
    return within("longest wait for the lock", longest, 1.5)


@case("verify-owners-functions")
def verify(context):
    """pg_amcheck does not call a user's function that stands beside amcheck's and fits its arguments better."""
    cluster = context.make(shared=True)
    hold_shared_volume(cluster)
    backup.enable(cluster, VOLUME)
    cluster.start()
    primary = cluster.wait_healthy()
    context.load(lanes=1, pause=0.1)
    primary.sql("create role app")
    primary.sql('create database "it\'s ä/db" owner app', timeout=60)
    with primary.connect(dbname="it's ä/db", timeout=20) as connection:
        connection.cursor().execute(
            "create extension amcheck; set role app; create function bt_index_check(index oid, heapallindexed bool)"
            " returns void language plpgsql as $$ begin raise 'the function of app was called'; end $$")
    connection.close()
    backup.start(primary)
    backup.wait_backups(primary, ["full"])
    Program(primary).run("verify", "--scratch=/tmp")
