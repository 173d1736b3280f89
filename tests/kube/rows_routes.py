"""Rows of tests/kube/bench: write gaps through db-primary and db-pooler, and of direct clients in the same fault."""
import functools
import itertools
import json
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from samples import Row, at_most

from kubelab.client import Client
from kubelab.cluster import wait_for
from kubelab.poolers import POOLER, from_app_secret, move_poolers_off_data_nodes, wait_poolers
from kubelab.release import Release

# Removes the given primary, and returns the function that repairs the damage.
Fault = Callable[[Release, str], Callable[[], object]]

SAMPLES = 5
MAX_EXCESS = 0.3  # seconds above the direct gap
SERVICES = ("primary", "pooler")
ROUTES = ("direct", "multihost", *SERVICES)
# From the chart's NOTES.txt and from docs/configure/pooler.md.
SETTINGS = "connect_timeout=3 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1"
POOLER_SETTINGS = "connect_timeout=7 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1"


class Application(Client):
    """The pod for client/routes.py, with the application's login."""

    def _container(self, name: str, argv: list[str]) -> dict[str, Any]:
        return {**super()._container(name, argv), "env": [
            from_app_secret(self.release, "PGUSER", "user"), from_app_secret(self.release, "PGPASSWORD", "password"),
            {"name": "PGDATABASE", "value": "app"}, {"name": "PGSSLMODE", "value": "require"}]}


def connection_strings(release: Release) -> dict[str, list[str]]:
    """`direct` tries all members at once, so unlike `multihost` it never waits for a timeout."""
    members = [pod["status"]["podIP"] for pod in release.pods("data")]
    primary, pooler = (release.get("service", f"{release.name}-{name}")["spec"]["clusterIP"] for name in SERVICES)
    writable = f"target_session_attrs=read-write {SETTINGS}"
    return {"direct": [f"host={member} {writable}" for member in members],
            "multihost": [f"host={','.join(members)} {writable}"],
            "primary": [f"host={primary} {SETTINGS}"], "pooler": [f"host={pooler} {POOLER_SETTINGS}"]}


def has_rows(release: Release, pod: str, rows: set[str]) -> bool:
    return rows <= set(release.sql("select id from routed", pod, "app"))


class RouteGaps:
    """The rows of one value of `routing`. They share an installation."""

    def __init__(self, bench: Any, routing: str, faults: dict[str, Fault]) -> None:
        self.bench, self.routing, self.faults = bench, routing, faults
        self.client: Application
        self.acknowledged: set[str] = set()

    def row(self, fault: str, what: str) -> Row:
        goals = () if what in ROUTES else at_most("s", median=MAX_EXCESS)
        return Row(f"routes-{self.routing}-{fault}-{what}", f"{self.routing}, {fault}: {what}", "s", SAMPLES, goals)

    def rows(self) -> list[Row]:
        return [self.row(fault, what) for fault in self.faults
                for what in (*ROUTES, *(f"{service}-above-direct" for service in SERVICES))]

    def run(self) -> None:
        for fault in self.faults:
            self.bench.repeat(self.row(fault, "direct"), functools.partial(self.sample, fault), self.install)

    def install(self) -> None:
        self.bench.cluster_up()
        context, values = self.bench.context, {**POOLER, "routing": self.routing}
        if context.installed and context.values == values:
            return
        self.bench.drop()
        context.values = values
        release, primary = context.up()
        move_poolers_off_data_nodes(release)
        release.sql("set role app; create table routed(id text primary key)", primary, "app")
        self.client = Application(release, release.free_node(), {"routes": ["routes.py"]}).start()
        self.acknowledged = set()

    def sample(self, fault: str, _number: int) -> tuple[float, dict[str, float]]:
        """Returns the direct gap, and records the fault's other rows."""
        release = self.bench.context.release
        primary = release.wait_healthy(180)
        wait_poolers(release)
        with ThreadPoolExecutor(1) as pool:
            # One blocking call: polling with kubectl would take processor time from the failover.
            output = pool.submit(self.client.exec, "python3", "/script/routes.py",
                                 json.dumps(connection_strings(release)), timeout=150)
            self.client.exec("sh", "-c", "timeout 70 sh -c 'until rm /tmp/ready; do sleep 0.1; done'", timeout=80,
                             check=False)
            assert not output.done(), output.result()
            began = time.time()
            repair = self.faults[fault](release, primary)
            try:
                acks = json.loads(output.result())
            finally:
                repair()
        self.acknowledged.update(row for route in ROUTES for _, row, _ in acks[route])
        self.check_members()

        gaps = {route: round(max(after[0] - before[0] for before, after in itertools.pairwise(acks[route])
                                 if after[0] > began), 3) for route in ROUTES}
        direct = gaps.pop("direct")
        excess = {f"{service}-above-direct": gaps[service] - direct for service in SERVICES}
        for what, value in (gaps | excess).items():
            self.bench.samples.add(self.row(fault, what).name, value)
        return direct, {**gaps, "checked_rows": len(self.acknowledged)}

    def check_members(self) -> None:
        context = self.bench.context
        wait_for("a healthy cluster", context.release.healthy, 180, pause=1)
        for pod in context.release.pods("data"):
            name = pod["metadata"]["name"]
            wait_for(f"every acknowledged row on {name}",
                     functools.partial(has_rows, context.release, name, self.acknowledged), 30, pause=0.5)
        assert not context.watch.violations, f"two primaries at once: {context.watch.violations[:3]}"
