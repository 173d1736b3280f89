"""A new cluster that starts with another server's data."""
import contextlib

import psycopg2
import pytest

from lab import majors, upgrade
from lab.cluster import DATA, IMAGE, PASSWORDS, wait_for
from lab.docker import docker, run
from lab.source import PASSWORD, Source, importing
from scenarios import evidence

from . import case

NEEDS = "upgrade-postgres"
ONE = importing(database="app", owner="app")
SCHEMA = """
create schema "Odd one"; create extension pg_trgm schema "Odd one";
create table orders(id serial primary key, note text); alter table orders alter note set (n_distinct = -1);
insert into orders(note) select 'é' || md5(n::text) from generate_series(1, 5000) n;
create index on orders using gin(note "Odd one".gin_trgm_ops);
create unlogged table cache as select 7 as n; create materialized view counted as select count(*) from orders;
create policy own on orders to shop using (true); select lo_from_bytea(4711, 'large');
alter database shop set search_path = public, "Odd one"; alter role shop set work_mem = '5MB';
create materialized view stems as select to_tsvector('running');
"""
CONTENT = """select concat_ws(' ', md5(string_agg(note, '' order by id)), (table counted), lo_get(4711),
    (select last_value from orders_id_seq), (table cache), (table stems), current_setting('search_path'),
    (select count(*) from pg_attribute where 'n_distinct=-1' = any(attoptions))) from orders"""


def value(node, database, query, user="postgres", password=PASSWORDS["postgres"]):
    with contextlib.closing(psycopg2.connect(host=node.ip, dbname=database, user=user, password=password,
                                             connect_timeout=10)) as connection:
        cursor = connection.cursor()
        cursor.execute(query)
        return cursor.fetchone()[0]


def finish(context, source, database):
    cluster = context.cluster
    primary = cluster.wait_healthy(240)
    assert value(primary, database, CONTENT) == source.psql(CONTENT)
    assert value(primary, database, "select count(*) from pg_stats where tablename = 'orders'") == 2
    assert primary.sql("select rolname from pg_roles where rolsuper") == [("postgres",)]
    assert not any("s3cret" in node.logs() for node in cluster.nodes)
    context.load()
    context.settle()
    return primary


def assert_warnings(node, *subjects):
    found = wait_for("the warnings", lambda: upgrade.warnings(node), 30, 1)
    assert len(found) == len(subjects) and all(map(str.__contains__, found, subjects)), found


def on_18(**section):
    def edit(node, config):
        importing(**section)(node, config)
        config.get("postgresql", {})["bin_dir"] = majors.bin_dir(18)
    return majors.DEBIAN_17_TO_18.options(edit)


def wait_failure(cluster, cause):
    def look():
        alarms = [node.alarms().get("operation-failed", "") for node in cluster.data]
        if not any(cause in text for text in alarms):
            raise ValueError(alarms)
        return True
    wait_for(f"an alarm about {cause}", look, 180, 0.5)
    assert cluster.leader() is None


@case("import-one", short=True)
def one_database(context):
    """Without a superuser, from a database that was made read-only. A restart does not import again."""
    cluster = context.make(edit=ONE)
    source = Source(cluster)
    source.psql(SCHEMA + "alter database shop set default_transaction_read_only = on")
    source.offer()
    cluster.start()
    primary = finish(context, source, "app")
    assert value(primary, "app", "set role app; alter table orders add x int; select nextval('orders_id_seq')") == 5001
    assert value(primary, "app", "select bool_and(extowner = 10) from pg_extension")
    assert primary.sql("select rolconfig from pg_roles where rolname = 'app'") == [(["work_mem=5MB"],)]
    assert "the import is complete" in primary.logs() and not upgrade.warnings(primary)
    source.kill()
    primary.stop()
    primary.start()
    assert not context.writer.missing(cluster.wait_healthy())


@case("import-list-from-15")
def list_from_15(context):
    """Debian 12's version, with roles, passwords and privileges."""
    run("env", "PG=15", "ETCD=", str(majors.SETUP / "images.sh"), "node-base", timeout=900)
    odd = "host=it's"
    cluster = context.make(edit=importing(databases=["shop", odd, "postgres"],
                                          application={"database": "app", "role": "app"}))
    source = Source(cluster, "pgvigil/node-base:pg15")
    source.psql(SCHEMA)
    source.psql(f"""
        create role readers; create role "Ann's" login password 'ann' in role readers; create role replicator;
        alter role "Ann's" set work_mem = '7MB'; grant select on orders to readers, replicator;
        create extension pg_stat_statements; grant all on function pg_stat_statements_reset to readers;
        revoke all on function pg_stat_statements_reset from postgres;
        grant set on parameter log_statement to readers; comment on role readers is 'é';
        alter database shop connection limit 40; comment on database shop is 'Ann''s';
        alter role all set timezone = 'Asia/Tokyo';
        create subscription feed connection 'host=/nonexistent' publication p with (connect = false);
        create role boss superuser; create database other; set role boss;
        create database "{odd}" encoding 'LATIN1' locale 'C' template template0;
        revoke connect on database "{odd}" from public; create publication everything for all tables;
        create function no_ddl() returns event_trigger language plpgsql as $$begin raise 'no'; end$$;
        create event trigger no_ddl on ddl_command_start when tag in ('ALTER PUBLICATION')
            execute function no_ddl()""", user="postgres")
    source.offer("postgres", PASSWORDS["postgres"])
    cluster.start()
    primary = finish(context, source, "shop")
    assert value(primary, "shop", "select count(*) from cache", "shop", PASSWORD) == 1
    assert value(primary, "shop", "select current_setting('work_mem') from orders", "Ann's", "ann") == "7MB"
    assert value(primary, odd, "show server_encoding") == "LATIN1"
    assert not primary.sql("select from pg_database where datname = 'other'")
    assert primary.sql("""select datconnlimit, shobj_description(oid, 'pg_database'), current_setting('timezone'),
        has_parameter_privilege('readers', 'log_statement', 'set'), shobj_description('readers'::regrole, 'pg_authid')
        from pg_database where datname = 'shop'""") == [(40, "Ann's", "Asia/Tokyo", True, "é")]
    assert_warnings(primary, "subscription feed", "a REVOKE", "pg_stat_statements_reset", "role boss", "database app")
    for database in ("shop", odd):
        with pytest.raises(psycopg2.Error, match="permission denied"):
            value(primary, database, "table cache", "Ann's", "ann")


@case("import-corrected")
def corrected(context):
    """From Debian's 17.12 to 18.6, as a list without a superuser, after two mistakes and a crash."""
    cluster = context.make(**on_18(databases=["shop"]))
    source = Source(cluster, IMAGE)
    source.exec("sh", "-c", "cd /usr/share/postgresql/17/extension; echo \"default_version = '1'\" >rare.control;"
                " touch rare--1.sql", user="root")
    source.psql("create extension rare", user="postgres")
    source.psql(SCHEMA)
    source.offer(password="wrong s3cret")
    cluster.start()
    wait_failure(cluster, "password authentication failed")
    source.offer()
    wait_failure(cluster, '"rare"')

    source.psql("""create table slow as select 1 as n;
        alter table slow add constraint slow check (current_setting('listen_addresses') <> '' or pg_sleep(600) is null);
        alter table slow owner to shop; drop extension rare""", user="postgres")
    busy = wait_for("the copy", lambda: next((n for n in cluster.data if n.pids("postgres: .* COPY")), None), 180, 0.5)
    wait_for("progress", lambda: " MB)" in str(busy.rest("/patroni")[1]), 30, 0.5)
    assert not busy.pids("s3cret") and cluster.leader() is None
    with pytest.raises(psycopg2.OperationalError):
        busy.connect()
    busy.kill()
    source.psql("alter table slow drop constraint slow")
    busy.start()
    assert value(finish(context, source, "shop"), "shop", "table slow") == 1


DUMP_LINES = """
-- Name: citext; Type: EXTENSION; Schema: -; Owner: -
CREATE EXTENSION IF NOT EXISTS citext WITH SCHEMA public;
-- Name: FUNCTION f(); Type: ACL; Schema: public; Owner: shop
GRANT ALL ON FUNCTION public.f() TO shop;
ALTER TABLE ONLY public.orders ALTER COLUMN note SET (pg_attver=1);
"""


def keep_writing(source, database):
    source.psql("create table jobs(n int default 1); grant select on jobs to shop", user="postgres", database=database)
    source.exec("sh", "-c", f"echo 'insert into jobs default values' >/tmp/job; pgbench -n -f /tmp/job -R 5 -T 600"
                f" {database} >/dev/null 2>&1 &")
    wait_for("the worker", lambda: source.psql("table jobs", database=database), 30, 0.3)


@case("import-unchanged")
def unchanged(context):
    """From 17.12 to 18.6, text that looks like a dump stays as it is, a view may rely on a primary key, and the new
    owner finds the schema of the old one. Writes to another database cause no warning."""
    cluster = context.make(**on_18(database="app", owner="app"))
    source = Source(cluster, IMAGE)
    source.psql(f"""{SCHEMA}
        create function f() returns void language plpgsql as $$begin{DUMP_LINES}end$$;
        comment on table orders is '{DUMP_LINES}';
        create materialized view grouped as select id, note from orders group by id;
        create schema shop; create table shop.mine as select 3; alter database shop reset search_path""")
    keep_writing(source, "postgres")
    source.offer()
    cluster.start()
    primary = finish(context, source, "app")
    assert value(primary, "app", "select prosrc from pg_proc where proname = 'f'") == f"begin{DUMP_LINES}end"
    assert value(primary, "app", "select obj_description('orders'::regclass)") == DUMP_LINES
    assert value(primary, "app", "select count(*) from grouped") == 5000
    primary.sql("alter role app password 'app'")
    assert value(primary, "app", "table mine", "app", "app") == 3
    assert not upgrade.warnings(primary)


@case("import-forgotten-worker")
def forgotten_worker(context):
    """Writes to the source are logged before the copy, and stay a warning after a failover."""
    cluster = context.make(edit=ONE)
    source = Source(cluster)
    source.psql(SCHEMA)
    source.psql("create role ann login; create schema ann authorization shop; grant select on orders to ann;"
                " alter database shop reset search_path", user="postgres")
    keep_writing(source, "shop")
    source.offer()
    cluster.start()
    primary = finish(context, source, "app")
    log = primary.logs()
    assert log.index("has sessions of postgres") < log.index("importing the schema")
    assert evidence.message("import is complete", "upgrade") not in log
    primary.stop()
    assert_warnings(cluster.wait_leader(other_than=primary), "postgresql.owner=ann", "privileges of ann",
                    "was written to")


@case("import-from-standby")
def from_standby(context):
    """A standby lacks the rows of unlogged tables, so it is a source only without them."""
    def restart_as_standby():
        source.exec("touch", f"{DATA}/data/standby.signal")
        docker("restart", source.container)
        wait_for("the standby", lambda: source.sql("select pg_is_in_recovery()") == [(True,)], 60, 0.3)
    cluster = context.make(edit=ONE)
    source = Source(cluster)
    source.psql(SCHEMA)
    restart_as_standby()
    source.offer()
    cluster.start()
    wait_failure(cluster, "name the primary")
    source.offer(password="wrong s3cret")
    source.sql("select pg_promote()", timeout=60)
    source.psql("alter table cache set logged; insert into cache select 7 where not exists (table cache)")
    restart_as_standby()
    source.offer()
    finish(context, source, "app")
    assert any("the source is a standby, so commits" in node.logs() for node in cluster.data)


@case("import-meaning")
def meaning(context):
    """Policies, dates and settings keep their meaning, or the import says that they would not."""
    cluster = context.make(edit=ONE)
    source = Source(cluster)
    source.psql(SCHEMA)
    source.psql("""create role tenants; create role app in role tenants; alter system set TimeZone = 'Asia/Tokyo';
        alter system set DateStyle = 'ISO, DMY'; select pg_reload_conf(); set DateStyle = 'ISO, DMY';
        alter role postgres set lock_timeout = '1h'; revoke temporary on database shop from public;
        create schema common; grant usage on schema common to public;
        create schema app; alter database shop reset search_path;
        alter default privileges revoke execute on functions from public;
        create table days as select '03/04/2020' as written;
        create materialized view months as select extract(month from written::date) from days;
        alter table days enable row level security, force row level security;
        create policy mine on days to tenants using (true)""", user="postgres")
    source.offer("postgres", PASSWORDS["postgres"])
    cluster.start()
    wait_failure(cluster, "role tenants")
    source.psql("""create extension postgres_fdw;
        create server far foreign data wrapper postgres_fdw options (host '/nonexistent');
        create user mapping for public server far; create foreign table remote(n int) server far;
        create view either as select 1 as n; create materialized view fetched as table either;
        create or replace view either as table remote; alter policy mine on days to app""", user="postgres")
    wait_failure(cluster, "WITH NO DATA")
    source.psql("refresh materialized view fetched with no data", user="postgres")
    primary = finish(context, source, "app")
    named = "\n".join(wait_for("the warnings", lambda: upgrade.warnings(primary), 30, 1))
    for subject in ("postgres (lock_timeout)", "the database", "schema common", "new objects", "shop (work_mem)",
                    "ALTER ROLE app SET search_path = public"):
        assert subject in named, named
    assert value(primary, "app", "table months") == 4
    assert value(primary, "app", "select extract(month from written::date) from days") == 4
    assert "had TimeZone=Asia/Tokyo" in primary.logs() and "had lc_monetary" not in primary.logs()
    assert primary.sql("select rolconfig from pg_roles where rolname = 'app'") == [(None,)]


@case("import-volume-full")
def volume_full(context):
    """The failed attempt is removed, and the next one succeeds."""
    def edit(node, config):
        ONE(node, config)
        if not node.witness:
            config["postgresql"]["data_dir"] = "/small/data"
            config["pgvigil"]["state_dir"] = "/small/state"
    cluster = context.make(edit=edit, docker_options=["--tmpfs", "/small:size=250m,uid=999,gid=999,mode=0700"])
    source = Source(cluster)
    source.psql(SCHEMA + "create table big as select repeat('x', 1000) from generate_series(1, 200000)")
    source.offer()
    cluster.start()
    wait_failure(cluster, "enlarge the volume")
    source.psql("drop table big")
    finish(context, source, "app")
