"""Volumes that start at other addresses (E7): copies beside the running original, and members that move."""
import re
from types import SimpleNamespace

from lab import backup, released
from lab.cluster import BIN, DATA, IMAGE, Cluster, Node, wait_for
from lab.docker import docker, in_network_of, run
from lab.tls import put_files
from lab.writer import Writer
from scenarios.certificates import Authority, assert_secure, use_mode, use_tls_in_test
from scenarios.relocation import cluster_id, relocate, wait_held
from scenarios.standby_cluster import hosts, put_in_site_b, two_sites, wait_rows, wait_site

from . import case

TTL = 30  # a member is frozen while its volume is copied
ELSEWHERE = 100


def elsewhere(context, **options):
    """Members with the same names at other addresses of the same network. Nothing is created yet."""
    original = context.cluster
    other = Cluster(f"{original.name}-copy", context.lane, data=len(original.data), ttl=original.ttl,
                    edit=original.edit, **options)
    other.network = original.network
    for node in other.nodes:
        node.ip = f"{other.subnet}.{int(node.ip.split('.')[-1]) + ELSEWHERE}"
    other.destroy()
    context.more.append(other.destroy)
    return other


def create(context, nodes):
    for node in nodes:
        node.create()
        context.others.append(SimpleNamespace(name=f"{node.name}-copy", logs=node.logs))


def copy_volume(source: Node, target: Node) -> None:
    run("docker", "run", "--rm", "--user", "root", "--network", "none", "--entrypoint", "sh",
        "-v", f"{source.volume}:/from:ro", "-v", f"{target.volume}:/to", IMAGE, "-ec",
        "cp -a --sparse=always /from/. /to/", timeout=120)


def snapshot(context, source, other):
    """A crash-consistent copy of the volume. Returns the commits that were acknowledged before it."""
    before = SimpleNamespace(acks=list(context.writer.acks), table=context.writer.table)
    docker("pause", source.container)
    try:
        copy_volume(source, other.node(source.name))
    finally:
        docker("unpause", source.container)
    return before


def write_more(context):
    count = len(context.writer.acks)
    wait_for("further commits", lambda: len(context.writer.acks) > count + 50, 60)


class Packets:
    """Counts the packets that arrive in these containers from the senders' addresses."""

    def __init__(self, nodes, senders):
        self.nodes, self.sender = nodes, senders[0]
        addresses = ", ".join(node.ip for node in senders)
        for node in nodes:
            in_network_of(node.container, "nft", "-f", "-", stdin=(
                "add table inet copies\n"
                "add chain inet copies arrivals { type filter hook prerouting priority -500; }\n"
                f"add rule inet copies arrivals ip saddr {{ {addresses} }} counter\n"))

    @staticmethod
    def count(node):
        rules = in_network_of(node.container, "nft", "list", "table", "inet", "copies")
        return int(re.search(r"packets (\d+)", rules)[1])

    def assert_none(self):
        counts = {node.name: self.count(node) for node in self.nodes}
        assert not any(counts.values()), f"packets from the copy reached the original: {counts}"

    def assert_none_until_now(self):
        """The last check, which also shows that a packet would have been counted."""
        self.assert_none()
        self.sender.exec(f"{BIN}/pg_isready", "-h", self.nodes[0].ip, check=False)
        assert self.count(self.nodes[0]) > 0


def assert_works(copy, rows, leader):
    """It has the snapshot's rows, commits synchronously, and can change its leader."""
    assert copy.wait_healthy() is leader
    assert not Writer.missing(rows, leader)
    leader.sql("create table only_in_copy as select 1", timeout=60)
    standby = copy.node(copy.sync_standbys()[0])
    wait_for("a switchover", lambda: leader.ctl("switchover", "--force", "--candidate", standby.name, ok=None)
             and copy.leader() is standby, 90, 1)
    assert copy.wait_healthy() is standby
    assert standby.sql("table only_in_copy") == [(1,)]
    assert not Writer.missing(rows, standby)


def assert_original_untouched(context, primary):
    assert context.settle() is primary
    assert primary.sql("select to_regclass('only_in_copy')") == [(None,)]


@case("copy-beside-original")
def beside_original(context):
    """The data volumes are copied at different times, as into another namespace; the later, the standby's, leads."""
    cluster = context.make(ttl=TTL, dcs={"failsafe_mode": True}, shared=True)
    backup.enable(cluster, {"repo1-path": "/shared/repository"})
    cluster.start()
    backup.start(*cluster.data)
    primary = cluster.wait_healthy()
    standby = next(node for node in cluster.data if node is not primary)
    assert primary.rest("/config", "PATCH", {"postgresql": {"parameters": {"work_mem": "7MB"}}})[0] == 200
    backup.wait_backups(primary, ["full"], 180)
    context.load(pause=0.02)

    copy = elsewhere(context, docker_options=["-v", f"{cluster.name}-shared:/shared"])
    create(context, copy.nodes)
    snapshot(context, primary, copy)
    write_more(context)
    rows = snapshot(context, standby, copy)
    packets = Packets(cluster.nodes, copy.nodes)
    for node in copy.data:
        backup.configure(node, {"repo1-path": "/shared/repository"})
    copy.start()
    wait_held(copy.data, packets)
    backup.start(*copy.data)
    assert "pgvigilctl relocate copy" in copy.witness.ctl("doctor", ok=False)
    assert "nothing to do" in relocate(primary, "copy")
    copy.data[0].stop()
    copy.data[0].start()
    wait_held(copy.data, packets)

    leader = copy.node(standby.name)
    assert f"{standby.name} is the leader" in relocate(copy.witness, "copy")
    assert cluster_id(copy) != cluster_id(cluster)
    assert_works(copy, rows, leader)
    leader = copy.wait_leader()
    assert leader.sql("show work_mem") == [("7MB",)]
    assert "isolated" in leader.alarms()["backup-failing"]
    assert "isolated" in leader.ctl("backup", ok=False)
    assert not primary.exec("find", "/shared/repository", "-name", "0000000[2-9]*")
    assert len(backup.report(primary)["backups"]) == 1

    for node in copy.data:
        backup.configure(node, {"repo1-path": "/shared/own"})
    leader.ctl("edit-config", "--force", "-s", "isolated=null")
    wait_for("a pending restart", lambda: all(n.rest("/patroni")[1].get("pending_restart") for n in copy.data), 60, 0.5)
    leader.ctl("restart", "--pending", "--force")
    backup.wait_backups(copy.wait_healthy(), ["full"], 180)
    assert not primary.exec("find", "/shared/repository", "-name", "0000000[2-9]*")
    packets.assert_none_until_now()
    assert_original_untouched(context, primary)


@case("copy-of-released-volumes")
def of_released_volumes(context):
    """Volumes without a record of their addresses are recognised too, in a pod also those of a member without etcd."""
    cluster = context.up(data=3, ttl=TTL, image=released.node_image(IMAGE))
    primary = cluster.wait_leader()
    wait_for("all members to be ready", lambda: all(n.rest("/readiness")[0] == 200 for n in cluster.nodes), 120, 0.5)
    context.load(pause=0.02)
    copy = elsewhere(context)
    create(context, copy.voters)
    copy.docker_options = [*copy.docker_options, "-e", "KUBERNETES_SERVICE_HOST=127.0.0.1"]
    create(context, [copy.node("n3")])
    for node in cluster.nodes:
        if node is not primary:
            snapshot(context, node, copy)
    write_more(context)
    rows = snapshot(context, primary, copy)
    packets = Packets(cluster.nodes, copy.nodes)
    copy.start()
    wait_held(copy.nodes, packets)

    assert "n3 may have the newest data" in relocate(copy.node("n1"), "copy", ok=False)
    assert copy.leader() is None
    relocate(copy.node("n3"), "copy")
    assert cluster_id(copy) != cluster_id(cluster)
    assert_works(copy, rows, copy.node(primary.name))
    packets.assert_none_until_now()
    assert_original_untouched(context, primary)


@case("cloned-member")
def cloned_member(context):
    """A clone of one machine stays out with the original's configuration and with its own, until it has moved."""
    cluster = context.up(ttl=TTL)
    primary = cluster.wait_leader()
    standby = next(node for node in cluster.data if node is not primary)
    context.load(pause=0.02)
    other = elsewhere(context)
    clone = other.node(standby.name)
    create(context, [clone])
    snapshot(context, standby, other)
    packets = Packets(cluster.nodes, [clone])
    clone.configure(cluster.config_of(standby))
    clone.start()
    wait_held([clone], packets, "no longer belongs to this machine")

    clone.stop()
    other.voters = [clone if voter is standby else voter for voter in cluster.voters]
    clone.configure(other.config_of(clone))
    clone.start()
    wait_held([clone], packets)
    assert "a member of the original" in relocate(clone, "copy", ok=False)
    packets.assert_none_until_now()
    assert f"still runs at {standby.ip}" in relocate(clone, "moved", ok=False)
    wait_held([clone])

    before = cluster_id(cluster), cluster.key(f"pgvigil/data/{standby.name}")
    standby.stop()
    clone.stop()
    clone.on_volume(f"find {DATA} -mindepth 1 -delete")
    copy_volume(standby, clone)
    clone.start()
    wait_held([clone])
    relocate(clone, "moved")
    standby.ip, standby.container = clone.ip, clone.container
    wait_for("the new peer URL", lambda: clone.ip in cluster.etcd("member", "list"), 90, 0.5)
    cluster.witness.stop()
    cluster.witness.configure(cluster.config_of(cluster.witness))
    cluster.witness.start()
    assert cluster.wait_healthy() is primary
    assert (cluster_id(cluster), cluster.key(f"pgvigil/data/{standby.name}")) == before
    assert context.settle() is primary


@case("cluster-moved-with-tls")
def moved_with_tls(context):
    """All members of a cluster with TLS move at once. They form a new etcd cluster and go on archiving."""
    cluster = context.make(dcs={"postgresql": {"parameters": {"archive_mode": "on", "archive_command": "true"}}})
    authority = Authority(context)
    use_mode(cluster, "auto")
    use_tls_in_test(cluster)
    for node in cluster.nodes:
        node.configure(cluster.config_of(node))
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    cluster.start()
    cluster.wait_healthy()
    writer = context.load(pause=0.02)
    assert_secure(cluster)
    docker("kill", *(node.container for node in cluster.nodes))
    writer.stop()

    moved = elsewhere(context)
    use_tls_in_test(moved)
    create(context, moved.nodes)
    for node in moved.nodes:
        copy_volume(cluster.node(node.name), node)
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    moved.start()
    wait_held(moved.nodes)
    relocate(moved.node("n2"), "moved")
    leader = assert_secure(moved)
    assert not writer.missing(leader)
    assert leader.sql("show archive_command") == [("true",)]
    assert "nothing to do" in relocate(leader, "moved")


@case("copy-of-standby-cluster")
def of_standby_cluster(context):
    """With an external etcd a copy needs its own keys. That of a standby cluster does not follow the remote."""
    cluster, site_a, site_b = two_sites(context)
    writer = context.load(pause=0.02)
    write_more(context)
    rows = SimpleNamespace(acks=list(writer.acks), table=writer.table)
    wait_rows(writer, site_b)
    scope = "other"

    def edit(node, config):
        put_in_site_b(node, config, {"host": hosts(site_a), "port": 5432})
        config["scope"] = scope
        config["etcd3"] = {"hosts": [f"{cluster.witness.ip}:2379"]}
    copy = elsewhere(context)
    copy.edit = edit
    members = copy.data[2:]
    create(context, members)
    for node in site_b:
        snapshot(context, node, copy)
    packets = Packets(cluster.data, members)
    copy.start(members)
    wait_held(members, packets)
    assert "the original's keys" in relocate(members[0], "copy", ok=False)

    scope = "third"
    for node in members:
        node.stop()
        node.configure(copy.config_of(node))
        node.start()
    wait_held(members, packets)
    assert "n4 may have the newest data" in relocate(members[0], "copy", ok=False)
    relocate(members[1], "copy")
    leader = wait_for("a primary", lambda: next((n for n in members if n.rest("/primary")[0] == 200), None), 60)
    assert not Writer.missing(rows, leader)
    wait_for("a standby", lambda: leader.sql("select 1 from pg_stat_replication where state = 'streaming'"), 90, 0.5)
    packets.assert_none_until_now()
    wait_site(site_b)
    wait_rows(writer, site_b)
    context.settle()
