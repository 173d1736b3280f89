"""Claims that cannot be bound, come from outdated templates, or are deleted by mistake."""
from kubelab.cluster import wait_for
from kubelab.findings import findings, follow_remedy, wait_finding
from kubelab.rollouts import install, wait_event
from kubelab.sized_volumes import SizedVolumes
from kubelab.volumes import assert_refused, claim_uids, fill_to, megabytes, set_quota

from . import case

DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"


@case("no-default-class", own=True)
def no_default_class(context):
    """Pending claims are explained, and follow a mistyped and then a correct class. A quota is overcome too."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    set_quota(release, {"requests.storage": "15Gi"})
    release.kubectl("annotate", "storageclass", "local", f"{DEFAULT_CLASS}-")
    try:
        release.install()
        wait_event(release, "MemberMissing", "no storage class is set")
        wait_event(release, "MemberMissing", "exceeded quota")
        release.upgrade(**{"storage.data.size": "2Gi", "storage.data.storageClass": "mistyped"})
        wait_event(release, "MemberMissing", '"mistyped" not found')
        release.upgrade(**{"storage.data.storageClass": "local", "storage.etcd.storageClass": "local"})
        release.wait_healthy(180)
    finally:
        release.kubectl("annotate", "storageclass", "local", f"{DEFAULT_CLASS}=true")
    claims = release.get("pvc")["items"]
    assert [claim["status"]["capacity"]["storage"] for claim in claims] == ["2Gi", "2Gi", "1Gi", "1Gi"]
    assert {claim["metadata"]["annotations"]["argocd.argoproj.io/sync-options"]
            for claim in claims} == {"Prune=false,Delete=false"}
    wait_for("the end of the finding", lambda: "member-missing" not in findings(release), 20, 1)


@case("pending-claims-reinstalled", own=True)
def pending_claims_reinstalled(context):
    """Claims that an uninstalled release has left pending follow the next installation's values."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.install(**{"storage.data.storageClass": "mistyped"})
    wait_for("the claims", lambda: len(claim_uids(release)) == 4, 60, 1)
    release.uninstall()
    release.install()
    release.wait_healthy(240)


def give_up(release, member):
    release.kubectl("delete", "pvc", f"data-{member}", f"etcd-{member}", "--wait=false")
    release.kubectl("delete", "pod", member)


@case("new-claims-follow-values", own=True)
def new_claims_follow_values(context):
    """After a move to larger volumes within a tight quota, a member that is given up or added gets the new size."""
    with SizedVolumes(context.release) as volumes:
        operations, release = install(context, **{"storage.data.size": "300Mi",
                                                  "storage.data.storageClass": volumes.fixed})
        operations.upgrade(**{"storage.data.size": "1Gi"})
        set_quota(release, {"requests.storage": "3Gi", "persistentvolumeclaims": "4"})
        assert_refused(release, "db-1", "exceeded quota")
        set_quota(release, {"requests.storage": "4Gi", "persistentvolumeclaims": "4"})
        before = claim_uids(release)
        operations.replace("db-0", "db-1")
        wait_for("new claims", lambda: not claim_uids(release) & before, 360, 3)
        operations.check(handovers=1)
        assert release.event("ClaimDeleted") is None and release.event("ClaimRecreating") is None
        release.kubectl("delete", "resourcequota", "quota")
        fill_to(release, 400)
        give_up(release, standby := release.sync_standby())
        operations.wait_whole()
        assert megabytes(release, standby) == 1024

        # Without a controller, the claim from the template is bound and the clone begins.
        release.kubectl("scale", "deployment/db-controller", "--replicas=0")
        wait_for("the controllers to end", lambda: not release.pods("controller"), 60, 1)
        before = claim_uids(release)
        release.kubectl("scale", "statefulset/db", "--replicas=3")
        wait_for("the small volume", lambda: megabytes(release, "db-2") == 300, 90, 1)
        release.kubectl("scale", "deployment/db-controller", "--replicas=2")
        release.values["replicas"] = 3
        words = operations.check(handovers=0)
        assert megabytes(release, "db-2") == 1024 and before < claim_uids(release)
        return words


@case("claims-deleted", own=True)
def claims_deleted(context):
    """kubectl delete pvc --all is reported, and doctor's commands save every row."""
    operations, release = install(context)
    before, primary, standby = claim_uids(release), release.primary(), release.sync_standby()
    release.kubectl("delete", "pvc", "--all", "--wait=false")
    wait_event(release, "ClaimDeleted", "rolling restart")
    controller = release.pods("controller")[0]["metadata"]["name"]
    wait_for("the metric", lambda: "controller_claims_deleted 4\n" in release.rest(controller, "/metrics")[1], 10, 1)
    for step in (f"delete pod {standby}", "pgvigilctl switchover", f"delete pod {primary}"):
        finding = wait_finding(release, "claim-deleted", step)
        assert finding["status"] == "critical"
        follow_remedy(release, finding)
    words = operations.check(handovers=1)
    assert not claim_uids(release) & before and "claim-deleted" not in findings(release)
    return words
