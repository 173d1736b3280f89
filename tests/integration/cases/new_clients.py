"""A member is healthy only if a new client can work, and if it has what a failover and a rejoin need."""
import contextlib
import os
import signal

from lab.cluster import PASSWORDS, wait_for
from scenarios import evidence
from scenarios.members import psql, wait_alarm, wait_no_alarms
from scenarios.stall import ALARM, first_commit, holds, rejoined, replaced, up

from . import case, now


def remove_shared_memory(node):
    node.exec("sh", "-c", "rm /dev/shm/PostgreSQL.*")


@case("login-shared-memory-removed", short=True)
def shared_memory_removed(context):
    """As by logind's RemoveIPC: open sessions work and new ones fail. The standby takes over."""
    primary, standby = up(context)
    remove_shared_memory(primary)
    said = replaced(context, primary, standby, now())
    rejoined(context, primary)
    assert context.settle() is standby
    return said


@case("login-fails-on-both")
def fails_on_both(context):
    """A failure that the standby shares moves nothing. Each server is restarted in place, which repairs it."""
    primary, standby = up(context)
    for node in (standby, primary):
        remove_shared_memory(node)
    wait_alarm(primary, "login-failing", "shared memory")
    assert ALARM in primary.ctl("doctor", "-f", "json", ok=False)
    wait_no_alarms(primary, standby)
    assert context.settle() is primary


@case("login-library-missing")
def library_missing(context):
    """Only the primary has a session_preload_libraries that cannot be loaded. pgvigil's own sessions skip it."""
    primary, standby = up(context)
    config = context.cluster.config_of(primary)
    config["postgresql"]["parameters"]["session_preload_libraries"] = "missing"
    primary.configure(config)
    primary.ctl("reload", "--force", primary.name)
    first_commit(context, standby, now())
    assert "alarm login-failing" in primary.logs()
    assert context.settle(sync=False) is standby


@case("login-passwords-replaced")
def passwords_replaced(context):
    """A pg_dumpall script replaces the inline passwords. Each is reported, and the primary keeps serving."""
    primary, standby = up(context)
    psql(primary, "".join(f"alter role {role} password 'dumped';" for role in PASSWORDS))
    for node in (primary, standby):
        wait_alarm(node, "login-failing", r"\password postgres")
    psql(primary, f"alter role postgres password '{PASSWORDS['postgres']}'", password="dumped")
    for role in ("replicator", "rewinder"):
        for node in (primary, standby):
            wait_alarm(node, "peer-login-failing", rf"\password {role}")
        psql(primary, f"alter role {role} password '{PASSWORDS[role]}'")
    wait_no_alarms(primary, standby)
    assert evidence.logged_alarm(ALARM) not in primary.logs()
    assert context.settle() is primary


def without_remote_superuser(node, config):
    if not node.witness:
        config["postgresql"]["pg_hba"][:0] = [f"host all postgres {peer.ip}/32 reject" for peer in node.cluster.data]


def fail_over_and_rewind(cluster, old, new, database):
    new.cut_wal(old)
    with contextlib.closing(old.connect(dbname=database, timeout=10, options="-c synchronous_commit=local")) as client:
        client.cursor().execute("create table lonely()")
        client.commit()
    os.kill(old.postmaster(), signal.SIGKILL)
    cluster.wait_leader(60, other_than=old)
    new.heal()
    cluster.wait_sync(120, standby=old)
    assert evidence.planned(old, "pg_rewind") and psql(old, "select to_regclass('lonely')", database) == ""


@case("login-connect-revoked", short=True)
def connect_revoked(context):
    """CONNECT is revoked from PUBLIC, and the superuser is local. pgvigil grants it to its roles, and rewinds."""
    primary, standby = up(context, edit=without_remote_superuser)
    primary.sql("revoke connect on database postgres, template1 from public;"
                "revoke execute on function pg_stat_file(text, boolean) from rewinder")
    wait_for("the grant", lambda: standby.sql(
        "select 1 from pg_database where datname = 'postgres' and datacl::text like '%rewinder=c%'"), 60, 0.5)
    fail_over_and_rewind(context.cluster, primary, standby, "postgres")
    assert standby.sql("select has_database_privilege('public', 'postgres', 'connect')") == [(False,)]
    context.settle()


@case("login-standby-refuses-primary")
def standby_refuses_primary(context):
    """The standby's pg_hba.conf would keep the primary from rejoining. That is reported before any failover."""
    primary, standby = up(context)
    config = context.cluster.config_of(standby)
    config["postgresql"]["pg_hba"].insert(0, f"host replication all {primary.ip}/32 reject")
    standby.configure(config)
    standby.ctl("reload", "--force", standby.name)
    wait_alarm(primary, "peer-login-failing", "pg_hba.conf rejects")
    assert evidence.alarm("peer-login-failing") not in standby.logs()
    standby.configure(context.cluster.config_of(standby))
    standby.ctl("reload", "--force", standby.name)
    wait_no_alarms(primary)
    context.settle()


@case("database-locked-or-refused")
def database_locked_or_refused(context):
    """Logins to the database postgres hang, and later are refused. The primary stays routed and manages /sync."""
    primary, standby = up(context)
    psql(primary, "create database app")
    with contextlib.closing(primary.connect()) as client:
        client.cursor().execute("lock pg_class")
        wait_alarm(primary, "login-failing")
        holds("it is routed", 10, lambda: primary.rest("/primary")[0] == 200)
    config = context.cluster.config_of(primary)
    config["postgresql"]["pg_hba"][:0] = ["local postgres postgres reject",
                                          "host postgres postgres 127.0.0.1/32 reject"]
    primary.configure(config)
    primary.ctl("reload", "--force", primary.name)
    wait_alarm(primary, "database-unavailable", "pg_hba.conf")
    standby.kill()
    psql(primary, "create table t ()", "app")
    standby.start()
    assert context.settle() is primary


def repair_database(primary, standby):
    wait_alarm(primary, "database-unavailable")
    psql(primary, primary.alarms()["database-unavailable"].rpartition(" run ")[2], "template1")
    wait_no_alarms(primary, standby)


@case("database-dropped", short=True)
def database_dropped(context):
    """Without the database postgres, the cluster fails over and rewinds, and the alarm's command repairs it."""
    cluster = context.up(edit=without_remote_superuser)
    old = cluster.wait_leader()
    new = next(node for node in cluster.data if node is not old)
    psql(old, "create database app")
    psql(old, "drop database postgres with (force)", "app")
    psql(old, "create table kept as select generate_series(1, 500)", "app")
    wait_alarm(old, "database-unavailable")
    fail_over_and_rewind(cluster, old, new, "app")
    assert psql(new, "select count(*) from kept", "app") == "500"
    repair_database(new, old)
    psql(new, "alter database postgres allow_connections false", "app")
    repair_database(new, old)
    context.load()
    assert context.settle() is new
