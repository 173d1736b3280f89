"""Our PgBouncer gives each client its own parameters back, exactly and as data."""
from lab.cluster import PG
from lab.pooler import APP, APP_PASSWORD, new_pooler
from lab.tls import FILES, put_files
from scenarios.certificates import Authority
from scenarios.pooler import set_up
from scenarios.settings import set_parameters

from . import case

STATEMENT = f"acme;insert/**/into/**/{APP}.t/**/values(666)"
PATHS = (STATEMENT, "acme-2", "", '""', "a, b,c", '"$user", public', '"Acme"', '"acme"', "it's", "back\\slash",
         "$$", "é表", *(",".join(["s"] * count) for count in (70, 150, 2040, 2048, 9000)))
VALUES = {
    "application_name": (f"';insert into {APP}.t values(666);--", "'" * 63, "\\" * 63, "", "Name", "name"),
    "TimeZone": ("Asia/Tokyo", f"<{'A' * 200}>-3"),
    "DateStyle": ("ISO, YMD",),
    "IntervalStyle": ("iso_8601",),
    **({"standard_conforming_strings": ("off",)} if int(PG) < 19 else {}),
    "default_transaction_read_only": ("on",),
    **({"scram_iterations": ("5000",)} if int(PG) >= 16 else {}),
    **({"search_path": PATHS} if int(PG) >= 18 else {}),
}


def value(connection, sql, *arguments):
    with connection.cursor() as cursor:
        cursor.execute(sql, arguments)
        return cursor.fetchone()[0]


def check(client, other, name, wanted):
    """The two share one server connection."""
    others = value(other, "select current_setting(%s)", name)
    shown = value(client, "select set_config(%s, %s, false)", name, wanted)
    for _ in range(2):
        same = [value(other, "select current_setting(%s)", name) == others,
                value(client, "select current_setting(%s)", name) == shown]
        assert all(same), (name, wanted[:80], len(wanted), same)


def check_longest_path(pooler, other):
    """It exceeds a socket's buffers, and libpq's limit for a report."""
    import pg8000.native  # the image of "make check" lacks it, and imports every case

    path = "s," * 2_000_000 + "s"
    client = pg8000.native.Connection(APP, pooler.ip, "postgres", pooler.pg_port, APP_PASSWORD, timeout=60,
                                      ssl_context=False)
    client.run(f"select length(set_config('search_path', '{path}', false))")
    assert value(other, "show search_path") == '"$user", public'
    assert client.run("select length(current_setting('search_path'))") == [[len(path)]]


@case("pooler-parameters")
def parameters(context):
    """Lists, empty and long values, quotes and SQL survive a change of client, with TLS and in other encodings."""
    (cluster,) = set_up(context, poolers=0)
    primary, pooler, authority = cluster.leader(), new_pooler(cluster), Authority(context)
    for node in cluster.data:
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    set_parameters(cluster, ssl="on", ssl_cert_file=FILES["cert"], ssl_key_file=FILES["key"])
    pooler.create()
    context.others.append(pooler)
    pooler.configure({**pooler.default_config(),
                      "pgbouncer": {"settings": {"default_pool_size": 1, "server_tls_sslmode": "require"}}})
    pooler.start()
    pooler.wait_ready()
    other = pooler.connect()
    other.cursor().execute("create table t (n int)")
    for name, values in VALUES.items():
        client = pooler.connect()
        for wanted in values:
            check(client, other, name, wanted)
    assert value(pooler.connect(application_name="'" * 200), "show application_name") == "'" * 63

    if int(PG) >= 18:
        check_longest_path(pooler, other)
        assert value(pooler.connect(options=f"-c search_path={STATEMENT}"), "show search_path") == STATEMENT
        check(other, client, "search_path", '"Acme"')
        check(client, other, "search_path", '"acme"')
        for encoding, path in (("LATIN1", "é"), ("SJIS", "表'ソ")):
            check(other, client, "search_path", path)
            check(pooler.connect(client_encoding=encoding), other, "search_path", path)
    assert not primary.sql(f"select * from {APP}.t")
    context.settle()
