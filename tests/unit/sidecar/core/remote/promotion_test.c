/* A promotion gives up no WAL without evidence or an administrator's consent. */
#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/remote/promotion.h"

#include <check.h>
#include <string.h>

#include "cluster/sync_state.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/other_timelines.h"
#include "sidecar/core/remote/remote.h"
#include "tests/unit/support/view_stub.h"

#include "tests/unit/support/suite.h"

static struct view view;

static void leads_as_standby(void)
{
    view_of_leader(&view);
    view.pg.in_recovery = true;
    view.pg.n_walsenders = 0;
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.confirmed_exists = false;
}

static void promoting(bool streams, bool archive)
{
    leads_as_standby();
    copy_member_name(view.pg.standby.upstream, REMOTE_NAME);
    view.policy.standby_cluster = view.policy.promoting = true;
    view.policy.remote_streams = streams;
    view.policy.remote_archive = archive;
    view_edit_peer(&view, "b")->member.streaming = true;
}

static bool is_blocked(void)
{
    struct alarms alarms = { 0 };
    promotion_raise_alarm(&alarms, &view);
    return alarm_active(&alarms, ALARM_PROMOTION_BLOCKED);
}

START_TEST(only_the_end_of_the_archive_counts)
{
    promoting(false, true);
    view.drain.archive = (enum archive_verdict)_i;
    ck_assert(!is_blocked());
    view.drain.stalled_ms = 60000;
    DECIDES(&view, "standby-leader", ACT_WAIT);
    ck_assert(is_blocked() == (_i != ARCHIVE_ENDS));
    ck_assert(promotion_update_memory(&view) == (_i == ARCHIVE_ENDS));
    view.requests.accept_loss = true;
    (void)promotion_update_memory(&view);
    ck_assert(promotion_wait_is_over(&view));
}
END_TEST

START_TEST(a_position_in_other_wal_proves_nothing)
{
    promoting(true, false);
    view.drain.remote = REMOTE_IS_PRIMARY;
    view.pg.position += 56;
    view.drain.remote_end = view.pg.position;
    view.drain.foreign = _i == 0;
    view.remote.foreign = _i == 1;
    view.pg.standby.wal_exhausted = _i == 2; /* replay has refused what has arrived */
    view.pg.standby.replayed = view.pg.position - 56;
    ck_assert(promotion_update_memory(&view) == (_i == 3));
    ck_assert(is_blocked() == (_i < 2));
    view.drain = (struct drain_view){ .remote = REMOTE_UNREACHABLE };
    view.pg.standby.streaming = false;
    ck_assert(promotion_has_remote_wal(&view));
}
END_TEST

START_TEST(a_foreign_remote_has_another_history_or_less_wal)
{
    const struct timeline own = { 2, 1, { { 1, 100 } } }, other = { 2, 1, { { 1, 108 } } };
    const struct timeline later = { 3, 2, { { 1, 100 }, { 2, 900 } } }, first = { .tli = 1 };
    ck_assert(remote_is_foreign(&other, 900, false, &own, 500));
    ck_assert(remote_is_foreign(&own, 499, true, &own, 500));
    ck_assert(!remote_is_foreign(&own, 499, false, &own, 500));
    ck_assert(!remote_is_foreign(&own, 500, true, &own, 500));
    ck_assert(!remote_is_foreign(&later, 900, true, &own, 500));
    ck_assert(!remote_is_foreign(&first, 200, true, &own, 500)); /* a former primary */
}
END_TEST

START_TEST(waits_for_what_the_remote_has)
{
    promoting(true, false);
    ck_assert(!promotion_update_memory(&view));
    view.drain.remote = REMOTE_REFUSES;
    ck_assert(!promotion_update_memory(&view));
    view.drain.remote = REMOTE_UNREACHABLE;
    view.pg.standby.streaming = true;
    ck_assert(!promotion_update_memory(&view));
    view.drain.remote = REMOTE_IS_STANDBY;
    view.drain.remote_end = view.pg.position + 1;
    ck_assert(!promotion_update_memory(&view));
    view.pg.position++;
    view.policy.remote_archive = true;
    ck_assert(!promotion_update_memory(&view));
    view.drain.remote = REMOTE_IS_PRIMARY;
    ck_assert(promotion_update_memory(&view));
}
END_TEST

/* Nothing is known of an archive that the cluster's own restore_command reads. */
START_TEST(a_lost_remote_is_not_waited_for)
{
    promoting(true, false);
    view.drain.remote = REMOTE_UNREACHABLE;
    ck_assert(promotion_update_memory(&view));
    view.policy.standby_cluster = view.policy.promoting = false;
    ck_assert(archive_need_exists(&view));
}
END_TEST

START_TEST(waits_for_a_member_with_more_wal)
{
    promoting(false, true);
    view.drain.archive = ARCHIVE_ENDS;
    struct member *other = &view_edit_peer(&view, "b")->member;
    other->receive_lsn = view.pg.position + 1;
    other->streaming = false;
    ck_assert(!promotion_update_memory(&view));
    struct decision decision = DECIDES(&view, "standby-leader", ACT_WAIT);
    SAYS(decision, "b has more WAL");
    view.pg.n_walsenders = 0;
    view_ask_failover(&view, "a", "b"); /* as the alarm says */
    DECIDES(&view, "switchover", ACT_HANDOVER);
    view.dcs.failover.exists = false;
    view.pg.position++;
    other->streaming = true;
    ck_assert(promotion_update_memory(&view));
}
END_TEST

enum absence { KEY_EXPIRED, NEW_SIDECAR, SERVER_DOWN, ABSENCE_MAX };

static void make_absent(struct peer *peer, enum absence absence)
{
    peer->has_key = absence != KEY_EXPIRED;
    peer->member.state = absence == SERVER_DOWN ? MEMBER_STOPPED : MEMBER_STARTING;
    peer->member.streaming = false;
    peer->member.timeline = 0;
    peer->member.data_timeline = absence == SERVER_DOWN;
}

START_TEST(waits_for_an_absent_member_until_it_is_dismissed)
{
    struct alarms alarms = { 0 };
    promoting(false, true);
    make_absent(view_edit_peer(&view, "b"), (enum absence)_i);
    view.drain.archive = ARCHIVE_ENDS;
    ck_assert(!promotion_update_memory(&view) && !is_blocked());
    view.now.ms += view.drain.stalled_ms = 3600000;
    ck_assert(!promotion_update_memory(&view));
    promotion_raise_alarm(&alarms, &view);
    ck_assert(strstr(alarms.message[ALARM_PROMOTION_BLOCKED], "pgvigilctl dismiss member b"));
    names_add(&view.dcs.dismissed, "b");
    view.drain.archive = ARCHIVE_HAS_MORE;
    ck_assert(!promotion_update_memory(&view));
    view.drain.archive = ARCHIVE_ENDS;
    view.drain.outdated = true;
    ck_assert(!promotion_update_memory(&view));
    view.drain.outdated = false;
    ck_assert(promotion_update_memory(&view));
}
END_TEST

START_TEST(neither_an_empty_member_nor_one_that_a_primary_overrules_is_waited_for)
{
    promoting(true, false);
    struct peer *peer = view_edit_peer(&view, "b");
    make_absent(peer, NEW_SIDECAR);
    peer->member.role = MEMBER_ROLE_UNINITIALIZED;
    view.drain.remote = REMOTE_UNREACHABLE;
    ck_assert(promotion_update_memory(&view));
    promoting(true, false);
    make_absent(peer, KEY_EXPIRED);
    view.drain.remote = REMOTE_IS_PRIMARY;
    ck_assert(promotion_update_memory(&view));
}
END_TEST

/* A server that has just started shows its WAL only as it replays it. */
START_TEST(a_member_that_returns_late_gets_time_to_stream)
{
    promoting(true, false);
    struct peer *peer = view_edit_peer(&view, "b");
    view.drain.remote = REMOTE_UNREACHABLE;
    peer->has_key = peer->member.streaming = false;
    ck_assert(!promotion_update_memory(&view));
    view.now.ms += 60000;
    peer->has_key = true;
    ck_assert(!promotion_update_memory(&view));
    view.now.ms += 10000;
    ck_assert(promotion_update_memory(&view));
}
END_TEST

static struct peer *stopped_on_later_timeline(void)
{
    promoting(true, false);
    view.drain.remote = REMOTE_UNREACHABLE;
    struct peer *peer = view_edit_peer(&view, "b");
    peer->member = (struct member){ .name = "b", .data_timeline = view.pg.timeline.tli + 1 };
    ck_assert(!promotion_update_memory(&view));
    return peer;
}

START_TEST(a_later_timeline_outlasts_its_members_restart)
{
    struct peer *peer = stopped_on_later_timeline();
    view.dcs.reserved_timeline = other_timelines_to_reserve(&view);
    ck_assert_uint_eq(other_timelines_to_reserve(&view), 0);
    peer->member.data_timeline = 0;
    peer->has_key = _i != 0;
    if (_i == 2)
        view.dcs.n_peers = 0;
    ck_assert(!promotion_update_memory(&view));
    view.drain.stalled_ms = 60000;
    ck_assert(is_blocked());
    names_add(&view.dcs.dismissed, "b");
    ck_assert(promotion_update_memory(&view));
    view.policy.standby_cluster = view.policy.promoting = false;
    (void)promotion_update_memory(&view);
    const struct plan_memory plan = { .flush = LSN_NONE };
    ck_assert_uint_eq(gate_used_timeline(&view, &plan), view.pg.timeline.tli + 1);
    view.dcs.reserved_timeline = 0;
    ck_assert_uint_eq(other_timelines_to_reserve(&view), 0); /* only a standby cluster does */
}
END_TEST

START_TEST(neither_a_brief_stream_nor_another_members_repair_is_evidence)
{
    struct member *other = &stopped_on_later_timeline()->member;
    copy_member_name(other->name, "other");
    ck_assert(!promotion_update_memory(&view));
    other->data_timeline = 0;
    other->timeline = view.pg.timeline.tli;
    other->streaming = view.pg.standby.streaming = true;
    ck_assert(!promotion_update_memory(&view));
    view.pg.standby.streaming = false;
    ck_assert(!promotion_update_memory(&view));
    struct decision decision = DECIDES(&view, "standby-leader", ACT_WAIT);
    SAYS(decision, "b has more WAL");
}
END_TEST

START_TEST(only_a_primary_settles_a_dispute)
{
    promoting(true, false);
    view.drain.remote = REMOTE_IS_STANDBY;
    view.pg.standby.streaming = true;
    view_edit_peer(&view, "b")->member = (struct member){
        .name = "b", .timeline = view.pg.timeline.tli, .streaming = true, .disputes = true
    };
    ck_assert(!promotion_update_memory(&view));
    view.drain.remote = REMOTE_IS_PRIMARY; /* the member has not had that answer */
    ck_assert(!promotion_update_memory(&view));
    view.drain.remote = REMOTE_IS_STANDBY;
    view.dcs.n_peers = 0;
    view.pg.standby.replayed = view.pg.position;
    view.memory.streams_from = view.pg.position - 1;
    ck_assert(!promotion_update_memory(&view));
    view.drain.remote = REMOTE_IS_PRIMARY;
    ck_assert(promotion_update_memory(&view));
}
END_TEST

START_TEST(an_earlier_timeline_blocks_for_good_only_past_the_fork)
{
    promoting(true, false);
    view.drain.remote = REMOTE_UNREACHABLE;
    view.pg.timeline = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN } } };
    view_edit_peer(&view, "b")->member = (struct member){ .name = "b",
                                                          .timeline = 1,
                                                          .replay_lsn = VIEW_LSN + (_i == 1),
                                                          .replay_waits = true,
                                                          .unproven = _i == 2 };
    ck_assert(!promotion_update_memory(&view));
    view.memory.promotion.waits_since = mono_add(view.now, -10000);
    ck_assert_int_eq(promotion_update_memory(&view), _i == 0);
}
END_TEST

/* The leader has restarted, and a diverged member disputes only while it sees a leader. */
START_TEST(an_unproven_member_with_the_same_number_gets_time_to_dispute)
{
    promoting(true, false);
    view.drain.remote = REMOTE_UNREACHABLE;
    struct member *other = &view_edit_peer(&view, "b")->member;
    *other = (struct member){ .name = "b",
                              .state = MEMBER_RUNNING,
                              .role = MEMBER_ROLE_REPLICA,
                              .timeline = view.pg.timeline.tli,
                              .streaming = true,
                              .unproven = _i != 0 };
    ck_assert_int_eq(promotion_update_memory(&view), _i == 0);
    other->disputes = _i == 2;
    view.memory.promotion.waits_since = mono_add(view.now, -10000);
    (void)promotion_update_memory(&view);
    ck_assert_int_eq(promotion_wait_is_over(&view), _i != 2);
}
END_TEST

START_TEST(evidence_ends_the_wait_for_a_later_timeline)
{
    struct member *other = &stopped_on_later_timeline()->member;
    if (_i == 0) {
        view.pg.timeline.tli++;
        other->streaming = true;
    } else if (_i == 1) {
        *other =
            (struct member){ .name = "b", .timeline = view.pg.timeline.tli, .streaming = true };
    } else if (_i == 2) {
        *other =
            (struct member){ .name = "b", .timeline = view.pg.timeline.tli, .tags.nostream = true };
    } else {
        view.drain.remote = REMOTE_IS_PRIMARY;
        view.pg.standby.streaming = true;
    }
    ck_assert(promotion_update_memory(&view));
}
END_TEST

START_TEST(a_stopped_member_publishes_the_timeline_of_usable_files)
{
    promoting(true, false);
    view.pg.state = PG_DOWN;
    view.policy.pause = true;
    view.pg.down.rewinding = _i == 1;
    view.pg.system_id += _i == 2;
    struct member member = { .timeline = 0 };
    promotion_fill_member(&view, &member);
    ck_assert_uint_eq(member.data_timeline, _i == 0 ? view.pg.timeline.tli : 0);
}
END_TEST

START_TEST(consent_and_evidence_end_with_the_key_or_a_demotion)
{
    promoting(false, true);
    view.requests.accept_loss = true;
    ck_assert(promotion_update_memory(&view));
    if (_i == 0)
        view.lease.owns_key = false;
    else
        view.policy.promoting = false;
    ck_assert(!promotion_update_memory(&view));
    ck_assert(!promotion_wait_is_over(&view) && !view.requests.accept_loss);
}
END_TEST

START_TEST(a_primary_is_not_demoted_for_a_leftover_copy)
{
    view_of_leader(&view);
    view.policy.standby_cluster = view.policy.promoting = true;
    ck_assert(takeover_is_done(&view));
    ck_assert_int_ne(decide(&view).action, ACT_DEMOTE_CLUSTER);
    view.pg.state = PG_STARTING; /* its role is not known yet */
    ck_assert(!takeover_is_done(&view));
}
END_TEST

START_TEST(an_asynchronous_failover_keeps_restore_command)
{
    leads_as_standby();
    view.pg.standby.restore_stalled_ms = 60000;
    DECIDES(&view, "promote", ACT_PROMOTE);
    ck_assert(is_blocked());
    view.pg.standby.archive_skipped = view.pg.pending_reload = true;
    DECIDES(&view, "restore-stalled", ACT_RELOAD);
    if (_i == 0)
        view.requests.accept_loss = true;
    else
        view.dcs.holder = (struct lease_holder){ .exists = true,
                                                 .name = "a",
                                                 .mod_revision = VIEW_KEY_REVISION,
                                                 .race = { BASIS_HANDOVER } };
    DECIDES(&view, "restore-stalled", ACT_BYPASS_ARCHIVE);
    ck_assert(!is_blocked());
}
END_TEST

START_TEST(a_standby_may_become_consistent_without_the_archive)
{
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    ck_assert(archive_need_exists(&view));
    view.pg.state = PG_STARTING;
    view.pg.standby.restore_stalled_ms = 60000;
    DECIDES(&view, "restore-stalled", ACT_BYPASS_ARCHIVE);
}
END_TEST

START_TEST(a_demoted_primary_keeps_the_key_until_its_data_is_inspected)
{
    view_of_lost_postmaster(&view);
    view.policy.standby_cluster = view.pg.in_recovery = true;
    view.pg.dir = DATA_DIR_UNKNOWN;
    view.pg.state_since = view.now;
    DECIDES(&view, "data-unknown", ACT_WAIT);
}
END_TEST

START_TEST(sync_vouches_only_for_those_that_it_named_in_the_race)
{
    view_of_leaderless(&view);
    if (_i == 1)
        view.dcs.sync.standbys.n = 0;
    view_acquire(&view);
    view_reserve(&view);
    ck_assert(archive_need_exists(&view) == (_i == 1));
}
END_TEST

/* /sync names this member as its leader, by an interrupted manual (0) or automatic (1) failover, or
 * because it was the primary (2), also if its volume has lost WAL since (3). */
START_TEST(a_manual_failover_does_not_vouch_for_itself)
{
    view_of_leaderless(&view);
    copy_member_name(view.dcs.sync.leader, view.self);
    copy_member_name(view.dcs.holder.name, view.self);
    view.dcs.sync.standbys.n = 0;
    view.dcs.failover.exists = view.dcs.failover.due = _i != 1;
    copy_member_name(view.dcs.failover.candidate, view.self);
    view.dcs.own_status = fact_of(_i >= 2);
    view.dcs.optime = view.pg.position + (_i == 3 ? 1 : 0);
    (void)promotion_update_memory(&view);
    ck_assert(archive_need_exists(&view) == (_i == 0 || _i == 3));
}
END_TEST

/* The leader hands over (0), or is lost with a switchover that is due (1) or scheduled (2), or
 * releases the key for another reason (3). */
START_TEST(only_a_completed_handover_skips_the_archive)
{
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view_ask_failover(&view, "b", "a");
    view.dcs.failover.scheduled_at_ms = _i == 2;
    view.dcs.failover.due = _i != 2;
    view.dcs.holder.released = _i == 0 || _i == 3;
    view.dcs.holder.mod_revision = view.dcs.failover.mod_revision + (_i == 3);
    (void)promotion_update_memory(&view);
    ck_assert(archive_need_exists(&view) == (_i != 0));

    view_acquire(&view);
    ck_assert(archive_need_exists(&view) == (_i != 0));
}
END_TEST

START_TEST(says_whether_the_missing_wal_is_being_streamed)
{
    promoting(true, false);
    view.drain.remote = REMOTE_IS_PRIMARY;
    view.drain.remote_end = view.pg.position + 1;
    view.pg.standby.streaming = _i == 1;
    struct decision decision = { .action = ACT_PROMOTE };
    ck_assert(promotion_decide_wait(&view, &decision) && decision.action == ACT_WAIT);
    SAYS(decision, _i == 1 ? "has not arrived yet" : "is not streaming it");
}
END_TEST

START_TEST(which_members_count_as_ahead)
{
    promoting(false, true);
    struct peer *b = view_edit_peer(&view, "b");
    ck_assert(!promotion_waits_for_member(&view, "b"));
    b->member.receive_lsn = view.pg.position + 1;
    b->member.streaming = true; /* our own position may just be older than the one it published */
    view.drain.idle_ms = 3000;
    ck_assert(!promotion_waits_for_member(&view, "b"));
    view.drain.idle_ms++;
    ck_assert(promotion_waits_for_member(&view, "b"));
    b->member.timeline = 2;
    ck_assert(promotion_waits_for_member(&view, "b"));
    view.pg.timeline.tli = 3;
    ck_assert(!promotion_waits_for_member(&view, "b"));
    b->member.timeline = 3;
    b->has_key = false;
    ck_assert(!promotion_waits_for_member(&view, "b"));
}
END_TEST

START_TEST(the_alarm_names_the_member_with_more_wal)
{
    struct alarms alarms = { 0 };
    promoting(false, true);
    view.drain.archive = ARCHIVE_ENDS;
    view.drain.stalled_ms = 60000;
    view.drain.idle_ms = 60000;
    view_edit_peer(&view, "b")->member.receive_lsn = view.pg.position + 1;
    promotion_raise_alarm(&alarms, &view);
    ck_assert(alarm_active(&alarms, ALARM_PROMOTION_BLOCKED));
    ck_assert_ptr_nonnull(
        strstr(alarm_most_urgent_message(&alarms), "pgvigilctl switchover --candidate b"));
}
END_TEST

START_TEST(the_wait_does_not_end_across_a_time_jump)
{
    promoting(false, true);
    view.drain.archive = ARCHIVE_ENDS;
    view.no_time_jump = false;
    ck_assert(!promotion_update_memory(&view) && !promotion_wait_is_over(&view));
    view.no_time_jump = true;
    ck_assert(promotion_update_memory(&view));
}
END_TEST

START_TEST(all_wal_of_the_remote_makes_the_archive_unnecessary)
{
    promoting(true, false);
    view.drain.remote = REMOTE_IS_PRIMARY;
    view.drain.remote_end = view.pg.position;
    ck_assert(promotion_update_memory(&view));
    view.policy.standby_cluster = view.policy.promoting = false;
    ck_assert(!archive_need_exists(&view));
}
END_TEST

START_TEST(a_short_wait_for_restore_command_raises_no_alarm)
{
    leads_as_standby();
    view.pg.standby.restore_stalled_ms = 20000;
    ck_assert(!is_blocked());
    view.pg.standby.restore_stalled_ms++;
    ck_assert(is_blocked());
}
END_TEST

START_TEST(no_promotion_until_restore_command_is_in_effect)
{
    leads_as_standby();
    view.pg.standby.archive_skipped = true;
    struct decision decision = DECIDES(&view, "restore-stalled", ACT_WAIT);
    SAYS(decision, "enabling restore_command");
}
END_TEST

static const char *why_promotion_waits(void)
{
    static struct decision waits;
    ck_assert(promotion_decide_wait(&view, &waits));
    return waits.reason;
}

static void drained(void)
{
    view_of_site_leader(&view);
    view.policy.promoting = true;
    view.pg.standby.streaming = false;
    view.drain.remote = REMOTE_UNREACHABLE;
}

START_TEST(a_disputed_leader_is_remembered)
{
    view_of_standby(&view);
    view.policy.standby_cluster = true;
    view.memory.disputes_since = view.now;
    other_timelines_remember(&view);
    ck_assert(names_has(&view.memory.promotion.later_members, "b"));
}
END_TEST

START_TEST(only_this_clusters_timelines_are_reserved)
{
    view_of_site_leader(&view);
    view.pg.timeline.tli = 3;
    ck_assert_uint_eq(other_timelines_to_reserve(&view), 3);
    view.pg.system_id++;
    ck_assert_uint_eq(other_timelines_highest(&view), 1);
    view.pg.system_id = view.dcs.initialize = 0;
    ck_assert_uint_eq(other_timelines_to_reserve(&view), 0);
}
END_TEST

START_TEST(a_member_that_is_being_cloned_has_nothing_to_report)
{
    drained();
    view.dcs.peers[0].member.state = MEMBER_STOPPED;
    ck_assert_ptr_nonnull(other_timelines_unreported(&view));
    view.dcs.peers[0].member.state = MEMBER_CREATING_REPLICA;
    ck_assert_ptr_null(other_timelines_unreported(&view));
}
END_TEST

START_TEST(a_remote_primary_leaves_nothing_to_dispute)
{
    drained();
    view.dcs.peers[0].member.streaming = false;
    ck_assert(other_timelines_are_uncompared(&view));
    view.drain.remote = REMOTE_IS_PRIMARY;
    ck_assert(!other_timelines_are_uncompared(&view));
}
END_TEST

START_TEST(a_later_timeline_of_the_remote_is_awaited)
{
    drained();
    view.drain = (struct drain_view){ .remote = REMOTE_IS_PRIMARY,
                                      .remote_end = VIEW_LSN,
                                      .remote_timeline = 1 };
    ck_assert(promotion_has_remote_wal(&view));
    view.drain.remote_timeline = 2;
    ck_assert(!promotion_has_remote_wal(&view));
    view.drain.remote_timeline = 1;
    view.drain.remote_end++;
    ck_assert(!promotion_has_remote_wal(&view));
}
END_TEST

START_TEST(a_later_timeline_counts_only_with_a_proven_position)
{
    drained();
    view.dcs.peers[0].member.streaming = false;
    view.dcs.peers[0].member.timeline = 2;
    ck_assert(promotion_waits_for_member(&view, "b"));
    view.dcs.peers[0].member.unproven = true;
    ck_assert(!promotion_waits_for_member(&view, "b"));
    view.dcs.peers[0].member.unproven = false;
    view.dcs.peers[0].member.receive_lsn = LSN_NONE;
    ck_assert(!promotion_waits_for_member(&view, "b"));
}
END_TEST

START_TEST(a_dismissed_member_is_not_awaited)
{
    drained();
    view.dcs.peers[0].member.streaming = false;
    view.dcs.peers[0].member.receive_lsn = VIEW_LSN + 1;
    ck_assert_ptr_nonnull(strstr(why_promotion_waits(), "b has more"));
    names_add(&view.dcs.dismissed, "b");
    ck_assert_ptr_nonnull(strstr(why_promotion_waits(), "all WAL has arrived"));
}
END_TEST

START_TEST(the_archive_is_checked_again_and_its_conflict_is_named)
{
    drained();
    view.policy.remote_archive = view.drain.outdated = true;
    view.drain.archive = ARCHIVE_ENDS;
    ck_assert_ptr_nonnull(strstr(why_promotion_waits(), "once more"));
    view.archive.timeline = (struct timeline){ 2, 1, { { 1, VIEW_LSN - 100 } } };
    ck_assert_ptr_nonnull(strstr(why_promotion_waits(), "timeline-conflict"));
}
END_TEST

START_TEST(replay_that_stands_before_a_later_timeline_is_reported)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view_acquire(&view);
    view.memory.no_primary_since = mono_add(view.now, -20000);
    ck_assert_str_eq(view_alarm(&view, &decision, ALARM_PROMOTION_BLOCKED), "");
    view.pg.standby.replay_wait = REPLAY_PAUSED;
    ck_assert_str_eq(view_alarm(&view, &decision, ALARM_PROMOTION_BLOCKED), "");
    view.dcs.optime = VIEW_LSN + 100;
    view.dcs.timeline = 2;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_PROMOTION_BLOCKED), "pg_wal_replay_resume"));
    view.pg.standby.replay_wait = REPLAY_DELAYED;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_PROMOTION_BLOCKED), "recovery_min_apply_delay"));
}
END_TEST

START_TEST(a_held_leader_is_advised_to_switch_over)
{
    struct decision decision = { .action = ACT_WAIT };
    drained();
    view.drain = (struct drain_view){ .remote = REMOTE_REFUSES, .stalled_ms = 20001 };
    ck_assert_ptr_null(
        strstr(view_alarm(&view, &decision, ALARM_PROMOTION_BLOCKED), "switch over"));
    view.pg.held = true;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_PROMOTION_BLOCKED), "switch over"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/promotion");
    TCase *tests = tcase_create("promotion");
    tcase_add_loop_test(tests, only_the_end_of_the_archive_counts, 0, ARCHIVE_ENDS + 1);
    tcase_add_loop_test(tests, a_position_in_other_wal_proves_nothing, 0, 4);
    tcase_add_test(tests, a_foreign_remote_has_another_history_or_less_wal);
    tcase_add_test(tests, waits_for_what_the_remote_has);
    tcase_add_test(tests, a_lost_remote_is_not_waited_for);
    tcase_add_test(tests, waits_for_a_member_with_more_wal);
    tcase_add_loop_test(tests, waits_for_an_absent_member_until_it_is_dismissed, 0, ABSENCE_MAX);
    tcase_add_test(tests, neither_an_empty_member_nor_one_that_a_primary_overrules_is_waited_for);
    tcase_add_test(tests, a_member_that_returns_late_gets_time_to_stream);
    tcase_add_loop_test(tests, a_later_timeline_outlasts_its_members_restart, 0, 3);
    tcase_add_test(tests, neither_a_brief_stream_nor_another_members_repair_is_evidence);
    tcase_add_test(tests, only_a_primary_settles_a_dispute);
    tcase_add_loop_test(tests, an_earlier_timeline_blocks_for_good_only_past_the_fork, 0, 3);
    tcase_add_loop_test(tests, an_unproven_member_with_the_same_number_gets_time_to_dispute, 0, 3);
    tcase_add_loop_test(tests, evidence_ends_the_wait_for_a_later_timeline, 0, 4);
    tcase_add_loop_test(tests, a_stopped_member_publishes_the_timeline_of_usable_files, 0, 3);
    tcase_add_loop_test(tests, consent_and_evidence_end_with_the_key_or_a_demotion, 0, 2);
    tcase_add_test(tests, a_primary_is_not_demoted_for_a_leftover_copy);
    tcase_add_loop_test(tests, an_asynchronous_failover_keeps_restore_command, 0, 2);
    tcase_add_loop_test(tests, a_manual_failover_does_not_vouch_for_itself, 0, 4);
    tcase_add_loop_test(tests, sync_vouches_only_for_those_that_it_named_in_the_race, 0, 2);
    tcase_add_loop_test(tests, only_a_completed_handover_skips_the_archive, 0, 4);
    tcase_add_test(tests, a_standby_may_become_consistent_without_the_archive);
    tcase_add_test(tests, a_demoted_primary_keeps_the_key_until_its_data_is_inspected);
    tcase_add_loop_test(tests, says_whether_the_missing_wal_is_being_streamed, 0, 2);
    tcase_add_test(tests, which_members_count_as_ahead);
    tcase_add_test(tests, the_alarm_names_the_member_with_more_wal);
    tcase_add_test(tests, the_wait_does_not_end_across_a_time_jump);
    tcase_add_test(tests, all_wal_of_the_remote_makes_the_archive_unnecessary);
    tcase_add_test(tests, a_short_wait_for_restore_command_raises_no_alarm);
    tcase_add_test(tests, no_promotion_until_restore_command_is_in_effect);
    tcase_add_test(tests, a_disputed_leader_is_remembered);
    tcase_add_test(tests, only_this_clusters_timelines_are_reserved);
    tcase_add_test(tests, a_member_that_is_being_cloned_has_nothing_to_report);
    tcase_add_test(tests, a_remote_primary_leaves_nothing_to_dispute);
    tcase_add_test(tests, a_later_timeline_of_the_remote_is_awaited);
    tcase_add_test(tests, a_later_timeline_counts_only_with_a_proven_position);
    tcase_add_test(tests, a_dismissed_member_is_not_awaited);
    tcase_add_test(tests, the_archive_is_checked_again_and_its_conflict_is_named);
    tcase_add_test(tests, replay_that_stands_before_a_later_timeline_is_reported);
    tcase_add_test(tests, a_held_leader_is_advised_to_switch_over);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
