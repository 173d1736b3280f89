"""Seeds are reproducible, and together they reach everything."""
import dataclasses

from soak.configuration import Configuration, draw_configuration
from soak.kinds import FORK, KINDS
from soak.schedule import draw_schedule

SEEDS = range(1, 500)


def schedule(seed, rounds=8):
    return draw_schedule(seed, draw_configuration(seed), rounds)


def test_a_shorter_run_is_the_beginning_of_a_longer_one():
    assert all(schedule(seed, 3) == schedule(seed)[:3] for seed in SEEDS)


def test_every_kind_is_drawn_and_only_where_it_is_possible():
    drawn = {(seed, step.kind) for seed in SEEDS for steps in schedule(seed) for step in steps}
    assert {kind for _, kind in drawn} == set(KINDS) - {"upgrade"}
    assert all(KINDS[kind].needs(draw_configuration(seed)) for seed, kind in drawn)


def test_most_rounds_are_forks():
    forks = [steps[0].kind == FORK for seed in SEEDS for steps in schedule(seed)]
    assert sum(forks) > 2 / 3 * len(forks)


def test_every_option_varies():
    for field in dataclasses.fields(Configuration):
        assert len({getattr(draw_configuration(seed), field.name) for seed in SEEDS}) > 1, field.name


def test_a_lost_volume_is_the_only_fault_of_its_round():
    rounds = [steps for seed in SEEDS for steps in schedule(seed) if any(step.kind == "volume lost" for step in steps)]
    assert rounds and all(len(steps) == 1 for steps in rounds)
