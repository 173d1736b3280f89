"""Clients like those of a production database. They choose a server by asking PostgreSQL, never the sidecar."""
import contextlib
import enum
import functools
import itertools
import random
import threading
import time
from collections.abc import Callable

import psycopg2

from lab import impatient
from lab.cluster import Node, Timeout, wait_for
from lab.pooler import APP, APP_PASSWORD
from lab.wire import Login

from . import statements, transfers
from .deployment import Site
from .history import Ack, Finding
from .session import LOCAL, PASSWORD, USER, Session

BULK_ROWS = 1000
SCHEMA = f"""
    create role {USER} superuser login password '{PASSWORD}';
    create role {APP} login password '{APP_PASSWORD}';
    create extension amcheck;
    create extension pg_walinspect;
    create table ledger(id bigint primary key);
    grant insert on ledger to {APP};
    create publication ledger for table ledger;
    create table unreplicated(id bigint);
    create unlogged table cache(id bigint primary key);
    comment on table cache is 'pgvigil: disposable';
    create table steps(id bigint, step int);
    create table dumped as select generate_series(1, 5) id;
    create table rewritten(n int primary key);
    insert into rewritten select generate_series(1, 1000);
    create table probes(id bigint primary key);
    create table bulk(id int primary key, version int, filler text storage plain);
    create index on bulk(version);
    insert into bulk select n, 0, repeat('x', 7000) from generate_series(1, {BULK_ROWS}) n;
    {impatient.SCHEMA};
    {statements.SCHEMA};
    {transfers.SCHEMA}"""
INSERT = ("insert into {} values (%s) returning pg_walfile_name(pg_current_wal_insert_lsn()),"
          " pg_current_wal_insert_lsn() - '0/0'")
PREPARED = "select gid from pg_prepared_xacts where gid ^@ 'soak-'"
# More than 64 subtransactions overflow the snapshot that a standby needs before it accepts connections.
SUBTRANSACTIONS = """do $$ begin for step in 1..100 loop
    begin insert into steps values (%s, step); exception when unique_violation then null; end;
    end loop; end $$"""
MISTAKES = ("42601", "42703", "42883", "0A000", "25001")  # errors that no fault or other client can cause
CORRUPTION = ("XX001", "XX002")


class Load(enum.Flag):
    NONE = 0
    LEDGER = enum.auto()  # commits whose acknowledgements are checked
    MIXED = enum.auto()  # statements.py
    HEAVY = enum.auto()  # much WAL, forced restartpoints and blocked replay, which would slow or spoil a fork
    ALL = LEDGER | MIXED | HEAVY


class Workload:
    def __init__(self, site: Site, seed: int) -> None:
        self.site, self.seed = site, seed
        self.acks: list[Ack] = []  # rows of the table "ledger"
        self.local_acks: list[Ack] = []  # at synchronous_commit = local; these reveal a second primary
        self.primary: Node = site.data[0]  # the member that acknowledged last
        self.ids = itertools.count(1)
        self.ending = threading.Event()
        self.load = Load.LEDGER  # the clients that run; the others finish what they have begun
        self.corruption: list[str] = []
        self.mistakes: list[str] = []
        self.threads: list[threading.Thread] = []
        self.succeeded: set[str] = set()  # kinds of clients
        self.written_to: set[str] = set()  # members and the pooler, by the writers of the ledger
        self.errors: dict[str, str] = {}  # the last one of each kind
        self.applications = impatient.Impatient(lambda: self._runs(Load.LEDGER), 0.2, site.configuration.tls)

    def start(self) -> None:
        for node in self.site.data:
            self._spawn(self._write, functools.partial(Session, node))
            self._spawn(self._write_locally, functools.partial(Session, node, options=LOCAL))
        for client in (self._hold_transactions, self._prepare_transactions, self._write_unlogged):
            self._spawn(client, self._to_primary)
        for _ in range(2):  # at "local", they go on while replication is cut
            self._spawn(self._mix, functools.partial(self._to_primary, f"{LOCAL} -c lock_timeout=500"), Load.MIXED)
        self._spawn(self._write_bulk, self._to_primary, Load.HEAVY)
        if self.site.configuration.subtransactions:
            self._spawn(self._hold_subtransactions, self._to_primary, Load.HEAVY)
        if self.site.configuration.stuck_readers:
            self._spawn(self._block_replay, self._to_primary, Load.HEAVY)
        if self.site.pooler:
            self._spawn(self._write, self.through_pooler)
        for server in (*self.site.data, *([self.site.pooler] if self.site.pooler else [])):
            login = Login(server.ip, server.pg_port, APP, APP_PASSWORD)
            self.applications.add_writer(login)
            self.applications.add_reader(login)
        self._spawn(self._end_hanging_sessions, functools.partial(self._to_primary, LOCAL))

    def check(self) -> None:
        if self.corruption:
            raise Finding(3, self.corruption[0])

    def check_ran(self) -> None:
        """The clients ignore errors, so a mistake in one of them would go unnoticed."""
        assert all(thread.is_alive() for thread in self.threads + self.applications.threads), "a client has crashed"
        assert {"stored", "read"} <= {seen.how for seen in self.applications.seen()}, "an application never succeeded"
        assert not self.mistakes, self.mistakes[0]
        if not self.succeeded >= self.errors.keys():
            self.load = Load.ALL
        with contextlib.suppress(Timeout):
            wait_for("the clients", lambda: self.succeeded >= self.errors.keys(), 120, 0.5)
        failing = {name: error for name, error in list(self.errors.items()) if name not in self.succeeded}
        assert not failing, f"these clients never succeeded: {failing}"
        # The writers also succeed by finding a standby.
        assert self.local_acks and self.written_to & {node.name for node in self.site.data}, "a writer never committed"
        assert not self.site.pooler or self.site.pooler.name in self.written_to, "no commit went through the pooler"
        assert not self.site.pooler or self.site.pooler.ip in self.applications.served_by, "no application used it"

    def stop(self) -> None:
        self.ending.set()
        self.applications.ending.set()
        deadline = time.monotonic() + 70
        for thread in self.threads:
            thread.join(max(0, deadline - time.monotonic()))

    def forget(self, since: float, until: float, first_kept_timeline: int | None) -> None:
        """The commits of this time were given up on purpose. The clients may be appending others."""
        for acks in (self.acks, self.local_acks):
            known = acks[:]
            acks[:len(known)] = [ack for ack in known if not since < ack.at < until
                                 or (first_kept_timeline and ack.timeline >= first_kept_timeline)]

    def has_primary(self) -> bool:
        """The other clients wait for this. Their logins would otherwise starve a machine with few cores."""
        return bool(self.local_acks) and time.monotonic() - self.local_acks[-1].at < 1

    def _to_primary(self, options: str = "") -> Session:
        if not self.has_primary():
            raise psycopg2.OperationalError("no member is writable")
        return Session(self.primary, target_session_attrs="read-write", options=options)

    def through_pooler(self) -> Session:
        return Session(self.site.pooler, user=APP, password=APP_PASSWORD)

    def _runs(self, load: Load) -> bool:
        return load in self.load and not self.ending.is_set() and not self.site.idle

    def _linger(self, seconds: float, load: Load) -> None:
        """Waits, but only while that load runs."""
        deadline = time.monotonic() + seconds
        while self._runs(load) and time.monotonic() < deadline:
            time.sleep(0.1)

    def _spawn(self, client: Callable[[Session, random.Random], None], connect: Callable[[], Session],
               load: Load = Load.LEDGER) -> None:
        """Calls `client` again and again while its load runs, on a new connection after each error."""
        dice, name = random.Random(f"client {self.seed} {len(self.threads)}"), client.__name__

        def run() -> None:
            while not self.ending.wait(0.2):
                if not self._runs(load):
                    continue
                self.errors.setdefault(name, "no response")
                try:
                    with connect() as session:
                        while self._runs(load):
                            client(session, dice)
                            self.succeeded.add(name)
                except psycopg2.Error as error:
                    self.errors[name] = str(error)
                    if error.pgcode in CORRUPTION:
                        self.corruption.append(f"a client of {self.primary} finds corrupt data: {error}")
                    self.ending.wait(0.3)
        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def insert(self, session: Session, table: str = "ledger", timeout: float = 60) -> Ack:
        row, sent = next(self.ids), time.monotonic()
        (file, lsn), = session.commit(INSERT.format(table), row, timeout=timeout)
        return Ack(row, sent, time.monotonic(), session.node.name, int(file[:8], 16), int(lsn))

    def _is_writable(self, session: Session) -> bool:
        self.ending.wait(0.2)
        return not session.value("select pg_is_in_recovery()", timeout=60)

    def _write(self, session: Session, _: random.Random) -> None:
        if self._is_writable(session):
            while not self.ending.wait(0.05) and self._runs(Load.LEDGER):
                self.acks.append(self.insert(session))
                self.written_to.add(session.node.name)

    def _write_locally(self, session: Session, _: random.Random) -> None:
        if self._is_writable(session):
            while not self.ending.wait(0.05) and self._runs(Load.LEDGER):
                self.local_acks.append(self.insert(session, "unreplicated"))
                self.primary = session.node

    def _end_hanging_sessions(self, session: Session, _: random.Random) -> None:
        session.query(impatient.END_HANGING_SESSIONS)
        self.ending.wait(1)

    def _write_bulk(self, session: Session, dice: random.Random) -> None:
        """Dirties pages all the time, so that checkpoints are spread. Now and then a batch job adds a burst."""
        began, first = time.monotonic(), dice.randrange(BULK_ROWS)
        megabytes = self.site.configuration.wal_mb_per_s * (15 if dice.random() < 0.02 else 1)
        # Most of the WAL consists of messages, which cost far less CPU time than rows.
        session.query("select pg_logical_emit_message(false, 'bulk', filler) from repeat('x', 250000) filler,"
                      " generate_series(1, %s)", int(4 * megabytes) - 1, timeout=60)
        session.commit("update bulk set version = version + 1, filler = repeat(%s, 7000) where id between %s and %s",
                       dice.choice("abcdefgh"), first, first + 30)
        self.ending.wait(began + 1 - time.monotonic())

    def _mix(self, session: Session, dice: random.Random) -> None:
        statement = statements.draw(dice, ddl=not self.site.schema_frozen)
        try:
            session.query(statement, timeout=60)
        except psycopg2.Error as error:
            if error.pgcode in MISTAKES:
                self.mistakes.append(f"{statement}: {error}")
            raise
        self.ending.wait(0.25 if Load.HEAVY in self.load else 0.03)

    def _hold_transactions(self, session: Session, dice: random.Random) -> None:
        session.query("begin isolation level repeatable read")
        ack = self.insert(session)
        self._linger(dice.uniform(1, 20), Load.LEDGER)
        session.commit("commit")
        self.acks.append(ack._replace(sent=time.monotonic(), at=time.monotonic()))
        self.ending.wait(5)

    def _standbys_of(self, session: Session) -> list[Node]:
        return [node for node in self.site.data if node not in (session.node, self.site.delayed)]

    def _force_restartpoints(self, session: Session) -> bool:
        """False if a standby is down or behind."""
        session.query("checkpoint", timeout=60)
        end = session.value("select pg_current_wal_flush_lsn()")
        try:
            for node in self._standbys_of(session):
                with Session(node) as standby:
                    replayed = functools.partial(standby.value, "select pg_last_wal_replay_lsn() >= %s", end)
                    wait_for("replay of the checkpoint", replayed, 10, 0.2)
                    standby.query("checkpoint", timeout=30)
        except (psycopg2.Error, Timeout):
            return False
        return True

    def _hold_subtransactions(self, session: Session, dice: random.Random) -> None:
        session.query("begin")
        ack = self.insert(session)
        session.query(SUBTRANSACTIONS, ack.row, timeout=60)
        if self._force_restartpoints(session):
            self.site.overflowed.set()
        self._linger(dice.uniform(5, 20), Load.HEAVY)
        self.site.overflowed.clear()
        self._linger(5, Load.HEAVY)  # for a fault that has just seen the flag
        session.commit("commit")
        self.acks.append(ack._replace(sent=time.monotonic(), at=time.monotonic()))
        self._linger(dice.uniform(5, 20), Load.HEAVY)

    def _write_unlogged(self, session: Session, _: random.Random) -> None:
        session.commit("insert into cache values (%s)", next(self.ids))
        self.ending.wait(0.5)

    def _block_replay(self, session: Session, dice: random.Random) -> None:
        """Like pg_dump into a pipe that nobody reads. PostgreSQL cannot cancel it, even after the 30 s of
        max_standby_streaming_delay. A reader on a member that is being promoted never gives up by itself."""
        node = dice.choice(self._standbys_of(session))
        with Session(node, target_session_attrs="standby") as reader:
            reader.query("begin; lock dumped in access share mode")
            reader.send("select repeat(id::text, 20000000) from dumped")
            self.site.blocked = node
            try:
                self.ending.wait(1)
                session.commit("alter table dumped alter id set default 0")
                self._linger(dice.uniform(10, 50), Load.HEAVY)
                while self._runs(Load.LEDGER) and not self.has_primary():
                    time.sleep(1)
            finally:
                self.site.blocked = None
        self._linger(dice.uniform(20, 40), Load.HEAVY)

    def _prepare_transactions(self, session: Session, dice: random.Random) -> None:
        """Every prepared transaction is committed in the end, so an acknowledged PREPARE promises its row."""
        finish_prepared(session)
        session.query("begin")
        ack = self.insert(session)
        session.commit("prepare transaction %s", f"soak-{ack.row}")
        self.acks.append(ack._replace(at=time.monotonic()))
        self._linger(dice.uniform(0, 4), Load.LEDGER)
        finish_prepared(session)
        self.ending.wait(1)


def finish_prepared(session: Session) -> None:
    for name, in session.query(PREPARED):
        session.commit("commit prepared %s", name)


def read_ledger(session: Session) -> set[int]:
    """With the rows of prepared transactions. Those are read first, because they may commit meanwhile."""
    prepared = {int(name.removeprefix("soak-")) for name, in session.query(PREPARED)}
    return prepared | {row for row, in session.query("select id from ledger", timeout=60)}


def ledger_of(node: Node) -> set[int]:
    with Session(node) as session:
        return read_ledger(session)
