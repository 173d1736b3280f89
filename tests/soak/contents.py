"""Check 3: the standbys, the logical consumers and a restore match the primary."""
import contextlib
import functools
import os
import random
import subprocess
from collections.abc import Iterator

import psycopg2

from lab import backup, copies, verdict
from lab.cluster import CLIENT_BIN, Node, Timeout, wait_for
from lab.docker import CommandFailed

from . import transfers
from .configuration import RESTORE_COMMAND
from .consumer import Consumer
from .deployment import Site
from .history import Finding
from .session import PASSWORD, USER, Session, query
from .workload import finish_prepared

BOUND_S = 180
RESTORED = "/shared/restored"


@contextlib.contextmanager
def comparing() -> Iterator[None]:
    try:
        yield
    except copies.Different as error:
        raise Finding(3, str(error)) from None
    except copies.NotCompared as error:
        raise Finding(3, f"the copies cannot be compared: {error}") from None


def amcheck(name: str, node: Node) -> None:
    done = subprocess.run([f"{CLIENT_BIN}/pg_amcheck", "-h", node.ip, "-U", USER, "--heapallindexed", "postgres"],
                          env={**os.environ, "PGPASSWORD": PASSWORD}, capture_output=True, timeout=BOUND_S,
                          text=True, check=False)
    if done.returncode:
        raise Finding(3, f"pg_amcheck fails on {name}: {(done.stdout + done.stderr)[-1000:]}")


def release_locks(primary: Node) -> None:
    """A standby keeps the locks of a lost primary's transactions until it learns that all older ones have ended."""
    def released() -> bool:
        transfers.finish(primary, random.Random(0))
        with Session(primary) as session:
            finish_prepared(session)
            session.query("select pg_log_standby_snapshot()")
        return True
    try:
        wait_for("the end of the prepared transactions", released, 10, 0.5)
    except Timeout as error:
        raise copies.NotCompared(str(error)) from None


def check_copies(site: Site) -> None:
    members = [node for node in site.copies if site.follows_soon(node)]
    with comparing():
        copies.insist(site.cluster.wait_leader, members, BOUND_S, Session,
                      functools.partial(verdict.compare, before_rows=release_locks))
    # Equal copies can all be wrong, if a wrong one was promoted.
    total = wait_for("the accounts", lambda: query(site.cluster.wait_leader(), transfers.TOTAL), BOUND_S, 1)
    if total != transfers.BALANCED:
        raise Finding(3, f"the number and sum of the accounts are {total}, not {transfers.BALANCED}")
    site.log(f"{members} have equal files and rows" + (f"; {site.delayed} is delayed" * (members != site.copies)))


def check_consumer(consumer: Consumer, rows: set[int]) -> None:
    try:
        wait_for(f"the consumer of {consumer.slot}", lambda: rows <= consumer.rows, 60, 0.5)
    except Timeout:
        missed = sorted(rows - consumer.rows)
        raise Finding(3, f"the consumer of {consumer.slot} missed {len(missed)} rows,"
                         f" from {missed[0]} to {missed[-1]}") from None


def take_base_backup(site: Site, primary: Node) -> None:
    if site.configuration.archive == "backups":
        wait_for("a backup", lambda: site.ctl("backup", "--type", "full", timeout=BOUND_S), BOUND_S, 2)
    else:
        site.spare.exec("sh", "-ec", "rm -rf /shared/base; read -r PGPASSWORD; export PGPASSWORD; "
                        f"pg_basebackup -h {primary.ip} -U {USER} -c fast -X none -D /shared/base",
                        stdin=f"{PASSWORD}\n", timeout=BOUND_S)


def restore(site: Site, plain: bool) -> None:
    spare = site.spare
    spare.exec("sh", "-ec", f"[ ! -d {RESTORED} ] || pg_ctl -D {RESTORED} -m immediate stop; rm -rf {RESTORED}")
    if plain:
        backup.pgbackrest(spare, f"--pg1-path={RESTORED}", "--archive-mode=off", "restore", timeout=BOUND_S)
    elif site.configuration.archive == "backups":
        spare.exec("pgvigil-restore", "restore", f"--datadir={RESTORED}", "--latest", "--stanza=demo",
                   f"--config-path={backup.CONFIG_PATH}", timeout=3 * BOUND_S)
    else:
        spare.exec("sh", "-ec", f"mv /shared/base {RESTORED}; touch {RESTORED}/recovery.signal")
    # hot_standby is off as in pgvigil-restore. A hot standby reads prepared transactions back from the WAL at a
    # shutdown checkpoint, and exits if it has restored that segment under the name of the next timeline.
    spare.exec("tee", f"{RESTORED}/postgresql.conf", stdin=(
        f"listen_addresses = '*'\nmax_connections = 200\nmax_prepared_transactions = 10\nmax_wal_senders = 100\n"
        f"wal_level = logical\nhot_standby = off\nrestore_command = '{RESTORE_COMMAND}'\n"))
    spare.exec("tee", f"{RESTORED}/pg_hba.conf", stdin="host all all all scram-sha-256\n")
    spare.exec("sed", "-i", "/^restore_command/!d" if plain else "d", f"{RESTORED}/postgresql.auto.conf")
    spare.exec("pg_ctl", "-D", RESTORED, "-l", "/tmp/backup.log", "-W", "start")
    wait_for("the end of recovery", lambda: query(spare, "select not pg_is_in_recovery()")[0][0], BOUND_S, 0.5)


def check_restore(site: Site, primary: Node, plain: bool = False) -> None:
    """plain: by pgBackRest and PostgreSQL alone, without pgvigil-restore."""
    site.log("restoring the latest backup" + (" with plain pgBackRest" if plain else ""))
    try:
        (last,), = query(primary, "select pg_walfile_name(pg_logical_emit_message(true, 'soak', 'end'))")
        query(primary, "select pg_switch_wal()")
        wait_for(f"{last} in the archive", lambda: site.spare.exec(
            "find", "/shared", "-name", last, "-o", "-name", f"{last}-*.zst"), BOUND_S, 1)
        restore(site, plain)
    except (CommandFailed, Timeout, psycopg2.Error) as error:
        raise Finding(3, f"the latest backup cannot be restored: {error}. Alarms: {site.alarms() or 'none'}") from None
    with comparing():
        copies.Comparison(primary, BOUND_S, Session).check(site.spare, follows=False)
    amcheck("the restored backup", site.spare)
