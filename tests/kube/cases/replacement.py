"""Members that get new claims on request."""
from kubelab.cluster import wait_for
from kubelab.plugin import plugin
from kubelab.poolers import POOLER, Pgbench, wait_poolers
from kubelab.rollouts import install, wait_event
from kubelab.sized_volumes import SizedVolumes
from kubelab.volumes import assert_refused, claim_uids, wait_size

from . import case


@case("move-to-smaller-volumes", own=True)
def move_to_smaller_volumes(context):
    """To another class and a smaller size, without a failed transaction through the pooler. Too small is refused."""
    with SizedVolumes(context.release) as volumes:
        operations, release = install(context, **POOLER, backup={"enabled": True, "volume": {"size": "1Gi"}}, **{
            "storage.data.size": "3Gi", "storage.data.storageClass": volumes.expandable, "storage.wal.size": "2Gi"})
        wait_poolers(release)
        bench = Pgbench(release).start()
        operations.upgrade(**{"storage.data.size": "100Mi", "storage.data.storageClass": volumes.fixed})
        wait_event(release, "VolumeMismatch", "data-db-0")
        assert_refused(release, release.primary(), "storage.data.size")

        before = claim_uids(release)
        operations.upgrade(**{"storage.data.size": "1Gi"})
        operations.replace("db-0", "db-1")
        wait_for("new claims", lambda: not claim_uids(release) & before, 360, 3)
        words = operations.check(handovers=1)
        wait_size(release, 1024)
        assert {volumes.claims()[f"data-db-{i}"]["spec"]["storageClassName"] for i in (0, 1)} == {volumes.fixed}
        assert len(claim_uids(release)) == len(before)
        assert release.event("ArchiveGap") is None
        return f"{bench.finish()}; {words}"


@case("replace-member", own=True)
def replace_member(context):
    """A mistyped class costs the standby until it is replaced again. The primary's claims are kept meanwhile."""
    operations, release = install(context)
    primary, standby = release.primary(), release.sync_standby()
    operations.ctl("pause", "--wait")
    assert_refused(release, standby, "paused")
    operations.ctl("resume", "--wait")
    release.apply({"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "small"},
                   "spec": {"limits": [{"type": "PersistentVolumeClaim", "min": {"storage": "2Gi"}}]}})
    assert_refused(release, standby, "minimum storage")
    release.kubectl("delete", "limitrange", "small")
    operations.upgrade(**{"storage.etcd.storageClass": "mistyped"})
    assert_refused(release, standby, "mistyped")

    before = claim_uids(release)
    operations.replace(standby, primary)
    wait_event(release, "MemberReplacing", standby)
    release.kubectl("delete", "pods", "-l", "app.kubernetes.io/component=controller", "--wait=false")
    operations.wait_rollout_reason("does not stream yet")
    release.kubectl("annotate", "pvc", f"data-{primary}", "pgvigil/replace-")
    operations.upgrade(**{"storage.etcd.storageClass": None})
    done = plugin(release, "replace", standby, "--force")
    assert done.returncode == 0, done
    assert len(claim_uids(release) & before) == 2
    return operations.check(handovers=0)
