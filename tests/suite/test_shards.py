"""SHARD=i/n."""
import pytest

from suite.shard import Shard


@pytest.mark.parametrize("total", [1, 2, 7, 40])
def test_shards_are_disjoint_complete_and_even(total):
    names = [f"case-{number}" for number in range(30)]
    parts = [Shard(number, total).take(names) for number in range(1, total + 1)]
    assert sorted(name for part in parts for name in part) == sorted(names)
    assert max(map(len, parts)) - min(map(len, parts)) <= 1
    assert parts[0] == Shard(1, total).take(reversed(names))


def test_bad_values_are_refused():
    for text in ("0/2", "3/2", "1/0", "1", "a/b", "1/2/3", "-1/2", "1/2 ", "1.0/2", "1/100000"):
        with pytest.raises(pytest.UsageError, match="use i/n"):
            Shard.parse(text)


def test_a_bad_value_runs_nothing(project):
    run = project.run(SHARD="3/2")
    assert run.status != 0 and "invalid SHARD=3/2" in run.output and not run.ran


def test_earlier_results_do_not_move_cases_between_shards(project):
    project.run("a")
    assert project.run(SHARD="1/2").ran == "ce"
    assert project.run("-n", "2", SHARD="2/2").ran == "bdf"


def test_the_selection_comes_first(project):
    assert project.run("-m", "short", SHARD="2/2").ran == "b"


def test_an_empty_shard_passes_but_an_empty_selection_fails(project):
    for lanes in ("0", "2"):
        run = project.run("-n", lanes, SHARD="7/7")
        assert (run.status, run.last) == (0, "0 passed, 0 failed, 0 skipped")
        assert project.run("-n", lanes, "-k", "nothing", SHARD="1/2").status != 0


def test_shards_at_once_keep_all_results_and_junit_files(project):
    for process in [project.start("tests/integration/run", "--resume", SHARD=f"{number}/3") for number in (1, 2, 3)]:
        process.communicate(timeout=120)
        assert process.returncode == 0
    assert len(list((project.build / "junit").glob("*.xml"))) == 3
    assert project.run().ran == ""
