"""What pg_upgrade alone would leave behind is carried over, named or refused."""
import contextlib
import re
import threading

import psycopg2
import psycopg2.extras

from lab import majors, upgrade
from lab.cluster import PASSWORDS, wait_for
from lab.pooler import accept_poolers, start_pooler
from lab.upgrade import PGDATA
from scenarios import evidence

from . import case

NEEDS = "upgrade-postgres"
CARRIED = """create schema "Odd, one"; create table "Odd, one".found as select 1 as n;
    alter role all set timezone = 'Asia/Tokyo'; alter role all set search_path = public, "Odd, one";
    alter role all set app.motto = 'it''s é \\ :from';
    grant pg_signal_backend to pg_monitor; alter tablespace pg_default set (random_page_cost = 1.5);
    select pg_replication_origin_create('unused'), pg_replication_origin_create('feed');
    select pg_replication_origin_advance('feed', 'A/B')"""
STATE = """select (table found), current_setting('timezone'), current_setting('app.motto'),
    pg_has_role('pg_monitor', 'pg_signal_backend', 'usage'), (select max(spcoptions) from pg_tablespace),
    pg_replication_origin_progress('feed', false), pg_replication_origin_progress('unused', false)"""
NAMED = {
    "barman": "select pg_create_physical_replication_slot('barman', true)",
    "commit timestamps": "select 1",
    "hidden_é": "create function pg_catalog.hidden_é() returns int return 1",
    "textlike": "alter function textlike leakproof",
}
UNANALYZABLE = """create function one() returns int immutable return 1;
    create function f(int) returns int immutable language plpgsql as 'begin return one(); end';
    create table bad as select 1 as n; create index on bad (f(n));
    create table good with (autovacuum_enabled = off) as select 1 as n"""


def up(context, pair, **parameters):
    cluster = context.up(dcs={"postgresql": {"parameters": parameters}}, **pair.options(accept_poolers))
    primary = cluster.wait_healthy()
    context.load(lanes=1, pause=0.05)
    return primary, next(node for node in cluster.data if node is not primary)


def give_own_files(node, work_mem):
    node.exec("sh", "-ec", f"""cd {PGDATA}; openssl req -x509 -nodes -subj /CN={node.name} \\
        -keyout server.key -out server.crt 2>&1""")
    node.sql(f"alter system set work_mem = '{work_mem}'")
    node.sql("alter system set ssl = on")
    node.sql("select pg_reload_conf()")
    return node.exec("cat", f"{PGDATA}/server.key"), [(work_mem,)]


@case("major-upgrade-inventory")
def inventory(context):
    """Debian's 15 to 17. Settings, origins and each member's own files survive. The rest is named before the
    upgrade, and by every later primary until it is dismissed."""
    primary, standby = up(context, majors.DEBIAN_15_TO_17, track_commit_timestamp="on")
    for statement in (CARRIED, UNANALYZABLE, *NAMED.values()):
        primary.sql(statement, timeout=30)
    standby.sql("select pg_create_physical_replication_slot('own')")
    state = primary.sql(STATE)
    own = {primary: give_own_files(primary, "5MB"), standby: give_own_files(standby, "6MB")}

    said = primary.ctl("upgrade", "--to", "17", "--force", "--accept=slots", timeout=280)
    assert evidence.message("Success", "ctl") not in said and "All standbys stop" in said
    for name in NAMED:
        assert re.search(f"(?m)^Afterwards: .*{name}", said) and re.search(f"(?m)^Warning: .*{name}", said), name
    assert re.search(r"(?m)^Warning: ANALYZE .*public.bad: function one\(\) does not exist", said)
    pause = float(re.search(r"Predicted pause: (\S+)", said)[1])
    assert pause == 7 or ("the 7 s" in said) == (pause > 7)
    warnings = re.findall("(?m)^Warning: (.*)", said)
    assert len(warnings) == len(NAMED) + 2 and "only on a standby" in said and upgrade.warnings(primary) == warnings
    assert primary.sql("select count(*) from pg_stats where tablename = 'good'") == [(1,)]
    primary.sql("drop table bad")
    upgrade.wait_whole(context.cluster, 17)
    for node, files in own.items():
        assert (node.exec("cat", f"{PGDATA}/server.key"), node.sql("show work_mem")) == files
    assert evidence.logged_alarm("operation-failed") not in standby.logs()

    primary.ctl("switchover", "--force")
    assert context.cluster.wait_healthy() is standby and standby.sql(STATE) == state
    wait_for("the same warnings", lambda: upgrade.warnings(standby) == warnings, 30, 1)
    standby.sql("drop role pgvigil_warnings")
    wait_for("the end of the alarm", lambda: "left-behind" not in standby.alarms(), 30)
    context.settle()


@case("major-upgrade-unready")
def unready(context):
    """What only a standby lacks is refused, and so is what would fail at the start after the commit."""
    primary, standby = up(context, majors.V16_TO_17)
    cluster = context.cluster
    primary.sql("create database other", timeout=60)
    primary.exec("env", f"PGPASSWORD={PASSWORDS['postgres']}", "psql", "-h", primary.ip, "-d", "other",
                 "-c", "create extension citext")
    for name in ("citext.control", "citext.so"):
        path = standby.exec("find", "/usr/lib/postgresql/17", "/usr/share/postgresql/17", "-name", name)
        standby.exec("mv", path, "/tmp", user="root")
        assert standby.name in upgrade.wait_refusal(cluster, 17, path)
        standby.exec("mv", f"/tmp/{name}", path, user="root")
    standby.sql("alter system set trace_recovery_messages = log")
    upgrade.wait_refusal(cluster, 17, "trace_recovery_messages")
    standby.sql("alter system reset trace_recovery_messages")
    standby.exec("install", "-m", "600", "/dev/null", f"{PGDATA}/key.bak", user="root")
    upgrade.wait_refusal(cluster, 17, "key.bak")
    standby.exec("rm", "-f", f"{PGDATA}/key.bak")
    standby.sql("select pg_create_physical_replication_slot('barman')")
    upgrade.wait_refusal(cluster, 17, "slots of its own")
    standby.sql("select pg_drop_replication_slot('barman')")

    give_own_files(primary, "5MB")
    wait_for("TLS", lambda: primary.sql("show ssl") == [("on",)], 30)
    primary.exec("chmod", "644", f"{PGDATA}/server.key")
    upgrade.wait_refusal(cluster, 17, "server.key")
    primary.exec("chmod", "600", f"{PGDATA}/server.key")
    primary.sql("alter system set superuser_reserved_connections = 5000")
    said = primary.ctl("upgrade", "--to", "17", "--force", ok=False, timeout=240)
    assert "superuser_reserved_connections" in said and cluster.key("pgvigil/upgrade") is None, said
    primary.sql("alter system reset superuser_reserved_connections")
    assert upgrade.ask(cluster, to=17, check=True)[0] == 200

    pooler = start_pooler(cluster, hold_timeout=300)
    context.others.append(pooler)
    shown = pooler.exec("psql", "-h", pooler.run_dir, "-p", str(pooler.pg_port), "-U", "pgbouncer", "-Atc",
                        "SHOW CONFIG")
    assert "query_wait_timeout|330|" in shown and "client_login_timeout|330|" in shown, shown
    context.settle()


def consume_without_confirming(context, node, slot):
    """Confirms only the first change of each connection, and answers every keepalive."""
    ended = threading.Event()

    def stream():
        with contextlib.closing(psycopg2.connect(
                host=node.ip, user="postgres", password=PASSWORDS["postgres"], connect_timeout=2,
                connection_factory=psycopg2.extras.LogicalReplicationConnection)) as connection:
            cursor, first = connection.cursor(), 0
            cursor.start_replication(slot)
            while not ended.wait(0.05):
                while message := cursor.read_message():
                    first = first or message.data_start
                    cursor.send_feedback(flush_lsn=first)

    def keep_streaming():
        while not ended.wait(0.5):
            with contextlib.suppress(psycopg2.Error):
                stream()
    context.more.append(ended.set)
    threading.Thread(target=keep_streaming, daemon=True).start()


@case("major-upgrade-consumers")
def consumers(context):
    """A consumer that does not confirm the end of WAL is found before the pause, and never causes a kill.
    With consent only its slot is lost, and another consumer gets every change."""
    primary, _ = up(context, majors.V17_TO_18, wal_level="logical")
    cluster = context.cluster
    primary.sql("create unlogged table u as select 1; create table marks(mark text)")
    for slot in ("laggard", "prompt"):
        primary.sql("select pg_create_logical_replication_slot(%s, 'test_decoding')", slot, timeout=60)
    consume_without_confirming(context, primary, "laggard")
    primary.exec("sh", "-c", f"PGPASSWORD={PASSWORDS['postgres']} pg_recvlogical -h {primary.ip} -d postgres"
                 " -S prompt --start -f /tmp/changes >/dev/null 2>&1 &")
    slots = "select slot_name from pg_replication_slots where slot_type = 'logical'"

    def mark(name):
        wait_for("the consumers", lambda: not primary.sql(f"{slots} and not active"), 60, 0.5)
        primary.sql("insert into marks values (%s)", name)
        assert primary.sql("table u") == [(1,)]

    mark("mark-before")
    said = primary.ctl("upgrade", "--to", "18", "--force", ok=False, timeout=240)
    assert "slot laggard" in said and "slot prompt" not in said and cluster.key("pgvigil/upgrade") is None, said
    upgrade.request(cluster, 18)
    assert "slot laggard" in upgrade.wait_end(cluster, "failed")
    mark("mark-undone")
    upgrade.request(cluster, 18, accept=["slots"])
    upgrade.wait_end(cluster, "done")
    mark("mark-after")
    warning, = upgrade.warnings(primary)
    assert "slot laggard" in warning and primary.sql(slots) == [("prompt",)]
    wait_for("every change", lambda: len(set(re.findall(r"mark-\w+", primary.exec("cat", "/tmp/changes")))) == 3, 30, 1)
    context.settle()
