"""Volumes that grow by a value and as they fill, on file systems of the claims' size."""
import json

from kubelab.cluster import wait_for
from kubelab.release import CHART
from kubelab.rollouts import install, wait_event
from kubelab.sized_volumes import SizedVolumes
from kubelab.volumes import PODS, fill_to, wait_size

from . import case


def wait_blocked(release, count):
    def reported():
        holder = release.get("lease", "db-controller")["spec"].get("holderIdentity")
        return f"\npgvigil_controller_volumes_blocked {count}\n" in release.rest(holder, "/metrics")[1]
    wait_for(f"{count} blocked volumes in the metrics", reported, 60, 2)


@case("volumes-grow", own=True)
def volumes_grow(context):
    """By a value, with and without lookup, and automatically up to the limit. Obstacles are reported. No restart."""
    with SizedVolumes(context.release) as volumes:
        operations, release = install(context, **{
            "storage.data.size": "80Mi", "storage.data.storageClass": volumes.expandable,
            "storage.wal.size": "400Mi", "storage.wal.storageClass": volumes.fixed})

        def identity():
            return (release.uids(), release.get("statefulset", "db")["metadata"]["uid"],
                    [release.sql("select pg_postmaster_start_time()", pod) for pod in PODS])
        before = identity()
        operations.upgrade(**{"storage.data.size": "100Mi", "storage.wal.size": "500Mi",
                              "storage.data.autoGrow.limit": "200Mi"})
        wait_size(release, 100)
        wait_event(release, "VolumeCannotGrow", "wal-db-1")
        wait_blocked(release, 2)
        volumes.allow_expansion(volumes.fixed, True)

        for used, size in ((88, 150), (130, 200)):
            fill_to(release, used)
            wait_size(release, size)
        wait_size(release, 500, "wal")
        wait_event(release, "VolumeGrown", "data-db-1 now has 200Mi")
        wait_blocked(release, 0)
        fill_to(release, 170)
        wait_event(release, "VolumeCannotGrow", "autoGrow.limit")
        wait_blocked(release, 2)

        values = {**release.values, "storage.data.size": "300Mi", "storage.data.autoGrow.limit": "",
                  "storage.data.initial.size": "80Mi", "storage.wal.initial.size": "400Mi"}
        rendered = release.helm("template", "db", CHART, "--show-only=templates/statefulset.yaml",
                                *(f"--set-json={key}={json.dumps(value)}" for key, value in values.items()))
        release.kubectl("apply", "--server-side", "--field-manager=helm", "-f", "-", stdin=rendered)
        wait_size(release, 300)
        wait_blocked(release, 0)
        assert release.event("VolumeMismatch") is None
        assert identity() == before
        return operations.check(handovers=0)
