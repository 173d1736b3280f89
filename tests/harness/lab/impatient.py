"""Clients that behave like applications: they time out, cancel, ignore warnings, and retry idempotently.

They record whatever they were told is stored, or have read on a primary. They ask only PostgreSQL."""
import contextlib
import itertools
import threading
import time
from collections.abc import Callable
from typing import NamedTuple, Self

from .wire import Login, Refused, Reply, Wire, query, rows_of

# A server's life ends with a restart or a crash recovery, both of which replace the checkpointer.
SCHEMA = """
    create function public.life() returns text language sql security definer return (
        select concat_ws(' ', pg_postmaster_start_time(), pid, left(pg_walfile_name(pg_current_wal_lsn()), 8))
        from pg_stat_get_activity(null) where backend_type = 'checkpointer');
    create table public.orders(id bigint primary key, life text default public.life());
    grant select, insert on public.orders to public"""
END_HANGING_SESSIONS = """select pg_terminate_backend(pid) from pg_stat_activity
    where query ^@ 'insert into public.orders' and state = 'active' and query_start < now() - interval '1.5 s'"""
TIMEOUT_S = 0.3  # then the statement is canceled
GIVE_UP_S = 4  # then the connection is closed


class Sighting(NamedTuple):
    row: int
    how: str  # stored, found or read
    at: float
    life: str  # of the server that said so
    inherited: bool  # the row was written in an earlier life


def ask(wire: Wire, sql: str) -> list[list[str | None]]:
    replies: list[Reply] = []
    wire.timeout = TIMEOUT_S
    wire.send(query(sql))
    while not replies or replies[-1].kind != "Z":
        try:
            replies.append(wire.receive())
        except TimeoutError:
            if wire.timeout == GIVE_UP_S:
                raise
            wire.timeout = GIVE_UP_S
            wire.cancel()
    return rows_of(replies)


class Impatient:
    def __init__(self, runs: Callable[[], bool] = lambda: True, pause: float = 0.1, tls: bool = False) -> None:
        self.runs, self.pause, self.tls = runs, pause, tls
        self.served_by: set[str] = set()  # hosts
        self.ending = threading.Event()
        self.ids = itertools.count(1)
        self.sightings: dict[tuple[int, str], Sighting] = {}
        self.lives: dict[str, tuple[float, float]] = {}  # when each answered a reader first and last
        self.retries = 0
        self.threads: list[threading.Thread] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.ending.set()
        for thread in self.threads:
            thread.join(3 * GIVE_UP_S)

    def add_writer(self, login: Login) -> None:
        pending: list[int] = []

        def write(wire: Wire) -> None:
            self.retries += len(pending)
            pending[:] = pending or [next(self.ids)]
            stored = ask(wire, f"insert into public.orders values ({pending[0]}) on conflict do nothing returning life")
            if stored:
                self._note(pending[0], "stored", stored[0][0], stored[0][0])
            else:
                self._read(wire, "found", f"where id = {pending[0]}")
            pending.clear()
        self._spawn(login, write)

    def add_reader(self, login: Login) -> None:
        self._spawn(login, lambda wire: self._read(wire, "read", "order by id desc limit 20"))

    def seen(self) -> list[Sighting]:
        return list(self.sightings.copy().values())

    def _read(self, wire: Wire, how: str, clause: str) -> None:
        """The guarantee excepts what is read after a stop has begun. The server then does not answer again."""
        rows = ask(wire, f"select id, life, (select public.life()) from public.orders {clause}")
        (life,), = ask(wire, "select public.life()")
        self.lives[str(life)] = self.lives.get(str(life), (time.monotonic(),))[0], time.monotonic()
        for row, written_in, read_in in rows:
            if read_in == life:
                self._note(int(str(row)), how, life, written_in)

    def _note(self, row: int, how: str, life: str | None, written_in: str | None) -> None:
        self.sightings.setdefault((row, str(life)), Sighting(row, how, time.monotonic(), str(life), life != written_in))

    def _spawn(self, login: Login, step: Callable[[Wire], None]) -> None:
        """A standby refuses both the insert and life(), so the client waits there until that is promoted."""
        def run() -> None:
            while not self.ending.wait(0.3):
                if not self.runs():
                    continue
                with contextlib.suppress(OSError, Refused), Wire(login, self.tls, GIVE_UP_S) as wire:
                    wire.log_in()
                    while not self.ending.wait(self.pause) and self.runs():
                        if ask(wire, "select pg_is_in_recovery()") == [["f"]]:
                            with contextlib.suppress(Refused):
                                step(wire)
                                self.served_by.add(login.host)
                        else:
                            self.ending.wait(0.3)
        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()
