"""What is killed, and what heals by itself."""
from kubelab.tls import assert_secure
from kubelab.failovers import postmaster_killed
from kubelab.cluster import wait_for
from kubelab.credentials import user_of
from kubelab.release import container_status

from . import case


@case("install", short=True)
def install(context):
    """helm install with an image whose STOPSIGNAL is SIGINT, and helm test.
    With default values etcd refuses anonymous clients, replication is verified, and clients may choose."""
    release, primary = context.up()
    release.test()
    wait_for("a pod with the role of a replica", lambda: release.labelled("replica"), 20)
    for key in ("libpq-uri", "read-uri"):
        wait_for(f"a login with {key}", lambda k=key: user_of(release, release.secret("db-app", k)) == "app", 60, 1)
    assert_secure(release)
    assert release.event("Plaintext") is None
    release.in_container(f"{release.name}-0", "sidecar", "pgvigilctl", "list")
    for pod in release.nodes_of_members():
        assert "ignoring common name" not in release.kubectl("logs", pod, "-c", "etcd")
    return f"primary {primary}"


case("postmaster-killed", short=True, both=True)(postmaster_killed)


@case("tls", **{"tls.mode": "make", "storage.wal.size": "1Gi"})
def tls(context):
    """TLS everywhere with generated certificates, and pg_wal on its own volume: helm test, takeover, rejoin."""
    release, _ = context.up()
    release.test()
    assert release.sql("select count(*) from pg_stat_ssl join pg_stat_replication using (pid) where ssl") == ["1"], \
        "the standby streams without TLS"
    return postmaster_killed(context)


def container_killed(context, container, moves):
    """Its first process is the guard: with it everything in the container dies."""
    release, primary = context.up()
    writer = context.load()
    pod = release.get("pod", primary)
    status = container_status(pod, container)
    began = writer.now()
    context.machine.container_task(pod["spec"]["nodeName"], status, "kill", "-a", "-s", "SIGKILL")
    wait_for(f"container {container} of {primary} to be started again",
             lambda: container_status(release.get("pod", primary), container)["restartCount"] > status["restartCount"], 60)
    return context.settle(began, moves=moves)


@case("postgres-container-killed", own=True)
def postgres_container_killed(context):
    """The primary's container `postgres` dies as a whole, three times: Kubernetes starts it later each time, and nobody waits for that."""
    return "; ".join(container_killed(context, "postgres", moves=1) for _ in range(3))


@case("sidecar-container-killed", own=True)
def sidecar_container_killed(context):
    """The primary's container `sidecar` dies as a whole: Postgres goes on, or is handed over in order."""
    return container_killed(context, "sidecar", moves=None)


@case("etcd-container-killed", own=True)
def etcd_container_killed(context):
    """The container `etcd` of the primary's pod dies as a whole."""
    return container_killed(context, "etcd", moves=None)


@case("primary-pod-deleted", short=True, both=True)
def primary_pod_deleted(context):
    """The primary's pod is deleted: handed over in order; made anew, it follows."""
    release, primary = context.up()
    writer = context.load()
    began = writer.now()
    release.kubectl("delete", "pod", primary, "--wait=false")
    release.wait_primary(other_than=primary)
    return context.settle(began)


@case("primary-pod-deleted-by-force")
def primary_pod_deleted_by_force(context):
    """Force-deleted and made anew on the same node, whose lock keeps the two from one volume."""
    release, primary = context.up()
    writer = context.load()
    began = writer.now()
    release.kubectl("delete", "pod", primary, "--force", "--grace-period=0")
    release.wait_primary(other_than=primary)
    return context.settle(began)


@case("witness-deleted")
def witness_deleted(context):
    """The witness' pod is deleted where it cannot come back: nobody notices, and its successor elsewhere is a voter again by itself."""
    release, _ = context.up()
    writer = context.load()
    began = writer.now()
    old = release.pods("witness")[0]["metadata"]["name"]
    node = release.node_of(old)
    release.kubectl("cordon", node)
    try:
        release.kubectl("delete", "pod", old, "--wait=false")
        wait_for("another witness", lambda: all(p["metadata"]["name"] != old for p in release.pods("witness")), 60)
        result = context.settle(began, 1, moves=0)
    finally:
        release.kubectl("uncordon", node)
    assert release.node_of(release.pods("witness")[0]["metadata"]["name"]) != node
    return result


@case("both-data-pods-deleted")
def both_data_pods_deleted(context):
    """Both data pods and the witness are deleted at once: the cluster comes back with all its rows."""
    release, _ = context.up()
    writer = context.load()
    began = writer.now()
    release.kubectl("delete", "pod", "-l", "pgvigil/member", "--wait=false")
    return context.settle(began, 30, moves=None)


@case("drain", short=True, both=True)
def drain(context):
    """The primary's node is drained: handed over; the pod comes back when the node does."""
    release, primary = context.up()
    writer = context.load()
    node = release.node_of(primary)
    began = writer.now()
    try:
        release.kubectl("drain", node, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=120s", timeout=150)
        release.wait_primary(other_than=primary)
    finally:
        release.kubectl("uncordon", node)
    return context.settle(began)


@case("uninstall", short=True)
def uninstall(context):
    """Uninstalled under load and installed again on the same volumes: it comes back with every acknowledged row.

    The writer knows only the Service's address, and goes on by itself."""
    release, _ = context.up()
    writer = context.load()
    writer.wait_writes(30, after=writer.now())
    claims = {c["metadata"]["name"] for c in release.get("pvc")["items"]}
    release.uninstall()
    wait_for("the pods to be gone", lambda: not release.pods(), 120)
    assert claims == {c["metadata"]["name"] for c in release.get("pvc")["items"]}, "the volumes did not stay"
    release.install(**release.values)
    primary = release.wait_healthy(180)
    writer.wait_writes(60, after=writer.now())
    writer.stop()
    lost = writer.missing(primary)
    assert not lost, f"{len(lost)} acknowledged rows are missing on {primary}: {lost[:5]}"
    context.end_load()
    return f"primary {primary}"
