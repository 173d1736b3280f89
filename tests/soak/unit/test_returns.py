"""A delayed standby's clone is excused only by the evidence of the rewind that was rejected."""
import pytest

from soak.returns import DIVERGED, REJECTED, REWOUND, had_wal_past_the_fork


def rewind(last_record):
    recovery = f"LOG:  redo done at {last_record} system usage\n" if last_record else ""
    return f"{recovery}pg_rewind: {DIVERGED} 1/A0 on timeline 1\n{REWOUND}\n"


@pytest.mark.parametrize(("log", "past"), [
    (rewind("1/98") + REJECTED, False),
    (rewind("0/FF000000") + REJECTED, False),
    (rewind("1/A0") + REJECTED, True),
    (rewind("1/100") + REJECTED, True),
    (rewind("1/100") + rewind(None) + REJECTED, False),
    (rewind("1/98") + REJECTED + rewind("1/100"), False),
    (rewind("1/100") + REJECTED + rewind("1/98"), True),
    ("LOG:  redo done at 1/100 system usage\n", False),
])
def test_only_the_rejected_rewind_counts(log, past):
    assert had_wal_past_the_fork(log) is past
