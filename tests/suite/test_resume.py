"""Results belong to one revision and one variant, and a run continues where the last one stopped."""
import os
import shutil
from xml.etree import ElementTree

import pytest

from suite.revision import revision


def junit(project):
    cases = ElementTree.parse(project.build / "junit/integration.xml").iter("testcase")
    return {case.get("name")[-2]: [child.tag for child in case if child.tag != "properties"] for case in cases}


@pytest.mark.parametrize("lanes", ["0", "2"])
def test_only_passes_are_not_repeated(project, lanes):
    first = project.run("-n", lanes, DO_b="fail", DO_c="skip")
    assert (first.status, first.last) == (1, "4 passed, 1 failed, 1 skipped")
    assert junit(project) == {"a": [], "b": ["failure"], "c": ["skipped"], "d": [], "e": [], "f": []}
    second = project.run("-n", lanes)
    assert (second.status, second.ran, second.last) == (0, "bc", "6 passed, 0 failed, 0 skipped")
    assert "4 case(s) had passed" in second.output
    assert junit(project) == {name: [] for name in "abcdef"}


def test_a_killed_run_is_continued(project):
    assert project.run(DO_d="kill").ran == "def"
    [journal] = project.build.glob("results/*/*.jsonl")
    with journal.open("a") as file:
        file.write('{"time": 1e12, "suite": "integration", "case": "d", "outcome": "passed", "seco')
    assert project.command("tests/results").cases("unfinished") == "d"
    assert project.run().ran == "abcd"


def test_named_cases_ci_and_forced_runs_repeat(project):
    project.run()
    assert project.run("a").ran == "a"
    assert project.run("-k", "short").ran == "abc"
    assert project.run(CI="1").ran == "abcdef"
    assert project.run(RERUN="1", DO_e="kill").ran == "ef"
    assert project.run().ran == "abcde"


def test_a_later_failure_replaces_a_pass(project):
    project.run()
    project.run("a", DO_a="fail")
    assert project.run().ran == "a"


def test_variants_have_their_own_results(project):
    project.run()
    for options, environment in (((), {"PG": "16"}), ((), {"ETCD": "3.6"}), ((), {"SANITIZE": "address"}),
                                 (("--sanitized",), {}), (("--processes",), {})):
        assert project.run(*options, **environment).ran == "abcdef"
    assert project.run(PG="17", ETCD="3.5").ran == ""


def test_another_commit_starts_again(project):
    project.run()
    project.commit()
    assert project.run().ran == "abcdef"


def test_nothing_is_recorded_after_the_tree_changed(project):
    assert "4 result(s) were not recorded" in project.run(DO_d="edit").output
    (project.root / "tests/new.c").unlink()
    assert project.run().ran == "abcd"


def test_nothing_is_recorded_after_the_image_was_rebuilt(project):
    docker = project.build / "docker"
    docker.write_text(f"#!/bin/sh\ngrep -sx d {project.build}/ran\n")  # another ID once case d has run
    docker.chmod(0o755)
    assert "4 result(s) were not recorded" in project.run(PATH=f"{project.build}:{os.environ['PATH']}").output
    assert project.run().ran == "abcd"


def test_a_run_on_unknown_programs_is_not_recorded(project):
    project.command("tests/integration/run")
    assert project.run().ran == "abcdef"


@pytest.mark.parametrize("repository", [True, False])
def test_every_change_to_the_sources_is_another_revision(project, repository):
    root = project.root
    if not repository:
        shutil.rmtree(root / ".git")
    seen = [revision(root)]
    (root / "run.log").write_text("output")
    (root / "build/program").write_text("output")
    assert revision(root) == seen[0]
    for change in (lambda: (root / "tests/new.c").write_text("1"), lambda: (root / "tests/new.c").write_text("2"),
                   lambda: (root / "pytest.ini").write_text(""), lambda: (root / "tests/results").chmod(0o644),
                   (root / "tests/pytest.sh").unlink):
        change()
        assert revision(root) not in seen
        seen.append(revision(root))


def test_the_summary_fails_until_every_case_has_passed(project):
    project.run(SHARD="1/2", DO_c="fail", DO_e="skip")
    summary = project.command("tests/results")
    assert (summary.status, summary.last) == (1, "1 passed, 1 failed, 1 skipped, 9 not run")
    assert (summary.cases("passed"), summary.cases("failed")) == ("a", "c")
    project.run()
    project.command("tests/kube/run", "--resume")
    summary = project.command("tests/results")
    assert (summary.status, summary.last) == (0, "12 passed, 0 failed, 0 skipped, 0 not run")
    assert "after 1 failed run" in summary.output
    project.run("a", PG="16", DO_a="fail")
    assert project.command("tests/results").status == 1
