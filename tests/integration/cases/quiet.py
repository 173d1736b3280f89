"""A real Prometheus with our rules stays quiet during planned work under saturating load."""

import json
import time
import urllib.parse
import urllib.request
from pathlib import Path

from lab import backup
from lab.cluster import wait_for
from lab.drivers import run_application
from lab.pooler import Pgbench, accept_poolers, create_app, start_pooler
from scenarios.backups import VOLUME, begin
from scenarios.pooler import switch_over

from . import case

NEEDS = "drivers-image"
ROOT = Path(__file__).parents[3]
PROMETHEUS = ("printenv CONFIG >config.yml; printenv RULES >rules.yml; "
              "exec /prometheus/usr/bin/prometheus --config.file=config.yml --storage.tsdb.path=/tmp/data")
LOAD_S = 135  # longer than the delay of the rules on waits and lag


def job(name, nodes, **labels):
    """Each target appears twice, as if a namesake ran in another namespace."""
    targets = [f"{node.ip}:{node.rest_port}" for node in nodes]
    return {"job_name": name,
            "static_configs": [{"targets": targets, "labels": {"namespace": place, **labels}} for place in "ab"]}


@case("alerts-quiet")
def quiet(context):
    """No alert fires during a switchover, a rolling restart and a backup; a real fault then fires one."""
    cluster = context.make(shared=True, edit=accept_poolers)
    create_app(begin(context, VOLUME)[0])
    pooler = start_pooler(cluster)
    config = {"global": {"scrape_interval": "3s", "evaluation_interval": "3s"}, "rule_files": ["rules.yml"],
              "scrape_configs": [job("pgvigil", cluster.nodes), job("pooler", [pooler], scope="demo")]}
    rules = (ROOT / "deploy/prometheus/pgvigil.rules.yml").read_text()
    run_application(pooler.container, {"CONFIG": json.dumps(config), "RULES": rules}, "sh", "-c", PROMETHEUS, mode="-d")

    def ask(path, **parameters):
        url = f"http://{pooler.ip}:9090/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        with urllib.request.urlopen(url, timeout=30) as response:
            return json.load(response)["data"]

    def query(expression):
        return ask("query", query=expression)["result"]

    wait_for("all targets", lambda: query("sum(up) == 8"), 60, 1)
    with Pgbench(pooler, "-N").initialize() as bench:
        began = time.monotonic()
        switch_over(cluster)
        cluster.witness.ctl("restart", "--force")
        cluster.wait_healthy()
        backup.take(cluster, "full")
        time.sleep(max(0, began + LOAD_S - time.monotonic()))
    assert query("max_over_time(pgvigil_sync_waiters[1h]) > 1"), bench.result.output
    assert not query('count_over_time(ALERTS{alertstate="firing"}[1h])')
    assert not query("max_over_time(pgvigil_alarm_active[1h]) > 0")
    assert all(rule["health"] == "ok" for group in ask("rules")["groups"] for rule in group["rules"])
    for panel in json.loads((ROOT / "charts/pgvigil/files/dashboard.json").read_text())["panels"][:6]:
        expression = panel["targets"][0]["expr"].replace("$cluster", "").replace("$scope", "demo")
        assert query(expression.replace("$namespace", "a")) and not query(expression.replace("$namespace", "c"))
    context.settle()
    for node in cluster.data:
        node.kill()
    wait_for("an alert", lambda: query('ALERTS{alertname="PgvigilNoLeader", alertstate="firing"}'), 60, 1)
    return f"{bench.result.tps:.0f} transactions a second"
