"""The value singleInstance."""
import json
import time

from kubelab import images
from kubelab.backups import backup_labels, wait_backup
from kubelab.checkout import block_of
from kubelab.cluster import wait_for
from kubelab.findings import paste, wait_finding
from kubelab.plugin import output, plugin
from kubelab.release import CHART
from kubelab.rollouts import alarms, check_failover, complete_growth, expect_refusal, under_load, wait_rolled_out

from . import case


def refuse_value(release, value, word):
    expect_refusal(release, word, value, "upgrade", release.name, CHART, "--reuse-values", f"--set={value}")


def memory_mib(release):
    """The working set of each pod, as the kubelet reports it."""
    found = {}
    for node in {pod["spec"]["nodeName"] for pod in release.pods()}:
        for pod in json.loads(release.kubectl("get", "--raw", f"/api/v1/nodes/{node}/proxy/stats/summary"))["pods"]:
            if pod["podRef"]["namespace"] == release.namespace:
                found[pod["podRef"]["name"]] = pod.get("memory", {}).get("workingSetBytes", 0) >> 20
    return found


@case(
    "single-instance",
    own=True,
    singleInstance=True,
    pooler={"enabled": True, "mode": "transaction"},
    podLabels={"stage": "ci"},
    backup={"enabled": True, "volume": {"size": "1Gi"}},
)
def everyday(context):
    """helm test, the pooler, doctor, a drain, a restore, and the manual's commands for etcd and the repository."""
    release, pod = context.up()
    release.test()
    wait_backup(release)
    uri = release.secret("db-app", "pooler-uri")
    wait_for("the pooler", lambda: release.in_container(pod, "postgres", "psql", uri, "-c", "select 1"), 60, 1)
    assert "only copy" in plugin(release, "replace", pod, "--force").stderr
    with under_load(context):
        node = release.node_of(pod)
        release.kubectl("drain", node, "--delete-emptydir-data", "--pod-selector=stage=ci", timeout=180)
        release.kubectl("uncordon", node)
    wait_for("doctor's approval", lambda: release.in_container(pod, "sidecar", "pgvigilctl", "doctor"), 60, 2)
    writer = context.load()
    writer.stop()
    release.sql("select pg_create_restore_point('before')")
    release.sql("drop table load")
    output(release, "restore", "--name", "before", "--force")
    assert not writer.missing(pod)
    output(release, "restore", "--finish", "--force")
    paste(release, block_of("runbook.md", "etcdctl defrag;"))
    oldest = backup_labels(release)[0]
    paste(release, f"label={oldest}\n" + block_of("backup/repositories.md", "${label:?}"))
    output(release, "backup")
    assert oldest not in backup_labels(release)
    assert "/controller " in output(release, "logs", "--tail=1")
    context.tear_down()


@case("single-instance-rollouts", own=True, singleInstance=True)
def rollouts(context):
    """A bad image, its correction with a new one, and a parameter that needs a restart."""
    release, pod = context.up()
    context.installed = None
    with under_load(context):
        release.upgrade(**{"sidecar.image": "pgvigil/sidecar:absent"})
        wait_for("the bad image", lambda: "sidecar:absent" in str(release.pod(pod)), 90, 1)
        images.rename({images.own()["sidecar"]: "pgvigil/sidecar:next"})
        release.upgrade(**{"sidecar.image": "pgvigil/sidecar:next"})
        wait_rolled_out(release)
        release.upgrade(**{"postgresql.parameters.max_connections": 123})
        wait_for("the parameter", lambda: release.sql("show max_connections", pod) == ["123"], 90, 1)


@case("single-instance-claims", own=True, singleInstance=True)
def claims(context):
    """The manual's steps save deleted claims. Lost ones start no empty database."""
    def patch_volumes(**spec):
        release.kubectl("patch", "pv", *volumes, "-p", json.dumps({"spec": spec}))
    release, pod = context.up()
    context.installed = None
    volumes = [claim["spec"]["volumeName"] for claim in release.get("pvc")["items"]]
    with under_load(context):
        release.kubectl("delete", "pvc", "--all", "--wait=false")
        wait_finding(release, "claim-deleted", "only copy")
        refuse_value(release, "hibernate=true", "has been deleted")
        patch_volumes(persistentVolumeReclaimPolicy="Retain")
        release.kubectl("scale", "statefulset", "db", "--replicas=0")
        wait_for("the end of the claims", lambda: not release.get("pvc")["items"], 90, 1)
        patch_volumes(claimRef={"uid": None})
        release.kubectl("scale", "statefulset", "db", "--replicas=1")
    patch_volumes(persistentVolumeReclaimPolicy="Delete")
    release.kubectl("delete", "pvc", "--all", "--wait=false")
    release.kubectl("delete", "pod", pod, timeout=180)
    wait_for("the refusal", lambda: "operation-failed" in (alarms(release, pod) or []), 120, 2)
    assert release.rest(pod, "/patroni")[1]["role"] == "uninitialized"


@case("single-instance-growth", own=True)
def growth(context):
    """Helm refuses a mistaken change. Growth, a failover, a rollback across it and its reversal lose nothing."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    began = time.monotonic()
    release.install(singleInstance=True)
    wait_for("the first query", lambda: release.in_container(
        "db-0", "postgres", "psql", release.secret("db-app", "uri"), "-c", "select 1"), 180, 0.5)
    first_query = time.monotonic() - began
    wait_rolled_out(release)
    wait_for("the kubelet's figures", lambda: sum(map(bool, memory_mib(release).values())) >= 2, 60, 2)
    figures = f"first query after {first_query:.0f} s; MiB: {memory_mib(release)}"
    with under_load(context):
        refuse_value(release, "singleInstance=false", "delete configmap")
        release.kubectl("delete", "configmap", "db-layout")
        release.upgrade(singleInstance=False)
        complete_growth(release)
        refuse_value(release, "singleInstance=true", "is a cluster")
    check_failover(context)
    with under_load(context):
        before = release.uids()
        release.helm("rollback", "db", "1", check=False, timeout=120)
        wait_for("a member to stop", lambda: before - release.uids(), 180, 1)
        release.upgrade()
        wait_rolled_out(release)
    return figures
