"""The last leader's data returns without its last commits (V4)."""
import json
import re
import shlex
import signal

from lab import backup
from lab.cluster import DATA, wait_for
from lab.proc import SIDECAR
from scenarios.archive import hold_shared_volume, write_segments
from scenarios.backups import VOLUME
from scenarios.etcd import pause
from scenarios.members import pg_ctl, roles, wait_alarm, wait_state
from scenarios.rejoin import ASYNC, PGDATA, catch_up, kill_postmaster, start, timeline_of, up
from scenarios.standbys import set_tags

from . import case

RETURN = f"rm -r {PGDATA} && mv {DATA}/snapshot {PGDATA}"


def take_snapshot(context, primary):
    """Of a server that writes nothing, so it is consistent."""
    context.writer.stop()
    primary.sql("create table last (n int)")
    primary.sql("checkpoint", timeout=60)
    primary.exec("sh", "-c", f"cp -a {PGDATA} {DATA}/snapshot; rm {DATA}/snapshot/postmaster.pid")


def commit_unpublished(primary, *standbys):
    """The sidecar is frozen, so etcd's positions stay before these commits."""
    primary.signal(SIDECAR, signal.SIGSTOP)
    primary.sql("do $$ begin for n in 1..50 loop insert into last values (n); commit; end loop; end $$")
    for standby in standbys:
        catch_up(primary, standby)


def lose_node(primary):
    primary.kill()
    primary.on_volume(RETURN)
    primary.start()


def follow_advice(context, primary, standby, message):
    assert primary.sql("select pg_is_in_recovery()") == [(True,)]
    if "remove its tag" in message:
        set_tags(context.cluster, standby)
    else:
        command = shlex.split(re.search(r'"pgvigilctl ([^"]+)"', message).group(1))
        primary.ctl(*command, "--force")
    assert context.cluster.wait_leader() is standby
    assert standby.sql("select count(*) from last") == [(50,)]
    assert not context.writer.missing(standby)
    if primary.rest("/patroni")[1].get("pause"):
        wait_alarm(primary, "replay-stalled", f'"pgvigilctl restart {primary.name}"')
        primary.ctl("restart", primary.name, "--force")
    context.compare_copies()


def refused_restart(primary):
    wait_for("its guard", lambda: primary.rest("/patroni")[1]["pgvigil"]["rule"] == "pause", 60, 0.2)
    return primary.ctl("restart", primary.name, "--force", ok=False)


def add_paused_case(name, dcs):
    @case(name)
    def paused(context):
        """In a pause, the primary's node returns from a snapshot. Its restart fails, and names the way to keep all."""
        primary, standby = up(context, ttl=5, dcs=dcs)
        pause(context.cluster)
        take_snapshot(context, primary)
        commit_unpublished(primary, standby)
        lose_node(primary)
        message = refused_restart(primary)
        wait_alarm(primary, "no-primary", f"--candidate {standby.name}")
        follow_advice(context, primary, standby, message)


add_paused_case("last-leader-lost-wal-in-pause", {})
add_paused_case("last-leader-lost-wal-in-pause-async", ASYNC)


@case("last-leader-lost-wal-keeps-key")
def keeps_key(context):
    """In a pause, only the server crashes, and its files are replaced while the sidecar holds the leader key."""
    primary, standby = up(context)
    pause(context.cluster)
    take_snapshot(context, primary)
    commit_unpublished(primary, standby)
    kill_postmaster(primary)
    primary.signal(SIDECAR, signal.SIGCONT)
    wait_state(context.cluster, primary, "stopped")
    primary.exec("sh", "-ec", RETURN)
    follow_advice(context, primary, standby, refused_restart(primary))


@case("last-leader-returns-as-standby")
def returns_as_standby(context):
    """The same in an asynchronous cluster, with files that start as a standby."""
    primary, standby = up(context, dcs=ASYNC)
    pause(context.cluster)
    take_snapshot(context, primary)
    commit_unpublished(primary, standby)
    kill_postmaster(primary)
    primary.signal(SIDECAR, signal.SIGCONT)
    wait_state(context.cluster, primary, "stopped")
    primary.exec("sh", "-ec", f"{RETURN}; touch {PGDATA}/standby.signal")
    follow_advice(context, primary, standby, refused_restart(primary))


@case("last-leader-lost-wal-beside-nofailover")
def beside_nofailover(context):
    """Without a pause, the only member with the commits may not lead by itself. The last leader waits for a choice."""
    primary, standby = up(context, ttl=5)
    set_tags(context.cluster, standby, nofailover=True)
    wait_for("the tag", lambda: json.loads(context.cluster.key(f"members/{standby.name}"))["tags"]["nofailover"], 30)
    take_snapshot(context, primary)
    commit_unpublished(primary, standby)
    lose_node(primary)
    wait_alarm(primary, "no-primary", f"--candidate {standby.name}")
    follow_advice(context, primary, standby, primary.alarms()["no-primary"])


@case("last-leader-intact-in-pause")
def intact_in_pause(context):
    """Under load with long records, a paused leader that has lost nothing leads again after each kind of failure."""
    primary, standby = up(context, ttl=5)
    cluster = context.cluster
    pause(cluster)
    long_records = "select pg_logical_emit_message(false, 'x', repeat('x', 1 << 20)) from generate_series(1, 40)"

    def reboot():
        primary.kill()
        primary.start()
    for fail, same_timeline in ((lambda: pg_ctl(cluster, primary, "stop", "-m", "fast"), True),
                                (lambda: kill_postmaster(primary), True), (reboot, False), (reboot, False)):
        before = timeline_of(primary)
        primary.exec("sh", "-c", f'PGPASSWORD=demo-superuser psql -h /tmp -c "{long_records}" >/dev/null 2>&1 &')
        fail()
        wait_for("its guard", lambda: primary.rest("/patroni")[1]["pgvigil"]["rule"] == "pause", 60, 0.2)
        primary.ctl("restart", primary.name, "--force")
        assert cluster.wait_leader() is primary
        assert (timeline_of(primary) == before) == same_timeline
        cluster.wait_sync(60, standby)
        context.writer.wait_writes()
    pause(cluster, False)
    context.settle()


def add_repository_case(name, dcs):
    @case(name)
    def from_repository(context):
        """In a pause, only the repository has the last leader's last commits. Its restart fetches them."""
        cluster = context.make(ttl=5, shared=True, dcs=dcs)
        backup.enable(cluster, VOLUME)
        start(context)
        hold_shared_volume(cluster)
        backup.start(*cluster.data)
        backup.take(cluster, "full")
        primary, standby = roles(cluster)
        standby.stop()
        pause(cluster)
        take_snapshot(context, primary)
        primary.sql("insert into last select generate_series(1, 100000)", timeout=60)
        (position,), = primary.sql("select (pg_current_wal_flush_lsn() - '0/0')::bigint")
        cluster.wait_published(position)
        primary.signal(SIDECAR, signal.SIGSTOP)
        segment, = write_segments(primary, 1)
        wait_for("the segment", lambda: primary.sql("select last_archived_wal >= %s from pg_stat_archiver", segment)
                 == [(True,)], 60, 0.2)
        standby.start()  # for etcd; in a pause, its server stays down
        lose_node(primary)
        wait_for("its guard", lambda: primary.rest("/patroni")[1]["pgvigil"]["rule"] == "pause", 60, 0.2)
        primary.ctl("restart", primary.name, "--force")
        assert cluster.wait_leader() is primary
        assert primary.sql("select count(*) from last") == [(100000,)]


add_repository_case("last-leader-reads-repository", {})
add_repository_case("last-leader-reads-repository-async", ASYNC)
