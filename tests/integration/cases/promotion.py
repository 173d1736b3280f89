"""A promotion gives up no WAL that can still be had (I2). The remote is a plain server in the witness's container."""
import json
import signal
from types import SimpleNamespace

from lab.cluster import BIN, PASSWORDS, wait_for
from lab.writer import Writer

from . import case
from .failsafe import other_than
from .sidecar import SIDECAR
from .standby_cluster import answers, standby_leader, wait_site

ARCHIVE = "cp %p /shared/%f.tmp && mv /shared/%f.tmp /shared/%f"
RESTORE = ("while [ -e /shared/hang ]; do sleep 0.2; done; [ ! -e /shared/slow ] || sleep $(cat /shared/slow); "
           "[ ! -e /shared/fail ] && cp /shared/%f %p")
REMOTE = f"""set -e
cd /tmp; echo {PASSWORDS["postgres"]} >password
{BIN}/initdb -D old -U postgres --pwfile password -A scram-sha-256 --data-checksums >/dev/null
printf '%s\\n' "listen_addresses = '*'" "unix_socket_directories = '/tmp'" "wal_keep_size = 512MB" \\
    "archive_mode = on" "archive_command = '{ARCHIVE}'" >>old/postgresql.conf
printf '%s\\n' 'host all all all scram-sha-256' 'host replication all all scram-sha-256' >>old/pg_hba.conf
{BIN}/pg_ctl -D old -l old.log -w start
"""


class RemoteWriter(Writer):
    """For a server without a REST API."""

    def _worth_a_try(self, _node):
        return True


def follow_remote(context, **section):
    """A standby cluster of a remote under load. With `section`, it follows only the archive."""
    def edit(node, config):
        config["bootstrap"]["dcs"]["standby_cluster"] = {"host": node.cluster.witness.ip}
    cluster = context.make(shared=True, edit=edit)
    cluster.start()
    remote = cluster.witness
    remote.exec("sh", "-c", REMOTE)
    remote.sql(f"create role replicator login replication password '{PASSWORDS['replicator']}'")
    remote.sql(f"create role rewinder login superuser password '{PASSWORDS['rewinder']}'")
    context.writer = RemoteWriter(SimpleNamespace(data=[remote], wait_leader=lambda: remote, leader=lambda: remote))
    context.writer.start().wait_writes(30)
    leader, other = wait_site(cluster.data)
    if section:
        assert leader.rest("/config", "PATCH", {"standby_cluster": {"host": None, **section}})[0] == 200
        wait_site(cluster.data, "in archive recovery")
    return remote, leader, other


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


def wait_primary(nodes):
    return wait_for("a primary", lambda: next((node for node in nodes if answers(node, "/primary")), None), 240, 0.2)


def wait_blocked(node):
    def settled():
        return answers(node, "/primary") or "promotion-blocked" in node.alarms()
    wait_for("the alarm", settled, 120, 0.3)
    assert node.sql("select pg_is_in_recovery()") == [(True,)], "promoted without the archive's WAL"
    assert "promote-cluster --accept-loss" in node.alarms()["promotion-blocked"]


def assert_complete(context, primary):
    missing = context.writer.missing(primary)
    assert not missing, f"{len(missing)} of {len(context.writer.acks)} acknowledged rows are missing"
    wait_for("the copy of standby_cluster is deleted", lambda: context.cluster.key("pgvigil/remote") is None, 30)
    assert "promotion-blocked" not in primary.alarms()


def remove_standby_cluster(node):
    node.ctl("edit-config", "--force", "-s", "standby_cluster=null")


@case("promote-slow-archive")
def slow_archive(context):
    """Each fetch takes 5 s. promote-cluster says why it waits, and the new primary has every archived row."""
    remote, leader, _ = follow_remote(context, restore_command=RESTORE)
    touch(remote, "slow", "5")
    archive_backlog(context, remote, 4)
    said = leader.ctl("promote-cluster", "--force", timeout=300)
    assert_complete(context, leader)
    assert "the promotion waits" in said, said


@case("promote-interrupted")
def interrupted(context):
    """standby_cluster, with a replay delay, is removed. Both sidecars restart and the leader's node dies meanwhile."""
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
    remote.exec("rm", "/shared/fail")
    assert_complete(context, wait_primary([other]))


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
    wait_for("the published position", lambda: json.loads(context.cluster.key("status"))["optime"] >= end, 30, 0.3)
    primary.kill()
    wait_for("the refusal", lambda: "maximum_lag" in standby.rest("/patroni")[1]["pgvigil"]["reason"], 60, 0.3)
    standby.exec("rm", "/shared/fail")
    wait_for("the promotion", lambda: answers(standby, "/primary"), 60, 0.2)
    assert_complete(context, standby)
