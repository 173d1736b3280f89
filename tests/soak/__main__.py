"""Runs pgvigil under a random configuration, workload and schedule of faults. See docs/internals/testing.md."""
import argparse
import dataclasses
import itertools
import os
import random
import re
import shutil
import signal
import sys
import threading
import time
import traceback
from collections.abc import Iterator
from pathlib import Path

from lab import lanes, pace, released
from lab.cluster import IMAGE

from .configuration import Configuration, draw_configuration
from .deployment import LATEST_RELEASE
from .history import Finding
from .kinds import KINDS
from .returns import Tally
from .schedule import SHORT_SCHEDULE, SHORT_SEED, draw_schedule, draw_upgrade, possible_kinds
from .trial import Trial

ROUNDS = 8
BUILDING = threading.Lock()
KIND_OPTIONS = {re.sub(r"\W+", "-", name.lower()): name for name in sorted(KINDS) if KINDS[name].weight}


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number above 0")
    return int(text)


def release(text: str) -> released.Version:
    versions = (released.V0_2_0, released.V0_3_0, released.V0_5_0, released.V0_6_0, LATEST_RELEASE)
    for version in versions:
        if text == version.name or (text.startswith(version.tag) and version.commit.startswith(text)):
            return version
    raise argparse.ArgumentTypeError(f"use {' or '.join(version.name for version in versions)}, or its commit")


def condition(text: str) -> tuple[str, list[str]]:
    name, _, values = text.partition("=")
    if name not in {field.name for field in dataclasses.fields(Configuration)} or not values:
        raise argparse.ArgumentTypeError("use NAME=VALUE with a name that --print shows, such as site_source=archive")
    return name, values.split(",")


def seeds_from(first: int, conditions: list[tuple[str, list[str]]], kinds: list[str]) -> Iterator[int]:
    """Lanes share the result, so it must not be a generator."""
    def fits(seed: int) -> bool:
        configuration = draw_configuration(seed)
        return all(str(getattr(configuration, name)) in values for name, values in conditions) and (
            not kinds or any(KIND_OPTIONS[name] in possible_kinds(configuration) for name in kinds))
    if not any(map(fits, range(first, first + 10**4))):
        raise SystemExit("no seed fits --with and --kind; --print shows the values")
    return filter(fits, itertools.count(first))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/soak/run", description=__doc__, epilog=(
        "With --list or the name of a long cluster case, this is tests/integration/run --soak."))
    parser.add_argument("--seed", type=positive, help="the first seed (default: a random one)")
    parser.add_argument("--seeds", type=positive, help="run so many consecutive seeds (default: 1 with --seed)")
    parser.add_argument("--minutes", type=positive, help="start seeds for so long (default: 60 without --seed)")
    parser.add_argument("--rounds", type=positive, default=ROUNDS, help=f"rounds for each seed (default: {ROUNDS})")
    parser.add_argument("--lanes", type=positive, default=os.environ.get("LANES") or "1",
                        help="run so many seeds at once (default: LANES, or 1)")
    parser.add_argument("--short", action="store_true", help="one fixed, short seed, as in CI")
    parser.add_argument("--kind", action="append", default=[], choices=KIND_OPTIONS, metavar="KIND",
                        help="draw only this kind of step, such as mixed, and pass over seeds that do not allow it; "
                             "several take turns")
    parser.add_argument("--with", action="append", default=[], type=condition, dest="conditions", metavar="NAME=VALUES",
                        help="pass over seeds whose configuration has none of these values, such as mode=on,strict")
    parser.add_argument("--against", type=release, help="test this release instead of the working tree")
    parser.add_argument("--print", action="store_true", help="print each seed's schedule instead of running it")
    parser.add_argument("--keep", action="store_true", help="stop at the first failure and leave its cluster running")
    options = parser.parse_args()
    if options.short:
        options.seed, options.rounds = options.seed or SHORT_SEED, len(SHORT_SCHEDULE)
    if not (options.seeds or options.minutes):
        options.seeds, options.minutes = (1, None) if options.seed else (None, 60)
    if options.print:
        options.seeds, options.lanes = options.seeds or 1, 1
    options.seed = options.seed or random.randrange(1, 10**6)
    return options


def run_seed(seed: int, options: argparse.Namespace, lane: lanes.Lane, trials: list[Trial]) -> bool:
    configuration = draw_configuration(seed)
    if options.against:
        configuration = dataclasses.replace(configuration, upgrade=False)
    fixed = options.short and seed == SHORT_SEED
    if fixed:
        configuration = dataclasses.replace(configuration, site_source="none")
    only = [KIND_OPTIONS[name] for name in options.kind]
    rounds = SHORT_SCHEDULE if fixed else draw_schedule(seed, configuration, options.rounds, only)
    if configuration.upgrade:
        machines = [f"n{n + 1}" for n in range(configuration.members)] + ["w"] + ["p1"] * configuration.pooler
        rounds = draw_upgrade(seed, machines) + rounds
    schedule = "\n".join([f"seed {seed}: {configuration}", *(
        f"  round {number:2}  {step}" for number, steps in enumerate(rounds, 1) for step in steps)])
    print(schedule if options.print else schedule.splitlines()[0], flush=True)
    if options.print:
        return True

    name = f"seed-{seed}" + (f"-against-{options.against.name}" if options.against else "")
    logs = Path("build/soak") / name
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    (logs / "schedule.txt").write_text(schedule + "\n")
    version = LATEST_RELEASE if configuration.upgrade else options.against
    with BUILDING:
        image = released.node_image(IMAGE, version) if version else IMAGE
    began, failure, trial = time.monotonic(), "", Trial(seed, configuration, lane, image, logs)
    trials.append(trial)
    try:
        summary = trial.run(rounds, short=options.short)
        if fixed:
            assert trial.workload.acks[-1].timeline > 1, "the primary was never replaced"
    except Finding as finding:
        failure = str(finding)
    except Exception:  # noqa: BLE001 (the test could not go on, which fails this seed only)
        failure = traceback.format_exc()
    finally:
        trial.close(keep=bool(failure) and options.keep)
    if not failure:
        print(f"ok   {name:30} {time.monotonic() - began:6.1f} s  {summary}", flush=True)
        return True
    more = ["--short"] if options.short else [f"--rounds={options.rounds}"] * (options.rounds != ROUNDS)
    more += [f"--kind={name}" for name in options.kind]
    again = f"make soak SEED={seed}" + (f" AGAINST={options.against.name}" if options.against else "") + (
        f' CASE="{" ".join(more)}"' if more else "")
    (logs / "failure.txt").write_text(failure + "\n")
    print(f"FAIL {name:30} {time.monotonic() - began:6.1f} s  {failure}\n{schedule}\n"
          f"The logs are in {logs}. To run this seed again: {again}", flush=True)
    return False


def main() -> int:
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the cluster is removed
    pace.relaxed = True
    results: list[bool] = []
    trials: list[Trial] = []
    deadline = time.monotonic() + 60 * options.minutes if options.minutes else float("inf")
    seeds = itertools.islice(seeds_from(options.seed, options.conditions, options.kind), options.seeds)
    interrupted = threading.Event()

    def run_lane(lane: lanes.Lane) -> None:
        for seed in seeds:
            if time.monotonic() > deadline or interrupted.is_set() or (options.keep and False in results):
                break
            try:
                results.append(run_seed(seed, options, lane, trials))
            except (Exception, SystemExit) as error:  # noqa: BLE001 (it would end only this thread)
                print(f"FAIL seed-{seed}: {error}", flush=True)
                results.append(False)
                break

    threads = [threading.Thread(target=run_lane, args=(lanes.claim(),), daemon=True) for _ in range(options.lanes)]
    try:
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    except KeyboardInterrupt:
        interrupted.set()
        results.append(False)
        for trial in trials:
            trial.close(keep=False)
    if not options.print:
        print(sum((trial.tally for trial in trials), Tally()))
        print(f"{results.count(True)} passed, {results.count(False)} failed, 0 skipped")
    return int(False in results)


if __name__ == "__main__":
    sys.exit(main())
