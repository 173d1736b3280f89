"""values-production.yaml, watched by a real Prometheus."""

import json
import time
import urllib.parse
import urllib.request
from pathlib import Path

import yaml

from kubelab import layout
from kubelab import s3 as s3_server
from kubelab.backups import listed
from kubelab.cluster import wait_for
from kubelab.credentials import secret
from kubelab.poolers import PooledWriter, switch_over
from kubelab.release import CHART
from lab.docker import docker
from lab.drivers import run_application

from . import case

NEEDS = "s3-server drivers-image"
NODE = layout.WORKERS[-1]
# Empty in a healthy cluster whose backups have not been verified yet.
EMPTY = ("pgvigil_alarm_active", "pgvigil_backup_verify_")
PROMETHEUS = ('printenv CONFIG >config.yml; printenv RULES >rules.yml; '
              "exec /prometheus/usr/bin/prometheus --config.file=config.yml --storage.tsdb.path=/tmp/data")
RELABEL_KEYS = {"targetLabel": "target_label", "sourceLabels": "source_labels"}


def scrape_job(release, monitor):
    """What the Prometheus Operator makes of a PodMonitor."""
    spec, targets = monitor["spec"], []
    (endpoint,) = spec["podMetricsEndpoints"]
    for pod in (pod for part in spec["selector"]["matchExpressions"][0]["values"] for pod in release.pods(part)):
        (port,) = (port["containerPort"] for c in pod["spec"].get("initContainers", []) + pod["spec"]["containers"]
                   for port in c.get("ports", []) if port["name"] == endpoint["port"])
        name = pod["metadata"]["name"]
        targets.append({"targets": [f"{pod['status']['podIP']}:{port}"],
                        "labels": {"namespace": release.namespace, "pod": name, "__meta_kubernetes_pod_name": name}})
    return {"job_name": "pgvigil" if "jobLabel" in spec else monitor["metadata"]["name"], "static_configs": targets,
            "relabel_configs": [{RELABEL_KEYS.get(key, key): value for key, value in rule.items()}
                                for rule in endpoint.get("relabelings", [])]}


def start_prometheus(context, rendered):
    objects = list(filter(None, yaml.safe_load_all(rendered)))
    config = {"global": {"scrape_interval": "5s", "evaluation_interval": "10s"}, "rule_files": ["rules.yml"],
              "scrape_configs": [scrape_job(context.release, o) for o in objects if o["kind"] == "PodMonitor"]}
    (rules,) = (o["spec"] for o in objects if o["kind"] == "PrometheusRule")
    return run_application(context.machine.container(NODE), {"CONFIG": json.dumps(config), "RULES": json.dumps(rules)},
                           "sh", "-c", PROMETHEUS, mode="-d")


def ask(path, **parameters):
    url = f"http://{layout.address(NODE)}:9090/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
    with urllib.request.urlopen(url, timeout=30) as response:
        return json.load(response)["data"]


def check_queries(release):
    panels = json.loads(Path(CHART, "files/dashboard.json").read_text())["panels"]
    queries = [target["expr"].replace("$scope", "db").replace("$cluster", "").replace("$namespace", release.namespace)
               for panel in panels for target in panel["targets"]]
    missing = [query for query in queries if not any(name in query for name in EMPTY)]
    count = len(missing)
    missing += ["sum(pg_up) == 2", "min(pg_scrape_collector_success) == 1", "max(pg_exporter_last_scrape_error) == 0"]

    def all_answered():
        missing[:] = [query for query in missing if not ask("query", query=query)["result"]]
        return not missing
    try:
        wait_for("data", all_answered, 100, 5)
    except TimeoutError:
        raise AssertionError(f"no data for {missing}") from None
    rules = [rule for group in ask("rules")["groups"] for rule in group["rules"]]
    assert rules and not [rule for rule in rules if rule["health"] != "ok" or rule["state"] == "firing"]
    return count


@case("production", own=True)
def production(context):
    """It installs, tunes, backs up and switches over, and the dashboard's queries return data under load."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.values = {}
    s3, prometheus = s3_server.start(release), None
    try:
        secret(release, "s3-login", AWS_ACCESS_KEY_ID=s3.key, AWS_SECRET_ACCESS_KEY=s3.secret)
        secret(release, "s3-ca", **{"ca.crt": s3.certificate})
        chart = (release.name, CHART, "-f", f"{CHART}/values-production.yaml", "--set=pooler.mode=transaction", "--set",
                 f"backup.s3.bucket={s3.bucket},backup.s3.endpoint={s3.endpoint},backup.s3.caSecret=s3-ca")
        # The test cluster has no Prometheus Operator.
        release.helm("install", *chart, "--set=monitoring.podMonitor=false,monitoring.prometheusRule=false", "--wait",
                     timeout=330)
        prometheus = start_prometheus(context, release.helm("template", *chart))
        context.begin_watch()
        context.writer = PooledWriter(release).start()
        began = context.writer.now()
        assert release.sql("select current_setting('shared_buffers'), current_setting('max_wal_size')") == ["1GB|10GB"]
        wait_for("the first backup", lambda: listed(release) == ["full"], 180, 3)
        assert release.in_container(release.primary(), "postgres", "ls", "/tmp/pgbackrest-spool/archive") == "db"
        verifier = "select rolpassword from pg_authid where rolname = 'postgres_exporter'"
        before = release.sql(verifier)
        secret(release, "db-role-postgres-exporter", password="rotated:@/ \\pass")
        wait_for("the new password", lambda: release.sql(verifier) != before, 120, 2)
        switch_over(release)
        rotated = time.time()
        wait_for("both exporters to log in with it",
                 lambda: ask("query", query=f"sum(pg_up and timestamp(pg_up) > {rotated}) == 2")["result"], 120, 3)
        count = check_queries(release)
        return f"{count} queries return data; {context.settle(began)}"
    finally:
        if prometheus:
            docker("rm", "-f", prometheus)
        s3.remove()
