"""Compares two versions of a relation's page, apart from what PostgreSQL changes without WAL. Nothing here does I/O.

The masks follow those of wal_consistency_checking, except that hint bits must be true."""
import struct
from collections.abc import Callable, Iterator
from typing import Literal, NamedTuple

SIZE, HEADER = 8192, 24
ALL_VISIBLE = 0x4
LP_NORMAL = 1
COMBO_CID, LOCK_ONLY, XMAX_IS_MULTI, HOT_UPDATED = 0x20, 0x80, 0x1000, 0x4000
XMIN_COMMITTED, XMIN_INVALID, XMAX_COMMITTED, XMAX_INVALID = 0x100, 0x200, 0x400, 0x800
FROZEN = XMIN_COMMITTED | XMIN_INVALID
HINTS = FROZEN | XMAX_COMMITTED | XMAX_INVALID
# The last two bytes of a page. B-tree and GIN pages have no such mark, and differ in the size of their special space.
HASH, GIST, SPGIST, BRIN_REVMAP, BRIN_REGULAR = 0xFF80, 0xFF81, 0xFF82, 0xF092, 0xF093
SEQUENCE = struct.pack("<Q", 0x1717)
BTREE_LEAF, BTREE_DELETED, BTREE_SPLIT_END, BTREE_GARBAGE = 0x1, 0x4, 0x20, 0x40
HASH_HAS_ITEMS, HASH_TYPE, HASH_GARBAGE = 0x3, 0xF, 0x80
GIST_LEAF, GIST_DELETED, GIST_FOLLOW_RIGHT, GIST_GARBAGE = 0x1, 0x2, 0x8, 0x10
SPGIST_META, GIN_DELETED = 0x1, 0x4

Outcome = Literal["committed", "aborted", "prepared", "unassigned", "forgotten"]


class Row(NamedTuple):
    xmin: int
    xmax: int
    ctid: bytes
    infomask2: int
    infomask: int
    data: bytes

    @property
    def hints(self) -> int:
        return self.infomask & (HINTS & ~FROZEN if self.infomask & FROZEN == FROZEN else HINTS)

    @property
    def deleted(self) -> bool:
        return bool(self.xmax) and not self.infomask & LOCK_ONLY

    def masked(self) -> "Row":
        row = self._replace(infomask=self.infomask & ~(self.hints | COMBO_CID))
        return row if self.deleted else row._replace(ctid=b"", infomask2=self.infomask2 & ~HOT_UPDATED)


def page_of(file: bytes, number: int) -> bytes:
    """Zeros past the end, because a file is extended without WAL."""
    return file[number * SIZE:(number + 1) * SIZE].ljust(SIZE, b"\0")


def lsn_of(page: bytes) -> str:
    return "{:X}/{:X}".format(*struct.unpack_from("<II", page))


def as_lsn(text: str) -> int:
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


def _bounds(page: bytes) -> tuple[int, ...]:
    return struct.unpack_from("<HHH", page, 12)


def _is_unused(page: bytes) -> bool:
    return not any(page[:8]) and _bounds(page)[0] <= HEADER


def _pointers(page: bytes) -> Iterator[tuple[int, int, int]]:
    """The offset, state and length of each item."""
    for word, in struct.iter_unpack("<I", page[HEADER:_bounds(page)[0] & ~3]):
        yield word & 0x7FFF, word >> 15 & 3, word >> 17


def _rows(page: bytes) -> Iterator[Row | tuple[int, int]]:
    for offset, state, length in _pointers(page):
        if state == LP_NORMAL and offset + HEADER <= SIZE:
            yield Row._make((*struct.unpack_from("<II4x6sHH", page, offset), page[offset + 22:offset + length]))
        else:
            yield offset, state


def _false_hint(row: Row, hints: int, outcome: Callable[[int], Outcome]) -> str | None:
    claims = [(XMIN_COMMITTED, row.xmin, "committed"), (XMIN_INVALID, row.xmin, "aborted")]
    if row.deleted and not row.infomask & XMAX_IS_MULTI:
        claims += [(XMAX_COMMITTED, row.xmax, "committed"), (XMAX_INVALID, row.xmax, "aborted")]
    return next((f"a hint bit marks the {outcome(xid)} transaction {xid} as {claim}" for bit, xid, claim in claims
                 if hints & bit and outcome(xid) not in (claim, "forgotten")), None)


def _heap_difference(ours: bytes, theirs: bytes, outcome: Callable[[int], Outcome]) -> str | None:
    expected, found = list(_rows(ours)), list(_rows(theirs))
    if len(expected) != len(found):
        return f"it has {len(found)} items instead of {len(expected)}"
    for number, (one, other) in enumerate(zip(expected, found, strict=True), 1):
        if one == other:
            continue
        if not (isinstance(one, Row) and isinstance(other, Row)) or one.masked() != other.masked():
            return f"item {number} is {other!r:.160} instead of {one!r:.160}"
        if text := _false_hint(other, other.hints & ~one.hints, outcome):
            return f"in item {number}, {text}"
        if text := _false_hint(one, one.hints & ~other.hints, outcome):
            return f"in the primary's item {number}, {text}"
    return None


def _logged_part(page: bytes) -> object:
    """Of a page that has a special space."""
    lower, upper, start = _bounds(page)
    special = page[start:]
    flags, mark = struct.unpack_from("<HH", page, SIZE - 4)

    def contents(has_dead_marks: object = False) -> object:
        if has_dead_marks:
            return [page[offset:offset + length] for offset, _, length in _pointers(page)]
        return page[HEADER:lower], page[upper:start]

    if special == SEQUENCE:
        return "a sequence, whose value is logged ahead"
    if mark == HASH:
        return (contents(flags & HASH_HAS_ITEMS), special[:12], flags & ~HASH_GARBAGE) if flags & HASH_TYPE else None
    if mark == GIST:
        return (contents(flags & (GIST_LEAF | GIST_DELETED) == GIST_LEAF), special[8:12],
                flags & ~(GIST_FOLLOW_RIGHT | GIST_GARBAGE))
    if mark == SPGIST and page[-8] & SPGIST_META:
        return "a cache of pages with free space"
    if mark == BRIN_REVMAP:
        return page[HEADER:]
    if mark == BRIN_REGULAR:
        return contents()
    if len(special) == 16:
        return (contents(flags & (BTREE_LEAF | BTREE_DELETED) == BTREE_LEAF), special[:12],
                flags & ~(BTREE_SPLIT_END | BTREE_GARBAGE))
    if mark <= 0xFF and mark & GIN_DELETED:
        return "a deleted page"
    return contents(), special


def difference(ours: bytes, theirs: bytes, outcome: Callable[[int], Outcome]) -> str | None:
    """What is wrong with a copy's page, given the primary's."""
    if ours == theirs:
        return None
    if _bounds(ours)[2] == _bounds(theirs)[2] == SIZE:
        return _heap_difference(ours, theirs, outcome)
    expected, found = (None if _is_unused(page) else _logged_part(page) for page in (ours, theirs))
    if expected == found:
        return None
    return "it is missing" if found is None else "it is surplus" if expected is None else (
        f"its contents differ, and it ends in {theirs[-16:].hex()}")


def falsely_visible(our_map: bytes, their_map: bytes, our_heap: bytes) -> Iterator[int]:
    """The heap pages for which only the copy's visibility map has a bit, although they are not all-visible."""
    for number in range(len(our_heap) // SIZE):
        block, byte = divmod(number // 4, SIZE - HEADER)
        surplus = page_of(their_map, block)[HEADER + byte] & ~page_of(our_map, block)[HEADER + byte]
        if surplus >> 2 * (number % 4) & 3 and not our_heap[number * SIZE + 10] & ALL_VISIBLE:
            yield number
