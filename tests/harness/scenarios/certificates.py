"""Certificates, and clusters that use TLS."""
import json

from lab import tls
from lab.cluster import Cluster, Node, wait_for
from lab.docker import CommandFailed
from lab.tls import AS_MEMBER, FILES
from scenarios import Context
from scenarios.members import scratch


class Authority(tls.Authority):
    def __init__(self, context: Context) -> None:
        super().__init__(scratch(context))


def etcdctl(node: Node, target: Node, scheme: str, *argv: str) -> str:
    endpoint = f"--endpoints={scheme}://{target.ip}:2379"
    return node.exec("etcdctl", endpoint, "--dial-timeout=1s", "--command-timeout=2s", *argv)


def can_write(node: Node, target: Node, scheme: str, *options: str) -> bool:
    try:
        return etcdctl(node, target, scheme, *options, "put", "/probe", "1") == "OK"
    except CommandFailed:
        return False


def use_mode(cluster: Cluster, mode: str) -> None:
    cluster.edit = lambda _, config: config["pgvigil"].update(tls={"mode": mode, **FILES})


def use_tls_in_test(cluster: Cluster) -> None:
    cluster.etcd = lambda *argv, **_: etcdctl(cluster.witness, cluster.witness, "https", *AS_MEMBER, *argv)  # type: ignore[method-assign]


def wait_ready(cluster: Cluster) -> Node:
    wait_for("all members to be ready", lambda: all(n.rest("/readiness")[0] == 200 for n in cluster.nodes), 90, 0.5)
    return cluster.wait_healthy()


def assert_secure(cluster: Cluster) -> Node:
    wait_for("the alarms to clear", lambda: not any(node.alarms() for node in cluster.data), 60, 0.5)
    primary = wait_ready(cluster)
    standby = next(node for node in cluster.data if node is not primary)
    members = json.loads(cluster.etcd("member", "list", "-w", "json"))["members"]
    assert [member["peerURLs"][0][:6] for member in members] == ["https:"] * 3
    for node in cluster.voters:
        wait_for(f"a write to {node} over TLS", lambda n=node: can_write(standby, n, "https", *AS_MEMBER), 10)
        assert not can_write(standby, node, "http"), f"{node} accepts plaintext"
    assert not can_write(standby, primary, "https", AS_MEMBER[0]), "etcd needs no client certificate"
    assert "sslmode='verify-full'" in standby.sql("show primary_conninfo")[0][0]
    assert primary.sql("select distinct ssl from pg_stat_ssl join pg_stat_replication using (pid)") == [(True,)]
    assert primary.name in standby.ctl("list")
    return primary
