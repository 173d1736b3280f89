"""Starts the longest cases first, so that the lanes end together. The times are those of earlier runs in this tree."""
import math
from typing import Any

import pytest

from .journal import PASSED, Journal, build_directory
from .resume import case_name


class LongestFirst:
    def __init__(self, config: pytest.Config, suite: str) -> None:
        # Workers must agree on the order, whatever another run records meanwhile.
        if hasattr(config, "workerinput"):
            self.seconds = config.workerinput["seconds"]
            return
        journal = Journal(build_directory(), "any")
        journal.counted = {path.name for path in journal.directory.parent.glob("*")}
        self.seconds = {case: result.seconds for case, result in journal.read().get(suite, {}).items()
                        if result.outcome == PASSED}

    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["seconds"] = self.seconds

    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        """New cases and those that failed come before all others."""
        if hasattr(config, "workerinput"):
            items.sort(key=lambda item: -self.seconds.get(case_name(item.nodeid), math.inf))
