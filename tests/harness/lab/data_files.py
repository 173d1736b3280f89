"""Compares the files of two data directories that have both flushed the same checkpoint."""
import os
import re
from collections.abc import Iterator
from typing import NamedTuple

from . import pages

RELATION = re.compile(r"(?P<main>(?:global|(?:base|pg_tblspc/(?P<space>\d+)/[^/]+)/(?P<database>\d+))/(?P<node>\d+))"
                      r"(?P<fork>_vm|_init)?(?:\.\d+)?")
VERBATIM = re.compile(r"pg_twophase/.*|.*/(pg_filenode\.map|PG_VERSION)")
FOLDERS = ("global", "base", "pg_tblspc", "pg_xact", "pg_twophase", "pg_multixact")
SLRU_SEGMENT = 32 * pages.SIZE
COMMITTED, ABORTED = 1, 2
FIRST_NORMAL_XID = 3
MEMBER_GROUP_BYTES, MEMBERS_IN_GROUP = 20, 4


class Counters(NamedTuple):
    """The primary's, at the checkpoint. They must not have wrapped around."""

    next_xid: int
    next_multixact: int
    next_member: int
    prepared: frozenset[int]


class Difference(NamedTuple):
    path: str
    text: str  # with the pages' LSNs, so that it does not recur for a page that is being written


class Directory:
    """`root` is where this process sees the server's file system. Files may vanish at any time."""

    def __init__(self, root: str, path: str) -> None:
        self.root = root
        self.files: dict[str, str] = {}
        for folder in FOLDERS:
            self._list(f"{root}{path}/{folder}", folder)
        if "global/pg_control" not in self.files:
            raise FileNotFoundError(f"{root}{path} is not a data directory")

    def _list(self, location: str, name: str) -> None:
        try:
            entries = list(os.scandir(location))
        except FileNotFoundError:
            return
        for entry in entries:
            if entry.is_symlink() and name == "pg_tblspc":
                self._list(self.root + os.readlink(entry), f"{name}/{entry.name}")
            elif entry.is_dir(follow_symlinks=False):
                self._list(entry.path, f"{name}/{entry.name}")
            else:
                self.files[f"{name}/{entry.name}"] = entry.path

    def read(self, path: str) -> bytes:
        try:
            with open(self.files[path], "rb") as file:
                return file.read()
        except (KeyError, FileNotFoundError):
            return b""


def _status(segment: bytes, xid: int) -> int:
    at = xid // 4 % SLRU_SEGMENT
    return segment[at] >> 2 * (xid % 4) & 3 if at < len(segment) else 0


def _segment_start(path: str) -> int:
    return int(os.path.basename(path), 16) * SLRU_SEGMENT


class Original:
    """The primary's directory."""

    def __init__(self, directory: Directory, counters: Counters) -> None:
        self.directory, self.counters = directory, counters
        self.xact = {path: directory.read(path) for path in directory.files if path.startswith("pg_xact/")}

    def outcome(self, xid: int) -> pages.Outcome:
        """A transaction that has no status counts as aborted, as after a crash."""
        if xid < FIRST_NORMAL_XID:
            return "committed" if xid else "aborted"
        if xid >= self.counters.next_xid:
            return "unassigned"
        if xid in self.counters.prepared:
            return "prepared"
        if (segment := self.xact.get(f"pg_xact/{xid // 4 // SLRU_SEGMENT:04X}")) is None:
            return "forgotten"
        return "committed" if _status(segment, xid) == COMMITTED else "aborted"

    def differences(self, copy: Directory, only: set[str] | None = None) -> set[Difference]:
        paths = self.directory.files.keys() | copy.files.keys() if only is None else only
        return {Difference(path, text) for path in paths for text in self._compare(copy, path)}

    def _compare(self, copy: Directory, path: str) -> Iterator[str]:
        ours = self.directory
        if relation := RELATION.fullmatch(path):
            unlogged = f"{relation['main']}_init" in ours.files
            if relation["main"] in ours.files and (relation["fork"] == "_init" or not unlogged):
                yield from self._compare_relation(copy, path, relation["fork"])
        elif path in self.xact:
            yield from self._compare_xact(path, copy.read(path))
        elif path.startswith("pg_multixact/") and path in ours.files:
            used = min(max(0, self._multixact_bytes(path) - _segment_start(path)), SLRU_SEGMENT)
            if ours.read(path)[:used].rstrip(b"\0") != copy.read(path)[:used].rstrip(b"\0"):
                yield "its entries differ"
        elif VERBATIM.fullmatch(path) and ours.read(path) != copy.read(path):
            if path in ours.files:
                yield "its contents differ" if path in copy.files else "it is missing"
            elif path.startswith("pg_twophase/"):
                yield "it is surplus"

    def _multixact_bytes(self, path: str) -> int:
        """Replay overwrites the entries that follow."""
        if "offsets" in path:
            return 4 * self.counters.next_multixact
        page, group = divmod(self.counters.next_member // MEMBERS_IN_GROUP, pages.SIZE // MEMBER_GROUP_BYTES)
        return page * pages.SIZE + group * MEMBER_GROUP_BYTES

    def _compare_relation(self, copy: Directory, path: str, fork: str | None) -> Iterator[str]:
        ours, theirs = self.directory.read(path), copy.read(path)
        if fork == "_init" and (path in copy.files) != (path in self.directory.files):
            yield "it is surplus" if path in copy.files else "it is missing"
        elif ours != theirs and fork == "_vm":
            heap = self.directory.read(path.removesuffix(fork))
            for number in pages.falsely_visible(ours, theirs, heap):
                yield f"it marks page {number} at {pages.lsn_of(pages.page_of(heap, number))} as all-visible"
        elif ours != theirs:
            for number in range(max(len(ours), len(theirs)) // pages.SIZE):
                one, other = pages.page_of(ours, number), pages.page_of(theirs, number)
                if text := pages.difference(one, other, self.outcome):
                    yield f"page {number} at {pages.lsn_of(other)}, and at {pages.lsn_of(one)} on the primary: {text}"

    def _compare_xact(self, path: str, theirs: bytes) -> Iterator[str]:
        ours, first = self.xact[path], 4 * _segment_start(path)
        for at in range(max(len(ours), len(theirs)) if ours != theirs else 0):
            for xid in range(first + 4 * at, first + 4 * at + 4) if ours[at:at + 1] != theirs[at:at + 1] else ():
                status, outcome = _status(theirs, xid), self.outcome(xid)
                if status != _status(ours, xid) and (status == COMMITTED or outcome != "aborted"):
                    found = {COMMITTED: "committed", ABORTED: "aborted"}.get(status, "unfinished")
                    yield f"it has the {outcome} transaction {xid} as {found}"
