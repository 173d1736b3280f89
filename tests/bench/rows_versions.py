"""The write gaps on PostgreSQL 19 against those on 17."""
import functools
from typing import Any

import rows_gap
from clusters import wait_ready
from samples import Row, Samples, median

from lab import majors
from lab.cluster import Cluster

SAMPLES, FACTOR = 10, 1.1
PAIR = majors.DEBIAN_17_TO_19
FAULTS = {"switchover": ("switchover", rows_gap.switchover),
          "postmaster": ("postmaster killed", rows_gap.postmaster_killed)}


def rows_of(samples: Samples, fault: str) -> tuple[Row, Row]:
    old, what = f"version-{fault}-{PAIR.old}", f"write gap, {FAULTS[fault][0]}"

    def is_level(values: list[float]) -> bool:
        return bool(samples.values(old)) and median(values) <= FACTOR * median(samples.values(old))
    return (Row(old, f"PostgreSQL {PAIR.old}: {what}", "s", SAMPLES),
            Row(f"version-{fault}-{PAIR.new}", f"PostgreSQL {PAIR.new}: {what}", "s", SAMPLES,
                [(f"median ≤ {FACTOR} times {PAIR.old}'s", is_level)]))


def rows(samples: Samples) -> list[Row]:
    return [row for fault in FAULTS for row in rows_of(samples, fault)]


def cluster_of(bench: Any, major: int, lane: int) -> Cluster:
    """Both versions run in one image, so they have the same libraries."""
    def choose(node: Any, config: dict[str, Any]) -> None:
        if not node.witness:
            config["postgresql"]["bin_dir"] = majors.bin_dir(major)
    return Cluster(f"{bench.name}v{major}", lane, **PAIR.options(choose))


def once(bench: Any, old: Cluster, fault: str, _number: int) -> tuple[float, dict[str, Any]]:
    """The two clusters take turns, because a machine's speed drifts by more than their difference."""
    wait_ready(bench.cluster)
    bench.samples.add(rows_of(bench.samples, fault)[0].name, rows_gap.gap_once(old, FAULTS[fault][1], None, 60)[0])
    wait_ready(old)
    gap, more = rows_gap.gap_once(bench.cluster, FAULTS[fault][1], None, 60)
    return gap, more


def run(bench: Any) -> None:
    def start() -> None:
        if bench.cluster is None:
            bench.cluster = cluster_of(bench, PAIR.new, bench.lane)
            bench.cluster.make()
            bench.cluster.start()

    if not any(bench.wanted.search(row.name) for row in rows(bench.samples)):
        return
    bench.drop()
    old = cluster_of(bench, PAIR.old, bench.lane + 1)
    try:
        old.make()
        old.start()
        for fault in FAULTS:
            bench.repeat(rows_of(bench.samples, fault)[1], functools.partial(once, bench, old, fault), start)
    finally:
        old.destroy()
        bench.drop()
