"""SHARD=i/n: divides the selected cases among n runs."""
import re
from collections.abc import Iterable
from typing import NamedTuple

import pytest


class Shard(NamedTuple):
    number: int
    total: int

    @classmethod
    def parse(cls, text: str) -> "Shard":
        found = re.fullmatch(r"([1-9][0-9]{0,3})/([1-9][0-9]{0,3})", text)
        if not found or int(found[1]) > int(found[2]):
            raise pytest.UsageError(f"invalid SHARD={text}; use i/n with 1 <= i <= n <= 9999, such as SHARD=2/4")
        return cls(int(found[1]), int(found[2]))

    def take(self, names: Iterable[str]) -> set[str]:
        """Every nth name in alphabetical order. That depends on nothing but the selection, and it spreads the
        variants of a slow scenario over the shards."""
        return set(sorted(set(names))[self.number - 1::self.total])
