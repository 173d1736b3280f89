"""Counts how the members returned after a change of the primary, which shows what a run has covered."""
import collections
import dataclasses
import re

from lab.pages import as_lsn

from .history import Round

REJECTED = "pg_rewind is rejected"
REWOUND = "pg_rewind: Done!"
MEMBER_LACKS_WAL = re.compile(r"\b[ns]\d no longer has the WAL that this standby needs")
DIVERGED = "servers diverged at WAL location"
LSN = r"([0-9A-F]+/[0-9A-F]+)"


def role_of(member: str, round_: Round, was_primary: bool, second_site: bool) -> str:
    if was_primary:
        return "former primary"
    role = "standby cluster's member" if second_site else "standby"
    if member == round_.caught_up_with:
        return f"{role} that the successor caught up with"
    return f"{role} past the fork" if member in round_.ahead else role


def had_wal_past_the_fork(log: str) -> bool:
    """Whether the crash recovery before the first rejected rewind replayed a record at or after that rewind's fork."""
    *rewinds, fork = log.partition(REJECTED)[0].split(DIVERGED)
    replayed = re.findall(f"redo done at {LSN}", rewinds[-1]) if rewinds else []
    return bool(replayed) and as_lsn(replayed[-1]) >= as_lsn(re.findall(LSN, fork)[0])


def way_of(log: str, *, replaced: bool, restarted: bool, waits: bool) -> str:
    if replaced:
        return "was rewound, rejected and cloned" if REJECTED in log else "was cloned"
    if REWOUND in log:
        return "was rewound"
    if waits:
        return "kept its backlog"
    return "followed without a rewind" if restarted else "followed without a restart"


@dataclasses.dataclass
class Tally:
    rounds: int = 0  # that passed every check
    promotions: int = 0  # rounds with at least one
    ways: collections.Counter[tuple[str, str]] = dataclasses.field(default_factory=collections.Counter)
    discarded: set[str] = dataclasses.field(default_factory=set)

    def __add__(self, other: "Tally") -> "Tally":
        return Tally(self.rounds + other.rounds, self.promotions + other.promotions, self.ways + other.ways,
                     self.discarded | other.discarded)

    def __str__(self) -> str:
        managers = collections.Counter(name.partition("/")[0] for name in sorted(self.discarded))
        return "\n".join([
            f"{self.rounds} rounds were completed, {self.promotions} of them with a promotion. The members' returns:",
            *(f"{count:5}  {role}: {way}" for (role, way), count in sorted(self.ways.items())),
            f"The forks discarded {len(self.discarded)} types of WAL records: "
            + (", ".join(f"{name} {count}" for name, count in managers.items()) or "none")])
