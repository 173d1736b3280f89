"""A cluster with poolers."""
import contextlib
import threading
from collections.abc import Callable
from typing import Any

from lab.cluster import Cluster, Node
from lab.pooler import APP, APP_PASSWORD, Pooler, accept_poolers, create_app, new_pooler, start_pooler
from lab.tls import FILES, POOLER_TLS, put_files
from lab.wire import Login
from scenarios import Config, Context
from scenarios.certificates import Authority
from scenarios.settings import set_parameters

CHART_LIMITS = {"postgresql": {"parameters": {"max_connections": 100, "reserved_connections": 4}}}


def set_up(context: Context, poolers: int = 1, config: Config | None = None, **options: Any) -> Any:
    cluster = context.up(**{"edit": accept_poolers, **options})
    context.load(lanes=1, pause=0.02)
    create_app(cluster.wait_leader())
    started = [start_pooler(cluster, number + 1, **(config or {})) for number in range(poolers)]
    context.others += started
    return cluster, *started


def set_up_with_tls(
    context: Context,
    *wanted: tuple[Config, str | None],
    prepare: Callable[[Pooler], None] | None = None,
    **options: Any,
) -> Any:
    """A pooler for each pair of PgBouncer's settings and mode. It offers TLS, and uses it to PostgreSQL."""
    (cluster,) = set_up(context, poolers=0, **options)
    authority, poolers = Authority(context), [new_pooler(cluster, number + 1) for number in range(len(wanted))]
    for node in cluster.data:
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    set_parameters(cluster, ssl="on", ssl_cert_file=FILES["cert"], ssl_key_file=FILES["key"])
    for pooler, (settings, mode) in zip(poolers, wanted, strict=True):
        pooler.mode = mode
        pooler.create()
        context.others.append(pooler)
        put_files(pooler.container, authority.issue(f"IP:{pooler.ip}"))
        pooler.configure({**pooler.default_config(),
                          "pgbouncer": {"settings": {**POOLER_TLS, "client_tls_sslmode": "prefer", **settings}}})
        if prepare:
            prepare(pooler)
        pooler.start()
    for pooler in poolers:
        pooler.wait_ready()
    return cluster, *poolers


def login_at(server: Node) -> Login:
    return Login(server.ip, server.pg_port, APP, APP_PASSWORD)


def trust(primary: Node, *poolers: Pooler) -> None:
    """PostgreSQL must ask these for no password if their clients do not use SCRAM."""
    config = primary.cluster.config_of(primary)
    config["postgresql"]["pg_hba"][:0] = [f"host all all {pooler.ip}/32 trust" for pooler in poolers]
    primary.configure(config)
    assert primary.rest("/reload", "POST", {})[0] == 202


def request_switchover(cluster: Cluster) -> Node:
    """Returns the old primary at once."""
    old = cluster.wait_leader()

    def ask() -> None:
        with contextlib.suppress(OSError):
            old.rest("/switchover", "POST", {"leader": old.name}, timeout=60)
    threading.Thread(target=ask, daemon=True).start()
    return old


def rejoined(cluster: Cluster, old: Node) -> Node:
    new = cluster.wait_leader(60, other_than=old)
    cluster.wait_sync(standby=old)
    return new


def switch_over(cluster: Cluster) -> Node:
    return rejoined(cluster, request_switchover(cluster))


def open_transaction(pooler: Pooler) -> Any:
    connection = pooler.connect()
    connection.cursor().execute("begin; select 1")
    return connection


def works(connection: Any) -> bool:
    with connection.cursor() as cursor:
        cursor.execute("select pg_is_in_recovery()")
        return cursor.fetchone() == (False,)


def create_tenants(primary: Node, count: int, databases: int) -> list[dict[str, str]]:
    """Returns their logins, which take the databases in turn."""
    for number in range(databases):
        primary.sql(f"create database tenants{number}", timeout=60)
    primary.sql(";".join(f"create role tenant{n} login password '{APP_PASSWORD}'" for n in range(count)), timeout=60)
    return [{"user": f"tenant{n}", "dbname": f"tenants{n % databases}"} for n in range(count)]


def connect_tenants(stack: contextlib.ExitStack, logins: list[Any], poolers: list[Pooler]) -> None:
    """Each runs one query through every pooler, and stays connected."""
    for login in logins:
        for pooler in poolers:
            assert works(stack.enter_context(contextlib.closing(pooler.connect(**login))))
