"""The move from etcd 3.5 to 3.6."""
from kubelab import images
from kubelab.findings import wait_finding
from kubelab.rollouts import roll_back, under_load
from kubelab.tls import wait_rollout
from lab.docker import run

from . import case

NEEDS = "etcd-next"
NEXT = "pgvigil/etcd:etcd3.6"


@case("etcd-series", own=True)
def etcd_series(context):
    """A rollback after the move stops at the witness, whose alarm names the cause. The later image heals it."""
    def data_pods():
        return [(pod["metadata"]["uid"], pod["metadata"].get("deletionTimestamp")) for pod in release.pods("data")]
    run("env", "ETCD=3.6", "scripts/setup/images.sh", "etcd", timeout=900)
    images.load([NEXT])
    release, _ = context.up()
    context.installed = None
    with under_load(context, moves=1):
        release.upgrade(**{"etcd.image": NEXT})
        wait_rollout(release)
        before = data_pods()
        roll_back(release, "etcd.image")
        wait_finding(release, "etcd-trouble", "runs etcd 3.6")
        context.writer.wait_writes(after=context.writer.now() + 20)  # twice what a rollout waits between two pods
        release.upgrade(**{"etcd.image": NEXT})
        wait_rollout(release)
        assert data_pods() == before
