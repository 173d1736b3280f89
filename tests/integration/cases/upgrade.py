"""The data of release 0.1.0 opens with this tree's programs."""
import json
import re

import pytest

from lab import released
from lab.cluster import IMAGE, wait_for
from lab.docker import CommandFailed
from scenarios.members import install_programs, roles

from . import case

CHECKSUM = "select count(*), md5(string_agg(value, '' order by id)) from before_upgrade"


def is_released(node):
    return "pgvigil_alarm_active" not in node.rest("/metrics")[1]


def identity(cluster):
    """What an upgrade must not change. A new data ID would mean that a member was cloned again."""
    return {key: cluster.key(key) for key in ("config", "initialize", "pgvigil/data/n1", "pgvigil/data/n2")}


def wait_ready(cluster):
    wait_for("all members to be ready", lambda: all(n.rest("/readiness")[0] == 200 for n in cluster.nodes), 90, 0.2)
    return cluster.wait_healthy()


def expect_refusal(node):
    """The new sidecar names the remedy for the release's running guards, and leaves them to their sidecar."""
    install_programs(node, ["pgvigil-sidecar"])
    for options in (["--check-config"], []):
        with pytest.raises(CommandFailed, match="upgrade to 1.2.0 first"):
            node.exec("pgvigil-sidecar", *options, *["--witness"] * node.witness, node.config_path)
    assert is_released(node)


def documented_format():
    text = (released.REPOSITORY / "docs/internals/formats.md").read_text()
    return int(re.search(r"\| This version \| (\d+) \|", text)[1])


@case("upgrade-from-0.1.0", short=True)
def stopped(context):
    """Every member stops, and starts with this release. Data and settings are unchanged, and failover works."""
    cluster = context.up(image=released.node_image(IMAGE))
    wait_ready(cluster)
    primary, standby = roles(cluster)
    assert all(is_released(node) for node in cluster.nodes)
    assert released.V0_1_0.debian_etcd in cluster.etcd("endpoint", "status")
    primary.sql("create table before_upgrade as select id, md5(id::text) as value from generate_series(1, 10000) id")
    assert primary.rest("/config", "PATCH", {"postgresql": {"parameters": {"work_mem": "7MB"}}})[0] == 200
    checksum, before = primary.sql(CHECKSUM), identity(cluster)
    writer = context.load()
    for node in (standby, cluster.witness):
        expect_refusal(node)

    for node in (standby, primary, cluster.witness):
        node.stop()
    cluster.image = IMAGE
    for node in cluster.nodes:
        node.recreate()
    primary = wait_ready(cluster)
    writer.wait_writes()
    assert identity(cluster) == before
    for key in ("members/n1", "members/n2", f"pgvigil/witness/{cluster.witness.name}"):
        assert json.loads(cluster.key(key))["pgvigil_format"] == documented_format()

    primary.kill()
    cluster.wait_leader(other_than=primary)
    primary.start()
    context.settle()
    for node in cluster.data:
        assert node.sql(CHECKSUM) == checksum
        assert node.sql("show work_mem") == [("7MB",)]
        wait_for(f"no alarm on {node}", lambda n=node: not n.alarms(), 15)
    return f"{len(writer.acks)} rows"
