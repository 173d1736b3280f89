"""Real drivers without any timeout behind the HAProxy example."""
import contextlib
import io
from concurrent.futures import ThreadPoolExecutor

from lab.cluster import wait_for
from lab.drivers import TABLE, Pools
from lab.pooler import APP, APP_PASSWORD
from scenarios.commit_wait import up

from . import case, now, within
from .proxy import Proxy

NEEDS = "drivers-image"
COPY_WAIT_S = 10  # twice the short lease


def copy_behind_a_lock(proxy, primary):
    """The server reads none of the rows while the first one waits for another transaction."""
    primary.sql("create table bulk(id int primary key, rest text)")
    rows = io.StringIO("1\tfirst\n" + "".join(f"{n}\t{'x' * 1000}\n" for n in range(2, 50000)))
    with (contextlib.closing(primary.connect()) as rival, contextlib.closing(proxy.connect(5432)) as loader,
          ThreadPoolExecutor() as pool):
        rival.cursor().execute("begin; insert into bulk values (1)")
        copied = pool.submit(loader.cursor().copy_from, rows, "bulk")
        wait_for("a COPY that has waited for long", lambda: primary.sql(
            "select from pg_stat_activity where wait_event = 'transactionid'"
            " and now() - query_start > %s * interval '1 s'",
            COPY_WAIT_S), 60, 0.5)
        rival.cursor().execute("rollback")
        copied.result(60)
        loader.commit()
    assert primary.sql("select count(*) from bulk") == [(49999,)]


@case("haproxy-drivers")
def drivers(context):
    """A slow COPY finishes, and every pool writes again soon after the primary's node is lost."""
    cluster, old, new = up(context, ttl=10)
    proxy = Proxy(cluster, f"{cluster.subnet}.1")
    context.more.append(proxy.close)
    wait_for("the proxy", lambda: proxy.admits(5432), 10)
    copy_behind_a_lock(proxy, old)
    old.sql(f"set role {APP}; set search_path = {APP}; {TABLE}")
    login = {"PGHOST": proxy.ip, "PGPORT": "5432", "PGUSER": APP, "PGPASSWORD": APP_PASSWORD, "PGDATABASE": "postgres"}
    with Pools(cluster.witness.container, login, ["100"]) as pools:
        began = now()
        old.cut()
        cluster.wait_leader(other_than=old)
        wait_for("a direct commit", lambda: not new.sql("select pg_is_in_recovery()")[0][0], 30)
        direct = now() - began
        pools.wait_writes()
        gaps = pools.gaps()
    old.heal()
    context.settle()
    assert pools.acknowledged <= {row for row, in new.sql(f"select id from {APP}.driven")}
    # psycopg's pool doubles its own pause after each refused connection.
    longest = max(gap for name, gap in gaps.items() if name != "psycopg")
    return within(f"direct gap {direct:.1f} s; {gaps}; the longest", longest, round(direct + 2, 1))
