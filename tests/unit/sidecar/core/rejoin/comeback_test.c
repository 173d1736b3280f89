/* A cluster with intact data gets a primary (V1 to V3), or says why not. */
#include <string.h>

#include "base/text.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/election/no_primary.h"
#include "sidecar/core/election/vote.h"
#include "sidecar/core/election/wal_end.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static void make_asynchronous(struct view *view)
{
    view->policy.sync_on = view->dcs.confirmed_exists = false;
    view->dcs.sync = (struct sync_state){ .exists = false };
    view_edit_peer(view, "b")->asked = true;
}

static void confirm(struct view *view, lsn_t lsn)
{
    view->dcs.confirmed_exists = true;
    view->dcs.confirmed = view->pg.timeline;
    view->dcs.confirmed_lsn = lsn;
}

static void read_files(struct view *view, lsn_t end)
{
    ck_assert(wal_end_is_wanted(view));
    wal_end_fill_view(&(struct wal_end_facts){ view->pg.timeline, end, .final = true }, view);
}

static void view_of_unopened(struct view *view)
{
    view_of_leaderless(view);
    view->pg.state = PG_STARTING;
    view->pg.no_session = NO_SESSION_RECOVERING;
    confirm(view, VIEW_LSN);
}

static void view_of_stopped_leader(struct view *view)
{
    view_of_leaderless(view);
    view->guard.tree_alive = false;
    view->pg = (struct pg_view){ .state = PG_DOWN,
                                 .dir = DATA_DIR_VALID,
                                 .system_id = view->pg.system_id,
                                 .timeline = view->pg.timeline,
                                 .position = VIEW_LSN,
                                 .down = { .was_primary = true, .clean_stop = true } };
    copy_member_name(view->dcs.holder.name, "a");
    copy_member_name(view->dcs.sync.leader, "a");
    view->dcs.sync.standbys.n = 0;
    view->dcs.optime = VIEW_LSN;
    view->memory.may_resume = FACT_TRUE;
    view_edit_peer(view, "b")->asked = true;
}

START_TEST(closed_standby_leads_on_the_evidence_of_its_files)
{
    struct view view;
    view_of_unopened(&view);
    read_files(&view, LSN_NONE);
    DECIDES(&view, "starting", ACT_WAIT);
    read_files(&view, VIEW_LSN - 8);
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    read_files(&view, VIEW_LSN);
    PLANS(
        &view, ACT_ACQUIRE,
        "acquire key, guard deadline, end blocking sessions?, write /sync {}, pg_promote, await primary, write history?");
    view.policy.pause = true;
    DECIDES(&view, "race", ACT_WAIT);
    view.requests.restart = true;
    DECIDES(&view, "starting", ACT_RESTART);
}
END_TEST

START_TEST(closed_standby_keeps_strict_mode_and_votes)
{
    struct view view;
    view_of_unopened(&view);
    read_files(&view, VIEW_LSN);
    view.policy.sync_strict = true;
    DECIDES(&view, "starting", ACT_RESTART);
    view.pg.standby.commits_wait = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.sync.quorum = 1;
    DECIDES(&view, "race", ACT_FOLLOW);
    view.pg.standby.upstream[0] = '\0';
    ck_assert_uint_eq(vote_own_final_position(&view).position, VIEW_LSN);
}
END_TEST

START_TEST(files_are_read_only_if_a_session_cannot_tell)
{
    struct view view;
    view_of_standby(&view);
    ck_assert(!wal_end_is_wanted(&view));
    view.pg.state = PG_STARTING;
    ck_assert(!wal_end_is_wanted(&view));
    view_edit_peer(&view, "b")->member.timeline++;
    read_files(&view, VIEW_LSN);
    ck_assert(!view_standby_is_closed(&view));

    view_of_leaderless(&view);
    confirm(&view, VIEW_LSN + 8);
    ck_assert(!wal_end_is_wanted(&view));
    view.pg.standby.replay_wait = REPLAY_DELAYED;
    read_files(&view, VIEW_LSN + 8);
    DECIDES(&view, "race", ACT_ACQUIRE);

    view_of_unopened(&view);
    ck_assert_int_lt(wal_end_delay_ms(&view), VIEW_TTL_MS);
    view.pg.no_session = NO_SESSION_FAILING;
    ck_assert_int_eq(wal_end_delay_ms(&view), VIEW_TTL_MS);
}
END_TEST

START_TEST(leader_without_a_server_yields_to_a_closed_standby)
{
    struct view view;
    struct member shown = { .closed = false };
    view_of_standby(&view);
    view.pg.state = PG_STARTING;
    view_edit_peer(&view, "b")->member.state = MEMBER_CRASHED;
    read_files(&view, VIEW_LSN);
    view.pg.no_session = NO_SESSION_FAILING;
    wal_end_fill_member(&view, &shown);
    ck_assert(!shown.closed);
    view.pg.no_session = NO_SESSION_RECOVERING;
    wal_end_fill_member(&view, &shown);
    view_of_lost_postmaster(&view);
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
    view_edit_peer(&view, "b")->member.closed = shown.closed;
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
}
END_TEST

START_TEST(starting_rival_gets_a_bounded_time_to_report)
{
    struct view view;
    view_of_leaderless(&view);
    make_asynchronous(&view);
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    candidate_update_memory(&view);
    view.pg.standby.streaming = false;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.pg.standby.streaming = true;
    DECIDES(&view, "race", ACT_WAIT);
    view.now = mono_add(view.now, VIEW_TTL_MS);
    candidate_update_memory(&view);
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(last_leader_resumes_after_a_clean_shutdown)
{
    struct view view;
    view_of_stopped_leader(&view);
    struct decision decision = DECIDES(&view, "resume-primary", ACT_ACQUIRE);
    const struct plan plan = plan_for_decision(&view, &decision);
    ck_assert_int_eq(plan.steps[1].kind, STEP_GUARD_DEADLINE);
    ck_assert_int_eq(plan.steps[plan.n - 1].kind, STEP_START_PRIMARY);
    view.pg.checking = true; /* a saved finding of damage is being read */
    DECIDES(&view, "resume-primary", ACT_WAIT);
    view.pg.checking = false;
    view_edit_peer(&view, "b")->asked = false;
    ck_assert(DECIDES(&view, "resume-primary", ACT_WAIT).poll_peers);
    view_of_stopped_leader(&view);
    view.dcs.holder.released = false;
    ck_assert(DECIDES(&view, "resume-primary", ACT_WAIT).resumes);
    view.memory.may_resume = FACT_UNKNOWN;
    PLANS(&view, ACT_READ_WAL, "check the archive");

    view_of_leaderless(&view);
    copy_member_name(view.dcs.holder.name, "b");
    view_edit_peer(&view, "b")->member.resumes = true;
    DECIDES(&view, "race", ACT_WAIT);
    view_ask_failover(&view, "", "a");
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

#define DOES_NOT_RESUME_IF(change)                                                                 \
    do {                                                                                           \
        view_of_stopped_leader(&view);                                                             \
        (change);                                                                                  \
        DECIDES(&view, "start-standby", ACT_START_STANDBY);                                        \
    } while (0)

START_TEST(timeline_is_continued_only_from_its_end)
{
    struct view view;
    DOES_NOT_RESUME_IF(view.pg.down.clean_stop = false);
    DOES_NOT_RESUME_IF(view.memory.may_resume = FACT_FALSE);
    DOES_NOT_RESUME_IF(view.pg.in_recovery = true);
    DOES_NOT_RESUME_IF(view.dcs.optime = VIEW_LSN + 120);
    DOES_NOT_RESUME_IF(view.dcs.optime = LSN_NONE);
    DOES_NOT_RESUME_IF(confirm(&view, VIEW_LSN + 120));
    DOES_NOT_RESUME_IF(view.dcs.timeline = view.pg.timeline.tli + 1);
    DOES_NOT_RESUME_IF(view.dcs.same_cluster = false);
    DOES_NOT_RESUME_IF(view.tags.nofailover = true);
    DOES_NOT_RESUME_IF(copy_member_name(view.dcs.holder.name, "b"));
    DOES_NOT_RESUME_IF(copy_member_name(view.dcs.sync.leader, "b"));
    DOES_NOT_RESUME_IF(view_edit_peer(&view, "b")->member.xlog_location = VIEW_LSN + 200);
    DOES_NOT_RESUME_IF(view_edit_peer(&view, "b")->member.timeline++);
}
END_TEST

START_TEST(starting_primary_is_replaced_only_on_evidence)
{
    struct view view;
    view_of_leader(&view);
    view.policy.primary_start_timeout_ms = 0;
    view.pg.state = PG_STARTING;
    view.pg.state_since = mono_add(view.now, -2 * VIEW_TTL_MS);
    DECIDES(&view, "starting", ACT_WAIT);
    view.pg.no_session = NO_SESSION_RECOVERING;
    DECIDES(&view, "starting", ACT_RELEASE);
    view.pg.state_since = mono_add(view.now, -1);
    DECIDES(&view, "starting", ACT_WAIT);
    view.pg.crashed = true;
    DECIDES(&view, "starting", ACT_RELEASE);
}
END_TEST

START_TEST(failover_does_not_wait_for_crash_recovery)
{
    struct view view;
    view_of_leader(&view);
    make_asynchronous(&view);
    view.pg.state = PG_STARTING;
    view.pg.no_session = NO_SESSION_RECOVERING;
    view.pg.state_since = view.now;
    view_ask_failover(&view, "a", "b");
    DECIDES(&view, "starting", ACT_WAIT);
    view_ask_failover(&view, "", "b");
    struct decision decision = DECIDES(&view, "starting", ACT_RELEASE);
    ck_assert_str_eq(decision.peer, "b");
}
END_TEST

START_TEST(check_timeline_excludes_a_former_timeline)
{
    struct view view;
    view_of_leaderless(&view);
    view.policy.check_timeline = true;
    view.dcs.timeline = view.pg.timeline.tli + 1;
    DECIDES(&view, "race", ACT_ACQUIRE);
    make_asynchronous(&view);
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    view.dcs.timeline--;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.history_end = (struct timeline_entry){ view.pg.timeline.tli, VIEW_LSN };
    DECIDES(&view, "race", ACT_WAIT);
    view_ask_failover(&view, "", "a");
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(fatal_archive_is_skipped_only_without_loss_or_on_request)
{
    struct view view;
    view_of_leaderless(&view);
    view.pg.standby.archive_fatal = view.pg.standby.archive_skipped = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
    make_asynchronous(&view);
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    view.dcs.own_status = FACT_TRUE;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.optime = view.pg.position + 8;
    DECIDES(&view, "race", ACT_WAIT);
    view_ask_failover(&view, "", "a");
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.failover.after_leader_loss = false;
    DECIDES(&view, "race", ACT_WAIT);
}
END_TEST

static const char *alarm_after(struct view *view, int64_t ms)
{
    static struct alarms alarms;
    const struct decision decision = decide(view);
    alarm_clear(&alarms, ALARM_NO_PRIMARY);
    view->memory.no_primary_since = mono_add(view->now, -ms);
    no_primary_update_memory(view);
    no_primary_raise_alarm(&alarms, view, &decision);
    return alarms.message[ALARM_NO_PRIMARY];
}

START_TEST(alarm_needs_a_lasting_outage_and_names_a_command)
{
    enum { LONG_MS = 2 * VIEW_TTL_MS };
    struct view view;
    view_of_leader(&view);
    ck_assert_str_eq(alarm_after(&view, LONG_MS), "");
    view_of_nothing(&view);
    ck_assert_str_eq(alarm_after(&view, LONG_MS), "");
    view_of_standby(&view);
    ck_assert_str_eq(alarm_after(&view, LONG_MS), "");
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    ck_assert_str_eq(alarm_after(&view, VIEW_TTL_MS), "");
    ck_assert_ptr_nonnull(strstr(alarm_after(&view, LONG_MS), "failover --candidate a"));
    view.dcs.sync.standbys.n = 0;
    ck_assert_ptr_nonnull(strstr(alarm_after(&view, LONG_MS), "pgvigilctl doctor"));
    view.dcs.reachable = false;
    ck_assert_str_eq(alarm_after(&view, LONG_MS), "");
    view.pg.standby.streaming = false;
    ck_assert_ptr_nonnull(strstr(alarm_after(&view, LONG_MS), "etcd"));
    view_of_leaderless(&view);
    view.policy.pause = true;
    ck_assert_ptr_nonnull(strstr(alarm_after(&view, LONG_MS), "pgvigilctl failover --candidate a"));
    view_of_unopened(&view);
    view.pg.start_failures = 1;
    ck_assert_ptr_nonnull(strstr(alarm_after(&view, LONG_MS), "fails to start"));
}
END_TEST

START_TEST(closed_standby_gives_a_starting_rival_time_to_read_its_files)
{
    struct view view;
    view_of_unopened(&view);
    read_files(&view, VIEW_LSN);
    make_asynchronous(&view);
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    candidate_update_memory(&view);
    ck_assert(DECIDES(&view, "race", ACT_WAIT).poll_peers);
    view.now = mono_add(view.now, VIEW_TTL_MS / 2);
    candidate_update_memory(&view);
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

/* S2: in a pause, the restart is left until this member is about to lead. */
START_TEST(closed_standby_in_a_pause_applies_strict_mode_only_to_lead)
{
    struct view view;
    view_of_unopened(&view);
    read_files(&view, VIEW_LSN);
    view.policy.sync_strict = view.policy.pause = true;
    DECIDES(&view, "race", ACT_WAIT);
    if (_i == 0)
        view_ask_failover(&view, "", "a");
    else
        view.memory.pause.reclaims = true;
    DECIDES(&view, "starting", ACT_RESTART);
}
END_TEST

START_TEST(restart_request_interrupts_only_a_start_that_gives_no_session)
{
    struct view view;
    view_of_standby(&view);
    view.pg.state = PG_STARTING;
    view.pg.no_session = NO_SESSION_FAILING;
    DECIDES(&view, "starting", ACT_WAIT);
    view.requests.restart = true;
    ck_assert_str_eq(DECIDES(&view, "starting", ACT_RESTART).peer, "b");
    view.pg.no_session = NO_SESSION_RECOVERING;
    DECIDES(&view, "starting", ACT_WAIT);
}
END_TEST

START_TEST(held_replay_has_the_files_read)
{
    static const enum replay_wait holds[] = { REPLAY_DELAYED, REPLAY_PAUSED, REPLAY_BLOCKED };
    struct view view;
    view_of_leaderless(&view);
    view.pg.standby.replay_wait = holds[_i];
    ck_assert(!wal_end_is_wanted(&view)); /* it has replayed the confirmed position */
    confirm(&view, VIEW_LSN + 8);
    ck_assert(wal_end_is_wanted(&view));
}
END_TEST

START_TEST(standby_cluster_reads_files_only_for_its_promotion)
{
    struct view view;
    view_of_unopened(&view);
    view.policy.standby_cluster = true;
    ck_assert(!wal_end_is_wanted(&view));
    view.policy.promoting = true;
    ck_assert(wal_end_is_wanted(&view));
}
END_TEST

START_TEST(last_leader_resumes_in_a_pause_only_on_request)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_stopped_leader(&view);
    view.policy.pause = true;
    ck_assert(!candidate_decide_resumption(&view, &decision));
    if (_i == 0)
        view_ask_failover(&view, "", "a");
    else
        view.memory.pause.reclaims = true;
    ck_assert(candidate_decide_resumption(&view, &decision));
    ck_assert(decision.action == ACT_ACQUIRE && decision.resumes);
}
END_TEST

START_TEST(last_leader_yields_to_a_requested_candidate)
{
    struct view view;
    view_of_stopped_leader(&view);
    view.dcs.sync.standbys = view_names("b", NULL);
    view_ask_failover(&view, "a", "b");
    DECIDES(&view, "resume-primary", ACT_ACQUIRE); /* b is stopped */
    view_edit_peer(&view, "b")->member.state = MEMBER_RUNNING;
    ck_assert(!decide(&view).resumes);
    ck_assert_str_ne(decide(&view).rule, "resume-primary");
}
END_TEST

/* S6: a start as a standby in the meantime would empty the unlogged tables. */
START_TEST(last_leader_stays_down_while_the_state_file_is_saved)
{
    struct view view;
    view_of_stopped_leader(&view);
    view.dcs.same_cluster = false;
    view.dcs.recording = true;
    view.memory.may_resume = FACT_UNKNOWN;
    ck_assert(!DECIDES(&view, "resume-primary", ACT_WAIT).resumes);
}
END_TEST

START_TEST(last_leader_does_not_resume_beside_another_primary)
{
    struct view view;
    view_of_stopped_leader(&view);
    struct peer *peer = view_edit_peer(&view, "b");
    peer->answered = peer->in_recovery = true;
    DECIDES(&view, "resume-primary", ACT_ACQUIRE);
    peer->in_recovery = false;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);

    /* Patroni takes the leader key without writing the holder record. */
    view_of_stopped_leader(&view);
    view.dcs.leader_exists = true;
    copy_member_name(view.dcs.leader, "b");
    ck_assert(!rule_resume_as_primary(&view, &(struct decision){ .action = ACT_WAIT }));
}
END_TEST

START_TEST(unusable_data_is_not_resumed)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_stopped_leader(&view);
    ck_assert(rule_resume_as_primary(&view, &decision));
    view.pg.down.rewinding = _i == 0;
    view.pg.dir = _i == 1 ? DATA_DIR_BROKEN : DATA_DIR_VALID;
    view.pg.down.restoring = _i == 2;
    ck_assert(!rule_resume_as_primary(&view, &decision));
}
END_TEST

START_TEST(starting_primary_is_not_replaced_without_a_quorum)
{
    struct view view;
    view_of_leader(&view);
    view.pg.state = PG_STARTING;
    view.pg.no_session = NO_SESSION_RECOVERING;
    view.pg.crashed = view.policy.sync_quorum = true;
    view.dcs.sync.quorum = 1;
    view.dcs.sync.standbys = view_names("b", "c");
    DECIDES(&view, "starting", ACT_WAIT);
    view_add_peer(&view, "c");
    DECIDES(&view, "starting", ACT_RELEASE);
}
END_TEST

START_TEST(check_timeline_does_not_apply_to_a_standby_cluster)
{
    struct view view;
    view_of_leaderless(&view);
    make_asynchronous(&view);
    view.policy.check_timeline = true;
    view.dcs.timeline = view.pg.timeline.tli + 1;
    struct decision decision = { .action = ACT_WAIT };
    ck_assert(candidate_decide_leader_race(&view, &decision) && decision.race_blocked);
    view.policy.standby_cluster = true;
    ck_assert(candidate_decide_leader_race(&view, &decision));
    ck_assert_int_eq(decision.action, ACT_ACQUIRE);
}
END_TEST

/* Otherwise the other members would wait for a candidate that never leads. */
START_TEST(member_blocked_by_its_archive_publishes_nofailover)
{
    static struct view view;
    static struct machine machine = { .view = &view };
    struct member member = { .role = MEMBER_ROLE_REPLICA };
    view_of_leaderless(&view);
    view.pg.standby.archive_fatal = view.pg.standby.archive_skipped = true;
    machine_fill_member(&machine, &member);
    ck_assert(!member.tags.nofailover);
    make_asynchronous(&view);
    machine_fill_member(&machine, &member);
    ck_assert(member.tags.nofailover);
}
END_TEST

START_TEST(fatal_archive_is_tried_again_with_a_new_configuration)
{
    struct view view;
    view_of_leaderless(&view);
    make_asynchronous(&view);
    view.pg.standby.archive_fatal = view.pg.standby.archive_skipped = true;
    DECIDES(&view, "race", ACT_WAIT);
    view.pg.pending_reload = true;
    DECIDES(&view, "restore-stalled", ACT_RELOAD);
}
END_TEST

/* Returns whether the alarm of a long outage proposes this command. */
static bool alarm_proposes(struct view *view, const char *command)
{
    const char *message = alarm_after(view, 2 * VIEW_TTL_MS);
    ck_assert_str_ne(message, "");
    return strstr(message, command) != NULL;
}

#define PROPOSES_FAILOVER_IF(change, expected)                                                     \
    do {                                                                                           \
        view_of_standby(&view);                                                                    \
        view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;                                \
        (change);                                                                                  \
        ck_assert(alarm_proposes(&view, "pgvigilctl failover --candidate a") == (expected));       \
    } while (0)

static void keep_starting(struct view *view, enum no_session why, bool read_from_files)
{
    view->pg.state = PG_STARTING;
    view->pg.no_session = why;
    view->pg.standby.read_from_files = read_from_files;
}

START_TEST(alarm_proposes_a_failover_only_if_the_leader_would_yield)
{
    struct view view;
    PROPOSES_FAILOVER_IF(make_asynchronous(&view), true);
    PROPOSES_FAILOVER_IF(keep_starting(&view, NO_SESSION_RECOVERING, true), true);
    PROPOSES_FAILOVER_IF(keep_starting(&view, NO_SESSION_RECOVERING, false), false);
    PROPOSES_FAILOVER_IF(keep_starting(&view, NO_SESSION_FAILING, true), false);
    PROPOSES_FAILOVER_IF(view.tags.nofailover = true, false);
    PROPOSES_FAILOVER_IF(view.dcs.n_peers = 0, false);
    PROPOSES_FAILOVER_IF(view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_REPLICA, false);
}
END_TEST

/* Each change of an alarm is announced. */
START_TEST(alarm_does_not_change_during_a_takeover)
{
    struct view view;
    char acquiring[LIMIT_REASON * 2];
    view_of_leaderless(&view);
    view.pg.start_failures = 1; /* the standby has started since */
    DECIDES(&view, "race", ACT_ACQUIRE);
    ck_assert(alarm_proposes(&view, "pgvigilctl doctor"));
    ck_assert(text_copy(acquiring, sizeof(acquiring), alarm_after(&view, 2 * VIEW_TTL_MS)));
    view_of_leader(&view);
    view.pg.in_recovery = true;
    DECIDES(&view, "promote", ACT_PROMOTE);
    ck_assert_str_eq(alarm_after(&view, 2 * VIEW_TTL_MS), acquiring);
}
END_TEST

START_TEST(last_leader_resumes_after_pg_resetwal_only_as_a_single_instance)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_stopped_leader(&view);
    ck_assert(rule_resume_as_primary(&view, &decision));
    view.pg.down.wal_reset = true;
    ck_assert(!rule_resume_as_primary(&view, &decision));
    struct view adopted = view;
    adopted.dcs.optime = LSN_NONE;
    ck_assert(!view_wal_was_reset_beside_peer(&adopted));
    view.dcs.n_peers = 0;
    ck_assert(rule_resume_as_primary(&view, &decision));
}
END_TEST

START_TEST(last_leader_does_not_resume_a_cluster_that_etcd_does_not_know)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_stopped_leader(&view);
    view.dcs.initialize = 0;
    ck_assert(!candidate_decide_resumption(&view, &decision) && !decision.resumes);
}
END_TEST

START_TEST(only_a_starting_rival_that_sends_wal_delays_an_open_standby)
{
    struct view view;
    view_of_leaderless(&view);
    make_asynchronous(&view);
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    view.pg.standby.streaming = true;
    candidate_update_memory(&view);
    DECIDES(&view, "race", ACT_WAIT);
    copy_member_name(view.pg.standby.upstream, "c");
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(starting_rival_is_timed_only_during_a_race)
{
    struct view view;
    view_of_leaderless(&view);
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    candidate_update_memory(&view);
    ck_assert_int_eq(view.memory.rival_starts_since.ms, view.now.ms);
    view_edit_peer(&view, "b")->has_key = _i != 0;
    view.dcs.leader_exists = _i == 1;
    view.pg.state = _i == 2 ? PG_STARTING : PG_UP;
    candidate_update_memory(&view);
    ck_assert_int_eq(view.memory.rival_starts_since.ms, 0);
}
END_TEST

START_TEST(last_leader_waits_for_its_old_key_but_not_for_a_lost_member)
{
    struct view view;
    view_of_stopped_leader(&view);
    struct peer *peer = view_edit_peer(&view, "b");
    peer->has_key = peer->asked = false;
    DECIDES(&view, "resume-primary", ACT_ACQUIRE);
    view.dcs.leader_exists = true;
    copy_member_name(view.dcs.leader, "a");
    ck_assert(DECIDES(&view, "resume-primary", ACT_WAIT).resumes);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/comeback");
    TCase *tests = tcase_create("rules");
    tcase_add_test(tests, closed_standby_leads_on_the_evidence_of_its_files);
    tcase_add_test(tests, closed_standby_keeps_strict_mode_and_votes);
    tcase_add_test(tests, files_are_read_only_if_a_session_cannot_tell);
    tcase_add_test(tests, last_leader_resumes_after_a_clean_shutdown);
    tcase_add_test(tests, timeline_is_continued_only_from_its_end);
    tcase_add_test(tests, starting_primary_is_replaced_only_on_evidence);
    tcase_add_test(tests, failover_does_not_wait_for_crash_recovery);
    tcase_add_test(tests, check_timeline_excludes_a_former_timeline);
    tcase_add_test(tests, fatal_archive_is_skipped_only_without_loss_or_on_request);
    tcase_add_test(tests, alarm_needs_a_lasting_outage_and_names_a_command);
    tcase_add_test(tests, leader_without_a_server_yields_to_a_closed_standby);
    tcase_add_test(tests, starting_rival_gets_a_bounded_time_to_report);
    tcase_add_test(tests, closed_standby_gives_a_starting_rival_time_to_read_its_files);
    tcase_add_loop_test(tests, closed_standby_in_a_pause_applies_strict_mode_only_to_lead, 0, 2);
    tcase_add_test(tests, restart_request_interrupts_only_a_start_that_gives_no_session);
    tcase_add_loop_test(tests, held_replay_has_the_files_read, 0, 3);
    tcase_add_test(tests, standby_cluster_reads_files_only_for_its_promotion);
    tcase_add_loop_test(tests, last_leader_resumes_in_a_pause_only_on_request, 0, 2);
    tcase_add_test(tests, last_leader_yields_to_a_requested_candidate);
    tcase_add_test(tests, last_leader_stays_down_while_the_state_file_is_saved);
    tcase_add_test(tests, last_leader_does_not_resume_beside_another_primary);
    tcase_add_loop_test(tests, unusable_data_is_not_resumed, 0, 3);
    tcase_add_test(tests, starting_primary_is_not_replaced_without_a_quorum);
    tcase_add_test(tests, check_timeline_does_not_apply_to_a_standby_cluster);
    tcase_add_test(tests, member_blocked_by_its_archive_publishes_nofailover);
    tcase_add_test(tests, fatal_archive_is_tried_again_with_a_new_configuration);
    tcase_add_test(tests, alarm_proposes_a_failover_only_if_the_leader_would_yield);
    tcase_add_test(tests, alarm_does_not_change_during_a_takeover);
    tcase_add_test(tests, last_leader_does_not_resume_a_cluster_that_etcd_does_not_know);
    tcase_add_test(tests, last_leader_resumes_after_pg_resetwal_only_as_a_single_instance);
    tcase_add_test(tests, only_a_starting_rival_that_sends_wal_delays_an_open_standby);
    tcase_add_loop_test(tests, starting_rival_is_timed_only_during_a_race, 0, 3);
    tcase_add_test(tests, last_leader_waits_for_its_old_key_but_not_for_a_lost_member);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
