"""Data directories that an administrator has restored with pgBackRest."""

import signal

from lab import backup
from lab.cluster import wait_for
from lab.docker import run
from lab.proc import SIDECAR
from scenarios.members import roles
from scenarios.restore import PGDATA, SOURCE, archive_all, step, with_backups

from . import case

FINGERPRINT = f"cd {PGDATA}; find . -type f -printf '%p %s %T@\\n' | sort | md5sum"
RECOVER = (
    "pg_ctl start -t 120 -D . -l /tmp/log -o '-c archive_mode=off -c hot_standby=off' >&2;"
    " until grep -q 'ready to accept connections' /tmp/log; do sleep 0.2; done; pg_ctl stop -D . >&2"
)


def restore_by_hand(node, options, then="true"):
    """On a stopped node. Returns the fingerprint of the result."""
    script = (
        f"rm -f {PGDATA}/postmaster.pid;"
        f" pgbackrest --stanza=demo --repo1-path={SOURCE['repo1-path']} --pg1-path={PGDATA} --log-level-file=off"
        f" --log-level-console=off --delta {options} restore; cd {PGDATA}; {then}; {FINGERPRINT}"
    )
    container = ["--rm", "--user", "postgres", "--network", "none", "--volumes-from", node.container]
    return run("docker", "run", *container, "--entrypoint", "sh", node.cluster.image, "-ec", script, timeout=120)


def stays_untouched_until_reinit(context, node, fingerprint):
    cluster = context.cluster
    alarm = wait_for("the alarm", lambda: node.alarms().get("manual-restore"), 60, 0.3)
    cluster.wait_leader(90, other_than=node)
    context.writer.wait_writes(60)
    step(cluster, "later")
    assert node.postmaster() is None and node.exec("sh", "-c", FINGERPRINT) == fingerprint
    assert f"pgvigilctl reinit {node.name}" in alarm
    assert list(node.alarms()) == ["manual-restore"]
    assert "reinit" not in node.rest("/patroni")[1]["pgvigil"]["reason"]
    assert "its alarm manual-restore" in node.ctl("doctor", ok=False)
    node.ctl("reinit", node.name, "--force")
    cluster.wait_sync(120, standby=node)
    wait_for("the alarm clears", lambda: "manual-restore" not in node.alarms(), 20)


@case("restore-by-hand")
def restore_by_hand_is_left_alone(context):
    """A primary and a standby restored by hand stay untouched while the other member serves; reinit heals."""
    cluster = with_backups(context, dcs={"postgresql": {"remove_data_directory_on_rewind_failure": True}})
    primary, standby = roles(cluster)
    ended = backup.report(primary)["last"]["stop"]  # pgBackRest compares whole seconds
    wait_for("a later second", lambda: primary.sql("select now() > to_timestamp(%s)", ended + 1)[0][0], 10)
    time = step(cluster, "a")
    step(cluster, "b")
    archive_all(primary)
    assert primary.signal(SIDECAR, signal.SIGSTOP)  # or it removes the standby from /sync
    for node in (standby, primary):
        node.kill()
    fingerprint = restore_by_hand(primary, f"--type=time '--target={time}'", "test -f recovery.signal")
    cluster.start(cluster.data)
    stays_untouched_until_reinit(context, primary, fingerprint)

    # The same member is a standby now. The second restore looks like one that was interrupted.
    for options, then in (("--type=none", "true"), ("", "rm global/pg_control; touch backup.manifest")):
        primary.kill()
        fingerprint = restore_by_hand(primary, options, then)
        primary.start()
        stays_untouched_until_reinit(context, primary, fingerprint)

    # The administrator also completes the recovery, which leaves only the new timeline's history as a sign.
    primary.kill()
    restore_by_hand(primary, f"--type=time '--target={time}' --target-action=promote --target-timeline=1", RECOVER)
    primary.start()
    wait_for("the alarm", lambda: "by hand" in primary.alarms().get("reinit-required", ""), 90, 0.3)
    assert "pg_rewind" not in primary.exec("cat", f"{PGDATA}/backup_label.old")
    primary.ctl("reinit", primary.name, "--force")
    context.settle(timeout=120)
