"""The tags replicatefrom and nostream (docs/replication/standbys.md)."""
import json
import signal

from lab import backup
from lab.cluster import wait_for
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.archive import ARCHIVE, slots, wait_archived, write_segments
from scenarios.members import restart_sidecar, streaming, up_three
from scenarios.rejoin import ASYNC, PGDATA, start
from scenarios.restore import SOURCE, archive_all
from scenarios.standbys import set_tags, wait_source

from . import case, now, within


def wait_rows(writer, node):
    wait_for(f"every acknowledged row on {node}", lambda: not writer.missing(node), 30, 0.3)


@case("cascade-failover")
def cascade_failover(context):
    """A synchronous standby is tagged replicatefrom, falls back while its upstream is down, and survives a failover."""
    cluster, primary, leaf, relay = up_three(context)
    writer = context.load()
    postmaster, began = leaf.postmaster(), now()
    set_tags(cluster, leaf, replicatefrom=relay.name)
    wait_source(leaf, relay)
    cluster.wait_sync(30, standby=relay)
    assert streaming(primary) == [relay.name]
    evidence.assert_no_standby_timed_out(primary)
    gap = writer.gap(began, now())

    relay.stop()
    wait_source(leaf, primary)
    cluster.wait_sync(30, standby=leaf)
    relay.start()
    wait_source(leaf, relay)
    cluster.wait_sync(30, standby=relay)
    cluster.wait_three_voters(60)

    primary.kill()
    assert cluster.wait_leader(30, other_than=primary) is relay
    cluster.wait_sync(30, standby=leaf)
    set_tags(cluster, leaf, replicatefrom=primary.name)
    primary.start()
    wait_source(leaf, primary)
    cluster.wait_sync(30, standby=primary)
    context.settle()
    wait_rows(writer, leaf)
    assert leaf.postmaster() == postmaster, "the cascading standby was restarted"
    return within("write gap while the tag took effect", gap, 1.0)


@case("cascade-switchover")
def cascade_switchover(context):
    """Without synchronous mode: a cycle of tags falls back, and a switchover to a cascading standby loses no row."""
    cluster, primary, relay, leaf = up_three(context, ttl=5)
    writer = context.load()
    assert primary.rest("/config", "PATCH", {"synchronous_mode": False})[0] == 200
    set_tags(cluster, leaf, replicatefrom=relay.name)
    wait_source(leaf, relay)
    set_tags(cluster, relay, replicatefrom=leaf.name)
    wait_source(leaf, primary)
    wait_source(relay, primary)
    set_tags(cluster, relay)
    wait_source(leaf, relay)
    wait_for(f"{primary} has seen {leaf} leave", lambda: not any(
        row["application_name"] == leaf.name and row["state"] == "streaming"
        for row in primary.rest("/patroni")[1]["replication"]), 20, 0.2)

    status, text = primary.rest("/switchover", "POST", {"leader": primary.name, "candidate": leaf.name}, timeout=40)
    assert status == 200, (status, text)
    wait_source(relay, leaf)
    wait_source(primary, leaf)
    assert context.settle(sync=False) is leaf
    wait_rows(writer, relay)


@case("upstream-changes-between-timelines")
def upstream_changes_between_timelines(context):
    """The WAL receiver waits at a timeline's end while recovery reads the archive. It must not keep its connection."""
    change_upstream_between_timelines(
        context, lambda leaf, primary: set_tags(context.cluster, leaf, replicatefrom=primary.name))


@case("upstream-change-interrupted")
def upstream_change_interrupted(context):
    """The same, if the sidecar has died right after the reload."""
    def change(leaf, primary):
        leaf.signal(SIDECAR, signal.SIGSTOP)
        relay = context.cluster.leader()
        leaf.configure({**context.cluster.config_of(leaf), "tags": {"replicatefrom": primary.name}})
        leaf.exec("sed", "-i", "-e", f"/^# upstream:/s/ {relay.name} / {primary.name} /",
                  "-e", f"/^# upstream:\\|^primary_conninfo/s/{relay.ip}/{primary.ip}/", f"{PGDATA}/postgresql.conf")
        leaf.sql("select pg_reload_conf()")
        restart_sidecar(leaf)
        wait_for("its slot", lambda: leaf.name in slots(primary), 30, 0.2)
    change_upstream_between_timelines(context, change)


def change_upstream_between_timelines(context, change):
    hold = "case %f in *.history) ;; *) while [ -e /tmp/hold ]; do touch /tmp/held; sleep 0.1; done; esac"
    parameters = {"archive_mode": "on", "archive_command": ARCHIVE, "restore_command": f"{hold}; cp /shared/%f %p"}
    cluster, primary, leaf, relay = up_three(context, shared=True, dcs={"postgresql": {"parameters": parameters}})
    writer = context.load()
    set_tags(cluster, leaf, replicatefrom=relay.name)
    wait_source(leaf, relay)
    cluster.wait_sync(30, standby=relay)
    postmaster = leaf.postmaster()
    leaf.exec("touch", "/tmp/hold")
    assert primary.rest("/switchover", "POST", {"leader": primary.name, "candidate": relay.name}, timeout=40)[0] == 200
    wait_for("the waiting receiver", lambda: leaf.exec("find", "/tmp", "-name", "held")
             and leaf.sql("select status from pg_stat_wal_receiver") == [("waiting",)], 30, 0.1)
    wait_source(primary, relay)
    wait_archived(cluster, write_segments(relay, 1))
    change(leaf, primary)
    wait_for("the new setting", lambda: f"'{primary.ip}'" in leaf.sql("show primary_conninfo")[0][0], 30, 0.1)
    leaf.exec("rm", "/tmp/hold")
    wait_for("the new upstream", lambda: streaming(primary) == [leaf.name], 30, 0.2)
    context.settle()
    wait_rows(writer, leaf)
    assert leaf.postmaster() == postmaster


@case("nostream")
def nostream(context):
    """A member tagged nostream has no connection and no slot, and follows a failover through the archive."""
    parameters = {"archive_mode": "on", "archive_command": ARCHIVE, "restore_command": "cp /shared/%f %p"}
    cluster = context.up(data=3, ttl=3, shared=True, dcs={"postgresql": {"parameters": parameters}})
    writer = context.load()
    primary = cluster.leader()
    wait_for("two standbys stream", lambda: len(streaming(primary)) == 2, 60, 0.2)
    reader = cluster.node(cluster.sync_standbys()[0])
    standby = next(n for n in cluster.data if n not in (primary, reader))

    set_tags(cluster, reader, nostream=True)
    cluster.wait_sync(30, standby=standby)
    wait_for("archive recovery", lambda: json.loads(cluster.key(f"members/{reader.name}")).get(
        "replication_state") == "in archive recovery", 20, 0.3)
    assert reader.rest("/restart", "POST", {}, timeout=60)[0] == 200
    assert reader.sql("show primary_conninfo") == [("",)]
    wait_for(f"no slot for {reader}", lambda: all(reader.name not in slots(n) for n in cluster.data), 20, 0.3)

    status, text = primary.rest("/switchover", "POST", {"leader": primary.name, "candidate": reader.name}, timeout=30)
    assert status == 412, (status, text)
    primary.kill()
    assert cluster.wait_leader(30, other_than=primary) is standby
    primary.start()
    context.settle()
    write_segments(standby, 1)
    wait_rows(writer, reader)
    assert streaming(standby) == [primary.name]

    set_tags(cluster, reader)
    wait_source(reader, standby)


@case("cascade-behind-the-repository")
def behind_the_repository(context):
    """The asynchronous successor streams from a relay that is behind, and takes the rest from the backup repository."""
    cluster = context.make(data=3, ttl=10, shared=True, dcs={**ASYNC, "maximum_lag_on_failover": 1 << 30})
    backup.enable(cluster, SOURCE)
    primary, _ = start(context)
    backup.start(*cluster.data)
    backup.wait_backups(primary, ["full"])
    leaf, relay = (node for node in cluster.data if node is not primary)
    set_tags(cluster, relay, nofailover=True)
    set_tags(cluster, leaf, replicatefrom=relay.name)
    wait_source(leaf, relay)
    relay.cut_wal(primary)
    primary.sql("create table archived as select generate_series(1, 500)")
    end, = primary.sql("select (pg_current_wal_lsn() - '0/0')::bigint")[0]
    archive_all(primary)
    cluster.wait_published(end)
    primary.kill()
    assert cluster.wait_leader(90, other_than=primary) is leaf
    assert leaf.sql("select count(*) from archived") == [(500,)]
    context.writer.wait_writes()
