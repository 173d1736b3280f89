"""pgvigil.tls on plain machines: a new cluster, and turning TLS on in a running one."""

import signal

from lab.cluster import wait_for
from lab.tls import put_files
from scenarios import evidence
from scenarios.certificates import Authority, assert_secure, use_mode, use_tls_in_test, wait_ready

from . import case


def restart(cluster, node, authority):
    node.stop()
    put_files(node.container, authority.issue(f"IP:{node.ip}"))
    node.configure(cluster.config_of(node))
    node.start()
    return wait_ready(cluster)


def quorum_warnings(cluster):
    return sum(node.logs().count("no quorum") for node in cluster.nodes)


@case("tls-online")
def online(context):
    """A foreign CA is refused; then TLS is turned on under load, survives a crash midway, and a cold start."""
    cluster = context.up()
    ours, foreign = Authority(context), Authority(context)
    first = wait_ready(cluster)
    standby = next(node for node in cluster.data if node is not first)
    writer = context.load()
    while_forming = quorum_warnings(cluster)
    use_mode(cluster, "require")
    restart(cluster, cluster.witness, foreign)
    restart(cluster, standby, ours)
    wait_for("the refusal", lambda: "tls-refused" in standby.alarms(), 20, 0.5)
    assert "plaintext" in standby.alarms()
    assert not first.alarms()
    assert first.name in standby.ctl("list")
    restart(cluster, cluster.witness, ours)
    wait_for("the refusal to end", lambda: "tls-refused" not in standby.alarms(), 20, 0.5)

    use_tls_in_test(cluster)
    assert restart(cluster, first, ours) is standby
    postmaster = standby.postmaster()
    wait_for("the first new peer URL", lambda: "https://" in cluster.etcd("member", "list"), 40, 0.5)
    assert cluster.witness.signal(r"^\S*pgvigil-sidecar", signal.SIGKILL)
    assert assert_secure(cluster) is standby
    assert standby.postmaster() == postmaster, "PostgreSQL was restarted"
    assert evidence.message("demote-before-expiry") not in standby.logs()
    assert quorum_warnings(cluster) == while_forming

    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:  # etcd's own data must suffice
        node.on_volume("find /var/lib/pgvigil -name tls.json -delete")
    cluster.start()
    assert_secure(cluster)
    context.settle()
    return f"{len(writer.acks)} rows"


@case("tls-auto-plaintext")
def auto_keeps_plaintext(context):
    """With mode auto a plaintext cluster warns and stays as it is: after a cold start, and with an empty witness."""
    cluster = context.up()
    authority = Authority(context)
    context.load()
    use_mode(cluster, "auto")
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.configure(cluster.config_of(node))
    for node in cluster.data:  # the witness has no certificate at all
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    cluster.witness.wipe("etcd")
    cluster.start()
    primary = wait_ready(cluster)
    assert all(list(node.alarms()) == ["plaintext"] for node in cluster.data)
    assert "https://" not in cluster.etcd("member", "list")
    assert primary.sql("show ssl") == [("off",)]
    context.settle()


@case("tls-auto-new")
def auto_secures_new_cluster(context):
    """With mode auto a new cluster uses TLS from the start, and a former primary rejoins over it."""
    cluster = context.make()
    authority = Authority(context)
    use_mode(cluster, "auto")
    use_tls_in_test(cluster)
    for node in cluster.nodes:
        node.configure(cluster.config_of(node))
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    cluster.start()
    wait_ready(cluster)
    primary = assert_secure(cluster)
    assert evidence.logged_alarm("plaintext") not in "".join(node.logs() for node in cluster.data)
    context.load()
    primary.kill()
    cluster.wait_leader(other_than=primary)
    primary.configure(cluster.default_config(primary))
    primary.start()
    wait_for("the refusal to start without TLS", lambda: "pgvigil.tls" in primary.logs(), 20, 0.5)
    primary.stop()
    primary.configure(cluster.config_of(primary))
    primary.start()
    context.settle()
