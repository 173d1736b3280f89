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


class Turns:
    """The two clusters take turns, because a machine's speed drifts by more than their difference."""

    def __init__(self, bench: Any) -> None:
        self.bench = bench
        self.old: Cluster | None = None

    def drop(self) -> None:
        self.bench.drop()
        if self.old is not None:
            self.old.destroy()
            self.old = None

    def start(self) -> None:
        bench = self.bench
        if bench.cluster is not None:
            return
        self.drop()
        self.old, bench.cluster = cluster_of(bench, PAIR.old, bench.lane + 1), cluster_of(bench, PAIR.new, bench.lane)
        for cluster in (self.old, bench.cluster):
            cluster.make()
            cluster.start()

    def once(self, fault: str, _number: int) -> tuple[float, dict[str, Any]]:
        bench, hurt = self.bench, FAULTS[fault][1]
        wait_ready(bench.cluster)
        bench.samples.add(rows_of(bench.samples, fault)[0].name, rows_gap.gap_once(self.old, hurt, None, 60)[0])
        wait_ready(self.old)
        gap, more = rows_gap.gap_once(bench.cluster, hurt, None, 60)
        return gap, more


def run(bench: Any) -> None:
    turns = Turns(bench)
    turns.drop()
    try:
        for fault in FAULTS:
            bench.repeat(rows_of(bench.samples, fault)[1], functools.partial(turns.once, fault), turns.start)
    finally:
        turns.drop()
