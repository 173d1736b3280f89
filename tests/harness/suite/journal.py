"""The results of one revision, in BUILD/results/REVISION/.

Each run appends JSON lines to a file of its own, so runs need no lock, a killed run loses no finished case, and the
results of several machines are merged by copying files. The latest entry of a case counts."""
import json
import os
import time
import uuid
from pathlib import Path
from typing import NamedTuple

from .revision import descendants

PASSED, FAILED, SKIPPED, UNFINISHED, NOT_RUN = "passed", "failed", "skipped", "unfinished", "not run"
OUTCOMES = (PASSED, FAILED, SKIPPED, UNFINISHED, NOT_RUN)


class Result(NamedTuple):
    outcome: str = NOT_RUN
    time: float = 0
    seconds: float = 0
    text: str = ""
    failures: int = 0  # of all runs that count
    revision: str = ""


class Journal:
    def __init__(self, build: Path, revision: str) -> None:
        self.directory = build / "results" / revision
        self.path = self.directory / f"{time.strftime('%Y%m%d-%H%M%S')}-{uuid.uuid4().hex[:8]}.jsonl"
        self.counted = {revision}

    def count_since(self, root: Path, commit: str) -> None:
        """Also reads the results of this commit and its descendants. Raises ValueError unless HEAD is one of them."""
        self.counted.update(descendants(root, commit, (path.name for path in self.directory.parent.glob("*"))))

    def append(self, suite: str, case: str, outcome: str, seconds: float = 0, text: str = "", cpu: float = 0) -> None:
        entry = {"time": time.time(), "suite": suite, "case": case, "outcome": outcome, "seconds": round(seconds, 1),
                 "cpu": round(cpu, 1), "text": text[:500]}
        self.directory.mkdir(parents=True, exist_ok=True)
        with self.path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(entry) + "\n")

    def read(self) -> dict[str, dict[str, Result]]:
        """{suite: {case: latest result}}"""
        entries = []
        for path in sorted(path for name in self.counted for path in self.directory.with_name(name).glob("*.jsonl")):
            for line in path.read_bytes().splitlines():
                try:
                    entry = json.loads(line)
                    result = Result(entry["outcome"], float(entry["time"]), float(entry["seconds"]), str(entry["text"]),
                                    revision=path.parent.name)
                    if result.outcome in OUTCOMES:
                        entries.append((str(entry["suite"]), str(entry["case"]), result))
                except (ValueError, KeyError, TypeError):
                    continue  # cut off by a crash or a full disk; the entry before it says "unfinished"
        suites: dict[str, dict[str, Result]] = {}
        for suite, case, result in sorted(entries, key=lambda entry: entry[2].time):
            cases = suites.setdefault(suite, {})
            cases[case] = result._replace(failures=cases.get(case, Result()).failures + (result.outcome == FAILED))
        return suites


def build_directory() -> Path:
    return Path(os.environ.get("BUILD") or "build")
