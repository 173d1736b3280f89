"""The CPU time of an idle member, with what its manager makes PostgreSQL do, beside Patroni's in the same minutes."""
import time

from clusters import PatroniCluster, now, wait_ready
from rows_other import cpu_of, managers
from samples import Row, mean

from lab.cluster import IMAGE, Cluster
from lab.cpu import container_seconds

SPAN_S = 60      # the longest period of a routine check
SETTLE_S = 40
RUNS = 3
ROLES = ("primary", "standby")


def rows(samples):
    def goal(role):
        def met(values):
            theirs = samples.values(f"patroni-idle-{role}")
            return bool(theirs) and mean(values) <= mean(theirs)
        return [("mean ≤ Patroni's", met)]
    return [Row(f"idle-{role}", f"idle {role}: CPU of manager and PostgreSQL", "%", RUNS, goal(role)) for role in ROLES]


def meter(node, manager):
    """Returns a function that gives the CPU seconds of the container without etcd, and those of the manager."""
    etcd = node.pids(r"^\S*etcd ")
    return lambda: (container_seconds(manager[0]) - sum(map(cpu_of, etcd)), sum(map(cpu_of, manager)))


def meters_of(cluster, prefix):
    primary = wait_ready(cluster)
    time.sleep(SETTLE_S / 2)
    pids = managers(cluster, bool(prefix))
    return {f"{prefix}idle-{ROLES[node is not primary]}": meter(node, pids[node.name]) for node in cluster.data}


def measure(bench, meters):
    began, before = now(), {name: read() for name, read in meters.items()}
    time.sleep(SPAN_S)
    for name, read in meters.items():
        total, manager = (100 * (end - start) / (now() - began) for start, end in zip(before[name], read(), strict=True))
        bench.samples.add(name, total, manager=manager)
        bench.say(f"  {name}: {total:.2f} %, of which the manager has {manager:.2f} %")


def run(bench):
    count = max((bench.count(row) for row in rows(bench.samples) if bench.wanted.search(row.name)), default=0)
    if not count:
        return
    clusters = {"": Cluster(bench.name, bench.lane, ttl=10),
                "patroni-": PatroniCluster(f"{bench.name}p", bench.lane + 1, IMAGE)}
    try:
        for cluster in clusters.values():
            cluster.make()
            cluster.start()
        meters = {name: read for prefix, cluster in clusters.items() for name, read in meters_of(cluster, prefix).items()}
        for _ in range(count):
            measure(bench, meters)
    finally:
        for cluster in clusters.values():
            cluster.destroy()
