"""The comparison of copies that follows every case."""
import contextlib
import random
import re
import struct
from pathlib import Path

import pytest

from lab import copies, pages, verdict
from lab.cluster import DATA
from lab.session import Session
from scenarios.members import roles
from soak import statements

from . import case


@case("wrong-copy-noticed")
def wrong_copy_noticed(context):
    """The harness accepts equal copies under load, finds surplus, changed and missing rows, and skips a paused copy."""
    cluster = context.up()
    context.load()
    primary, standby = roles(cluster)
    primary.sql("create database shop", timeout=60)
    with Session(primary, dbname="shop") as session:
        session.query("create table small as select 1 n; create table other as select 2 n;"
                      "create table large as select generate_series(1, 775) n")
        files = {name: f"{DATA}/pg/data/{session.value('select pg_relation_filepath(%s)', name)}"
                 for name in ("small", "other", "large")}
    primary.sql("checkpoint", timeout=60)
    context.compare_copies()
    assert copies.compare_if_whole(cluster.data) == []

    standby.sql("select pg_wal_replay_pause()")
    assert copies.compare_if_whole(cluster.data) == [f"{standby} has paused replay"]
    with pytest.raises(copies.NotCompared):
        copies.compare(primary, [standby], timeout=3)
    standby.sql("select pg_wal_replay_resume()")

    for source, rows in ((files["large"], 775), (files["other"], 1), ("/dev/null", 0)):
        primary.sql("checkpoint", timeout=60)  # so that replay does not repair the file
        context.writer.wait_writes()
        standby.stop()
        standby.on_volume(f"cp {source} {files['small']}")
        standby.start()
        with pytest.raises(copies.Different, match=f"public.small of database shop .* {rows} rows on {standby}"):
            context.compare_copies()
    with pytest.raises(copies.Different):
        context.check_copies()
    primary.sql("drop database shop with (force)", timeout=60)
    context.settle()


def flip(at, bits):
    return lambda data: data[:at] + bytes([data[at] ^ bits]) + data[at + 1:]


def in_first_item(page, at, bits):
    def change(data):
        pointer, = struct.unpack_from("<H", data, page * pages.SIZE + pages.HEADER)
        return flip(page * pages.SIZE + (pointer & 0x7FFF) + at, bits)(data)
    return change


def hint(bit):
    return in_first_item(0, 21, bit >> 8)


def in_last_used_page(data):
    """Changes the last byte before the special space."""
    for start in range(len(data) - pages.SIZE, -1, -pages.SIZE):
        upper, special = struct.unpack_from("<HH", data, start + 14)
        if upper < special:
            return flip(start + special - 1, 1)(data)
    raise AssertionError("the index is empty")


@contextlib.contextmanager
def planted(file, change):
    """`change` returns the file's new contents, or None to remove it."""
    kept = file.with_name("kept")
    contents = change(file.read_bytes() if file.exists() else b"")
    if file.exists():
        file.rename(kept)
    if contents is not None:
        file.write_bytes(contents)
    yield
    file.unlink(missing_ok=True)
    if kept.exists():
        kept.rename(file)


def plantings(session):
    """[(file, change, what the verdict must say)]"""
    def file(name):
        return session.value("select pg_relation_filepath(%s)", name)

    for name in ("plain", "undone", "pending", "visible"):
        session.query(f"create table {name} as select generate_series(1, 500) n")
    for statement in ("begin; delete from undone; rollback", "vacuum visible", "delete from visible where n = 1",
                      "begin; delete from pending; prepare transaction 'open'", "truncate mixed0",
                      "insert into mixed0 select * from new_rows(1, 600)", "reindex table mixed0"):
        session.query(statement)
    prepared = int(session.value("select transaction from pg_prepared_xacts"))
    twophase = f"pg_twophase/{prepared:0{16 if session.connection.server_version >= 170000 else 8}X}"

    def status(xid, bits):
        return flip(xid // 4, bits << 2 * (xid % 4))
    return [
        (file("plain"), in_first_item(1, 24, 1), "page 1 .* item 1 is"),
        (file("plain"), hint(pages.XMIN_INVALID), "committed transaction .* as aborted"),
        (file("undone"), hint(pages.XMAX_COMMITTED), "aborted transaction .* as committed"),
        (file("pending"), hint(pages.XMAX_INVALID), "prepared transaction .* as aborted"),
        (file("plain"), lambda data: data[:-pages.SIZE], "missing"),
        (file("plain"), lambda data: data + data[:pages.SIZE], "surplus"),
        (file("plain"), lambda _: None, "missing"),
        (file("plain") + "_init", lambda _: b"", "surplus"),
        (file("visible") + "_vm", flip(pages.HEADER, 1), "page 0 .* all-visible"),
        *((file(f"mixed0_{method}"), in_last_used_page, "contents differ")
          for method in ("btree", "hash", "gin", "gist", "spgist", "brin")),
        ("pg_xact/0000", status(prepared, 2), "prepared transaction .* as aborted"),
        ("pg_xact/0000", status(prepared - 1, 3), "committed transaction .* as aborted"),
        ("pg_xact/0000", status(prepared + 1000, 2), "unassigned transaction .* as aborted"),
        (twophase, lambda _: None, "missing"),
        ("pg_multixact/offsets/0000", flip(4, 2), "entries differ"),
        ("pg_multixact/members/0000", flip(8, 1), "entries differ"),
        ("base/1/pg_filenode.map", flip(12, 1), "contents differ")]


@case("wrong-files-noticed")
def wrong_files_noticed(context):
    """The verdict accepts a standby after each of the soak test's statements, and finds every planted difference."""
    cluster = context.up(dcs={"postgresql": {"parameters": {"max_prepared_transactions": 2, "autovacuum": "off"}}})
    context.load().stop()
    primary, standby = roles(cluster)
    dice = random.Random(1)
    with Session(primary) as session, Session(standby) as reader:
        session.query(statements.SCHEMA, timeout=60)
        for statement in [*statements.ROWS] * 5 + [*statements.DDL] + [*statements.ROWS] * 5:
            if statement.startswith("create database"):
                session.query("drop database if exists passing", timeout=60)
            session.query(statements.fill(statement, dice), timeout=60)
        verdict.compare(primary, [standby])
        differences = plantings(session)
        pgdata = Path(f"{verdict.directory_of(reader).root}{DATA}/pg/data")
    verdict.compare_files(primary, [standby])
    with planted(pgdata / differences[0][0], hint(pages.XMIN_COMMITTED)):  # this one is true
        verdict.compare_files(primary, [standby])
    for path, change, finding in differences:
        with planted(pgdata / path, change), pytest.raises(copies.Different, match=f"{re.escape(path)} .*{finding}"):
            verdict.compare_files(primary, [standby])
    primary.sql("rollback prepared 'open'")
    return f"{len(differences)} planted differences were found"
