"""Reads tests/second-tier, the cluster cases that the first tier leaves out although their file has no NEEDS."""
import fnmatch
from collections.abc import Collection
from pathlib import Path

import pytest

TABLE = Path(__file__).resolve().parents[2] / "second-tier"


def listed(existing: Collection[str], table: Path = TABLE) -> set[str]:
    """A pattern without a match is an error, so that a renamed case does not change its tier unnoticed."""
    names: set[str] = set()
    for number, line in enumerate(table.read_text(encoding="utf-8").splitlines(), 1):
        for pattern in line.partition("#")[0].split():
            if not (matches := fnmatch.filter(existing, pattern)):
                pytest.fail(f"{table}:{number}: no case matches {pattern}", pytrace=False)
            names.update(matches)
    return names
