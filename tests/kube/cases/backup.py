"""Backups of a Helm release."""
import math

from kubelab import s3 as s3_server
from kubelab.backups import listed
from kubelab.cluster import wait_for
from kubelab.credentials import secret
from kubelab.plugin import output, plugin
from kubelab.release import container_status, is_ready
from kubelab.rollouts import wait_rolled_out
from suite.speed import within

from . import case, worst_gap

NEEDS = "s3-server"


def roll(context, **values):
    """An upgrade that replaces the data pods with one switchover, under load. (new primary, write gap)."""
    release = context.release
    context.begin_watch()
    began = context.load().now()
    before = {pod["metadata"]["uid"] for pod in release.pods("data")}
    release.upgrade(**values)
    wait_for("new data pods", lambda: not release.uids() & before, 240, 1)
    wait_rolled_out(release)
    since, until = context.writer.gap(began)
    context.settle(began, bound=math.inf, timeout=240)  # the case checks the gaps last
    return release.primary(), until - since


@case("backup-s3", own=True)
def backup_s3(context):
    """An upgrade enables encrypted backups with a wrong Secret, which is then corrected; another disables them."""
    release, _ = context.up()
    s3 = s3_server.start(release)
    try:
        secret(release, "s3", AWS_ACCESS_KEY_ID=s3.key, AWS_SECRET_ACCESS_KEY="not-the-secret")
        secret(release, "s3-ca", **{"ca.crt": s3.certificate})
        secret(release, "key", passphrase="demo passphrase with $ and '\n")
        primary, enabling = roll(context, backup={
            "enabled": True, "encryption": {"secret": "key"},
            "s3": {"bucket": s3.bucket, "endpoint": f"https://{s3.endpoint}", "secret": "s3", "caSecret": "s3-ca"}})
        assert "403" in wait_for("the Event", lambda: release.event("BackupFailing"), 60, 1)
        assert plugin(release, "backup").returncode == 1

        pods = release.uids()
        secret(release, "s3", AWS_ACCESS_KEY_ID=s3.key, AWS_SECRET_ACCESS_KEY=s3.secret)
        release.kubectl("annotate", "pods", "--all", "refresh=1")  # spares the kubelet's minute
        wait_for("the first backup", lambda: listed(release) == ["full"], 180, 2)
        label = output(release, "backup").split()[-1]
        assert listed(release) == ["full", "incr"]
        wait_for("the Event", lambda: label in (release.event("BackupCompleted") or ""), 30, 1)
        folder = f"pgvigil/{release.namespace}/{release.name}"
        assert s3.get(f"{folder}/backup/db/{label}/backup.manifest").startswith(b"Salted__")
        assert s3.secret not in release.kubectl("get", "configmaps,pods,events", "-o", "yaml") + output(release, "logs")

        release.in_container(primary, "backup", "sh", "-c",
                             "kill -9 $(grep -lx pgvigil-backup /proc/*/comm | cut -d/ -f3)")
        output(release, "backup")
        pod = release.pod(primary)
        assert is_ready(pod) and container_status(pod, "backup")["restartCount"] == 0 and release.uids() == pods

        before = set(s3.objects(folder))
        primary, disabling = roll(context, backup={"enabled": False})
        assert release.sql("show archive_mode", primary) == ["off"] and before <= set(s3.objects(folder))
        words = f"write gaps: {enabling:.2f} s to enable, {disabling:.2f} s to disable"
        within(words, max(enabling, disabling), worst_gap(release))
        return words
    finally:
        s3.remove()
        context.installed = None
