"""What it costs the clients that a successor catches up with a third data member (W5)."""
import os
import signal
import time

from samples import Row, median

from lab.cluster import Cluster, wait_for
from scenarios.members import streaming
from scenarios.rejoin import catch_up, timeline

SAMPLES, SURPLUS_MB = 5, 5
LEVEL, AHEAD, RESTARTS = "catch-up-level", "catch-up-ahead", "catch-up-restarts"


def rows(samples):
    def one_second_more(values):
        return bool(samples.values(LEVEL)) and median(values) <= median(samples.values(LEVEL)) + 1
    return [Row(LEVEL, "write gap, postmaster killed, three data members", "s", SAMPLES),
            Row(AHEAD, f"  the third is {SURPLUS_MB} MB ahead", "s", SAMPLES, [("median ≤ 1 s more", one_second_more)]),
            Row(RESTARTS, "  restarts of the third", "times", SAMPLES, [("none", lambda values: not any(values))])]


def start(bench):
    if bench.cluster is None:
        bench.cluster = Cluster(bench.name, bench.lane, data=3)
        bench.cluster.make()
        bench.cluster.start()


def crash(cluster, megabytes):
    """Returns the time until the successor's first commit, and whether the third member was restarted."""
    old = cluster.wait_healthy()
    wait_for("both standbys", lambda: len(streaming(old)) == 2 and
             all(timeline(node) == timeline(old) for node in cluster.data), 120, 0.3)
    new = cluster.node(cluster.wait_sync()[0])
    third, = (node for node in cluster.data if node not in (old, new))
    postmaster, victim = third.postmaster(), old.postmaster()
    write = "select pg_logical_emit_message(true, 'bench', repeat('x', %s))"
    old.sql(write, 1)
    new.cut_wal(old)
    if megabytes:
        old.sql(write, megabytes << 20, options="-c synchronous_commit=local")
    catch_up(old, third)
    began = time.monotonic()
    os.kill(victim, signal.SIGKILL)
    wait_for("a commit", lambda: new.sql(write, 1), 60, 0.02)
    gap = time.monotonic() - began
    new.heal()
    wait_for("the third follows", lambda: timeline(third) == timeline(new) and third.name in streaming(new), 120, 0.3)
    return gap, third.postmaster() != postmaster


def run(bench):
    def once(_):
        bench.samples.add(LEVEL, crash(bench.cluster, 0)[0])
        gap, restarted = crash(bench.cluster, SURPLUS_MB)
        bench.samples.add(RESTARTS, int(restarted))
        return gap, {}
    bench.drop()
    bench.repeat(rows(bench.samples)[1], once, lambda: start(bench))
    bench.drop()
