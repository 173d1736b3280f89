"""Which standby is synchronous: sync_priority, maximum_lag_on_syncnode and synchronous_cross_site."""
import json

from lab.cluster import PASSWORDS, wait_for
from scenarios import evidence
from scenarios.members import streaming, up_three, wait_alarm, wait_no_alarms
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


@case("sync-other-site")
def sync_other_site(context):
    """With strict remote_only, no commit is acknowledged while the other site is cut off, whichever member leads."""
    cluster, primary, local, remote = up_three(context, dcs={"synchronous_mode_strict": True})
    writer = context.load()
    cluster.move_raft_leader(cluster.witness)
    assert primary.rest("/config", "PATCH", {"synchronous_cross_site": "balanced"})[0] == 400
    assert primary.rest("/config", "PATCH", {"synchronous_cross_site": "remote_only"})[0] == 200
    wait_alarm(primary, "config-invalid", "site: not set")
    for node in (remote, local, primary):
        node.configure({**cluster.config_of(node), "site": "west" if node is remote else "east"})
        assert node.rest("/reload", "POST")[0] == 202
    wait_for(f"only {remote} is in /sync", lambda: cluster.sync_standbys() == [remote.name], 20)
    wait_no_alarms(*cluster.nodes)
    assert "site" not in primary.rest("/patroni")[1], "Patroni's members would wait for this one in a leader race"
    assert sorted(member["site"] for member in local.rest("/cluster")[1]["members"]) == ["east", "east", "west"]
    wait_for("the site in /status", lambda: json.loads(cluster.key("status"))["current_site"] == "east", 10)

    remote.cut([primary, local])
    wait_alarm(primary, "sync-stalled", "a standby in another site")
    wait_for("the end of its WAL sender", lambda: streaming(primary) == [local.name], 20)
    assert not writer.missing(remote), "a commit was acknowledged without the other site"
    assert cluster.sync_standbys() == [remote.name]
    remote.heal()
    writer.wait_writes(30)

    cluster.wait_sync(standby=remote)
    primary.ctl("switchover", "--candidate", remote.name, "--force")
    assert cluster.wait_leader(other_than=primary) is remote
    context.settle()
