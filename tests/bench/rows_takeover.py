"""A takeover after a crash costs no more than in release 0.3.0, however many tables there are."""
import time

import phases
import rows_gap
from clusters import wait_ready
from samples import Row, median

from lab.cluster import IMAGE, Cluster
from lab.released import V0_3_0, node_image

SAMPLES, TABLE_SAMPLES, TABLES, BATCH = 20, 5, 50000, 1000
RELEASED, EMPTY, OWN, OWN_TABLES = "takeover-0.3.0", "takeover-empty", "takeover-own", "takeover-own-tables"


def rows(samples):
    def within(other, limit):
        return lambda values: bool(samples.values(other)) and median(values) <= limit(median(samples.values(other)))
    return [Row(RELEASED, "0.3.0: write gap, postmaster killed, empty", "s", SAMPLES),
            Row(EMPTY, "write gap, postmaster killed, empty", "s", SAMPLES,
                [("median ≤ 1.2 times 0.3.0's", within(RELEASED, lambda s: 1.2 * s))]),
            Row(OWN, "  less PostgreSQL's promotion", "s", SAMPLES),
            Row(OWN_TABLES, f"  the same with {TABLES:,} tables", "s", TABLE_SAMPLES,
                [("median ≤ 0.2 s more", within(OWN, lambda s: s + 0.2))])]


def start(bench, tables):
    if bench.cluster is not None:
        return
    bench.cluster = Cluster(bench.name, bench.lane)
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


def against_release(bench, row):
    """The two clusters take turns, because a machine's speed drifts by more than their difference."""
    released = Cluster(f"{bench.name}r", bench.lane + 1, image=node_image(IMAGE, V0_3_0))

    def once(_):
        wait_ready(bench.cluster)
        bench.samples.add(RELEASED, crash(released)[0])
        wait_ready(released)
        gap, own = crash(bench.cluster)
        bench.samples.add(OWN, own)
        return gap, {}
    try:
        released.make()
        released.start()
        bench.repeat(row, once, lambda: start(bench, 0))
    finally:
        released.destroy()


def run(bench):
    _, empty, _, with_tables = rows(bench.samples)

    def tables_once(_):
        gap, own = crash(bench.cluster)
        return own, {"gap": round(gap, 3)}
    bench.drop()
    if bench.wanted.search(empty.name):
        against_release(bench, empty)
    bench.drop()
    bench.repeat(with_tables, tables_once, lambda: start(bench, TABLES))
    bench.drop()
