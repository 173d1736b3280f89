"""A standby cluster of a plain server, and its promotion."""
from types import SimpleNamespace
from typing import Any

from lab.cluster import BIN, PASSWORDS, Node, wait_for
from lab.writer import Writer
from scenarios import Config, Context
from scenarios.standby_cluster import answers, wait_site

ARCHIVE = "cp %p /shared/%f.tmp && mv /shared/%f.tmp /shared/%f"
REMOTE = f"""set -e
cd /tmp; echo {PASSWORDS["postgres"]} >password
{BIN}/initdb -D old -U postgres --pwfile password -A scram-sha-256 --data-checksums >/dev/null
printf '%s\\n' "listen_addresses = '*'" "unix_socket_directories = '/tmp'" "wal_keep_size = 512MB" \\
    "archive_mode = on" "archive_command = '{ARCHIVE}'" >>old/postgresql.conf
printf '%s\\n' 'host all all all scram-sha-256' 'host replication all all scram-sha-256' >>old/pg_hba.conf
{BIN}/pg_ctl -D old -l old.log -w start
"""


class RemoteWriter(Writer):
    """For a server without a REST API."""

    def _worth_a_try(self, _node: Node) -> bool:
        return True


def follow_remote(context: Context, **section: Any) -> tuple[Node, Node, Node]:
    """A standby cluster of a remote under load. With `section`, it follows only the archive."""
    def edit(node: Node, config: Config) -> None:
        config["bootstrap"]["dcs"]["standby_cluster"] = {"host": node.cluster.witness.ip}
    cluster = context.make(shared=True, edit=edit)
    cluster.start()
    remote = cluster.witness
    remote.exec("sh", "-c", REMOTE)
    remote.sql(f"create role replicator login replication password '{PASSWORDS['replicator']}'")
    remote.sql(f"create role rewinder login superuser password '{PASSWORDS['rewinder']}'")
    context.writer = RemoteWriter(SimpleNamespace(data=[remote], wait_leader=lambda: remote, leader=lambda: remote))
    context.writer.start().wait_writes(30)
    leader, other = wait_site(cluster.data)
    cluster.wait_three_voters()
    if section:
        assert leader.rest("/config", "PATCH", {"standby_cluster": {"host": None, **section}})[0] == 200
        wait_site(cluster.data, "in archive recovery")
    return remote, leader, other


def wait_primary(nodes: list[Node]) -> Node:
    return wait_for("a primary", lambda: next((node for node in nodes if answers(node, "/primary")), None), 240, 0.2)


def wait_blocked(node: Node) -> None:
    def settled() -> bool:
        return answers(node, "/primary") or "promotion-blocked" in node.alarms()
    wait_for("the alarm", settled, 120, 0.3)
    assert node.sql("select pg_is_in_recovery()") == [(True,)], "promoted without the archive's WAL"
    assert "promote-cluster --accept-loss" in node.alarms()["promotion-blocked"]


def assert_complete(context: Context, primary: Node) -> None:
    missing = context.writer.missing(primary)
    assert not missing, f"{len(missing)} of {len(context.writer.acks)} acknowledged rows are missing"
    wait_for("the copy of standby_cluster is deleted", lambda: context.cluster.key("pgvigil/remote") is None, 30)
    assert "promotion-blocked" not in primary.alarms()


def remove_standby_cluster(node: Node) -> None:
    node.ctl("edit-config", "--force", "-s", "standby_cluster=null")
