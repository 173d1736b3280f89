"""What the clients and the test observed, and the judgements on it. Nothing here does I/O."""
import dataclasses
import itertools
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from lab.impatient import Sighting

MAXIMUM_LAG_BYTES = 1024 * 1024  # the default of maximum_lag_on_failover
SEGMENT_BYTES = 16 << 20
RESTART_S = 5  # S13 excepts what a restart shows until the standby is removed, which takes about a second
THAW_S = 0.5  # I1 excepts a node that was frozen as a whole, until its guard is scheduled


class Finding(Exception):
    """The product broke one of the checks in docs/internals/testing.md."""

    def __init__(self, check: int, text: str) -> None:
        super().__init__(f"check {check}: {text}")
        self.check = check


class Ack(NamedTuple):
    """A commit that returned without a warning. Times are monotonic."""

    row: int
    sent: float
    at: float
    node: str
    timeline: int
    lsn: int


class Event(NamedTuple):
    """A step of the schedule as it happened, or a remedy."""

    kind: str
    node: str
    began: float
    ended: float
    disrupts: bool = False
    planned: bool = True


class Sample(NamedTuple):
    at: float
    doctor_ok: bool
    problem: str | None  # as a client sees it


@dataclasses.dataclass
class Round:
    began: float
    modes: set[str]  # the synchronous modes that may have been in effect
    events: list[Event] = dataclasses.field(default_factory=list)
    replaced: set[str] = dataclasses.field(default_factory=set)
    undone: tuple[float, float] | None = None  # at the second time, all members returned to their state of the first
    restored_as: int | None = None  # they did so earlier, and the commits from this timeline on count
    ahead: set[str] = dataclasses.field(default_factory=set)  # the standbys that had WAL past the fork
    caught_up_with: str | None = None  # the standby that was ahead, until the successor fetched its WAL
    site_slept: bool = False  # the standby cluster was down from before the fork until the archive showed it
    discarded: set[str] = dataclasses.field(default_factory=set)  # types of WAL records

    def had(self, kinds: Iterable[str], node: str | None = None) -> bool:
        return any(event.kind in kinds and node in (None, event.node) for event in self.events)


def two_primaries(acks: Sequence[Ack], thaws: Sequence[tuple[str, float]]) -> str | None:
    """Looks for a commit that was sent to one member after another had begun to acknowledge, and the reverse."""
    spans: dict[tuple[str, int], tuple[float, float]] = {}
    for ack in acks:
        if any(name == ack.node and ack.at >= at - THAW_S and ack.sent <= at + THAW_S for name, at in thaws):
            continue
        first, last = spans.get((ack.node, ack.timeline), (ack.at, ack.sent))
        spans[ack.node, ack.timeline] = min(first, ack.at), max(last, ack.sent)
    for one, other in itertools.combinations(spans, 2):
        overlap = min(spans[one][1], spans[other][1]) - max(spans[one][0], spans[other][0])
        if overlap > 0:
            return (f"{one[0]} (timeline {one[1]}) and {other[0]} (timeline {other[1]}) were both writable "
                    f"for {overlap:.3f} s")
    return None


def promotions(acks: Sequence[Ack], since: float) -> list[float]:
    """When each timeline that is new since then took its first commit. A timeline that took none counts too."""
    times: list[float] = []
    highest = max((ack.timeline for ack in acks if ack.at < since), default=1)
    for ack in sorted((ack for ack in acks if ack.at >= since), key=lambda ack: ack.at):
        times += [ack.at] * max(0, ack.timeline - highest)
        highest = max(highest, ack.timeline)
    return times


def forbidden_loss(lost: Sequence[Ack], acks: Sequence[Ack], *, asynchronous_since: float | None,
                   stale_s: float | None, maximum_lag_bytes: int = MAXIMUM_LAG_BYTES) -> str | None:
    """asynchronous_since: commits from then on may be lost in a failover; None if no commit may.
    stale_s: how old the position that the leader has published can be; None if there is no bound."""
    if not lost:
        return None
    summary = (f"{len(lost)} acknowledged rows are lost, the first from {lost[0].node} on timeline "
               f"{lost[0].timeline} (row {lost[0].row})")
    if asynchronous_since is None or any(ack.at < asynchronous_since for ack in lost):
        return summary
    for timeline in {ack.timeline for ack in lost}:
        if timeline == max(ack.timeline for ack in acks):
            return f"{summary}, without a failover"
        if stale_s is None:
            continue
        end = max(ack.at for ack in acks if ack.timeline == timeline)
        published = [ack.lsn for ack in lost if ack.timeline == timeline and ack.at < end - stale_s]
        if published and max(published) - min(published) > maximum_lag_bytes:
            return f"{summary}, although the promoted standby lagged more than maximum_lag_on_failover"
    return None


def forbidden_forgetting(lost: Sequence[Sighting], lives: Mapping[str, tuple[float, float]], *,
                         asynchronous_since: float | None, restart_s: float | None) -> str | None:
    """Whatever an application was told is stored, or has read, is there at the end.
    asynchronous_since: as above. restart_s: for how long a restarted server may show rows that are then lost with it;
    None if there is no bound."""
    def is_excepted(seen: Sighting) -> bool:
        if asynchronous_since is not None and seen.at >= asynchronous_since:
            return True
        if not seen.inherited:
            return False
        first, last = lives[seen.life]
        return restart_s is None or last - first < restart_s

    forbidden = [seen for seen in lost if not is_excepted(seen)]
    if not forbidden:
        return None
    return (f"{len({seen.row for seen in forbidden})} rows that an application knew are lost; the first was "
            f"{forbidden[0].how} on the server of {forbidden[0].life} (row {forbidden[0].row})")


def reason_to_replace(node: str, round_: Round, promoted_at: Sequence[float], *, primary: str, may_rewind: bool,
                      rewound: bool, rejected: bool = False) -> str | None:
    """Why this member may have needed a new clone in this round; None if it cannot have.
    rewound: pg_rewind has run on it. rejected: the sidecar found that its result could be wrong (W4)."""
    if round_.had(("reinit", "volume lost"), node):
        return "it was asked for"
    if round_.had(("file damaged",), node):
        return "its data was damaged"
    if round_.had(("disk full",)):
        return "a full disk releases slots"
    if not promoted_at:
        return None
    if rewound and rejected:
        return "the rewind was rejected"
    if not may_rewind and (node != primary or len(promoted_at) > 1):
        return "pg_rewind is off"
    _, *later = sorted(event.began for event in round_.events if event.disrupts) or [0]  # the first is the cause
    disrupted = any(began > promoted_at[0] - 1 for began in later)
    if rewound and (disrupted or len(promoted_at) > 1):
        return "pg_rewind may have been interrupted"
    if round_.had(("reinit", "volume lost"), primary):
        return "the new primary may be a new clone, which lacks older WAL"
    return None


def has_discarded_wal(archive: Iterable[str], history_file: str, since_timeline: int) -> bool:
    """Whether a segment in the archive reaches past the point where the history left its timeline."""
    ends = {int(timeline): (int(high, 16) << 32 | int(low, 16)) // SEGMENT_BYTES
            for timeline, high, low in re.findall(r"^(\d+)\t(\w+)/(\w+)", history_file, re.MULTILINE)}
    segments = [(int(name[:8], 16), int(name[8:16], 16) << 8 | int(name[16:], 16))
                for name in archive if "." not in name]
    return any(since_timeline <= timeline <= max(ends, default=0) and number >= ends.get(timeline, 0)
               for timeline, number in segments)


def promoted_with_short_wal(standby: str, short_wal: Sequence[Event], acks: Sequence[Ack]) -> bool:
    """Whether another member was promoted after its clone or rewind, and that came after the standby's previous one.
    short_wal: the rounds in which members were cloned or rewound; the standby's last is the one to be explained."""
    since = max([event.began for event in short_wal if event.node == standby][:-1], default=0)
    promoted: dict[int, Ack] = {}
    for ack in sorted(acks, key=lambda ack: ack.at):
        promoted.setdefault(ack.timeline, ack)
    return any(event.node == ack.node and since <= event.began < ack.at
               for event in short_wal for timeline, ack in promoted.items() if timeline > 1)


def forbidden_replacement(node: str, round_: Round, *, reclone: str, kept: bool) -> str | None:
    """Why the settings did not allow this member's data to be replaced. kept: it was moved aside."""
    if round_.had(("reinit", "reinit for an alarm", "volume lost"), node) or reclone == "remove":
        return None
    if reclone == "none":
        return "although no setting allows that"
    return None if kept else "and auto_reclone did not keep the old one"


def may_lose_etcd(round_: Round) -> bool:
    return (round_.had(("partition", "partial partition", "packet loss", "DNS lost"))
            or sum(event.disrupts for event in round_.events) > 1)


def publishes_position(round_: Round, *, failsafe: bool) -> bool:
    """In pause and in failsafe mode, a leader keeps writing while it cannot reach etcd."""
    return not (round_.had(("pause", "pg_ctl in pause")) or (failsafe and may_lose_etcd(round_)))


def may_lose_commits(round_: Round) -> bool:
    """One planned step loses nothing in any mode. With a second one, the standby may be away."""
    disrupting = [event for event in round_.events if event.disrupts]
    return "off" in round_.modes and (len(disrupting) > 1 or not all(event.planned for event in round_.events))


def false_all_clear(samples: Sequence[Sample], delay_s: float) -> str | None:
    """Looks for a time longer than delay_s in which doctor found no problem and every client did."""
    for wrong, group in itertools.groupby(samples, lambda sample: sample.doctor_ok and sample.problem is not None):
        run = list(group)
        if wrong and run[-1].at - run[0].at > delay_s:
            return f"doctor found no problems for {run[-1].at - run[0].at:.0f} s, but {run[-1].problem}"
    return None
