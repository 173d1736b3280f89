"""Session mode, and lock-outs in both modes."""
import contextlib
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import psycopg2
import pytest

from lab.cluster import BIN, wait_for
from lab.pooler import AGENT, APP, APP_PASSWORD, DEBIANS, PGBOUNCER, Clients, accept_poolers, start_pooler
from lab.tls import put_files
from lab.wire import Refused, Wire, kinds, query
from scenarios.certificates import Authority
from scenarios.pooler import CHART_LIMITS, login_at, rejoined, request_switchover, set_up, set_up_with_tls, switch_over
from scenarios.settings import HBA, cluster_wide_hba, patch

from . import case

SESSION = {"mode": "session"}
STATE = ("set app.tenant = 'one'", "set role reader", "create temp table mine as select 1 as n", "listen news",
         "select pg_advisory_lock(7)", "prepare kept as select 8", "set synchronous_commit = off")
SEEN = """select row(current_setting('app.tenant', true), current_user, to_regclass('mine'),
    current_setting('synchronous_commit'), current_setting('timezone'), current_setting('extra_float_digits'),
    (select count(*) from pg_listening_channels()), (select count(*) from pg_prepared_statements))"""

STARTUP = ({"options": "-c search_path=app,public"}, {"statement_timeout": "7s", "search_path": "x", "app.tenant": "é"},
           {"options": r"-e --statement-timeout=9s -capp.tenant=a\ b\\ -S 900"},
           {"TimeZone": "Asia/Tokyo", "options": "-c TimeZone=UTC"}, {"role": "reader"}, {"role": "postgres"},
           {"no_such_parameter": "1"}, {"options": "-c log_statement=all"}, {"options": "template1"},
           {"options": "-c statement_timeout=soon"}, {"options": "-c app.tenant=" + "t" * 9000})
SETTINGS = """select row(current_user, current_setting('app.tenant', true), array(select setting from pg_settings where
    name in ('search_path', 'statement_timeout', 'DateStyle', 'TimeZone', 'work_mem') order by name))"""


def connect(server, user=APP, **settings):
    return Wire(login_at(server)._replace(user=user)).log_in(0, **settings)


def refusal(server, user=APP, **settings):
    """The fields of the error, or None if the login succeeds."""
    try:
        with connect(server, user, **settings):
            return None
    except Refused as error:
        return error.args[0]


def login_with(server, parameters):
    """The session's settings, also after a reset, or the error."""
    try:
        with connect(server, **parameters) as client:
            return [client.value(SETTINGS), client.value("reset all"), client.value(SETTINGS)]
    except Refused as error:
        return error.args[0]


def check_ignored(primary, pooler):
    """Neither the session gets an ignored parameter, nor the look-up one that would make it fail."""
    pooler.console("SET ignore_startup_parameters = 'unknown, statement_timeout'")
    pooler.console("RECONNECT")
    given = {"unknown": "1", "role": "reader", "options": "-c unknown=1 -c work_mem=7MB --Statement-Timeout=9s"}
    assert login_with(pooler, given) == login_with(primary, {"role": "reader", "work_mem": "7MB"})


def transcript(server):
    """What a client sees of its own state, after a reset, and of its predecessor's."""
    with connect(server, TimeZone="Asia/Tokyo", extra_float_digits="0") as client:
        for sql in STATE:
            client.value(sql)
        seen = [client.value(SEEN), client.value("reset all"), client.value(SEEN)]
        (key,) = (reply.body for reply in client.welcome if reply.kind == "K")
        seen += [reply.body[:4] == key[:4] for reply in client.ask(query("notify news")) if reply.kind == "A"]
    with connect(server) as client:
        return [
            *seen,
            client.value(SEEN),
            client.value("select pg_advisory_lock(7)"),
            refusal(server, TimeZone="Nowhere"),
        ]


def dump(server):
    text = subprocess.run(
        [f"{BIN}/pg_dump", "-h", server.ip, "-p", str(server.pg_port), "-U", APP, "-n", APP, "postgres"],
        env={"PGPASSWORD": APP_PASSWORD},
        check=True,
        capture_output=True,
        text=True,
        timeout=60,
    ).stdout
    return [line for line in text.splitlines() if "restrict" not in line]


def check_limit(primary, pooler):
    """The share counts all roles and databases."""
    with contextlib.ExitStack() as stack:
        logins = [login_at(pooler)._replace(database=name) for name in ("postgres", "template1")]
        (share,) = (int(row[1]) for row in pooler.show("CONFIG") if row[0] == "max_sessions")
        assert share > 60
        clients = [stack.enter_context(Wire(logins[number % 2]).log_in()) for number in range(share)]
        error = refusal(pooler)
        assert error["C"] == "53300" and "max_connections" in error["M"], error
        assert primary.sql("select count(*) from pg_stat_activity where usename = %s", APP) == [(share,)]
        clients[0].socket.close()
        with contextlib.closing(wait_for("room for a client", pooler.connect, 10, 0.1)) as last:
            threading.Timer(0.5, last.cancel).start()
            with pytest.raises(psycopg2.errors.QueryCanceled):
                last.cursor().execute("select pg_sleep(30)")


@case("pooler-sessions")
def sessions(context):
    """State, dumps and refusals are those of a direct connection, and no routine operation closes a session."""
    cluster, pooler = set_up_with_tls(context, ({}, "session"), dcs=CHART_LIMITS)
    primary = cluster.leader()
    primary.sql(f"create role reader; grant reader to {APP};"
                f" set role {APP}; create table {APP}.t as select 1 as n; reset role")
    assert transcript(pooler) == transcript(primary)
    assert dump(pooler) == dump(primary)
    assert [login_with(pooler, given) for given in STARTUP] == [login_with(primary, given) for given in STARTUP]
    assert "10000 bytes" in refusal(pooler, options=f"-c app.tenant={'t' * 10000}")["M"]
    assert all(refusal(pooler, replication=kind) for kind in ("true", "database"))
    check_ignored(primary, pooler)
    for user, password in ((APP, "wrong"), ("postgres", "demo-superuser")):
        login = login_at(pooler)._replace(user=user, password=password)
        with pytest.raises(Refused), Wire(login) as client:
            client.log_in()
    check_limit(primary, pooler)

    with connect(pooler) as client:
        client.value("set app.tenant = 'kept'")
        primary.ctl("reconnect")
        renewed = {name: data for name, data in Authority(context).issue("DNS:renewed").items() if name != "ca.pem"}
        for change in (lambda: put_files(pooler.container, renewed),
                       lambda: pooler.signal(AGENT, signal.SIGKILL)):
            reloads = pooler.logs().count("RELOAD")
            change()
            wait_for("a reload", lambda n=reloads: pooler.logs().count("RELOAD") > n, 20, 0.3)
        config = {**pooler.default_config(), "mode": "transaction"}
        pooler.configure(config)
        wait_for("the refusal of another mode", lambda: pooler.metric("pgvigil_pooler_config_rejected"), 20, 0.3)
        assert client.value("show app.tenant") == "kept"
        process = pooler.pids(PGBOUNCER)
        pooler.signal(AGENT, signal.SIGKILL)
        wait_for("a PgBouncer in the other mode", lambda: pooler.pids(PGBOUNCER) not in ([], process), 20, 0.3)
        with pytest.raises(OSError):
            client.value("select 1")
    context.settle()


def farewell(client):
    return client.receive().fields["C"]


@case("pooler-sessions-switchover")
def sessions_switchover(context):
    """A planned stop lets a transaction finish, closes idle and busy sessions and holds logins. None moves."""
    cluster, pooler = set_up(context, config=SESSION, dcs={"pooler_pause_timeout": 20})
    with (connect(pooler) as idle, connect(pooler) as running, connect(pooler) as pipelining,
          ThreadPoolExecutor() as threads):
        cluster.leader().ctl("reconnect")  # marks the sessions, but closes none
        running.value("create table finished (n int)")
        running.value("begin; insert into finished values (1)")
        running.value("select pg_advisory_xact_lock(7)")
        pipelining.ask(query("select 1"), query("select pg_advisory_xact_lock(7)"))
        with Clients(pooler, pause=0) as busy:
            old = request_switchover(cluster)
            assert farewell(idle) == "57P01"
            wait_for("the busy clients to be closed", lambda: len(busy.errors) == len(busy.threads), 10)
            held = threads.submit(connect, pooler)
            wait_for(
                "the login to be held", lambda: pooler.metric("pgvigil_pooler_clients_waiting") > len(busy.threads), 10
            )
            time.sleep(0.7)  # two rounds of PgBouncer's janitor
            assert running.ask(query("commit"))[0].body == b"COMMIT\0"
            assert kinds(pipelining.ask()) == "TDCZ"
            assert farewell(running) == "57P01"
            new = rejoined(cluster, old)
            busy.wait_writes()
        assert len(busy.errors) == len(busy.threads) and not busy.missing(new), busy.errors
        assert not pooler.metric("pgvigil_pooler_evicted_clients_total")
        with held.result() as session:
            assert session.value("select host(inet_server_addr()) from finished") == new.ip
            new.ctl("reconnect")
            assert session.value("select pg_sleep(1)") == session.value("select pg_sleep(1)")
            new.cut()
            assert farewell(session)
    cluster.wait_leader(other_than=new)
    new.heal()
    context.settle()
    with connect(pooler) as idle:
        pooler.signal(AGENT, signal.SIGTERM)
        assert farewell(idle) == "57P01"


@case("pooler-sessions-other-build")
def sessions_other_build(context):
    """With Debian's PgBouncer a session keeps its state too, and ends with its primary. Transaction mode is refused."""
    cluster, pooler = set_up(context, config={**SESSION, "pgbouncer": DEBIANS})
    with connect(pooler) as client, connect(pooler) as other:
        client.value("set app.tenant = 'one'")
        assert other.value("select current_setting('app.tenant', true)") is None
        assert client.value("show app.tenant") == "one"
        switch_over(cluster)
        assert farewell(client) and not refusal(pooler)
    assert not pooler.metric("pgvigil_pooler_config_rejected")
    assert "lacks this release's fixes" in pooler.logs()
    pooler.configure({**pooler.default_config(), "mode": "transaction", "pgbouncer": DEBIANS})
    for options in ("--check-config", ""):
        said = pooler.exec("sh", "-c", f"pgvigil-pooler {options} {pooler.config_path} 2>&1 || echo failed")
        assert "transaction mode is refused" in said and said.endswith("failed"), said
    context.settle()


def writes(client):
    try:
        client.value("insert into written values (1)")
    except Refused as error:
        assert error.args[0]["C"] == "25006", error
        return False
    return True


def check_read_only(primary, poolers, lock, unlock):
    def new_client_writes(server):
        with connect(server) as client:
            announced = [
                reply.body for reply in client.welcome if reply.body.startswith(b"default_transaction_read_only")
            ]
            wrote = writes(client)
            if server is not primary:  # there, the reload can arrive after the login
                assert announced == [b"default_transaction_read_only\0%s\0" % (b"off" if wrote else b"on")]
            return wrote

    for pooler in poolers:
        with connect(pooler) as client:
            client.value("set default_transaction_read_only = off")  # changes nothing yet, so it is not reported
    for change, expected in ((lock, False), (unlock, True)):
        change()
        wait_for("PostgreSQL to have it", lambda e=expected: new_client_writes(primary) == e, 30, 0.1)
        assert [new_client_writes(pooler) for pooler in poolers * 2] == [expected] * 4


def set_hba(primary, *lines):
    patch(primary, pg_hba=[*lines, *HBA])
    wait_for("the new pg_hba.conf", lambda: bool(refusal(primary, "banned")) == bool(lines), 30, 0.1)


@case("pooler-lock-out")
def lock_out(context):
    """A reject line or a read-only default applies to the next client in both modes, and disconnects nobody else."""
    def edit(node, config):
        accept_poolers(node, config)
        cluster_wide_hba(node, config)

    cluster = context.up(edit=edit)
    primary = cluster.wait_leader()
    primary.sql(f"create role {APP} login password '{APP_PASSWORD}'; create schema {APP} authorization {APP};"
                f" create role banned login password '{APP_PASSWORD}';"
                " create role barred; create role via in role barred")
    poolers = [start_pooler(cluster), start_pooler(cluster, 2, **SESSION)]
    context.others += poolers
    with contextlib.ExitStack() as stack:
        loads = [stack.enter_context(Clients(pooler, 2, pause=0.02)) for pooler in poolers]
        assert not any(refusal(pooler, "banned") for pooler in poolers)
        set_hba(primary, "host all banned,+barred all reject")
        assert [refusal(pooler, "banned")["C"] for pooler in poolers] == ["28000"] * 2
        primary.sql(f"create role joining login password '{APP_PASSWORD}'")
        assert not any(refusal(pooler, "joining") for pooler in poolers)
        primary.sql("grant via to joining")
        assert all(refusal(pooler, "joining") for pooler in poolers)
        set_hba(primary)
        for pooler in poolers:
            wait_for("the role's return", lambda p=pooler: not refusal(p, "banned"), 5, 0.1)

        # The new login that a reload causes must not fail because the pool has taken the role's last connection.
        primary.sql("alter role banned connection limit 1")
        primary.sql("select pg_reload_conf()")
        assert not any(refusal(poolers[0], "banned") for _ in range(5))
        for load in loads:
            load.wait_writes()
    assert not any(load.errors or load.missing(primary) for load in loads), [load.errors for load in loads]

    with connect(poolers[0]) as follower, connect(poolers[0]) as reader:
        follower.value("create table written (n int)")
        reader.value("set default_transaction_read_only = on")
        for target in (f"role {APP}", "role all in database postgres"):
            check_read_only(primary, poolers, *(
                lambda t=target, c=command: primary.sql(f"begin read write; alter {t} {c}; commit")
                for command in ("set default_transaction_read_only = on", "reset default_transaction_read_only")))
        check_read_only(
            primary,
            poolers,
            *(
                lambda v=value: patch(primary, parameters={"default_transaction_read_only": v})
                for value in ("on", None)
            ),
        )
        for value in ("on", None):
            patch(primary, parameters={"default_transaction_read_only": value})
            wait_for("a connected client to follow", lambda v=value: writes(follower) == (v is None), 30, 0.1)
        assert not writes(reader)
    context.load()
    context.settle()
