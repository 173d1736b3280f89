"""Members that address each other by name while DNS is down or slow."""
import os
import signal

from lab.cluster import wait_for
from lab.dns import NameServer, name_of
from lab.docker import docker, host_path
from lab.proc import SIDECAR
from lab.tls import CERTS, put_files
from scenarios import evidence
from scenarios.certificates import Authority
from scenarios.members import scratch, wait_renewals

from . import case, now, unharmed, within

TTL = 6


def up_with_names(context, tls=False, **options):
    """tls: etcd gets certificates that name neither localhost nor 127.0.0.1."""
    scheme = "https" if tls else "http"

    def edit(node, config):
        config["restapi"]["connect_address"] = f"{name_of(node)}:8008"
        if not node.witness:
            config["postgresql"]["connect_address"] = f"{name_of(node)}:5432"
        etcd = config["pgvigil"]["etcd"]
        for member, voter in zip(etcd["members"], node.cluster.voters, strict=True):
            host = name_of(voter)
            member.update(peer_url=f"{scheme}://{host}:2380", client_url=f"{scheme}://{host}:2379",
                          api_url=f"http://{host}:8008")
        if tls:
            etcd.update(ca=f"{CERTS}/ca.pem", cert=f"{CERTS}/server.pem", key=f"{CERTS}/server.key")

    resolv = scratch(context) / "resolv.conf"
    resolv.touch()
    resolv.chmod(0o644)
    cluster = context.make(ttl=TTL, edit=edit, docker_options=["-v", f"{host_path(resolv)}:/etc/resolv.conf:ro"],
                           **options)
    # With the default timeout of 5 s, a response that takes 5 s would be accepted or discarded at random.
    resolv.write_text(f"nameserver {cluster.subnet}.1\noptions timeout:6\n")
    server = NameServer(cluster)
    context.more.append(server.close)
    if tls:
        authority = Authority(context)
        for node in cluster.nodes:
            put_files(node.container, authority.issue(f"DNS:{name_of(node)},IP:{node.ip}"))
        cluster.etcd = lambda *argv: cluster.witness.exec(
            "etcdctl", f"--endpoints=https://{cluster.witness.ip}:2379", f"--cacert={CERTS}/ca.pem",
            f"--cert={CERTS}/server.pem", f"--key={CERTS}/server.key", *argv)
    cluster.start()
    primary = cluster.wait_healthy()
    return server, primary, next(node for node in cluster.data if node is not primary)


@case("dns-down-standby-frozen", short=True)
def down_and_frozen(context):
    """DNS is down and the standby's node, the raft leader, freezes: the primary keeps its lease and takes writes."""
    server, primary, standby = up_with_names(context)
    writer = context.load()
    postmaster = primary.postmaster()
    context.cluster.move_raft_leader(standby)
    server.delay = None
    wait_renewals(primary, 4)  # longer than an address is cached
    docker("pause", standby.container)
    try:
        wait_renewals(primary, 6)
        writer.wait_writes(20)
        assert primary.postmaster() == postmaster, "the primary was restarted"
    finally:
        docker("unpause", standby.container)
    assert server.impaired
    server.delay = 0
    assert context.settle() is primary


@case("dns-down-rewind-and-clone")
def down_and_repaired(context):
    """Both repairs reach the leader at its known address."""
    server, old, new = up_with_names(context)
    context.load()
    server.delay = None
    new.cut_wal(old)
    old.sql("create table lonely ()", options="-c synchronous_commit=local")
    os.kill(old.postmaster(), signal.SIGKILL)
    assert context.cluster.wait_leader(60, other_than=old) is new
    new.heal()
    context.cluster.wait_sync(standby=old)
    assert evidence.planned(old, "pg_rewind") and not evidence.planned(old, "move data aside")
    assert old.rest("/reinitialize", "POST", {}, timeout=10)[0] == 200
    wait_for("the clone", lambda: "plan: clone again completed" in old.logs(), 90, 0.5)
    assert context.settle() is new and server.impaired
    server.delay = 0


@case("dns-down-sidecar-restarted-tls")
def down_and_restarted(context):
    """A sidecar that starts without DNS reaches its own etcd over TLS and adopts the running primary."""
    server, primary, _ = up_with_names(context, tls=True)
    writer = context.load()
    wait_renewals(primary, 4)
    postmaster, began = primary.postmaster(), now()
    server.delay = None
    assert primary.signal(SIDECAR, signal.SIGKILL) == 1
    wait_renewals(primary, 6)
    result = unharmed(writer, primary, postmaster, began)
    assert server.impaired
    server.delay = 0
    assert context.settle() is primary
    return result


def fail_over_without_dns(context, fault, recover, bound, raft_leader_there=False):
    """The standby's WAL receiver reconnects after the fault, and a promotion would wait for its look-up."""
    server, primary, standby = up_with_names(context)
    writer = context.load()
    server.delay = None
    wait_renewals(primary, 4)
    if raft_leader_there:
        context.cluster.pin_raft_leader(primary)
    began = now()
    fault(primary)
    assert context.cluster.wait_leader(40, other_than=primary) is standby
    writer.wait_writes(40)
    gap = writer.gap(began - 1)
    assert "could not translate host name" not in standby.logs(), "the promotion waited for a look-up"
    if primary.running:
        evidence.assert_handed_over(primary)
    assert server.impaired
    server.delay = 0
    recover(primary)
    context.settle()
    return within("write gap", gap, bound)


@case("dns-down-postmaster-killed")
def down_and_postmaster_killed(context):
    """DNS is down and the primary's postmaster is killed: the standby is promoted as fast as with DNS."""
    return fail_over_without_dns(context, lambda node: os.kill(node.postmaster(), signal.SIGKILL), lambda _: None, 2)


@case("dns-down-node-killed")
def down_and_node_killed(context):
    """DNS is down and the primary's node is lost with the raft leader: writes resume within ttl + 4 s."""
    def lose(node):
        node.cut()
        node.kill()

    # The raft election extends the lease, so wal_receiver_timeout expires before it.
    return fail_over_without_dns(context, lose, lambda node: node.start(), TTL + 4, raft_leader_there=True)


@case("dns-slow-node-restarted")
def slow(context):
    """Every look-up takes 5 s: a restarted node starts PostgreSQL and becomes the synchronous standby again."""
    server, primary, standby = up_with_names(context)
    context.load()
    postmaster = primary.postmaster()
    server.delay = 5
    standby.stop()
    wait_for("the standby has left /sync", lambda: not context.cluster.sync_standbys(), 20, 0.3)
    began = now()
    standby.start()
    wait_for("PostgreSQL on the restarted node", lambda: standby.sql("SELECT 1"), 30, 0.3)
    started = now() - began
    assert context.settle(timeout=60) is primary and primary.postmaster() == postmaster
    assert server.impaired
    return f"PostgreSQL after {started:.1f} s, synchronous after {now() - began:.1f} s"


@case("dns-stale-upstream")
def stale_upstream(context):
    """Stale DNS leads a standby to another standby, or to itself. It returns to the primary once DNS is right."""
    server, primary, wrong = up_with_names(context, data=3)
    context.load(lanes=1)
    strayed = next(node for node in context.cluster.data if node not in (primary, wrong))

    def wait_stream_from(node):
        wait_for(f"a stream from {node}",
                 lambda: (strayed.name,) in node.sql("select application_name from pg_stat_replication"), 60, 0.5)
    context.compare_copies()
    primary.rest("/config", "PATCH", {"synchronous_mode": False, "postgresql": {"use_slots": False}})
    wait_for("a stream without a slot", lambda: strayed.sql("show primary_slot_name") == [("",)], 30)
    for upstream in (wrong, strayed):
        server.addresses[name_of(primary)] = upstream.ip
        strayed.stop()
        strayed.start()
        wait_stream_from(upstream)
        server.addresses[name_of(primary)] = primary.ip
        wait_stream_from(primary)
    context.settle(sync=False)
