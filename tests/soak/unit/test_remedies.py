"""The operator takes its commands from the messages."""
import pytest

from soak.remedies import IN_A_PAUSE, command_in

LEADERLESS = 'no leader: run "pgvigilctl failover --candidate MEMBER", or "pgvigilctl resume"'


@pytest.mark.parametrize(("message", "command"), [
    ('not started; run "pgvigilctl resume" or "pgvigilctl restart n1"', "restart n1 --force"),
    ('Run "pgvigilctl restart n1", which fetches it. Or else run "pgvigilctl reinit n1"', "restart n1 --force"),
    (LEADERLESS, "failover --candidate n2 --force"),
    ("replay is paused; run SELECT pg_wal_replay_resume() on this member", "SELECT pg_wal_replay_resume()"),
    ('start it, or accept the loss with "pgvigilctl failover --candidate MEMBER"', ""),
    ('To give up the backlog now, run "pgvigilctl reinit n3"', ""),
    ('to replace it, run "pgvigilctl failover"', ""),
    ('Run "pgvigilctl doctor" for the cause', ""),
])
def test_in_a_pause(message, command):
    assert command_in(message, "n2", IN_A_PAUSE) == command.split()


def test_outside_a_pause_a_failover_is_left_to_the_cluster():
    assert command_in(LEADERLESS, "n2") == []
