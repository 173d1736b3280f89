"""The rehearsal of a major upgrade: what it refuses, what it reports, and that it touches nothing."""
import contextlib
import json
import select
import socket

from lab import majors
from lab.cluster import DATA, PASSWORDS, wait_for

from . import case

NEEDS = "upgrade-postgres"


def rehearse(node, primary, to, *options):
    """Over the network, as the chart's Job does."""
    said = node.exec("env", f"PGHOST={primary.ip}", f"PGPASSWORD={PASSWORDS['postgres']}", "sh", "-c",
                     'pgvigil-upgrade check --json "$@" 2>/tmp/report; echo " $?"', "sh", f"--to={to}", *options,
                     timeout=240)
    result, _, status = said.rpartition(" ")
    assert result, node.exec("cat", "/tmp/report")
    result = json.loads(result)
    assert int(status) == bool(result["obstacles"]), said
    return result


def leftovers(node):
    files = node.exec("find", "/tmp", "/var/tmp", "-maxdepth", "1", "-name", "pgvigil-*")
    return files.split() + node.pids("rehearsal")


@contextlib.contextmanager
def untouched(context):
    cluster = context.cluster
    context.load(pause=0.05)
    before = [node.postmaster() for node in cluster.data]
    yield
    assert [node.postmaster() for node in cluster.data] == before
    assert cluster.key("pgvigil/upgrade") is None
    assert not any(map(leftovers, cluster.nodes))
    context.settle()


def sql_in(node, database, statements):
    with contextlib.closing(node.connect(dbname=database, timeout=30)) as connection:
        connection.autocommit = True
        connection.cursor().execute(statements)


def callers(listener):
    found = set()
    while select.select([listener], [], [], 0 if found else 30)[0]:
        connection, (address, _) = listener.accept()
        connection.close()
        found.add(address)
    return found


@case("rehearsal-ordinary")
def ordinary(context):
    """An ordinary cluster passes, also for root on a standby, and the copy does not call its publisher."""
    cluster = context.up(**majors.V17_TO_18.options())
    primary = cluster.wait_leader()
    standby = next(node for node in cluster.data if node is not primary)
    odd = "host=it's é"
    primary.sql(f'create database "{odd}" template template0 locale_provider builtin locale "C.UTF-8"', timeout=60)
    sql_in(primary, odd, """
        create extension pg_trgm; create extension pg_stat_statements;
        create table notes(id serial primary key, body text collate "en-x-icu" unique);
        create index by_trigram on notes using gin(body gin_trgm_ops);
        create materialized view counted as select count(*) from notes; select lo_create(0);
        create table parts(id int) partition by range(id); create table part partition of parts default""")
    primary.sql(f'alter database "{odd}" set default_transaction_read_only = on')
    publisher = socket.create_server((f"{cluster.subnet}.1", 0))
    context.more.append(publisher.close)
    host, port = publisher.getsockname()
    primary.sql(f"create subscription feed connection 'host={host} port={port}' publication p"
                " with (connect = false); alter subscription feed enable")
    with untouched(context):
        said = standby.exec("pgvigilctl", "upgrade", "--to", "18", "--check", user="root", timeout=240)
        assert "by_trigram" in said and "pg_stat_statements" in said and "Predicted pause" in said, said
        assert "notes_pkey" not in said, said
        assert callers(publisher) == {primary.ip}
        primary.ctl("upgrade", "--to", "17", "--force")
        for wrong in (["--to", "19"], ["--to", "18.6"], ["--to", "18", "--accept", "all"], []):
            primary.ctl("upgrade", "--force", *wrong, ok=False)

        standby.exec("sh", "-c", "pgvigilctl upgrade --to 18 --check >/dev/null 2>&1 &")
        wait_for("the copy's server", lambda: standby.pids("postgres -D .*rehearsal"), 120)
        standby.signal("^pgvigilctl ", 9)
        wait_for("an interrupted rehearsal to clean up", lambda: not leftovers(standby), 60, 0.5)
    print(said)


@case("rehearsal-encrypted-key")
def encrypted_key(context):
    """The superuser's client key needs sslpassword."""
    cluster = context.up(**majors.V17_TO_18.options())
    primary = cluster.wait_leader()
    password = "it's #1 = s3cret"
    primary.exec("sh", "-ec", """cd /tmp; openssl req -x509 -nodes -subj /CN=postgres -keyout plain.key -out own.crt
        openssl pkey -in plain.key -aes256 -passout stdin -out locked.key""", stdin=password)
    primary.exec("tee", "-a", f"{DATA}/pg/data/postgresql.auto.conf",
                 stdin="ssl = on\nssl_cert_file = '/tmp/own.crt'\nssl_key_file = '/tmp/plain.key'\n")
    primary.sql("select pg_reload_conf()")
    wait_for("TLS", lambda: primary.sql("show ssl") == [("on",)], 30)

    def check(sslpassword):
        login = {"MODE": "require", "CERT": "/tmp/own.crt", "KEY": "/tmp/locked.key", "PASSWORD": sslpassword}
        return primary.exec("env", *(f"PATRONI_SUPERUSER_SSL{key}={value}" for key, value in login.items()),
                            "PGVIGIL_NAME=elsewhere", "sh", "-c", "pgvigilctl upgrade --to 18 --check 2>&1",
                            check=False, timeout=240)
    with untouched(context):
        for given, expected in (("wrong", "locked.key"), ("s3cret\nport=1", "line break"), (password, "Success")):
            said = check(given)
            assert expected in said and "s3cret" not in said, said


@case("rehearsal-debian")
def debian(context):
    """pg_upgrade --check accepts Debian's 17.12 for 18.6, and the upgrade then fails."""
    primary = context.up(**majors.DEBIAN_17_TO_18.options()).wait_leader()
    primary.sql("create table notes(id serial primary key, body text)")
    with untouched(context):
        said = primary.ctl("upgrade", "--to", "18", "--force", ok=False, timeout=240)
        assert "pg_attver" in said, said


@case("rehearsal-debian-19")
def debian_to_19(context):
    """Release candidate 1 of 19 is older than 17.12 too."""
    primary = context.up(**majors.DEBIAN_17_TO_19.options()).wait_leader()
    primary.sql("create table notes(id serial primary key, body text)")
    with untouched(context):
        said = primary.ctl("upgrade", "--to", "19", "--force", ok=False, timeout=240)
        assert "pg_attver" in said, said


@case("rehearsal-obstacles")
def obstacles(context):
    """One run lists every obstacle, and their remedies clear the way."""
    parameters = {"wal_level": "logical", "max_prepared_transactions": 5}
    cluster = context.up(dcs={"postgresql": {"parameters": parameters}}, **majors.V16_TO_17.options())
    primary = cluster.wait_leader()
    for node in cluster.data:
        node.exec("mkdir", f"{DATA}/space")
    remedies = {
        "the_slot": ("select pg_create_logical_replication_slot('the_slot', 'pgoutput')", None),
        "adminpack": ("create extension adminpack", "drop extension adminpack"),
        "the_library": ("create role r; alter role r set session_preload_libraries = auto_explain, the_library",
                        "alter role r set session_preload_libraries = auto_explain"),
        "old_snapshot": ("alter system set session_preload_libraries = old_snapshot", None),
        "the_space": (f"create tablespace the_space location '{DATA}/space'", "drop tablespace the_space"),
        "the_closed": ("create database the_closed allow_connections false", "drop database the_closed"),
        "trace_recovery_messages": ("alter system set trace_recovery_messages = log", "alter system reset all"),
        "the_prepared": ("begin; prepare transaction 'the_prepared'", "commit prepared 'the_prepared'"),
    }
    for statement, _ in remedies.values():
        primary.sql(statement, timeout=60)
    with untouched(context):
        found = rehearse(cluster.witness, primary, 17)["obstacles"]
        assert all(any(name in text for text in found) for name in remedies), found
        for _, remedy in remedies.values():
            if remedy:
                primary.sql(remedy, timeout=60)
        result = rehearse(cluster.witness, primary, 17, "--hold=1", "--accept=slots")
        assert len(result["obstacles"]) == 1 and "--accept pause" in result["obstacles"][0], result
    print(*found, sep="\n")
