"""Applications that use the Service lose their pooler together with the primary."""

import time

from kubelab.cluster import wait_for
from kubelab.poolers import CLIENT_NODE, POOLER, UNVERIFIED_TLS, in_service, pooler_nodes, switch_over, three_nodes
from lab.docker import docker
from lab.drivers import TABLE, Pools
from suite.speed import within

from . import case

NEEDS = "drivers-image"


@case("drivers-node-lost", own=True, **POOLER)
def node_lost(context):
    """With the advised settings, no driver fails in a switchover, and each writes again after the loss of the node."""
    with three_nodes(context) as release:
        context.installed = None
        poolers = pooler_nodes(release)
        if release.node_of(release.sync_standby()) not in poolers:
            switch_over(release)
            release.wait_healthy()
        node = release.node_of(release.sync_standby())
        release.sql(f"set role app; drop table if exists driven; {TABLE}", database="app")
        login = {"PGHOST": release.get("service", "db-pooler")["spec"]["clusterIP"], "PGPORT": "5432", "PGUSER": "app",
                 "PGPASSWORD": release.secret("db-app", "password"), "PGDATABASE": "app", "RECYCLE": "1",
                 **UNVERIFIED_TLS}
        # The Service's affinity keeps the applications on the pooler that they reach first.
        release.kubectl("label", "pod", poolers[node]["metadata"]["name"], "first=yes")
        release.kubectl("patch", "service", "db-pooler", "-p", '{"spec": {"selector": {"first": "yes"}}}')
        wait_for("one endpoint", lambda: len(in_service(release)) == 1, 30, 1)
        time.sleep(2)  # kube-proxy applies changes once a second
        with Pools(context.machine.container(CLIENT_NODE), login) as pools:
            release.kubectl("patch", "service", "db-pooler", "-p", '{"spec": {"selector": {"first": null}}}')
            switch_over(release)
            assert release.node_of(release.wait_healthy()) == node
            pools.assert_no_failure("the switchover")
            clients = release.sql("select distinct client_addr from pg_stat_activity where usename = 'app'")
            assert clients == [poolers[node]["status"]["podIP"]], clients
            context.machine.cut(node)
            docker("kill", context.machine.container(node))
            try:
                pools.wait_writes()
                gaps = pools.gaps()
            finally:
                docker("start", context.machine.container(node))
        release.wait_healthy(300)
        assert pools.acknowledged <= set(release.sql("select id from driven", database="app"))
    within("write gap", max(gaps.values()), 10 + 5)
    return f"write gaps: {gaps}"
