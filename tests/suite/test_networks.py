"""A set-up moves to another network if a command fails, and for no other reason."""
import pytest

from lab.docker import CommandFailed
from lab.engine import NETWORK_ATTEMPTS, on_fresh_network


def failing(error, times, attempts):
    def set_up(attempt):
        attempts.append(attempt)
        if attempt < times:
            raise error
    return set_up


@pytest.mark.parametrize("times", range(NETWORK_ATTEMPTS))
def test_first_working_network_is_used(times):
    attempts = []
    on_fresh_network(failing(CommandFailed("pool overlaps"), times, attempts))
    assert attempts == list(range(times + 1))


@pytest.mark.parametrize(("error", "expected"), [(CommandFailed("no engine"), NETWORK_ATTEMPTS), (AssertionError(), 1)])
def test_failure_is_reported(error, expected):
    attempts = []
    with pytest.raises(type(error)):
        on_fresh_network(failing(error, NETWORK_ATTEMPTS, attempts))
    assert len(attempts) == expected
