"""A connection pooler in front of a test cluster, and clients for it.

    cluster = Cluster(name, edit=accept_poolers)    # or ProcessCluster
    ...
    create_app(cluster.wait_healthy())
    pooler = start_pooler(cluster)
    with Pgbench(pooler).initialize() as bench:
        ...
    assert bench.result.clean

`pooler.start_bare()` runs a PgBouncer without an agent, with the same settings, for comparisons."""
import contextlib
import itertools
import os
import re
import signal
import subprocess
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, NamedTuple, Self

import psycopg2

from .cluster import BIN, Node, wait_for
from .docker import docker, run
from .processes import ProcessCluster, ProcessNode

PASSWORD = "demo-pooler"
APP, APP_PASSWORD = "app", "demo-app"
DEBIANS = {"bin": "/usr/sbin/pgbouncer"}  # for the key "pgbouncer"
AGENT, PGBOUNCER = r"^\S*pgvigil-pooler ", r"^\S*/pgbouncer "


def accept_poolers(node: Any, config: dict[str, Any]) -> None:
    """An `edit` function for a cluster."""
    if not node.witness:
        config["pooler"] = {"password": PASSWORD}


def create_app(primary: Any) -> None:
    """Superusers cannot log in through a pooler. The role owns the schema app in the database postgres."""
    primary.sql(f"create role {APP} login password '{APP_PASSWORD}'; create schema {APP} authorization {APP}")


class Pooler(Node):
    """pgvigil-pooler in a container. `pg_port` is PgBouncer's port, and `rest` and `metric` ask the agent."""

    pg_port, rest_port, bare_port = 6432, 8009, 6433
    run_dir = "/run/pgvigil/pooler"
    # Without a mode for its file, it gets "transaction" as from the chart, which poolers of earlier releases ignore.
    mode: str | None = None

    def __init__(self, cluster: Any, number: int = 1) -> None:
        super().__init__(cluster, f"p{number}", 20 + number, False)

    def default_config(self) -> dict[str, Any]:
        return {"scope": "demo", "name": self.name, "password": PASSWORD, "run_dir": self.run_dir,
                "members": [f"http://{node.ip}:{node.rest_port}" for node in self.cluster.data[:2]],
                "listen": f"{self.ip}:{self.pg_port}", "status_listen": f"{self.ip}:{self.rest_port}",
                **({"mode": self.mode} if self.mode else {})}

    def create(self) -> None:
        docker("create", "--name", self.container, "--hostname", self.name, "--network", self.cluster.network,
               "--ip", self.ip, "--label", f"pgvigil={self.cluster.name}", *self.cluster.docker_options,
               *([] if self.mode else ["--env=PGVIGIL_POOLER_MODE=transaction"]),
               self.cluster.image, "pgvigil-pooler", self.config_path)
        self.configure(self.default_config())

    def wait_ready(self, timeout: float = 30) -> None:
        wait_for(f"{self} to be ready and registered",
                 lambda: self.rest("/readiness")[0] == 200 and self.metric("pgvigil_pooler_registered"), timeout)

    def connect(self, user: str = APP, dbname: str = "postgres", timeout: float = 60, options: str = "",
                password: str = APP_PASSWORD, **more: Any) -> Any:
        """An autocommit connection with libpq's default TCP settings."""
        connection = psycopg2.connect(host=self.ip, port=self.pg_port, user=user, password=password, dbname=dbname,
                                      connect_timeout=int(timeout), options=options or None, **more)
        connection.autocommit = True
        return connection

    def show(self, what: str) -> list[list[str]]:
        """The rows of a SHOW command on PgBouncer's console."""
        return [row.split("|") for row in self.console(f"SHOW {what}").splitlines()]

    def console(self, command: str) -> str:
        return str(self.exec("psql", "-h", self.run_dir, "-p", str(self.pg_port), "-U", "pgbouncer", "-Atc", command))

    def paused(self) -> bool:
        """As PgBouncer itself reports it."""
        return ["paused", "yes"] in self.show("STATE")

    def agent_private_kb(self) -> int:
        rollup = Path(f"/proc/{self.pids(AGENT)[0]}/smaps_rollup").read_text()
        return sum(int(size) for size in re.findall(r"^Private_Dirty: +(\d+)", rollup, re.MULTILINE))

    def start_bare(self, program: str = "/usr/local/lib/pgvigil/pgbouncer") -> int:
        """Starts a second PgBouncer in the container, for the present primary. Returns its port."""
        docker("exec", "-d", self.container, "sh", "-c",
               f"sed 's/^listen_port.*/listen_port = {self.bare_port}/' {self.run_dir}/pgbouncer.ini >/tmp/bare.ini"
               f" && exec {program} /tmp/bare.ini")
        wait_for("the bare PgBouncer", lambda: run(f"{BIN}/pg_isready", "-h", self.ip, "-p", str(self.bare_port)), 20)
        return self.bare_port


class ProcessPooler(ProcessNode, Pooler):
    """The same as processes. Constructing it makes ProcessCluster.destroy stop it."""

    mode = "transaction"

    def __init__(self, cluster: ProcessCluster, number: int = 1) -> None:
        Node.__init__(self, cluster, f"p{number}", 0, False)
        self.place(cluster, cluster.members[number - 1].ports.stop)
        self.run_dir = str(self.directory)
        cluster.members.append(self)

    def command(self) -> list[str]:
        return [f"{self.bin}/pgvigil-pooler", self.config_path]

    def first_config(self) -> Any:
        return self.default_config()

    def default_config(self) -> dict[str, Any]:
        return {**super().default_config(), "pgbouncer": {"bin": f"{self.bin}/pgbouncer"}}


def new_pooler(cluster: Any, number: int = 1) -> Pooler:
    return ProcessPooler(cluster, number) if isinstance(cluster, ProcessCluster) else Pooler(cluster, number)


def start_pooler(cluster: Any, number: int = 1, **config: Any) -> Pooler:
    """A pooler that is ready. `config` replaces keys of its configuration. It is destroyed with the cluster."""
    pooler = new_pooler(cluster, number)
    pooler.mode = config.get("mode", pooler.mode)
    pooler.create()
    if config:
        pooler.configure({**pooler.default_config(), **config})
    pooler.start()
    pooler.wait_ready()
    return pooler


class PgbenchResult(NamedTuple):
    status: int
    transactions: int
    failed: int
    aborted: int
    tps: float
    output: str

    @property
    def clean(self) -> bool:
        return self.status == 0 and self.transactions > 0 and self.failed == 0 and self.aborted == 0


def read_pgbench(status: int, output: str) -> PgbenchResult:
    def figure(pattern: str) -> float:
        found = re.search(pattern, output)
        return float(found[1]) if found else 0
    return PgbenchResult(status, int(figure(r"actually processed: (\d+)")), int(figure(r"failed transactions: (\d+)")),
                         len(set(re.findall(r"client (\d+) .*aborted", output))), figure(r"tps = ([\d.]+)"), output)


class Pgbench:
    """`pgbench -c 16 -M prepared` as the role app, from entering the context until leaving it."""

    def __init__(self, pooler: Pooler, *options: str, port: int | None = None) -> None:
        self.pooler, self.options = pooler, options
        self.environment = {**os.environ, "PGHOST": pooler.ip, "PGPORT": str(port or pooler.pg_port),
                            "PGUSER": APP, "PGPASSWORD": APP_PASSWORD, "PGDATABASE": "postgres"}
        self.result = PgbenchResult(-1, 0, 0, 0, 0.0, "")

    def initialize(self, scale: int = 1) -> Self:
        subprocess.run([f"{BIN}/pgbench", "-i", "-q", "-s", str(scale)], env=self.environment, check=True,
                       capture_output=True, timeout=600)
        return self

    def __enter__(self) -> Self:
        self.log = tempfile.TemporaryFile("w+")
        self.process = subprocess.Popen([f"{BIN}/pgbench", "-c", "16", "-M", "prepared", "-T", "3600", *self.options],
                                        env=self.environment, stdout=self.log, stderr=self.log)
        return self

    def __exit__(self, *_: object) -> None:
        self.process.send_signal(signal.SIGALRM)  # ends the run as -T does
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(60)
        self.process.kill()
        with self.log:
            self.log.seek(0)
            self.result = read_pgbench(self.process.wait(), self.log.read())


class Clients:
    """Clients that commit two-statement transactions through a pooler, and reconnect after an error."""

    def __init__(self, pooler: Pooler, count: int = 4, pause: float = 0.005, reconnect: bool = False) -> None:
        """`reconnect`: every transaction gets a connection of its own."""
        self.pooler, self.pause, self.reconnect = pooler, pause, reconnect
        self.acks: list[tuple[float, int, int]] = []  # time, client, row ID
        self.errors: list[tuple[float, int, str]] = []
        self.ending = threading.Event()
        self.ids = itertools.count(time.monotonic_ns())
        self.threads = [threading.Thread(target=self._run, args=(number,), daemon=True) for number in range(count)]

    def __enter__(self) -> Self:
        with contextlib.closing(self.pooler.connect()) as connection:
            connection.cursor().execute("create table if not exists pooled(id bigint primary key)")
        for thread in self.threads:
            thread.start()
        self.wait_writes()
        return self

    def __exit__(self, *_: object) -> None:
        self.ending.set()
        deadline = time.monotonic() + 30
        for thread in self.threads:
            thread.join(max(0, deadline - time.monotonic()))

    def _run(self, number: int) -> None:
        while not self.ending.is_set():
            try:
                with contextlib.closing(self.pooler.connect()) as connection:
                    self._write(number, connection.cursor())
            except psycopg2.Error as error:
                self.errors.append((time.monotonic(), number, str(error).strip()))
                self.ending.wait(0.05)

    def _write(self, number: int, cursor: Any) -> None:
        while True:
            row = next(self.ids)
            cursor.execute("begin; insert into pooled values (%s)", (row,))
            cursor.execute("commit")
            self.acks.append((time.monotonic(), number, row))
            if self.ending.wait(self.pause) or self.reconnect:
                return

    def wait_writes(self, timeout: float = 60) -> float:
        """Until every client has committed again. Returns when the last of them did."""
        known = len(self.acks)

        def all_wrote() -> float | None:
            first = {client: at for at, client, _ in reversed(self.acks[known:])}
            return max(first.values()) if len(first) == len(self.threads) else None
        return float(wait_for("a commit of every pooled client", all_wrote, timeout))

    def gap(self, since: float = 0) -> float:
        """The longest time without a commit."""
        times = sorted(at for at, _, _ in list(self.acks))
        return max((b - a for a, b in itertools.pairwise(times) if b > since), default=float("inf"))

    def missing(self, node: Any) -> set[int]:
        acknowledged = {row for _, _, row in list(self.acks)}
        return acknowledged - {row for row, in node.sql(f"select id from {APP}.pooled", timeout=60)}
