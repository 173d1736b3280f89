"""Statements that together write most types of WAL records, on tables that last and have every type of index."""
import random

TABLES = 3
KEYS = 1500
TABLE = """
    create table mixed{t}(id int primary key, n int, words text, tags int[], spot point, large text storage external)
        with (autovacuum_enabled = off, fillfactor = 80);
    create index mixed{t}_btree on mixed{t}(n);
    create index mixed{t}_hash on mixed{t} using hash(words);
    create index mixed{t}_gin on mixed{t} using gin(tags) with (gin_pending_list_limit = 64);
    create index mixed{t}_gist on mixed{t} using gist(spot);
    create index mixed{t}_spgist on mixed{t} using spgist(words);
    create index mixed{t}_brin on mixed{t} using brin(id) with (pages_per_range = 2);
    insert into mixed{t} select * from new_rows(1, 600)"""
SCHEMA = ";".join([
    """create function new_rows(int, int) returns table(id int, n int, words text, tags int[], spot point) as
        'select i, mod(i, 7), md5(i::text), array[0, mod(i, 5), i], point(mod(i, 37), i) from generate_series($1, $2) i'
        language sql""",
    *(TABLE.format(t=t) for t in range(TABLES)),
    "create sequence numbers",
    "create table switched as select generate_series(1, 100) n",
    "comment on table switched is 'pgvigil: disposable'",
    "create materialized view totals as select n, count(*) from mixed0 group by n",
    "create unique index on totals(n)",
    "select lo_create(1)"])

INSERT = "insert into {table} select * from new_rows({key}, {key} + 100) on conflict "
UPDATE = "update {table} set n = n + 1 where {some}"
DELETE = "delete from {table} where {some}"
CREATE = "create table if not exists {passing} as select n, md5(n::text) from generate_series(1, 500) n"
# {statement: weight}
ROWS = {
    INSERT + "do nothing": 8,
    INSERT + "(id) do update set n = excluded.n": 3,
    UPDATE: 5,
    DELETE: 4,
    "update {table} set large = 'short' where {some}": 3,
    "update {table} set large = repeat(words, 200) where id between {key} and {key} + 3": 2,
    "update {table} set words = md5(words), tags = array[n, id], spot = point(n, id) where {some}": 3,
    "delete from {table} where id > {key}": 0.5,
    f"begin; {INSERT} do nothing; rollback": 2,
    f"begin; {DELETE}; rollback": 2,
    f"begin; {UPDATE}; savepoint s; {DELETE}; rollback to s; {UPDATE}; commit": 2,
    "select from {table} where {some} for update": 1,
    f"begin; select from {{table}} where {{some}} for share; savepoint s; {UPDATE}; commit": 2,  # multixacts
    "select count(*) from {table} where n = 3 or words = md5('{key}')": 1,
    "copy switched from program 'seq 50'": 1,
    "select nextval('numbers') from generate_series(1, 40)": 1,
    "select lo_put(1, {key} * 10, 'written')": 1,
    "select pg_logical_emit_message(true, 'mixed', 'message')": 0.5,
    "vacuum {table}": 3,
    "vacuum (freeze) {table}": 1,
    "analyze {table}(n)": 0.5,
    "select gin_clean_pending_list('{table}_gin')": 0.5,
    "select brin_summarize_new_values('{table}_brin'), brin_desummarize_range('{table}_brin', 0)": 0.5,
    "select case when pg_replication_origin_oid('mixed') is null then pg_replication_origin_create('mixed')::text"
    " else pg_replication_origin_drop('mixed')::text end": 0.5,
}
DDL = {
    CREATE: 1,
    f"begin; drop table if exists {{passing}}; {CREATE}; rollback": 1,
    f"{CREATE}; create index if not exists {{passing}}_n on {{passing}}(n)": 1,
    "alter table if exists {passing} add if not exists added float default random()": 0.5,
    "drop table if exists {passing}": 1,
    "create temporary table brief on commit drop as select 1 n": 0.5,
    "begin; truncate switched; copy switched from program 'seq 500' (freeze); commit": 0.5,
    "begin; truncate {table}; rollback": 0.3,
    "alter table switched set unlogged": 0.3,
    "alter table switched set logged": 0.5,
    "alter sequence numbers restart": 0.3,
    "vacuum full {table}": 0.2,
    "cluster {table} using {table}_pkey": 0.2,
    "reindex index {table}_{method}": 0.5,
    "reindex index concurrently {table}_btree": 0.1,
    "refresh materialized view totals": 0.3,
    "refresh materialized view concurrently totals": 0.3,
    "vacuum full pg_shdescription": 0.3,  # changes the relation map
    "vacuum pg_class, pg_attribute": 0.3,
    "create database passing template template0": 0.1,
    "create database passing template template0 strategy file_copy": 0.03,
    "drop database if exists passing with (force)": 0.3,
}


def fill(statement: str, dice: random.Random) -> str:
    key = dice.randrange(KEYS)
    return statement.format(table=f"mixed{dice.randrange(TABLES)}", passing=f"passing{dice.randrange(4)}", key=key,
                            some=f"id between {key} and {key + 40}",
                            method=dice.choice(["btree", "hash", "gin", "gist", "spgist", "brin"]))


def draw(dice: random.Random, ddl: bool) -> str:
    weights = ROWS | DDL if ddl else ROWS
    return fill(dice.choices(list(weights), list(weights.values()))[0], dice)
