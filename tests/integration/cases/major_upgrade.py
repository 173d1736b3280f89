"""Major upgrades that run to their end, or fail and are undone."""
import contextlib
import json
import signal
import subprocess

from lab import majors, upgrade
from lab.cluster import CLIENT_BIN, IMAGE, PASSWORDS, wait_for
from lab.pooler import APP, Pgbench, accept_poolers, create_app, start_pooler
from scenarios import evidence
from scenarios.members import roles
from scenarios.slots import CDC, patch, wait_synchronized

from . import case

NEEDS = "upgrade-postgres"
HOLD = 100  # the length of the pause is the benchmark's matter
TABLES = """create table t as select n, md5(n::text) from generate_series(1, 20000) n;
            alter table t set (autovacuum_enabled = off);
            create unlogged table u as select 1"""


def up(context, pair, edit=accept_poolers, **options):
    cluster = context.make(**pair.options(edit), **options)
    cluster.start()
    cluster.wait_leader(120)
    upgrade.wait_whole(cluster, pair.old)
    context.load(lanes=1, pause=0.02)
    return cluster


def history_rows(cluster):
    return cluster.wait_leader().sql(f"select count(*) from {APP}.pgbench_history")[0][0]


def wait_pgbench(cluster):
    before = history_rows(cluster)
    wait_for("pgbench's transactions", lambda: history_rows(cluster) > before + 200, 90, 0.2)


@contextlib.contextmanager
def no_failed_transaction(context):
    cluster = context.cluster
    create_app(cluster.leader())
    pooler = start_pooler(cluster, hold_timeout=HOLD)
    context.others.append(pooler)
    with Pgbench(pooler, "-R", "100").initialize() as bench:
        wait_pgbench(cluster)
        yield pooler
        wait_pgbench(cluster)
    assert bench.result.clean, bench.result.output
    assert history_rows(cluster) == bench.result.transactions


def fail_over(context):
    old = context.cluster.wait_leader()
    old.signal("postgres", signal.SIGKILL)
    context.cluster.wait_leader(other_than=old)
    context.settle()
    context.compare_copies()


def under_load(context, pair, **options):
    cluster = up(context, pair, **options)
    cluster.wait_healthy().ctl("switchover", "--force")
    primary = cluster.wait_healthy()
    primary.sql(TABLES, timeout=30)
    with no_failed_transaction(context) as pooler:
        said = primary.ctl("upgrade", "--to", str(pair.new), "--hold", str(HOLD), "--force", timeout=400)
    assert "Success" in said and evidence.message("Afterwards", "upgrade") not in said, said
    assert cluster.sync_standbys() and upgrade.major(primary) == pair.new
    assert primary.sql("table u") == [(1,)]
    assert primary.sql("select cardinality(histogram_bounds) from pg_stats where tablename = 't'") == [(101,)] * 2
    assert pooler.connect().server_version // 10000 == pair.new
    upgrade.wait_whole(cluster, pair.new)
    wait_for("no alarm", lambda: not any(node.alarms() for node in cluster.data), 30)
    pause = context.writer.gap()
    fail_over(context)
    return f"longest pause {pause:.1f} s"


@case("major-upgrade-16-to-17")
def to_17(context):
    """No transaction through the pooler fails, and a failover afterwards loses nothing."""
    return under_load(context, majors.V16_TO_17)


@case("major-upgrade-17-to-18")
def to_18(context):
    """The same with three members in quorum mode, a separate WAL directory and no checksums."""
    def edit(node, config):
        accept_poolers(node, config)
        upgrade.with_wal_directory(node, config)
    result = under_load(context, majors.V17_TO_18, edit=edit, data=3, dcs={"synchronous_mode": "quorum"})
    for node in context.cluster.data:
        assert node.exec("readlink", f"{upgrade.PGDATA}/pg_wal") == upgrade.WAL
        assert node.sql("show data_checksums") == [("off",)]
    return result


@case("major-upgrade-18-to-19")
def to_19(context):
    """The same as from 16 to 17, and the upgraded cluster keeps a logical slot on its standby."""
    result = under_load(context, majors.V18_TO_19)
    patch(context.cluster, {"slots": {"cdc": CDC}})
    wait_synchronized(roles(context.cluster)[1], "cdc")
    return result


@case("major-upgrade-undone")
def undone(context):
    """pg_upgrade fails, and then outlasts its limit. The same member serves the old version again, and says why."""
    cluster = up(context, majors.V16_TO_17)
    primary = cluster.wait_healthy()
    primary.sql(f"{TABLES}; create table obstacle (p regproc)", timeout=30)
    with no_failed_transaction(context):
        upgrade.request(cluster, 17)
        reasons = [upgrade.wait_end(cluster, "failed")]
        assert cluster.wait_healthy() is primary
        primary.sql("drop table obstacle; " + "".join(f"create table t{n} (t text);" for n in range(300)), timeout=60)
        upgrade.request(cluster, 17, max_pause=4)
        reasons.append(upgrade.wait_end(cluster, "failed"))
    assert "reg*" in reasons[0] and " 1 s" in reasons[1], reasons
    assert context.settle() is primary and primary.sql("table u") == [(1,)]
    upgrade.wait_whole(cluster, 16)


@case("major-upgrade-obstacles")
def obstacles(context):
    """Each refusal names a remedy that works. The upgrade then runs in asynchronous mode, and keeps a slot in use."""
    logical = {"parameters": {"wal_level": "logical"}}
    cluster = up(context, majors.V17_TO_18, dcs={"synchronous_mode_strict": True, "postgresql": logical})
    primary = cluster.wait_healthy()
    postmaster = primary.postmaster()

    def refused(words, to=18):
        upgrade.wait_refusal(cluster, to, words)

    assert upgrade.ask(cluster, to=18, check="true")[0] == 400
    refused("synchronous_mode_strict")
    primary.rest("/config", "PATCH", {"synchronous_mode_strict": False, "synchronous_mode": False})
    refused("already", to=17)
    refused("does not support that version", to=99)
    programs = majors.bin_dir(18)
    primary.exec("mv", f"{programs}/postgres", f"{programs}/absent", user="root")
    refused("lacks the new version")
    primary.exec("mv", f"{programs}/absent", f"{programs}/postgres", user="root")
    primary.sql("create tablespace s location ''", options="-c allow_in_place_tablespaces=on")
    refused("tablespaces")
    primary.sql("drop tablespace s")
    for slot in ("idle", "used"):
        primary.sql("select pg_create_logical_replication_slot(%s, 'test_decoding')", slot, timeout=60)
    refused('"slots"')
    with contextlib.closing(primary.connect(timeout=10)) as blocker:  # the client gives up during the checks
        blocker.cursor().execute("begin; lock table pg_ts_dict")
        with contextlib.suppress(TimeoutError):
            primary.rest("/pgvigil/upgrade", "POST", {"to": 18, "accept": ["slots"]}, timeout=2)
        wait_for("the request's end", lambda: "the connection was closed" in primary.logs(), 30)
    assert primary.postmaster() == postmaster and cluster.key("pgvigil/upgrade") is None

    consumer = subprocess.Popen(
        [f"{CLIENT_BIN}/pg_recvlogical", "-h", primary.ip, "-U", "postgres", "-d", "postgres", "-S", "used", "--start",
         "-f", "/dev/null"], env={"PGPASSWORD": PASSWORDS["postgres"]}, stderr=subprocess.DEVNULL)
    context.more.append(consumer.kill)
    slots = "select slot_name from pg_replication_slots where slot_type = 'logical'"
    wait_for("the consumer", lambda: primary.sql(f"{slots} and active"), 30)
    primary.sql("create table obstacle (p regproc); select pg_switch_wal()")
    upgrade.request(cluster, 18, accept=["slots"])
    upgrade.wait_end(cluster, "failed")
    wait_for("the consumer", lambda: primary.sql(f"{slots} and active"), 60)
    assert primary.sql("select from pg_logical_slot_peek_changes('idle', null, 1)", timeout=30)
    primary.sql("drop table obstacle")
    upgrade.request(cluster, 18, accept=["slots"])
    upgrade.wait_end(cluster, "done")
    assert primary.sql(slots) == [("used",)]
    upgrade.wait_whole(cluster, 18)
    context.settle(sync=False)


@case("major-upgrade-own-archive")
def own_archive(context):
    """One directory for both versions is refused. With the remedy, each has its own history of timeline 2."""
    def archive_in(directory):
        return {"parameters": {"archive_mode": "on", "archive_command": f"mkdir -p {directory} && cp %p {directory}/"},
                "recovery_conf": {"restore_command": f"cp {directory}/%f %p"}}
    cluster = up(context, majors.V16_TO_17, shared=True, dcs={"postgresql": archive_in("/shared/16")})
    cluster.wait_healthy().ctl("switchover", "--force")
    primary = cluster.wait_healthy()
    assert "PG_VERSION" in upgrade.ask(cluster, to=17, check=True)[1]
    primary.rest("/config", "PATCH", {"postgresql": archive_in("/shared/$(cat PG_VERSION)")})
    wait_for("the new commands", lambda: upgrade.ask(cluster, to=17, check=True)[0] == 200, 30, 0.5)
    upgrade.request(cluster, 17)
    upgrade.wait_end(cluster, "done")
    fail_over(context)
    histories = [f"/shared/{major}/00000002.history" for major in (16, 17)]
    wait_for("both histories", lambda: len({primary.exec("cat", path) for path in histories}) == 2, 30)


def hook_sees_repair(node, to):
    """Whether the chart's hook would do without a rehearsal if the primary were down."""
    said = node.exec("sh", "-c", f"pgvigilctl upgrade --to {to} --check --cluster-only -f json 2>/dev/null; true")
    return json.loads(said)["upgraded"]


@case("major-upgrade-missed")
def missed(context):
    """A standby is away during the upgrade, and returns without the old version's programs.
    A table that the new version cannot analyze does not affect the others."""
    cluster = up(context, majors.V16_TO_17, data=3)
    late = cluster.data[2]
    late.stop()
    primary = cluster.wait_leader(other_than=late)
    primary.sql(f"""create function one() returns int immutable return 1;
        create function f(int) returns int immutable language plpgsql as 'begin return one(); end';
        create table bad as select 1 as n; create index on bad (f(n)); {TABLES}""", timeout=30)
    assert not hook_sees_repair(primary, 17)
    upgrade.request(cluster, 17)
    assert "ANALYZE failed" in upgrade.wait_end(cluster, "done")
    assert primary.sql("select count(*) from pg_stats where tablename = 't'") == [(2,)]
    primary.sql("drop table bad")
    assert hook_sees_repair(primary, 17) and not hook_sees_repair(primary, 18)
    spool = f"{upgrade.PGDATA}.unarchived"
    late.on_volume(f"mkdir -p {spool} && echo old >{spool}/00000009.history")
    cluster.image = IMAGE
    late.recreate()
    upgrade.wait_whole(cluster, 17)
    kept = late.exec("sh", "-c", f"ls {spool}*/00000009.history")
    assert not kept.startswith(f"{spool}/"), kept
    wait_for("no alarm", lambda: not late.alarms(), 30)
    context.settle()
    context.compare_copies()
