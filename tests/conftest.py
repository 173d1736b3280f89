"""Options, selection and output that the guard, cluster and Kubernetes suites share.

A suite is a test module with one test that takes the argument `case`. The module provides `cases` (its case
registry), `select(option)`, which returns the cases to run in order, and `describe(case)`, which returns a case's name
and markers. Tests and fixtures add text to a case's line with record_property("words", …) and ("note", …)."""
import collections
import os
import signal
import sys
import traceback
from pathlib import Path

import pytest

ERROR = pytest.StashKey[BaseException]()


def pytest_addoption(parser):
    group = parser.getgroup("pgvigil")
    group.addoption("--case", action="append", default=[], dest="cases", metavar="NAME", help="run this case")
    group.addoption("--lanes", type=int, help="with -n auto: the number of clusters at a time")
    for flag, text in (
        ("--list", "print the selected cases instead of running them"),
        ("--short", "run the cases marked short"),
        ("--main", "run the cases marked main"),
        ("--soak", "run the cases marked soak"),
        ("--sanitized", "run the cases marked sanitized, without time bounds"),
        ("--processes", "run the cases marked processes, without containers"),
        ("--keep", "leave the cluster of a failed case running"),
        ("--logs", "save the logs of passed cases too"),
    ):
        group.addoption(flag, action="store_true", help=text)


def pytest_configure(config):
    if not hasattr(config, "workerinput"):
        signal.signal(signal.SIGTERM, signal.default_int_handler)  # clean up as after Ctrl-C
        config.pluginmanager.register(Results(config))


def pytest_sessionstart(session):
    # xdist discards a worker's stdout, where the soak cases print their seed. The worker's own terminal reporter
    # exists by now and keeps the discarded stream.
    if hasattr(session.config, "workerinput"):
        sys.stdout = sys.stderr


def pytest_generate_tests(metafunc):
    suite = metafunc.module
    if not Path(suite.cases.__file__).is_relative_to(Path(suite.__file__).parent):
        pytest.fail("the guard, cluster and Kubernetes suites cannot share a run; name one of them", pytrace=False)
    parameters = []
    for case in suite.select(metafunc.config.option):
        name, markers = suite.describe(case)
        parameters.append(pytest.param(case, id=name, marks=[getattr(pytest.mark, marker) for marker in markers]))
    if not parameters:
        pytest.fail("no case is selected; --list shows the cases", pytrace=False)
    metafunc.parametrize("case", parameters)


def name_of(nodeid):
    return nodeid.partition("[")[2].removesuffix("]") or nodeid


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session):
    if not session.config.option.list:
        return None
    session.config.pluginmanager.unregister(name="terminalreporter")  # it would add an empty line
    for item in session.items:
        summary = (item.callspec.params["case"].__doc__ or "").strip().partition("\n")[0]
        print(f"{name_of(item.nodeid):44} {summary}")
    return True


def format_error(error):
    """The traceback without the frames of pytest that precede the test or fixture."""
    entry = error.__traceback__
    while entry and entry.tb_frame.f_globals.get("__name__", "").startswith(("_pytest.", "pluggy.")):
        entry = entry.tb_next
    return "".join(traceback.format_exception(type(error), error, entry))


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    if report.failed:
        error = call.excinfo.value
        report.words = f"{type(error).__name__}: {error}"
        if call.when == "call":
            item.stash[ERROR] = error
        else:  # no fixture saves this traceback
            report.words = f"in {call.when}: {report.words}\n{format_error(error)}"


@pytest.fixture
def failure(request):
    """For a fixture's teardown: a function that returns the traceback of the case, or None if it did not fail."""
    def formatted():
        error = request.node.stash.get(ERROR, None)
        return None if error is None else format_error(error)
    return formatted


@pytest.fixture(scope="session")
def build():
    return Path(os.environ.get("BUILD") or "build")


class Results:
    """Prints one line for each case, and the totals that tests/check.sh reads."""

    def __init__(self, config):
        self.config = config
        self.running = collections.defaultdict(list)
        self.counts = collections.Counter()
        self.uncollected = set()
        self.started = False

    def pytest_sessionstart(self):
        self.started = True

    @pytest.hookimpl(tryfirst=True)
    def pytest_report_teststatus(self, report):
        return report.outcome, "", ""  # no progress dots

    def pytest_collectreport(self, report):
        if report.failed and report.nodeid not in self.uncollected:  # every worker reports it
            self.uncollected.add(report.nodeid)
            self.counts["FAIL"] += 1
            print(f"ERROR {report.nodeid}: {report.longreprtext}", file=sys.stderr, flush=True)

    def pytest_runtest_logreport(self, report):
        self.running[report.nodeid].append(report)
        if report.when not in ("setup", "call"):  # the teardown, or the crash of a worker
            self.finish(report.nodeid)

    def finish(self, nodeid):
        reports = self.running.pop(nodeid)
        properties = reports[-1].user_properties
        failures = [getattr(report, "words", None) or report.longreprtext for report in reports if report.failed]
        skips = [report.longrepr[2].removeprefix("Skipped: ") for report in reports if report.skipped]
        outcome = "FAIL" if failures else "skip" if skips else "ok"
        words = failures or skips or [str(text) for key, text in properties if key == "words"]
        notes = [text for key, text in properties if key == "note"]
        seconds = sum(report.duration for report in reports if report.when == "call")
        self.counts[outcome] += 1
        print(f"{outcome:4} {name_of(nodeid):44} {seconds:6.1f} s  " + "\n     ".join(words + notes), flush=True)

    def pytest_sessionfinish(self, session, exitstatus):
        for nodeid, reports in list(self.running.items()):  # interrupted before the end of their teardown
            if any(report.failed for report in reports):
                self.finish(nodeid)
        if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and not self.counts:
            print("ERROR no case is selected; --list shows the cases", file=sys.stderr, flush=True)
        if self.counts["FAIL"] and exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_unconfigure(self):
        if self.started and not (self.config.option.list or self.config.option.collectonly):
            print(f"{self.counts['ok']} passed, {self.counts['FAIL']} failed, {self.counts['skip']} skipped",
                  flush=True)
