"""Compares the rows of all logged tables, in every database, between a primary and its copies.

Clients may keep writing. A row version that is written between the two readings differs only that once, so a copy is
wrong if the same row version differs in every reading."""
import contextlib
import time
import uuid
from collections.abc import Callable, Iterator, Sequence

import psycopg2
import psycopg2.errorcodes

from .cluster import Node
from .session import Rows, Session

NEW_TABLES = 4
READINGS = 5
# The text of a row must not depend on a member's settings, and no commit may wait for a standby.
OPTIONS = " ".join(f"-c {setting}" for setting in (
    "synchronous_commit=local", "default_transaction_read_only=off", "statement_timeout=0", "search_path=pg_catalog",
    "TimeZone=UTC", "DateStyle=ISO", "IntervalStyle=postgres", "bytea_output=hex", "extra_float_digits=1",
    "lc_monetary=C", "jit=off", "max_parallel_workers_per_gather=0"))
DATABASES = ("select datname from pg_database where datallowconn and not datistemplate and datconnlimit <> -2"
             " order by oid")
TABLES = ("select oid::regclass::text from pg_class where relkind in ('r', 'm') and relpersistence = 'p'"
          " and relispopulated and (oid >= 16384 or relname in ('pg_largeobject', 'pg_authid'))")
VERSIONS = "select hashtextextended(concat(t.ctid, t.xmin, row(t.*)), 0) hash from only {} t"
STATE = """select case
    when not pg_is_in_recovery() then 'primary'
    when pg_is_wal_replay_paused() then 'has paused replay'
    when current_setting('recovery_min_apply_delay') <> '0' then 'is delayed'
    when not exists (select from pg_stat_wal_receiver) then 'does not stream'
    else 'standby' end"""

Method = Callable[[Node, Sequence[Node], float, type[Session]], None]  # compare, or verdict.compare


class Different(AssertionError):
    """A copy is wrong."""


class NotCompared(Exception):
    """A member did not respond or catch up in time."""


class Comparison:
    """Everything that one instance does ends within `timeout`."""

    def __init__(self, primary: Node, timeout: float, connect: type[Session] = Session) -> None:
        self.primary, self.connect, self.deadline = primary, connect, time.monotonic() + timeout
        self.prefix = f"public.compared_{uuid.uuid4().hex[:8]}_"

    def create_tables(self) -> None:
        """A leftover file on a standby shows only once a new table gets its number, so nothing else may take one."""
        script = [f"create table {self.prefix}{n} as select {n} n" for n in range(NEW_TABLES)]
        for database in self._databases():
            with self._session(self.primary, database) as session:
                self._query(session, ";".join(script))

    def check(self, copy: Node, follows: bool = True) -> None:
        """follows: it is a standby, and create_tables() has run. Otherwise nobody may be writing."""
        if follows:
            with self._session(self.primary, "postgres") as ours, self._session(copy, "postgres") as theirs:
                # A position alone could be on another timeline.
                self._wait(theirs, f"select to_regclass('{self.prefix}0') is not null")
                self._catch_up(ours, theirs)
        for database in self._databases():
            with self._session(self.primary, database) as ours, self._session(copy, database) as theirs:
                for table, in sorted({*self._query(ours, TABLES), *self._query(theirs, TABLES)}):
                    if text := self._difference(ours, theirs, table, follows):
                        raise Different(f"table {table} of database {database} differs: {text}")

    @contextlib.contextmanager
    def _session(self, node: Node, database: str) -> Iterator[Session]:
        try:
            with self.connect(node, min(10, self._left()), dbname=database, options=OPTIONS) as session:
                yield session
        except psycopg2.Error as error:
            raise NotCompared(str(error).strip().partition("\n")[0]) from None

    def _left(self) -> float:
        return max(0, round(self.deadline - time.monotonic(), 1))

    def _query(self, session: Session, sql: str) -> Rows:
        return session.query(sql, timeout=self._left())

    def _databases(self) -> list[str]:
        with self._session(self.primary, "postgres") as session:
            return [name for name, in self._query(session, DATABASES)]

    def _wait(self, standby: Session, condition: str) -> None:
        while not self._query(standby, condition)[0][0]:
            if self._left() < 1:
                raise NotCompared(f"{standby.node} does not replay new commits")
            time.sleep(0.02)

    def _catch_up(self, primary: Session, standby: Session) -> None:
        """The commit also flushes those that were made with synchronous_commit off."""
        (end,), = self._query(primary, f"insert into {self.prefix}0 select 0 returning pg_current_wal_insert_lsn()")
        self._wait(standby, f"select pg_last_wal_replay_lsn() >= '{end}'")

    def _read(self, session: Session, sql: str) -> set[object]:
        """A table that is absent or damaged yields the name of the error in place of rows."""
        try:
            return set(self._query(session, sql))
        except psycopg2.Error as error:
            if error.pgcode and error.pgcode.startswith(("42P01", "3F", "58", "XX")):
                return {psycopg2.errorcodes.lookup(error.pgcode)}
            raise

    def _difference(self, ours: Session, theirs: Session, table: str, follows: bool) -> str | None:
        versions = VERSIONS.format(table)
        digest = f"select count(*), sum(hash) from ({versions}) v"
        # The copy comes first, because a read on the primary logs page images, which can repair it.
        if self._read(theirs, digest) == self._read(ours, digest):
            return None
        suspects: set[object] | None = None
        for reading in range(READINGS):
            time.sleep(0.05 * reading**2)  # a commit is visible on a synchronous standby before it is on the primary
            expected = self._read(ours, versions)
            if follows:
                self._catch_up(ours, theirs)
            found = self._read(theirs, versions)
            suspects = expected ^ found if suspects is None else suspects & (expected ^ found)
            if not suspects:
                return None
        return f"{_describe(expected)} on {ours.node}, and {_describe(found)} on {theirs.node}"


def _describe(rows: set[object]) -> str:
    return next((f"error {row}" for row in rows if isinstance(row, str)), f"{len(rows)} rows")


def compare(primary: Node, standbys: Sequence[Node], timeout: float = 90, connect: type[Session] = Session) -> None:
    """Raises Different or NotCompared."""
    comparison = Comparison(primary, timeout, connect)
    comparison.create_tables()
    for standby in standbys:
        comparison.check(standby)


def insist(primary: Callable[[], Node], members: Sequence[Node], timeout: float,
           connect: type[Session] = Session, method: Method = compare) -> None:
    """Like `method`, but tries again while a member is starting or the primary changes."""
    deadline = time.monotonic() + timeout
    while True:
        leader = primary()
        try:
            return method(leader, [n for n in members if n is not leader], deadline - time.monotonic(), connect)
        except NotCompared:
            if time.monotonic() + 2 > deadline:
                raise
        time.sleep(1)


def _state(node: Node) -> str:
    if not node.running:
        return "is down"
    try:
        with Session(node, 3) as session:
            return str(session.value(STATE, timeout=3))
    except psycopg2.Error:
        return "accepts no login"


def _compare_streaming(members: Sequence[Node], timeout: float, method: Method) -> list[str]:
    states = {node: _state(node) for node in members}
    primaries = [node for node in members if states[node] == "primary"]
    standbys = [node for node in members if states[node] == "standby"]
    reasons = [f"{node} {states[node]}" for node in members if node not in primaries + standbys]
    if len(primaries) != 1:
        return [*reasons, f"{len(primaries)} primaries were found"]
    if standbys:
        method(primaries[0], standbys, timeout * len(standbys), Session)
    return reasons


def compare_if_whole(members: Sequence[Node], timeout: float = 20, method: Method = compare) -> list[str]:
    """Compares the standbys that stream. Returns why others were left out, or raises Different or NotCompared."""
    try:
        return _compare_streaming(members, timeout, method)
    except NotCompared:  # a member may have stopped or changed its role meanwhile
        return _compare_streaming(members, 4 * timeout, method)
