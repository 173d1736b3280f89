"""Takeovers under pgbench load on a database of working size: pgvigil, Patroni, and PostgreSQL's own commands."""
import os
import random
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise

import chart
import rows_gap
import rows_pooler
import rows_short_ttl
from bare import BareCluster
from clusters import PatroniCluster, now, synchronous_on, wait_ready
from load import CHECKPOINT_S, CLIENTS, PARAMETERS, Load, Template, any_primary
from phases import fetch_seconds, phases, repair
from samples import Row, median, share_of_patroni
from writers import Writers

from lab.cluster import IMAGE, Cluster, wait_for
from lab.pooler import accept_poolers

RUNS = 5
SCALES = (100, 10)
FULL_SCALE = 100                   # the one with rows for the pooler and for PostgreSQL alone
FAULTS = {"switchover": rows_gap.switchover, "crash": rows_gap.postmaster_killed, "lost": rows_gap.node_lost}
MANAGERS = {"": "pgvigil", "patroni-": "Patroni", "bare-": "PostgreSQL alone"}   # by the prefix of their rows
MEASURES = {"gap": "write gap", "multihost": "write gap with a multi-host URL", "sync": "until a synchronous standby"}
# The goals: at most one in so many of Patroni's time.
SHARES = {("crash", "sync"): 5, ("crash", "gap"): 2.5, ("lost", "sync"): 2, ("lost", "gap"): 4,
          ("switchover", "sync"): 2, ("switchover", "gap"): 3}
AWAY_S = 10                        # from the promotion until a lost node returns


def faults_of(who):
    return [fault for fault in FAULTS if (who, fault) != ("bare-", "lost")]


def with_parameters(config):
    if "postgresql" in config:
        config["postgresql"]["parameters"].update(PARAMETERS)
    return config


class LoadedPatroni(PatroniCluster):
    def config_of(self, node):
        """Replay after pg_rewind starts at a spread checkpoint's redo point, whose WAL Patroni does not keep.

        This is two intervals at 1,800 transactions a second; pg_rewind would copy any more."""
        config = with_parameters(super().config_of(node))
        config["bootstrap"]["dcs"]["postgresql"]["parameters"]["wal_keep_size"] = "1280MB"
        return config


class LoadedCluster(Cluster):
    pooler, bare_port = None, None

    def config_of(self, node):
        config = with_parameters(super().config_of(node))
        accept_poolers(node, config)
        return config


def longest_pause(ended, since):
    return max(at - before for before, at in pairwise(ended) if at > since)


def managed_takeover(cluster, fault, old):
    hurt = FAULTS[fault](cluster, old)

    def lose_and_return():
        start = hurt()
        cluster.wait_leader(120, other_than=old)
        time.sleep(AWAY_S)
        start()
        returned = now()
        wait_for(f"{old} is the synchronous standby", lambda: synchronous_on([old]), 600, 0.1)
        return returned, now()

    def takeover():
        began = now()
        with ThreadPoolExecutor() as pool:  # Patroni answers the request only at its next poll
            asked = pool.submit(hurt)
            wait_for(f"{old} is the synchronous standby",
                     lambda: (asked.done() and asked.exception()) or synchronous_on([old]), 600, 0.1)
            ended = now()
            asked.result()
            return began, ended
    return lose_and_return if fault == "lost" else takeover


def prepared_takeover(cluster, fault, old, new):
    """A function that causes the fault, and returns when `old` could begin to rejoin and when it was synchronous."""
    if not isinstance(cluster, BareCluster):
        return managed_takeover(cluster, fault, old)
    takeover = cluster.prepare(fault, old, new)
    return lambda: (now(), takeover() or now())


def data_directory_id(node):
    """A clone changes it, and a rewind does not."""
    return node.exec("stat", "-c", "%i %W", node.sql("show data_directory", timeout=60)[0][0] + "/base")


def await_random_moment(cluster, primary):
    """Lets spread checkpoints pass: three in a new cluster, by which pg_wal has its steady size, and else one."""
    query = "select redo_lsn from pg_control_checkpoint()"
    for _ in range(1 if getattr(cluster, "warm", False) else 3):
        last = primary.sql(query, timeout=60)
        wait_for("a checkpoint", lambda last=last: primary.sql(query, timeout=60) != last, 10 * CHECKPOINT_S, 1)
    cluster.warm = True
    time.sleep(random.uniform(0, CHECKPOINT_S))


def takeover_once(cluster, fault, route=None):
    """One fault under load. pgbench and one writer use `route`, by default a multi-host URL."""
    old = cluster.leader() if isinstance(cluster, BareCluster) else wait_ready(cluster)
    new = next(node for node in cluster.data if node is not old)
    route = route or any_primary(cluster)
    old.sql("truncate pgbench_history", timeout=60)
    directory = data_directory_id(old)
    with Writers(cluster, routes={"routed": route}) as writers:
        with Load(route) as load:
            loaded = now()
            await_random_moment(cluster, old)
            tps = old.sql("select count(*) from pgbench_history", timeout=60)[0][0] / (now() - loaded)
            wal_mb = int(old.sql("select sum(size) / 1048576 from pg_ls_waldir()", timeout=60)[0][0])
            takeover = prepared_takeover(cluster, fault, old, new)
            time.sleep(1)
            began, wall = now(), time.time()
            available, synchronous = takeover()
            time.sleep(max(rows_gap.LATER, began + chart.AFTER - now() if fault == "switchover" else 0))
        checked = writers.check(new)
    if new.sql("select count(*) from pgbench_history", timeout=60)[0][0] < load.done:
        raise AssertionError(f"{new} lacks some of the {load.done} transactions that pgbench saw commit")
    committed = min(ended for _, ended, node in writers.acks if node == new.name)
    return {"gap": writers.gap(began), "multihost": longest_pause(writers.routed["routed"], began),
            "sync": synchronous - available, "tps": round(tps), "checked": checked + load.done, "wal_mb": wal_mb,
            "repair": repair(old, wall) if data_directory_id(old) == directory else "clone",
            "fetch": fetch_seconds(new, wall),
            "disconnects": writers.disconnects["routed"] + load.runs - 1,
            "phases": phases(fault, old, new, wall, committed - began, synchronous - began),
            "waits": chart.waits([ended for _, ended, _ in writers.acks], began),
            "routed_waits": chart.waits(writers.routed["routed"], began)}


class Loaded:
    """The loaded rows of a bench. One cluster serves all samples of a manager and a scale."""

    def __init__(self, bench):
        self.bench, self.samples = bench, bench.samples
        self.templates = {scale: Template(bench.name, scale) for scale in SCALES}
        self.pooled = rows_pooler.pooler_rows(self.samples, FULL_SCALE)
        self.short = {name: rows_short_ttl.rows(self.samples, FULL_SCALE, name) for name in rows_short_ttl.PRESETS}
        self.runs = [(who, scale) for scale in SCALES for who in MANAGERS
                     if who != "bare-" or scale == FULL_SCALE]

    def row(self, who, scale, fault, measure):
        name = f"load{scale}-{fault}-{measure}"
        share = None if who else SHARES.get((fault, measure))

        def nears_the_limit(values):
            by_hand = self.samples.values(f"bare-{name}")
            return bool(by_hand) and median(values) <= 1.25 * median(by_hand)
        goals = [share_of_patroni(self.samples, name, share)] if share else []
        if (who, fault, measure) == ("", "crash", "gap"):
            goals += [("no rewind or clone", lambda _: all(run["repair"] == "none" for run in self.good(name))),
                      ("fetching WAL ≤ 1/10 of the rest", lambda values: bool(values) and median(sorted(
                          run["fetch"] / (run["value"] - run["fetch"]) for run in self.good(name))) <= 0.1)]
            if scale == FULL_SCALE:
                goals.append(("median ≤ 1.25 times a promotion by hand", nears_the_limit))
        return Row(who + name, f"{MANAGERS[who]}, scale {scale}, {fault}: {MEASURES[measure]}", "s", RUNS, goals)

    def rows(self):
        takeovers = [self.row(who, scale, fault, measure) for who, scale in self.runs
                     for fault in faults_of(who) for measure in MEASURES]
        return takeovers + list(self.pooled.values()) + [row for rows in self.short.values() for row in rows]

    def up(self, who, scale, **options):
        bench = self.bench
        if bench.cluster is not None:
            return
        bench.say(f"starting a cluster: {MANAGERS[who]}, scale {scale}")
        if who == "patroni-":
            cluster = LoadedPatroni(bench.name, bench.lane, IMAGE)
        else:
            cluster = (BareCluster if who else LoadedCluster)(bench.name, bench.lane, **options)
        bench.cluster = cluster
        cluster.make()
        self.templates[scale].copy_to(cluster.nodes[0].volume, "bench" if who == "patroni-" else "pg/data")
        if who == "bare-":
            cluster.form()
            return
        if who == "patroni-":  # an empty member would bootstrap a cluster of its own
            cluster.nodes[0].start()
            cluster.wait_leader(120)
        cluster.start()
        if not who:  # managed etcd is not bootstrapped beside existing data without a request
            first = cluster.nodes[0]
            wait_for("the members' reports", lambda: "recover-quorum" in str(first.rest("/patroni")[1]), 60, 0.2)
            first.ctl("recover-quorum", "--force", "--member", first.name)
        wait_ready(cluster, 240)

    def takeovers(self, who, scale, fault):
        """Each run gives a sample of all three rows, whichever of them was asked for."""
        rows = {measure: self.row(who, scale, fault, measure) for measure in MEASURES}
        asked = next((measure for measure, row in rows.items() if self.bench.wanted.search(row.name)), None)

        def once(_):
            seen = takeover_once(self.bench.cluster, fault)
            details = {name: seen[name] for name in ("phases", "waits", "repair", "fetch", "wal_mb")}
            for measure, row in rows.items():
                if measure != asked:
                    self.samples.add(row.name, seen[measure], **(details if measure == "gap" else {}))
            shown = {name: round(seen[name], 3) for name in (*MEASURES, "tps", "checked") if name != asked}
            return seen[asked], {**shown, **(details if asked == "gap" else {})}
        if asked:
            self.bench.repeat(rows[asked], once, lambda: self.up(who, scale))

    def pooler(self):
        bench = self.bench

        def up():
            self.up("", FULL_SCALE)
            if bench.cluster.pooler is None:
                bench.cluster.pooler = rows_pooler.add_pooler(bench.cluster)

        def pause(_):
            route = rows_pooler.route_of(bench.cluster.pooler)
            seen = takeover_once(bench.cluster, "switchover", route)
            if seen["disconnects"]:
                raise AssertionError(f"clients of the pooler were disconnected {seen['disconnects']} times")
            return seen["multihost"], {"direct_gap": round(seen["gap"], 3), "tps": seen["tps"],
                                       "checked": seen["checked"], "waits": seen["routed_waits"]}

        def throughput(_):
            cluster = bench.cluster
            cluster.bare_port = cluster.bare_port or cluster.pooler.start_bare()
            return rows_pooler.throughput(cluster.pooler, cluster.bare_port)
        bench.repeat(self.pooled["pause"], pause, up)
        bench.repeat(self.pooled["throughput"], throughput, up)
        bench.repeat(self.pooled["memory"], lambda _: (bench.cluster.pooler.agent_private_kb() / 1024, {}), up)

    def short_ttl(self, preset):
        bench = self.bench
        needless, lost = self.short[preset]

        def up():
            self.up("", FULL_SCALE, **rows_short_ttl.PRESETS[preset])

        def lose(_):
            seen = takeover_once(bench.cluster, "lost")
            return seen["gap"], {name: seen[name] for name in ("tps", "checked", "repair", "phases")}
        bench.repeat(needless, lambda _: rows_short_ttl.needless_failovers(bench.cluster), up)
        bench.repeat(lost, lose, up)
        bench.save(os.path.dirname(self.samples.path), f"{preset}-")
        bench.drop()

    def run(self):
        for who, scale in self.runs:
            for fault in faults_of(who):
                self.takeovers(who, scale, fault)
            if (who, scale) == ("", FULL_SCALE):
                self.pooler()
            if self.bench.cluster is not None:
                self.bench.save(os.path.dirname(self.samples.path), f"{who}load{scale}-")
            self.bench.drop()
        for preset in self.short:
            self.short_ttl(preset)

    def end(self):
        for template in self.templates.values():
            if template.made:
                template.remove()

    def good(self, name):
        return sorted((s for s in self.samples.all(name) if s["value"] is not None), key=lambda s: s["value"])

    def breakdown(self, scale, fault):
        found = {who: [s["phases"] for s in self.good(f"{who}load{scale}-{fault}-gap")] for who in MANAGERS}
        found = {who: runs for who, runs in found.items() if runs}
        if not found:
            return
        print(f"| Scale {scale}, {fault} (median seconds) | " + " | ".join(MANAGERS[who] for who in found) + " |")
        print("|---" * (len(found) + 1) + "|")
        for phase in next(iter(found.values()))[0]:
            print(f"| {phase} | " + " | ".join(f"{median(sorted(run[phase] for run in runs)):.2f}"
                                               for runs in found.values()) + " |")
        print()

    def summary(self, scale):
        names = [f"load{scale}-{fault}-{measure}" for measure in MEASURES for fault in FAULTS]
        managers = [who for who in MANAGERS if any(self.samples.values(who + name) for name in names)]
        if not managers:
            return
        print(f"| Scale {scale} (median; worst in brackets) | " + " | ".join(MANAGERS[who] for who in managers) + " |")
        print("|---" * (len(managers) + 1) + "|")
        for name in names:
            _, fault, measure = name.split("-")
            values = [self.samples.values(who + name) for who in managers]
            print(f"| {fault.capitalize()}: {MEASURES[measure]} | "
                  + " | ".join(f"{median(one):.2f} s ({one[-1]:.2f} s)" if one else "" for one in values) + " |")
        for fault in ("crash", "lost"):
            repairs = [[run["repair"] for run in self.good(f"{who}load{scale}-{fault}-gap")] for who in managers]
            print(f"| {fault.capitalize()}: rewinds and clones | " + " | ".join(
                f"{one.count('rewind')} and {one.count('clone')} of {len(one)}" for one in repairs) + " |")
        print()

    def report(self):
        """The tables of docs/internals/benchmarks.md, and a chart of the run with the median gap."""
        for scale in SCALES:
            self.summary(scale)
            for fault in FAULTS:
                self.breakdown(scale, fault)
        rows = {"pgvigil": "load100-switchover-gap", "With the pooler": "load100-pooler-pause",
                "Patroni": "patroni-load100-switchover-gap"}
        found = {name: self.good(row) for name, row in rows.items()}
        series = {name: runs[len(runs) // 2]["waits"] for name, runs in found.items() if runs}
        if series:
            path = os.path.join(os.path.dirname(self.samples.path), "switchover.svg")
            title = f"A client's wait for its next commit (pgbench scale 100, {CLIENTS} clients)"
            with open(path, "w") as f:
                f.write(chart.draw(title, series))
            print(f"chart: {path}\n")
