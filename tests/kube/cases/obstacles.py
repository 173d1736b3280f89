"""A cluster that is stopped by scaling, and obstacles that only the controller can see."""
import json

from kubelab.cluster import wait_for
from kubelab.credentials import user_of
from kubelab.findings import findings, follow_remedy, wait_finding
from kubelab.release import CHART, container_status
from kubelab.rollouts import install, wait_event
from kubelab.volumes import set_quota

from . import case


@case("scale-to-zero", own=True)
def scale_to_zero(context):
    """The manual's way to stop and start a cluster. A drain afterwards is reported as a switchover."""
    operations, release = install(context)
    release.kubectl("scale", "statefulset,deployment", "-l", "app.kubernetes.io/instance=db", "--replicas=0")
    wait_for("the pods to end", lambda: not release.pods(), 180, 1)
    release.helm("upgrade", "db", CHART, "--reuse-values", "--force-conflicts", "--wait", timeout=330)
    words = operations.check(handovers=2, outage=True)
    release.kubectl("delete", "events", "--field-selector", "reason=Switchover")
    successor = release.sync_standby()
    operations.drain(release.node_of(release.primary()))
    operations.uncordon()
    wait_event(release, "Switchover", f"{successor} is now")
    operations.check(handovers=1)
    assert not [reason for reason in ("MemberMissing", "RoutingFailed", "WatchFailing") if release.event(reason)]
    return words


@case("members-missing", own=True)
def members_missing(context):
    """A quota refuses a data pod and the witness. The cause is named, and the command brings them back."""
    operations, release = install(context, replicas=3)
    if release.primary() == "db-2":
        operations.ctl("switchover", "--leader", "db-2", "--candidate", release.sync_standby(), "--force")
        operations.wait_whole()
    set_quota(release, {"pods": "1"})
    operations.delete("db-2", operations.witness())
    wait_event(release, "MemberMissing", 'pods "db-2" is forbidden: exceeded quota')
    wait_event(release, "MemberMissing", "db-witness is missing")
    finding = wait_finding(release, "member-missing", "exceeded quota")
    release.kubectl("delete", "resourcequota", "quota")
    follow_remedy(release, finding)
    wait_for("the witness", operations.witness, 60, 1)
    if finding := findings(release).get("member-missing"):
        follow_remedy(release, finding)
    return operations.check(handovers=1)


@case("watch-forbidden", own=True)
def watch_forbidden(context):
    """Without watches the Service still follows a recreated pod. Without lists, the controller says so."""
    operations, release = install(context)

    def allow(*verbs):
        release.kubectl("patch", "role", "db-controller", "--type=json", "-p",
                        json.dumps([{"op": "replace", "path": "/rules/0/verbs", "value": verbs}]))
    allow("get", "list", "patch")
    release.kubectl("delete", "pods", "-l", "app.kubernetes.io/component=controller")
    wait_finding(release, "watch-failing", "pods")
    for _ in range(2):
        release.kubectl("delete", "pod", release.wait_healthy())
    primary, standby = release.wait_healthy(), release.sync_standby()
    allow("get", "patch")
    wait_for("unready controllers", lambda: not release.get("deploy", "db-controller")["status"].get("readyReplicas"),
             60, 1)
    operations.ctl("switchover", "--leader", primary, "--candidate", standby, "--force")
    assert wait_finding(release, "routing-failed", standby)["status"] == "critical"
    allow("get", "list", "watch", "patch")
    wait_for("no finding", lambda: not {"routing-failed", "watch-failing"} & findings(release).keys(), 60, 2)
    return operations.check(handovers=3, outage=True)


@case("tuning-per-pod", own=True)
def tuning_per_pod(context):
    """The settings of a pod that never comes do not reach the primary. The bootstrap leaves no password behind."""
    operations, release = install(context, **{
        "postgresql.tuning": "auto", "postgres.resources.requests.memory": "512Mi", "postgresql.owner": "user",
        "postgresql.parameters.shared_preload_libraries": "pg_stat_statements"})
    primary = release.primary()
    statements = "".join(release.sql("create extension pg_stat_statements; select query from pg_stat_statements"))
    assert "CREATE DATABASE" in statements and release.secret("db-app", "password") not in statements
    assert user_of(release, release.secret("db-app", "uri")) == "user"

    def memory():
        return release.sql("select current_setting('work_mem'), current_setting('effective_cache_size')")
    operations.upgrade(**{"postgres.resources.requests.memory": "900Gi"})
    wait_finding(release, "member-missing", "Insufficient memory")
    pod = release.pod(primary)
    context.machine.container_task(pod["spec"]["nodeName"], container_status(pod, "sidecar"), "kill", "-s", "SIGKILL")
    wait_for("a new sidecar", lambda: container_status(release.pod(primary), "sidecar")["restartCount"] > 0
             and release.primary(), 60, 1)
    assert memory() == ["1MB|384MB"]
    operations.upgrade(**{"postgres.resources.requests.memory": "1Gi"})
    words = operations.check(handovers=2, outage=True)
    assert memory() == ["2MB|768MB"]
    return words
