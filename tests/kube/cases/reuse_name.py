"""The procedure "Reuse the release's name" of docs/backup/restore.md, with the commands that it prints."""

import json
import os
import pathlib
import re
import tempfile
import textwrap

from kubelab import machine
from kubelab.backups import archive_all, backup_labels
from kubelab.checkout import text_of
from kubelab.cluster import wait_for
from kubelab.credentials import user_of
from kubelab.release import CHART
from lab.docker import run

from . import case

VALUES = {
    "backup": {"enabled": True, "volume": {"size": "1Gi"}, "verify": {"schedule": "0 0 29 2 *"}},
    "roles": [{"name": "shop", "login": True, "secretName": "shop-login"}],
}


class Procedure:
    """The manual's steps, in a directory that has the chart. Only the namespace is replaced."""

    def __init__(self, release, folder):
        self.release, self.folder = release, pathlib.Path(folder)
        (self.folder / "charts").symlink_to(pathlib.Path(CHART).resolve().parent)
        section = re.search(r"(?ms)^### Reuse the release's name\n(.*?)^#", text_of("docs/backup/restore.md"))[1]
        section = re.sub(r"\bshop\b", release.namespace, section)
        self.steps = dict(enumerate(re.split(r"(?m)^\d+\. ", section)[1:], 1))

    def block(self, step):
        (text,) = re.findall(r"(?ms)^ *```\w+\n(.*?)^ *```", self.steps[step])
        return textwrap.dedent(text)

    def shell(self, script):
        path = ":".join((machine.cached("helm"), machine.cached("kubernetes"), os.environ["PATH"]))
        run("env", "-C", str(self.folder), f"PATH={path}", f"KUBECONFIG={self.release.kubeconfig}",
            "bash", "-euc", script, timeout=600)

    def follow(self, step):
        self.shell(self.block(step))

    def write_values(self, target):
        path = f"/pgvigil/{self.release.namespace}/db"
        restore = {"enabled": True, "source": {"volume": {"existingClaim": "db-backup"}, "path": path},
                   "target": {"time": target}}
        (self.folder / "restore.yaml").write_text(json.dumps({"restore": restore, "backup": {"path": f"{path}-2"}}))


def claims(release):
    """{name: UID} of the claims that are not being deleted."""
    found = [claim["metadata"] for claim in release.get("pvc")["items"]]
    return {meta["name"]: meta["uid"] for meta in found if "deletionTimestamp" not in meta}


def repository(release, mount):
    """The checksums of the old repository's backups and WAL files."""
    script = f"cd {mount}/pgvigil/{release.namespace}/db && find . -type f -exec md5sum {{}} + | sort"
    return set(release.in_container("db-0", "postgres", "sh", "-c", script).splitlines())


def assert_restored(release, rows):
    for pod in release.pods("data"):
        name = pod["metadata"]["name"]
        found = {tuple(row.split("|")) for row in release.sql("select lane, number from load", name)}
        assert rows and not rows - found, f"{name} lacks {len(rows - found)} of {len(rows)} acknowledged rows"


def make_mistake(context):
    """Drops the writer's table. Returns a time before that, and the rows that were acknowledged by then."""
    release, writer = context.release, context.load()
    before = writer.now()
    (target,) = release.sql("select clock_timestamp()")
    writer.wait_writes(after=writer.now())
    writer.stop()
    rows = {(line[2], line[3]) for line in writer.lines() if line[0] == "A" and float(line[1]) < before}
    context.end_load()
    release.sql("create table after_target ()")
    return target, rows


@case("reuse-name", own=True, **VALUES)
def reuse_name(context):
    """A dropped table returns under the same name."""
    release, _ = context.up()
    context.installed = None
    wait_for("the first backup", lambda: backup_labels(release), 180, 2)
    target, rows = make_mistake(context)
    old_claims, logins = claims(release), [release.secret(name, "uri") for name in ("db-app", "shop-login")]
    archive_all(release)
    backups = repository(release, "/var/lib/pgbackrest-backup")
    assert any("backup.manifest" in line for line in backups)
    context.end_watch()

    with tempfile.TemporaryDirectory() as folder:
        procedure = Procedure(release, folder)
        procedure.write_values(target)
        procedure.follow(2)
        # As on a claim that release 0.2.0 has left.
        release.kubectl("label", "pvc", "db-backup", "app.kubernetes.io/name=pgvigil", "app.kubernetes.io/instance=db")
        procedure.follow(3)
        procedure.follow(4)
    release.wait_healthy(300)
    assert_restored(release, rows)
    assert release.sql("select to_regclass('after_target') is null") == ["t"]
    wait_for("the first backup of the restored release", lambda: backup_labels(release), 180, 2)
    assert claims(release).items() & old_claims.items() == {("db-backup", old_claims["db-backup"])}
    assert backups <= repository(release, "/var/lib/pgbackrest-restore"), "the old repository has changed"
    wait_for("the old logins", lambda: [user_of(release, uri) for uri in logins] == ["app", "shop"], 120, 2)
    assert release.secret("db-app", "libpq-uri").endswith(release.get("service/db-primary")["spec"]["clusterIP"])

    primary = release.wait_healthy(180)
    context.begin_watch()
    began = context.load().now()
    release.kill_postmaster(primary)
    release.wait_primary(other_than=primary)
    return f"{len(rows)} rows restored; {context.settle(began)}"
