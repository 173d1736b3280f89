"""Members and timelines that only look like copies."""

from lab import backup
from lab.cluster import wait_for
from lab.docker import docker
from lab.tls import put_files
from scenarios.etcd import up_external
from scenarios.members import roles
from scenarios.relocation import cluster_id, relocate, wait_held
from scenarios.restore import Program, archive_all, fail_over, step, with_backups

from . import case


def use_hosts(cluster, host_of):
    def edit(node, config):
        config["restapi"]["connect_address"] = f"{host_of(node)}:8008"
        for member, voter in zip(config["pgvigil"]["etcd"]["members"], cluster.voters, strict=True):
            host = host_of(voter)
            member.update(
                peer_url=f"http://{host}:2380", client_url=f"http://{host}:2379", api_url=f"http://{host}:8008"
            )

    cluster.edit = edit


def restart(node):
    node.stop()
    node.configure(node.cluster.config_of(node))
    node.start()


def host_entries(context, domain, offset):
    numbers = {"n1": 11, "n2": 12, "w": 19}
    return [f"--add-host={name}.{domain}:10.213.{context.lane}.{n + offset}" for name, n in numbers.items()]


@case("addresses-become-names")
def addresses_become_names(context):
    """Names replace the IP addresses of the same machines, and the reverse. No member is held."""
    cluster = context.up(docker_options=host_entries(context, "test", 0))
    context.load(pause=0.02)
    primary, standby = roles(cluster)
    before = cluster_id(cluster)
    for host_of in (lambda node: f"{node.name}.test", lambda node: node.ip):
        use_hosts(cluster, host_of)
        for node in (standby, cluster.witness):
            restart(node)
            url = f"{host_of(node)}:2380"
            wait_for("the new peer URL", lambda url=url: url in cluster.etcd("member", "list"), 60, 0.5)
            assert cluster.wait_healthy() is primary
    assert cluster_id(cluster) == before
    assert fail_over(context) is standby
    context.settle()


@case("moved-beside-quorum")
def moved_beside_quorum(context):
    """One member changes to a second network of the same machines. It stays in the running etcd cluster."""
    cluster = context.make(docker_options=["--cap-add=NET_ADMIN", *host_entries(context, "a", 0),
                                           *host_entries(context, "b", 100)])
    use_hosts(cluster, lambda node: f"{node.name}.a")
    for node in cluster.nodes:
        restart(node)
    cluster.wait_healthy()
    context.load(pause=0.02)
    primary, standby = roles(cluster)
    before = cluster_id(cluster)
    use_hosts(cluster, lambda node: f"{node.name}.b")
    restart(standby)
    for node in cluster.nodes:
        second = f"{cluster.subnet}.{int(node.ip.split('.')[-1]) + 100}/24"
        node.exec("ip", "address", "add", second, "dev", "eth0", user="root")
    wait_held([standby])
    assert "a member of the original" in relocate(standby, "copy", ok=False)
    relocate(standby, "moved")
    assert cluster.wait_healthy() is primary
    cluster.wait_sync(standby=standby)
    assert cluster_id(cluster) == before
    assert fail_over(context) is standby
    context.settle()


@case("addresses-exchanged")
def addresses_exchanged(context):
    """With an external etcd, two members return with each other's address. Both keep their data."""
    cluster, etcd = up_external(context, ttl=10)
    writer = context.load(pause=0.02)
    primary, standby = roles(cluster)
    standby.stop()
    writer.wait_writes(60)
    primary.stop()
    primary.ip, standby.ip = standby.ip, primary.ip
    docker("rm", primary.container, standby.container)
    for node in cluster.data:
        node.create()
        put_files(node.container, {"ca.pem": etcd.files["ca.pem"]})
        node.start()
    wait_held(cluster.data)
    relocate(standby, "moved")
    relocate(primary, "moved")
    assert context.settle() is primary


@case("wrong-addresses-corrected")
def wrong_addresses_corrected(context):
    """Members that never had data are not held when their addresses are corrected."""
    cluster = context.make(docker_options=host_entries(context, "wrong", 100))
    use_hosts(cluster, lambda node: f"{node.name}.wrong")
    for node in cluster.nodes:
        restart(node)
        wait_for("the sidecar", lambda n=node: n.rest("/liveness")[0] == 200, 30)
    cluster.edit = None
    for node in cluster.nodes:
        restart(node)
    cluster.wait_healthy()
    context.load()
    context.settle()


@case("restore-after-partition")
def restore_after_partition(context):
    """A primary that is cut off archives WAL past the failover. A restore follows its successor."""
    cluster = with_backups(context)
    old, new = roles(cluster)
    step(cluster, "a")
    old.cut([new, cluster.witness])
    lost = "insert into steps values ('x'); select pg_walfile_name(pg_switch_wal())"
    last = [old.sql(lost, options="-c synchronous_commit=local")[0][0] for _ in range(5)][-1]
    wait_for("the abandoned WAL", lambda: new.exec("find", "/shared", "-name", f"{last}-*"), 60, 0.5)
    cluster.wait_leader(other_than=old)
    step(cluster, "b")
    archive_all(new)
    backup.wait_backups(new, ["full"])
    wait_for("a read of the repository", lambda: "foreign_timeline" in backup.report(new), 60)
    assert Program(cluster.witness).steps("--latest") == "ab"
    old.heal()
    context.settle()
