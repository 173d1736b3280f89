"""etcd set back or lost for good: where a person must decide (S6, E4)."""
import json
from concurrent.futures import ThreadPoolExecutor

from lab.cluster import DATA, wait_for
from scenarios.etcd import ACCEPT, ETCD_DATA
from scenarios.members import reason
from scenarios.tools import Patronictl

from . import case, now


def restore(cluster, snapshot, newest):
    """What the etcd handbook says: every member from the same snapshot, as a new cluster. The standby is stopped
    before the primary, which else hands over to it: then that one has the newest data."""
    members = ",".join(f"{v.name}=http://{v.ip}:2380" for v in cluster.voters)
    packed = cluster.voters[0].exec("base64", "-w0", snapshot)
    for node in sorted(cluster.nodes, key=lambda n: (n not in cluster.data, n is newest)):
        node.stop(30)
    for node in cluster.voters:
        node.on_volume(
            f"base64 -d > {DATA}/etcd/yesterday; rm -rf {ETCD_DATA}; tool=$(command -v etcdutl || command -v etcdctl); "
            f"$tool snapshot restore {DATA}/etcd/yesterday --name={node.name} --data-dir={ETCD_DATA} "
            f"--initial-cluster={members} --initial-advertise-peer-urls=http://{node.ip}:2380 "
            f"--initial-cluster-token=restored", stdin=packed, timeout=120)


@case("etcd-restored-from-snapshot")
def restored(context):
    """etcd restored from yesterday's snapshot: nobody leads until a person accepts it (S6)."""
    cluster = context.up(ttl=3)
    first = cluster.voters[0]
    snapshot = f"{DATA}/etcd/snapshot"
    first.exec("etcdctl", f"--endpoints=http://{first.ip}:2379", "snapshot", "save", snapshot)
    writer = context.load()
    # the day goes on: another leader, another /sync
    old = cluster.leader()
    candidate = next(n for n in cluster.data if n is not old)
    status, body = old.rest("/switchover", "POST", {"leader": old.name, "candidate": candidate.name}, timeout=30)
    assert status == 200, (status, body)
    cluster.wait_sync(60, standby=old)
    writer.wait_writes(30)
    newest = cluster.leader()
    restore(cluster, snapshot, newest)
    cluster.start()
    wait_for("etcd answers", lambda: cluster.key("initialize"), 60, 0.3)
    words = wait_for("a data node says what a person must do", lambda: ACCEPT in reason(newest) and reason(newest), 60, 0.2)
    began = now()
    tool = Patronictl(cluster)
    context.more.append(tool.close)
    wait_for("patronictl shows that it is no successor", lambda: "nofailover" in str(tool.members().get(
        newest.name, {}).get("Tags")), 20, 0.2)
    wait_for("three ttl passed", lambda: now() - began > 9, 20, 0.2)
    assert cluster.leader() is None and cluster.key("leader") is None, "somebody leads out of a restored etcd"
    out = newest.ctl("accept", "--force", newest.name)
    assert "accepted" in out, out
    wait_for(f"{newest} leads", lambda: cluster.leader() is newest, 60, 0.2)
    # the others only once that one is primary: their data are worth what the new leader's say
    for other in (n for n in cluster.data if n is not newest):
        other.ctl("accept", "--force", other.name)
    context.settle()
    return words[:110]


@case("quorum-lost-for-good")
def lost_for_good(context):
    """Two of three lost for good: nothing is acknowledged until a person orders recover-quorum; then it goes on."""
    cluster = context.up(ttl=3)
    writer = context.load()
    primary = cluster.leader()
    standby = next(n for n in cluster.data if n is not primary)
    primary.kill()
    cluster.witness.kill()
    began = now()
    wait_for("three ttl passed", lambda: now() - began > 9, 20, 0.2)
    assert writer.last_ack() < began + 0.5 and cluster.leader() is None
    said = wait_for("what a person must do", lambda: "recover-quorum" in standby.rest("/patroni")[1]["pgvigil"].get(
        "etcd", "") and standby.rest("/patroni")[1]["pgvigil"], 20, 0.2)
    assert "Aborted" in standby.ctl("recover-quorum", answers="yes\n", ok=False), "not the member's name"
    out = standby.ctl("recover-quorum", answers=f"{standby.name}\n")
    assert "has formed a quorum" in out, out
    wait_for(f"{standby} leads", lambda: cluster.leader() is standby, 60, 0.2)
    writer.wait_writes(60)
    for node in (primary, cluster.witness):
        node.recreate(empty=True)
    wait_for("three voters again", lambda: len(cluster.voters_started()) == 3, 90, 0.5)
    cluster.wait_sync(90, standby=primary)
    context.settle()
    return said["etcd"][:110]


@case("recover-quorum-beside-a-quorum")
def beside_a_quorum(context):
    """Only one etcd member is cut off: recover-quorum --force has it join the others, and founds no second cluster."""
    cluster = context.up(ttl=3)
    context.load()
    standby = next(n for n in cluster.data if n is not cluster.leader())
    others = [n for n in cluster.nodes if n is not standby]
    ident = others[0].rest("/pgvigil/etcd")[1]["cluster"]
    standby.cut_ports(others, (2380,))
    wait_for("its etcd hears nobody", lambda: "no quorum" in standby.rest("/pgvigil/etcd")[1]["says"], 30, 0.1)
    with ThreadPoolExecutor(1) as pool:
        order = pool.submit(standby.ctl, "recover-quorum", "--force", "--member", standby.name)
        try:
            wait_for("its data are set aside", lambda: "member.old-" in standby.exec("ls", ETCD_DATA), 30, 0.2)
        finally:
            standby.heal()
        out = order.result()
    assert "has rejoined" in out, out
    wait_for("three voters again", lambda: len(cluster.voters_started()) == 3, 90, 0.5)
    context.settle()
    clusters = {n.rest("/pgvigil/etcd")[1]["cluster"] for n in cluster.voters}
    assert clusters == {ident}, (clusters, ident)
    return "one cluster"


@case("etcd-lost-everywhere")
def lost_everywhere(context):
    """Every member's etcd data are gone, PostgreSQL's are not: recover-quorum on the newest member, accept on both; settings
    and rows are there."""
    cluster = context.up(ttl=3, dcs={"maximum_lag_on_failover": 4242})
    writer = context.load()
    leader = cluster.leader()
    standby = next(n for n in cluster.data if n is not leader)
    for node in (cluster.witness, standby, leader):
        node.stop(30)
    for node in cluster.voters:
        node.wipe("etcd/data")
    cluster.start()
    wait_for("what a person must do", lambda: "recover-quorum" in leader.rest("/patroni")[1]["pgvigil"].get("etcd", ""),
             60, 0.2)
    assert "has formed a quorum" in leader.ctl("recover-quorum", "--force", "--member", leader.name)
    wait_for("the refusal", lambda: ACCEPT in reason(leader), 60, 0.2)
    assert cluster.leader() is None, "somebody leads before a person has accepted the new etcd"
    assert "accepted" in leader.ctl("accept", "--force", leader.name)
    wait_for(f"{leader} leads", lambda: cluster.leader() is leader, 60, 0.2)
    wait_for("three voters again, by themselves", lambda: len(cluster.voters_started()) == 3, 60, 0.2)
    wait_for(f"{standby} sees the new etcd", lambda: standby.rest("/patroni")[1]["pgvigil"].get("reason"), 60, 0.2)
    standby.ctl("accept", "--force", standby.name)
    cluster.wait_sync(90, standby=standby)
    assert json.loads(cluster.key("config"))["maximum_lag_on_failover"] == 4242, "the settings are not those of before"
    writer.wait_writes(30)
    context.settle()
    return "recovered by one order and two words"
