"""The chart under Argo CD, with automatic sync, pruning and self-healing."""
import contextlib
import os

from kubelab import argo_cd, machine
from kubelab.backups import archive_all, backup_labels, wait_backup
from kubelab.cluster import wait_for
from kubelab.credentials import secret, user_of
from kubelab.import_source import PASSWORD, start_source
from kubelab.major_images import NEW, OLD, provide_images
from kubelab.plugin import output
from kubelab.release import CHART, is_ready
from kubelab.rollouts import MAJOR, check_failover, complete_growth, expect_refusal, under_load
from kubelab.sized_volumes import SizedVolumes
from kubelab.standbys import not_streaming
from kubelab.volumes import DATA, PODS, wait_size

from . import Skip, case, conda_program

NEEDS = "argo-cd upgrade-postgres"
UPGRADED = {"postgres": {"image": NEW}, "upgrade": {"from": OLD, "accept": ["pause"]}}


@contextlib.contextmanager
def application(context, name="db", tracking="annotation"):
    if not os.path.exists(machine.cached("argo-cd")):
        raise Skip("run make argo-cd")
    redis = conda_program("redis-server=8.8", "redis-server")
    context.tear_down()
    context.release.make_namespace()
    with argo_cd.running(context.release, name, tracking, redis) as app:
        yield app, context.release


def identities(release, kinds):
    """Without the Secret db-roles, which belongs to a ConfigMap."""
    return {(found["kind"], found["metadata"]["name"], found["metadata"]["uid"])
            for found in release.get(kinds)["items"] if found["metadata"]["name"] != "db-roles"}


def fail_over_and_rotate(context, app):
    release = context.release
    before = identities(release, "secrets,endpointslices"), app.operation()["startedAt"]
    secret(release, "passwords", **{"app-password": "demo-second"})
    check_failover(context)
    wait_for("the new URI", lambda: "demo-second" in release.secret("db-app", "uri"), 60, 1)
    wait_for("the new password", lambda: user_of(release, release.secret("db-app", "uri")), 120, 1)
    app.wait_synced()
    assert app.operation()["startedAt"] == before[1], "Argo CD has corrected a drift"
    app.sync()
    assert identities(release, "secrets,endpointslices") == before[0]


def wait_rows(writer):
    wait_for("every acknowledged row", lambda: not any(map(writer.missing, PODS)), 60, 1)


def recreate(context, app):
    """Deletes the Application under load, and creates it again. Returns the stopped writer."""
    before, writer = identities(app.release, "secrets,pvc"), context.load()
    app.delete()
    writer.stop()
    app.create()
    assert identities(app.release, "secrets,pvc") == before
    wait_rows(writer)
    return writer


@case("argo-cd", own=True)
def everyday(context):
    """A failover and a new password cause no drift. The syncs for another witness and a larger volume end."""
    with application(context) as (app, release), SizedVolumes(release) as volumes:
        secret(release, "passwords", **{"app-password": "demo-first"})
        data = {"size": "500Mi", "storageClass": volumes.expandable}
        app.create(
            routing="slice",
            existingSecret="passwords",
            pooler={"enabled": True, "mode": "transaction"},
            storage={"data": data},
        )
        assert release.primary(), "Argo CD did not wait for the database"
        fail_over_and_rotate(context, app)
        with under_load(context, moves=0):
            before = release.uids()
            app.commit(storage={"data": data | {"size": "600Mi"}})
            wait_for("the failure", lambda: '"db" is invalid' in app.operation().get("message", ""), 120, 2)
            app.commit(storage={"data": data | {"size": "600Mi", "initial": data}},
                       witness={"nodeSelector": {"kubernetes.io/os": "linux"}})
            app.wait_synced()
            wait_size(release, 600)
            assert release.uids() - before == {pod["metadata"]["uid"] for pod in release.pods("witness")}


def make_primary(release, pod):
    primary = release.wait_healthy()
    if primary != pod:
        with not_streaming(release, set(PODS) - {primary}):
            wait_for(f"{pod} to be synchronous", lambda: release.sync_standby() == pod, 60, 1)
        output(release, "switchover", "--candidate", pod, "--force")
    assert release.wait_healthy() == pod
    wait_for("both standbys", lambda: release.sql("select state from pg_stat_replication") == ["streaming"] * 2, 90, 1)


@case("argo-cd-scale-in", own=True)
def scale_in(context):
    """db-2 leads and has no successor. Argo CD leaves the retained pod alone, although it has the tracking label."""
    with application(context, tracking="label") as (app, release):
        app.create(replicas=3, terminationGracePeriodSeconds=70)
        make_primary(release, "db-2")
        claims = identities(release, "pvc")

        def retained():
            pod = release.pod("db-2")
            return pod and is_ready(pod) and pod["metadata"]["labels"].get("pgvigil/detached")
        with under_load(context), not_streaming(release, PODS):
            wait_for("no synchronous standby", lambda: release.sql("show synchronous_standby_names") == [], 60, 1)
            app.commit(replicas=2)
            kept = wait_for("the retained pod", retained, 240, 2)
            context.writer.wait_writes(after=context.writer.now())
            app.sync()
            assert retained() == kept
        app.wait_synced()
        assert identities(release, "pvc") == claims


def demote(context, app):
    """Returns once every acknowledged row is on both members of the standby cluster."""
    release, writer = context.release, context.load()
    before = release.uids()
    app.commit(standbyCluster={"enabled": True, "restoreCommand": "false"})
    wait_for("a standby leader", lambda: any(release.rest(pod, "/standby-leader")[0] for pod in PODS), 180, 2)
    app.wait_synced()
    writer.stop()
    wait_rows(writer)
    assert release.uids() == before


@case("argo-cd-upgrade", own=True)
def major_upgrade(context):
    """An imported cluster goes from 17 to 18 and is demoted, in an Application that is not named like the release.
    The hook does not block another sync."""
    provide_images()
    with application(context, "shop-production", "label") as (app, release):
        expect_refusal(release, "another source", "a new cluster with two sources", "install", "db", CHART,
                       "--set=import.secret=old,standbyCluster.enabled=true,standbyCluster.host=remote",
                       "--set=standbyCluster.tls.sslmode=prefer")
        secret(release, "old", uri=f"postgresql://shop:{PASSWORD}@{start_source(release, OLD)}/shop")
        app.create(postgres={"image": OLD}, **{"import": {"secret": "old"}})
        assert release.get("statefulset/db")["metadata"]["labels"]["app.kubernetes.io/instance"] == app.name
        assert "Leader" in output(release, "--release", "db", "status")
        with under_load(context):
            app.commit(**UPGRADED)
            app.wait_synced(600)
        assert [release.sql(MAJOR, pod) for pod in PODS] == [["18"], ["18"]]
        before = release.uids()
        app.sync()
        # The Job may be gone: Argo CD can take the result of an identical one that it is just deleting.
        hooks = [each["hookPhase"] for each in app.operation()["syncResult"]["resources"] if "hookType" in each]
        assert hooks == ["Succeeded"] and release.uids() == before
        assert release.sql("select count(*) from pgbench_accounts", database="app") == ["100000"]
        demote(context, app)


@case("argo-cd-restore", own=True)
def restored(context):
    """Claims, Secrets and backups outlive the Application. A cluster that is restored from those can be demoted.
    Two first syncs have upgrade.from, and the claims have the tracking label."""
    provide_images()
    with application(context, tracking="label") as (app, release):
        app.create(backup={"enabled": True, "volume": {"size": "1Gi"}}, **UPGRADED)
        wait_backup(release)
        backups = backup_labels(release)
        writer = recreate(context, app)
        wait_for("the earlier backups", lambda: set(backups) <= set(backup_labels(release)), 90, 2)
        archive_all(release)
        app.delete()
        release.kubectl("delete", "pvc", "-l", DATA)
        app.create(backup={"enabled": False}, upgrade={},
                   restore={"enabled": True, "source": {"volume": {"existingClaim": "db-backup"}}})
        wait_rows(writer)
        demote(context, app)


def commit_refused_layout(app, single):
    def state():
        workloads = app.release.get("statefulsets,deployments")["items"]
        return identities(app.release, "pods"), [found["metadata"]["generation"] for found in workloads]
    before = state()
    app.commit(singleInstance=single)
    wait_for("the failure", lambda: '"db-layout" is invalid' in app.operation().get("message", ""), 120, 2)
    wait_for("another attempt", lambda: app.operation().get("retryCount", 0) >= 2, 120, 2)
    assert state() == before


@case("argo-cd-layout", own=True)
def layout(context):
    """A changed singleInstance alters no pod, in either direction. The instance grows, hibernates and returns."""
    def addresses():
        return [service["spec"]["clusterIP"] for service in release.get("services")["items"]]
    with application(context) as (app, release):
        app.create(singleInstance=True)
        with under_load(context):
            commit_refused_layout(app, single=False)
            release.kubectl("delete", "configmap", "db-layout")
            complete_growth(release)
            app.wait_synced()
            commit_refused_layout(app, single=True)
            before = addresses()
            app.commit(singleInstance=False, hibernate=True)
            app.wait_synced()
            wait_for("the pods to end", lambda: not release.pods(), 150, 1)
            app.commit(hibernate=False)
            app.wait_synced()
            assert addresses() == before
