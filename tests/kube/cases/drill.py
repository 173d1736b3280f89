"""kubectl pgvigil drill."""
import concurrent.futures
import json

from kubelab.cluster import wait_for
from kubelab.plugin import output, plugin
from lab.docker import docker

from . import case

TABLES = "select relname from pg_class where relname ~ '^pgvigil_drill' and relkind = 'r' and pg_relation_size(oid) > 0"
POOLER = {"pooler.enabled": True}


def drill_during(release, primary, fault):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(output, release, "drill", "--key=uri", "--duration=20", "-f", "json")
        wait_for("the drill's rows", lambda: running.done() or release.sql(TABLES, primary, "app"), 60, 0.5)
        fault()
        report = json.loads(running.result())
    assert (report["missing"], report["server_changes"], report["primary_before"]) == (0, 1, primary), report
    assert report["route"].startswith("db-primary.") and not report["table_kept"], report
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


@case("drill-node-lost", own=True, **POOLER)
def node_lost(context):
    """The drill outlives the primary's node, and misses no commit through db-primary."""
    release, primary = context.up()
    context.installed = None
    node = release.node_of(primary)

    def lose_node():
        context.machine.cut(node)
        docker("kill", context.machine.container(node))
    try:
        return drill_during(release, primary, lose_node)
    finally:
        docker("start", context.machine.container(node))
