"""Upgrade from release 0.1.0 to this tree."""
from lab import released
from lab.cluster import IMAGE, wait_for
from scenarios import evidence

from . import case, now, within

CHECKSUM = "select count(*), md5(string_agg(value, '' order by id)) from before_upgrade"


def is_released(node):
    return "pgvigil_alarm_active" not in node.rest("/metrics")[1]


def identity(cluster):
    """What an upgrade must not change. A new data ID would mean that a member was cloned again."""
    return {key: cluster.key(key) for key in ("config", "initialize", "pgvigil/data/n1", "pgvigil/data/n2")}


def wait_ready(cluster):
    wait_for("all members to be ready", lambda: all(n.rest("/readiness")[0] == 200 for n in cluster.nodes), 90, 0.2)
    return cluster.wait_healthy()


def upgrade(context, order):
    cluster = context.up(image=released.node_image(IMAGE))
    primary = wait_ready(cluster)
    roles = {"primary": primary, "witness": cluster.witness,
             "standby": next(node for node in cluster.data if node is not primary)}
    assert all(is_released(node) for node in cluster.nodes)
    assert released.V0_1_0.debian_etcd in cluster.etcd("endpoint", "status")
    primary.sql("create table before_upgrade as select id, md5(id::text) as value from generate_series(1, 10000) id")
    assert primary.rest("/config", "PATCH", {"postgresql": {"parameters": {"work_mem": "7MB"}}})[0] == 200
    checksum, before = primary.sql(CHECKSUM), identity(cluster)
    writer = context.load()

    began = now()
    cluster.image = IMAGE
    for role in order:
        roles[role].stop()
        roles[role].recreate()
        primary = wait_ready(cluster)
        assert not is_released(roles[role])
        writer.wait_writes()
    gap = context.gap_since(began)
    assert primary is roles[next(role for role in order if role != "witness")]
    evidence.assert_handed_over(next(node for node in cluster.data if node is not primary))
    assert identity(cluster) == before

    primary.kill()
    cluster.wait_leader(other_than=primary)
    primary.start()
    context.settle()
    for node in cluster.data:
        assert node.sql(CHECKSUM) == checksum
        assert node.sql("show work_mem") == [("7MB",)]
        wait_for(f"no alarm on {node}", lambda n=node: not n.alarms(), 15)
    return f"{within('write gap during the upgrade', gap, 4)}, {len(writer.acks)} rows"


@case("upgrade-from-release", short=True)
def standby_first(context):
    """Witness, standby, then primary are upgraded under load; data and settings are unchanged, and failover works."""
    return upgrade(context, ("witness", "standby", "primary"))


@case("upgrade-from-release-primary-first")
def primary_first(context):
    """The reverse order: a released member is promoted in the mixed cluster, and the witness is upgraded last."""
    return upgrade(context, ("primary", "standby", "witness"))
