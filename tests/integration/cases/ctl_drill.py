"""pgvigilctl drill reports what an application would have seen, and does no harm."""
import os
import pathlib
import re
import signal
import subprocess
import tempfile

from lab.cluster import PASSWORDS, wait_for
from lab.docker import pid_of
from lab.pooler import APP, APP_PASSWORD, create_app
from scenarios.drill import FAILED, PASSED, UNCHECKED, Drill, uri_of
from scenarios.pooler import rejoined, set_up

from . import case

HAPROXY = pathlib.Path(__file__).parents[3] / "deploy/haproxy/haproxy.cfg"
TABLES = "select relname from pg_class where relname ~ '^pgvigil_drill' and relkind = 'r'"


def up(context, **options):
    cluster = context.up(**options)
    context.load(lanes=1, pause=0.1)
    primary = cluster.leader()
    create_app(primary)
    return cluster, primary, next(node for node in cluster.data if node is not primary)


def refusal(cluster, uri, *argv):
    said = cluster.witness.ctl("drill", "--uri-file=-", "--duration=1", *argv, answers=uri + "\n", ok=False)
    assert APP_PASSWORD not in said, said
    return said


@case("drill-switchover")
def switchover(context):
    """Through a pooler nothing fails. A second, direct drill sees the same switchover, and ends with Ctrl-C."""
    cluster, pooler = set_up(context)
    old, pooled = cluster.leader(), uri_of(f"{pooler.ip}:{pooler.pg_port}")
    direct = Drill(cluster.witness, uri_of(*(node.ip for node in cluster.data)))
    drill = Drill(cluster.witness, pooled, "--switchover", "--force", duration=3)
    status, report = drill.result()
    new = rejoined(cluster, old)
    assert (status, report["missing"], report["failed"], report["uncertain"]) == (PASSED, 0, 0, 0), report
    assert (report["primary_before"], report["primary_after"]) == (old.name, new.name)
    assert direct.table in drill.log()
    direct.wait_writes(new)
    status, report = direct.interrupt()
    assert (status, report["missing"], report["server_changes"], report["interrupted"]) == (PASSED, 0, 1, True), report
    status, report = Drill(cluster.witness, pooled, "--max-gap=0.01", duration=1).result()
    assert (status, report["missing"], report["server_changes"]) == (FAILED, 0, 0), report
    said = cluster.witness.exec("sh", "-c", "pgvigilctl drill --uri-file - --switchover --duration 10 2>&1",
                                stdin=f"\ufeff\r\n {pooled} \r\ny\n", timeout=120)
    assert f"from {new} to {old}" in said and not context.settle().sql(TABLES), said


@case("drill-reports-loss")
def reports_loss(context):
    """An asynchronous standby is cut off and then promoted. Exactly the lost rows are reported."""
    cluster, old, new = up(context)
    old.ctl("edit-config", "--force", "-s", "synchronous_mode=false", "-s", "maximum_lag_on_failover=1073741824")
    wait_for("asynchronous mode", lambda: old.sql("show synchronous_standby_names") == [("",)]
             and not cluster.sync_standbys(), 30, 0.2)
    uri = uri_of(new.ip, old.ip)
    assert "no synchronous standby" in refusal(cluster, uri, "--switchover", "--force")
    drill = Drill(cluster.witness, uri)
    drill.wait_writes(new)
    new.cut_wal(old)
    late = Drill(cluster.witness, uri)
    late.wait_writes(old)
    # Once the next inserts wait for this lock, the tables have exactly the acknowledged rows.
    connection = old.connect()
    cursor = connection.cursor()
    cursor.execute(f"lock {drill.table}, {late.table} in share mode")
    wait_for("both drills", lambda: len(old.sql("select from pg_locks where not granted")) == 2, 30, 0.1)
    acknowledged, all_late = drill.rows(old), late.rows(old)
    old.cut()
    old.kill()
    connection.close()
    assert cluster.wait_leader(90, other_than=old) is new
    drill.wait_writes(new)
    status, report = drill.interrupt()
    lost = acknowledged - drill.rows(new)
    assert lost and (status, report["missing"], report["table_kept"]) == (FAILED, len(lost), True), report
    assert report["missing_rows"] == [[min(lost), max(lost)]], report
    status, report = late.result()
    assert (status, report["missing"]) == (FAILED, len(all_late)), report
    return f"{len(lost)} and {len(all_late)} rows lost"


@case("drill-without-commits")
def without_commits(context):
    """In strict mode a canceled commit is uncertain, and an open gap fails. With the cluster down it ends by itself."""
    cluster, primary, standby = up(context, dcs={"synchronous_mode_strict": True})
    primary.sql(f"alter role {APP} set client_min_messages = error")
    drill = Drill(cluster.witness, uri_of(primary.ip))
    drill.wait_writes(primary)
    standby.kill()
    waiting = (f"from pg_stat_activity where usename = '{APP}' and wait_event = 'SyncRep'"
               " and query_start < now() - interval '1 s'")
    wait_for("a waiting commit", lambda: primary.sql(f"select {waiting}"), 30, 0.2)
    acknowledged = len(drill.rows(primary))
    primary.sql(f"select pg_cancel_backend(pid) {waiting}")
    wait_for("the next one", lambda: len(drill.rows(primary)) > acknowledged and primary.sql(f"select {waiting}"),
             30, 0.2)
    status, report = drill.interrupt()
    assert (status, report["acknowledged"], report["uncertain"], report["gap_open"]) == (FAILED, acknowledged, 2, True)
    assert report["missing"] == 0 and not primary.sql(TABLES), report

    standby.start()
    context.settle()
    drill = Drill(cluster.witness, uri_of(primary.ip), duration=10)
    primary.cut()
    standby.kill()
    primary.kill()
    status, report = drill.result()
    assert (status, report["missing"], report["gap_open"], report["table_kept"]) == (UNCHECKED, None, True, True)


@case("drill-refusals")
def refusals(context):
    """Nothing is written or switched beside a subscriber, in a pause, or with a wrong URI."""
    cluster, primary, standby = up(context, dcs={"postgresql": {"parameters": {"wal_level": "logical"}}})
    uri = uri_of(primary.ip)
    for wrong, word in (("", "--uri-file"), (f"postgresql://app:x@{APP_PASSWORD}@{primary.ip}/", "%40"),
                        (f"{uri}?typo", "--uri-file"), (uri_of(standby.ip), "standby"),
                        (uri_of(primary.ip, database="template1"), "CREATE"),
                        (uri_of(f"{primary.ip}:1"), "Check the URI")):
        assert word in refusal(cluster, wrong), word
    for option in ("--duration=3601", "--max-gap=soon", f"--uri-file={uri}"):
        assert option.partition("=")[0] in refusal(cluster, uri, option)
    assert "--force" in refusal(cluster, uri, "--switchover")
    primary.ctl("pause", "--wait")
    assert "resume" in refusal(cluster, uri, "--switchover", "--force")
    primary.ctl("resume", "--wait")

    cluster.witness.exec("sh", "-ec", "initdb -N -A trust /tmp/other; "
                         "pg_ctl -D /tmp/other -l /tmp/other.log -o '-k /tmp -F' start", timeout=120)
    other = "postgresql://postgres@127.0.0.1/postgres"
    assert "superuser" in refusal(cluster, other)
    cluster.witness.exec("psql", other, "-c", f"create role {APP} login; create schema authorization {APP}")
    assert "another server" in refusal(cluster, uri_of("127.0.0.1"), "--switchover", "--force")
    for tables in (f"tables in schema {APP}", "all tables"):
        primary.sql(f"drop publication if exists p; create publication p for {tables}")
        assert "publication" in refusal(cluster, uri)
    source = f"host={primary.ip} dbname=postgres user=postgres password={PASSWORDS['postgres']}"
    cluster.witness.exec("psql", other, "-c", "create table load (node text, lane int, number bigint)",
                         "-c", f"create subscription s connection '{source}' publication p")
    assert "scratch database" in refusal(cluster, uri)
    primary.sql(f"create database scratch owner {APP}", timeout=60)
    assert Drill(cluster.witness, uri_of(primary.ip, database="scratch"), duration=1).result()[0] == PASSED
    assert context.settle() is primary and not primary.sql(TABLES)
    count = "select count(*) from load"
    wait_for("the subscriber",
             lambda: [(int(cluster.witness.exec("psql", other, "-Atc", count)),)] == primary.sql(count), 60, 0.5)
    primary.sql("drop publication p")
    assert "logical slot" in refusal(cluster, uri)


def run_beside(context, node, *argv):
    process = subprocess.Popen(["nsenter", "-t", str(pid_of(node.container)), "-n", *argv],
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    context.more += [process.kill, process.wait]


@case("drill-routes")
def routes(context):
    """Through HAProxy and a floating address, a crash and then a node's loss cost no acknowledged row."""
    cluster, first, second = up(context)
    floating, config = f"{cluster.subnet}.77", HAPROXY.read_text()
    for node in cluster.data:
        config = re.sub(rf"(server {node.name}) [\d.]+:", rf"\1 {node.ip}:", config)
        run_beside(context, node, "vip-manager", "--interface=eth0", f"--ip={floating}", "--netmask=24",
                   "--interval=200", "--dcs-type=etcd",
                   "--dcs-endpoints", ",".join(f"http://{v.ip}:2379" for v in cluster.voters),
                   "--trigger-key=/service/demo/leader", f"--trigger-value={node.name}")
    uris = uri_of("127.0.0.1:5000"), uri_of(floating)
    with tempfile.NamedTemporaryFile("w") as file:
        print(config, file=file, flush=True)
        run_beside(context, cluster.witness, "haproxy", "-db", "-f", file.name)
        wait_for("both routes", lambda: all(cluster.witness.exec("psql", uri, "-Atc", "show in_hot_standby") == "off"
                                            for uri in uris * 3), 60, 0.5)
    drills = [Drill(cluster.witness, uri) for uri in uris]
    for drill in drills:
        drill.wait_writes(first)
    os.kill(first.postmaster(), signal.SIGKILL)
    rejoined(cluster, first)
    for drill in drills:
        drill.wait_writes(second)
    second.cut()
    second.kill()
    cluster.wait_leader(90, other_than=second)
    for drill in drills:
        drill.wait_writes(first)
        status, report = drill.interrupt()
        assert (status, report["missing"], report["server_changes"]) == (PASSED, 0, 2), report
    context.settle(sync=False)
