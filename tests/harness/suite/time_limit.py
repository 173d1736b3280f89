"""STOP_AFTER=n: starts no case after n minutes. The cases that are left have no result, so the next run takes them."""
import os
import re
import time

import pytest

BEGAN = "TESTS_BEGAN_AT"  # in the environment, so that all lanes and all stages of tests/check.sh share the time


class TimeLimit:
    def __init__(self, minutes: str) -> None:
        if not re.fullmatch(r"[0-9]{1,6}(\.[0-9]+)?", minutes) or float(minutes) == 0:
            raise pytest.UsageError(f"invalid STOP_AFTER={minutes}; use a positive number of minutes")
        self.end = float(os.environ.setdefault(BEGAN, str(time.time()))) + 60 * float(minutes)

    def is_over(self) -> bool:
        return time.time() >= self.end

    def pytest_runtest_protocol(self) -> bool | None:
        return True if self.is_over() else None
