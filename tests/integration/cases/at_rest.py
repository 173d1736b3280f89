"""A cluster without clients: what pgvigil asks of PostgreSQL, and what it still notices."""
import signal

import psycopg2

from lab.cluster import wait_for
from lab.proc import SIDECAR
from scenarios.members import roles
from scenarios.stall import STREAMING_SENDER, holds

from . import case, now, within

OURS = "select 1 from pg_stat_activity where usename = 'postgres' and application_name ^@ 'pgvigil'"


def log_connections(node, config):
    if not node.witness:
        config["postgresql"]["parameters"]["log_connections"] = "on"


def logins(node):
    return node.logs().count("connection authorized: user=postgres database=postgres application_name=pgvigil")


@case("at-rest-logins")
def at_rest_logins(context):
    """Only the test login needs new sessions. On a full server, a reserved connection stays free."""
    cluster = context.up(edit=log_connections)
    context.load().stop()
    primary, _ = roles(cluster)
    wait_for("the lasting sessions", lambda: len(primary.sql(f"{OURS} and now() - backend_start > '20 s'")) == 3, 90, 1)
    began, before = now(), logins(primary)
    holds("no alarm", 31, lambda: not primary.alarms())
    count = logins(primary) - before
    # A WAL sender that ends, such as the other member's test, brings a test login forward.
    assert 0 < count <= (now() - began) / (0.3 * cluster.ttl) + 2, count

    admin = primary.connect()
    admin.autocommit = True
    context.more.append(admin.close)
    clients = []
    try:
        while len(clients) < 500:
            clients.append(primary.connect())
    except psycopg2.OperationalError as error:
        assert "too many clients" in str(error), error
    primary.signal(SIDECAR, signal.SIGKILL)

    def sessions(condition):
        with admin.cursor() as cursor:
            cursor.execute(f"{OURS} and {condition}")
            return cursor.rowcount
    wait_for("only the new probe's and steps' sessions",
             lambda: sessions("true") == sessions("now() - backend_start between '5 s' and '40 s'") == 2, 40, 0.5)
    wait_for("the administrator's login", lambda: primary.sql("select 1"), 10)
    for client in clients:
        client.close()
    return f"{count} logins in 31 s"


def close_stream_at_rest(cluster, primary, standby):
    standby.heal()
    cluster.wait_sync(90)
    wait_for("the probe at rest", lambda: primary.sql(f"{OURS} and query ^@ 'SELECT concat(pg_current_wal'"), 60)
    standby.cut_new_connections(primary, primary.pg_port)
    assert primary.signal(STREAMING_SENDER, signal.SIGTERM)


@case("at-rest-standby-gone")
def at_rest_standby_gone(context):
    """A standby whose connection closes leaves /sync unprompted, and the first commit waits at most a second (S5)."""
    cluster = context.up()
    context.load().stop()
    primary, standby = roles(cluster)
    close_stream_at_rest(cluster, primary, standby)
    wait_for("the removal", lambda: not cluster.sync_standbys(), 30)
    close_stream_at_rest(cluster, primary, standby)
    began = now()
    primary.sql("create table t ()", timeout=30)
    took = now() - began
    standby.heal()
    cluster.wait_sync(90)
    return within("stall", took, 1.0)
