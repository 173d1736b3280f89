"""What applications and administrators do on an ordinary day either works, or is reported."""
import contextlib
import json
import tempfile

import psycopg2
import pytest

from lab.cluster import DATA, PASSWORDS, PG, wait_for
from lab.pooler import APP, Pgbench, start_pooler
from scenarios import evidence, roles
from scenarios.in_place import findings, other
from scenarios.members import wait_alarm, wait_no_alarms
from scenarios.pooler import CHART_LIMITS, connect_tenants, create_tenants, set_up, switch_over, works

from . import case

PGDATA = f"{DATA}/pg/data"
RESTORED = "or its function was changed; restoring it"


def value(connection, sql):
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchone()[0]


def reload(node, edit=lambda _: None):
    config = node.cluster.config_of(node)
    edit(config)
    node.configure(config)
    assert node.rest("/reload", "POST", {})[0] == 202


@case("pooler-role-restored")
def role_restored(context):
    """A restored dump, or SQL, breaks the poolers' role. The primary repairs it by itself, and at a reload."""
    cluster, pooler = set_up(context)
    primary = cluster.leader()

    def repaired(times):
        wait_for("the repair", lambda: primary.logs().count(evidence.message(RESTORED)) == times, 40, 0.3)
        primary.ctl("reconnect")
        wait_for("a login", lambda: works(pooler.connect()), 20)

    primary.exec("env", "PGHOST=/tmp", f"PGPASSWORD={PASSWORDS['postgres']}", "sh", "-ec",
                 "pg_dump -Fc -N pgvigil -T load -f /tmp/dump; pg_restore -c --no-owner --no-acl -d postgres /tmp/dump")
    repaired(1)
    changes = ("alter role {} password 'other'", "alter role {} nologin", "alter role {} valid until '2001-01-01'",
               "alter role {} connection limit 0", "drop schema {} cascade", "drop owned by {0}; drop role {0}",
               "alter function {}.credentials security invoker", "revoke all on database postgres from {}, public",
               "revoke all on schema {0} from {0}", "grant all on all functions in schema {} to public",
               "drop function {0}.credentials; create function {0}.credentials(other text) returns int return 1")
    primary.sql(f"grant connect on database postgres to {APP}")
    for times, change in enumerate(changes, 2):
        primary.sql(change.format("pgvigil_pooler"))
        reload(primary)
        repaired(times)
        assert primary.sql("select has_function_privilege('app', 'pgvigil_pooler.credentials(text)', 'execute')") == [
            (False,)]

    primary.sql("grant execute on function pgvigil_pooler.credentials to app;"
                " alter role pgvigil_pooler nologin replication connection limit 50 valid until '2999-06-01'")
    reload(primary)
    repaired(len(changes) + 2)
    assert primary.sql("select has_function_privilege('app', 'pgvigil_pooler.credentials(text)', 'execute'),"
                       " rolreplication, rolconnlimit, isfinite(rolvaliduntil)"
                       " from pg_roles where rolname = 'pgvigil_pooler'") == [(True, True, 50, True)]
    context.settle()


@case("roles-rechecked", soak=True)
def roles_rechecked(context):
    """What SQL has done to declared objects is reported within five minutes, and stays until a reload."""
    cluster = context.up(edit=roles.use_file)
    context.load(lanes=1, pause=1)
    primary = cluster.leader()
    names = ("locked", "leaked", "gone", "unharmed")
    roles.write(cluster, roles.FILE, json.dumps({"roles": [{"name": name, "password": "declared"} for name in names],
                                                 "databases": [{"name": "shop"}], "revision": "a"}))
    wait_for("the database", lambda: "reconciled database" in primary.logs(), 60, 1)
    primary.sql("alter role locked nologin; alter role leaked password 'new'; drop role gone;"
                " alter role unharmed password 'declared'")
    primary.sql("drop database shop", timeout=60)
    wait_for("the alarm", lambda: "shop" in roles.alarm(primary), 330, 3)
    assert [name for name in names if name not in roles.alarm(primary)] == ["unharmed"]
    assert [name for name in names if roles.logs_in(primary, name, "declared")] == ["unharmed"]
    assert not primary.sql("select from pg_database where datname = 'shop'")
    assert not json.loads(cluster.key(f"members/{primary.name}"))["pgvigil_roles"]["error"], "it holds a rollout"
    primary.ctl("reload", "--force")
    wait_no_alarms(primary)
    assert all(roles.logs_in(primary, name, "declared") for name in names) and primary.sql("select 1", dbname="shop")
    context.settle()


@case("pooler-login-failing")
def login_failing(context):
    """pg_hba.conf, or a wrong password, locks a pooler out. Its metric shows it, and doctor a trusted report."""
    cluster, pooler = set_up(context)
    sound = start_pooler(cluster, 2, pgbouncer={"hba": [f"host all {APP} 0.0.0.0/0 scram-sha-256"]})
    context.others.append(sound)
    primary = switch_over(cluster)
    assert works(pooler.connect()) and works(sound.connect())
    with pytest.raises(psycopg2.OperationalError, match="login rejected"):
        sound.connect(dbname="pgvigil_test_login")
    reload(primary, lambda config: config["postgresql"]["pg_hba"].insert(0, f"host all all {pooler.ip}/32 reject"))
    wait_alarm(primary, "pooler-failing", "pg_hba.conf")
    assert "pooler-failing" in findings(cluster.witness) and pooler.metric("pgvigil_pooler_login_failing") == 1
    reload(primary)
    wait_no_alarms(primary)
    pooler.configure({**pooler.default_config(), "password": "mistyped"})
    wait_for("its own report", lambda: pooler.metric("pgvigil_pooler_login_failing") == 1, 60, 0.5)
    assert pooler.metric("pgvigil_pooler_registered") == 0
    assert primary.rest("/pgvigil/pooler?name=stranger&failure=x")[0] == 401
    wait_for("the registration's end", lambda: primary.metric("pgvigil_poolers") == 1, 20, 0.3)
    assert "pooler-failing" not in findings(primary)
    pooler.configure(pooler.default_config())
    wait_for("a test login", lambda: pooler.metric("pgvigil_pooler_login_failing") == 0, 30, 0.5)
    wait_no_alarms(primary)
    assert ["a test login fails" in each.logs() for each in (pooler, sound)] == [True, False]
    assert evidence.message(RESTORED) not in primary.logs()
    assert "no-pooler" not in findings(primary)
    pooler.stop()
    sound.stop()
    wait_for("doctor's finding", lambda: "no-pooler" in findings(primary), 30, 1)
    context.settle()


def serve_tenants(context, databases):
    cluster, *poolers = set_up(context, poolers=2, dcs=CHART_LIMITS)
    primary = cluster.leader()
    logins = create_tenants(primary, 120, databases)
    with tempfile.NamedTemporaryFile("w") as script, contextlib.ExitStack() as stack:
        connect_tenants(stack, logins, poolers)
        print("select pg_sleep(0.5)", file=script, flush=True)
        with Pgbench(poolers[0], "-n", "-M", "simple", "-f", script.name) as bench:
            for step in (lambda _: None, switch_over):
                step(cluster)
                wait_for("a connection for each busy client", lambda: cluster.wait_leader().sql(
                    "select count(*) from pg_stat_activity where wait_event = 'PgSleep'") == [(16,)], 30, 0.3)
    assert bench.result.clean, bench.result.output
    assert evidence.message("a console command failed", "pooler") not in poolers[0].logs()
    context.settle()


@case("pooler-tenants")
def tenants(context):
    """120 roles in two databases use both poolers once. None is refused, and a busy role gets a full pool."""
    serve_tenants(context, 2)


@case("pooler-tenant-databases")
def tenant_databases(context):
    """The same in thirty databases."""
    serve_tenants(context, 30)


@case("pooler-session-state")
def session_state(context):
    """Reported parameters stay with their client. A reconnect cures the other state, as the manual says."""
    cluster, pooler = set_up(context)
    primary = cluster.leader()
    reader, writer = pooler.connect(), pooler.connect()
    reader.readonly = True
    writer.cursor().execute("create table kept (n int)")
    with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
        reader.cursor().execute("insert into kept values (1)")

    reader.cursor().execute("select set_config('search_path', '', false), pg_advisory_lock(1)")  # as pg_restore does
    login = {"options": "-c search_path=public", "password": reader.info.password}
    if int(PG) >= 18:
        assert value(writer, "select count(*) from kept") == 0
        with psycopg2.connect(reader.dsn, **login) as connection:
            assert value(connection, "select current_schema") == "public"
        assert value(reader, "show search_path") == ""
    else:
        with pytest.raises(psycopg2.errors.UndefinedTable):
            value(writer, "select count(*) from kept")
        with pytest.raises(psycopg2.OperationalError, match="search_path"):  # and not ignored
            psycopg2.connect(reader.dsn, **login)
    primary.sql(f"alter role {APP} set work_mem = '7MB'")
    primary.ctl("reconnect")
    assert value(writer, "select count(*) from kept") == 0 and value(writer, "show work_mem") == "7MB"
    wait_for("the advisory lock", lambda: primary.sql("select pg_try_advisory_lock(1)")[0][0], 10)

    for setting in ("on", "off"):
        primary.sql(f"alter role {APP} set default_transaction_read_only = {setting}")
        assert value(pooler.connect(), "show transaction_read_only") == setting
        assert value(writer, "show transaction_read_only") == setting

    for zone in ("Asia/Calcutta", "US/Eastern"):
        assert value(writer, f"set timezone = '{zone}'; show timezone") == zone
    primary.sql("create database english template template0 locale_provider libc locale 'en_US.UTF-8'", timeout=60)
    assert primary.sql("select datcollate from pg_database where datname = 'postgres'") == [("C.UTF-8",)]
    context.settle()


@case("pooler-untracked")
def untracked(context):
    """Without pooler_track_parameters, as in a cluster from 0.7.0, the server's defaults reach connected clients."""
    cluster, pooler = set_up(context, dcs={"pooler_track_parameters": None})
    primary = cluster.leader()
    assert "pooler_track_parameters" not in primary.rest("/config")[1]
    client = pooler.connect()
    assert value(client, "show transaction_read_only") == "off"
    primary.sql(f"alter role {APP} set default_transaction_read_only = on; alter role {APP} set search_path = green")
    primary.ctl("reconnect")
    assert value(client, "show transaction_read_only") == "on" and value(client, "show search_path") == "green"
    context.settle()


@case("file-inaccessible")
def file_inaccessible(context):
    """Doctor names root's files that block a rewind or clone, but not one that does no harm."""
    cluster = context.up()
    context.load(lanes=1)
    primary = cluster.leader()
    primary.exec("touch", f"{PGDATA}/readable", user="root")
    for node, command, path in ((primary, "install -m 600 /dev/null", "postgresql.conf.bak"),
                                (other(primary), "mkdir -m 700", "saved"), (primary, "touch", "base/1/notes")):
        node.exec(*command.split(), f"{PGDATA}/{path}", user="root")
        wait_alarm(node, "file-inaccessible", f"{path} (1 of 1)")
        assert path in cluster.witness.ctl("doctor", ok=False)
        node.exec("chown", "postgres", f"{PGDATA}/{path}", user="root")
        node.ctl("reload", "--force", node.name)
        wait_no_alarms(node)
    context.settle()


@case("published-address-wrong")
def published_address_wrong(context):
    """A standby publishes another one's addresses. The primary reports it, and a reinit does not hit the wrong one."""
    def name_in_section(node, config):
        if not node.witness:
            config["postgresql"]["name"] = config.pop("name")

    cluster = context.up(data=3, edit=name_in_section)
    context.load(lanes=1)
    primary = cluster.leader()
    # A member without etcd would stop with address-changed instead.
    mistaken = next(node for node in cluster.data if node is not primary and node in cluster.voters)
    innocent, = (node for node in cluster.data if node not in (primary, mistaken))
    wait_for("all members", lambda: all(node.rest("/readiness")[0] == 200 for node in cluster.data), 90)

    def restart(**addresses):
        config = cluster.config_of(mistaken)
        for section, port in addresses.items():
            config[section]["connect_address"] = f"{innocent.ip}:{port}"
        mistaken.stop()
        mistaken.configure(config)
        mistaken.start()

    for section, port in (("postgresql", 5432), ("restapi", 8008)):
        restart(**{section: port})
        remedy = f"{section}.connect_address on {mistaken}"
        wait_for(remedy, lambda r=remedy: r in primary.alarms().get("peer-login-failing", ""), 120, 1)
    postmaster = innocent.postmaster()
    assert f"used by member {innocent}" in primary.ctl("reinit", "--force", mistaken.name, ok=False)
    restart()
    wait_no_alarms(primary)
    context.compare_copies()
    assert innocent.postmaster() == postmaster
    context.settle()
