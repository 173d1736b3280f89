/* Which callbacks a sequence of views causes. */
#include "sidecar/core/upkeep/callback.h"

#include <check.h>
#include <stdio.h>

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct callback_state state;
static struct callback_facts facts;

/* "on_stop primary; on_role_change demoted" */
static const char *due(void)
{
    static char words[256];
    size_t len = 0;
    enum callback_kind kind;
    words[0] = '\0';
    while ((kind = callback_next(&state, &view, &facts)) != CALLBACK_NONE && len < 200)
        len += (size_t)snprintf(words + len, sizeof(words) - len, "%s%s %s", len > 0 ? "; " : "",
                                callback_name(kind), member_role_name(state.role));
    return words;
}
#define DUE(words)                                                                                 \
    do {                                                                                           \
        const char *found = due();                                                                 \
        ck_assert_str_eq(found, words);                                                            \
    } while (0)

static void be_primary(void)
{
    view_of_leader(&view);
    facts.role = MEMBER_ROLE_PRIMARY;
    facts.running = ACT_WAIT;
}

static void be_standby(void)
{
    view_of_standby(&view);
    facts.role = MEMBER_ROLE_REPLICA;
    facts.running = ACT_WAIT;
}

static void go_down(void)
{
    view.guard.tree_alive = view.guard.has_deadline = false;
    view.pg.state = PG_DOWN;
    view.pg.state_since = view.now;
}

static void lose_key(void)
{
    view.lease = (struct lease){ .id = VIEW_LEASE };
}

static void set_up(void)
{
    state = (struct callback_state){ .phase = CALLBACK_SHUT_DOWN };
    facts = (struct callback_facts){ .server = { 5, 1 } };
    be_primary();
    DUE("on_start primary");
    DUE("");
}

START_TEST(a_bootstrap_ends_first)
{
    state = (struct callback_state){ .phase = CALLBACK_SHUT_DOWN };
    view.dcs.config_mod_revision = 0;
    DUE("");
    view.dcs.config_mod_revision = 3;
    DUE("on_start primary");
}
END_TEST

START_TEST(switchover_and_back)
{
    facts.running = ACT_HANDOVER;
    view.pg.state = PG_STOPPING;
    DUE("");
    view.guard.exiting = true;
    DUE("on_stop primary");
    go_down();
    lose_key();
    DUE("");
    facts.server.child++;
    be_standby();
    DUE("on_role_change replica");
    be_primary();
    DUE("on_role_change primary");
}
END_TEST

START_TEST(a_former_primary_that_stays_down_is_demoted)
{
    facts.running = ACT_HANDOVER;
    go_down();
    lose_key();
    DUE("on_stop primary");
    if (_i == 0)
        view.now = mono_add(view.now, 10000);
    else
        view.guard.stop_requested = true;
    DUE("on_role_change demoted");
    DUE("");
}
END_TEST

START_TEST(crash)
{
    go_down();
    DUE("on_stop primary");
    facts.server.child++;
    be_primary();
    DUE("on_start primary");
    go_down();
    DUE("on_stop primary");
    lose_key();
    DUE("on_role_change demoted");
    facts.server.child++;
    be_standby();
    DUE("on_role_change replica");
    go_down();
    DUE("on_stop replica");
}
END_TEST

START_TEST(fenced_with_lingering_processes)
{
    lose_key();
    view.pg.state = PG_STOPPING;
    view.guard.deadline = view.now;
    DUE("on_stop primary; on_role_change demoted");
}
END_TEST

START_TEST(a_stop_by_hand_in_pause_waits)
{
    view.policy.pause = true;
    go_down();
    DUE("");
    facts.running = ACT_RESUME_FENCING;
    DUE("");
    if (_i == 0)
        view.policy.pause = false;
    if (_i == 1)
        view.guard.stop_requested = true;
    if (_i == 2)
        facts.running = ACT_START_PRIMARY;
    if (_i == 3)
        lose_key();
    DUE(_i == 3 ? "on_stop primary; on_role_change demoted" : "on_stop primary");
}
END_TEST

START_TEST(restart)
{
    facts.running = ACT_RESTART;
    go_down();
    DUE("");
    DUE("");
    facts.server.child++;
    be_primary();
    view.pg.state = PG_STARTING;
    DUE("");
    if (_i == 0) {
        be_primary();
        DUE("on_restart primary");
    } else if (_i == 1) {
        go_down();
        DUE("on_stop primary");
    } else {
        lose_key();
        view.guard.has_deadline = false;
        DUE("on_stop primary; on_role_change demoted");
    }
}
END_TEST

START_TEST(the_node_stops_and_starts)
{
    view.guard.stop_requested = true;
    facts.running = ACT_HANDOVER;
    DUE("");
    go_down();
    lose_key();
    DUE("on_stop primary");
    facts.server.guard_since_ms++;
    be_standby();
    DUE("on_start replica");
}
END_TEST

START_TEST(a_new_sidecar_repeats_nothing)
{
    lose_key();
    view.pg.state = PG_STARTING;
    view.dcs.loaded = false;
    facts.server = (struct callback_server){ 0, 0 };
    DUE("");
    facts.server = state.server;
    view.pg.state = PG_UP;
    view.guard.fencing_suspended = _i == 1;
    DUE("");
    view.dcs.loaded = true;
    DUE("");
    be_primary();
    DUE("");
}
END_TEST

START_TEST(a_new_sidecar_catches_up)
{
    be_standby();
    if (_i == 0) {
        facts.server.guard_since_ms++;
        DUE("on_stop primary; on_start replica");
    } else {
        facts.server = (struct callback_server){ 0, 0 };
        view.pg.state = PG_STARTING;
        DUE("on_stop primary; on_role_change demoted");
    }
}
END_TEST

START_TEST(a_server_that_was_replaced_unseen)
{
    if (_i == 0)
        facts.server.child++;
    else
        facts.server.guard_since_ms++;
    DUE("on_stop primary; on_start primary");
}
END_TEST

START_TEST(an_unfinished_callback_is_repeated_while_it_is_true)
{
    state.unfinished = CALLBACK_ROLE_CHANGE;
    DUE("on_role_change primary");
    state.unfinished = CALLBACK_ROLE_CHANGE;
    go_down();
    DUE("on_stop primary");
    state.unfinished = CALLBACK_STOP;
    lose_key();
    DUE("on_stop primary; on_role_change demoted");
}
END_TEST

START_TEST(a_standby_that_has_just_taken_the_key)
{
    state.role = facts.role = MEMBER_ROLE_REPLICA;
    view.pg.in_recovery = true;
    DUE("");
}
END_TEST

static void be_standby_leader(void)
{
    be_primary();
    view.pg.in_recovery = true;
    view.guard.has_deadline = false;
    facts.role = MEMBER_ROLE_STANDBY_LEADER;
}

START_TEST(a_standby_leader)
{
    state = (struct callback_state){ .phase = CALLBACK_SHUT_DOWN };
    be_standby_leader();
    DUE("on_start replica; on_role_change standby_leader");

    lose_key(); /* a new sidecar */
    facts.role = MEMBER_ROLE_REPLICA;
    view.dcs.loaded = false;
    DUE("");
    view.dcs.loaded = true;
    view.dcs.leader_exists = false;
    DUE("");
    be_standby_leader();
    DUE("");

    if (_i == 0) {
        be_standby();
        DUE("on_role_change replica");
    } else if (_i == 1) {
        view.now = mono_add(view.now, VIEW_TTL_MS);
        view.dcs.reachable = false;
        DUE("on_role_change replica");
    } else {
        facts.role = MEMBER_ROLE_REPLICA;
        DUE("");
        be_primary();
        DUE("on_role_change primary");
    }
}
END_TEST

START_TEST(reloads_that_users_cause)
{
    struct callback_reload reload = { .wanted = false };
    view.dcs.config_mod_revision = 7;
    callback_note_reload_trigger(&reload, &view);
    callback_note_reload_trigger(&reload, &view);
    ck_assert(!reload.wanted);
    if (_i == 0)
        view.dcs.config_mod_revision++;
    else
        view.requests.reload = true;
    callback_note_reload_trigger(&reload, &view);
    ck_assert(reload.wanted);
    ck_assert_str_eq(callback_phase_name(state.phase), "running");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/callback");
    TCase *tests = tcase_create("callback");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, a_bootstrap_ends_first);
    tcase_add_test(tests, switchover_and_back);
    tcase_add_loop_test(tests, a_former_primary_that_stays_down_is_demoted, 0, 2);
    tcase_add_test(tests, crash);
    tcase_add_test(tests, fenced_with_lingering_processes);
    tcase_add_loop_test(tests, a_stop_by_hand_in_pause_waits, 0, 4);
    tcase_add_loop_test(tests, restart, 0, 3);
    tcase_add_test(tests, the_node_stops_and_starts);
    tcase_add_loop_test(tests, a_new_sidecar_repeats_nothing, 0, 2);
    tcase_add_loop_test(tests, a_new_sidecar_catches_up, 0, 2);
    tcase_add_loop_test(tests, a_server_that_was_replaced_unseen, 0, 2);
    tcase_add_test(tests, an_unfinished_callback_is_repeated_while_it_is_true);
    tcase_add_test(tests, a_standby_that_has_just_taken_the_key);
    tcase_add_loop_test(tests, a_standby_leader, 0, 3);
    tcase_add_loop_test(tests, reloads_that_users_cause, 0, 2);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
