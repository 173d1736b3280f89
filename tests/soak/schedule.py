"""The rounds of faults and actions that a seed draws. They depend on nothing that happens during the run."""
import random
from collections.abc import Sequence
from typing import NamedTuple

from . import actions, data_faults, faults, forks, mixed, second_site  # noqa: F401 (they fill KINDS)
from .configuration import Configuration
from .kinds import FORK, KINDS, MIXED, Kind


class Step(NamedTuple):
    start_s: float  # from the beginning of the round
    kind: str
    target: str  # a role, which is resolved when the step starts, or a name
    duration_s: float
    variant: int  # seeds the choice among the standbys, and the details

    def __str__(self) -> str:
        return f"at {self.start_s:4.1f} s  {self.kind}: {self.target}" + (
            f", for {self.duration_s:.1f} s" if self.duration_s else "")


FORK_SHARE = 0.75
MIXED_SHARE = 0.4  # of the other rounds
# The other kinds know only one site.
WITH_STANDBY_CLUSTER = (FORK, "switchover", "postmaster killed", "node lost", "restart", "site down",
                        "remote host lost")

# CI's run: a small cluster with backups and a logical slot. Its rounds are fixed, so that new kinds add no time.
SHORT_SEED = 67252
SHORT_SCHEDULE = [[Step(0, FORK, "cluster", 0, 4)],
                  [Step(0, "reinit", "standby", 0, 80949793), Step(6.4, "partial partition", "primary", 25, 734406148)]]


def long_s(ttl: int) -> int:
    """Longer than every timeout that the product may wait for before it acts."""
    return 3 * ttl + 20


def draw_round(dice: random.Random, kinds: list[Kind], ttl: int) -> list[Step]:
    steps, start = [], 0.0
    count = dice.choice([1, 1, 2, 2, 3, 3, 4])
    for chosen in dice.choices(kinds, [kind.weight for kind in kinds], k=count):
        # A brief fault by itself tells little that the written cases do not.
        brief = [dice.uniform(0.2, 2), dice.uniform(0.5, 1.2) * ttl] if count > 1 else []
        duration = dice.choice([*brief, dice.uniform(1.2, 2.5) * ttl, long_s(ttl)])
        step = Step(round(start, 1), chosen.name, dice.choice(chosen.targets),
                    round(duration, 1) if chosen.lasts else 0, dice.getrandbits(32))
        if chosen.alone:
            return [step._replace(start_s=0)]
        steps.append(step)
        # The next step comes at once, during the reaction to this one, or during the recovery from it.
        start += dice.choice([dice.uniform(0, 0.5), dice.uniform(0, 1.5 * ttl), step.duration_s + dice.uniform(0, 4)])
    return steps


def possible_kinds(configuration: Configuration) -> dict[str, Kind]:
    return {name: kind for name, kind in sorted(KINDS.items()) if kind.weight and kind.needs(configuration)
            if not configuration.standby_cluster or name in WITH_STANDBY_CLUSTER}


def draw_schedule(seed: int, configuration: Configuration, rounds: int, only: Sequence[str] = ()) -> list[list[Step]]:
    """Most rounds are forks, and some are mixed. For the rest, each seed uses about half of the kinds, so that these
    meet more often. `only`: these kinds, in turn."""
    dice = random.Random(f"schedule {seed}")
    possible = possible_kinds(configuration)
    if only:
        chosen = [possible[name] for name in only if name in possible]
        return [draw_round(dice, [chosen[n % len(chosen)]], configuration.ttl) for n in range(rounds)]
    others = [kind for name, kind in possible.items() if name not in (FORK, MIXED)]
    kinds = dice.sample(others, len(others) // 2)

    def draw_kinds() -> list[Kind]:
        if dice.random() < FORK_SHARE:
            return [possible[FORK]]
        return [possible[MIXED]] if MIXED in possible and dice.random() < MIXED_SHARE else kinds
    return [draw_round(dice, draw_kinds(), configuration.ttl) for _ in range(rounds)]


def draw_upgrade(seed: int, machines: list[str]) -> list[list[Step]]:
    """A switchover on the release, then one machine in each round, in any order."""
    dice = random.Random(f"upgrade {seed}")
    return [[Step(0, "switchover", "standby", 0, 1)],
            *([Step(0, "upgrade", name, 0, 0)] for name in dice.sample(machines, len(machines)))]
