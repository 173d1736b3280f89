"""kubectl pgvigil drill."""
import concurrent.futures
import json

from kubelab.cluster import wait_for
from kubelab.dns import put_dns_on
from kubelab.plugin import output, plugin
from lab.docker import docker

from . import case

TABLES = "select relname from pg_class where relname ~ '^pgvigil_drill' and relkind = 'r' and pg_relation_size(oid) > 0"
POOLER = {"pooler.enabled": True, "pooler.mode": "transaction"}


def assert_failed_over(report, primary):
    assert report["result"] == "passed", report
    assert (report["missing"], report["server_changes"], report["primary_before"]) == (0, 1, primary), report
    assert report["route"].startswith("db-primary") and not report["table_kept"], report


def drill_during(release, primary, fault):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(output, release, "drill", "--key=uri", "--duration=20", "-f", "json")
        wait_for("the drill's rows", lambda: running.done() or release.sql(TABLES, primary, "app"), 60, 0.5)
        fault()
        report = json.loads(running.result())
    assert_failed_over(report, primary)
    return f"write gap {report['longest_gap_ms']} ms"


@case("drill", **POOLER)
def drill(context):
    """A switchover fails no commit through the pooler, and a crash loses none through db-primary."""
    release, first = context.up()
    release.kubectl("rollout", "status", "deployment/db-pooler", "--timeout=120s", timeout=130)
    began = context.load().now()
    assert "--key" in plugin(release, "drill", "--key=typo").stderr
    done = plugin(release, "drill", "--switchover", "--duration=10", stdin="y\n")
    assert done.returncode == 0 and "db-pooler" in done.stdout, done
    assert "0 missing, 0 failed, 0 uncertain" in done.stdout, done
    assert release.secret("db-app", "password") not in done.stdout + done.stderr
    second = release.wait_healthy()
    assert second != first
    crash = drill_during(release, second, lambda: release.kill_postmaster(second))
    context.settle(began, moves=2)
    return f"crash: {crash}"


def drill_in_witness(release, uri, *variables):
    """Lasts until Kubernetes has noticed a lost node, because the final check needs the members' names."""
    return json.loads(release.kubectl(
        "exec", "-i", "deployment/db-witness", "-c", "sidecar", "--", "env", *variables,
        "pgvigilctl", "drill", "--uri-file=-", "--duration=75", "-f", "json", stdin=uri, timeout=180))


@case("drill-node-lost", own=True, **POOLER)
def node_lost(context):
    """The primary's node is lost with a CoreDNS replica. No drill misses a commit, however it finds db-primary."""
    release, primary = context.up()
    context.installed = None
    node = release.node_of(primary)
    put_dns_on(release, node)
    uri = release.secret("db-app", "uri")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        by_name = pool.submit(plugin, release, "drill", "--key=uri", "--duration=75", "-f", "json")
        advised = {
            "libpq-uri": pool.submit(drill_in_witness, release, release.secret("db-app", "libpq-uri")),
            "short name": pool.submit(drill_in_witness, release, uri.replace(f".{release.namespace}.svc", ""),
                                      "RES_OPTIONS=timeout:1 attempts:1")}
        wait_for("the drills' rows", lambda: len(release.sql(TABLES, primary, "app")) == 3, 60, 0.5)
        try:
            context.machine.cut(node)
            docker("kill", context.machine.container(node))
            done = by_name.result()
            print(done.stderr)
            reports = {"uri": json.loads(done.stdout)} | {route: each.result() for route, each in advised.items()}
        finally:
            docker("start", context.machine.container(node))
    for report in reports.values():
        assert_failed_over(report, primary)
    return "write gaps: " + ", ".join(f"{route} {report['longest_gap_ms']} ms" for route, report in reports.items())
