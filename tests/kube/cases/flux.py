"""Flux's source-controller and helm-controller, run as processes beside the tests."""
import contextlib
import subprocess
import sys
import tempfile
from pathlib import Path

from kubelab import machine
from kubelab.cluster import wait_for
from kubelab.ports import free_port
from kubelab.release import CHART

from . import Skip, case

NEEDS = "kube-neighbors"


@contextlib.contextmanager
def running_flux(release):
    """Yields the URL of a repository with the chart."""
    programs = Path(machine.cached("flux"))
    if not programs.exists():
        raise Skip("run tests/kube/build flux")
    release.kubectl("apply", "--server-side", "-f", str(programs / "crds.yaml"))
    release.kubectl("wait", "--for=condition=Established", "crd", "--all")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as cleanup:
        release.helm("package", CHART, "-d", folder)
        release.helm("repo", "index", folder)
        port, storage = free_port(), f"127.0.0.1:{free_port()}"
        common = ["--metrics-addr=0", "--health-addr=0", "--log-level=error"]
        for argv in ([sys.executable, "-m", "http.server", "-b", "127.0.0.1", "-d", folder, str(port)],
                     [programs / "source-controller", *common, f"--storage-path={folder}", f"--storage-addr={storage}",
                      f"--storage-adv-addr={storage}"], [programs / "helm-controller", *common]):
            process = subprocess.Popen(argv, env={"KUBECONFIG": release.kubeconfig, "HOME": folder})
            cleanup.enter_context(process)
            cleanup.callback(process.kill)
        yield f"http://127.0.0.1:{port}"
        release.kubectl("delete", "helmreleases,helmrepositories", "--all", timeout=240)
        wait_for("the HelmChart to go", lambda: not release.get("helmcharts")["items"], 60, 1)


def deploy(release, url, **values):
    release.apply(
        {"apiVersion": "source.toolkit.fluxcd.io/v1", "kind": "HelmRepository", "metadata": {"name": "charts"},
         "spec": {"url": url, "interval": "1h"}},
        {"apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease", "metadata": {"name": release.name},
         "spec": {"interval": "1h", "driftDetection": {"mode": "enabled"}, "values": values, "chart": {
             "spec": {"chart": "pgvigil", "sourceRef": {"kind": "HelmRepository", "name": "charts"}}}}})
    release.kubectl("wait", "--for=condition=Ready", "helmrelease/db", "--timeout=300s", timeout=310)


def detects_drift(release, request):
    release.kubectl("annotate", "helmrelease/db", "--overwrite", f"reconcile.fluxcd.io/requestedAt={request}")
    wait_for("the reconciliation",
             lambda: release.get("helmrelease/db")["status"].get("lastHandledReconcileAt") == request, 90, 1)
    return release.event("DriftDetected")


@case("flux", own=True)
def flux(context):
    """Flux installs, upgrades under load and uninstalls. It detects a change by hand, and no other drift."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    release.values = {}
    with running_flux(release) as url:
        deploy(release, url)
        assert release.primary()
        release.wait_healthy()
        context.begin_watch()
        began, before = context.load().now(), release.uids()
        deploy(
            release,
            url,
            podLabels={"revision": "2"},
            pooler={"enabled": True, "mode": "transaction"},
            postgresql={"tuning": "auto"},
        )
        assert not release.uids() & before, "Flux did not wait for the rollout"
        words = context.settle(began)
        assert not (drift := detects_drift(release, "first")), drift
        release.kubectl("delete", "service", "db-replicas")
        drift = wait_for("the drift", lambda: detects_drift(release, "second"), 60, 1)
        assert "db-replicas" in drift and "changed" not in drift, drift
    assert len(release.get("pvc")["items"]) == 4
    return words
