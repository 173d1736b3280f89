"""Installations that follow one another under the same name."""
from kubelab.backups import wait_backup
from kubelab.cluster import wait_for
from kubelab.findings import findings, wait_finding

from . import case


def uninstall(release, keep_claims=False):
    release.uninstall()
    wait_for("the pods to end", lambda: not release.pods(), 150, 1)
    if not keep_claims:
        release.kubectl("delete", "pvc", "data-db-0", "data-db-1", "etcd-db-0", "etcd-db-1", "--ignore-not-found")


def wait_ready(release):
    release.kubectl("rollout", "status", "deployment/db-ready", "--timeout=300s", timeout=320)


@case("reinstall-after-import", own=True)
def after_import(context):
    """Helm and the alarm name the Secret that holds a plain installation. After accept, the next one needs none."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    context.installed = None
    assert "source-named" not in release.install(**{"import.secret": "old"})
    uninstall(release)
    notes = release.install()
    assert "Secret db-source-named" in notes, notes
    wait_for("the alarm", lambda: "Secret db-source-named" in release.kubectl("get", "events"), 300, 2)
    assert release.primary() is None
    command, = (line.split()[1:] for line in notes.splitlines() if "pgvigilctl accept" in line)
    wait_for("the consent", lambda: release.kubectl(*command), 60, 2)
    wait_ready(release)
    uninstall(release)
    assert "source-named" not in release.install()
    wait_ready(release)
    release.test()
    release.upgrade(**{"import.secret": "old"})
    assert release.secret("db-source-named", "source-named") == "true"


@case("reinstall-restored", own=True, backup={"enabled": True, "volume": {"size": "1Gi"}})
def restored(context):
    """A release that restored the latest state becomes ready again on its claims, with its later rows and a warning."""
    release, _ = context.up()
    context.installed = None
    wait_backup(release)
    context.end_watch()
    uninstall(release)
    values = {"restore": {"enabled": True, "source": {"volume": {"existingClaim": "db-backup"},
                                                      "path": f"/pgvigil/{release.namespace}/db"}}}
    release.install(**values)
    wait_ready(release)
    assert "restore-ignored" not in findings(release)
    release.sql("create table later as select 1")
    uninstall(release, keep_claims=True)
    release.install(**values)
    wait_ready(release)
    assert release.sql("table later") == ["1"]
    wait_finding(release, "restore-ignored", "restore.enabled=false")
    release.upgrade(restore={**values["restore"], "enabled": False})
    wait_for("the end of the warning", lambda: "restore-ignored" not in findings(release), 120, 2)
