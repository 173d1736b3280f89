"""CI has a case for each feature in the README."""
import os
import re
import subprocess
from pathlib import Path

import pytest

from suite import features

ROOT = Path(__file__).resolve().parents[2]


def listed(suite, *options):
    done = subprocess.run([ROOT / "tests" / suite / "run", "--list", *options], env={"PATH": os.environ["PATH"]},
                          cwd=ROOT, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return {line.split()[0] for line in done.stdout.splitlines()}


def test_each_page_for_users_has_a_case():
    table = (ROOT / "README.md").read_text().partition("## Documentation")[2]
    topics = [line for line in table.splitlines() if not line.startswith(("| Internals", "| Develop"))]
    pages = {page.removeprefix("docs/") for page in re.findall(r"\]\((\S+\.md)\)", "\n".join(topics))}
    covered = {row.page for row in features.rows()}
    assert len(pages) > 10, "the README's table of pages was not found"
    assert not pages - covered, f"add a case to tests/features for: {sorted(pages - covered)}"
    assert not [page for page in covered if not (ROOT / "docs" / page).exists() and not (ROOT / page).exists()]


def test_ci_runs_each_case():
    by_name = re.findall(r"tests/integration/run --record ([a-z][a-z -]*)", (ROOT / "tests/check.sh").read_text())
    run = {"integration": listed("integration", "--main") | listed("integration", "--features")
           | set(" ".join(by_name).split()), "kube": listed("kube", "--short")}
    assert listed("integration", "--ci") == run["integration"]
    assert not [case for row in features.rows() for case in row.cases if case not in run[row.suite]]


def test_an_unknown_case_or_suite_is_an_error(tmp_path):
    table = tmp_path / "features"
    table.write_text("tls.md kube tls renamed\n")
    with pytest.raises(pytest.fail.Exception, match="does not have: renamed"):
        features.cases_of("kube", ["tls"], table)
    table.write_text("tls.md kubernetes tls\n")
    with pytest.raises(pytest.fail.Exception, match="features:1: expected"):
        features.rows(table)


def test_each_cluster_case_has_one_place():
    places = [listed("integration", "-m", marker) for marker in ("tier1", "tier2", "timed_only", "soak")]
    assert sum(map(len, places)) == len(set().union(*places)) == len(listed("integration", "-m", "soak or not soak"))
    assert places[2] <= listed("integration", "--timed")
