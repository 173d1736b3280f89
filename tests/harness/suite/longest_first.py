"""Starts the longest cases first, so that the lanes end together. The times are those of earlier runs in this tree."""
import math
from typing import Any

import pytest

from .journal import build_directory, latest_passes
from .resume import case_name


class LongestFirst:
    def __init__(self, config: pytest.Config, suite: str) -> None:
        # Workers must agree on the order, whatever another run records meanwhile.
        if hasattr(config, "workerinput"):
            self.seconds = config.workerinput["seconds"]
            return
        self.seconds = {case: result.seconds for case, result in latest_passes(build_directory(), suite).items()}

    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["seconds"] = self.seconds

    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        """Cases that have never passed come before all others."""
        if hasattr(config, "workerinput"):
            items.sort(key=lambda item: -self.seconds.get(case_name(item.nodeid), math.inf))
