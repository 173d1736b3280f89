"""etcd away everywhere, with and without the two ways round the lease: failsafe_mode (L6) and pause (L8)."""
import json
import signal

from lab.cluster import wait_for
from lab.proc import SIDECAR
from scenarios import evidence
from scenarios.etcd import ETCD, freeze_etcd, pause, thaw_etcd, wait_failsafe
from scenarios.members import freeze_supervisor_and_kill, other_than, roles, thaw_supervisor, wait_reason, wait_renewals

from . import case, now, unharmed, within

OFF = {"failsafe_mode": False}


def wait_until(at):
    wait_for("the time has passed", lambda: now() > at, at - now() + 20, 0.2)


def metric(node, name):
    line = next(li for li in node.rest("/metrics")[1].splitlines() if li.startswith(name + "{"))
    return float(line.split()[-1])


def etcd_away(context, ttl, seconds, **options):
    """etcd stands still everywhere under load; the primary, its postmaster and when it began."""
    cluster = context.up(ttl=ttl, **options)
    writer = context.load()
    primary = cluster.leader()
    return cluster, writer, primary, primary.postmaster(), seconds


def stepped_down(context, ttl, seconds):
    cluster, writer, primary, _, _ = etcd_away(context, ttl, seconds, dcs=OFF)
    began = freeze_etcd(cluster)
    wait_until(began + seconds)
    last = writer.last_ack()
    thaw_etcd(cluster)
    assert last < began + ttl, f"writes went on {last - began:.1f} s without etcd"
    writer.wait_writes(60)
    context.settle()
    return f"last commit {last - began:.1f} s after etcd stood still on {primary}"


@case("etcd-stopped-60s")
def etcd_stopped(context):
    """etcd stopped everywhere for 60 s, failsafe off: the primary steps down in time (L2), all comes back by itself."""
    return stepped_down(context, 10, 60)


@case("etcd-stopped-20s")
def etcd_stopped_3(context):
    """The same at ttl 3 for 20 s."""
    return stepped_down(context, 3, 20)


def failsafe(context, ttl, seconds, restart_standby=False):
    cluster, writer, primary, postmaster, _ = etcd_away(context, ttl, seconds)
    standby = other_than(cluster, primary)
    wait_failsafe(cluster)
    began = freeze_etcd(cluster)
    wait_for("the primary says that failsafe holds it",
             lambda: metric(primary, "patroni_failsafe_mode_is_active") == 1, ttl + 5, 0.2)
    assert primary.rest("/failsafe")[0] == 200
    wait_until(began + seconds)
    assert primary.rest("/primary")[0] == 200 and standby.rest("/replica")[0] == 200
    assert metric(standby, "patroni_failsafe_mode_is_active") == 1
    if restart_standby:
        assert standby.signal(SIDECAR, signal.SIGKILL) >= 1
        seconds += 2 * ttl
        wait_until(began + seconds)
    thaw_etcd(cluster)
    wait_for("a renewal counts again", lambda: metric(primary, "patroni_failsafe_mode_is_active") == 0, 60, 0.2)
    back = now()
    wait_until(back + 2 * ttl)
    words = unharmed(writer, primary, postmaster, began, now() - 0.5)
    context.settle()
    return f"{words} in {seconds} s without etcd and after"


@case("failsafe-etcd-stopped-60s")
def failsafe_60(context):
    """etcd stopped everywhere for 60 s, default settings: every member acknowledges the primary, no write fails (L6).
    Then, still without etcd, the standby's sidecar is killed and restarted: it acknowledges again."""
    return failsafe(context, 10, 60, restart_standby=True)


@case("failsafe-etcd-stopped-20s", short=True)
def failsafe_20(context):
    """The same at ttl 3 for 20 s."""
    return failsafe(context, 3, 20)


@case("failsafe-member-silent")
def failsafe_member_silent(context):
    """etcd stopped everywhere, failsafe on, one member's REST not reachable: the primary steps down in time (L2)."""
    cluster, writer, primary, _, _ = etcd_away(context, 3, 15)
    wait_failsafe(cluster)
    other_than(cluster, primary).cut_ports([primary], [8008])
    began = freeze_etcd(cluster)
    wait_until(began + 15)
    last = writer.last_ack()
    thaw_etcd(cluster)
    other_than(cluster, primary).heal()
    assert last < began + 3, f"writes went on {last - began:.1f} s without etcd and without an acknowledgement"
    writer.wait_writes(60)
    context.settle()
    return f"last commit {last - began:.1f} s after etcd stood still"


@case("failsafe-cut-from-etcd")
def failsafe_cut(context):
    """The primary alone is cut off from etcd, failsafe on: the standby sees a quorum and refuses, then takes over."""
    cluster, writer, primary, _, _ = etcd_away(context, 3, 0)
    wait_failsafe(cluster)
    standby = other_than(cluster, primary)
    cluster.move_raft_leader(cluster.witness)
    began = now()
    primary.cut_ports([standby, cluster.witness], [2379, 2380])
    cluster.wait_leader(30, other_than=primary)
    writer.wait_writes(30)
    gap = writer.gap(began - 1)
    primary.heal()
    words = within("write gap", gap, 2 * 3 + 2)
    context.settle()
    return words


def wait_listed(cluster, *nodes):
    wait_for(f"/failsafe to list {nodes}",
             lambda: set(json.loads(cluster.key("failsafe"))) == {node.name for node in nodes}, 30, 0.2)


@case("failsafe-lone-primary")
def lone_primary(context):
    """A primary without its standby has nobody to ask: it is fenced, and the returning standby can be promoted by hand."""
    cluster = context.up(ttl=3)
    context.load().stop()
    primary, standby = roles(cluster)
    wait_failsafe(cluster)
    standby.stop()
    wait_listed(cluster)
    began = now()
    primary.cut([standby, cluster.witness])
    wait_for("the end of the primary", lambda: primary.postmaster() is None, 30, 0.05)
    words = within("time to fence", now() - began, cluster.ttl)
    standby.start()
    wait_reason(standby, "/sync does not name this member")
    standby.ctl("failover", "--candidate", standby.name, "--force")
    primary.heal()
    context.load()
    assert context.settle() is standby
    return words


@case("failsafe-only-voter")
def only_voter(context):
    """The only voter of a managed etcd writes on while that etcd stands still."""
    def edit(_, config):
        del config["pgvigil"]["etcd"]["members"][1:]
    cluster = context.make(data=1, ttl=3, edit=edit)
    primary, = cluster.data
    cluster.voters = [primary]
    cluster.start([primary])
    cluster.wait_leader(90)
    writer = context.load()
    wait_failsafe(cluster)
    postmaster, began = primary.postmaster(), freeze_etcd(cluster)
    writer.wait_writes(30, after=began + 3 * cluster.ttl)
    primary.signal(ETCD, signal.SIGCONT)
    wait_for("a renewal", lambda: metric(primary, "patroni_failsafe_mode_is_active") == 0, 60, 0.2)
    wait_renewals(primary, 4)
    return unharmed(writer, primary, postmaster, began)


@case("failsafe-unlisted-candidate")
def unlisted_candidate(context):
    """A member that was away returns after the loss of both others. The failover to it needs --dead for each of them."""
    cluster = context.up(data=3, ttl=3)
    context.load().stop()
    away, = (node for node in cluster.data if node not in cluster.voters)
    lost = [node for node in cluster.data if node is not away]
    wait_failsafe(cluster)
    away.stop()
    wait_listed(cluster, *lost)
    for node in lost:
        freeze_supervisor_and_kill(node)
    away.start()
    wait_reason(away, "/sync does not name this member")
    failover = ("failover", "--candidate", away.name, "--force")
    first, second = (["--dead", node.name] for node in lost)
    assert f"add {' '.join(first + second)}" in away.ctl(*failover, ok=False)
    assert f"add {' '.join(second)}" in away.ctl(*failover, *first, ok=False)
    assert cluster.leader() is None
    away.ctl(*failover, *first, *second)
    for node in lost:
        thaw_supervisor(node)
    wait_failsafe(cluster)
    context.load()
    assert context.settle() is away


def paused(context, ttl, seconds, failsafe_mode=False):
    cluster, writer, primary, postmaster, _ = etcd_away(context, ttl, seconds, dcs={"failsafe_mode": failsafe_mode})
    if failsafe_mode:
        wait_failsafe(cluster)
    pause(cluster)
    began = freeze_etcd(cluster)
    wait_until(began + seconds)
    thaw_etcd(cluster)
    wait_for("the leader key is there", lambda: cluster.key("leader") == primary.name, 60, 0.5)
    wait_until(now() + 2 * ttl)
    words = unharmed(writer, primary, postmaster, began, now() - 0.5)
    pause(cluster, False)
    context.settle()
    assert cluster.leader() is primary and primary.postmaster() == postmaster
    return f"{words} in {seconds} s without etcd and after"


@case("pause-etcd-stopped-60s")
def paused_60(context):
    """etcd stopped everywhere for 60 s in pause, failsafe off: Postgres runs on as primary and takes writes (L8)."""
    return paused(context, 10, 60)


@case("pause-etcd-stopped-20s", short=True)
def paused_20(context):
    """The same at ttl 3 for 20 s."""
    return paused(context, 3, 20)


@case("failsafe-and-pause-etcd-stopped-20s")
def paused_and_failsafe(context):
    """Both ways round the lease at once, etcd stopped everywhere for 20 s: no write fails (L6, L8)."""
    return paused(context, 3, 20, failsafe_mode=True)


@case("pause-sidecar-killed")
def paused_sidecar_killed(context):
    """The primary's sidecar is killed in pause for longer than the ttl: Postgres runs on, the standby does not race;
    the new sidecar takes the key anew. Then the pause ends, and L3 is in force again."""
    cluster, writer, primary, postmaster, _ = etcd_away(context, 3, 10)
    pause(cluster)
    began = now()
    freeze_supervisor_and_kill(primary)
    wait_for("the leader key is gone", lambda: cluster.key("leader") is None, 20, 0.2)
    wait_until(began + 10)
    standby = other_than(cluster, primary)
    assert standby.sql("select pg_is_in_recovery()") == [(True,)]
    thaw_supervisor(primary)
    wait_for("the new sidecar has the key", lambda: cluster.key("leader") == primary.name, 30, 0.2)
    words = unharmed(writer, primary, postmaster, began, now() - 0.5)
    pause(cluster, False)
    freeze_supervisor_and_kill(primary)
    cluster.wait_leader(30, other_than=primary)
    thaw_supervisor(primary)
    context.settle()
    return words


@case("pause-ends-while-cut-off")
def pause_ends(context):
    """The pause ends while the last leader is cut off and runs without a deadline: nobody takes the key; it comes
    back and is the leader still. A person's failover is the way out where it does not."""
    cluster, writer, primary, postmaster, _ = etcd_away(context, 3, 12)
    standby = other_than(cluster, primary)
    pause(cluster)
    began = now()
    primary.cut_ports([standby, cluster.witness], [2379, 2380, 8008])
    wait_for("the leader key is gone", lambda: "null" in str(standby.rest("/cluster")[1]) or
             not any(m["role"] == "leader" for m in standby.rest("/cluster")[1]["members"]), 20, 0.2)
    status, _ = standby.rest("/config", "PATCH", {"pause": None})
    assert status == 200, status
    wait_until(began + 12)
    reason = standby.rest("/patroni")[1]["pgvigil"]["reason"]
    assert "has not seen the pause end" in reason, reason
    assert standby.sql("select pg_is_in_recovery()") == [(True,)]
    primary.heal()
    wait_for("the leader has the key again", lambda: cluster.key("leader") == primary.name, 30, 0.2)
    words = unharmed(writer, primary, postmaster, began, now() - 0.5)
    wait_for("the lift is over", lambda: not json.loads(cluster.key("pgvigil/release")).get("lifted"), 20, 0.2)
    context.settle()
    return words


def stopped_in_pause(cluster, writer, standby):
    """The standby's node is stopped and started: writes go on, its Postgres stays down until a person restarts it."""
    began = now()
    standby.stop()
    wait_until(now() + 2)
    words = within("longest pause between writes without the standby", writer.gap(began, now()), 1.0)
    standby.start()
    wait_for(f"{standby} says that the pause keeps it down",
             lambda: "paused" in standby.rest("/patroni")[1]["pgvigil"]["reason"], 30, 0.2)
    status, text = standby.rest("/restart", "POST", {}, timeout=60)
    assert status == 200, f"restart of a Postgres that is down: {status} {text}"
    started = standby.postmaster()
    cluster.wait_sync(30, standby)
    assert standby.postmaster() == started, "it was started and then restarted"
    return words


@case("pause-for-maintenance")
def pause_for_maintenance(context):
    """What a pause is for: the standby's node is stopped, started and restarted by hand, then the primary is switched over
    and follows; settings come to effect."""
    cluster = context.up(ttl=10)
    writer = context.load()
    primary = cluster.leader()
    standby = other_than(cluster, primary)
    pause(cluster)
    words = stopped_in_pause(cluster, writer, standby)
    began = now()
    status, text = primary.rest("/switchover", "POST", {"leader": primary.name, "candidate": standby.name}, timeout=60)
    assert status == 200, f"switchover in pause: {status} {text}"
    cluster.wait_sync(60, primary)
    evidence.assert_handed_over(primary)
    words += ", " + within("switchover", writer.gap(began - 1), 1.0)
    status, _ = standby.rest("/config", "PATCH", {"postgresql": {"parameters": {"work_mem": "7MB"}}})
    assert status == 200, status
    wait_for("the setting is in effect on both",
             lambda: all(n.sql("show work_mem") == [("7MB",)] for n in cluster.data), 20, 0.2)
    pause(cluster, False)
    context.settle()
    return words
