"""What a client was told is stored, or has read on the primary, survives a failover (S12)."""
import contextlib

import psycopg2

from lab.cluster import DATA, PASSWORDS, PG, wait_for
from lab.wire import Login, Wire, kinds, query
from scenarios.commit_wait import STRICT, WAITING, applications, assert_kept, up
from scenarios.members import restart, wait_alarm, wait_no_alarms
from scenarios.settings import patch

from . import case

LIBRARY = f"/usr/local/lib/pgvigil/pgvigil_commit-{PG}.so"
LOADED = "select from pg_settings where name = 'pgvigil.hold_commits'"


@case("canceled-commits-partition", short=True)
def partition(context):
    """With default settings, applications time out and retry on a primary that is cut off, and sessions are ended."""
    cluster, old, new = up(context)
    with applications(old, new) as clients:
        old.cut([new, cluster.witness])
        wait_for("a canceled commit",
                 lambda: clients.retries or old.sql(f"{WAITING} and now() - query_start > '1 s'"), 10)
        with contextlib.suppress(psycopg2.Error):  # the primary may be halted already
            old.sql(f"select pg_terminate_backend(pid) from ({WAITING} limit 2) waiting")
        assert cluster.wait_leader(other_than=old) is new
        old.heal()
        context.settle()
    return assert_kept(clients, new)


@case("canceled-commits-strict")
def strict(context):
    """A strict outage serves reads and uses up no connections, and the alarm's command releases the commits."""
    _, primary, standby = up(context, ttl=5, dcs=STRICT)
    with applications(primary) as clients:
        standby.cut_wal(primary)
        wait_alarm(primary, "sync-stalled", "edit-config -s synchronous_mode_strict=false")
        primary.sql(f"select pg_terminate_backend(pid) from ({WAITING}) waiting")
        retries = clients.retries
        wait_for("retries", lambda: clients.retries > retries + 40, 60)
        assert 1 <= len(primary.sql(WAITING)) <= 4
        assert_kept(clients, standby)
        assert_kept(clients, primary)
        primary.ctl("edit-config", "--force", "-s", "synchronous_mode_strict=false")
        before = len(clients.seen())
        wait_for("new commits", lambda: len(clients.seen()) > before + 20, 30)
        standby.heal()
        context.settle()
    return assert_kept(clients, standby)


@case("commit-library-unusable")
def unusable(context):
    """A member starts without a library that does not load, and says so. Its advice ends the alarm."""
    _, primary, standby = up(context)
    wait_no_alarms(primary, standby)
    standby.exec("sh", "-c", f"mv {LIBRARY} /tmp/sound && head -c 3000 /tmp/sound >{LIBRARY}", user="root")
    restart(standby)
    wait_alarm(standby, "commits-unprotected", f"pgvigilctl restart {standby.name}\": postgres -C shared_memory_size")
    standby.exec("rm", LIBRARY, user="root")
    wait_alarm(standby, "commits-unprotected", f"no commit library for PostgreSQL {PG}")
    standby.exec("mv", "/tmp/sound", LIBRARY, user="root")
    primary.ctl("restart", "--force", standby.name)
    wait_for("the library", lambda: standby.sql(LOADED), 30)
    wait_no_alarms(primary, standby)

    patch(primary, parameters={"pgvigil.hold_commits": "off"})
    wait_for("the setting", lambda: standby.sql("show pgvigil.hold_commits") == [("off",)], 30)
    restart(standby)
    context.settle()
    assert not standby.sql(LOADED)
    wait_no_alarms(primary, standby)


@case("commit-library-beside-own")
def beside_own(context):
    """The user's libraries work from every source, and each change is pending a restart."""
    def expect(value):
        wait_for("a pending restart", lambda: standby.rest("/patroni")[1].get("pending_restart"), 30, 0.2)
        restart(standby)
        wait_for("the new value", lambda: standby.sql("show shared_preload_libraries") == [(value,)], 30, 0.2)
        standby.sql("select pg_reload_conf()")
        assert standby.sql(LOADED) and not standby.sql("select from pg_settings where pending_restart")
        assert not standby.sql("select from pg_file_settings where error is not null")
        assert bool(standby.sql("select from pg_settings where name ^@ 'auto_explain.'")) == ("auto_explain" in value)

    cluster, primary, standby = up(context)
    base = f"{DATA}/pg/data/postgresql.base.conf"
    standby.exec("sh", "-c", f"echo \"shared_preload_libraries = 'auto_explain'\" >>{base}")
    primary.ctl("reload", "--force", standby.name)
    expect("auto_explain")
    standby.exec("sed", "-i", "$d", base)
    primary.ctl("reload", "--force", standby.name)
    expect("")
    patch(primary, parameters={"shared_preload_libraries": '"$libdir/auto_explain", pg_stat_statements'})
    expect('"$libdir/auto_explain", pg_stat_statements')
    patch(primary, parameters={"shared_preload_libraries": None})
    expect("")
    standby.exec("tee", "-a", f"{DATA}/pg/data/postgresql.auto.conf",
                 stdin="shared_preload_libraries = 'pg_stat_statements, auto_explain'\n")
    primary.ctl("reload", "--force", standby.name)
    expect("pg_stat_statements, auto_explain")
    context.settle()
    wait_no_alarms(*cluster.data)


@case("canceled-commits-asynchronous")
def asynchronous(context):
    """With the user's own synchronous_standby_names, a cancel ends the wait, since nothing else would."""
    cluster, primary, _ = up(context)
    primary.ctl("edit-config", "--force", "-s", "synchronous_mode=false", "-p", "synchronous_standby_names=absent")
    wait_for("the value", lambda: primary.sql("show synchronous_standby_names") == [("absent",)], 30)
    with Wire(Login(primary.ip, primary.pg_port, "postgres", PASSWORDS["postgres"])) as wire:
        wire.log_in().send(query("insert into public.orders values (1)"))
        wait_for("the waiting commit", lambda: primary.sql(WAITING), 30)
        wire.cancel()
        assert kinds(wire.ask()) == "NCZ"
    primary.ctl("edit-config", "--force", "-s", "synchronous_mode=true", "-p", "synchronous_standby_names=null")
    context.settle()
    assert primary.sql("show pgvigil.hold_commits") == [("on",)]
    wait_no_alarms(*cluster.data)
