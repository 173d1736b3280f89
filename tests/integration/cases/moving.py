"""Clusters that were there before us: docs/install/migration.md."""
import json

from clusters import ClusterOnEtcd, PatroniCluster, wait_ready

from lab.cluster import BIN, DATA, IMAGE, PASSWORDS, wait_for
from scenarios import evidence
from scenarios.etcd import theirs_etcd

from . import case, now

ROWS = 1000


def make_rows(node):
    node.sql(f"create table moved as select generate_series(1, {ROWS}) as n")


def rows_are_there(cluster):
    for node in cluster.data:
        assert node.sql("select count(*) from moved") == [(ROWS,)], f"rows are missing on {node}"


def reason(node):
    return node.rest("/patroni", timeout=1)[1].get("pgvigil", {}).get("reason", "")


def standalone(node, config=None):
    """A PostgreSQL of its own on the volume of a node that does not run yet, with rows, stopped in order; as Patroni
    leaves it where `config` is given."""
    kept = f"cat > {DATA}/pg/data/patroni.dynamic.json" if config else ":"
    slot = "-c \"select pg_create_logical_replication_slot('theirs', 'pgoutput')\"" if config else ""
    node.on_volume(
        f"export PATH={BIN}:$PATH; mkdir -p {DATA}/pg; echo {PASSWORDS['postgres']} > /tmp/pw; "
        f"initdb -D {DATA}/pg/data -U postgres --pwfile=/tmp/pw --auth=scram-sha-256 >/dev/null; "
        f"pg_ctl -D {DATA}/pg/data -o '-k /tmp -c wal_level=logical' -w start >/dev/null; "
        f"PGPASSWORD={PASSWORDS['postgres']} psql -qh /tmp -U postgres "
        f"-c 'create table moved as select generate_series(1, {ROWS}) as n' {slot}; "
        f"pg_ctl -D {DATA}/pg/data -w stop >/dev/null; {kept}", stdin=json.dumps(config or {}))


def identifier(node):
    return str(node.sql("select system_identifier from pg_control_system()")[0][0])


@case("moved-from-patroni", short=True)
def from_patroni(context):
    """Patroni's cluster, its data directories and its etcd: the same nodes go on under pgvigil, synchronous as before."""
    theirs = context.cluster = PatroniCluster(context.name, context.lane, IMAGE, latest=False)
    theirs.make()
    theirs.start()
    leader = wait_ready(theirs)
    make_rows(leader)
    system = identifier(leader)
    for node in sorted(theirs.data, key=lambda n: n is leader):
        node.stop()
        node.remove(volume=False)

    ours = context.cluster = ClusterOnEtcd(context.name, context.lane, ttl=20)
    edit = ours.edit

    def on_their_data(node, config):
        edit(node, config)
        config["postgresql"]["data_dir"] = f"{DATA}/bench"
        config["pgvigil"]["state_dir"] = f"{DATA}/pgvigil"
    ours.edit = on_their_data
    ours.etcd = lambda *argv, **_: theirs_etcd(theirs, *argv)
    ours.voters = []
    for node in ours.data:
        node.create()
    first = ours.node(leader.name)
    began = now()
    first.start()
    wait_for(f"{first} leads", lambda: ours.leader() is first, 60, 0.2)
    took = now() - began
    ours.start([n for n in ours.data if n is not first])
    ours.wait_sync(90)
    rows_are_there(ours)
    assert {identifier(n) for n in ours.data} == {system}
    assert not any(evidence.planned(n, "base backup") for n in ours.data), "a member was cloned"
    context.load()
    context.settle()
    return f"{first} led {took:.1f} s after its start; nobody was cloned"


@case("moved-to-managed-etcd")
def to_managed(context):
    """Data of before, on one node of three with managed etcd: nothing is guessed; recover-quorum, and the rest clones."""
    cluster = context.make(ttl=3)
    n1, n2 = cluster.data
    standalone(n2, {"ttl": 7, "pause": True, "synchronous_mode": True, "postgresql": {
        "use_slots": True, "use_pg_rewind": True, "parameters": {"wal_level": "logical"}}})
    cluster.start()
    words = wait_for("what a person must do", lambda: "recover-quorum" in n2.rest("/patroni")[1]["pgvigil"].get(
        "etcd", "") and n2.rest("/patroni")[1]["pgvigil"]["etcd"], 40, 0.2)
    out = n2.ctl("recover-quorum", "--force", "--member", n2.name)
    assert "has formed a quorum" in out, out
    wait_for(f"{n2} leads", lambda: cluster.leader() is n2, 60, 0.2)
    cluster.wait_healthy()
    rows_are_there(cluster)
    assert not evidence.planned(n1, "initdb"), "the empty node made a cluster of its own"
    assert json.loads(cluster.key("config"))["ttl"] == 7, "the kept settings were not taken over"
    assert n2.sql("select count(*) from pg_replication_slots where slot_name = 'theirs'") == [(1,)]
    context.load()
    context.settle()
    return words[:110]


@case("moved-to-empty-etcd")
def to_empty_etcd(context):
    """Two data directories of different clusters and an etcd that knows none: one leads with its rows, the other stays
    out, says why, and keeps its data; an empty node clones."""
    cluster = context.cluster = ClusterOnEtcd(context.name, context.lane, ttl=3)
    cluster.voters = []
    cluster.make()
    cluster.etcd = lambda *argv, **_: theirs_etcd(cluster, *argv)
    n1, n2 = cluster.data
    for node in cluster.data:
        standalone(node)
    cluster.start()
    leader = cluster.wait_leader(60)
    other = n2 if leader is n1 else n1
    words = wait_for("the other says why", lambda: evidence.rule(other) == "foreign-system" and reason(other), 40, 0.2)
    assert other.postmaster() is None
    other.exec("test", "-f", f"{DATA}/pg/data/PG_VERSION")
    other.stop()
    other.wipe("pg")
    other.start()
    cluster.wait_sync(90)
    rows_are_there(cluster)
    context.load()
    context.settle()
    return words[:110]
