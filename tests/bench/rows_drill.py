"""The write gap that pgvigilctl drill reports, against the tests' writer in the same fault, and its memory."""
import functools
import os
import pathlib
import re
import signal
import time
from typing import Any

from samples import Row

from lab.cluster import Cluster
from lab.pooler import create_app
from lab.writer import Writer
from scenarios.drill import PASSED, Drill, uri_of

RUNS = 3
FAULTS = ("crash", "node-loss")


def rows_of(fault: str) -> list[Row]:
    name = f"drill-{fault}"
    return [Row(name, f"write gap by pgvigilctl drill, {fault}", "s", RUNS),
            Row(f"{name}-to-writer", "  against the tests' writer", "×", RUNS),
            Row(f"{name}-memory", "  peak memory of pgvigilctl", "MB", RUNS)]


def rows() -> list[Row]:
    return [row for fault in FAULTS for row in rows_of(fault)]


def prepare(bench: Any) -> None:
    if bench.cluster is None:
        cluster = bench.cluster = Cluster(bench.name, bench.lane)
        cluster.make()
        cluster.start()
        create_app(cluster.wait_healthy())


def once(bench: Any, fault: str, _number: int) -> tuple[float, dict[str, float]]:
    cluster = bench.cluster
    old = cluster.wait_healthy()
    writer = Writer(cluster, lanes=1, table=f"load_{time.time_ns()}", pause=0.01).start()
    try:
        drill = Drill(cluster.witness, uri_of(*(node.ip for node in cluster.data)))
        drill.wait_writes(old)
        if fault == "crash":
            os.kill(old.postmaster(), signal.SIGKILL)
        else:
            old.cut()
            old.kill()
        new = cluster.wait_leader(other_than=old)
        drill.wait_writes(new)
        writer.wait_writes()
        process = pathlib.Path(f"/proc/{cluster.witness.pids('^pgvigilctl drill')[0]}/status").read_text()
        status, report = drill.interrupt()
    finally:
        writer.stop()
    assert status == PASSED and not writer.missing(new), report
    if fault != "crash":
        old.start()
    cluster.wait_sync(standby=old)
    ours, memory = report["longest_gap_ms"] / 1000, int(re.findall(r"VmHWM:\s*(\d+)", process)[0]) / 1024
    for row, value in zip(rows_of(fault)[1:], (ours / writer.gap(), memory), strict=True):
        bench.samples.add(row.name, value)
    return ours, {"writer": round(writer.gap(), 2)}


def run(bench: Any) -> None:
    bench.drop()
    for fault in FAULTS:
        bench.repeat(rows_of(fault)[0], functools.partial(once, bench, fault), functools.partial(prepare, bench))
    bench.drop()
