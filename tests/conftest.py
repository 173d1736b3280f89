"""Options, selection and output that the guard, cluster and Kubernetes suites share.

A suite is a test module with one test that takes the argument `case`. The module provides `cases` (its case
registry), `select(option)`, which returns the cases to run in order, and `describe(case)`, which returns a case's name
and markers. Tests and fixtures add text to a case's line with record_property("words", …) and ("note", …).
Ordinary tests below tests/ get the same output."""
import collections
import hashlib
import os
import signal
import sys
import traceback
from pathlib import Path

import pytest

from suite import journal, speed
from suite.resume import EARLIER, Recorder, Resumer, case_name
from suite.shard import Shard
from suite.time_limit import TimeLimit
from suite.timeouts import Timeouts

ERROR = pytest.StashKey[BaseException]()
SHARD = pytest.StashKey[Shard]()
SOAK_TIMEOUT = 3 * 3600


def pytest_addoption(parser):
    group = parser.getgroup("pgvigil")
    group.addoption("--case", action="append", default=[], dest="cases", metavar="NAME", help="run this case")
    group.addoption("--lanes", type=int, help="with -n auto: the number of clusters at a time")
    group.addoption("--shard", default=os.environ.get("SHARD"), metavar="I/N", help="run this part of the cases")
    parser.addini("teardown_timeout", "seconds for saving the logs of a case and removing its cluster", default="900")
    parser.addini("timeout_grace", "seconds after which a timed-out case is interrupted again", default="30")
    for flag, text in (
        ("--list", "print the selected cases instead of running them"),
        ("--short", "run the cases marked short"),
        ("--main", "run the cases marked main"),
        ("--features", "run the cases in tests/features that no other stage runs"),
        ("--ci", "run the cases marked main and all in tests/features"),
        ("--soak", "run the cases marked soak"),
        ("--sanitized", "run the cases marked sanitized"),
        ("--timed", "enforce the bounds on speed, in one lane; by default run the cases marked timed"),
        ("--processes", "run the cases marked processes, without containers"),
        ("--record", "record the results for this commit, from which the programs must have been built"),
        ("--resume", "like --record, and do not repeat cases that have passed, unless they are named"),
        ("--elastic", "triple the lanes, but start a case in the added ones only while the CPU has idle time"),
        ("--keep", "leave the cluster of a failed case running"),
        ("--logs", "save the logs of passed cases too"),
    ):
        group.addoption(flag, action="store_true", help=text)


def suite_name(config):
    """The suite's directory, followed by whatever makes a result differ from that of a default run."""
    path = Path(config.args[0].partition("::")[0]).resolve()
    name = (path if path.is_dir() else path.parent).name
    pg, etcd, sanitize = (os.environ.get(variable) for variable in ("PG", "ETCD", "SANITIZE"))
    variants = (
        pg and pg != "17" and f"pg{pg}",
        etcd and etcd != "3.5" and f"etcd{etcd}",
        os.environ.get("PGBACKREST") and "pgbackrest",
        (config.option.processes or os.environ.get("PGVIGIL_NATIVE") == "1") and "processes",
        config.option.sanitized and "sanitized",
        config.option.timed and "timed",
        sanitize and sanitize.replace(",", "-"),
        name == "kube" and os.environ.get("KUBECONFIG") and "external",
    )
    return "-".join([name, *filter(None, variants)])


def junit_path(config):
    """Runs with different selections write different files."""
    option = config.option
    flags = ("short", "main", "features", "ci", "soak")
    parts = [suite_name(config), *(flag for flag in flags if getattr(option, flag))]
    if option.cases or option.keyword or option.markexpr:
        parts.append(hashlib.sha256(repr((option.cases, option.keyword, option.markexpr)).encode()).hexdigest()[:8])
    if SHARD in config.stash:
        parts.append("shard-{}-of-{}".format(*config.stash[SHARD]))
    return journal.build_directory() / "junit" / f"{'-'.join(parts)}.xml"


def parse_timeout(text):
    try:
        if 0 < float(text) < 1e7:
            return float(text)
    except ValueError:
        pass
    raise pytest.UsageError(f"invalid CASE_TIMEOUT={text}; use a positive number of seconds")


@pytest.hookimpl(tryfirst=True)  # before the plugins that read these options
def pytest_configure(config):
    option = config.option
    if not config.pluginmanager.hasplugin("timeout"):
        raise pytest.UsageError("pytest-timeout is missing; run the tests with make, or install python3-pytest-timeout")
    speed.enforced = option.timed
    if option.shard:
        config.stash[SHARD] = Shard.parse(option.shard)
    if option.timeout is None and os.environ.get("CASE_TIMEOUT"):
        option.timeout = parse_timeout(os.environ["CASE_TIMEOUT"])
    config.pluginmanager.register(Timeouts(config))
    if minutes := os.environ.get("STOP_AFTER"):
        config.pluginmanager.register(TimeLimit(minutes), "time-limit")
    if hasattr(config, "workerinput"):
        config.pluginmanager.register(Resumer(config.workerinput.get("passed", {})))
        return
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # clean up as after Ctrl-C
    recorder = None
    if not (option.list or option.collectonly or option.setuponly or option.setupplan or option.help):
        if not option.xmlpath:
            option.xmlpath = str(junit_path(config))
            Path(option.xmlpath).unlink(missing_ok=True)  # a killed run must not leave an older run's file
        if option.record or option.resume:
            recorder = Recorder(config, suite_name(config))
            config.pluginmanager.register(recorder)
            config.pluginmanager.register(Resumer(recorder.passed))
    config.pluginmanager.register(Results(config, recorder))


def pytest_sessionstart(session):
    # xdist discards a worker's stdout, where the soak cases print their seed. The worker's own terminal reporter
    # exists by now and keeps the discarded stream.
    if hasattr(session.config, "workerinput"):
        sys.stdout = sys.stderr


def pytest_generate_tests(metafunc):
    suite = metafunc.module
    if not hasattr(suite, "describe") or "case" not in metafunc.fixturenames:
        return
    if not Path(suite.cases.__file__).is_relative_to(Path(suite.__file__).parent):
        pytest.fail("the guard, cluster and Kubernetes suites cannot share a run; name one of them", pytrace=False)
    parameters = []
    for case in suite.select(metafunc.config.option):
        name, markers = suite.describe(case)
        marks = [getattr(pytest.mark, marker) for marker in markers]
        if "soak" in markers and metafunc.config.option.timeout is None:
            marks.append(pytest.mark.timeout(SOAK_TIMEOUT))
        parameters.append(pytest.param(case, id=name, marks=marks))
    if not parameters:
        pytest.fail("no case is selected; --list shows the cases", pytrace=False)
    metafunc.parametrize("case", parameters)


@pytest.hookimpl(hookwrapper=True)
def pytest_collection_modifyitems(config, items):
    yield  # -k and -m select first
    if SHARD in config.stash:
        if not items:  # unlike an empty shard; an exception would not get out of a worker
            config.hook.pytest_collectreport(report=pytest.CollectReport(
                "selection", "failed", "no case is selected; --list shows the cases", []))
        mine = config.stash[SHARD].take(case_name(item.nodeid) for item in items)
        items[:] = [item for item in items if case_name(item.nodeid) in mine]


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session):
    if not session.config.option.list:
        return None
    session.config.pluginmanager.unregister(name="terminalreporter")  # it would add an empty line
    for item in session.items:
        summary = (item.callspec.params["case"].__doc__ or "").strip().partition("\n")[0]
        print(f"{case_name(item.nodeid):44} {summary}")
    return True


def format_error(error):
    """The traceback without the frames of pytest that precede the test or fixture."""
    entry = error.__traceback__
    while entry and entry.tb_frame.f_globals.get("__name__", "").startswith(("_pytest.", "pluggy.")):
        entry = entry.tb_next
    return "".join(traceback.format_exception(type(error), error, entry))


def failed_line(error):
    """Stands for the message of an assertion that has none."""
    frame = traceback.extract_tb(error.__traceback__)[-1]
    return f"{Path(frame.filename).name}:{frame.lineno}: {frame.line}"


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    if report.failed:
        error = call.excinfo.value
        report.words = f"{type(error).__name__}: {str(error) or failed_line(error)}"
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
    return journal.build_directory()


class Results:
    """Prints one line for each case, and the totals that tests/check.sh reads."""

    def __init__(self, config, recorder):
        self.config = config
        self.recorder = recorder
        self.running = collections.defaultdict(list)
        self.counts = collections.Counter()
        self.cpu = collections.Counter()
        self.uncollected = set()
        self.started = False
        self.left = 0  # cases that STOP_AFTER kept from starting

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
        cpu = {key.removeprefix("cpu_"): value for key, value in properties if key.startswith("cpu_")}
        self.cpu.update(cpu)
        self.counts[outcome] += 1
        if any(key == EARLIER for key, _ in properties):
            self.counts[EARLIER] += 1
        elif self.recorder:
            recorded = journal.FAILED if failures else journal.SKIPPED if skips else journal.PASSED
            self.recorder.record(case_name(nodeid), journal.Result(
                recorded, seconds=seconds, text="\n".join(words), cpu=sum(cpu.values()),
                file=dict(properties).get("case_file", "")))
        cost = f"{seconds:6.1f} s  " + (f"CPU {sum(cpu.values()):5.1f} s  " if cpu else "")
        print(f"{outcome:4} {case_name(nodeid):44} {cost}" + "\n     ".join(words + notes), flush=True)

    def pytest_sessionfinish(self, session, exitstatus):
        for nodeid, reports in list(self.running.items()):  # interrupted before the end of their teardown
            if any(report.failed for report in reports):
                self.finish(nodeid)
        limit = self.config.pluginmanager.get_plugin("time-limit")
        if limit and limit.is_over():
            self.left = session.testscollected - sum(self.counts[outcome] for outcome in ("ok", "FAIL", "skip"))
        if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and not self.counts and SHARD in self.config.stash:
            print("This shard is empty: there are more shards than selected cases.", file=sys.stderr, flush=True)
            session.exitstatus = pytest.ExitCode.OK
        elif exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and not self.counts:
            print("ERROR no case is selected; --list shows the cases", file=sys.stderr, flush=True)
        if self.counts["FAIL"] and exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_unconfigure(self):
        if self.started and not (self.config.option.list or self.config.option.collectonly):
            if self.cpu:
                print("CPU time: " + ", ".join(f"{part} {seconds:.0f} s" for part, seconds in self.cpu.items()))
            if self.counts[EARLIER]:
                print(f"{self.counts[EARLIER]} case(s) had passed on {self.recorder.revision} and were not repeated;"
                      " RERUN=1 repeats them.")
            if self.left > 0:
                print(f"{self.left} case(s) were not started in time; run the command again to continue.")
            if self.recorder and self.recorder.unrecorded:
                print(f"{self.recorder.unrecorded} result(s) were not recorded: the tree or images have changed.")
            print(f"{self.counts['ok']} passed, {self.counts['FAIL']} failed, {self.counts['skip']} skipped",
                  flush=True)
