"""The leader of a standby cluster has diverged, and another member has the last copy of the remote's commits (I2)."""
from lab.cluster import wait_for
from scenarios import evidence
from scenarios.archive import write_segments
from scenarios.members import wait_renewals
from scenarios.rejoin import catch_up
from scenarios.standby_cluster import answers, hosts, standby_leader, two_sites, wait_site

from . import case

LOCAL = "-c synchronous_commit=local"


def wait_kept(node, rewinds=0):
    wait_for("the alarm", lambda: evidence.planned(node, "pg_rewind") > rewinds
             or "last copy" in node.alarms().get("reinit-required", ""), 60, 0.5)
    assert evidence.planned(node, "pg_rewind") == rewinds, "the last copy was rewound"


def stale_standby_leader(context, lose_successor=False):
    """A diverged member leads a standby cluster whose remote is lost. The other has the last copy of timeline 2."""
    cluster, a, b = two_sites(context, dcs={"synchronous_mode_strict": True})
    context.load().stop()
    old = cluster.wait_leader()
    new, = (node for node in a if node is not old)
    diverged, sound = wait_site(b)
    sound.stop()
    catch_up(old, new)
    new.cut_wal(old)
    old.sql("create table discarded ()", options=LOCAL)
    catch_up(old, diverged)
    diverged.kill()
    old.kill()
    wait_for("the promotion", lambda: answers(new, "/primary"), 60, 0.2)
    new.heal()
    sound.start()
    new.sql("create table kept as select 1", options=LOCAL, timeout=120)
    wait_for("the commit at the second site", lambda: sound.sql("table kept"), 120, 0.5)
    assert sound.rest("/config", "PATCH", {"standby_cluster": {"port": 1}})[0] == 200
    sound.stop()
    if lose_successor:
        new.kill()
    old.start()
    diverged.start()
    assert standby_leader([diverged]) is diverged
    sound.start()
    wait_kept(sound)
    return diverged, sound, old, new


def wait_promotion_blocked(leader):
    wait_renewals(leader, 2)
    assert leader.sql("select pg_is_in_recovery()") == [(True,)], "the diverged member was promoted"
    wait_for("the alarm", lambda: "has another timeline" in leader.alarms().get("promotion-blocked", ""), 60, 0.5)


def promote_successor(node):
    """The stop of the former leader is no consent, because a pod can be evicted."""
    standby_leader([node])
    wait_promotion_blocked(node)
    former, = (other for other in node.cluster.data[2:] if other is not node)
    node.ctl("dismiss", "member", former.name, "--force")
    wait_for("the promotion", lambda: answers(node, "/primary"), 90, 0.5)


@case("ahead-standby-leader-loss-accepted")
def standby_leader_loss_accepted(context):
    diverged, sound, *_ = stale_standby_leader(context)
    sound.stop()
    assert diverged.rest("/config", "PATCH", {"standby_cluster": None})[0] == 200
    wait_promotion_blocked(diverged)
    diverged.ctl("promote-cluster", "--accept-loss", "--force")
    wait_for("the promotion", lambda: diverged.rest("/primary")[0] == 200, 90, 0.5)
    sound.start()
    query = "select to_regclass('kept'), count(*) from discarded"
    wait_for("the repair", lambda: sound.sql(query) == [(None, 0)], 120, 0.5)


@case("ahead-standby-leader-promoted")
def standby_leader_promoted(context):
    diverged, sound, *_ = stale_standby_leader(context)
    for event in (lambda: diverged.rest("/config", "PATCH", {"standby_cluster": None}),
                  lambda: diverged.ctl("pause", "--wait"),
                  lambda: diverged.ctl("resume", "--wait"),
                  lambda: diverged.ctl("restart", diverged.name, "--force"),
                  sound.stop, sound.start):
        event()
        wait_promotion_blocked(diverged)
    diverged.stop()
    promote_successor(sound)
    diverged.start()
    wait_for("the repair", lambda: diverged.sql("table kept"), 120, 0.5)
    assert not any(context.writer.missing(node) for node in (diverged, sound))


@case("ahead-standby-leader-without-remote")
def standby_leader_without_remote(context):
    diverged, sound, *_ = stale_standby_leader(context)
    diverged.ctl("stop", diverged.name, "--force", timeout=200)
    assert standby_leader([sound]) is sound
    assert sound.sql("table kept") == [(1,)]
    assert sound.rest("/config", "PATCH", {"standby_cluster": {"port": 5432}})[0] == 200
    sound.ctl("start", diverged.name)
    wait_for("the repair", lambda: diverged.sql("table kept"), 120, 0.5)
    assert not any(context.writer.missing(node) for node in (diverged, sound))


def promote_sound_member(context, diverged, sound):
    assert diverged.rest("/config", "PATCH", {"standby_cluster": None})[0] == 200
    wait_promotion_blocked(diverged)
    assert f"pgvigilctl stop {diverged.name}" in diverged.alarms()["promotion-blocked"]
    diverged.ctl("stop", diverged.name, "--force", timeout=200)
    promote_successor(sound)
    sound.ctl("start", diverged.name)
    wait_for("the repair", lambda: diverged.sql("table kept"), 120, 0.5)
    assert not any(context.writer.missing(node) for node in (diverged, sound))


@case("ahead-standby-leader-stale-remote")
def standby_leader_stale_remote(context):
    """Only the remote's former primary returns. It may not lead, but it feeds the diverged member."""
    diverged, sound, old, new = stale_standby_leader(context, lose_successor=True)
    assert diverged.rest("/config", "PATCH", {"standby_cluster": {"host": old.ip, "port": 5432}})[0] == 200
    wait_for("the stream", lambda: diverged.rest("/patroni")[1].get("replication_state") == "streaming", 60)
    wait_renewals(diverged, 4)
    wait_kept(sound)
    promote_sound_member(context, diverged, sound)
    new.start()
    context.cluster.wait_leader(60)
    wait_for("the remote's repair", lambda: old.sql("table kept"), 120, 0.5)


def missed_rewind(context, segments=0):
    """A stopped member has missed the rewind after a drill. The remote writes some WAL, and is lost."""
    cluster, a, b = two_sites(context)
    context.load().stop()
    primary = cluster.wait_leader()
    sound, drilled = wait_site(b)
    sound.ctl("promote-cluster", "--force")
    sound.sql("select pg_switch_wal(); create table drill as select 1", timeout=60)
    wait_for("the drill's commit", lambda: drilled.sql("table drill"), 60)
    drilled.stop()
    sound.ctl("demote-cluster", "--force", "--host", hosts(a))
    write_segments(primary, segments)
    primary.sql("create table kept as select 1", timeout=60)
    wait_for("the remote's commit", lambda: sound.sql("table kept"), 120, 0.5)
    assert sound.rest("/config", "PATCH", {"standby_cluster": {"port": 1}})[0] == 200
    return drilled, sound


def drilled_standby_leader(context):
    drilled, sound = missed_rewind(context)
    rewinds = evidence.planned(sound, "pg_rewind")
    sound.stop()
    drilled.start()
    assert standby_leader([drilled]) is drilled
    sound.start()
    wait_kept(sound, rewinds)
    return drilled, sound


@case("ahead-standby-leader-drilled")
def standby_leader_drilled(context):
    drilled, sound = drilled_standby_leader(context)
    assert drilled.rest("/config", "PATCH", {"standby_cluster": None})[0] == 200
    wait_promotion_blocked(drilled)
    drilled.stop()
    drilled.start()
    standby_leader([drilled])
    wait_promotion_blocked(drilled)
    drilled.stop()
    wait_for("the start", lambda: sound.sql("table kept"), 60, 0.5)
    wait_for("the failover", lambda: sound.ctl("failover", "--force", "--candidate", sound.name), 60, 1)
    promote_successor(sound)
    drilled.start()
    wait_for("the repair", lambda: drilled.sql("select to_regclass('drill') from kept") == [(None,)], 120, 0.5)
    assert not any(context.writer.missing(node) for node in (drilled, sound))


@case("ahead-standby-leader-drilled-remote-returns")
def standby_leader_drilled_remote_returns(context):
    site = drilled_standby_leader(context)
    assert site[0].rest("/config", "PATCH", {"standby_cluster": {"port": 5432}})[0] == 200
    for node in site:
        wait_for("the repair", lambda n=node: n.sql("select to_regclass('drill') from kept") == [(None,)], 120, 0.5)
        assert not context.writer.missing(node)
    wait_site(site)


@case("ahead-standby-leader-sound")
def standby_leader_sound(context):
    """The other member is the diverged one, and the alarm's reinit lets the promotion continue."""
    diverged, sound, *_ = stale_standby_leader(context)
    diverged.stop()
    assert standby_leader([sound]) is sound
    diverged.start()
    wait_kept(diverged)
    assert sound.rest("/config", "PATCH", {"standby_cluster": None})[0] == 200
    wait_promotion_blocked(sound)
    sound.ctl("reinit", diverged.name, "--force", "--wait")
    wait_for("the promotion", lambda: answers(sound, "/primary"), 90, 0.5)
    for node in (diverged, sound):
        assert wait_for("a session", lambda n=node: n.sql("select to_regclass('discarded') from kept"), 60) == [(None,)]
        assert not context.writer.missing(node)


@case("ahead-standby-leader-drilled-rival")
def standby_leader_drilled_rival(context):
    """The member with the later timeline lags too much to lead, so the other one must not wait for it."""
    drilled, sound = missed_rewind(context, segments=4)
    drilled.start()
    wait_kept(drilled)
    sound.stop()
    wait_for("its refusal", lambda: "maximum_lag_on_failover" in drilled.rest("/patroni")[1]["pgvigil"]["reason"], 60)
    sound.start()
    assert standby_leader([drilled, sound]) is sound
    assert sound.rest("/config", "PATCH", {"standby_cluster": {"port": 5432}})[0] == 200
    wait_for("the repair", lambda: drilled.sql("table kept"), 120, 0.5)
    wait_site([drilled, sound])
    assert sound.rest("/config", "PATCH", {"standby_cluster": {"port": 1}})[0] == 200
    sound.kill()
    standby_leader([drilled])
    assert drilled.rest("/config", "PATCH", {"standby_cluster": None})[0] == 200
    wait_for("the dismissal", lambda: drilled.ctl("dismiss", "member", sound.name, "--force"), 30, 0.5)
    wait_for("the promotion", lambda: answers(drilled, "/primary"), 60, 0.5)
    assert not context.writer.missing(drilled)
