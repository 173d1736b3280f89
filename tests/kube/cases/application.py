"""The Deployment of docs/configure/applications.md, with Wagtail as the application."""
import re

import yaml

from kubelab import images
from kubelab.checkout import ROOT
from kubelab.dns import put_dns_on
from lab.applications import User, Wagtail
from lab.docker import docker
from suite.speed import within

from . import case

NEEDS = "applications-image"
TTL = 10


def deploy(release):
    """Fills in what the manual leaves to its reader, and publishes the port. Returns the application's address."""
    page = (ROOT / "docs/configure/applications.md").read_text()
    manifest = re.findall(r"```yaml\n(apiVersion: apps/v1\n.*?)```", page, re.DOTALL)[0]
    deployment = yaml.safe_load(manifest.replace("IMAGE", f"{Wagtail.image}:1"))
    pod = deployment["spec"]["template"]["spec"]
    pod.update(nodeName=release.free_node(), terminationGracePeriodSeconds=1)
    pod["containers"][0]["securityContext"] = {
        "runAsNonRoot": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"}}
    release.apply(deployment)
    release.kubectl("rollout", "status", "deployment/shop", "--timeout=120s", timeout=130)
    release.kubectl("exec", "deployment/shop", "--", "sh", "-c", Wagtail.install, timeout=400)
    release.kubectl("expose", "deployment/shop", "--type=NodePort", "--port=8000")
    host = release.get("pods", "-l", "app=shop")["items"][0]["status"]["hostIP"]
    return f"{host}:{release.get('service/shop')['spec']['ports'][0]['nodePort']}"


@case("application", own=True)
def application(context):
    """It keeps every confirmed write through a switchover, a crash and the loss of the primary's node with CoreDNS."""
    docker("tag", Wagtail.image, f"{Wagtail.image}:1")
    images.load([f"{Wagtail.image}:1"])
    release, primary = context.up()
    context.installed = None
    address = deploy(release)
    with User(Wagtail(address)) as earlier:
        for fault in (lambda pod: release.in_container(pod, "sidecar", "pgvigilctl", "switchover", "--force"),
                      release.kill_postmaster):
            earlier.wait_writes()
            fault(primary)
            release.wait_primary(other_than=primary)
            primary = release.wait_healthy()
    node = release.node_of(primary)
    survivor = release.sync_standby()
    put_dns_on(release, node)
    with User(Wagtail(address), pause=0.05) as user:
        user.wait_writes()
        try:
            context.machine.cut(node)
            docker("kill", context.machine.container(node))
            user.wait_writes(20)
            confirmed = {write.name for write in earlier.writes + user.writes}
            assert not confirmed - set(release.sql(Wagtail.stored, survivor, "app"))
        finally:
            docker("start", context.machine.container(node))
    return within(f"{len(confirmed)} writes; write gap", user.gap(), TTL + 5)
