"""synchronous_mode: quorum (design part 5, S8 and S9)."""
import signal

from lab.cluster import wait_for
from lab.proc import SIDECAR
from scenarios.standbys import up_quorum, wait_commits, wait_names, wait_voters
from scenarios.sync_choice import set_tags

from . import case, now, within


def configure(primary, **settings):
    assert primary.rest("/config", "PATCH", settings)[0] == 200


@case("quorum-failover")
def failover(context):
    """One voter lags without delaying commits. The primary is lost, and the other is promoted despite its priority."""
    cluster, old, (behind, ahead) = up_quorum(context, ttl=10)
    writer = context.writer
    set_tags(cluster, behind, {"failover_priority": 9})
    began = now()
    behind.cut_ports([old], [old.pg_port])
    wait_commits(writer, 50)
    stall = writer.gap(began)
    old.kill()
    assert cluster.sync_standbys() == [behind.name, ahead.name], "the silent voter was removed before the failover"
    assert cluster.wait_leader(30, other_than=old) is ahead
    behind.heal()
    writer.wait_writes(30)
    gap = writer.gap(began)
    old.start()
    wait_voters(cluster, ahead, [old, behind], 1)
    context.settle()
    return f"{within('stall with a silent voter', stall, 1)}, {within('write gap', gap, cluster.ttl + 1)}"


@case("quorum-too-few-voters")
def too_few_voters(context):
    """The only voter with the last commits is lost with the primary. The other waits; both restart and elect it."""
    cluster, old, voters = up_quorum(context, ttl=10)
    n3 = cluster.node("n3")
    if old is n3:  # n3 has no etcd member, so it can be lost together with one of the others
        assert old.rest("/switchover", "POST", {"leader": "n3"}, timeout=30)[0] == 200
        old = cluster.wait_leader(30, other_than=n3)
        voters = [node for node in cluster.data if node is not old]
        wait_voters(cluster, old, voters, 1)
    behind = next(node for node in voters if node is not n3)
    n3.sql("select pg_wal_replay_pause()")  # so that it has WAL to replay when it starts again
    assert old.signal(SIDECAR, signal.SIGSTOP)  # a later confirmed position would decide before the votes do
    behind.cut_ports([old], [old.pg_port])
    wait_commits(context.writer, 50)
    old.kill()
    n3.kill()
    wait_for(f"{behind} lacks votes", lambda: "too few voters" in behind.rest("/patroni")[1]["pgvigil"]["reason"], 30)
    assert cluster.key("leader") is None
    behind.stop()
    behind.start()
    n3.start()
    assert cluster.wait_leader(60) is n3
    old.start()
    wait_voters(cluster, n3, [old, behind], 1)
    context.settle()


@case("quorum-changes")
def changes(context):
    """Under load: the interfaces, another node count, a voter that leaves, other modes and back, a switchover."""
    cluster, primary, voters = up_quorum(context, ttl=5)
    first, second = voters
    for route, status in (("/quorum", 200), ("/read-only-quorum", 200), ("/sync", 503), ("/async", 503)):
        wait_for(f"{route} is {status}", lambda r=route, s=status: first.rest(r)[0] == s, 10)
    assert first.metric("patroni_quorum_standby") == 1 and first.metric("patroni_sync_standby") == 0
    assert sorted(m["role"] for m in cluster.view()["members"]) == ["leader", "quorum_standby", "quorum_standby"]
    assert primary.ctl("list").count("Quorum Standby") == 2
    assert "commits wait for any 1" in primary.ctl("doctor", ok=None)

    began = now()
    configure(primary, synchronous_node_count=2)
    wait_voters(cluster, primary, voters, 2)
    configure(primary, synchronous_node_count=1, synchronous_mode_strict=True)
    wait_voters(cluster, primary, voters, 1)
    set_tags(cluster, second, {"nosync": True})
    wait_voters(cluster, primary, [first], 1)
    configure(primary, synchronous_mode=True)
    wait_names(primary, first.name)
    set_tags(cluster, second, {})
    configure(primary, synchronous_mode="quorum", synchronous_mode_strict=False)
    wait_voters(cluster, primary, voters, 1)
    configure(primary, synchronous_mode=False)
    wait_names(primary, "")
    configure(primary, synchronous_mode="quorum")
    wait_voters(cluster, primary, voters, 1)
    gap = context.writer.gap(began)

    status, body = primary.rest("/switchover", "POST", {"leader": primary.name, "candidate": second.name}, timeout=30)
    assert status == 200 and cluster.wait_leader(30, other_than=primary) is second, body
    wait_voters(cluster, second, [primary, first], 1)
    context.settle()
    return within("longest stall of a change", gap, 1)
