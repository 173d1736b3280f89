"""Applications on real drivers, from tests/drivers.

Each takes libpq's environment variables, inserts into the table `driven`, and prints "A ID" for a commit and
"E MESSAGE" for a failure. None retries. Those with a pool run a thread for each argument, which is its pause in
milliseconds; with RECYCLE set, they use the lifetimes and timeouts that the manual advises."""

from collections.abc import Iterable
from datetime import datetime
from itertools import pairwise
from typing import Self

from .cluster import wait_for
from .docker import docker

IMAGE = "pgvigil/drivers"
TABLE = "create table driven(id text primary key)"
POOLS = {
    "HikariCP": ("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "Hikari"),
    "pgx": ("./pgx",),
    "psycopg": ("python3", "pooled.py"),
    "SQLAlchemy": ("python3", "alchemy.py"),
    "node-postgres": ("node", "pool.js"),
}
BUSY = ("100", "170", "6000")


def run_application(beside: str, environment: dict[str, str], *argv: str, mode: str = "--rm") -> str:
    """Runs it in the network of the container `beside`, and with its label, so that both are removed together."""
    assert docker("image", "ls", "-q", IMAGE), f"the image {IMAGE} is missing; run tests/drivers/build"
    label = docker("inspect", "-f", "{{.Config.Labels.pgvigil}}", beside)
    return str(docker("run", mode, f"--network=container:{beside}", f"--label=pgvigil={label}",
                      *(f"--env={name}={value}" for name, value in environment.items()), IMAGE, *argv, timeout=120))


def lines_of(kind: str, output: str) -> list[str]:
    return [line[2:] for line in output.splitlines() if line.startswith(kind + " ")]


class Pools:
    """One application for each of POOLS, from entering the context until leaving it."""

    def __init__(self, beside: str, environment: dict[str, str], pauses: Iterable[str] = BUSY) -> None:
        self.beside, self.environment, self.pauses = beside, environment, pauses
        self.containers: dict[str, str] = {}
        self.acknowledged: set[str] = set()

    def __enter__(self) -> Self:
        for name, argv in POOLS.items():
            self.containers[name] = run_application(self.beside, self.environment, *argv, *self.pauses, mode="-d")
        self.wait_writes()
        return self

    def __exit__(self, *_: object) -> None:
        self.acknowledged = {row for rows in self.lines("A").values() for row in rows}
        docker("rm", "-f", *self.containers.values())

    def lines(self, kind: str) -> dict[str, list[str]]:
        return {name: lines_of(kind, docker("logs", container)) for name, container in self.containers.items()}

    def wait_writes(self) -> None:
        before = self.lines("A")
        wait_for("a commit of every application",
                 lambda: all(len(rows) > len(before[name]) for name, rows in self.lines("A").items()), 90, 1)

    def gaps(self) -> dict[str, float]:
        """Each application's longest time between two commits, in seconds."""
        def longest(container: str) -> float:
            lines = (line.partition(" ") for line in docker("logs", "--timestamps", container).splitlines())
            times = [datetime.fromisoformat(stamp) for stamp, _, text in lines if text.startswith("A ")]
            return round(max(later - earlier for earlier, later in pairwise(times)).total_seconds(), 1)
        return {name: longest(container) for name, container in self.containers.items()}

    def assert_no_failure(self, step: str) -> None:
        self.wait_writes()
        failures = self.lines("E")
        assert not any(failures.values()), f"{step}: {failures}"
