"""Reads tests/features, the table of the cases that CI runs for each feature."""
from collections.abc import Container
from pathlib import Path
from typing import NamedTuple

import pytest

TABLE = Path(__file__).resolve().parents[2] / "features"
SUITES = ("integration", "kube")


class Row(NamedTuple):
    page: str
    suite: str
    cases: list[str]


def rows(table: Path = TABLE) -> list[Row]:
    found = []
    for number, line in enumerate(table.read_text(encoding="utf-8").splitlines(), 1):
        words = line.partition("#")[0].split()
        if words and (len(words) < 3 or words[1] not in SUITES):
            pytest.fail(f"{table}:{number}: expected a page, {' or '.join(SUITES)}, and cases", pytrace=False)
        if words:
            found.append(Row(words[0], words[1], words[2:]))
    return found


def cases_of(suite: str, existing: Container[str], table: Path = TABLE) -> list[str]:
    names = list(dict.fromkeys(case for row in rows(table) if row.suite == suite for case in row.cases))
    if unknown := [name for name in names if name not in existing]:
        pytest.fail(f"{table} names cases that tests/{suite} does not have: {', '.join(unknown)}", pytrace=False)
    return names
