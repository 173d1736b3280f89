"""What "make release" publishes, installed from a real registry."""
import contextlib
import datetime
import json
import os
import socket
import tempfile
import urllib.request
from pathlib import Path

from kubelab import layout, machine
from kubelab.cluster import wait_for
from lab.docker import docker, run

from . import case

NEEDS = "release-tools"
SOURCE = "https://example.org/team/pgvigil"
ROOT = Path(__file__).resolve().parents[3]
FILES = ROOT / "build" / "release"
NAME = "pgvigil-registry"


def tool(name):
    return run(str(ROOT / "scripts/setup/tool.sh"), name, timeout=600)


def remove_registry():
    for container in docker("ps", "-aq", "--filter", f"label={NAME}").split():
        docker("rm", "-f", container)
    docker("volume", "rm", "-f", NAME)


@contextlib.contextmanager
def registry(workers):
    """One store, served on the loopback interface of this machine and of each worker, where TLS is not required."""
    run(str(ROOT / "scripts/setup/images.sh"), "registry", timeout=600)
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{probe.getsockname()[1]}"

    def answers():
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{address}/v2/", timeout=2):
            return True
        return False
    remove_registry()
    try:
        for network in ["host", *(f"container:{machine.container(worker)}" for worker in workers)]:
            docker("run", "-d", "--label", NAME, "--network", network, "-v", f"{NAME}:/registry",
                   "-e", f"REGISTRY_HTTP_ADDR={address}", "pgvigil/registry")
        wait_for("the registry", answers, 30)
        yield f"{address}/team"
    finally:
        remove_registry()


def publish(folder, keys):
    """Makes a signed release and verifies it as the manual says. Returns the references with their digests."""
    cosign = ("env", "COSIGN_PASSWORD=test", tool("cosign"))
    run(*cosign, "generate-key-pair", "--output-key-prefix", f"{keys}/cosign")
    # A release accepts no expired index of Debian's testing, so on such a mirror the second tag is built from stable.
    suite = "stable" if os.environ.get("PGVIGIL_SNAPSHOT") else "testing"
    run("env", "-u", "MAKEFLAGS", "-u", "PGVIGIL_SNAPSHOT", "COSIGN_PASSWORD=test", f"NEWER_PGBACKREST={suite}",
        f"REFRESH={datetime.datetime.now(datetime.UTC).date()}",
        "make", "-C", str(ROOT), "release", "BUILD=build", f"REGISTRY={folder}", f"COSIGN_KEY={keys}/cosign.key",
        f"SOURCE_URL={SOURCE}", "MAINTAINER=Database team <db@example.org>",
        timeout=1800)
    checked = run("env", "-C", str(FILES), "sha256sum", "--check", "SHA256SUMS")
    assert all(name in checked for name in (".deb", "kubectl-pgvigil", ".tgz", "krew-pgvigil.yaml")), checked
    assert checked.count(".spdx.json") == 4, checked
    assert SOURCE in run("tar", "-xOf", str(next(FILES.glob("*.tgz"))), "pgvigil/Chart.yaml")
    assert "db@example.org" in run("dpkg-deb", "--field", str(next(FILES.glob("*.deb"))), "Maintainer")
    assert SOURCE in docker("inspect", "-f", "{{.Config.Labels}}", (FILES / "digests.txt").read_text().split("@")[0])
    trust = ("--key", f"{keys}/cosign.pub", "--insecure-ignore-tlog")
    run(*cosign, "verify-blob", *trust, "--bundle", f"{FILES}/SHA256SUMS.sigstore.json", f"{FILES}/SHA256SUMS")
    references = (FILES / "digests.txt").read_text().split()
    for reference in references:
        run(*cosign, "verify", *trust, reference)
    packages = json.loads(next(FILES.glob("sidecar-*.spdx.json")).read_text())["packages"]
    assert {"pgbouncer", "pgbackrest"} <= {package["name"] for package in packages if package.get("versionInfo")}
    run(tool("actionlint"), str(ROOT / ".github/workflows/ci.yml"))
    return references


@case("release-from-registry", own=True)
def from_registry(context):
    """Outside the checkout, the published chart installs the published images by digest, and fails over."""
    release = context.release
    context.tear_down()
    with registry(layout.WORKERS) as folder, tempfile.TemporaryDirectory() as outside, contextlib.chdir(outside):
        references = publish(folder, outside)
        release.make_namespace()
        release.values = {}
        release.helm("install", release.name, f"oci://{folder}/pgvigil", "--plain-http", timeout=300)
        primary = release.wait_healthy(300)
        used = {container["image"] for pod in release.pods()
                for container in pod["spec"]["containers"] + pod["spec"].get("initContainers", [])}
        assert {image for image in used if not image.startswith("docker.io/postgres:")} == set(references[:3]), used
        newer = release.helm("template", release.name, f"oci://{folder}/pgvigil", "--plain-http",
                             "--set=sidecar.newerPgbackrest=true,backup.enabled=true,backup.volume.size=1Gi")
        assert "-newer-pgbackrest@" in references[3] and f"image: {references[3]}" in newer, references
        context.begin_watch()
        began = context.load().now()
        release.kill_postmaster(primary)
        release.wait_primary(other_than=primary)
        words = context.settle(began)
        context.tear_down()
    return words
