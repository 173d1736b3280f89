"""A release's poolers, their placement and their clients."""
import contextlib
import os
import re

import yaml

from kubelab import layout
from kubelab.client import Client, Writer
from kubelab.cluster import wait_for
from kubelab.plugin import plugin
from kubelab.release import CHART, container_status, is_ready
from kubelab.tls import DNS_S
from lab.docker import CommandFailed
from lab.drivers import TABLE, Pools
from lab.pooler import read_pgbench

POOLER = {"pooler.enabled": True, "pooler.mode": "transaction"}
# For drivers that connect by address. node-postgres would otherwise use no TLS.
UNVERIFIED_TLS = {"PGSSLMODE": "require", "NODE_TLS_REJECT_UNAUTHORIZED": "0"}
*NODES, CLIENT_NODE = layout.WORKERS


def postgres_image():
    with open(os.path.join(CHART, "values.yaml"), encoding="utf-8") as source:
        return yaml.safe_load(source)["postgres"]["image"].removeprefix("docker.io/")


def from_app_secret(release, name, key):
    return {"name": name, "valueFrom": {"secretKeyRef": {"name": f"{release.name}-app", "key": key}}}


class Pgbench(Client):
    """`pgbench -c 16 -M prepared` with the application's pooler-uri, in the PostgreSQL image."""

    def __init__(self, release):
        super().__init__(release, harmless_node(release), {"pgbench": []})
        self.result = None

    def _container(self, name, argv):
        # With a scale below the number of clients, they queue for the rows of pgbench_branches.
        script = ('until pg_isready -q -d "$URI"; do sleep 1; done; '  # a new Service takes time to reach each node
                  'pgbench -i -q -I dtGvp -s 16 "$URI" && exec pgbench -c 16 -M prepared -T 3600 "$URI"')
        return {**super()._container(name, [""]), "image": postgres_image(), "command": ["sh", "-c", script],
                "env": [from_app_secret(self.release, "URI", "pooler-uri")]}

    def start(self):
        super().start()
        wait_for("pgbench's tables", lambda: "starting vacuum...end" in self.release.kubectl("logs", self.name), 300,
                 pause=1)
        return self

    def rows(self):
        return int(self.release.sql("select count(*) from pgbench_history", database="app")[0])

    def wait_transactions(self):
        before = self.rows()
        wait_for("pgbench's transactions", lambda: self.rows() > before + 200, 60, pause=1)

    def finish(self):
        """Checks that no transaction failed and none is missing."""
        with contextlib.suppress(CommandFailed):
            self.exec("sh", "-c", "kill -ALRM 1")  # ends the run as -T does
        state = wait_for("pgbench to end", lambda: container_status(self.release.pod(self.name), "pgbench")["state"]
                         .get("terminated"), 60)
        result = read_pgbench(state["exitCode"], self.release.kubectl("logs", self.name))
        assert result.clean, result.output
        assert self.rows() == result.transactions
        self.remove()
        self.release.sql("drop table pgbench_history", database="app")
        return f"{result.transactions} transactions, none failed"


class PooledWriter(Writer):
    """Writes through the pooler as the application's role, without timeouts or TCP settings."""

    def __init__(self, release, pod=None):
        super().__init__(release, harmless_node(release))
        host, self.port = (pod["status"]["podIP"], "6432") if pod else (f"{release.name}-pooler", "5432")
        self.programs = {"writer": ["writer.py", host, 4, "plain"]}
        release.sql("grant create on schema public to app")

    def _container(self, name, argv):
        return {**super()._container(name, argv), "env": [from_app_secret(self.release, "PGUSER", "user"),
                                                          {"name": "PGPORT", "value": self.port},
                                                          from_app_secret(self.release, "PGPASSWORD", "password")]}


def harmless_node(release):
    return release.free_node() or release.pods("witness")[0]["spec"]["nodeName"]


def wait_poolers(release):
    """Returns their UIDs once both are ready and registered with every data member."""
    def ready():
        pods = release.pods("pooler")
        if len(pods) != 2 or not all(map(is_ready, pods)):
            return None
        registered = all(re.search(r"^pgvigil_poolers{.*} 2$", release.rest(pod["metadata"]["name"], "/metrics")[1],
                                   re.MULTILINE) for pod in release.pods("data"))
        return {pod["metadata"]["uid"] for pod in pods} if registered else None
    return wait_for("two ready poolers", ready, 240, pause=1)


def move_poolers_off_data_nodes(release):
    """The chart only prefers this placement. Without it, a pooler and its connections go with the primary's node."""
    wait_poolers(release)
    nodes = {pod["spec"]["nodeName"] for pod in release.pods("data")}
    beside = [pod["metadata"]["name"] for pod in release.pods("pooler") if pod["spec"]["nodeName"] in nodes]
    if not beside:
        return
    release.kubectl("cordon", *nodes)
    try:
        release.kubectl("delete", "pod", *beside, timeout=150)
        wait_poolers(release)
    finally:
        release.kubectl("uncordon", *nodes)


def switch_over(release):
    """The leader refuses while DNS still gives it the former address of a standby that has just been replaced."""
    def accepted():
        done = plugin(release, "switchover", "--force")
        assert done.returncode == 0 or re.search(r"not possible: \S+ does not answer", done.stderr), done
        return done.returncode == 0

    old = release.wait_healthy()
    wait_for("the switchover", accepted, DNS_S, 1)
    release.wait_primary(other_than=old)


@contextlib.contextmanager
def three_nodes(context):
    release = context.release
    release.kubectl("cordon", CLIENT_NODE)
    try:
        release.kubectl("delete", "pods", "-l", "app.kubernetes.io/component=pooler", "--field-selector",
                        f"spec.nodeName={CLIENT_NODE}")
        if CLIENT_NODE in release.nodes_of_members().values():
            context.installed = None
        context.up()
        yield release
    finally:
        release.kubectl("uncordon", *layout.WORKERS)


def pooler_nodes(release):
    wait_poolers(release)
    nodes = {pod["spec"]["nodeName"]: pod for pod in release.pods("pooler")}
    assert len(nodes) == 2, f"both poolers are on {list(nodes)}"
    return nodes


@contextlib.contextmanager
def applications(context, advised=True):
    release = context.release
    pooler_nodes(release)
    release.sql(f"set role app; drop table if exists driven; {TABLE}", database="app")
    login = {"PGHOST": release.get("service", "db-pooler")["spec"]["clusterIP"], "PGPORT": "5432", "PGUSER": "app",
             "PGPASSWORD": release.secret("db-app", "password"), "PGDATABASE": "app", **UNVERIFIED_TLS}
    if advised:
        login["RECYCLE"] = "1"
    with Pools(context.machine.container(CLIENT_NODE), login) as pools:
        yield pools
    assert pools.acknowledged <= set(release.sql("select id from driven", database="app"))
    assert release.event("PoolerLost") is None


def in_service(release):
    slices = release.get("endpointslices", "-l", "kubernetes.io/service-name=db-pooler")["items"]
    return {e["targetRef"]["name"] for s in slices for e in s.get("endpoints") or [] if e["conditions"]["ready"]}
