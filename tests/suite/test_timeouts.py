"""A case that hangs fails, is torn down, and does not stop the run."""
import pytest

QUICK = ("-o", "timeout_grace=0.3")


@pytest.mark.parametrize("lanes", ["0", "2"])
def test_hanging_cases_fail_and_the_run_goes_on(project, lanes):
    run = project.run("-n", lanes, *QUICK, CASE_TIMEOUT="2", DO_f="hang", DO_e="hang_in_libpq", DO_d="hang_twice")
    assert (run.status, run.last) == (1, "3 passed, 3 failed, 0 skipped"), run.output
    assert sorted(run.teardowns) == ["a passed", "b passed", "c passed", "d failed", "e failed", "f failed"]
    assert run.output.count("Failed: Timeout") >= 3


def test_the_timeout_does_not_interrupt_the_teardown(project):
    run = project.run("a", *QUICK, CASE_TIMEOUT="0.5", DO_a="hang", TEARDOWN_SECONDS="1.5")
    assert run.teardowns == ["a failed"]


def test_a_hanging_teardown_fails(project):
    run = project.run("a", "b", "-o", "teardown_timeout=2", DO_a="hang_in_teardown")
    assert (run.cases("FAIL"), run.cases("ok")) == ("a", "b")


def test_a_bad_timeout_runs_nothing(project):
    run = project.run(CASE_TIMEOUT="0")
    assert run.status != 0 and "invalid CASE_TIMEOUT=0" in run.output and not run.ran
