"""STOP_AFTER ends a run between two cases."""
import pytest


def test_an_invalid_value_runs_nothing(project):
    run = project.run(STOP_AFTER="--soon")
    assert run.status != 0 and run.ran == "" and "invalid STOP_AFTER=--soon" in run.output


@pytest.mark.parametrize("lanes", ["0", "2"])
def test_no_case_starts_after_the_time_limit(project, lanes):
    project.run("a")
    first = project.run("-n", lanes, STOP_AFTER="0.05", **{f"DO_{case}": "outlast" for case in "bcdef"})
    assert first.status == 0 and len(first.ran) <= max(1, int(lanes))
    assert first.cases("ok") == "a" + first.ran
    assert f"{5 - len(first.ran)} case(s) were not started" in first.output
    assert sorted(first.ran + project.run(STOP_AFTER="60").ran) == list("bcdef")
