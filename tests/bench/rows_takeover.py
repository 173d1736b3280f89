"""A takeover after a crash costs no more than in release 0.3.0, however many tables there are."""
import time

import phases
import rows_gap
from clusters import wait_ready
from samples import Row, median

from lab.cluster import IMAGE, Cluster
from lab.released import V0_3_0, node_image

SAMPLES, TABLES, BATCH = 10, 50000, 1000
RELEASED, EMPTY, OWN, OWN_TABLES = "takeover-0.3.0", "takeover-empty", "takeover-own", "takeover-own-tables"


def rows(samples):
    def within(other, limit):
        return lambda values: bool(samples.values(other)) and median(values) <= limit(median(samples.values(other)))
    return [Row(RELEASED, "0.3.0: write gap, postmaster killed, empty", "s", SAMPLES),
            Row(EMPTY, "write gap, postmaster killed, empty", "s", SAMPLES,
                [("median ≤ 1.2 times 0.3.0's", within(RELEASED, lambda s: 1.2 * s))]),
            Row(OWN, "  less PostgreSQL's promotion", "s", SAMPLES),
            Row(OWN_TABLES, f"  the same with {TABLES:,} tables", "s", SAMPLES,
                [("median ≤ 0.2 s more", within(OWN, lambda s: s + 0.2))])]


def start(bench, image, tables):
    if bench.cluster is not None:
        return
    bench.cluster = Cluster(bench.name, bench.lane, image=image)
    bench.cluster.make()
    bench.cluster.start()
    primary = wait_ready(bench.cluster)
    for first in range(0, tables, BATCH):
        primary.sql("".join(f"create table t{n} ();" for n in range(first, first + BATCH)), timeout=300)
    primary.sql("checkpoint", timeout=900)


def crash(cluster):
    """Returns the write gap, and the part of it in which PostgreSQL was not promoting."""
    wait_ready(cluster)
    since = time.time()
    gap, _ = rows_gap.gap_once(cluster, rows_gap.postmaster_killed, None, 60)
    return gap, gap - phases.promotion_seconds(cluster.wait_leader(), since)


def run(bench):
    released, empty, _, with_tables = rows(bench.samples)

    def empty_once(_):
        gap, own = crash(bench.cluster)
        bench.samples.add(OWN, own)
        return gap, {}

    def tables_once(_):
        gap, own = crash(bench.cluster)
        return own, {"gap": round(gap, 3)}
    bench.drop()
    bench.repeat(released, lambda _: (crash(bench.cluster)[0], {}),
                 lambda: start(bench, node_image(IMAGE, V0_3_0), 0))
    bench.drop()
    bench.repeat(empty, empty_once, lambda: start(bench, IMAGE, 0))
    bench.drop()
    bench.repeat(with_tables, tables_once, lambda: start(bench, IMAGE, TABLES))
    bench.drop()
