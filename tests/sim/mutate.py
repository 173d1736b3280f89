#!/usr/bin/env python3
"""Builds a simulator for each entry of mutations.toml and checks that a seed breaks its invariant.

Run it through `make mutations`, which supplies the compiler, the flags and the objects.
"""

import argparse
import os
import re
import shlex
import subprocess
import sys
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

TABLE = Path(os.environ.get("MUTANT_TABLE", "tests/sim/mutations.toml"))
PROGRAM = os.environ.get("MUTANT_PROGRAM", "pgvigil-sim")
SEARCH_SEEDS = 20000
QUICK_SEEDS = 2000
REDUNDANT_SEEDS = 500


class MutationError(Exception):
    """A mutation does not apply, does not build or does not behave as the table says."""


@dataclass
class Mutation:
    name: str
    text: str
    rule: str = ""
    edits: list[list[str]] = field(default_factory=list)  # file, function, old, new
    breaks: str = ""
    seed: int = 0
    focus: str = ""
    given: str = ""
    redundant: str = ""


def substitute(source: str, function: str, old: str, new: str) -> str:
    """Replaces the only occurrence of `old` in a function's body. Whitespace is not compared."""
    definition = rf"^\w[^;{{}}()]*\b{function}\([^;{{}}]*\)\n\{{\n(.*?)^\}}"
    bodies = list(re.finditer(definition, source, re.MULTILINE | re.DOTALL))
    if len(bodies) != 1:
        raise MutationError(f"{function}() is defined {len(bodies)} times")
    pattern = re.compile(r"\s*".join(map(re.escape, old.split())))
    matches = list(pattern.finditer(source, *bodies[0].span(1)))
    if len(matches) != 1:
        raise MutationError(f"{function}() contains `{old}` {len(matches)} times")
    return source[: matches[0].start()] + new + source[matches[0].end() :]


def mutated_sources(edits: list[list[str]]) -> dict[Path, str]:
    sources: dict[Path, str] = {}
    for name, function, old, new in edits:
        path = Path(name)
        try:
            sources[path] = substitute(sources.get(path) or path.read_text(), function, old, new)
        except (OSError, MutationError) as error:
            raise MutationError(f"no longer applies to {path}: {error}; update {TABLE}") from error
    return sources


def from_make(name: str) -> list[str]:
    return shlex.split(os.environ[f"MUTANT_{name}"])


def run(command: list[str]) -> str:
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise MutationError(f"{command[0]} exited with status {result.returncode}:\n{result.stderr}")
    return result.stdout


def build(directory: Path, name: str, edits: list[list[str]]) -> Path:
    """Links the mutated objects ahead of the libraries, so that they replace the originals."""
    folder = directory / "mutants" / name
    program, stamp = folder / PROGRAM, folder / "edits"
    sources = mutated_sources(edits)
    if (
        stamp.exists()
        and stamp.read_text() == repr(edits)
        and stamp.stat().st_mtime > (directory / PROGRAM).stat().st_mtime
    ):
        return program
    stamp.unlink(missing_ok=True)
    objects = from_make("OBJECTS")
    for path, text in sources.items():
        copy = folder / path
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(text)
        mutant = str(copy.with_suffix(".o"))
        run([*from_make("COMPILE"), "-w", "-g0", "-iquote", str(path.parent), "-c", "-o", mutant, str(copy)])
        original = str(directory / "obj" / path.with_suffix(".o"))
        objects = [mutant, *(other for other in objects if other != original)]
    libraries = ["-Wl,--start-group", *from_make("LIBRARIES"), "-Wl,--end-group"]
    run([*from_make("LINK"), "-s", "-o", str(program), *objects, *libraries])
    stamp.write_text(repr(edits))
    return program


def find(program: Path, focus: str, invariant: str, first: int, seeds: int) -> tuple[int, str] | None:
    """The first of these seeds that breaks the invariant ("any": one of them), and how it does."""
    command = [str(program), "--find", invariant, "--first", str(first), "--seeds", str(seeds)]
    found = run([*command, "--focus", focus] if focus else command).strip()
    return (int(found.split()[1]), found) if found else None


def catch(mutation: Mutation, mutant: Path, control: Path, first: int, seeds: int) -> tuple[int, str] | None:
    """A seed counts only if it passes without the mutation."""
    end = first + seeds
    while first < end and (found := find(mutant, mutation.focus, mutation.breaks, first, end - first)):
        if find(control, mutation.focus, "any", found[0], 1) is None:
            return found
        first = found[0] + 1
    return None


def check(mutation: Mutation, table: dict[str, Mutation], directory: Path, seeds: int) -> tuple[int, str]:
    """Returns the seed (0 for a redundant comparison) and a line for the report."""
    label = f"{mutation.rule:6} {mutation.name:20} {mutation.text}"
    base = table[mutation.given].edits if mutation.given else []
    if mutation.redundant and seeds <= QUICK_SEEDS:
        mutated_sources(mutation.edits)
        return 0, f"redundant {label}"
    mutant = build(directory, mutation.name, base + mutation.edits)
    if mutation.redundant:
        if found := find(mutant, mutation.focus, "any", 1, REDUNDANT_SEEDS):
            raise MutationError(f"is listed as redundant, but {found[1]}")
        return 0, f"redundant {label}"
    control = build(directory, f"{mutation.name}-control", base) if base else directory / PROGRAM
    found = catch(mutation, mutant, control, mutation.seed, 1) if mutation.seed else None
    found = found or catch(mutation, mutant, control, 1, seeds)
    if found is None:
        raise MutationError(f"({mutation.text}): none of {seeds} seeds breaks {mutation.breaks}")
    return found[0], f"caught {label}: {found[1]}"


def record(name: str, seed: int) -> None:
    entry = re.compile(rf"(^\[{name}\]\n(?:.+\n)*?seed = )\d+", re.MULTILINE)
    text, count = entry.subn(rf"\g<1>{seed}", TABLE.read_text())
    if count != 1:
        raise MutationError(f"has no `seed =` line in {TABLE}")
    TABLE.write_text(text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, required=True, help="the build directory")
    parser.add_argument("--quick", action="store_true", help=f"search at most {QUICK_SEEDS} seeds")
    parser.add_argument("--record", action="store_true", help="write the seeds that are found to the table")
    parser.add_argument("names", nargs="*", help="the mutations to run (default: all)")
    args = parser.parse_args()
    table = {name: Mutation(name, **entry) for name, entry in tomllib.loads(TABLE.read_text()).items()}
    if unknown := [name for name in args.names if name not in table]:
        parser.error(f"{TABLE} has no mutation named {', '.join(unknown)}")
    names = args.names or list(table)
    seeds = QUICK_SEEDS if args.quick else SEARCH_SEEDS
    began, failed, stale = time.monotonic(), 0, 0
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        jobs = {name: pool.submit(check, table[name], table, args.build, seeds) for name in names}
        for name, job in jobs.items():
            try:
                seed, line = job.result()
                if seed != table[name].seed and args.record:
                    record(name, seed)
                stale += seed != table[name].seed
            except MutationError as error:
                failed += 1
                line = f"FAIL {name} {error}"
            print(line, flush=True)
    if stale and not args.record:
        print(f"{stale} recorded seeds are out of date; run `make mutation-seeds`")
    print(f"{len(names)} mutations in {time.monotonic() - began:.1f} s")
    print(f"{len(names) - failed} passed, {failed} failed, 0 skipped")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
