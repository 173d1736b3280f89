"""A busy role's throughput through a pooler beside idle tenants, against that pooler without them."""
import contextlib
import functools
import tempfile
from typing import Any

from samples import Row, median

from lab.cluster import Cluster
from lab.pooler import Pgbench, Pooler, accept_poolers, create_app, start_pooler
from scenarios.pooler import CHART_LIMITS, connect_tenants, create_tenants

TENANTS, SECONDS = 200, 8
# The pause stands for an application's work within a transaction, which makes the pool's size matter.
TRANSACTION = "begin;\ninsert into busy values (1);\n\\sleep 50 ms\ncommit;\n"
ROW = Row("tenants", f"pooler: throughput beside {TENANTS} idle tenants, against none", "×", 3,
          [("median ≥ 0.9", lambda values: median(values) >= 0.9)])


def rows() -> list[Row]:
    return [ROW]


def throughput(pooler: Pooler) -> float:
    with tempfile.NamedTemporaryFile("w") as script:
        print(TRANSACTION, file=script, flush=True)
        with Pgbench(pooler, "-n", "-M", "simple", "-f", script.name, "-T", str(SECONDS)) as bench:
            bench.process.wait(120)
    assert bench.result.clean, bench.result.output
    return bench.result.tps


def once(bench: Any, _number: int) -> tuple[float, dict[str, float]]:
    bench.drop()
    cluster = bench.cluster = Cluster(bench.name, bench.lane, edit=accept_poolers, dcs=CHART_LIMITS)
    cluster.make()
    cluster.start()
    primary = cluster.wait_healthy()
    create_app(primary)
    primary.sql("set role app; create table busy (n int)")
    logins = create_tenants(primary, TENANTS, 2)
    poolers = [start_pooler(cluster, number) for number in (1, 2)]
    alone = throughput(poolers[0])
    with contextlib.ExitStack() as stack:
        connect_tenants(stack, logins, poolers)
        beside = throughput(poolers[0])
    return beside / alone, {"tps_alone": round(alone), "tps_beside": round(beside)}


def run(bench: Any) -> None:
    bench.repeat(ROW, functools.partial(once, bench))
    bench.drop()
