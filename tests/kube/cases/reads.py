"""The login Secret's read-uri and read-jdbc-uri."""
import json

from kubelab.cluster import wait_for
from kubelab.credentials import READ_KEYS, set_secret, user_of
from kubelab.major_images import NEW, OLD, provide_images
from kubelab.readers import Readers
from kubelab.release import CHART
from kubelab.rollouts import wait_event
from kubelab.tls import wait_rollout

from . import case

NEEDS = "drivers-image upgrade-postgres"


def gain_keys_and_password(release):
    """As from release 1.0.0, the Secret lacks the keys."""
    before = [release.secret("db-app", key) for key in READ_KEYS]
    release.kubectl("patch", "secret", "db-app", "-p", json.dumps({"data": dict.fromkeys(READ_KEYS)}))
    wait_for("the keys", lambda: set(READ_KEYS) <= set(release.get("secret", "db-app")["data"]), 120, 1)
    assert [release.secret("db-app", key) for key in READ_KEYS] == before
    set_secret(release, "db-app", password="new&p@ss word")
    wait_for("the new password",
             lambda: all("new%26p%40ss%20word" in release.secret("db-app", key) for key in READ_KEYS), 120, 1)
    wait_for("a login", lambda: user_of(release, release.secret("db-app", "read-uri")) == "app", 120, 1)


@case("read-uri", own=True, both=True)
def read_uri(context):
    """Reads go to the standby, or to the primary while that lags, is cloned or is replaced. Neither takes a write."""
    release, primary = context.up()
    gain_keys_and_password(release)
    began = context.load().now()
    standby, gaps = release.sync_standby(), []
    with Readers(release) as readers:
        readers.begin()
        release.sql("select pg_wal_replay_pause()", standby)
        release.sql("create table lag as select generate_series(1, 100000)", primary)
        readers.wait_for("A READ primary", readers.since)
        release.sql("select pg_wal_replay_resume()", standby)
        gaps.append(readers.end("paused replay"))

        release.in_container(primary, "sidecar", "pgvigilctl", "reinit", standby, "--force")
        gaps.append(readers.end("reinit"))

        release.wait_healthy()
        readers.begin()
        release.upgrade(**{"podAnnotations.roll": "once"})
        wait_for("the switchover", lambda: release.labelled() == [standby], 240, 1)
        wait_rollout(release)
        gaps.append(readers.end("rolling update"))
    return "; ".join([*gaps, context.settle(began)])


@case("read-uri-major-upgrade", own=True, **{"postgres.image": OLD})
def major_upgrade(context):
    """Reads stop for the pause, in which the standby does not stream. The new primary serves them during the clone."""
    provide_images()
    release, _ = context.up()
    context.installed = None
    with Readers(release) as readers:
        readers.begin()
        release.helm("upgrade", release.name, CHART, "--reuse-values", "--wait", "--timeout=600s",
                     f"--set=postgres.image={NEW},upgrade.from={OLD}", timeout=660)
        wait_event(release, "UpgradeCompleted", "17 to 18")
        return f"pause {readers.skip_pause():.1f} s; {readers.end('clone')}"
