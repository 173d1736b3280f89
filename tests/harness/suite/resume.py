"""Records the result of each case for the current revision, and does not repeat those that have passed."""
import os
import time
from typing import Any

import pytest

from .journal import NOT_RUN, PASSED, UNFINISHED, Journal, Result, build_directory
from .revision import image_ids, revision

EARLIER = "passed_earlier"  # the property that marks the report of a case that was not repeated


def case_name(nodeid: str) -> str:
    """The case of a suite, or the name of an ordinary test."""
    path, _, test = nodeid.partition("::")
    function, _, parameter = test.partition("[")
    return parameter.removesuffix("]") if parameter and path.endswith(f"{function}.py") else test or nodeid


def enabled(variable: str) -> bool:
    return os.environ.get(variable, "").lower() not in ("", "0", "false", "no")


class Recorder:
    """Runs in the process that receives all reports: xdist's controller, or the only one."""

    def __init__(self, config: pytest.Config, suite: str) -> None:
        self.root = config.rootpath
        self.suite = suite
        self.revision = revision(self.root)
        self.images = image_ids(self.root, suite)
        self.journal = Journal(build_directory(), self.revision)
        self.unrecorded = 0
        option = config.option
        self.rerun = enabled("RERUN")
        resumes = option.resume and not (option.cases or option.keyword or self.rerun or enabled("CI"))
        results = self.journal.read().get(suite, {}) if resumes else {}
        self.passed = {case: tuple(result) for case, result in results.items() if result.outcome == PASSED}

    def pytest_configure_node(self, node: Any) -> None:
        # Workers must agree on the order of the cases, whatever another run records meanwhile.
        node.workerinput["passed"] = self.passed

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self.forget([item.nodeid for item in session.items])

    def pytest_xdist_node_collection_finished(self, ids: list[str]) -> None:
        self.forget(ids)

    def forget(self, nodeids: list[str]) -> None:
        """If a forced run stops, the next one continues it and does not fall back on older results."""
        for nodeid in nodeids if self.rerun else ():
            self.journal.append(self.suite, case_name(nodeid), Result(NOT_RUN))
        self.rerun = False

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        if case_name(nodeid) not in self.passed:
            self.record(case_name(nodeid), Result(UNFINISHED))

    def record(self, case: str, result: Result) -> None:
        # Cases read the chart and scripts from the tree while they run.
        unchanged = revision(self.root) == self.revision
        if unchanged and (result.outcome == UNFINISHED or image_ids(self.root, self.suite) == self.images):
            self.journal.append(self.suite, case, result)
        elif result.outcome != UNFINISHED:
            self.unrecorded += 1


class Resumer:
    """Reports earlier passes in place of running their cases, so that totals and JUnit file are complete."""

    def __init__(self, passed: dict[str, Any]) -> None:
        self.passed = {case: Result(*fields) for case, fields in passed.items()}

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        # The last item must really run: its teardown ends the session's fixtures.
        items.sort(key=lambda item: case_name(item.nodeid) not in self.passed)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> bool | None:
        result = self.passed.get(case_name(item.nodeid))
        if result is None:
            return None
        when = time.strftime("%Y-%m-%d %H:%M:%S %Z", time.localtime(result.time))
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        for phase in ("setup", "call", "teardown"):
            item.ihook.pytest_runtest_logreport(report=pytest.TestReport(
                item.nodeid, item.location, {}, "passed", None, phase,
                duration=result.seconds if phase == "call" else 0,
                user_properties=[(EARLIER, when), ("words", f"not repeated: passed at {when}")]))
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True
