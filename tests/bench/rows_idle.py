"""The CPU time of an idle member, with what its manager makes PostgreSQL do, beside Patroni's in the same minutes."""
import time

from clusters import PatroniCluster, now, wait_ready
from rows_other import cpu_of, managers
from samples import Row, mean

from lab.cluster import IMAGE, Cluster
from lab.cpu import container_seconds

SPAN_S = 60      # the longest period of a routine check
SETTLE_S = 25
RUNS = 3
ROLES = ("primary", "standby")


def rows(samples):
    def goal(role):
        def met(values):
            theirs = samples.values(f"patroni-idle-{role}")
            return bool(theirs) and mean(values) <= mean(theirs)
        return [("mean ≤ Patroni's", met)]
    return [Row(f"{prefix}idle-{role}", f"idle {role}{words}: CPU of manager and PostgreSQL", "%", RUNS, goal(role))
            for prefix, words in (("", ""), ("peer-", ", peer authentication")) for role in ROLES]


def use_peer_authentication(node, config):
    """As the chart does. A login then needs no SCRAM."""
    if not node.witness:
        config["postgresql"]["use_unix_socket"] = True
        config["postgresql"]["pg_hba"].insert(0, "local all postgres peer")


def meter(node, manager):
    """The result gives the CPU seconds of the container without etcd, of the manager, and of short-lived processes."""
    etcd = node.pids(r"^\S*etcd ")
    lasting = set(node.pids("."))
    time.sleep(2)
    lasting &= set(node.pids("."))

    def read():
        total = container_seconds(manager[0])
        return total - sum(map(cpu_of, etcd)), sum(map(cpu_of, manager)), total - sum(map(cpu_of, lasting))
    return read


def meters_of(cluster, prefix):
    primary, pids = cluster.wait_leader(), managers(cluster, prefix == "patroni-")
    return {f"{prefix}idle-{ROLES[node is not primary]}": meter(node, pids[node.name]) for node in cluster.data}


def measure(bench, meters):
    began, before = now(), {name: read() for name, read in meters.items()}
    time.sleep(SPAN_S)
    for name, read in meters.items():
        total, manager, brief = (100 * (end - start) / (now() - began)
                                 for start, end in zip(before[name], read(), strict=True))
        bench.samples.add(name, total, manager=manager, short_lived=brief)
        bench.say(f"  {name}: {total:.2f} %; the manager has {manager:.2f} %, and short-lived processes {brief:.2f} %")


def run(bench):
    count = max((bench.count(row) for row in rows(bench.samples) if bench.wanted.search(row.name)), default=0)
    if not count:
        return
    clusters = {"": Cluster(bench.name, bench.lane, ttl=10),
                "peer-": Cluster(f"{bench.name}u", bench.lane + 2, ttl=10, edit=use_peer_authentication),
                "patroni-": PatroniCluster(f"{bench.name}p", bench.lane + 1, IMAGE)}
    try:
        for cluster in clusters.values():
            cluster.make()
            cluster.start()
        for cluster in clusters.values():
            wait_ready(cluster)
        time.sleep(SETTLE_S)
        meters = {name: read for prefix, cluster in clusters.items()
                  for name, read in meters_of(cluster, prefix).items()}
        for _ in range(count):
            measure(bench, meters)
    finally:
        for cluster in clusters.values():
            cluster.destroy()
