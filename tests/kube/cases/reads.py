"""The login Secret's read-uri."""
import time
from itertools import pairwise

from kubelab.cluster import wait_for
from kubelab.tls import wait_rollout

from . import case


@case("read-uri", own=True)
def read_uri(context):
    """Reads go to the standby, and to the primary while that lags or is replaced. Neither accepts a write."""
    release, primary = context.up()
    writer = context.load()
    began = writer.now()
    writer.exec("sh", "-c", "cat >/tmp/ca.crt", stdin=release.secret("db-server", "ca.crt"))
    uri = release.secret("db-app", "read-uri") + "&sslmode=verify-full&sslrootcert=/tmp/ca.crt"
    standby, answers = release.sync_standby(), []

    def run(sql):
        return writer.exec("sh", "-c", 'psql -XAtw "$0" -c "$1" 2>&1 || true', uri, sql)

    def reads_from(host):
        found = run("select case when pg_is_in_recovery() then 'standby' else 'primary' end")
        if found in ("standby", "primary"):
            answers.append(time.monotonic())
        return found == host

    def expect(host):
        wait_for(f"reads from the {host}", lambda: reads_from(host), 180, 0.2)
        wait_for("a refused write", lambda: "read-only transaction" in run("create table refused ()"), 10)

    expect("standby")
    release.sql("select pg_wal_replay_pause()", standby)
    release.sql("create table lag as select generate_series(1, 100000)", primary)
    expect("primary")
    release.sql("select pg_wal_replay_resume()", standby)
    expect("standby")
    release.upgrade(**{"podAnnotations.roll": "once"})
    answers.clear()
    expect("primary")
    wait_for("the switchover", lambda: reads_from(None) or release.labelled() == [standby], 240, 0.2)
    expect("standby")
    gap = max(later - earlier for earlier, later in pairwise(answers))
    wait_rollout(release)
    return f"longest time between two new connections' reads {gap:.1f} s; {context.settle(began)}"
