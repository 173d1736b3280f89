"""The pooler under real drivers, schema changes and several busy roles."""

import contextlib
import json
import signal
import subprocess
import tempfile
import time

from lab.cluster import BIN, wait_for
from lab.docker import docker, in_network_of, is_running
from lab.drivers import TABLE, Pools, lines_of, run_application
from lab.pooler import AGENT, APP, APP_PASSWORD, Pgbench, accept_poolers
from scenarios.pooler import open_transaction, set_up, set_up_with_tls, switch_over, works
from scenarios.roles import FILE, logs_in, use_file, write

from . import case, within

NEEDS = "drivers-image"


def login(pooler):
    return {"PGHOST": pooler.ip, "PGPORT": str(pooler.pg_port), "PGUSER": APP, "PGPASSWORD": APP_PASSWORD,
            "PGDATABASE": "postgres"}


def execute(pooler, sql):
    with contextlib.closing(pooler.connect()) as connection:
        connection.cursor().execute(sql)


def stored(node):
    return {row for (row,) in node.sql(f"select id from {APP}.driven")}


def redirect(beside, old, new):
    """As a Service does it: only new connections go to the other pooler."""
    in_network_of(beside, "nft", "table ip service { chain out { type nat hook output priority -100; "
                  f"ip daddr {old.ip} tcp flags syn dnat to {new.ip}; }}; }}")


@case("drivers-pooler-lost")
def pooler_lost(context):
    """The advised timeouts fail nothing in a switchover, and get over the loss of the primary and their pooler."""
    cluster, old, new = set_up(context, poolers=2)
    execute(old, TABLE)
    beside = cluster.witness.container
    with Pools(beside, {**login(old), "RECYCLE": "1"}) as pools:
        with contextlib.closing(open_transaction(old)):  # makes the hold last for all of the pause timeout
            primary = switch_over(cluster)
        pools.assert_no_failure("the switchover")
        old.cut()
        primary.cut()
        time.sleep(cluster.ttl / 2 + 1)  # until the controller has taken a pooler out of the Service
        redirect(beside, old, new)
        pools.wait_writes()
        gaps = pools.gaps()
    primary.heal()
    assert pools.acknowledged <= stored(context.settle())
    within("write gap", max(gaps.values()), cluster.ttl + 5)
    return f"write gaps: {gaps}"


@case("drivers-pooler-departs")
def pooler_departs(context):
    """A departing pooler follows a switchover, and exits when busy and quiet pools have left it without a failure."""
    cluster, old, new = set_up(context, poolers=2, config={"drain_timeout": 600})
    execute(old, TABLE)
    beside = cluster.witness.container
    with Pools(beside, {**login(old), "RECYCLE": "1"}) as busy, Pools(beside, login(old), ["7000"]) as quiet:
        unhandled = run_application(beside, {**login(old), "UNHANDLED": "1"}, "node", "pool.js", "7000", mode="-d")
        wait_for("its first commit", lambda: lines_of("A", docker("logs", unhandled)), 60, 0.5)
        redirect(beside, old, new)
        with contextlib.closing(old.connect()) as slow:
            old.signal(AGENT, signal.SIGTERM)
            slow.cursor().execute("select pg_sleep(7)")
            time.sleep(0.9)  # as long as a pool reuses a connection without testing it
            assert works(slow)
        switch_over(cluster)
        wait_for("the pooler to exit", lambda: not old.running, 120, 1)
        assert not is_running(unhandled), "this version of node-postgres no longer needs pool.on('error')"
        busy.assert_no_failure("busy pools")
        quiet.assert_no_failure("quiet pools")
    assert busy.acknowledged | quiet.acknowledged <= stored(context.settle())
    return f"{len(busy.acknowledged)} transactions, none failed"


@case("drivers-password-rotation")
def password_rotation(context):
    """A declared password changes and the primary moves before any client has used it: open connections go on."""
    def edit(node, config):
        accept_poolers(node, config)
        use_file(node, config)

    cluster, pooler = set_up(context, edit=edit)
    execute(pooler, TABLE)
    with Pools(pooler.container, login(pooler), ["50"]) as pools:
        write(cluster, FILE, json.dumps({"roles": [{"name": APP, "login": True, "password": "rotated"}]}))
        wait_for("the new password", lambda: logs_in(cluster.leader(), APP, "rotated"), 60, 0.5)
        wait_for("the primary's login", lambda: "pooler: renewed the keys" in cluster.leader().logs(), 30, 0.5)
        switch_over(cluster)
        pools.assert_no_failure("the switchover")
    assert pools.acknowledged <= stored(context.settle())


PROGRAMS = {
    ("php", "pdo.php"): 20,
    ("ruby", "rails.rb"): 20,
    ("./defaults", "lib/pq"): 400,
    ("./defaults", "pgx"): 2400,
    ("node", "defaults.mjs"): 320,
}


@case("drivers-defaults")
def defaults(context):
    """PDO, Rails, lib/pq, pgx and Postgres.js store exactly what they report, with their defaults in both modes."""
    cluster, *poolers = set_up_with_tls(context, ({"default_pool_size": 3}, None), ({}, "session"))
    execute(poolers[0], TABLE)
    for pooler in poolers:
        for argv, rows in PROGRAMS.items():
            execute(pooler, "truncate driven")
            output = run_application(pooler.container, {**login(pooler), "PGSSL": "require"}, *argv)
            acknowledged = set(lines_of("A", output))
            assert len(acknowledged) == rows and acknowledged == stored(cluster.leader()), (argv, lines_of("E", output))
    context.settle()


@contextlib.contextmanager
def script(sql):
    with tempfile.NamedTemporaryFile("w") as file:
        print(sql, file=file, flush=True)
        yield file.name


@case("pooler-reconnect")
def reconnect(context):
    """After ALTER TABLE new clients can prepare a statement again, and pgvigilctl reconnect renews the connections."""
    cluster, *poolers = set_up(context, poolers=2)
    execute(poolers[0], "create table changing(a int)")

    def succeeding():
        return [subprocess.run([f"{BIN}/pgbench", "-n", "-M", "prepared", "-t", "1", "-f", "-"], check=False,
                               input=b"select * from changing", env=login(pooler), capture_output=True,
                               timeout=60).returncode == 0 for pooler in poolers]

    def backends():
        return set(cluster.leader().sql("select pid from pg_stat_activity where usename = %s", APP))

    assert all(succeeding())
    for column in ("b", "c"):
        cluster.leader().sql(f"alter table {APP}.changing add {column} int")
        assert all(succeeding())
        before = backends()
        cluster.witness.ctl("reconnect")
        assert all(succeeding())
        wait_for("new backends", lambda old=before: not old & backends(), 10, 0.1)
    assert cluster.leader().rest("/pgvigil/pooler/reconnect", "POST", {}, auth=False)[0] == 401
    for pooler in poolers:
        pooler.stop()
    cluster.leader().ctl("reconnect", ok=False)
    context.settle()


@case("pooler-busy-roles")
def busy_roles(context):
    """Three roles and databases want 150 of 100 connections: each gets a part, and logins work."""
    cluster, *poolers = set_up(context, poolers=2, dcs={"postgresql": {"parameters": {"max_connections": 100}}})
    roles = ("one", "two", "three")
    with script("select pg_sleep(0.5)") as file, contextlib.ExitStack() as stack:
        benches = []
        for role in roles:
            cluster.leader().sql(f"create role {role} login password '{APP_PASSWORD}'")
            cluster.leader().sql(f"create database {role}")
            options = ("-n", "-M", "simple", "-c", "25", "-f", file, "-U", role, role)
            benches += [stack.enter_context(Pgbench(pooler, *options)) for pooler in poolers]

        def shared_fairly():
            sizes = [n for (n,) in cluster.wait_leader().sql(
                "select count(*) from pg_stat_activity where usename in %s group by usename, client_addr", roles)]
            return len(sizes) == 6 and min(sizes) >= 10 and sum(sizes) <= 80

        for step in (lambda _: None, switch_over):
            step(cluster)
            wait_for("pools of equal size", shared_fairly, 60, 1)
            assert all(works(pooler.connect(dbname=name)) for pooler in poolers for name in ("one", "postgres"))
    assert all(bench.result.clean for bench in benches), [bench.result.output for bench in benches]
    assert context.settle().sql("select pg_has_role('pgvigil_pooler', 'pg_use_reserved_connections', 'usage')")[0][0]
