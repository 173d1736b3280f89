"""Which standby is synchronous: sync_priority and maximum_lag_on_syncnode (design part 5)."""
from lab.cluster import PASSWORDS, wait_for
from scenarios import evidence
from scenarios.members import streaming, up_three
from scenarios.sync_choice import set_tags

from . import case, now, within


@case("sync-priority")
def sync_priority(context):
    """A standby with a higher sync_priority replaces the current one, and then takes over from the primary."""
    cluster, old, _, preferred = up_three(context)
    writer = context.load()
    cluster.move_raft_leader(cluster.witness)
    alone = old.logs().count("sync: no synchronous standby")
    began = now()
    set_tags(cluster, preferred, {"sync_priority": 2})
    wait_for(f"only {preferred} is in /sync", lambda: cluster.sync_standbys() == [preferred.name], 20)
    wait_for(f"commits wait only for {preferred}",
             lambda: old.sql("show synchronous_standby_names") == [(preferred.name,)], 10)
    writer.wait_writes(30)
    gap = writer.gap(began)
    assert old.logs().count("sync: no synchronous standby") == alone, "the set was empty in between"
    old.kill()
    assert cluster.wait_leader(30, other_than=old) is preferred
    old.start()
    wait_for(f"{old} is back", lambda: old.name in streaming(preferred), 60, 0.2)
    context.settle()
    return within("write gap of the replacement", gap, 1)


@case("sync-lag-in-pause")
def lag_in_pause(context):
    """In pause, a standby whose replay lags behind a remote_apply commit is replaced long before ttl."""
    cluster, primary, stuck, other = up_three(context, ttl=30)
    context.load()
    assert primary.rest("/config", "PATCH", {"pause": True, "maximum_lag_on_syncnode": 4000000})[0] == 200
    wait_for("all members show the pause", lambda: all(n.rest("/patroni")[1].get("pause") for n in cluster.data), 10)
    stuck.sql("select pg_wal_replay_pause()")
    began = now()
    primary.exec("psql", f"host=/tmp password={PASSWORDS['postgres']} options=-csynchronous_commit=remote_apply",
                 "-c", "create table bulk as select repeat('x', 500) from generate_series(1, 20000)", timeout=50)
    evidence.assert_no_standby_timed_out(primary)
    words = within("the commit waited", now() - began, cluster.ttl / 2)
    wait_for(f"{other} is in /sync", lambda: cluster.sync_standbys() == [other.name], 10)
    stuck.sql("select pg_wal_replay_resume()")

    # With remote_apply as the cluster's setting, the lag counts although no commit waits.
    first = context.writer
    context.settle()
    context.check_primaries()
    remote_apply = {"postgresql": {"parameters": {"synchronous_commit": "remote_apply"}}}
    assert primary.rest("/config", "PATCH", remote_apply)[0] == 200
    other.sql("select pg_wal_replay_pause()")
    primary.sql("insert into bulk select * from bulk", options="-c synchronous_commit=local", timeout=30)
    wait_for(f"{stuck} is in /sync", lambda: cluster.sync_standbys() == [stuck.name], cluster.ttl / 2)
    other.sql("select pg_wal_replay_resume()")
    context.load(table="later")
    assert primary.rest("/config", "PATCH", {"pause": None})[0] == 200
    context.settle()
    assert not first.missing(primary) and not first.missing(stuck)
    return words
