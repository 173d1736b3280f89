"""standby_warm_size: a standby reads what the primary has in its buffers."""
import json
import re
import signal

from lab import cold_disk, majors, upgrade
from lab.cluster import DATA, PASSWORDS, wait_for
from lab.source import Source, importing
from scenarios import evidence
from scenarios.members import psql, reason, roles, streaming, switch, wait_no_alarms

from . import Skip, case

NEEDS = "upgrade-postgres"
ON = {"standby_warm_size": "1GB"}
HOME = "select extnamespace::regnamespace::text from pg_extension where extname = 'pg_buffercache'"


def table(name, mb):
    """One row in each page. An INSERT leaves its pages in the buffers."""
    return (f"create table {name} (filler char(900)) with (fillfactor = 10, autovacuum_enabled = off);"
            f"insert into {name} select '' from generate_series(1, {128 * mb})")


def set_size(node, size):
    node.ctl("edit-config", "--force", "-s", f"standby_warm_size={size}")


def rounds(node):
    """The megabytes of each logged round."""
    return [int(mb) for mb in re.findall(evidence.message("warming: read ") + r"(\d+) MB", node.logs())]


def wait_round(node, before=0):
    return wait_for(f"a round on {node}", lambda: rounds(node)[before:], 90, 0.3)[-1]


def is_warming(node):
    return json.loads(node.cluster.key(f"members/{node.name}")).get("pgvigil_warming", False)


def findings(node):
    checks = json.loads(node.exec("pgvigilctl", "-c", node.config_path, "doctor", "-f", "json", check=False))["checks"]
    return [found["message"] for check in checks for found in check["findings"] if found["code"] == "warming-failed"]


def wait_replayed(primary, standby):
    lsn = primary.sql("select pg_current_wal_lsn()")[0][0]
    wait_for(f"replay on {standby}", lambda: standby.sql("select pg_last_wal_replay_lsn() >= %s", lsn)[0][0], 60, 0.1)


def stop_cold(primary, standby):
    """Without the restartpoint, the next start would replay the tables into the cache."""
    primary.sql("checkpoint", timeout=60)
    wait_replayed(primary, standby)
    standby.sql("checkpoint", timeout=60)
    standby.stop()
    cold_disk.evict_cache(standby.volume, "pg/data/base")


def needs_disk(node, path):
    """Reads the file, and tells whether more than a tenth of it came from the disk."""
    script = 'cat "$0" >/dev/null; sed -n "s/^read_bytes: //p" /proc/$$/io; stat -c %s "$0"'
    from_disk, size = map(int, node.exec("sh", "-c", script, f"{DATA}/pg/data/{path}").split())
    return from_disk > size / 10


@case("warm-standby")
def warm_standby(context):
    """A restarted standby caches the table that the primary uses, and no other. Off, nothing is created or dropped."""
    primary, standby = roles(context.up())
    context.load()
    primary.sql("create table unused as select repeat('x', 900) from generate_series(1, 10000)")
    primary.sql("vacuum full unused")
    primary.sql(table("hot", 16), timeout=60)
    paths = primary.sql("select pg_relation_filepath('hot'), pg_relation_filepath('unused')")[0]
    assert not primary.sql(HOME) and not is_warming(standby)
    for size in ("2048", "2Gi"):
        assert primary.rest("/config", "PATCH", {"standby_warm_size": size})[0] == 400

    set_size(primary, "4MB")
    assert wait_round(standby) == 4 and primary.sql(HOME) == [("pgvigil_warm",)]
    set_size(primary, "1GB")
    assert wait_round(standby, 1) > 16
    stop_cold(primary, standby)
    standby.start()
    wait_round(standby, 2)
    assert [needs_disk(standby, path) for path in paths] == [False, True]
    wait_for("the end of the wait", lambda: not is_warming(standby), 10)
    assert not findings(primary)

    set_size(primary, 0)
    context.settle()
    assert primary.sql(HOME)


@case("warm-round-disturbed")
def disturbed(context):
    """On a slow disk. DROP TABLE and DROP DATABASE are replayed during a round; a stop, switchover or crash ends it."""
    def edit(_, config):
        config.get("postgresql", {}).get("parameters", {}).update(
            shared_buffers="256MB", max_standby_streaming_delay=-1, hot_standby_feedback="on")
    if not cold_disk.can_limit_reads():
        raise Skip("needs the cgroup v1 controller blkio")
    cluster = context.up(edit=edit, dcs=ON)
    primary, standby = roles(cluster)
    context.load()

    def progress():
        found = re.search(r"warming the cache: (\d+) of (\d+) MB", reason(standby))
        return found and int(found.group(1))

    def begin_round():
        stop_cold(primary, standby)
        cold_disk.start_with_limited_reads(standby, 1000, 4)
        wait_for("a round", lambda: progress() and is_warming(standby) and standby.rest("/sync")[0] == 200, 120, 0.1)
        assert standby.rest("/readiness")[0] == 200

    primary.sql(f"{table('doomed', 40)}; {table('kept', 100)}", timeout=60)
    primary.sql("create database other", timeout=60)
    primary.sql(table("doomed", 40), dbname="other", timeout=60)
    begin_round()
    logged = len(rounds(standby))
    primary.sql("drop table doomed; create table churn as select 1 as n; delete from churn")
    primary.sql("vacuum")
    primary.sql("drop database other", timeout=60)
    wait_replayed(primary, standby)
    reached = progress()
    assert reached and wait_for("more progress", lambda: progress() > reached + 8, 60, 0.2)
    assert standby.sql("select sum(confl_lock + confl_snapshot) from pg_stat_database_conflicts") == [(0,)]

    begin_round()  # its stop falls into a round too
    evidence.assert_no_shutdown_timed_out(standby)
    assert "still warming" in primary.ctl("switchover", ok=False, answers="\n\n\nn\n")
    assert switch(primary, standby) == 200 and len(rounds(standby)) == logged
    evidence.assert_handed_over(primary)

    primary, standby = standby, primary
    wait_for("a synchronous standby", lambda: standby.rest("/sync")[0] == 200, 120)
    primary.sql(table("more", 150), timeout=60)
    begin_round()
    logged = len(rounds(standby))
    primary.signal("postgres", signal.SIGKILL)
    assert cluster.wait_leader(other_than=primary) is standby
    assert len(rounds(standby)) == logged and not is_warming(standby)
    standby.sql("drop table kept, more", timeout=60)  # the comparison of the copies would read them slowly
    context.settle()


@case("warm-privileges")
def privileges(context):
    """Without a trusted extension, doctor names the cause and nothing waits. A user's extension is used where it is."""
    cluster = context.up()
    primary, standby = roles(cluster)
    context.load()

    def reload():
        for node in (primary, standby):
            node.ctl("reload", node.name, "--force")

    def expect(cause):
        reload()
        wait_for(cause, lambda: any(cause in found for found in findings(primary)), 60, 0.5)

    def expect_round():
        before = len(rounds(standby))
        set_size(primary, f"{100 + before}MB")
        reload()
        wait_round(standby, before)
        wait_for("no finding", lambda: not findings(primary), 30, 0.5)

    control = "/usr/share/postgresql/*/extension/pg_buffercache.control"
    primary.exec("sh", "-c", f'for f in {control}; do mv "$f" "$f.away"; done', user="root")
    set_size(primary, "1GB")
    expect("is not available")
    expect("has not set up")
    wait_for("the end of the wait", lambda: not is_warming(standby), 10)
    primary.exec("sh", "-c", f'for f in {control}.away; do mv "$f" "${{f%.away}}"; done', user="root")

    primary.sql("create role ann; create schema pgvigil_warm authorization ann")
    expect("rename it")
    assert not primary.sql(HOME)
    odd = '"it\'s %I $$"'
    primary.sql(f"create schema {odd} authorization ann; create extension pg_buffercache schema {odd}")
    expect("change the owner")
    assert not rounds(standby)
    primary.sql(f"alter schema {odd} owner to postgres")
    expect_round()
    assert primary.sql(HOME) == [(odd,)]
    primary.sql("alter extension pg_buffercache set schema public")
    expect_round()
    assert primary.sql("select has_table_privilege('ann', 'pg_buffercache', 'select')") == [(False,)]

    primary.sql("drop extension pg_buffercache; alter schema pgvigil_warm rename to anns")
    expect_round()
    assert primary.sql(HOME) == [("pgvigil_warm",)]
    primary.sql("create database copy", timeout=60)
    primary.exec("bash", "-ec", f"set -o pipefail; export PGHOST=/tmp PGPASSWORD={PASSWORDS['postgres']};"
                 "pg_dump postgres | psql -q -v ON_ERROR_STOP=1 copy")
    assert psql(primary, HOME, "copy") == "pgvigil_warm"
    context.settle()
    wait_no_alarms(primary, standby)


@case("warm-without-rewind-role")
def without_rewind_role(context):
    """The standby does not log in as the superuser, the primary creates nothing, and both say why."""
    def edit(_, config):
        config.get("postgresql", {}).get("authentication", {}).pop("rewind", None)
    primary, standby = roles(context.up(edit=edit, dcs=ON))
    context.load()
    wait_for("the findings", lambda: sum("rewind role" in found for found in findings(primary)) == 2, 60, 0.5)
    wait_for("the end of the wait", lambda: not is_warming(standby), 10)
    assert not primary.sql(HOME) and not rounds(standby)
    context.settle()


@case("warm-cascade")
def cascade(context):
    """A cascading standby asks the leader. One that is never promoted reads nothing."""
    def edit(node, config):
        config["tags"] = {"n3": {"replicatefrom": "n4"}, "n4": {"nofailover": True}}.get(node.name, {})
    cluster = context.make(data=4, edit=edit)
    cluster.start(cluster.voters)
    primary = cluster.wait_healthy()
    context.load()
    source, cascading = cluster.node("n4"), cluster.node("n3")
    cluster.start([source, cascading])
    wait_for("the cascade", lambda: streaming(source) == [cascading.name], 120, 0.5)
    set_size(primary, "1GB")
    assert wait_round(cascading) > 0 and not findings(primary)
    assert not rounds(source) and not is_warming(source)
    context.settle()


@case("warm-major-upgrade")
def major_upgrade(context):
    """From 17 to 18, which has a newer version of the extension. The administrator has nothing left to do."""
    cluster = context.make(**majors.V17_TO_18.options(), dcs=ON)
    cluster.start()
    primary = cluster.wait_healthy(180)
    standby = roles(cluster)[1]
    context.load()
    wait_round(standby)
    before = len(rounds(standby))
    said = primary.ctl("upgrade", "--to", "18", "--force", timeout=400)
    assert "Success" in said and "pg_buffercache" not in said, said
    upgrade.wait_whole(cluster, 18)
    assert wait_round(standby, before) > 0 and not findings(primary)
    wait_no_alarms(primary, standby)
    context.settle()


@case("warm-import")
def imported(context):
    """From a source whose database postgres has the extension, as a cluster with the setting leaves it."""
    cluster = context.make(edit=importing(databases=["shop", "postgres"]), dcs=ON)
    source = Source(cluster)
    source.psql("""create role rewinder; create schema pgvigil_warm;
        create extension pg_buffercache schema pgvigil_warm;
        grant usage on schema pgvigil_warm to rewinder; grant select on pgvigil_warm.pg_buffercache to rewinder;
        grant execute on function pgvigil_warm.pg_buffercache_pages() to rewinder""", "postgres", "postgres")
    source.offer("postgres", PASSWORDS["postgres"])
    cluster.start()
    primary = cluster.wait_healthy(240)
    context.load()
    assert wait_round(roles(cluster)[1]) > 0 and not findings(primary) and not upgrade.warnings(primary)
    context.settle()
