"""An import against bare pg_dump | pg_restore with ANALYZE into the same cluster, and our memory meanwhile."""
import contextlib
import functools
import re
import time
from pathlib import Path
from typing import Any

from samples import Row, at_most

from lab.cluster import PASSWORDS, Cluster, wait_for
from lab.source import Source, importing

RUNS = 3
SCALES = (10, 100)
BARE = """pg_dump -h "$0" -Fc -Z0 shop | pg_restore -h /tmp -d bare --no-owner --exit-on-error
psql -h /tmp -c ANALYZE bare"""


def rows_of(scale: int) -> list[Row]:
    name = f"import{scale}-time"
    return [Row(name, f"import, scale {scale}", "s", RUNS),
            Row(f"{name}-to-bare", "  against pg_dump | pg_restore, ANALYZE", "×", RUNS, at_most("×", median=1.3)),
            Row(f"{name}-memory", "  peak memory of pgvigil-upgrade", "MB", RUNS, at_most("MB", worst=10))]


def rows() -> list[Row]:
    return [row for scale in SCALES for row in rows_of(scale)]


def follow(pid: int) -> tuple[float, float]:
    """The seconds from a process's start to its exit, and its peak resident size in MB."""
    started = int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]) / 100
    peak = 0
    with contextlib.suppress(OSError, IndexError):
        while time.clock_gettime(time.CLOCK_BOOTTIME) - started < 1800:
            peak = int(re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0])
            time.sleep(0.02)
    return time.clock_gettime(time.CLOCK_BOOTTIME) - started, peak / 1024


def once(bench: Any, scale: int, _number: int) -> tuple[float, dict[str, float]]:
    bench.drop()
    cluster = bench.cluster = Cluster(bench.name, bench.lane, edit=importing(database="app", owner="app"))
    cluster.make()
    source = Source(cluster)
    source.exec("sh", "-ec", f"pgbench -U shop -i -q -s {scale} shop; psql -c checkpoint; sync -f .", timeout=900)
    source.offer()
    cluster.start()
    pids = wait_for("the import", lambda: [p for n in cluster.data for p in n.pids("^pgvigil-upgrade ")], 120, 0.2)
    ours, memory = follow(min(pids))
    primary = cluster.wait_healthy(900)
    primary.sql("create database bare", timeout=60)
    began = time.monotonic()
    primary.exec("env", f"PGPASSWORD={PASSWORDS['postgres']}", "sh", "-ec", BARE, source.ip, timeout=1800)
    bare = time.monotonic() - began
    for row, value in zip(rows_of(scale)[1:], (ours / bare, memory), strict=True):
        bench.samples.add(row.name, value)
    return ours, {"bare": round(bare, 2)}


def run(bench: Any) -> None:
    for scale in SCALES:
        bench.repeat(rows_of(scale)[0], functools.partial(once, bench, scale))
    bench.drop()
