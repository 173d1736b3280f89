"""Decides whether standbys are true copies: by their files, page by page, and then by their rows.

Call it before anything reads a table on the primary. Such a read logs page images, which repair the copies.
Clients should be idle, because a page that changes between the readings is not compared."""
import contextlib
import re
from collections.abc import Callable, Sequence

import psycopg2

from . import copies
from .cluster import Node, Timeout, wait_for
from .data_files import RELATION, Counters, Difference, Directory, Original
from .docker import pid_of
from .session import Session

READINGS = 3
SHOWN = 8
CHECKPOINT = """select checkpoint_lsn, timeline_id, split_part(next_xid, ':', 2)::bigint,
    next_multixact_id::text::bigint, next_multi_offset::text::bigint,
    array(select transaction::text::bigint from pg_prepared_xact()) from pg_control_checkpoint()"""
DATABASE = re.compile(r"(?:base|pg_tblspc/\d+/[^/]+)/(\d+)/")


def directory_of(session: Session) -> Directory:
    return Directory(f"/proc/{pid_of(session.node.container)}/root", session.value("show data_directory"))


def _flush(primary: Session, standbys: Sequence[Session], timeout: float) -> Counters:
    primary.query("checkpoint", timeout=timeout)
    (lsn, timeline, xid, multixact, member, prepared), = primary.query(CHECKPOINT)

    def flushed(standby: Session) -> bool:
        if not standby.value("select pg_last_wal_replay_lsn() > %s", lsn):
            return False
        standby.query("checkpoint", timeout=timeout)
        return bool(standby.value("select checkpoint_lsn >= %s and timeline_id = %s from pg_control_checkpoint()",
                                  lsn, timeline))
    for standby in standbys:
        wait_for(f"a restartpoint at {lsn} on {standby.node}",
                 lambda s=standby: s.connection.closed or flushed(s), timeout, 0.1)
    return Counters(xid, multixact, member, frozenset(prepared))


def _owner(primary: Session, path: str) -> str | None:
    """What the file belongs to. None if no catalog names it, as after a crash in the transaction that created it."""
    database, connectable = "postgres", True
    if folder := DATABASE.match(path):
        found = primary.query("select datname, datallowconn from pg_database where oid = %s and datconnlimit <> -2",
                              folder[1])
        if not found:
            return None
        (database, connectable), = found
    if not (connectable and (relation := RELATION.fullmatch(path))):
        return f"database {database}" if folder else "the cluster"
    with type(primary)(primary.node, dbname=database) as session:
        name = session.value("select pg_filenode_relation(%s, %s)::text", relation["space"] or 0, relation["node"])
    return f"{name} in {database}" if name else None


def _lasting_differences(primary: Session, standbys: Sequence[Session], timeout: float) -> list[str]:
    suspects: dict[Session, set[Difference]] = {}
    for _ in range(READINGS):
        counters = _flush(primary, standbys, timeout)
        original = Original(directory_of(primary), counters)
        for standby in standbys:
            if earlier := suspects.get(standby):
                earlier &= original.differences(directory_of(standby), {path for path, _ in earlier})
            else:
                suspects[standby] = original.differences(directory_of(standby))
        if not (standbys := [standby for standby in standbys if suspects[standby]]):
            return []
    owners = {path: _owner(primary, path) for path in {path for found in suspects.values() for path, _ in found}}
    return [f"{path} ({owners[path]}) on {standby.node}: {text}"
            for standby in standbys for path, text in sorted(suspects[standby]) if owners[path]]


def compare_files(primary: Node, standbys: Sequence[Node], timeout: float = 90,
                  connect: type[Session] = Session) -> None:
    """Raises copies.Different or copies.NotCompared. `timeout` applies to each wait."""
    try:
        with contextlib.ExitStack() as stack:
            ours, *theirs = (stack.enter_context(connect(node, options=copies.OPTIONS))
                             for node in (primary, *standbys))
            if ours.value("select pg_is_in_recovery()"):
                raise copies.NotCompared(f"{primary} is not a primary")
            found = _lasting_differences(ours, theirs, timeout)
    except (psycopg2.Error, OSError, Timeout) as error:
        raise copies.NotCompared(str(error).strip().partition("\n")[0]) from None
    if found:
        raise copies.Different("\n".join([f"the files have {len(found)} differences from those of {primary}, such as:",
                                          *found[:SHOWN]]))


def compare(primary: Node, standbys: Sequence[Node], timeout: float = 90, connect: type[Session] = Session,
            before_rows: Callable[[Node], None] = lambda _: None) -> None:
    """The whole verdict. Raises copies.Different or copies.NotCompared."""
    compare_files(primary, standbys, timeout, connect)
    before_rows(primary)
    copies.compare(primary, standbys, timeout, connect)
