"""What ordinary trouble costs clients: pgvigil with its defaults, beside Patroni with its default timeouts."""
import contextlib
import functools
import os
import resource
import time
from collections.abc import Callable, Iterator
from itertools import pairwise
from typing import Any

import psycopg2
from clusters import PATRONI, PATRONI_HOME, SIDECAR, PatroniCluster, now, wait_ready
from samples import Row, Samples, median
from writers import Writers

from lab import nuisances, stall
from lab.cluster import DATA, IMAGE, Cluster, Node

RUNS, SESSIONS = 3, 10
FAULT_S, AFTER_S = 15, 3
PAUSE_S = 1  # a shorter wait between two commits is no time without writes
BUSY = 300 * len(os.sched_getaffinity(0))
MANAGERS = {"": "pgvigil", "patroni-": "Patroni"}  # by the prefix of their rows
PATRONI_DEFAULTS = {"ttl": 30, "loop_wait": 10, "retry_timeout": 10, "primary_start_timeout": 300}
ETCD = r"^\S*etcd "


class Bed:
    """A cluster of either manager. PostgreSQL's volumes are small and in memory, and their flushes can be delayed."""

    def __init__(self, who: str, name: str, lane: int) -> None:
        self.cluster: Any = PatroniCluster(name, lane, IMAGE, dcs=PATRONI_DEFAULTS) if who else Cluster(name, lane)
        self.volume = f"{PATRONI_HOME}/small" if who else f"{DATA}/pg"
        self.manager = PATRONI if who else SIDECAR
        self.etcds = [Node(self.cluster, f"e{n}", 10 + n, True) for n in range(3)] if who else self.cluster.voters
        self.cluster.edit = self.edit
        for node in self.cluster.data:
            node.docker_options = ("--tmpfs", f"{self.volume}:size=512m,uid=999,gid=999,mode=0700")

    def edit(self, node: Node, config: dict[str, Any]) -> None:
        config["bootstrap"]["dcs"]["postgresql"]["parameters"]["max_connections"] = BUSY + 60
        if not node.witness:
            config["postgresql"]["data_dir"] = f"{self.volume}/data"
            config["postgresql"]["pg_hba"].insert(0, "host postgres postgres 0.0.0.0/0 trust")  # for quick logins

    def start(self) -> None:
        self.cluster.make()
        stall.install(self.cluster.data)
        self.cluster.start()


Fault = Callable[[Bed, Node, Node], None]  # of the primary and its standby; it returns when the fault is over


def slow_etcd(ms: int, seconds: int, bed: Bed, _primary: Node, _standby: Node) -> None:
    with contextlib.ExitStack() as stack:
        for node in bed.etcds:
            stack.enter_context(stall.slow_etcd(node, ms))
        time.sleep(seconds)


def stalled_etcd(bed: Bed, _primary: Node, _standby: Node) -> None:
    with nuisances.stopped(bed.etcds, ETCD):
        time.sleep(20)


def busy_backends(_bed: Bed, primary: Node, standby: Node) -> None:
    with nuisances.backends([primary, standby], BUSY) as spin:
        until = time.time() + FAULT_S
        spin(until)
        time.sleep(max(0, until - time.time()))


def stalled_manager(bed: Bed, primary: Node, _standby: Node) -> None:
    with nuisances.health_checks(primary, 100), nuisances.stopped([primary], bed.manager):
        time.sleep(5.8)


def scrapers(_bed: Bed, primary: Node, _standby: Node) -> None:
    with nuisances.backends([primary], 16) as spin, nuisances.scrapers(primary, 250):
        spin(time.time() + FAULT_S)
        time.sleep(FAULT_S)


@contextlib.contextmanager
def healed(node: Node) -> Iterator[Node]:
    try:
        yield node
        time.sleep(FAULT_S)
    finally:
        node.heal()


def firewall(_bed: Bed, primary: Node, _standby: Node) -> None:
    with healed(primary):
        primary.close_port(primary.pg_port)


def packet_loss(_bed: Bed, primary: Node, _standby: Node) -> None:
    with healed(primary):
        primary.lose(20)


def slow_standby(bed: Bed, _primary: Node, standby: Node) -> None:
    stall.hang(standby, ms=1500, directory=bed.volume)
    time.sleep(FAULT_S)
    stall.end_stall(standby)


def full_standby(bed: Bed, primary: Node, standby: Node) -> None:
    with nuisances.full_volume(standby, bed.volume, primary):
        time.sleep(FAULT_S)


def lost_witness(bed: Bed, _primary: Node, _standby: Node) -> None:
    witness = bed.etcds[-1]
    witness.cut()
    witness.kill()
    time.sleep(FAULT_S)
    witness.start()


def frozen_standby(_bed: Bed, _primary: Node, standby: Node) -> None:
    with nuisances.frozen(standby):
        time.sleep(FAULT_S)


def frozen_primary(_bed: Bed, primary: Node, _standby: Node) -> None:
    with nuisances.frozen(primary):
        time.sleep(8)


FAULTS: dict[str, tuple[str, Fault]] = {
    "etcd-500ms": ("Each flush of etcd takes 0.5 s, for 15 s", functools.partial(slow_etcd, 500, 15)),
    "etcd-1s": ("Each flush of etcd takes 1 s, for 10 s", functools.partial(slow_etcd, 1000, 10)),
    "etcd-stall": ("All of etcd stalls for 20 s", stalled_etcd),
    "backends": ("300 busy backends for each core, on both data members", busy_backends),
    "scrapers": ("250 scrapers beside 16 busy queries", scrapers),
    "firewall": ("A firewall drops the primary's port 5432", firewall),
    "slow-standby": ("Each flush of the standby takes 1.5 s", slow_standby),
    "full-standby": ("The standby's volume is full", full_standby),
    "witness": ("The witness is lost", lost_witness),
    "loss": ("The primary loses 20 % of its packets", packet_loss),
    "frozen-standby": ("The standby's node is frozen", frozen_standby),
    "manager-stall": ("The primary's manager stalls for 5.8 s, beside 100 health checks a second", stalled_manager),
    "frozen-primary": ("The primary's node is frozen for 8 s", frozen_primary),
}
EXEMPT = "frozen-primary"  # it outlasts the short lease


def lost_sessions(samples: Samples, name: str) -> int:
    return max((sample["lost_sessions"] for sample in samples.all(name) if sample["value"] is not None), default=0)


def row(samples: Samples, who: str, fault: str) -> Row:
    name = f"nuisance-{fault}"

    def no_worse(values: list[float]) -> bool:
        theirs = samples.values(f"patroni-{name}")
        return (bool(theirs) and median(values) <= median(theirs) + PAUSE_S
                and lost_sessions(samples, name) <= lost_sessions(samples, f"patroni-{name}"))
    goals = [] if who or fault == EXEMPT else [(f"median ≤ Patroni's + {PAUSE_S} s, no more lost sessions", no_worse)]
    return Row(who + name, f"{MANAGERS[who]}, without writes: {fault}", "s", RUNS, goals)


def rows(samples: Samples) -> list[Row]:
    return [row(samples, who, fault) for who in MANAGERS for fault in FAULTS]


def can_write(session: Any) -> bool:
    with contextlib.suppress(psycopg2.Error), session.cursor() as cursor:
        cursor.execute("select not pg_is_in_recovery()")
        return bool(cursor.fetchone()[0])
    return False


def once(bed: Bed, fault: Fault) -> tuple[float, dict[str, Any]]:
    cluster = bed.cluster
    primary = wait_ready(cluster)
    standby = next(node for node in cluster.data if node is not primary)
    with Writers(cluster, pause=0.02) as writers, contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(contextlib.closing(primary.connect(timeout=10))) for _ in range(SESSIONS)]
        writers.wait("writes", lambda: writers.acks, 60)
        began = now()
        fault(bed, primary, standby)
        settled = now() + AFTER_S
        writers.wait("commits after it", lambda: writers.acks[-1][0] > settled, 120)
        leader = wait_ready(cluster)
        ended = now()
        writers.wait("commits with a standby", lambda: writers.acks[-1][0] > ended, 60)
        writers.check(leader)
        waits = [at - before for (_, before, _), (_, at, _) in pairwise(writers.acks) if at > began]
        return sum(wait for wait in waits if wait > PAUSE_S), {
            "lost_sessions": sum(not can_write(session) for session in sessions), "failover": leader is not primary}


def short_lease_is_back(cluster: Cluster) -> bool:
    """Earlier noise can keep it off for minutes (N5)."""
    until = now() + 12
    while not cluster.wait_leader().metric("pgvigil_short_lease_seconds") and now() < until:
        time.sleep(0.2)
    return now() < until


def measure(bench: Any, who: str) -> None:
    beds: list[Bed] = []

    def up() -> None:
        if bench.cluster is not None and not who and not short_lease_is_back(bench.cluster):
            bench.drop()
        if bench.cluster is None:
            bench.say(f"starting a cluster: {MANAGERS[who]}")
            beds.append(Bed(who, bench.name, bench.lane))
            bench.cluster = beds[-1].cluster
            beds[-1].start()
            wait_ready(bench.cluster)
            assert who or short_lease_is_back(bench.cluster), "a new cluster has no short lease"
    for name, (_, fault) in FAULTS.items():
        bench.repeat(row(bench.samples, who, name), lambda _, fault=fault: once(beds[-1], fault), up)
    if bench.cluster is not None:
        bench.save(os.path.dirname(bench.samples.path), f"{who}nuisances-")
    bench.drop()


def run(bench: Any) -> None:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    for who in MANAGERS:
        measure(bench, who)


def report(samples: Samples) -> None:
    """The table of docs/internals/benchmarks.md."""
    def cells(name: str) -> str:
        values = samples.values(name)
        return f"{median(values):.1f} s | {lost_sessions(samples, name)}" if values else " | "
    measured = [fault for fault in FAULTS if any(samples.values(f"{who}nuisance-{fault}") for who in MANAGERS)]
    if measured:
        print("| Nuisance | pgvigil: without writes | Lost sessions | Patroni: without writes | Lost sessions |")
        print("|---|---|---|---|---|")
    for fault in measured:
        print(f"| {FAULTS[fault][0]} | " + " | ".join(cells(f"{who}nuisance-{fault}") for who in MANAGERS) + " |")
