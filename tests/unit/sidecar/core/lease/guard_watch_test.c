/* G1: when lease renewal is suspended. */
#include "sidecar/core/lease/guard_watch.h"

#include <check.h>

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct guard_watch watch;
static struct guard_facts facts;
static enum action running;

static void set_up(void)
{
    view_of_leader(&view);
    watch = (struct guard_watch){ .silent_since = MONO_NEVER };
    facts = (struct guard_facts){ .ours = false };
    running = ACT_WAIT;
}

static struct effects judge_after(int64_t ms)
{
    struct effects effects = { .cycle_now = false };
    view.now = mono_add(view.now, ms);
    guard_watch_update(&watch, &view, facts, running, &effects);
    return effects;
}

/* _i 0: the guard is disconnected; 1: what it killed does not exit. */
START_TEST(silence_suspends_renewal_after_500_ms)
{
    view.guard.connected = facts.dying = _i == 1;
    judge_after(0);
    ck_assert(!judge_after(500).guard_silent);
    ck_assert(guard_watch_report_is_pending(&watch) && !watch.renewal_suspended);
    ck_assert(judge_after(1).guard_silent);
    ck_assert(!guard_watch_report_is_pending(&watch) && watch.renewal_suspended);
    ck_assert(!judge_after(1).guard_silent); /* reported once */
    ck_assert(watch.renewal_suspended);
    view.guard.connected = true;
    facts.dying = false;
    judge_after(1);
    ck_assert(!guard_watch_report_is_pending(&watch) && !watch.renewal_suspended);
}
END_TEST

START_TEST(silence_that_endangers_nothing)
{
    view.guard.connected = false;
    view.lease.owns_key = _i != 0;
    view.lease.fencing_suspended = _i == 1;
    view.guard.gone = _i == 2;
    judge_after(0);
    judge_after(5000);
    ck_assert(!watch.renewal_suspended);
}
END_TEST

START_TEST(only_our_own_lost_guard_is_replaced)
{
    view.guard.dead = true;
    ck_assert(!judge_after(0).replace_guard);
    facts.ours = true;
    ck_assert(judge_after(0).replace_guard && watch.renewal_suspended);
    running = ACT_STOPPED;
    ck_assert(!judge_after(0).replace_guard && !watch.renewal_suspended);
    running = ACT_WAIT;
    view.memory.handed_over = true;
    ck_assert(!judge_after(0).replace_guard && !watch.renewal_suspended);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/guard_watch");
    TCase *tests = tcase_create("guard_watch");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_loop_test(tests, silence_suspends_renewal_after_500_ms, 0, 2);
    tcase_add_loop_test(tests, silence_that_endangers_nothing, 0, 3);
    tcase_add_test(tests, only_our_own_lost_guard_is_replaced);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
