"""Each cluster case is in one tier, and a tier's results and costs are its own."""
import pytest

from suite import tiers


def test_a_tier_is_complete_on_one_commit_only(project):
    project.run("-m", "tier1")
    project.run("d", DO_d="fail")
    first, second = (project.command("tests/results", f"--tier={tier}") for tier in "12")
    assert (first.status, first.last) == (0, "3 passed, 0 failed, 0 skipped, 0 not run")
    assert (second.status, second.last) == (1, "0 passed, 1 failed, 0 skipped, 2 not run")
    project.commit()
    later = project.command("tests/results", "--tier=1")
    assert later.status == 1 and "make check-clusters TIER=1" in later.output


def test_costs_are_those_of_the_latest_pass_on_any_commit(project):
    project.run("a", "b", "e", "f", DO_f="fail")
    project.commit()
    costs = project.command("tests/results", "--costs")
    rows = [line.split() for line in costs.output.splitlines() if " s  " in line]
    assert [(row[0], row[2]) for row in rows] == [("6", "vowels"), ("2", "consonants"), ("5.0", "e"), ("2.0", "b"),
                                                  ("1.0", "a")]
    assert costs.last == "8 s of CPU time in 3 case(s); 3 have no recorded pass"


def test_a_pattern_must_match_a_case(tmp_path):
    table = tmp_path / "second-tier"
    table.write_text("old-*  # a reason\nslow\n")
    assert tiers.listed(["old-1", "old-2", "slow", "slower"], table) == {"old-1", "old-2", "slow"}
    with pytest.raises(pytest.fail.Exception, match="second-tier:2: no case matches slow"):
        tiers.listed(["old-1"], table)
