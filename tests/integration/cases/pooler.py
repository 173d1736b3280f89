"""PgBouncer and pgvigil-pooler in front of a cluster."""
import contextlib
import os
import signal
import threading

import psycopg2
import pytest

from lab.cluster import PASSWORDS, wait_for
from lab.pooler import AGENT, APP, PASSWORD, PGBOUNCER, Clients, Pgbench
from lab.proc import SIDECAR
from scenarios.pooler import open_transaction, rejoined, request_switchover, set_up, switch_over, works

from . import case, now, within


def history_rows(node):
    return node.sql(f"select count(*) from {APP}.pgbench_history")[0][0]


def wait_pgbench(cluster):
    """pgbench prepares each statement synchronously at its first use, so its clients must be past that."""
    def rows():
        return history_rows(cluster.wait_leader())
    before = rows()
    wait_for("pgbench's transactions", lambda: rows() > before + 200, 60, 0.1)


def set_pause_timeout(cluster, seconds):
    cluster.wait_leader().rest("/config", "PATCH", {"pooler_pause_timeout": seconds})
    for node in cluster.data:
        wait_for("the new setting", lambda n=node: n.rest("/config")[1].get("pooler_pause_timeout") == seconds, 10)


def maintain(context, switchovers):
    cluster, pooler, second = set_up(context, poolers=2)
    idle = pooler.connect()
    with Pgbench(pooler).initialize() as bench, Clients(second, 2, pause=0.05, reconnect=True) as connecting:
        wait_pgbench(cluster)
        for _ in range(switchovers):
            switch_over(cluster)
        old = cluster.leader()
        old.stop()
        old.start()
        primary = rejoined(cluster, old)

        primary.rest("/config", "PATCH", {"postgresql": {"parameters": {"max_files_per_process": 900}}})
        wait_for("a pending restart", lambda: primary.rest("/patroni")[1].get("pending_restart"), 30)
        assert primary.rest("/restart", "POST", {}, timeout=60)[0] == 200
        assert cluster.wait_leader().sql("show max_files_per_process") == [("900",)]
        wait_pgbench(cluster)
        connecting.wait_writes()
    assert bench.result.clean, bench.result.output
    assert not connecting.errors, connecting.errors
    assert works(idle)
    # A stop starts again if a commit missed its standby's reply (S5), perhaps after the pooler began to hold.
    repeated = sum(node.logs().count('interrupted at "pause poolers"') for node in cluster.data)
    assert 0 <= pooler.metric("pgvigil_pooler_holds_total") - (switchovers + 2) <= repeated
    assert not [node for node in cluster.data if "step: pause poolers failed" in node.logs()]
    primary = context.settle()
    assert history_rows(primary) == bench.result.transactions
    assert not connecting.missing(primary)
    return (f"{bench.result.transactions} transactions, none failed; longest pause {connecting.gap():.2f} s; "
            f"agent {pooler.agent_private_kb()} kB")


@case("pooler-switchover", short=True)
def pooler_switchover(context):
    """Two switchovers, a stop of the primary's node and a restart: no pooled client notices."""
    return maintain(context, 2)


@case("pooler-maintenance")
def pooler_maintenance(context):
    """The same with 20 switchovers."""
    return maintain(context, 20)


@case("pooler-postmaster-killed")
def pooler_postmaster_killed(context):
    """Only transactions in flight fail. Idle clients keep their connections, also those that write meanwhile."""
    cluster, pooler = set_up(context)
    idle = [pooler.connect() for _ in range(4)]
    assert all(map(works, idle))
    old = cluster.leader()
    with Clients(pooler, 8) as clients:
        with Pgbench(pooler).initialize() as bench:
            wait_pgbench(cluster)
            began = now()
            os.kill(old.postmaster(), signal.SIGKILL)
            wait_for("the hold", lambda: pooler.metric("pgvigil_pooler_holds_total"), 10, 0.005)
            held_at = now()
            assert works(idle[0])
            rejoined(cluster, old)
        clients.wait_writes()
    assert all(map(works, idle))
    # Until the agent knows of the crash, PgBouncer can refuse a reconnecting client (docs/configure/pooler.md).
    # A login's auth_query can be in flight too, after the same client has lost its transaction.
    failed = [(client, "bouncer config error" in error) for at, client, error in clients.errors
              if not (at <= held_at and error.startswith("connection to") and "login has been failing" in error)]
    assert len(failed) == len(set(failed)), clients.errors
    primary = context.settle()
    assert not clients.missing(primary)
    assert 0 <= history_rows(primary) - bench.result.transactions <= 16, bench.result.output
    return f"{len(dict(failed))} of 8 clients had an error; write gap {clients.gap(began):.2f} s"


@case("pooler-node-lost")
def pooler_node_lost(context):
    """The primary's node falls silent. Clients without TCP settings, old and new, write within ttl + 3 s."""
    cluster, pooler = set_up(context, ttl=5)
    idle = pooler.connect()
    old = cluster.leader()
    with Clients(pooler, 2) as clients, Clients(pooler, 2, reconnect=True) as connecting:
        with Pgbench(pooler).initialize() as bench:
            wait_pgbench(cluster)
            if cluster.raft_leader() is old:
                cluster.move_raft_leader(cluster.witness)
            old.cut()
            began = now()
            cluster.wait_leader(60, other_than=old)
            waits = [threading.Thread(target=group.wait_writes) for group in (clients, connecting)]
            for thread in waits:
                thread.start()
            for thread in waits:
                thread.join()
            took = now() - began
        assert bench.result.aborted > 0 and bench.result.status == 2, "pgbench was left hanging"
    assert works(idle)
    assert pooler.metric("pgvigil_pooler_evicted_clients_total") > 0
    old.heal()
    primary = context.settle()
    assert not clients.missing(primary) and not connecting.missing(primary)
    return within("all clients write again after", took, cluster.ttl + 3)


@contextlib.contextmanager
def paused(cluster, pooler):
    """A switchover that waits for an open transaction. Yields the old primary and that transaction."""
    with contextlib.closing(open_transaction(pooler)) as transaction:
        old = request_switchover(cluster)
        wait_for("the pause", lambda: pooler.metric("pgvigil_pooler_holding") and pooler.paused(), 30)
        yield old, transaction


@case("pooler-killed-in-pause")
def pooler_killed_in_pause(context):
    """The agent is killed or hangs, or PgBouncer, the sidecar or the old primary is killed: nothing stays paused."""
    cluster, pooler = set_up(context, ttl=5)
    set_pause_timeout(cluster, 8)
    with Clients(pooler) as clients:
        def resumed(old):
            rejoined(cluster, old)
            clients.wait_writes()
            assert not pooler.paused()
            pooler.wait_ready()

        with paused(cluster, pooler) as (old, transaction):
            pgbouncer = pooler.pids(PGBOUNCER)
            assert pooler.signal(AGENT, signal.SIGKILL) == 1
            wait_for("the next agent", lambda: pooler.metric("pgvigil_pooler_holding"), 10)
            transaction.cursor().execute("commit")
            resumed(old)
        with paused(cluster, pooler) as (old, transaction):
            assert pooler.signal(AGENT, signal.SIGSTOP) == 1
            transaction.cursor().execute("commit")
            resumed(old)
        with paused(cluster, pooler) as (old, transaction):
            assert old.signal(SIDECAR, signal.SIGKILL) == 1
            transaction.cursor().execute("commit")
            resumed(old)
        with paused(cluster, pooler) as (old, _):
            old.kill()
            cluster.wait_leader(60, other_than=old)
            old.start()
            resumed(old)
        assert not clients.errors, clients.errors
        assert pooler.pids(PGBOUNCER) == pgbouncer

        with paused(cluster, pooler) as (old, _):
            assert pooler.signal(PGBOUNCER, signal.SIGKILL) == 1
            resumed(old)
    assert not clients.missing(context.settle())


@case("pooler-bounds")
def pooler_bounds(context):
    """A long transaction or a dead pooler delays a switchover by the timeout, and a hold without a primary ends."""
    cluster, pooler, dead = set_up(context, poolers=2, config={"hold_timeout": 6})
    with Clients(pooler) as clients:
        dead.kill()
        with paused(cluster, pooler) as (old, transaction):
            began = now()
            cluster.wait_leader(60, other_than=old)
            took = now() - began
            with pytest.raises(psycopg2.Error):
                transaction.cursor().execute("commit")
        primary = rejoined(cluster, old)
        clients.wait_writes()
        wait_for("the dead pooler's registration to end", lambda: primary.metric("pgvigil_poolers") == 1, 10)

        set_pause_timeout(cluster, 5)
        with paused(cluster, pooler) as (_, transaction):
            old.signal(r"^\S*/?postgres .*(-D|data)", signal.SIGQUIT)
            wait_for("the abandoned switchover", lambda: not pooler.paused(), 4)
            transaction.cursor().execute("commit")
        clients.wait_writes()
        assert cluster.leader() is primary
        assert not clients.errors, clients.errors
    cluster.wait_sync(standby=old)

    old.stop()
    primary.stop()
    wait_for("the hold to time out", lambda: pooler.metric("pgvigil_pooler_hold_timeouts_total") == 1, 10)
    wait_for("PgBouncer to resume", lambda: not pooler.paused(), 5)
    cluster.start([primary, old])
    wait_for("a pooled connection", lambda: works(pooler.connect()), 60)
    assert not clients.missing(context.settle())
    return within("switchover after the pause began", took, 2 + 2)


@case("pooler-stop")
def pooler_stop(context):
    """A stopping pooler fails its readiness check, still follows a switchover, and lets transactions finish."""
    cluster, pooler = set_up(context, config={"stop_delay": 600})
    with Clients(pooler) as clients:
        pooler.signal(AGENT, signal.SIGTERM)
        wait_for("readiness to fail", lambda: pooler.rest("/readiness")[0] == 503, 10)
        primary = switch_over(cluster)
        clients.wait_writes()
        assert not clients.errors, clients.errors
        transaction = open_transaction(pooler)
        pooler.signal(AGENT, signal.SIGTERM)
        wait_for("the other clients to be disconnected", lambda: len({c for _, c, _ in clients.errors}) == 4, 10)
        transaction.cursor().execute("insert into pooled values (1); commit")
    wait_for("the pooler to exit", lambda: not pooler.running, 10)
    wait_for("its deregistration", lambda: primary.metric("pgvigil_poolers") == 0, 2)
    assert primary.sql(f"select id from {APP}.pooled where id = 1") == [(1,)]
    assert not clients.missing(context.settle())


def refused(pooler, **login):
    with pytest.raises(psycopg2.OperationalError):
        pooler.connect(**login)


@case("pooler-access")
def pooler_access(context):
    """Who can log in, what the pooler's credential allows, a changed password, and mistakes in the file."""
    cluster, pooler = set_up(context)
    primary = cluster.leader()
    primary.sql("create database later")
    primary.sql("create role expired login password 'x' valid until '2001-01-01';"
                "create role deputy login password 'x' in role postgres")
    assert works(pooler.connect(dbname="later"))
    refused(pooler, password="wrong")
    refused(pooler, dbname="pgbouncer")
    for user, password in {**PASSWORDS, "expired": "x", "deputy": "x", "nobody": "x"}.items():
        refused(pooler, user=user, password=password)
    assert primary.sql("select distinct username from pg_roles, pgvigil_pooler.credentials(rolname) order by 1") == [
        (APP,), ("expired",), ("pg_refused",), ("pgvigil_pooler",)]
    with pytest.raises(psycopg2.errors.InsufficientPrivilege):
        pooler.connect().cursor().execute("select pgvigil_pooler.credentials('app')")

    assert primary.rest("/pgvigil/pooler")[1]["server"] == "primary"
    assert primary.rest("/pgvigil/pooler?name=stranger")[0] == 401
    assert primary.rest("/pgvigil/pooler?name=a%20b")[0] == 400
    wait_for("the only registration", lambda: primary.metric("pgvigil_poolers") == 1, 5)
    assert primary.exec("curl", "-so/dev/null", "-w%{http_code}", "-XPOST", "-u", f"pgvigil_pooler:{PASSWORD}",
                        f"http://{primary.ip}:8008/reload") == "401"

    changed = "it's \"new\" \\ $1"
    idle = pooler.connect()
    for node in cluster.data:
        node.configure({**cluster.config_of(node), "pooler": {"password": changed}})
        assert node.rest("/reload", "POST", {})[0] == 202
    wait_for("the rejection", lambda: pooler.metric("pgvigil_pooler_registered") == 0, 10)
    primary = switch_over(cluster)
    assert works(idle)
    config = {**pooler.default_config(), "password": changed}
    pooler.configure(config)
    pooler.wait_ready()
    wait_for("a login", lambda: works(pooler.connect()), 10)

    for mistake in ({"hold_timout": 5}, {"listen": "*:7000"}, {"pgbouncer": {"settings": {"pool_mode": "session"}}}):
        pooler.configure({**config, **mistake})
        pooler.signal(AGENT, signal.SIGHUP)
        wait_for("the rejection", lambda: pooler.metric("pgvigil_pooler_config_rejected") == 1, 10)
        pooler.configure(config)
        pooler.signal(AGENT, signal.SIGHUP)
        wait_for("the repair", lambda: pooler.metric("pgvigil_pooler_config_rejected") == 0, 10)

    pooler.configure({**config, "pgbouncer": {"hba": ["host later all 0.0.0.0/0 scram-sha-256"],
                                              "settings": {"no_such_setting": 1}}})

    def only_later():
        with contextlib.suppress(psycopg2.OperationalError):
            pooler.connect().close()
            return False
        return works(pooler.connect(dbname="later"))
    wait_for("the new rules", only_later, 10, 0.3)
    switch_over(cluster)
    assert works(idle)
    assert changed not in pooler.logs() + primary.logs()
    context.settle()
