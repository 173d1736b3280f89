"""Each judgement of the soak test fails on a history that breaks its rule, and passes on one that just keeps it."""
import pytest

from lab.impatient import Sighting
from soak import history
from soak.history import Ack, Event, Round, Sample

MB = 1024 * 1024


def acks(node, timeline, times, lsn=lambda at: 0):
    return [Ack(int(at * 1000) * 10 + timeline, at - 0.01, at, node, timeline, lsn(at)) for at in times]


def test_a_handover_is_not_two_primaries():
    assert not history.two_primaries(acks("n1", 1, [1, 2]) + acks("n2", 2, [2.1, 3]) + acks("n1", 3, [4, 5]), [])


@pytest.mark.parametrize("timeline", [1, 2])
def test_a_commit_after_the_successors_first_is_two_primaries(timeline):
    assert history.two_primaries(acks("n1", 1, [1, 2.5]) + acks("n2", timeline, [2, 3]), [])


def test_a_late_response_is_not_two_primaries():
    late = Ack(1, 1.9, 9, "n1", 1, 0)
    assert not history.two_primaries([*acks("n1", 1, [1]), late, *acks("n2", 2, [2, 10])], [])


def test_a_thawed_node_is_excused_only_for_a_moment():
    before = acks("n1", 1, [1]) + acks("n2", 2, [2, 20])
    assert not history.two_primaries(before + acks("n1", 1, [10.1]), [("n1", 10)])
    assert history.two_primaries(before + acks("n1", 1, [11]), [("n1", 10)])
    assert history.two_primaries(before + acks("n1", 1, [10.1]), [("n2", 10)])


def test_promotions_include_timelines_without_commits():
    seen = acks("n1", 2, [1]) + acks("n2", 3, [6, 7]) + acks("n1", 5, [9])
    assert history.promotions(seen, 5) == [6, 9, 9]
    assert history.promotions(seen, 9.5) == []


class TestLoss:
    old = acks("n1", 1, range(1, 31), lambda at: at * 2 * MB)
    seen = old + acks("n2", 2, [40])

    def judge(self, lost, since=0, stale_s=7, seen=None):
        return history.forbidden_loss(lost, seen or self.seen, asynchronous_since=since, stale_s=stale_s)

    def test_synchronous_mode_loses_nothing(self):
        assert not self.judge([], since=None)
        assert self.judge(self.old[-1:], since=None)

    def test_asynchronous_mode_may_lose_the_last_commits(self):
        assert not self.judge(self.old[-8:])

    def test_but_none_that_the_standbys_had(self):
        assert self.judge(self.old[-8:], since=25)

    def test_and_none_without_a_failover(self):
        assert "without a failover" in self.judge(self.old[-1:], seen=self.old)

    def test_and_no_more_than_the_maximum_lag(self):
        assert "maximum_lag_on_failover" in self.judge(self.old[-12:])
        assert not self.judge(self.old[-12:], stale_s=None)


@pytest.mark.parametrize(("events", "promoted_at", "rewind", "needed"), [
    ([Event("node lost", "n1", 0, 30, True)], [10], True, False),
    ([Event("node lost", "n1", 0, 30, True)], [10], False, True),
    ([Event("postmaster killed", "n1", 0, 0.1, True)], [0.3], True, False),
    ([Event("restart", "n1", 0, 3, True)], [], False, False),
    ([Event("node lost", "n1", 0, 12, True), Event("restart", "n2", 14, 15, True)], [10], True, True),
    ([Event("node lost", "n1", 0, 12, True), Event("backup", "w", 14, 15, False)], [10], True, False),
    ([Event("reinit", "n1", 0, 1, True)], [], True, True),
    ([Event("reinit", "n2", 0, 1, True)], [], True, False),
    ([Event("reinit", "n2", 0, 1, True)], [10], True, True),
    ([Event("reinit", "n3", 0, 1, True)], [10], True, False),
    ([Event("disk full", "n2", 0, 1, True)], [], True, True),
])
def test_need_for_a_new_clone(events, promoted_at, rewind, needed):
    round_ = Round(0, {"on"}, events)
    reason = history.reason_to_replace("n1", round_, promoted_at, primary="n2", may_rewind=rewind, rewound=rewind)
    assert bool(reason) == needed


def test_a_rewind_that_never_ran_was_not_interrupted():
    round_ = Round(0, {"on"}, [Event("node lost", "n1", 0, 12, True), Event("restart", "n2", 14, 15, True)])
    assert not history.reason_to_replace("n3", round_, [10], primary="n2", may_rewind=True, rewound=False)


@pytest.mark.parametrize(("rounds", "needed"), [
    ([("n2", 5), ("n3", 30)], True),
    ([("n2", 15), ("n3", 30)], False),
    ([("n1", 5), ("n3", 30)], False),
    ([("n2", 5), ("n3", 20), ("n3", 30)], False),
])
def test_a_clone_or_rewind_counts_only_before_a_promotion(rounds, needed):
    acks = [Ack(1, 6, 6, "n1", 1, 0), Ack(2, 10, 10, "n2", 2, 0), Ack(3, 20, 20, "n2", 2, 0)]
    short_wal = [Event("cloned or rewound", node, at, at + 1) for node, at in rounds]
    assert history.promoted_with_short_wal("n3", short_wal, acks) == needed


def test_the_promoted_member_needs_no_clone():
    round_ = Round(0, {"on"}, [Event("switchover", "n1", 0, 1, True)])
    assert not history.reason_to_replace("n2", round_, [1], primary="n2", may_rewind=False, rewound=False)


@pytest.mark.parametrize(("kind", "reclone", "kept", "allowed"), [
    ("node lost", "none", True, False),
    ("node lost", "auto", False, False),
    ("node lost", "auto", True, True),
    ("node lost", "remove", False, True),
    ("reinit for an alarm", "none", False, True),
])
def test_data_is_deleted_only_on_request_or_by_a_setting(kind, reclone, kept, allowed):
    round_ = Round(0, {"on"}, [Event(kind, "n1", 0, 1)])
    assert (history.forbidden_replacement("n1", round_, reclone=reclone, kept=kept) is None) == allowed


def test_failsafe_mode_lifts_the_lag_limit_only_without_etcd():
    crash, partition = (Round(0, {"off"}, [Event(kind, "n1", 0, 9, True)]) for kind in ("node lost", "partition"))
    assert history.publishes_position(crash, failsafe=True)
    assert history.publishes_position(partition, failsafe=False)
    assert not history.publishes_position(partition, failsafe=True)


def test_only_an_unplanned_asynchronous_round_may_lose_commits():
    switchover, setting = Event("switchover", "n1", 0, 1, True, True), Event("setting changed", "w", 0, 1, False, True)
    crash = Event("node lost", "n1", 0, 9, True, False)
    assert not history.may_lose_commits(Round(0, {"off"}, [switchover, setting]))
    assert history.may_lose_commits(Round(0, {"off"}, [switchover, switchover]))
    assert history.may_lose_commits(Round(0, {"on", "off"}, [crash]))
    assert not history.may_lose_commits(Round(0, {"on"}, [crash]))


def test_doctor_may_be_wrong_only_for_the_delay():
    wrong = [Sample(at, True, "no commit") for at in range(0, 40, 3)]
    assert history.false_all_clear(wrong, 30)
    assert not history.false_all_clear(wrong[:11], 30)
    for interruption in (Sample(19, False, None), Sample(19, True, None)):
        assert not history.false_all_clear(sorted([*wrong, interruption]), 30)


def test_discarded_wal_is_at_or_past_the_fork_or_on_an_abandoned_timeline():
    text = "1\t0/3000158\tno recovery target specified\n\n3\t1/5000000\tno recovery target specified\n"

    def discarded(name, since=1):
        return history.has_discarded_wal([name, "00000004.history"], text, since)
    assert discarded("000000010000000000000003") and discarded("000000030000000100000005")
    assert discarded("000000020000000000000003")
    assert not discarded("000000010000000000000002") and not discarded("000000030000000100000004")
    assert not discarded("000000040000000100000005") and not discarded("000000010000000000000003", since=3)


@pytest.mark.parametrize(("inherited", "answered_s", "asynchronous_since", "restart_s", "excepted"), [
    (False, 1, None, 5, False), (False, 1, None, None, False), (False, 1, 11, 5, False), (False, 1, 9, 5, True),
    (True, 1, None, 5, True), (True, 6, None, 5, False), (True, 6, None, None, True)])
def test_what_an_application_saw_may_be_lost_only_within_the_limits(inherited, answered_s, asynchronous_since,
                                                                    restart_s, excepted):
    lost = [Sighting(1, "read", 10, "life", inherited)]
    assert excepted == (not history.forbidden_forgetting(lost, {"life": (10, 10 + answered_s)},
                                                         asynchronous_since=asynchronous_since, restart_s=restart_s))
