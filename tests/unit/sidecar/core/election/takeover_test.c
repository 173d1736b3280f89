/* What a member decides for every phase, mandate and cause of a restart. */
#include "sidecar/core/election/takeover.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/view/cluster_kind.h"
#include "tests/unit/support/golden.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum mode { ASYNCHRONOUS, SYNCHRONOUS, QUORUM, STANDBY_CLUSTER, N_MODES };
enum cause { NO_CAUSE, SLOTS, DISMISSED, GIVEN_UP, SKIPPED, REQUEST, STRICT, LIMITS, N_CAUSES };

static const char *const modes[] = { "asynchronous", "synchronous", "quorum", "standby cluster" };
static const char *const phases[] = { "following", "blocked",   "vacant",
                                      "draining",  "promoting", "leading" };
static const char *const mandates[] = { "none", "vote", "lead", "automatic" };
static const char *const causes[] = { "",        "slots",   "dismissed", "given up",
                                      "skipped", "request", "strict",    "limits" };

static struct view view;

static void enter_phase(enum takeover_phase phase, enum mode mode)
{
    if (phase == TAKEOVER_FOLLOWING) {
        view_of_standby(&view);
    } else if (phase <= TAKEOVER_VACANT) {
        view_of_leaderless(&view);
        view.dcs.holder.fencing_suspended = phase == TAKEOVER_BLOCKED;
        view.dcs.holder.released = phase == TAKEOVER_VACANT;
        copy_member_name(view.dcs.holder.name, "b");
        view_edit_peer(&view, "b")->asked = true;
    } else {
        view_of_leader(&view);
        view.pg.in_recovery = phase != TAKEOVER_LEADING || mode == STANDBY_CLUSTER;
        view.policy.promoting = phase == TAKEOVER_DRAINING && mode == STANDBY_CLUSTER;
        if (mode == STANDBY_CLUSTER)
            copy_member_name(view.pg.standby.upstream, REMOTE_NAME);
    }
}

static void set_mode(enum mode mode)
{
    view.policy.standby_cluster = view.policy.remote_streams = mode == STANDBY_CLUSTER;
    view.policy.sync_on = mode == SYNCHRONOUS || mode == QUORUM;
    view.policy.sync_quorum = mode == QUORUM;
    if (mode == QUORUM && !view.lease.owns_key) {
        view_add_peer(&view, "c")->asked = true;
        view.dcs.sync.standbys = view_names("a", "c");
        view.dcs.sync.quorum = 1;
    }
    if (!view.policy.sync_on) {
        view.dcs.sync = (struct sync_state){ .exists = false };
        view.dcs.confirmed_exists = false;
        view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    }
}

static void give_mandate(enum mandate mandate)
{
    view.policy.pause = mandate != MANDATE_AUTOMATIC;
    if (!view.lease.owns_key && (mandate == MANDATE_VOTE || mandate == MANDATE_LEAD))
        view_ask_failover(&view, "", mandate == MANDATE_LEAD ? "a" : "c");
    view.dcs.failover.after_leader_loss = false;
}

static void skip_timeline(void)
{
    struct peer *leader = view_edit_peer(&view, "b");
    leader->timeline = (struct timeline){ .tli = 3, .n = 1, .entries = { { 1, VIEW_LSN + 8 } } };
    leader->member.timeline = 3;
    view.pg.standby.streaming = false;
    view.pg.standby.starved = true;
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
}

/* Returns false if this server cannot have that cause. */
static bool add_cause(enum cause cause)
{
    view.pg.standby.slot_files_due = cause == SLOTS;
    view.archive.misled = cause == DISMISSED;
    view.memory.promotion.given_up = cause == GIVEN_UP ? 2 : 0;
    view.requests.restart = cause == REQUEST;
    view.pg.standby.needs_higher_limits = cause == LIMITS;
    if (cause == SKIPPED)
        skip_timeline();
    if (cause == STRICT) {
        view.policy.sync_strict = true;
        view.pg.state = PG_STARTING;
        view.pg.no_session = NO_SESSION_CLOSED;
    }
    if (cause == DISMISSED || cause == GIVEN_UP)
        return cause == GIVEN_UP ? view.policy.promoting : view.policy.standby_cluster;
    if (cause == SKIPPED || cause == SLOTS)
        return view_other_leads(&view);
    return view.pg.in_recovery || cause == NO_CAUSE || cause == REQUEST;
}

static void add_rows(struct text *table, enum mode mode, enum takeover_phase phase,
                     enum mandate mandate)
{
    for (enum cause cause = NO_CAUSE; cause < N_CAUSES; cause++) {
        enter_phase(phase, mode);
        set_mode(mode);
        give_mandate(mandate);
        if (!add_cause(cause) || takeover_phase(&view) != phase ||
            takeover_mandate(&view) != mandate)
            continue;
        struct decision decision = decide(&view);
        if (cause == NO_CAUSE)
            text_addf(table, "\n%s, %s, %s:", modes[mode], phases[phase], mandates[mandate]);
        text_addf(table, "%s%s %s/%s%s", cause != NO_CAUSE ? "; " : "", causes[cause],
                  decision.rule, action_name(decision.action), decision.needs_restart ? "!" : "");
        if (mandate == MANDATE_LEAD && phase == TAKEOVER_VACANT && decision.action == ACT_WAIT)
            SAYS(decision, "voters in /sync");
        if (decision.needs_restart)
            SAYS(decision, "\"pgvigilctl restart a\"");
    }
}

START_TEST(every_combination_is_recorded)
{
    auto_text struct text table = text_new(LIMIT_FILE);
    text_add(&table,
             "mode, phase, mandate: rule/action; then the same for each cause of a restart. "
             "!: the reason names a restart.");
    for (enum mode mode = ASYNCHRONOUS; mode < N_MODES; mode++)
        for (enum takeover_phase phase = TAKEOVER_FOLLOWING; phase <= TAKEOVER_LEADING; phase++)
            for (enum mandate mandate = MANDATE_NONE; mandate <= MANDATE_AUTOMATIC; mandate++)
                add_rows(&table, mode, phase, mandate);
    text_add(&table, "\n");
    golden_compare("takeover.txt", text_str(&table));
}
END_TEST

START_TEST(a_restarted_last_leader_has_the_mandate_of_a_named_member)
{
    view_of_leaderless(&view);
    view.policy.pause = view.pg.standby.needs_higher_limits = true;
    DECIDES(&view, "race", ACT_WAIT);
    view.memory.pause.reclaims = true;
    DECIDES(&view, "restart", ACT_RESTART);
    view.pg.standby.needs_higher_limits = false;
    view.dcs.sync.quorum = 1;
    view.dcs.sync.standbys = view_names("a", "c");
    view_add_peer(&view, "c");
    DECIDES(&view, "race", ACT_FOLLOW);
}
END_TEST

START_TEST(consent_lasts_through_the_promotion_that_it_was_given_for)
{
    view_of_leaderless(&view);
    view_ask_failover(&view, "", "a");
    view.dcs.failover.after_leader_loss = true;
    view.dcs.failover.age_ms = VIEW_TTL_MS;
    ck_assert(!takeover_accepts_loss(&view));
    view.dcs.failover.age_ms = 0;
    view_acquire(&view);
    view.dcs.failover.age_ms = VIEW_TTL_MS;
    ck_assert(takeover_accepts_loss(&view));
    view.dcs.failover.exists = false;
    ck_assert(!takeover_accepts_loss(&view));
}
END_TEST

START_TEST(a_paused_standby_names_the_loss_that_its_failover_risks)
{
    enter_phase(TAKEOVER_VACANT, SYNCHRONOUS);
    view.policy.pause = true;
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "\"pgvigilctl failover --candidate a\"");
    ck_assert_ptr_null(strstr(decision.reason, "loss"));
    view.dcs.sync.standbys = view_names("c", NULL);
    ck_assert_ptr_null(strstr(decide(&view).reason, "failover"));
    view_edit_peer(&view, "b")->has_key = false;
    ck_assert_ptr_nonnull(strstr(decide(&view).reason, "accept the loss"));
    set_mode(QUORUM);
    view_edit_peer(&view, "c")->answered = true;
    ck_assert_ptr_null(strstr(decide(&view).reason, "loss"));
    view_edit_peer(&view, "c")->answered = false;
    decision = decide(&view);
    SAYS(decision, "start the last leader, and run \"pgvigilctl restart b\". Or accept the loss");
    ck_assert(decision.poll_peers);
    set_mode(ASYNCHRONOUS);
    view_edit_peer(&view, "b")->has_key = true;
    view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_DEMOTED;
    decision = decide(&view);
    SAYS(decision, "\"pgvigilctl restart b\". Or accept the loss");
    view.dcs.holder.released = false;
    view.dcs.holder.fencing_suspended = true;
    decision = decide(&view);
    SAYS(decision, "surely down");
    view.pg.standby.streaming = view.memory.pause.leaderless = true;
    view_edit_peer(&view, "b")->has_key = false;
    decision = decide(&view);
    SAYS(decision, "running without its sidecar");
}
END_TEST

/* Its later timeline would rank first, although its lag keeps it from leading. */
START_TEST(a_standby_cluster_does_not_wait_for_a_lagging_drill)
{
    enter_phase(TAKEOVER_VACANT, STANDBY_CLUSTER);
    set_mode(STANDBY_CLUSTER);
    struct peer *drill = view_add_peer(&view, "c");
    drill->asked = drill->answered = drill->in_recovery = true;
    drill->timeline = (struct timeline){ 2, 1, { { 1, 64 } } };
    drill->position = VIEW_LSN;
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "c is the better candidate");
    drill->position = 128;
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(a_restart_hides_no_wal_from_a_last_leader_that_runs)
{
    enter_phase(TAKEOVER_VACANT, ASYNCHRONOUS);
    view.policy.pause = view.requests.restart = true;
    DECIDES(&view, "race", ACT_RESTART);
    view_ask_failover(&view, "", "c");
    DECIDES(&view, "race", ACT_WAIT);
    view.dcs.failover.age_ms = VIEW_TTL_MS + 1;
    DECIDES(&view, "race", ACT_RESTART);
    view_edit_peer(&view, "b")->member.state = MEMBER_RUNNING;
    ck_assert(DECIDES(&view, "race", ACT_WAIT).refuses_restart);
}
END_TEST

START_TEST(a_request_stands_until_it_is_replaced_by_a_switchover)
{
    view_of_leaderless(&view);
    view_ask_failover(&view, "", "a");
    ck_assert(!takeover_request_stands(&view));
    view_acquire(&view);
    ck_assert(takeover_request_stands(&view));
    view.dcs.failover.mod_revision--;
    ck_assert(!takeover_request_stands(&view));
    view.dcs.failover.mod_revision += 2;
    ck_assert(takeover_request_stands(&view));
    text_copy(view.dcs.failover.leader, sizeof(view.dcs.failover.leader), "b");
    ck_assert(!takeover_request_stands(&view));
}
END_TEST

START_TEST(a_race_without_a_request_is_not_confirmed_by_a_later_one)
{
    view_of_leaderless(&view);
    view_acquire(&view);
    view_ask_failover(&view, "", "a");
    ck_assert(!takeover_request_stands(&view));
}
END_TEST

START_TEST(the_record_of_an_earlier_term_is_not_this_race)
{
    view_of_leaderless(&view);
    view_acquire(&view);
    ck_assert(takeover_race_is_stored(&view));
    view.dcs.holder.mod_revision--;
    ck_assert(!takeover_race_is_stored(&view));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/takeover");
    TCase *tests = tcase_create("takeover");
    tcase_add_test(tests, every_combination_is_recorded);
    tcase_add_test(tests, a_restarted_last_leader_has_the_mandate_of_a_named_member);
    tcase_add_test(tests, consent_lasts_through_the_promotion_that_it_was_given_for);
    tcase_add_test(tests, a_paused_standby_names_the_loss_that_its_failover_risks);
    tcase_add_test(tests, a_restart_hides_no_wal_from_a_last_leader_that_runs);
    tcase_add_test(tests, a_standby_cluster_does_not_wait_for_a_lagging_drill);
    tcase_add_test(tests, a_request_stands_until_it_is_replaced_by_a_switchover);
    tcase_add_test(tests, a_race_without_a_request_is_not_confirmed_by_a_later_one);
    tcase_add_test(tests, the_record_of_an_earlier_term_is_not_this_race);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
