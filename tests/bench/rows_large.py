"""Clusters with many slots, roles, databases, pg_hba lines or members: write gap, longest cycle and idle costs."""
import json
import time

import rows_gap
import rows_other
from clusters import synchronous_on, wait_ready
from phases import promotion_seconds
from samples import Row

from lab.cluster import DATA, Cluster, wait_for
from lab.docker import docker

ROLES_FILE = f"{DATA}/roles.yml"
COUNTS = {"slots": "pg_replication_slots where slot_name", "roles": "pg_roles where rolname",
          "databases": "pg_database where datname", "hba": "pg_hba_file_rules where user_name[1]"}
SIZES = [("plain", 0), *((kind, n) for kind in COUNTS for n in (100, 1000)), ("members", 9)]
SETTLE_S, IDLE_S = 10, 20


def name_of(kind, n):
    return f"large-{kind}{n or ''}"


def start(bench, kind, n):
    names = [f"many_{number:04}" for number in range(n)]

    def edit(node, config):
        if not node.witness and kind == "hba":
            config["postgresql"]["pg_hba"] += [f"host all {name} samenet scram-sha-256" for name in names]
        if not node.witness and kind in ("roles", "databases"):
            config["pgvigil"]["roles_file"] = ROLES_FILE
    dcs = {"postgresql": {"parameters": {"max_connections": 60, "max_wal_senders": 30,
                                         "max_replication_slots": 30 + (n if kind == "slots" else 0)}}}
    if kind == "slots":
        dcs["slots"] = {name: {"type": "physical"} for name in names}
    cluster = bench.cluster = Cluster(bench.name, bench.lane, data=n if kind == "members" else 2, dcs=dcs, edit=edit)
    cluster.make()
    cluster.start()
    primary = wait_ready(cluster, 600)
    for node in cluster.data if kind in ("roles", "databases") else []:
        node.exec("sh", "-c", f"cat >{ROLES_FILE}.new && mv {ROLES_FILE}.new {ROLES_FILE}",
                  stdin=json.dumps({kind: [{"name": name} for name in names]}))
    query = f"select count(*) from {COUNTS[kind]} ~ '^many_'" if kind in COUNTS else f"select {n}"
    for node in cluster.data:
        wait_for(f"{n} {kind} on {node}", lambda node=node: node.sql(query, timeout=60) == [(n,)], 1800, 1)
    for node in (primary, *cluster.data):
        node.sql("checkpoint", timeout=900)


def yield_processors(cluster):
    """Standbys that cannot take over would have machines of their own. Here they get the CPU time that is left."""
    for node in set(cluster.data) - {cluster.wait_leader(), synchronous_on(cluster.data), *cluster.voters}:
        docker("update", "--cpu-shares", "2", node.container)


def measure(cluster):
    """CPU and memory are those of the sidecar and its guards, on the member where they are highest."""
    time.sleep(SETTLE_S)
    idle = {}
    rows_other.at_rest(cluster, False, 1, IDLE_S, idle.update)
    yield_processors(cluster)
    since = time.time()
    gap, _ = rows_gap.gap_once(cluster, rows_gap.postmaster_killed, None, 60)
    return gap, {"promotion": round(promotion_seconds(cluster.wait_leader(), since), 3),
                 "cycle_ms": round(1000 * max(node.metric("pgvigil_longest_cycle_seconds") for node in cluster.data)),
                 "cpu_percent": round(max(idle["cpu"].values()), 2),
                 "private_mb": round(max(memory["Private_Dirty"] for memory in idle["memory"].values()), 1)}


def rows(samples):
    def near_plain(name):
        """What PostgreSQL's promotion takes longer than in the plain cluster does not count."""
        def met(_):
            plain = [sample for sample in samples.all("large-plain") if sample["value"] is not None]
            return bool(plain) and all(
                sample["value"] - max(0, sample["promotion"] - plain[-1]["promotion"]) <= 1.5 * plain[-1]["value"]
                for sample in samples.all(name) if sample["value"] is not None)
        return met

    def small(_):
        return all(sample.get("private_mb", 0) < 6 for sample in samples.all("large-plain"))
    return [Row(name_of(kind, n), f"write gap, postmaster killed: {f'{n} {kind}' if n else kind}", "s", 1,
                [("≤ 1.5 × plain", near_plain(name_of(kind, n))) if n else ("private memory < 6 MB", small)])
            for kind, n in SIZES]


def run(bench):
    for row, size in zip(rows(bench.samples), SIZES, strict=True):
        bench.repeat(row, lambda _: measure(bench.cluster), lambda size=size: bench.cluster or start(bench, *size))
        bench.drop()


def report(samples):
    found = [(size, sample) for size in SIZES for sample in samples.all(name_of(*size)) if sample["value"] is not None]
    if found:
        print("| Cluster | Write gap | Of it, promotion | Longest cycle | Idle CPU | Private memory |")
        print("|---|---|---|---|---|---|")
    for (kind, n), sample in found:
        print(f"| {n or ''} {kind} | {sample['value']:.2f} s | {sample['promotion']:.2f} s | {sample['cycle_ms']} ms "
              f"| {sample['cpu_percent']} % | {sample['private_mb']} MB |")
