"""Every data directory is lost, and etcd is not."""
import json
import re

from lab import backup
from lab.cluster import wait_for
from scenarios.archive import hold_shared_volume
from scenarios.backups import VOLUME
from scenarios.members import wait_alarm
from scenarios.restore import archive_all

from . import case


@case("data-lost-etcd-kept")
def data_lost(context):
    """accept is refused. It, the alarm and doctor advise one command, which brings every archived row back."""
    cluster = context.make(shared=True)
    hold_shared_volume(cluster)
    backup.enable(cluster, VOLUME)
    cluster.start()
    primary = cluster.wait_healthy()
    backup.start(*cluster.data)
    writer = context.load(lanes=1, pause=0.1)
    backup.wait_backups(primary, ["full"])
    writer.stop()
    archive_all(primary)
    for node in sorted(cluster.data, key=lambda node: node is primary):
        node.kill()
    for node in cluster.data:
        node.wipe("pg")
    cluster.start(cluster.data)
    backup.start(*cluster.data)
    for node in cluster.data:
        wait_alarm(node, "no-primary", "pgvigilctl restore")
    command, = re.findall(r'"pgvigilctl (.*?)"', cluster.witness.ctl("accept", primary.name, "--force", ok=False))
    report = json.loads(cluster.witness.exec("sh", "-c", "pgvigilctl doctor -f json || true"))
    remedies = " ".join(finding["remedy"] for check in report["checks"] for finding in check["findings"])
    assert command in remedies and "pgvigilctl failover" not in str(report), report
    cluster.witness.ctl(*command.split(), "--force", timeout=240)
    cluster.wait_healthy()
    wait_for("every row", lambda: not any(writer.missing(node) for node in cluster.data), 60, 0.5)
