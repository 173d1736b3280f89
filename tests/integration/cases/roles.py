"""Declared roles and databases (pgvigil.roles_file)."""

import contextlib
import json
import os
import signal

import yaml

from lab.cluster import wait_for
from scenarios import evidence
from scenarios.roles import FILE, PASSWORD_FILE, alarm, extensions, groups, logs_in, query, use_file, write

from . import case

ODD = "O'Brien \"x\" \\ $(id) `id` $$ %I é😀\n;--"
ODD_DATABASE = "host=nowhere dbname='Café' \"x\""
ODD_PASSWORD = "p'w\"\\ $$ %s ü"


def is_idle(node):
    return not node.sql("select 1 from pg_stat_activity where application_name = 'pgvigil_roles'")


def check_created(primary):
    assert logs_in(primary, "shop", "first") and logs_in(primary, ODD, ODD_PASSWORD)
    assert groups(primary, "shop") == {ODD: True, "pg_monitor": True}
    attributes = "select rolcanlogin, rolcreatedb, rolsuper, rolconnlimit from pg_roles where rolname = 'shop'"
    assert primary.sql(attributes) == [(True, True, False, 7)]
    databases = "select pg_get_userbyid(datdba), pg_encoding_to_char(encoding) from pg_database where datname = %s"
    assert primary.sql(databases, ODD_DATABASE)[0][0] == ODD
    assert primary.sql(databases, "latin") == [("postgres", "LATIN1")]
    found = extensions(primary, ODD_DATABASE)
    assert found["hstore"] == ['"My Schema"', "1.7"] and found["cube"][0] == "public", found


def check_mistakes(cluster, primary, declared):
    """Each mistake is reported, and the entries after it are applied."""
    wrong = {
        "roles": [{"name": "replicator"}, {"name": "é" * 32}, *declared["roles"], {"name": "later"}],
        "databases": [
            {"name": "orphan", "owner": "nobody", "extensions": ["cube"]},
            {"name": "latin", "extensions": ["no_such_extension", "citext"]},
        ],
    }
    write(cluster, FILE, json.dumps(wrong))
    message = wait_for("the alarm", lambda: alarm(primary), 20, 0.2)
    assert all(name in message for name in ("replicator", "é" * 32, "nobody", "no_such_extension")), message
    assert primary.sql("select rolname from pg_roles where rolname ~ '^(later|é)'") == [("later",)]
    assert primary.sql("select rolreplication from pg_roles where rolname = 'replicator'") == [(True,)]
    assert "citext" in extensions(primary, "latin")
    primary.sql("create role nobody")
    wait_for("the retry", lambda: "nobody" not in alarm(primary), 45, 0.2)
    assert "cube" in extensions(primary, "orphan")


@case("declared-roles")
def declared_roles(context):
    """Odd names, mistakes, rotation and removal under load, with a failover in the middle of a pass."""
    shop = {"name": "shop", "password_file": PASSWORD_FILE, "createdb": True, "connection_limit": 7}
    shop["in_roles"] = [ODD, "pg_monitor"]
    hstore = {"name": "hstore", "schema": "My Schema", "version": "1.7"}
    declared = {
        "roles": [shop, {"name": ODD, "password": ODD_PASSWORD}],
        "databases": [
            {"name": ODD_DATABASE, "owner": ODD, "extensions": [hstore, "earthdistance"]},
            {"name": "latin", "encoding": "LATIN1", "locale": "C"},
        ],
    }

    def edit(node, config):
        use_file(node, config)
        config["bootstrap"]["post_bootstrap"] = "psql -X -c 'create table seed (); grant select on seed to shop'"

    cluster = context.make(edit=edit)
    for node in cluster.data:
        node.on_volume(f"echo first >{PASSWORD_FILE}; cat >{FILE}", stdin=yaml.safe_dump(declared))
    cluster.start()
    cluster.wait_healthy()
    context.load()
    old = cluster.leader()
    assert evidence.alarm("bootstrap-failed") not in old.logs() and not old.alarms()
    check_created(old)
    verifier = "select rolpassword from pg_authid where rolname = %s"
    unchanged = old.sql(verifier, ODD)

    write(cluster, PASSWORD_FILE, "rotated-s3cret\n")
    wait_for("the new password", lambda: logs_in(old, "shop", "rotated-s3cret"), 20, 0.3)
    assert not logs_in(old, "shop", "first")
    check_mistakes(cluster, old, declared)

    # The database's owner cannot make the superuser's session run its function.
    trap = """create function public.to_json(record) returns json language plpgsql as 'begin raise ''trap''; end';
              do $$ begin execute format('alter database %I set search_path = public, pg_catalog', current_database());
              end $$"""
    query(old, trap, ODD, ODD_PASSWORD, ODD_DATABASE)
    old.sql("grant pg_signal_backend to shop")
    shop.update(createdb=False, inherit=False, in_roles=["pg_monitor"])
    hstore.update(version="1.8", schema="public")
    declared["databases"][1] = {"name": "after", "owner": "shop"}
    with contextlib.closing(old.connect()) as blocker:
        blocker.cursor().execute("lock table pgvigil.memberships")
        write(cluster, FILE, json.dumps(declared))
        waiting = "select 1 from pg_stat_activity where application_name = 'pgvigil_roles' and wait_event_type = 'Lock'"
        wait_for("a pass that waits", lambda: old.sql(waiting), 20)
        os.kill(old.postmaster(), signal.SIGKILL)
    new = cluster.wait_leader(30, other_than=old)
    wait_for("the last entry", lambda: new.sql("select 1 from pg_database where datname = 'after'"), 30, 0.2)
    wait_for("the end of the pass", lambda: is_idle(new), 10)
    assert not alarm(new)
    assert groups(new, "shop") == {"pg_monitor": False, "pg_signal_backend": True}
    assert new.sql("select rolcreatedb from pg_roles where rolname = 'shop'") == [(False,)]
    assert extensions(new, ODD_DATABASE)["hstore"] == ["public", "1.8"]
    assert "citext" in extensions(new, "latin") and new.sql("select 1 from pg_roles where rolname = 'later'")
    assert new.sql(verifier, ODD) == unchanged
    context.settle()
    for node in cluster.data:
        assert not alarm(node)
        assert not any(secret in node.logs() for secret in ("rotated-s3cret", ODD_PASSWORD, "SCRAM-SHA-256$"))


@case("declared-retry-only-failed")
def retry_only_failed(context):
    """A misspelled extension is retried without a login to the other database."""
    cluster = context.make(edit=use_file)
    cluster.start()
    primary = cluster.wait_healthy()
    context.load()
    databases = [{"name": "right", "extensions": ["citext"]}, {"name": "wrong", "extensions": ["citxet"]}]
    write(cluster, FILE, json.dumps({"databases": databases}))
    wait_for("the alarm", lambda: "citxet" in alarm(primary), 60, 0.2)

    def sessions(name):
        return primary.sql("select sessions from pg_stat_database where datname = %s", name)[0][0]
    wait_for("a retry", lambda: sessions("wrong") >= 2, 60, 0.2)
    right, wrong = sessions("right"), sessions("wrong")
    wait_for("two more", lambda: sessions("wrong") >= wrong + 2, 90, 0.2)
    assert sessions("right") == right
    databases[1]["extensions"] = ["citext"]
    write(cluster, FILE, json.dumps({"databases": databases}))
    wait_for("the end of the alarm", lambda: not alarm(primary), 60, 0.2)
    assert "citext" in extensions(primary, "wrong")


@case("declared-records-guarded")
def records_guarded(context):
    """Default privileges do not open pgvigil's schema, and a retry does not use one that has replaced it."""
    cluster = context.make(edit=use_file)
    cluster.start()
    primary = cluster.wait_healthy()
    context.load()
    primary.sql("create role mallory; grant create on database postgres to mallory;"
                " alter default privileges grant all on schemas to mallory;"
                " alter default privileges grant all on tables to mallory")
    write(cluster, FILE, json.dumps({"roles": [{"name": "shop", "in_roles": ["absent"]}]}))
    wait_for("the alarm", lambda: "absent" in alarm(primary) and is_idle(primary), 60, 0.2)
    assert primary.sql("select has_schema_privilege('mallory', 'pgvigil', 'usage, create'),"
                       " has_table_privilege('mallory', 'pgvigil.passwords', 'select')") == [(False, False)]
    primary.sql("drop schema pgvigil cascade; set role mallory; create schema pgvigil;"
                " create function pgvigil.trap() returns name language sql"
                " as $$ alter role mallory superuser; select 'absent'::name $$;"
                " create view pgvigil.memberships as select 'shop'::name member, role from pgvigil.trap() role")
    wait_for("the refusal", lambda: "its owner is not a superuser" in alarm(primary), 60, 0.2)
    assert primary.sql("select rolsuper from pg_roles where rolname = 'mallory'") == [(False,)]
    primary.sql("alter schema pgvigil rename to refused; create role absent")
    primary.ctl("reload", "--force")
    wait_for("the membership", lambda: "absent" in groups(primary, "shop") and not alarm(primary), 60, 0.2)


@case("declared-password-kept")
def declared_password_kept(context):
    """keep_existing leaves a password that was set by hand until the declared one changes."""
    cluster = context.up(edit=use_file)
    context.load()
    primary = cluster.leader()
    assert FILE in wait_for("the alarm about the missing file", lambda: alarm(primary), 20, 0.2)
    primary.sql("create role app login createdb password 'by-hand'")
    app = {"name": "app", "password_only": True, "password_policy": "on-change", "keep_existing": True}

    def declare(password):
        write(cluster, FILE, json.dumps({"roles": [{**app, "password": password}]}))

    declare("stale")
    wait_for("the alarm to clear", lambda: not alarm(primary), 20, 0.2)
    assert logs_in(primary, "app", "by-hand") and not logs_in(primary, "app", "stale")
    write(cluster, FILE, "roles: [{name: app, password: 's3cret")
    assert "s3cret" not in wait_for("the alarm about the syntax", lambda: alarm(primary), 20, 0.2)
    declare("fresh")
    wait_for("the new password", lambda: logs_in(primary, "app", "fresh"), 20, 0.3)
    assert primary.sql("select rolcreatedb from pg_roles where rolname = 'app'") == [(True,)]
    context.settle()
