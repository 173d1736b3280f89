"""Faults that can leave a wrong copy, or make the wrong copy win."""
import contextlib
import random
import signal
import threading
import time
from collections.abc import Iterator

import psycopg2

from lab import stall
from lab.cluster import DATA, PG, Node, Timeout, wait_for
from lab.docker import docker
from lab.proc import SIDECAR

from .actions import attempt
from .deployment import PGDATA, Site
from .faults import POSTMASTER, NoSuchProcess
from .history import Event, Finding
from .kinds import insist, kind
from .session import Session, query

REWRITES = ("cluster rewritten using rewritten_pkey", "vacuum full rewritten")
STATEMENTS = (*REWRITES, "truncate rewritten", "reindex table rewritten", "drop table rewritten",
              "alter table rewritten alter n type bigint", "create index on rewritten(n)",
              "create table unfinished as select generate_series(1, 2000000) n",
              "copy steps(id) from program 'seq 2000000'", "update bulk set version = version + 1")
POSTGRES = f"{POSTMASTER}|^postgres: "


def crash_in(node: Node, statement: str, after_s: float, *, hold_wal: bool) -> None:
    """hold_wal: the statement changes files, but none of its WAL is written, whatever other clients commit."""
    try:
        with Session(node, target_session_attrs="read-write") as session:
            session.query("select count(*) from rewritten")
            if hold_wal:
                stall.hang(node, writes=True, directory=stall.WAL)
            session.send(statement if statement.startswith("vacuum") else f"begin; {statement}")
            time.sleep(after_s)
            node.signal(POSTGRES, signal.SIGKILL)
    except psycopg2.Error as error:
        raise NoSuchProcess(str(error).strip()) from None
    finally:
        if hold_wal:
            insist(f"repairing the disk of {node}", lambda: stall.end_stall(node))


@kind("crash in a statement", targets=("primary",), weight=2, holds="{} disk")
def crash_in_statement(_: Site, node: Node, dice: random.Random) -> Iterator[str]:
    statement, hold_wal = dice.choice(STATEMENTS), dice.random() < 0.5
    crash_in(node, statement, dice.uniform(0, 0.5), hold_wal=hold_wal)
    yield statement + (", before its WAL is written" if hold_wal else "")


def writable(site: Site) -> Node:
    """Waits for a primary to which a standby streams, synchronously if the mode says so."""
    sql = ("select 1 from pg_stat_replication where not pg_is_in_recovery() and state = 'streaming'"
           " and usename = 'replicator' and (sync_state in ('sync', 'quorum') or %s)")

    def found() -> Node | None:
        leader = site.cluster.leader()
        return leader if leader and query(leader, sql, site.mode == "off") else None
    try:
        primary: Node = wait_for("a primary with a standby", found, 180, 0.5)
    except Timeout as error:
        raise Finding(2, f"{error}. Alarms: {site.alarms() or 'none'}") from None
    return primary


@kind("crash in the first DDL", targets=("primary",), weight=0.7, alone=True)
def crash_in_first_ddl(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    """A new primary has not logged which file numbers it uses, so its successor gives them to other tables."""
    site.schema_frozen = True
    switched = attempt(site, "switchover", "--force")
    primary, statement = writable(site), dice.choice(REWRITES)
    query(primary, "checkpoint", timeout=120)
    crash_in(primary, statement, 0.5, hold_wal=True)
    yield f"{switched}; {statement} on {primary}"


@kind("file damaged", targets=("standby", "standby", "primary"), weight=0.7, lasts=True, alone=True)
def file_damaged(site: Site, node: Node, dice: random.Random) -> Iterator[str]:
    """A primary's file is put back. A standby loses a table too, may then be the only member up, and gets a reinit."""
    primary = writable(site)
    (table,), = query(primary, "select pg_relation_filepath('rewritten')")
    version = f"{PGDATA}/{table.rpartition('/')[0]}/PG_VERSION"
    node.exec("rm", version)
    if node is primary:
        yield "PG_VERSION of the database"
        node.exec("tee", version, stdin=f"{PG}\n", check=False)  # it may be in the middle of a clone
        return
    node.exec("rm", "-f", f"{PGDATA}/{table}")
    try:
        wait_for(f"an alarm about the damage on {node}",
                 lambda: node.alarms().keys() & {"postgres-stalled", "login-failing", "start-failed",
                                                 "database-unavailable", "data-damaged"}, 120, 0.5)
    except Timeout as error:
        raise Finding(5, str(error)) from None
    if reset := dice.random() < 0.6:
        primary.kill()
    yield "a table and PG_VERSION" + (f"; {primary} is reset" if reset else "")
    if reset:
        site.start(primary)
    site.round.events.append(Event("reinit", node.name, time.monotonic(), time.monotonic()))
    try:
        insist(f"reinit of {node}", lambda: site.ctl("reinit", "--force", "--wait", node.name, timeout=180))
    except Timeout as error:
        raise Finding(2, f"the damaged copy cannot be replaced: {error}. Alarms: {site.alarms() or 'none'}") from None


@kind("processes exhausted", targets=("primary",), weight=0.7, lasts=True, alone=True, disrupts=False)
def processes_exhausted(site: Site, node: Node, _: random.Random) -> Iterator[str]:
    """A pool opens sessions up to the container's limit. A handover would not help, because the pool would follow."""
    tasks = int(docker("stats", "--no-stream", "--format", "{{.PIDs}}", node.container))
    with contextlib.ExitStack() as pool:
        first = pool.enter_context(Session(node, 30))
        docker("update", "--pids-limit", str(tasks + 10), node.container)
        with contextlib.suppress(psycopg2.Error):
            for __ in range(50):
                pool.enter_context(Session(node))
        docker("update", "--pids-limit", str(tasks), node.container)  # the pool would also take what others free
        time.sleep(2 * site.configuration.ttl)  # a shorter time would cause no reaction
        yield f"the limit is {tasks}"
        docker("update", "--pids-limit", "-1", node.container)
        try:
            first.commit("insert into steps values (0, 0)")
        except psycopg2.Error as error:
            raise Finding(2, f"a process limit ended the open sessions: {error}. Alarms: {site.alarms()}") from None


def while_stopped(site: Site, script: str) -> float:
    """Runs a script in every member's volume. Returns a time at which all were down."""
    primary = writable(site)
    for node in sorted(site.nodes, key=lambda node: (node.witness, node is primary)):
        node.stop()
    for node in site.nodes:
        node.on_volume(f"cd {DATA}; {script}", timeout=300)
    down_at = time.monotonic()
    for node in site.nodes:
        site.start(node)
    return down_at


@kind("return to snapshots", targets=("cluster",), weight=0.7, lasts=True, alone=True,
      needs=lambda c: not c.resizable_disks)
def return_to_snapshots(site: Site, _: Node, __: random.Random) -> Iterator[str]:
    """The archive keeps the timeline that is given up, and the next switchover needs another one."""
    taken_at = while_stopped(site, "mkdir .snapshot; cp -a * .snapshot")
    writable(site)
    yield attempt(site, "switchover", "--force")
    query(writable(site), "select pg_switch_wal()")
    site.round.undone = (taken_at, while_stopped(site, "rm -rf *; mv .snapshot/* .; rmdir .snapshot"))
    writable(site)
    site.log(attempt(site, "switchover", "--force"))


@kind("restore in place", targets=("cluster",), lasts=True, alone=True,
      needs=lambda c: c.archive == "backups" and not c.logical_slot)
def restore_in_place(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    """Goes back to the beginning of the step, perhaps across a switchover. The leader's sidecar may die meanwhile."""
    primary, since, table = writable(site), time.monotonic(), f"after_{dice.getrandbits(32)}"
    (target,), = query(primary, "select clock_timestamp()::text")
    query(primary, f"create table {table} ()", timeout=60)
    yield attempt(site, "switchover", "--force") if dice.random() < 0.5 else ""
    primary, former = writable(site), site.key("pgvigil/upgrade").get("restored")
    killer = threading.Timer(dice.uniform(1, 30), primary.signal, (SIDECAR, signal.SIGKILL))
    if dice.random() < 0.5:
        killer.start()
    site.log(attempt(site, "restore", "--force", "--time", target, timeout=600))
    killer.cancel()
    wait_for("the outcome", lambda: site.key("pgvigil/upgrade").get("phase") in (None, "done", "failed"), 300, 1)
    restored = site.key("pgvigil/upgrade").get("restored")
    if query(writable(site), "select to_regclass(%s) is null", table) != [(restored != former,)]:
        raise Finding(1, f"the data does not match the outcome of the restore: {site.key('pgvigil/upgrade')}")
    if restored and restored != former:
        site.round.undone, site.round.restored_as = (since, time.monotonic()), restored["timeline"]
        insist("restore --finish", lambda: site.ctl("restore", "--force", "--finish"))
