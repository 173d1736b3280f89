"""Recipes that are taken from the manual as they stand."""
import json

import yaml

from kubelab.checkout import block_of
from kubelab.cluster import wait_for
from kubelab.findings import paste
from kubelab.plugin import output, plugin
from kubelab.release import CHART
from kubelab.rollouts import alarms, check_failover, under_load, wait_rolled_out

from . import case


def wait_statement_metrics(release):
    path = f"/api/v1/namespaces/{release.namespace}/pods/{release.primary()}:9187/proxy/metrics"
    wait_for("the metrics", lambda: "pg_stat_statements_calls_total{" in release.kubectl("get", "--raw", path), 120, 2)


@case("monitoring-recipes")
def monitoring(context):
    """Statement metrics and the JSON log across a failover, a failed start, and a wrong option of the exporter."""
    log, statements = (yaml.safe_load(block_of(f"operate/{page}.md", f"# {name}.yaml"))
                       for page, name in (("monitoring", "json-log"), ("monitoring", "statements")))
    statements["postgresql"]["parameters"] |= log["postgresql"]["parameters"]
    context.values = log | statements
    release, former = context.up()
    context.installed = None
    release.sql("create extension pg_stat_statements")
    wait_statement_metrics(release)
    check_failover(context)
    wait_statement_metrics(release)
    release.sql("do $$ begin raise warning 'marker'; end $$")
    lines = release.kubectl("logs", release.primary(), "-c", "postgres").splitlines()
    assert "marker" in [json.loads(line)["message"] for line in lines if line.startswith('{"timestamp"')]
    output(release, "edit-config", "--force", "-p", "huge_pages=on")
    wait_for("the pending restart", lambda: release.rest(former, "/patroni")[1].get("pending_restart"), 30, 1)
    plugin(release, "restart", former, "--force")
    wait_for("the fallback", lambda: "config-rejected" in alarms(release, former), 60, 1)
    release.wait_healthy()
    output(release, "edit-config", "--force", "-p", "huge_pages=try")
    release.upgrade(monitoring={"postgres": True, "postgresArgs": ["--mistyped"]})
    wait_for("the exporter's complaint",
             lambda: "--mistyped" in release.kubectl("logs", former, "-c", "postgres-exporter"), 120, 2)
    release.wait_healthy()


@case("namespace-administrator")
def administrator(context):
    """With the manual's grant, a namespace's administrator installs routing=slice. The cluster then hibernates."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.kubectl("create", "rolebinding", "admin", "--clusterrole=admin", "--user=NAME")
    paste(release, block_of("install/kubernetes.md", "create role endpointslices"))
    release.values = {"routing": "slice"}
    release.helm("install", "db", CHART, "--kube-as-user=NAME", "--set=routing=slice", timeout=120)
    release.wait_healthy(180)
    with under_load(context):
        release.upgrade(witness={"nodeSelector": {"kubernetes.io/os": "linux"}})  # the controller scales the witness
        wait_rolled_out(release)
        release.upgrade(hibernate=True)
        wait_for("the pods to end", lambda: not release.pods(), 150, 1)
        release.upgrade(hibernate=False)
