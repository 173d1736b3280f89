"""Applications behind the pooler while its pods come and go."""

import time

from kubelab import images
from kubelab.cluster import wait_for
from kubelab.plugin import output
from kubelab.poolers import (
    NODES,
    POOLER,
    PooledWriter,
    applications,
    in_service,
    pooler_nodes,
    three_nodes,
    wait_poolers,
)
from kubelab.tls import wait_rollout
from lab.docker import docker
from suite.speed import within

from . import case

NEEDS = "drivers-image"


@case("drivers-node-upgrade", own=True, **POOLER)
def node_upgrade(context):
    """Each of three nodes is drained in turn: HikariCP, pgx and psycopg see no failure."""
    with three_nodes(context) as release, applications(context) as pools:
        for node in NODES:
            release.kubectl("drain", node, "--delete-emptydir-data", "--ignore-daemonsets", "--timeout=300s",
                            timeout=310)
            release.kubectl("uncordon", node)
            pools.assert_no_failure(f"the drain of {node}")
        release.wait_healthy(240)
        pooler_nodes(release)
        output(release, "reconnect")
        pools.assert_no_failure("reconnect")
        assert release.sql("show reserved_connections") == ["4"]
    return f"{len(pools.acknowledged)} transactions, none failed"


@case("drivers-upgrade-and-tls", own=True, **POOLER, **{"tls.mode": "off"})
def upgrade_and_tls(context):
    """New images of pgvigil, with TLS turned on, replace every pod: the same applications see no failure."""
    release, _ = context.up()
    context.installed = None
    images.rename({image: image + "-next" for image in images.own().values()})
    with applications(context) as pools:
        before = wait_poolers(release)
        release.upgrade(**{"tls.mode": "require"}, **{f"{part}.image": image + "-next"
                                                      for part, image in images.own().items()})
        wait_rollout(release)
        assert not before & wait_poolers(release)
        for pod in pooler_nodes(release).values():
            argv = (pod["metadata"]["name"], "pooler", "cat", "/run/pgvigil-pooler/pgbouncer.ini")
            wait_for("verified TLS", lambda a=argv: "verify-ca" in release.in_container(*a), 180, 2)
        release.kubectl("rollout", "status", "deployment/db-ready", "--timeout=90s", timeout=100)
        pools.assert_no_failure("the upgrade")
    return f"{len(pools.acknowledged)} transactions, none failed"


@case("pooler-lost-with-node", own=True, **POOLER)
def lost_with_node(context):
    """A pooler is lost with a data pod: it leaves the Service while its node is still Ready, and the other serves."""
    with three_nodes(context) as release:
        context.installed = None
        poolers, primary = pooler_nodes(release), release.wait_healthy()
        node = next(n for n in map(release.node_of, (primary, release.sync_standby())) if n in poolers)
        moves = int(node == release.node_of(primary))
        lost, (survivor,) = poolers.pop(node), poolers.values()
        writer = PooledWriter(release, survivor)
        context.writer = writer.start()
        began, cut_at = writer.now(), time.monotonic()
        context.machine.cut(node)
        docker("kill", context.machine.container(node))
        try:
            wait_for("the pooler to leave the Service", lambda: lost["metadata"]["name"] not in in_service(release),
                     90, 0.5)
            took = time.monotonic() - cut_at
            assert not release.get("node", node)["spec"].get("taints"), "Kubernetes noticed the loss first"
            assert survivor["metadata"]["name"] in in_service(release)
            wait_for("the Event", lambda: release.event("PoolerLost"), 30, 1)
            writer.wait_writes(after=writer.now())
        finally:
            docker("start", context.machine.container(node))
        within("the lost pooler in the Service", took, 10 + 3)
        return f"out of the Service in {took:.1f} s; {context.settle(began, 10 + 3, timeout=300, moves=moves)}"
