"""Through a pooler, each message of the protocol gets the reply of a direct connection."""
import contextlib
import os
import struct
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

from lab import wire
from lab.cluster import wait_for
from lab.docker import docker, run
from lab.pooler import APP, PGBOUNCER
from lab.released import REPOSITORY
from lab.wire import COPY_DONE, FLUSH, SYNC, Wire, bind, close, execute, kinds, parse, query, rows_of
from scenarios.judge import judge
from scenarios.migration_judge import judge_migrations
from scenarios.pooler import login_at, set_up_with_tls

from . import case

ROUNDS, MIGRATION_STEPS = 40, 500
SMALL_POOL = {"default_pool_size": 2}


def wait_released(pooler):
    wait_for("every server's release",
             lambda: not [row for row in pooler.show("SERVERS") if row[1] == APP and row[4] == "active"], 5, 0.1)


def run_judge(context, seeds, program=None):
    def prepare(pooler):
        docker("cp", program, f"{pooler.container}:/usr/local/lib/pgvigil/pgbouncer")

    cluster, *poolers = set_up_with_tls(
        context, ({**SMALL_POOL, "max_prepared_statements": 4}, None), (SMALL_POOL, None), ({}, "session"),
        prepare=prepare if program else None)
    direct, replies = login_at(cluster.leader()), 0
    for number, pooler in enumerate(poolers):
        process, stateful = pooler.pids(PGBOUNCER), pooler.mode == "session"
        for seed in seeds:
            replies += judge(direct, login_at(pooler), seed * len(poolers) + number, ROUNDS, stateful,
                             lambda p=pooler, s=stateful: s or wait_released(p))
            replies += judge_migrations(direct, login_at(pooler), seed * len(poolers) + number, MIGRATION_STEPS)
        assert pooler.pids(PGBOUNCER) == process, "PgBouncer has crashed"
    context.settle()
    return f"{replies} replies"


@case("pooler-judge")
def random_messages(context):
    """Six clients send seeded random messages, with and without TLS, in both modes. Others change a table meanwhile."""
    return run_judge(context, range(2))


@case("pooler-judge-sanitized", soak=True)
def random_messages_sanitized(context):
    """The same with ten seeds from SEED on, and a PgBouncer that is built with the sanitizers."""
    flags = "-fsanitize=address,undefined -fno-sanitize=nonnull-attribute -fno-sanitize-recover=all"
    first = int(os.environ.get("SEED") or 100)
    with tempfile.TemporaryDirectory() as folder:
        run("env", f"DEB_CFLAGS_APPEND={flags}", f"DEB_LDFLAGS_APPEND={flags} -static-libasan -static-libubsan",
            str(REPOSITORY / "deploy/pgbouncer/build.sh"), f"{folder}/pgbouncer", timeout=900)
        return run_judge(context, range(first, first + 10), f"{folder}/pgbouncer")


def run_statement(client, name, *values):
    return rows_of(client.ask(bind(name, *values), execute(), SYNC))


def unnamed_statement(pooler, connect):
    one, other = connect(), connect()
    for size in (0, 4090, 300_000):
        for client, name in ((one, "one"), (other, "other")):
            assert kinds(client.ask(parse("", f"select '{name}' || $1 --{'c' * size}"), SYNC)) == "1Z"
        wait_released(pooler)
        assert [run_statement(client, "", "!") for client in (one, other, one)] == [
            [["one!"]],
            [["other!"]],
            [["one!"]],
        ]
    assert connect().ask(bind("", "!"), execute(), SYNC)[0].fields["C"] == "26000"


def unnamed_statement_too_large_to_keep(pooler, connect):
    one, other = connect(), connect()
    one.ask(parse("", f"select 'one' --{'c' * 40_000_000}"), SYNC)
    other.send(parse("", "select 'other'"), SYNC)
    assert run_statement(one, "") == [["one"]]
    other.ask()
    assert run_statement(other, "") == [["other"]]
    wait_released(pooler)


def deallocate(_, connect):
    client = connect()
    client.value("create table kept (n int)")
    for command in ([query("DEALLOCATE pdo_1")], [parse("", 'deallocate prepare "pdo_1";'), bind(""), execute(), SYNC]):
        client.value("begin")
        rows_of(client.ask(parse("pdo_1", "insert into kept values (1)"), bind("pdo_1"), execute(), SYNC))
        assert wire.Reply("C", b"DEALLOCATE\0") in client.ask(*command)
        assert client.ask(query("commit"))[0].body == b"COMMIT\0"
    assert client.value("select count(*) from kept") == "2"


def statement_settings(_, connect):
    clients = {"+09": connect(TimeZone="Asia/Tokyo"), "-05": connect(TimeZone="America/Lima")}
    for client in clients.values():
        client.ask(parse("noon", "select '2020-01-01 12:00'::timestamptz"), SYNC)
    for offset, client in (*clients.items(), *clients.items()):
        assert run_statement(client, "noon") == [[f"2020-01-01 12:00:00{offset}"]]


def step(sql):
    return parse("", sql) + bind("") + execute()


def local_settings(_, connect):
    """PostgreSQL reports no change that is undone in the same batch."""
    one, other = connect(TimeZone="UTC"), connect(TimeZone="UTC")
    one.value("create table dated as select 1 as n")
    noon = "select '2020-01-01 12:00'::timestamptz from dated"
    other.ask(parse("noon", noon), SYNC)
    for change in ("set local timezone = 'Asia/Tokyo'", "select set_config('timezone', 'Asia/Tokyo', true)"):
        rows_of(one.ask(close("noon"), step("begin"), step(change), parse("noon", noon), step("commit"), SYNC))
        assert run_statement(other, "noon") == [["2020-01-01 12:00:00+00"]]
        one.value("analyze dated")  # so the next Bind analyzes the statement again
        rows_of(one.ask(step("begin"), step(change), bind("noon"), execute(), step("commit"), SYNC))
        assert run_statement(other, "noon") == [["2020-01-01 12:00:00+00"]]

    one.value("create temp table dated as select 'text' as n")
    other.value(f"set search_path = {APP}, pg_temp")
    other.ask(parse("all", "select * from dated"), SYNC)
    one.value("begin; set local search_path = pg_temp")
    one.ask(parse("all", "select * from dated"), SYNC)
    one.value("commit")
    assert run_statement(other, "all") == [["1"]]
    other.value("reset search_path; drop table pg_temp.dated")


def reset_parameters(_, connect):
    client = connect(TimeZone="Asia/Tokyo", client_encoding="latin1", application_name="mine")
    seen = "select concat_ws(' ', " + ", ".join(
        f"current_setting('{name}')" for name in ("timezone", "client_encoding", "application_name")) + ")"
    default = connect().value("show timezone")
    for command in ("reset all", "discard all", "reset timezone"):
        client.value("set timezone = 'America/Lima'")
        reports = [reply.body for reply in client.ask(query(command)) if reply.body.startswith(b"TimeZone")]
        assert reports[-1] == b"TimeZone\0Asia/Tokyo\0"
        assert client.value(seen) == "Asia/Tokyo LATIN1 mine"
        assert connect().value("show timezone") == default
    client.value(f"set timezone = '{default}'; reset work_mem")
    assert client.value("show timezone") == default


def terminate(pooler, connect):
    """The client closes at once, whether it has a server, waits for one, or waits for its settings."""
    other, insert = connect(), "insert into parting values (1)"
    other.value("create table parting (n int)")
    batches = (query(insert), step(insert) + SYNC, step("begin") + step(insert) + step("commit"),
               query("copy parting from stdin") + wire.copy_data("1\n") + COPY_DONE)
    rows = 0
    for batch in batches:
        for busy, settings in ((False, {}), (True, {}), (False, {"TimeZone": "Asia/Tokyo"})):
            with connect(**settings) as client:
                other.value("begin" if busy else "")
                client.send(batch, wire.message("X"))
            other.value("commit")
            rows += 1
            wait_for("the row", lambda n=rows: other.value("select count(*) from parting") == str(n), 5, 0.05)
    with connect() as client:
        client.send(query("copy parting from stdin"), wire.message("X"))
    assert other.value("select count(*) from parting") == str(rows)
    wait_released(pooler)


def copy_sync(_, connect):
    """PostgreSQL answers the Sync within a COPY only if the COPY fails before it reads."""
    client = connect()
    client.value("""create table late (n int); create table early (n int);
        create function refuse() returns trigger language plpgsql as 'begin raise ''no''; end';
        create trigger refuse before insert on early execute function refuse()""")
    backend = client.value("select pg_backend_pid()")
    for table, failure in (("late", "12GEZ"), ("early", "12GEZZ")):
        for after, answer in ((query("select pg_sleep(0.1)"), "TDCZ"), (step("select 1") + SYNC, "12DCZ"), (b"", "")):
            client.send(step(f"copy {table} from stdin"), SYNC, wire.copy_data("x\n"), COPY_DONE, SYNC, after)
            assert kinds([client.receive() for _ in failure + answer]) == failure + answer
            assert client.value("select pg_backend_pid()") == backend


def failed_copy(pooler, connect):
    client, row = connect(), wire.copy_data("1\n" * 30_000)
    client.value("create table copied (n int)")
    client.ask(query("copy copied from stdin"), until="G")
    assert kinds(client.ask(wire.copy_data("x\n"), row[:100])) == "EZ"
    client.send(row[100:], *[row] * 30, COPY_DONE, FLUSH)
    wait_released(pooler)
    assert client.value("select count(*) from copied") == "0"


def tls_pending(_, connect):
    client = connect()
    for size in (*range(600, 1400, 37), *range(4000, 4110, 3)):
        batch = [parse(f"{size}/{number}", f"select {number} --{'c' * size}") for number in range(6)]
        assert kinds(client.ask(*batch, SYNC)) == "111111Z"


def statement_replies(_, connect):
    client = connect()
    client.ask(parse("known", "select 1"), SYNC)
    assert kinds(client.ask(parse("again", "select 1"), close("known"), parse("new", "select 2"), SYNC)) == "131Z"
    assert kinds(client.ask(parse("wrong", "selec"), close("again"), SYNC)) == "EZ"
    assert run_statement(client, "again") == [["1"]]
    assert kinds(client.ask(parse("wrong", "select 3"), SYNC)) == "1Z"


def negotiate_once(pooler, connect):
    pooler.console("RECONNECT")
    assert kinds(connect(2).welcome).count("v") == 1


def default_parameters(_, connect):
    """A partial DateStyle keeps the order of the fields that was in effect."""
    connect(DateStyle="German, DMY").value("select 1")
    assert connect(DateStyle="ISO").value("show datestyle") == "ISO, MDY"


def login_at_a_limit(pooler, connect):
    """After a reload the pool needs another connection, although busy clients never leave its only one idle."""
    def keep_busy(client):
        while not done.is_set():
            client.value("select pg_sleep(0.02)")

    pooler.console("SET max_user_connections = 1")
    done = threading.Event()
    with ThreadPoolExecutor() as threads:
        busy = threads.map(keep_busy, [connect() for _ in range(4)])
        try:
            pooler.cluster.leader().sql("select pg_reload_conf()")
            assert all(connect().value("select 1") for _ in range(5))
        finally:
            done.set()
        list(busy)


def connection_limit(pooler, connect):
    """A changed role makes the pool replace its connection, which is busy and the only one that the role may have."""
    primary = pooler.cluster.leader()
    running, waiting = connect(), connect()
    running.value("begin")
    waiting.send(query("select 1"))
    primary.sql(f"alter role {APP} connection limit 1; alter role {APP} set work_mem = '5MB'")
    with ThreadPoolExecutor() as threads:
        try:
            joining = threads.submit(connect)
            wait_for("PostgreSQL's refusal", lambda: "too many connections for role" in pooler.logs(), 10, 0.1)
            running.value("commit")
            assert rows_of(waiting.ask()) == [["1"]]
            assert joining.result().value("show work_mem") == running.value("show work_mem") == "5MB"
        finally:
            primary.sql(f"alter role {APP} connection limit -1")


def statement_types(pooler, connect):
    """A migration changes a column, and then the server is replaced, or another client prepares the same text."""
    texts = {"add": "insert into typed values ($1)", "": "insert into typed values ($1)", "all": "table typed"}
    for replace_server in (True, False):
        client, other = connect(), connect()
        other.value("drop table if exists typed; create table typed (v bigint)")
        prepare = [*(parse(name, text) for name, text in texts.items()), SYNC]
        assert kinds(client.ask(*prepare)) == "111Z"
        other.value("alter table typed alter v type double precision")
        if replace_server:
            pooler.console("RECONNECT")
        else:
            assert kinds(other.ask(*prepare)) == "111Z"
        for name in ("add", ""):
            assert kinds(client.ask(wire.bind_binary(name, struct.pack("!q", 300)), execute(), SYNC)) == "2CZ"
        client.value("begin; insert into typed values (1)")
        error, ready = client.ask(bind("all"), execute(), SYNC)
        assert (error.fields["C"], error.fields["R"], ready.body) == ("0A000", "RevalidateCachedQuery", b"E")
        client.value("commit")
        assert kinds(client.ask(wire.describe("all"), SYNC)) == "tEZ"
        assert rows_of(other.ask(query("table typed"))) == [["300"], ["300"]]
        other.value("alter table typed alter v type bigint")
        assert run_statement(client, "all") == [["300"], ["300"]]


def wide_statement_types(pooler, connect):
    """Each description exceeds PgBouncer's buffer."""
    client, count = connect(), 1500
    text = "select " + ", ".join(f"${number + 1}::int as {'c' * 60}" for number in range(count))
    assert kinds(client.ask(parse("wide", text), parse("", text), SYNC)) == "11Z"
    for name in ("wide", ""):
        pooler.console("RECONNECT")
        assert run_statement(client, name, *["7"] * count) == [["7"] * count]


def changing_results(pooler, connect):
    """PostgreSQL lets the result of a prepared FETCH change with its cursor."""
    client = connect()
    assert kinds(client.ask(parse("next", "FETCH c"), SYNC)) == "1Z"
    for columns, row in (("1", ["1"]), ("'a', 2", ["a", "2"])):
        pooler.console("RECONNECT")
        client.value(f"begin; declare c cursor for select {columns}")
        assert run_statement(client, "next") == [row]
        client.value("commit")


PROBES = (unnamed_statement, unnamed_statement_too_large_to_keep, deallocate, statement_settings, failed_copy,
          tls_pending, statement_replies, negotiate_once, default_parameters, local_settings, reset_parameters,
          terminate, copy_sync, connection_limit, login_at_a_limit, statement_types, wide_statement_types,
          changing_results)


@case("pooler-protocol")
def protocol(context):
    """One exchange for each patch of transaction mode, between clients that share one server connection."""
    _, pooler = set_up_with_tls(context, ({"default_pool_size": 1}, None))
    failures = {}
    for probe in PROBES:
        with contextlib.ExitStack() as clients:
            def connect(minor=0, **settings):
                return clients.enter_context(Wire(login_at(pooler), tls=True)).log_in(minor, **settings)
            try:
                probe(pooler, connect)
            except Exception as error:  # noqa: BLE001 - the result names every patch that is missing
                failures[probe.__name__] = repr(error)[:80]
    assert not failures, failures
    context.settle()
