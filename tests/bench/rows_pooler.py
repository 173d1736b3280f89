"""What the pooler adds to a switchover under load, and what its agent costs."""
from samples import Row, at_most, median

from lab.pooler import APP, APP_PASSWORD, Pgbench, create_app, start_pooler

RUNS = 3
TURNS, SECONDS = 30, 1  # of one throughput sample, on each PgBouncer; single turns vary by 10 % and more
WARM_UP = 8             # seconds on each before that: a new primary has cold buffers and is writing a checkpoint
MORE = 0.1              # seconds by which the pause may exceed the direct gap


def pooler_rows(samples, scale):
    def near_direct(values):
        direct = samples.values(f"load{scale}-switchover-gap")
        return bool(direct) and median(values) <= median(direct) + MORE
    return {name: Row(f"load{scale}-pooler-{name}", f"pooler, scale {scale}: {what}", unit, RUNS, goals)
            for name, what, unit, goals in (
                ("pause", "longest pause in a switchover", "s", [(f"median ≤ the direct gap + {MORE} s", near_direct)]),
                ("throughput", "throughput against bare PgBouncer", "×",
                 [("median ≥ 0.97", lambda values: median(values) >= 0.97)]),
                ("memory", "the agent's private memory", "MB", at_most("MB", worst=5)))}


def add_pooler(cluster):
    primary = cluster.wait_leader()
    create_app(primary)
    primary.sql(f"grant pg_read_all_data, pg_write_all_data to {APP}")
    return start_pooler(cluster)


def route_of(pooler):
    return {"host": pooler.ip, "port": pooler.pg_port, "user": APP, "password": APP_PASSWORD, "options": None}


def select_only(pooler, port, seconds):
    with Pgbench(pooler, "-n", "-S", "-T", str(seconds), port=port) as bench:
        bench.process.wait(60)
    if not bench.result.clean:
        raise AssertionError(f"pgbench on port {port}: {bench.result.output[-300:]}")
    return round(bench.result.tps)


def throughput(pooler, bare_port):
    """Read-only, where PgBouncer's share of the work is largest. The order alternates, against drift."""
    done = {pooler.pg_port: [], bare_port: []}
    for port in done:
        select_only(pooler, port, WARM_UP)
    for turn in range(TURNS):
        for port in sorted(done, reverse=turn % 2 == 1):
            done[port].append(select_only(pooler, port, SECONDS))
    ours, bare = done[pooler.pg_port], done[bare_port]
    return sum(ours) / sum(bare), {"tps": round(sum(ours) / TURNS), "bare_tps": round(sum(bare) / TURNS),
                                   "turns": ours, "bare_turns": bare}
