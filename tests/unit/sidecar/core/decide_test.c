/* The list of rules as a whole: its order, and that it is a function. */
#include "sidecar/core/decide.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "../../support/golden.h"
#include "../../support/view_stub.h"
#include "base/text.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* A2: changing the order of the rules is a visible diff: `pgvigil-sidecar --print-rules`. */
START_TEST(order_of_rules)
{
    struct text rules = text_new(LIMIT_FILE);
    for (size_t i = 0; decide_rule_name(i) != NULL; i++)
        text_addf(&rules, "%zu %s\n", i + 1, decide_rule_name(i));
    golden_compare("rules.txt", text_str(&rules));
    text_done(&rules);
}
END_TEST

START_TEST(names_are_unique)
{
    for (size_t i = 0; decide_rule_name(i) != NULL; i++)
        for (size_t j = 0; j < i; j++)
            ck_assert_str_ne(decide_rule_name(i), decide_rule_name(j));
    for (int action = 0; action < ACT_MAX; action++)
        for (int other = 0; other < action; other++)
            ck_assert_str_ne(action_name((enum action)action), action_name((enum action)other));
}
END_TEST

/* "The last rule always applies": whatever is in a view, there is a decision with a reason. */
START_TEST(always_decides)
{
    static struct view view;
    unsigned seed = 1;
    for (int round = 0; round < 20000; round++) {
        view_of_leader(&view);
        bool configured = true;
        for (int field = 0; field < 16; field++) {
            seed = seed * 1103515245 + 12345;
            bool on = seed >> 16 & 1;
            bool *const fields[] = {
                &view.no_time_jump,       &view.guard.connected,     &view.guard.dead,
                &view.guard.tree_alive,   &view.guard.has_deadline,  &view.guard.stop_requested,
                &view.lease.owns_key,     &view.dcs.reachable,       &view.dcs.loaded,
                &view.dcs.leader_exists,  &view.policy.pause,        &view.policy.sync_on,
                &view.pg.in_recovery,     &view.pg.down.was_primary, &configured,
                &view.dcs.failover.exists
            };
            *fields[field] = on;
        }
        view.dcs.config_mod_revision = configured ? 3 : 0;
        view.pg.state = (enum pg_state)(seed >> 20 & 3);
        view.pg.dir = (enum data_dir)((seed >> 22) % (DATA_DIR_BROKEN + 1));
        struct decision decision = decide(&view);
        ck_assert_str_ne(decision.reason, "");
        ck_assert_int_lt(decision.action, ACT_MAX);
    }
}
END_TEST

/* A1: the same view gives the same decision, whatever was decided in between. */
START_TEST(is_a_function)
{
    static struct view view, other;
    view_of_leaderless(&view);
    view_of_lost_postmaster(&other);
    struct decision first = decide(&view);
    (void)decide(&other);
    struct decision second = decide(&view);
    ck_assert_ptr_eq(first.rule, second.rule);
    ck_assert_int_eq(first.action, second.action);
    ck_assert_str_eq(first.reason, second.reason);
    ck_assert_str_eq(first.peer, second.peer);
}
END_TEST

START_TEST(a_pause_does_not_hide_broken_data)
{
    struct view view;
    view_of_stopped(&view);
    view.policy.pause = true;
    view.pg.dir = DATA_DIR_BROKEN;
    ck_assert(DECIDES(&view, "pause", ACT_WAIT).needs_reinit);
}
END_TEST

START_TEST(a_primary_that_exits_in_a_pause_is_not_compared_yet)
{
    struct view view;
    view_of_standby(&view);
    view_fork_leader(&view, VIEW_LSN - 100);
    view.policy.pause = view.guard.exiting = true;
    view.pg.state = PG_STOPPING;
    view.pg.state_since = view.now;
    view.pg.in_recovery = view.policy.use_rewind = false;
    ck_assert(!DECIDES(&view, "stopping", ACT_WAIT).needs_reinit);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/decide");
    TCase *tests = tcase_create("decide");
    tcase_set_timeout(tests, 60); /* on a busy machine the search outlasts the default */
    tcase_add_test(tests, order_of_rules);
    tcase_add_test(tests, names_are_unique);
    tcase_add_test(tests, always_decides);
    tcase_add_test(tests, is_a_function);
    tcase_add_test(tests, a_pause_does_not_hide_broken_data);
    tcase_add_test(tests, a_primary_that_exits_in_a_pause_is_not_compared_yet);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
