"""The pause of a major upgrade as pooled clients see it, against bare pg_upgrade and against the prediction."""
import functools
import re
from typing import Any

from samples import Row, at_most

from lab import majors
from lab.cluster import DATA, PASSWORDS, Cluster
from lab.pooler import Clients, Pgbench, accept_poolers, create_app, start_pooler

RUNS = 3
PAIR = majors.V17_TO_18
HOLD = 600  # seconds; the largest schema outlasts the default
SIZES = {"scale10": (10, 0), "scale100": (100, 0), "tables1000": (1, 1000), "tables10000": (1, 10000)}
PARAMETERS = {"max_connections": 100, "max_locks_per_transaction": 256}  # pg_dump locks every table

# On a copy of the primary, without clients. Prints the nanoseconds from before the stop until after the start.
BARE = f"""
old={majors.bin_dir(PAIR.old)} new={majors.bin_dir(PAIR.new)}
mkdir {DATA}/bare && cd {DATA}/bare && exec 3>&1 >&2
PGPASSWORD={PASSWORDS["replicator"]} $old/pg_basebackup -h "$0" -U replicator -c fast -D old
$new/initdb -D new --data-checksums
printf '%s\\n' "listen_addresses = ''" "unix_socket_directories = '/tmp'" 'shared_buffers = 64MB' \
    'max_locks_per_transaction = 256' | tee old/postgresql.conf >new/postgresql.conf
cp new/pg_hba.conf old/
$old/pg_ctl -D old -l log start 3>&-
sync -f .
began=$(date +%s%N)
$old/pg_ctl -D old stop
$new/pg_upgrade --link -b $old -d old -D new
$new/pg_ctl -D new -l log start 3>&-
echo $(($(date +%s%N) - began)) >&3
$new/pg_ctl -D new stop
cd .. && rm -r bare && sync -f .
"""


def rows_of(size: str) -> list[Row]:
    scale, tables = SIZES[size]
    name, what = f"upgrade-{size}", f"{tables} tables" if tables else f"scale {scale}"
    return [Row(f"{name}-pause", f"major upgrade, {what}: pause", "s", RUNS),
            Row(f"{name}-pause-bare", "  bare pg_upgrade with stop and start", "s", RUNS),
            Row(f"{name}-pause-to-bare", "  pause against that", "×", RUNS, [] if tables else at_most("×", median=1.3)),
            Row(f"{name}-pause-to-predicted", "  pause against the prediction", "×", RUNS,
                [("from 0.5 to 2", lambda values: values[0] >= 0.5 and values[-1] <= 2)])]


def rows() -> list[Row]:
    return [row for size in SIZES for row in rows_of(size)]


def add_tables(primary: Any, count: int) -> None:
    for first in range(0, count, 100):
        primary.sql("".join(f"create table t{n}(id int primary key, note text); insert into t{n} values (1, 'x');"
                            for n in range(first, first + 100)), timeout=120)


def once(bench: Any, size: str, _number: int) -> tuple[float, dict[str, float]]:
    scale, tables = SIZES[size]
    bench.drop()
    cluster = bench.cluster = Cluster(bench.name, bench.lane, dcs={"postgresql": {"parameters": PARAMETERS}},
                                      **PAIR.options(accept_poolers))
    cluster.make()
    cluster.start()
    primary = cluster.wait_healthy()
    create_app(primary)
    pooler = start_pooler(cluster, hold_timeout=HOLD)
    Pgbench(pooler).initialize(scale)
    add_tables(primary, tables)
    primary.sql("vacuum analyze", timeout=600)
    bare = int(cluster.witness.exec("sh", "-ec", BARE, primary.ip, timeout=1800)) / 1e9
    with Clients(pooler, count=16, pause=0.1) as clients:
        said = primary.ctl("upgrade", "--to", str(PAIR.new), "--hold", str(HOLD), "--force", timeout=1800)
        clients.wait_writes()
    if clients.errors or clients.missing(primary):
        raise AssertionError(f"{len(clients.missing(primary))} rows are missing; errors: {clients.errors[:3]}")
    pause, predicted = clients.gap(), float(re.findall(r"Predicted pause: ([\d.]+)", said)[0])
    for row, value in zip(rows_of(size)[1:], (bare, pause / bare, pause / predicted), strict=True):
        bench.samples.add(row.name, value)
    return pause, {"bare": round(bare, 2), "predicted": predicted}


def run(bench: Any) -> None:
    for size in SIZES:
        bench.repeat(rows_of(size)[0], functools.partial(once, bench, size))
    bench.drop()
