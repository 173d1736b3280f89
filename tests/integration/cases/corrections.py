"""Mistakes can be corrected while the cluster is not working."""
from lab.cluster import DATA, wait_for

from . import case

SCRIPT = f"{DATA}/init.sql"


@case("post-bootstrap-corrected")
def post_bootstrap_corrected(context):
    """The alarm has the SQL error but not the statement; the corrected script completes the bootstrap."""
    def edit(_node, config):
        config["bootstrap"]["post_bootstrap"] = f"psql -X -v ON_ERROR_STOP=1 -f {SCRIPT}"
    cluster = context.make(edit=edit)
    for node in cluster.data:
        node.on_volume(f"cat >{SCRIPT}", stdin="create role shop password 's3cret' logn;")
    cluster.start()
    primary = cluster.wait_leader()
    message = wait_for("the alarm", lambda: primary.alarms().get("bootstrap-failed"), 30)
    assert 'unrecognized role option "logn"' in message, message
    assert "s3cret" not in str(primary.rest("/patroni"))
    context.load()
    primary.exec("sed", "-i", "s/logn/login/", SCRIPT)
    context.settle()
    wait_for("the alarm to clear", lambda: not primary.alarms(), 15)


@case("config-patched-without-leader")
def config_patched_without_leader(context):
    """Every member, including the witness, accepts PATCH /config while there is no leader."""
    cluster = context.up()
    context.load()
    primary = cluster.wait_leader()
    assert primary.rest("/config", "PATCH", {"pause": True})[0] == 200
    wait_for("the pause", lambda: all(node.rest("/patroni")[1].get("pause") for node in cluster.data), 15)
    primary.stop()
    primary.start()
    wait_for("the member to rejoin", lambda: len(cluster.voters_started()) == 3 and not cluster.key("leader"), 60)
    for count, node in enumerate(cluster.nodes, 10):
        status, config = node.rest("/config", "PATCH", {"max_timelines_history": count}, timeout=10)
        assert status == 200 and config["max_timelines_history"] == count, (node, status, config)
    assert cluster.key("leader") is None
    assert cluster.witness.rest("/config", "PATCH", {"pause": None}, timeout=10)[0] == 200
    context.settle()
