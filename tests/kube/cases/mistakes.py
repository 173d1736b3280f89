"""Wrong values, and the rollback or corrected upgrade that undoes them."""
import json
import time

from kubelab import images
from kubelab.cluster import wait_for
from kubelab.rollouts import STARTED, alarms, check_failover, roll_back, wait_rolled_out, wait_warning

from . import DEFAULTS, case

LIBRARIES = "postgresql.parameters.shared_preload_libraries"


def install(context, **values):
    context.tear_down()
    context.release.make_namespace()
    context.release.install(**DEFAULTS, **values)
    return context.release


@case("parameter-typo-rollback")
def parameter_typo(context):
    """A misspelled library: restarts stop at the standby, the primary's pod can be deleted, and rollback clears it."""
    release, primary = context.up()
    standby = release.sync_standby()
    began = context.load().now()
    primary_started = release.sql(STARTED, primary)
    release.upgrade(**{LIBRARIES: "pg_stat_statement"})
    wait_warning(release, ("ConfigRejected",), 'could not access file "pg_stat_statement"')
    release.wait_healthy()
    standby_started = release.sql(STARTED, standby)
    time.sleep(10)  # nothing may happen; the controller pauses for at most 5 s between restarts
    assert release.sql(STARTED, primary) == primary_started
    assert release.sql(STARTED, standby) == standby_started

    release.kubectl("delete", "pod", primary, timeout=150)
    assert release.wait_healthy(180) == standby
    roll_back(release, LIBRARIES)
    wait_for("the alarms to clear", lambda: alarms(release, primary) == alarms(release, standby) == [], 90, pause=1)
    wait_rolled_out(release)
    assert "shared_preload_libraries" not in release.rest(standby, "/config")[1]["postgresql"]["parameters"]
    return context.settle(began)


@case("rollback-without-leader")
def rollback_without_leader(context):
    """A setting that leaves no member eligible to lead is undone by helm rollback."""
    release, primary = context.up()
    began = context.load().now()
    release.upgrade(**{"settings.pause": True})
    pods = [pod["metadata"]["name"] for pod in release.pods("data")]
    wait_for("the setting", lambda: all("pause" in release.rest(pod, "/patroni")[1] for pod in pods), 60, pause=1)
    release.kubectl("delete", "pod", primary, timeout=150)
    wait_for("a cluster without a leader",
             lambda: (release.cluster_view() or {}).get("members") and release.primary() is None, 90, pause=1)
    roll_back(release, "settings.pause")
    wait_rolled_out(release)
    return context.settle(began, bound=120, moves=None)


@case("rollback-without-quorum")
def rollback_without_quorum(context):
    """A missing image takes the witness and a deleted pod out of etcd; helm rollback restores the cluster."""
    release, primary = context.up()
    standby = release.sync_standby()
    began = context.load().now()
    witness = release.pods("witness")[0]["metadata"]["name"]
    release.upgrade(**{"sidecar.image": "pgvigil/sidecar:missing"})
    wait_for("the witness to be replaced", lambda: release.pod(witness) is None, 120, pause=1)
    release.kubectl("delete", "pod", standby, timeout=150)
    wait_for("the primary to step down", lambda: not release.rest(primary, "/primary")[0], 60, pause=1)
    roll_back(release, "sidecar.image")
    wait_rolled_out(release)
    return context.settle(began, bound=180, moves=None)


@case("init-sql-corrected")
def init_sql_corrected(context):
    """initSQL commits a table and then fails: an Event has the error, and a corrected upgrade completes the install."""
    good = "begin; create table seed (token text); insert into seed values ('s3cret'); commit;"
    release = install(context, **{"postgresql.initSQL": f"{good} create extension pg_stat_statements;"})
    wait_warning(release, ("BootstrapFailed",), 'permission denied to create extension "pg_stat_statements"')
    pods = release.uids()
    release.upgrade(**{"postgresql.initSQL": good})
    primary = release.wait_healthy(240)
    assert release.uids() == pods
    events = json.dumps(release.get("events"))
    assert "s3cret" not in events and release.secret(f"{release.name}-app", "password") not in events
    as_owner = 'PGPASSWORD=$(cat /etc/pgvigil/app/password) psql -XAt -U app -c "select count(*) from seed"'
    assert release.in_container(primary, "postgres", "sh", "-c", as_owner) == "1"
    return check_failover(context)


@case("bootstrap-parameter-corrected")
def bootstrap_parameter_corrected(context):
    """initSQL needs a parameter that was forgotten; it takes effect although the cluster has no /config yet."""
    release = install(context, **{"postgresql.initSQL": "select current_setting('shop.region');"})
    wait_warning(release, ("BootstrapFailed",), "shop.region")
    release.upgrade(**{"postgresql.parameters": {"shop.region": "north"}})
    return check_failover(context)


@case("image-not-loaded", own=True)
def image_not_loaded(context):
    """A default name is not pulled. The notes and an Event give the remedy, after which the pods start."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    name = f"pgvigil/etcd:{int(time.time())}"
    assert "ErrImageNeverPull" in release.install(**{"etcd.image": name})
    wait_for("the remedy", lambda: "Load the image on the node" in (release.event("MemberMissing") or ""), 150, 2)
    assert not release.get("events", "--field-selector", "reason=Pulling")["items"]
    images.rename({images.own()["etcd"]: name})
    release.wait_healthy(180)
    context.tear_down()
