"""The results of one revision, in BUILD/results/REVISION/.

Each run appends JSON lines to a file of its own, so runs need no lock, a killed run loses no finished case, and the
results of several machines are merged by copying files. The latest entry of a case counts."""
import json
import os
import time
import uuid
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

PASSED, FAILED, SKIPPED, UNFINISHED, NOT_RUN = "passed", "failed", "skipped", "unfinished", "not run"
OUTCOMES = (PASSED, FAILED, SKIPPED, UNFINISHED, NOT_RUN)


class Result(NamedTuple):
    outcome: str = NOT_RUN
    time: float = 0
    seconds: float = 0
    text: str = ""
    failures: int = 0  # of all runs that count
    cpu: float = 0
    file: str = ""


class Journal:
    def __init__(self, build: Path, revision: str) -> None:
        self.directory = build / "results" / revision
        self.path = self.directory / f"{time.strftime('%Y%m%d-%H%M%S')}-{uuid.uuid4().hex[:8]}.jsonl"

    def append(self, suite: str, case: str, result: Result) -> None:
        entry = {"time": time.time(), "suite": suite, "case": case, "outcome": result.outcome, "file": result.file,
                 "seconds": round(result.seconds, 1), "cpu": round(result.cpu, 1), "text": result.text[:500]}
        self.directory.mkdir(parents=True, exist_ok=True)
        with self.path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(entry) + "\n")

    def read(self) -> dict[str, dict[str, Result]]:
        """{suite: {case: latest result}}"""
        suites: dict[str, dict[str, Result]] = {}
        for suite, case, result in _entries(self.directory.glob("*.jsonl")):
            cases = suites.setdefault(suite, {})
            cases[case] = result._replace(failures=cases.get(case, Result()).failures + (result.outcome == FAILED))
        return suites


def _entries(paths: Iterable[Path]) -> list[tuple[str, str, Result]]:
    """(suite, case, result), the oldest first."""
    entries = []
    for path in sorted(paths):
        for line in path.read_bytes().splitlines():
            try:
                entry = json.loads(line)
                result = Result(entry["outcome"], float(entry["time"]), float(entry["seconds"]), str(entry["text"]),
                                cpu=float(entry["cpu"]), file=str(entry["file"]))
                if result.outcome in OUTCOMES:
                    entries.append((str(entry["suite"]), str(entry["case"]), result))
            except (ValueError, KeyError, TypeError):
                continue  # cut off by a crash or a full disk; the entry before it says "unfinished"
    return sorted(entries, key=lambda entry: entry[2].time)


def latest_passes(build: Path, suite: str) -> dict[str, Result]:
    """Of any revision. They tell what a case costs, and never count as a result."""
    return {case: result for name, case, result in _entries(build.glob("results/*/*.jsonl"))
            if name == suite and result.outcome == PASSED}


def build_directory() -> Path:
    return Path(os.environ.get("BUILD") or "build")
