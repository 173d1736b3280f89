"""SINCE keeps results across commits, and STOP_AFTER ends a run between two cases."""
import re

import pytest

from suite.revision import revision


def test_the_latest_result_since_a_commit_counts(project):
    project.run("a")
    project.commit()
    since = revision(project.root)
    project.run("b", "c", "d", DO_d="fail")
    project.commit()
    later = revision(project.root)
    project.run("c", "d", DO_c="fail")
    (project.root / "tests/new.c").touch()
    project.run("e")
    project.commit()
    summary = project.command("tests/results", SINCE=since)
    assert (summary.cases("passed"), summary.cases("failed")) == ("bd", "c")
    assert dict(re.findall(r" ([a-f]) +on (\w+)", summary.output)) == {"b": since, "c": later, "d": later}
    assert project.command("tests/results").cases("passed") == ""
    resumed = project.run("-n", "2", SINCE=since)
    assert (resumed.ran, resumed.last) == ("acef", "6 passed, 0 failed, 0 skipped")
    assert f"on {later}" in resumed.output


def test_passes_on_another_commit_are_no_success(project):
    since = revision(project.root)
    project.run()
    project.command("tests/kube/run", "--resume")
    assert project.command("tests/results", SINCE=since).status == 0
    project.commit()
    summary = project.command("tests/results", SINCE=since)
    assert summary.status == 1 and "only on other commits" in summary.output


@pytest.mark.parametrize("variable", ["SINCE", "STOP_AFTER"])
def test_an_invalid_value_runs_nothing(project, variable):
    run = project.run(**{variable: "--soon"})
    assert run.status != 0 and run.ran == "" and f"invalid {variable}=--soon" in run.output


@pytest.mark.parametrize("lanes", ["0", "2"])
def test_no_case_starts_after_the_time_limit(project, lanes):
    project.run("a")
    first = project.run("-n", lanes, STOP_AFTER="0.05", **{f"DO_{case}": "outlast" for case in "bcdef"})
    assert first.status == 0 and len(first.ran) <= max(1, int(lanes))
    assert first.cases("ok") == "a" + first.ran
    assert f"{5 - len(first.ran)} case(s) were not started" in first.output
    assert sorted(first.ran + project.run(STOP_AFTER="60").ran) == list("bcdef")
