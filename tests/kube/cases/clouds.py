"""The manual's values for other clouds' storage, against emulators, and for zones."""
import re

import yaml

from kubelab import emulators, layout
from kubelab.backups import archive_all, wait_backup
from kubelab.checkout import text_of
from kubelab.cluster import wait_for
from kubelab.credentials import secret
from kubelab.failovers import fail_over
from kubelab.findings import findings, wait_finding
from kubelab.plugin import output

from . import case

NEEDS = "cloud-emulators"
ZONE = "topology.kubernetes.io/zone"


def back_up_and_restore(context, kind, emulator):
    release, login = context.release, f"{kind}-login"
    backup, = (yaml.safe_load(block)["backup"] for block in re.findall(
        r"(?ms)^```yaml\n(.*?)^```", text_of("docs/backup/repositories.md")) if f"repo1-type: {kind}" in block)
    with emulator(backup["options"]) as (credentials, endpoint):
        backup["options"] |= endpoint
        backup.setdefault("secretFiles", {})["repo1-storage-ca-file"] = {"name": login, "key": "ca.crt"}
        context.values = {"backup": backup}
        context.up(lambda _: secret(release, login, **credentials))
        wait_backup(release)
        writer = context.load()
        fail_over(release, writer)
        release.wait_healthy(180)
        output(release, "backup")
        writer.wait_writes(after=writer.now())
        writer.stop()
        rows = {f"{line[2]}|{line[3]}" for line in writer.lines() if line[0] == "A"}
        archive_all(release)

        source = {key: value for key, value in backup.items() if key != "enabled"}
        context.values = {"restore": {"enabled": True, "source": source}}
        context.up(lambda _: secret(release, login, **credentials))
        for pod in release.pods("data"):
            missing = rows - set(release.sql("select lane, number from load", pod["metadata"]["name"]))
            assert rows and not missing, f"{len(missing)} of {len(rows)} acknowledged rows are missing"
        return f"{len(rows)} rows"


@case("backup-azure", own=True)
def backup_azure(context):
    """Azurite: a backup, a failover under load, another backup, and a restore after the namespace is lost."""
    return back_up_and_restore(context, "azure", emulators.azure)


@case("backup-gcs", own=True)
def backup_gcs(context):
    """The same with fake-gcs-server."""
    return back_up_and_restore(context, "gcs", emulators.gcs)


@case("voters-in-zones", own=True, replicas=3, spreadOver=ZONE, spreadRequired=True, spreadMinDomains=3, ttl="fast",
      **{"controller.watchNodes": True})
def voters_in_zones(context):
    """Each voter gets a zone, and the quicker election. doctor reports a shared zone, which a new witness avoids."""
    release, zones = context.release, dict(zip(layout.WORKERS, "aabc", strict=True))

    def label(node, zone):
        release.kubectl("label", "node", node, "--overwrite", f"{ZONE}={zone}")
    for node, zone in zones.items():
        label(node, zone)
    context.up()
    voters = {pod: zones[node] for pod, node in release.nodes_of_members().items() if pod != "db-2"}
    assert sorted(voters.values()) == list("abc"), voters
    assert "voters-share-zone" not in findings(release)
    for pod in voters:
        assert "--election-timeout=500" in release.in_container(pod, "etcd", "sh", "-c", "cat /proc/*/cmdline; true")

    witness, = set(voters) - {"db-0", "db-1"}
    merged = [node for node in zones if zones[node] == voters[witness]]
    for node in merged:
        label(node, voters["db-0"])
    wait_finding(release, "voters-share-zone", witness)
    release.kubectl("delete", "pod", witness, timeout=180)
    wait_for("a witness without a zone", lambda: "topology spread" in str(release.pods("witness")), 90, 1)
    for node in merged:
        label(node, zones[node])
    release.wait_healthy(180)
    wait_for("no finding", lambda: "voters-share-zone" not in findings(release), 60, 2)
    release.uninstall()  # also removes the ClusterRole
    context.tear_down()
    release.kubectl("label", "nodes", "--all", f"{ZONE}-")


@case("copies-in-zones", own=True, spreadOver=ZONE, **{"controller.watchNodes": True})
def copies_in_zones(context):
    """A third data pod shuns a spare node in the primary's zone. doctor reports a synchronous standby in that zone."""
    def label(node, zone):
        release.kubectl("label", "node", node, "--overwrite", f"{ZONE}={zone}")
    release, primary = context.up()
    nodes = release.nodes_of_members()
    for node in layout.WORKERS:
        label(node, node if node in nodes.values() else nodes[primary])
    release.upgrade(replicas=3)
    release.wait_healthy(180)
    assert release.node_of("db-2") == release.pods("witness")[0]["spec"]["nodeName"]
    assert "copies-share-zone" not in findings(release)
    standby = release.sync_standby()
    label(release.node_of(standby), nodes[primary])
    wait_finding(release, "copies-share-zone", standby)
    label(release.node_of(standby), "elsewhere")
    wait_for("no finding", lambda: "copies-share-zone" not in findings(release), 60, 2)
    release.uninstall()
    context.tear_down()
    release.kubectl("label", "nodes", "--all", f"{ZONE}-")
