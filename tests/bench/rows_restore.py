"""The time without writes in a restore in place, against bare pgBackRest, the memory that it takes, and its undo."""
import concurrent.futures
import contextlib
import functools
import re
import time
from pathlib import Path
from typing import Any

from samples import Row, at_most

from lab import backup
from lab.cluster import BIN, DATA, PASSWORDS, Cluster
from lab.proc import SIDECAR
from lab.writer import Writer

RUNS = 3
SCALES = (10, 100)

# The first restore makes a server to stop. Prints the nanoseconds from before that stop until the second takes writes.
BARE = f"""
mkdir {DATA}/bare && cd {DATA}/bare && exec 3>&1 >&2
recover() {{
    pgbackrest --config-path={backup.CONFIG_PATH} --stanza=demo --pg1-path="$PWD/$1" --archive-mode=off \
        --type=time --target="$0" --target-action=promote restore
    printf '%s\\n' "unix_socket_directories = '/tmp'" 'hot_standby = off' >$1/postgresql.conf
    {BIN}/pg_ctl -D $1 -l $1.log -W start 3>&-
    until grep -qs 'ready to accept' $1.log; do sleep 0.02; done
}}
recover old
sync -f .
began=$(date +%s%N)
{BIN}/pg_ctl -D old stop
recover new
echo $(($(date +%s%N) - began)) >&3
{BIN}/pg_ctl -D new stop
cd .. && rm -r bare && sync -f .
"""


def rows_of(scale: int) -> list[Row]:
    name = f"in-place-scale{scale}"
    return [Row(f"{name}-pause", f"restore in place, scale {scale}: time without writes", "s", RUNS),
            Row(f"{name}-pause-bare", "  bare pgBackRest with stop and recovery", "s", RUNS),
            Row(f"{name}-pause-to-limit", "  against 1.2 times that plus 3 s", "×", RUNS, at_most("×", median=1)),
            Row(f"{name}-pause-sidecar", "  peak memory of the sidecar", "MB", RUNS),
            Row(f"{name}-pause-program", "  peak memory of pgvigil-restore", "MB", RUNS)]


UNDO = [Row("undo-ratio", "restore --undo: time without writes at scale 100 against scale 10", "×", RUNS,
            at_most("×", median=1.5)),
        *(Row(f"undo-ratio-scale{scale}", f"  at scale {scale}", "s", RUNS) for scale in SCALES)]


def rows() -> list[Row]:
    return [row for scale in SCALES for row in rows_of(scale)] + UNDO


def peak_mb(node: Any, pattern: str) -> float:
    with contextlib.suppress(OSError, IndexError):
        return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{node.pids(pattern)[0]}/status").read_text())[0]) / 1024
    return 0


def prepare(bench: Any, scale: int) -> tuple[Any, str]:
    """Returns the primary, and a time before it lost a table."""
    bench.drop()
    cluster = bench.cluster = Cluster(bench.name, bench.lane, shared=True)
    cluster.make()
    backup.enable(cluster, {"repo1-path": "/shared/repository", "process-max": "2"})
    cluster.start()
    primary = cluster.wait_healthy()
    pgbench = ("env", f"PGPASSWORD={PASSWORDS['postgres']}", f"{BIN}/pgbench", "-h", primary.ip)
    primary.exec(*pgbench, "-iq", "-I", "dtGp", "-s", str(scale), timeout=900)
    Writer(cluster).start().stop()  # its table must precede the target
    backup.start(primary)
    backup.wait_backups(primary, ["full"], 600)
    primary.exec(*pgbench, "-n", "-c", "4", "-t", "500", timeout=300)
    target = primary.sql("select clock_timestamp()::text")[0][0]
    primary.sql("drop table pgbench_history")
    return primary, target


def undo_pause(bench: Any, scale: int) -> float:
    primary, target = prepare(bench, scale)
    primary.ctl("restore", "--time", target, "--force", timeout=1800)
    with Writer(bench.cluster, lanes=1, pause=0.05) as writer:
        writer.wait_writes()
        primary.ctl("restore", "--undo", "--force", timeout=1800)
    assert primary.sql("select to_regclass('pgbench_history')") == [(None,)]
    bench.samples.add(f"undo-ratio-scale{scale}", writer.gap())
    return float(writer.gap())


def undo_once(bench: Any, _number: int) -> tuple[float, dict[str, float]]:
    small, large = (undo_pause(bench, scale) for scale in SCALES)
    return large / small, {"small": round(small, 2), "large": round(large, 2)}


def once(bench: Any, scale: int, _number: int) -> tuple[float, dict[str, float]]:
    primary, target = prepare(bench, scale)
    cluster = bench.cluster
    primary.ctl("restore", "--time", target, "--check")
    bare = int(cluster.witness.exec("sh", "-ec", BARE, target, timeout=900)) / 1e9
    program = 0.0
    with Writer(cluster, lanes=1, pause=0.05) as writer, concurrent.futures.ThreadPoolExecutor() as pool:
        writer.wait_writes()
        done = pool.submit(primary.ctl, "restore", "--time", target, "--force", timeout=1800)
        while not done.done():
            program = max(program, peak_mb(primary, "pgvigil-restore in-place"))
            time.sleep(0.5)
        done.result()
    assert primary.sql("select count(*) from pgbench_history") == [(2000,)]
    pause = writer.gap()
    for row, value in zip(rows_of(scale)[1:], (bare, pause / (1.2 * bare + 3), peak_mb(primary, SIDECAR), program),
                          strict=True):
        bench.samples.add(row.name, value)
    return pause, {"bare": round(bare, 2)}


def run(bench: Any) -> None:
    for scale in SCALES:
        bench.repeat(rows_of(scale)[0], functools.partial(once, bench, scale))
    bench.repeat(UNDO[0], functools.partial(undo_once, bench))
    bench.drop()
