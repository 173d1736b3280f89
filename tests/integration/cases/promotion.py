"""A promotion gives up no WAL that can still be had (I2). The remote is a plain server in the witness's container."""
import signal

from lab.cluster import BIN, wait_for
from lab.proc import SIDECAR
from scenarios.in_place import findings
from scenarios.members import other_than, wait_alarm
from scenarios.promotion import (
    ARCHIVE,
    assert_complete,
    follow_remote,
    remove_standby_cluster,
    wait_blocked,
    wait_primary,
)
from scenarios.rejoin import PGDATA
from scenarios.standby_cluster import answers, standby_leader, wait_rows

from . import case

RESTORE = ("while [ -e /shared/hang ]; do sleep 0.2; done; [ ! -e /shared/slow ] || sleep $(cat /shared/slow); "
           "[ ! -e /shared/fail ] && cp /shared/%f %p")


def archive_backlog(context, primary, segments):
    """Stops the load once its last commits fill that many further segments, all of them archived."""
    for number in range(segments):
        context.writer.wait_writes(30)
        if number == segments - 1:
            context.writer.stop()
        last = primary.sql("select pg_walfile_name(pg_switch_wal())")[0][0]
    wait_for("the archive", lambda: primary.sql("select last_archived_wal from pg_stat_archiver") == [(last,)], 60)


def touch(node, name, content=""):
    node.exec("sh", "-c", f"echo {content} >/shared/{name}")


@case("promote-slow-archive")
def slow_archive(context):
    """Each fetch takes 5 s. promote-cluster says why it waits, and the new primary has every archived row."""
    remote, leader, _ = follow_remote(context, restore_command=RESTORE)
    touch(remote, "slow", "5")
    archive_backlog(context, remote, 4)
    said = leader.ctl("promote-cluster", "--force", timeout=300)
    assert_complete(context, leader)
    assert "the promotion waits" in said, said


@case("promote-wait-announced")
def wait_announced(context):
    """While a member is down, doctor says that a promotion would wait for it."""
    _, leader, other = follow_remote(context)
    assert "promotion-would-wait" not in findings(leader)
    other.stop()
    assert "promotion-would-wait" in findings(leader)
    other.start()
    wait_for("the end of the warning", lambda: "promotion-would-wait" not in findings(leader), 60, 0.5)


@case("promote-interrupted")
def interrupted(context):
    """standby_cluster, with a replay delay, is removed. Both sidecars restart and the leader's node dies meanwhile.
    The dismissal of that member does not end the wait for the archive."""
    remote, leader, other = follow_remote(context, restore_command=RESTORE, recovery_min_apply_delay="1h")
    touch(remote, "fail")
    archive_backlog(context, remote, 3)
    remove_standby_cluster(leader)
    for node in (leader, other):
        assert node.signal(SIDECAR, signal.SIGKILL)
    leader = standby_leader([leader, other])
    wait_blocked(leader)
    leader.kill()
    other = other_than(context.cluster, leader)
    assert standby_leader([other]) is other
    other.ctl("dismiss", "member", leader.name, "--force")
    remote.exec("rm", "/shared/fail")
    assert_complete(context, wait_primary([other]))


@case("promote-damaged-member")
def damaged_member(context):
    """The only member that is left has lost a file. It is promoted by the command in its alarm, and not before."""
    remote, leader, other = follow_remote(context)
    remote.sql("create table lost as select 1")
    path = wait_for("the table", lambda: leader.sql("select pg_relation_filepath('lost') from lost"), 30)[0][0]
    context.writer.stop()
    wait_rows(context.writer, [leader])
    other.stop()
    remote.sql("checkpoint", timeout=60)
    leader.exec("rm", f"{PGDATA}/{path}")
    leader.ctl("edit-config", "--force", "-s", "damage_check_interval=2")
    wait_alarm(leader, "data-damaged")
    remove_standby_cluster(leader)
    wait_alarm(leader, "no-primary", "pgvigilctl failover")
    leader.ctl("failover", "--candidate", leader.name, "--force")
    assert_complete(context, wait_primary([leader]))


@case("promote-hung-archive")
def hung_archive(context):
    """restore_command hangs: the promotion raises an alarm and waits, until the loss is accepted."""
    remote, leader, _ = follow_remote(context, restore_command=RESTORE)
    touch(remote, "hang")
    archive_backlog(context, remote, 2)
    remove_standby_cluster(leader)
    wait_blocked(leader)
    leader.ctl("promote-cluster", "--force", "--accept-loss")
    assert answers(leader, "/primary")
    assert context.writer.missing(leader), "the case did not withhold any WAL"


@case("promote-stream-backlog")
def stream_backlog(context):
    """The remote's WAL sender is stuck when the cluster is promoted. The WAL that it has not sent is waited for."""
    remote, leader, _ = follow_remote(context)
    assert remote.signal("walsender replicator", signal.SIGSTOP)
    archive_backlog(context, remote, 2)
    leader.ctl("promote-cluster", "--force")
    assert_complete(context, leader)


def up_with_archive(context, maximum_lag):
    parameters = {"archive_mode": "on", "archive_command": ARCHIVE, "restore_command": RESTORE}
    cluster = context.make(shared=True, ttl=5, dcs={"synchronous_mode": False, "maximum_lag_on_failover": maximum_lag,
                                                    "postgresql": {"parameters": parameters}})
    cluster.start()
    primary = cluster.wait_leader(120)
    standby = other_than(cluster, primary)
    wait_for("a standby", lambda: standby.rest("/patroni")[1]["replication_state"] == "streaming", 120, 0.3)
    wait_for("three etcd voters", lambda: len(cluster.voters_started()) == len(cluster.voters), 120, 0.3)
    context.load()
    return primary, standby


def wait_cut_off(standby):
    wait_for("the stall", lambda: "cannot stream from" in standby.alarms().get("replay-stalled", ""), 120, 0.3)


@case("failover-asynchronous-archive")
def asynchronous_archive(context):
    """Without synchronous replication, a failover waits for a stuck archive with commits that the standby lacks.
    That the standby is the candidate of a switchover that has not begun changes nothing."""
    primary, standby = up_with_archive(context, 1 << 30)
    request = {"leader": primary.name, "candidate": standby.name, "scheduled_at": "2099-01-01T00:00:00+00:00"}
    wait_for("a scheduled switchover", lambda: primary.rest("/switchover", "POST", request)[0] == 202, 30, 0.5)
    touch(standby, "hang")
    standby.cut_ports([primary], [5432])
    wait_for("a restart without restore_command", lambda: standby.sql("show restore_command") == [("",)], 90, 0.3)
    wait_cut_off(standby)
    archive_backlog(context, primary, 2)
    primary.kill()
    wait_blocked(standby)
    standby.exec("rm", "/shared/hang")
    assert_complete(context, wait_primary([standby]))


@case("failover-asynchronous-cut-off")
def asynchronous_cut_off(context):
    """A standby is cut off and too far behind when the primary dies. It catches up from the archive, and takes over."""
    primary, standby = up_with_archive(context, 1 << 20)
    touch(standby, "fail")
    standby.cut_ports([primary], [5432])
    wait_cut_off(standby)
    archive_backlog(context, primary, 2)
    end = primary.sql("select pg_current_wal_flush_lsn() - '0/0'")[0][0]
    context.cluster.wait_published(end)
    primary.kill()
    wait_for("the refusal", lambda: "maximum_lag" in standby.rest("/patroni")[1]["pgvigil"]["reason"], 60, 0.3)
    standby.exec("rm", "/shared/fail")
    wait_for("the promotion", lambda: answers(standby, "/primary"), 60, 0.2)
    assert_complete(context, standby)


@case("promote-absent-member")
def absent_member(context):
    """The member with the most WAL is down, and the leader has never seen it so. The promotion waits for it."""
    remote, ahead, behind = follow_remote(context)
    behind.stop()
    context.writer.wait_writes(30)
    context.writer.stop()
    wait_rows(context.writer, [ahead])
    remote.exec("sh", "-c", f"{BIN}/pg_ctl -D /tmp/old -m immediate stop")
    ahead.kill()
    behind.start()
    assert standby_leader([behind]) is behind
    remove_standby_cluster(behind)
    wait_alarm(behind, "promotion-blocked", f"pgvigilctl dismiss member {ahead.name}")
    ahead.start()
    wait_alarm(behind, "promotion-blocked", f"pgvigilctl switchover --candidate {ahead.name}")
    behind.ctl("switchover", "--force", "--candidate", ahead.name)
    assert_complete(context, wait_primary([ahead]))
