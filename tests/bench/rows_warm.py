"""A rolling update on disks with limited reads: the successor's throughput with and without standby_warm_size, beside
Patroni and a successor that never lost its cache, and what the warming costs."""
import functools
import os
import re
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import rows_gap
from clusters import PATRONI_IMAGE, PatroniCluster, now, start_from_copies, synchronous_on, wait_ready
from load import Template, any_primary, pgbench
from samples import Row, at_most, median, quantile
from writers import Writers

from lab.cluster import IMAGE, Cluster, wait_for
from lab.cold_disk import evict_cache, load_cache, start_with_limited_reads
from lab.docker import docker, is_running

RUNS = 3
SCALE, SIZE = 100, "2GB"
READS_PER_S, READ_MB_PER_S = 300, 125
MIX = ("-b", "select-only@9", "-b", "simple-update@1")
UPDATE_TPS, FAULT_TPS = 500, 3000  # the second has as many writes as the disk has reads
READY_S = 10        # the controller's wait between a ready standby and the switchover
MEASURED_S = 10
KINDS = {"warm-control": "a successor that kept its cache", "warm-off": "without warming", "warm-on": "with warming",
         "patroni-warm-off": "Patroni"}
FAULTS = {"crash": rows_gap.postmaster_killed, "stop": rows_gap.container_stop}
LARGE_BUFFERS_GB = 8

Sample = tuple[float, dict[str, Any]]


def rows(samples: Any) -> list[Row]:
    def compared(other: str, holds: Callable[[float], bool]) -> Callable[[list[float]], bool]:
        return lambda values: bool(samples.values(other)) and holds(median(values) / median(samples.values(other)))
    goals = {"warm-on": [("median ≥ 0.8 of the control's", compared("warm-control", lambda ratio: ratio >= 0.8)),
                         ("median ≥ 4 × Patroni's", compared("patroni-warm-off", lambda ratio: ratio >= 4))],
             "warm-on-commit": [("median < 1.25 × that without",
                                 compared("warm-off-commit", lambda ratio: ratio < 1.25))]}
    found = [Row(kind, f"first {MEASURED_S} s after a rolling update, {what}", "1/s", RUNS, goals.get(kind, ()))
             for kind, what in KINDS.items()]
    for kind in ("warm-off", "warm-on"):
        found.append(Row(f"{kind}-commit", f"restarted standby, {KINDS[kind]}: p99 of commits", "ms", RUNS,
                         goals.get(f"{kind}-commit", ())))
        found += [Row(f"{kind}-{fault}", f"restarted standby, {KINDS[kind]}: write gap, {fault}", "s", RUNS,
                      at_most("s", worst=1) if kind == "warm-on" else ())
                  for fault in FAULTS]
    return [*found, Row("warm-listing", f"the primary lists {LARGE_BUFFERS_GB} GB of buffers", "s", RUNS)]


# --- clusters ---

def data_path(node: Any) -> str:
    return "bench" if isinstance(node.cluster, PatroniCluster) else "pg/data"


def with_buffers(size: str, config: dict[str, Any]) -> dict[str, Any]:
    if "postgresql" in config:
        config["postgresql"]["parameters"].update(shared_buffers=size, max_wal_size="4GB")
    return config


class SmallBuffersPatroni(PatroniCluster):
    def config_of(self, node: Any) -> dict[str, Any]:
        return with_buffers("128MB", super().config_of(node))


def start(bench: Any, patroni: bool, template: Template) -> None:
    """Both members begin with a copy of the template, which is quicker than a clone."""
    if bench.cluster is not None:
        return
    bench.say(f"starting a cluster: {'Patroni' if patroni else 'pgvigil'}, scale {SCALE}")
    cluster = bench.cluster = (SmallBuffersPatroni(bench.name, bench.lane, IMAGE) if patroni else
                               Cluster(bench.name, bench.lane, edit=lambda _, config: with_buffers("128MB", config)))
    cluster.make()
    for node in cluster.data:
        template.copy_to(node.volume, data_path(node))
    start_from_copies(cluster, 120)


def set_size(primary: Any, size: str | None) -> None:
    status, body = primary.rest("/config", "PATCH", {"standby_warm_size": size}, timeout=10)
    assert status == 200, body
    if size:
        wait_for("the extension", lambda: primary.sql("select from pg_extension where extname = 'pg_buffercache'"), 30)


def is_warming(node: Any) -> bool:
    return any(member.get("pgvigil_warming") for member in node.rest("/cluster")[1]["members"])


def throughput(cluster: Any, seconds: int) -> float:
    began = now()
    report = pgbench(any_primary(cluster), *MIX, "-T", str(seconds)).communicate()[0]
    done = re.search(r"actually processed: (\d+)", report)
    assert done, "pgbench has failed"
    return int(done.group(1)) / (now() - began)


@contextmanager
def cache_kept(node: Any) -> Iterator[None]:
    """Only Patroni's image has Python, so an idle container provides the member's programs."""
    keeper, programs = f"{node.container}-cache", f"{node.container}-programs"
    script = Path(__file__).with_name("keep_cached.py").read_text(encoding="ascii")
    detached = ("run", "-d", "--network=none", "--user=root")
    try:
        docker(*detached, f"--name={programs}", "--entrypoint=sleep", node.cluster.image, "1h")
        docker(*detached, f"--name={keeper}", f"--pid=container:{programs}", "--cap-add=IPC_LOCK",
               f"--volume={node.volume}:/volume", "--entrypoint=python3", PATRONI_IMAGE,
               "-c", script, f"/volume/{data_path(node)}", "/proc/1/root")
        wait_for("the programs are locked in memory", lambda: "ready" in docker("logs", keeper), 60)
        yield
        assert is_running(keeper), "the cache was not kept"
    finally:
        docker("rm", "-f", keeper, programs, check=False)


@contextmanager
def restarted_standby(cluster: Any, kind: str, tps: int) -> Iterator[tuple[Any, Any]]:
    """Restarts the standby under load, with limited reads. Yields both members once it is ready and synchronous."""
    primary = wait_ready(cluster)
    standby = next(node for node in cluster.data if node is not primary)
    if not isinstance(cluster, PatroniCluster):
        set_size(primary, SIZE if kind == "warm-on" else None)
    for node in cluster.data:
        load_cache(node.volume, f"{data_path(node)}/base")
    throughput(cluster, 3)  # fills the primary's buffers
    load = pgbench(any_primary(cluster), *MIX, "-R", str(tps), "-T", "600")
    with ExitStack() as stack:
        stack.callback(load.communicate)
        stack.callback(load.kill)
        standby.stop()
        evict_cache(standby.volume, data_path(standby))
        stack.enter_context(cache_kept(standby))
        if kind == "warm-control":
            for _ in range(2):  # pages can be evicted before they are locked
                load_cache(standby.volume, data_path(standby))
        start_with_limited_reads(standby, READS_PER_S, READ_MB_PER_S)
        wait_for(f"{standby} is ready and synchronous", lambda: standby.rest("/readiness")[0] == 200 and primary.sql(
            "select from pg_stat_replication where sync_state = 'sync'") and synchronous_on([standby]), 180, 0.2)
        yield primary, standby


# --- samples ---

def rolling_update(bench: Any, kind: str, _number: int) -> Sample:
    """The controller's steps. Commits are timed during the round or, without one, during the controller's wait."""
    cluster = bench.cluster
    with restarted_standby(cluster, kind, UPDATE_TPS) as (primary, standby):
        ready = now()
        assert is_warming(primary) == (kind == "warm-on"), "the standby's report does not match the setting"
        with Writers(cluster, nodes=[primary]) as writers:
            wait_for("the end of the first round", lambda: not is_warming(primary), 150, 0.5)
            if kind != "warm-on":
                time.sleep(READY_S)
            writers.look()
        time.sleep(max(0.0, ready + READY_S - now()))
        waited = now() - ready
        request = {"leader": primary.name, "candidate": standby.name}
        with ThreadPoolExecutor() as pool:  # Patroni answers the request only at its next poll
            pool.submit(primary.rest, "/switchover", "POST", request, timeout=120)
            wait_for("the promotion", lambda: not standby.sql("select pg_is_in_recovery()")[0][0], 120, 0.05)
            tps = throughput(cluster, MEASURED_S)
    assert writers.rows <= set(standby.sql("select number, writer from bench", timeout=60)), "commits are missing"
    p99 = 1000 * quantile(sorted(ended - began for began, ended, _ in writers.acks), 0.99)
    if kind in ("warm-off", "warm-on"):
        bench.samples.add(f"{kind}-commit", p99, commits=len(writers.acks))
    return tps, {"waited": round(waited, 1), "commit_p99_ms": round(p99, 1)}


def gap(bench: Any, kind: str, fault: str, _number: int) -> Sample:
    cluster = bench.cluster
    with restarted_standby(cluster, kind, FAULT_TPS) as (primary, standby), Writers(cluster) as writers:
        writers.wait("writes", lambda: len(writers.acks) > 200, 60)
        hurt = FAULTS[fault](cluster, primary)
        assert is_warming(primary) == (kind == "warm-on"), "the standby's report does not match the setting"
        began = now()
        repair = hurt()
        writers.wait("commits after it", lambda: rows_gap.taken_over(writers, primary, began), 120)
        time.sleep(rows_gap.LATER)
        leader = cluster.wait_leader()  # the former primary, if the standby could not keep its lease
        writers.check(leader)
        repair()
        return writers.gap(began), {"promoted": leader is standby}


def start_large(bench: Any) -> None:
    """An unlogged table with one row in each page fills the primary's buffers, and leaves the standby's empty."""
    if bench.cluster is not None:
        return
    bench.say(f"starting a cluster: {LARGE_BUFFERS_GB} GB of buffers")
    cluster = bench.cluster = Cluster(bench.name, bench.lane,
                                      edit=lambda _, config: with_buffers(f"{LARGE_BUFFERS_GB}GB", config))
    cluster.make()
    cluster.start()
    primary = wait_ready(cluster)
    primary.sql("alter role rewinder set log_statement_stats = on")
    primary.sql("create unlogged table pages (filler char(900)) with (fillfactor = 10, autovacuum_enabled = off)")
    primary.sql("insert into pages select '' from generate_series(1, %s)", LARGE_BUFFERS_GB << 17, timeout=600)


def listing(bench: Any, _number: int) -> Sample:
    """By the primary's own statistics of the standby's statement."""
    primary = wait_ready(bench.cluster)
    set_size(primary, None)
    time.sleep(2)
    since = f"{time.time():.3f}"
    temporary = "select temp_bytes >> 20 from pg_stat_database where datname = 'postgres'"
    before = primary.sql(temporary)[0][0]
    set_size(primary, "64GB")
    usage = r"([\d.]+) s user, ([\d.]+) s system, ([\d.]+) s elapsed.*?(\d+) kB max resident size"

    def longest() -> tuple[float, ...] | None:
        found = [tuple(map(float, one)) for one in re.findall(usage, primary.logs(since), re.DOTALL)]
        return max(found) if found and primary.sql(temporary)[0][0] > before else None
    wait_for("the standby's query", longest, 60, 1)
    user, system, elapsed, resident_kb = longest() or ()
    return elapsed, {"cpu_s": round(user + system, 2), "resident_mb": round(resident_kb / 1024),
                     "temporary_mb": primary.sql(temporary)[0][0] - before}


def run(bench: Any) -> None:
    by_name = {row.name: row for row in rows(bench.samples)}
    template = Template(f"{bench.name}-warm", SCALE)

    def end_cluster(prefix: str) -> None:
        if bench.cluster is not None:
            bench.save(os.path.dirname(bench.samples.path), prefix)
        bench.drop()
    try:
        up = functools.partial(start, bench, False, template)
        for kind in ("warm-control", "warm-off", "warm-on"):
            bench.repeat(by_name[kind], functools.partial(rolling_update, bench, kind), up)
        for fault in FAULTS:
            for kind in ("warm-off", "warm-on"):
                bench.repeat(by_name[f"{kind}-{fault}"], functools.partial(gap, bench, kind, fault), up)
        end_cluster("warm-")
        bench.repeat(by_name["patroni-warm-off"], functools.partial(rolling_update, bench, "patroni-warm-off"),
                     functools.partial(start, bench, True, template))
        end_cluster("patroni-warm-")
    finally:
        if template.made:
            template.remove()
    bench.repeat(by_name["warm-listing"], functools.partial(listing, bench), functools.partial(start_large, bench))
    end_cluster("warm-listing-")
