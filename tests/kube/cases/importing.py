"""A new release with the data of a plain PostgreSQL pod, as docs/install/import.md describes."""
import re

from kubelab.backups import wait_backup
from kubelab.cluster import wait_for
from kubelab.findings import wait_finding
from kubelab.import_source import PASSWORD, start_source
from kubelab.poolers import postgres_image
from kubelab.rollouts import wait_event

from . import case

NO_SOURCE = {"restore": {"enabled": True, "source": {"options": {"repo1-type": "posix"}}}}


def lose_all_volumes(release):
    wait_for("the record of the data", lambda: "had-data" in release.get("secret", f"{release.name}-roles")["data"],
             60, 1)
    release.kubectl("delete", "pvc", "--all", "--wait=false")
    release.kubectl("delete", "pod", "-l", "pgvigil/member=true", "--grace-period=1", timeout=120)


def drop_source(release):
    release.upgrade(**{"import.secret": "", "restore.enabled": False})
    wait_for("the refusal of initdb", lambda: "initdb refused" in release.kubectl("get", "events"), 300, 2)
    assert release.primary() is None


def allow_new_database(release):
    """Runs the command of the alarm."""
    member = re.findall(r'pgvigilctl accept ([\w-]+)', release.kubectl("get", "events"))[-1]
    wait_for("the consent", lambda: release.in_container(member, "sidecar", "pgvigilctl", "accept", member, "--force"),
             120, 2)


@case("restore-abandoned", own=True)
def abandoned(context):
    """A release whose restore never began starts empty only on request, also after a reinstallation.
    A restore onto its remaining claims does not become ready."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    try:
        release.install(**NO_SOURCE)
        release.uninstall()
        wait_for("the pods to end", lambda: not release.pods(), 150, 1)
        release.install(backup={"enabled": True, "volume": {"size": "1Gi"}})
        wait_for("the refusal", lambda: "Configure that source" in release.kubectl("get", "events"), 300, 2)
        assert release.primary() is None
        allow_new_database(release)
        release.wait_healthy(300)
        wait_backup(release)
        release.uninstall()
        wait_for("the pods to end", lambda: not release.pods(), 150, 1)
        release.install(**NO_SOURCE)
        wait_for("the Event", lambda: release.event("RestoreIgnored"), 300, 2)
        primary = release.wait_healthy(300)
        revision = release.get("configmap", f"{release.name}-settings")["metadata"]["annotations"]["pgvigil/revision"]
        check = f"! pgvigilctl rollout {revision} 2>&1"
        wait_for("the readiness check's reason",
                 lambda: "was not run" in release.in_container(primary, "sidecar", "sh", "-c", check), 120, 2)
    finally:
        context.installed = None


@case("import-warnings", own=True)
def warnings(context):
    """With import.databases, an Event and doctor say that the Secret does not lead to the data. The remedy works."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    context.installed = None
    address = start_source(release, postgres_image())
    release.kubectl("create", "secret", "generic", "old",
                    f"--from-literal=uri=postgresql://shop:{PASSWORD}@{address}/shop")
    release.install(**{"import.secret": "old", "import.databases": ["shop"]})
    primary = release.wait_healthy(300)
    wait_event(release, "LeftBehind", "names database app")
    release.upgrade(roles=[{"name": "shop", "login": True}], databases=[{"name": "shop", "owner": "shop"}])

    def rows():
        uri = release.secret(f"{release.name}-role-shop", "uri")
        return release.in_container(primary, "postgres", "psql", "-XAt", uri, "-c", "table pgbench_branches")
    wait_for("the imported rows", rows, 180, 2)
    wait_finding(release, "left-behind", "names database app")


@case("import", own=True)
def imported(context):
    """A wrong password is an Event, helm upgrade corrects it, and the value can stay without its Secret.
    After the loss of all volumes, the source is imported again only on request."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    try:
        release.install(**{"import.secret": "wrong", "storage.wal.size": "1Gi",
                           "postgresql.initSQL": "create table pgbench_accounts()"})
        image = release.get("statefulset", release.name)["spec"]["template"]["spec"]["containers"][0]["image"]
        address = start_source(release, image)
        for name, password in (("wrong", "s3cret-typo"), ("right", PASSWORD)):
            release.kubectl("create", "secret", "generic", name,
                            f"--from-literal=uri=postgresql://shop:{password}@{address}/shop")
        wait_for("the Event", lambda: "password authentication" in release.kubectl("get", "events"), 240, 2)
        assert release.event("OperationFailed") and release.primary() is None
        drop_source(release)
        release.upgrade(**{"import.secret": "right", "postgresql.database": "shop"})
        wait_for("the refusal of the old Secret", lambda: "names database app" in release.kubectl("get", "events"),
                 300, 2)
        release.upgrade(**{"postgresql.database": "app"})
        wait_for("the refusal of an empty database",
                 lambda: "did not create database app" in release.kubectl("get", "events"), 300, 2)
        release.upgrade(**{"postgresql.database": "shop"})
        release.kubectl("rollout", "status", f"deployment/{release.name}-controller", timeout=120)
        release.kubectl("delete", "secret", f"{release.name}-app")
        primary = release.wait_healthy(300)
        uri = release.secret(f"{release.name}-app", "uri")
        query = "update pgbench_branches set bbalance = 1 returning (select count(*) from pgbench_accounts)"
        wait_for("the application's login",
                 lambda: release.in_container(primary, "postgres", "psql", "-XAtq", uri, "-c", query) == "100000",
                 60, 1)
        assert "s3cret" not in release.kubectl("get", "events") + release.kubectl("logs", primary, "--all-containers")

        release.kubectl("delete", "secret", "right")
        release.kubectl("delete", "pod", primary, timeout=120)
        assert release.sql("select bbalance from pgbench_branches", release.wait_healthy(240), "shop") == ["1"]

        release.kubectl("create", "secret", "generic", "right",
                        f"--from-literal=uri=postgresql://shop:{PASSWORD}@{address}/shop")
        lose_all_volumes(release)
        wait_for("the refusal", lambda: "has had data before" in release.kubectl("get", "events"), 240, 2)
        assert release.primary() is None
        allow_new_database(release)
        assert release.sql("select bbalance from pgbench_branches", release.wait_healthy(240), "shop") == ["0"]
    finally:
        context.installed = None
