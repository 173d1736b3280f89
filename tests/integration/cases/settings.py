"""Settings and what is refused."""
import psycopg2

from lab.cluster import wait_for

from . import case, now, unharmed

GUEST = "host all guest 0.0.0.0/0"


def hba_of_the_cluster(_, config):
    """The lines of pg_hba stand in the cluster's settings: a node's own would go over them."""
    own = config.get("postgresql", {}).pop("pg_hba", None)
    if own:
        config["bootstrap"]["dcs"]["postgresql"]["pg_hba"] = [f"{GUEST} trust", *own]


def answer_to_guest(node):
    """What the server says to the user guest; "": it is let in."""
    try:
        node.connect(user="guest").close()
        return ""
    except psycopg2.OperationalError as error:
        return str(error)


def refused_by_reload(cluster, writer, primary):
    """A line of pg_hba that refuses a user takes effect on each node, and nothing else happens."""
    primary.sql("create role guest login")
    for node in cluster.data:
        wait_for(f"{node} lets the guest in", lambda n=node: not answer_to_guest(n), 20, 0.2)
    began, postmasters = now(), [node.postmaster() for node in cluster.data]
    lines = primary.rest("/config")[1]["postgresql"]["pg_hba"]
    assert lines[0] == f"{GUEST} trust", lines
    status, _ = primary.rest("/config", "PATCH", {"postgresql": {"pg_hba": [f"{GUEST} reject", *lines[1:]]}})
    assert status == 200, status
    for node in cluster.data:
        wait_for(f"{node} refuses the guest", lambda n=node: "rejects connection" in answer_to_guest(n), 20, 0.2)
    writer.wait_writes(10)
    unharmed(writer, primary, postmasters[cluster.data.index(primary)], began)
    assert [node.postmaster() for node in cluster.data] == postmasters, "Postgres was restarted"


@case("settings-reload-and-restart", short=True)
def settings(context):
    """Reload-only parameters and pg_hba take effect; a restart-only one shows as pending restart until it is restarted."""
    cluster = context.up(edit=hba_of_the_cluster)
    primary = cluster.leader()
    status, _ = primary.rest("/config", "PATCH", {"postgresql": {"parameters": {"work_mem": "7MB",
                                                                                "max_connections": 80}}})
    assert status == 200, status
    for node in cluster.data:
        wait_for(f"work_mem on {node}", lambda n=node: n.sql("show work_mem")[0][0] == "7MB", 20)
        wait_for(f"pending restart on {node}", lambda n=node: n.rest("/patroni")[1].get("pending_restart"), 20)
        assert node.sql("show max_connections")[0][0] == "60"
    refused_by_reload(cluster, context.load(), primary)
    standby = next(n for n in cluster.data if n is not primary)
    for node in (standby, primary):
        status, body = node.rest("/restart", "POST", {}, timeout=60)
        assert status == 200, (node, status, body)
        wait_for(f"max_connections on {node}", lambda n=node: n.sql("show max_connections")[0][0] == "80", 30)
    context.settle()
    return "work_mem and pg_hba by reload, max_connections by restart"
