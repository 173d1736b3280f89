"""PostgreSQL and its extensions behave as they do without pgvigil. These cases download Debian's packages."""
import pathlib
import re
import signal

from lab import backup
from lab.cluster import BIN, IMAGE, PASSWORDS, wait_for
from lab.docker import docker
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.backups import VOLUME, begin
from scenarios.members import psql, restart, roles, wait_alarm, wait_no_alarms
from scenarios.rejoin import kill_postmaster
from scenarios.stall import holds, up

from . import case

DOCKERFILE = pathlib.Path(__file__).parents[2] / "guest/Dockerfile"
HOOKS = ("pg_stat_statements,auth_delay,auto_explain,passwordcheck,credcheck,pg_cron,pg_hint_plan,pg_qualstats,"
         "pg_stat_kcache,pg_wait_sampling,pg_show_plans,pgextwlist,set_user,timescaledb,pgaudit")
LOGINS = {"postgres": "superuser", "replicator": "replication", "rewinder": "rewind"}
# Everything but the cluster's addresses, files and replication.
SETTINGS = """select format('%s = %L', name, setting) from pg_settings
    where source in ('configuration file', 'command line')
    and name !~ '_file$|^data_dir|^primary_|^recovery_|_command$|^synchronous_standby|^synchronized_'"""


def image():
    name = f"{IMAGE}-guest"
    docker("build", "-t", name, "--build-arg", f"NODE_IMAGE={IMAGE}", "-", stdin=DOCKERFILE.read_text(), timeout=900)
    return name


def reload(cluster):
    for node in cluster.data:
        node.configure(cluster.config_of(node))
        before = node.logs().count("configuration reloaded")
        node.signal(SIDECAR, signal.SIGHUP)
        wait_for("the reload", lambda n=node, b=before: n.logs().count("configuration reloaded") > b, 60, 0.5)


def rotate_passwords(context):
    original, cluster = dict(PASSWORDS), context.cluster
    context.more.append(lambda: PASSWORDS.update(original))

    def use_files(node, config):
        for role, key in () if node.witness else LOGINS.items():
            config["postgresql"]["authentication"][key] = {"username": role, "password_file": f"/tmp/{role}"}

    def write_files():
        for node in cluster.data:
            for role in LOGINS:
                node.exec("sh", "-ec", 'cat >"$0.new"; mv "$0.new" "$0"', f"/tmp/{role}", stdin=PASSWORDS[role])
    write_files()
    cluster.edit = use_files
    reload(cluster)
    PASSWORDS.update({role: f"Rotated-{n}-secret" for n, role in enumerate(LOGINS)})
    write_files()


def wait_passwords(node):
    for role in LOGINS:
        wait_for(f"the new password of {role}", lambda r=role: node.connect(user=r).close() is None, 90, 1)


def crash_and_rewind(cluster, old, new, database="postgres"):
    cluster.wait_sync()
    new.cut_wal(old)
    psql(old, "set synchronous_commit = local; create table lonely ()", database)
    old.kill()
    new.heal()
    cluster.wait_leader(other_than=old)
    old.start()
    cluster.wait_sync(180, standby=old)
    assert evidence.planned(old, "pg_rewind")


@case("guest-extensions", soak=True)
def extensions(context):
    """With extensions on every hook, a cluster bootstraps, rotates its passwords and fails over. credcheck refuses
    the first two until a setting is corrected. Only changes are audited, and pg_monitor sees no verifier."""
    allowed = "credcheck.encrypted_password_allowed"
    parameters = {"shared_preload_libraries": HOOKS, "max_worker_processes": 16, "pgaudit.log": "all",
                  "pg_stat_statements.track": "all", "pg_qualstats.sample_rate": 1,
                  "timescaledb.telemetry_level": "off"}
    cluster = context.make(image=image(), dcs={"postgresql": {"parameters": parameters}})
    cluster.start()
    wait_for("the refusal", lambda: any("not a plain text" in str(node.alarms()) for node in cluster.data), 180, 1)
    parameters[allowed] = "on"
    reload(cluster)
    cluster.wait_healthy()
    primary, standby = roles(cluster)

    def set_allowed(value):
        assert primary.rest("/config", "PATCH", {"postgresql": {"parameters": {allowed: value}}}, timeout=10)[0] == 200
    set_allowed("off")
    wait_for("the setting", lambda: psql(primary, f"show {allowed}") == "off", 60, 0.5)
    before = len(audited(primary))
    rotate_passwords(context)
    wait_alarm(primary, "password-failed", "not a plain text")
    set_allowed("on")
    wait_passwords(primary)
    wait_no_alarms(primary, standby)
    assert any("ALTER ROLE" in line for line in audited(primary)[before:])
    psql(primary, "create extension pg_stat_statements; create extension pg_qualstats")
    seen = psql(primary, "select query from pg_stat_statements union all select query from pg_stat_activity"
                         " union all select query from pg_qualstats_example_queries()")
    assert "SCRAM-SHA-256$" not in seen + primary.logs()
    before = len(audited(primary))

    def is_quiet():
        assert not audited(primary)[before:], audited(primary)[before:]
        return True
    holds("an idle primary logs nothing", 35, is_quiet)
    context.load(pause=0.05)
    crash_and_rewind(cluster, primary, standby)
    wait_no_alarms(primary, standby)
    assert context.settle() is standby


def audited(node):
    return re.findall(r"AUDIT: .*", node.logs())


@case("guest-timescaledb-not-updated", soak=True)
def timescaledb_not_updated(context):
    """The catalog names a version that is not installed, first in postgres and then in template1 too."""
    parameters = {"shared_preload_libraries": "timescaledb", "timescaledb.telemetry_level": "off"}
    old, new = up(context, image=image(), dcs={"postgresql": {"parameters": parameters}})
    psql(old, "create database app")
    psql(old, "create table kept (n int)", "app")
    for database in ("postgres", "template1"):
        psql(old, "create extension timescaledb", database)
        psql(old, "update pg_extension set extversion = '2.0.0' where extname = 'timescaledb'", database)
        restart(old)
        wait_alarm(old, "database-unavailable", "timescaledb-2.0.0")
        holds("it is routed", 12, lambda n=old: n.rest("/primary")[0] == n.rest("/readiness")[0] == 200)
        psql(old, "insert into kept select generate_series(1, 250)", "app")
        crash_and_rewind(context.cluster, old, new, "app")
        old, new = new, old
    old.sql("update pg_extension set extversion = default_version from pg_available_extensions where name = extname",
            options="-c timescaledb.disable_load=on")
    wait_no_alarms(old, new)
    assert context.settle() is old and psql(new, "select count(*) from kept", "app") == "500"


def regress(node):
    """Returns the summary of the suite, and a checksum of each test's output."""
    said = node.exec("sh", "-c", f"""mkdir /tmp/out; cd /tmp/out; PGPASSWORD={PASSWORDS['postgres']} \
        {BIN}/../lib/pgxs/src/test/regress/pg_regress --host=/tmp --bindir={BIN} --inputdir=/regress --dlpath=/regress \
        --expecteddir=/regress --schedule=/regress/parallel_schedule --max-connections=4 2>&1; true""", timeout=3600)
    summary = re.search(r"All \d+ tests passed|\d+ of \d+ tests failed", said)
    assert summary and re.search(r"^ok .* test_setup", said, re.MULTILINE), said[-2000:]
    return summary.group(0), set(node.exec("sh", "-c", "cd /tmp/out/results; md5sum *.out").splitlines())


@case("guest-regression-suite", soak=True)
def regression_suite(context):
    """PostgreSQL's regression suite gives the results of a plain server, and no alarm. Then the primary crashes."""
    cluster = context.make(image=image(), shared=True)
    primary, standby = begin(context, VOLUME)
    backup.wait_backups(primary, ["full"])
    context.writer.stop()  # some of the tests need an otherwise idle server
    wait_no_alarms(primary, standby)
    before = {node: alarms_logged(node) for node in cluster.data}
    summary, ours = regress(primary)
    backup.take(cluster, "full")
    restart(standby)  # which searches what the suite has left
    cluster.wait_sync()

    plain = cluster.witness
    (encoding, locale), = primary.sql("select getdatabaseencoding(), datcollate from pg_database where oid = 1")
    plain.exec("sh", "-ec", f"""export PGDATA=/tmp/plain; {BIN}/initdb -k -E {encoding} --locale={locale}
        cat >>$PGDATA/postgresql.conf; {BIN}/pg_ctl -l /tmp/plain.log -o --archive_command=true start""",
               stdin=psql(primary, SETTINGS), timeout=300)
    differences = ours ^ regress(plain)[1]
    assert not differences, (differences, primary.exec("head", "-200", "/tmp/out/regression.diffs", check=False))
    for node in cluster.data:
        assert alarms_logged(node) == before[node], alarms_logged(node)
    assert "database-unchecked" not in primary.ctl("doctor", "-f", "json", ok=None)

    context.load(table="later", pause=0.02)
    kill_postmaster(primary)
    cluster.wait_leader(other_than=primary)
    assert context.settle(timeout=300) is standby
    context.compare_copies(600)
    return summary


def alarms_logged(node):
    return re.findall(r" alarm [a-z-]+.*", node.logs())
