/* Which running plan gives way, and where it does not. */
#include "base/text.h"
#include "sidecar/core/preempt.h"
#include "tests/unit/support/golden.h"
#include "tests/unit/support/suite.h"

#include <check.h>
#include <stdlib.h>

/* Who interrupts what, as text: a level that changes is a visible diff. */
START_TEST(interruptions)
{
    struct text table = text_new(LIMIT_FILE);
    for (int running = ACT_WAIT + 1; running < ACT_MAX; running++) {
        text_addf(&table, "%s:", action_name((enum action)running));
        const char *between = " ";
        for (int wanted = 0; wanted < ACT_MAX; wanted++) {
            if (!action_interrupts((enum action)running, (enum action)wanted))
                continue;
            text_addf(&table, "%s%s", between, action_name((enum action)wanted));
            between = ", ";
        }
        text_add(&table, "\n");
    }
    golden_compare("interruptions.txt", text_str(&table));
    text_done(&table);
}
END_TEST

/* Nothing interrupts itself, waiting interrupts nothing. */
START_TEST(nothing_interrupts_itself)
{
    for (int action = 0; action < ACT_MAX; action++) {
        ck_assert(!action_interrupts((enum action)action, (enum action)action));
        ck_assert(!action_interrupts((enum action)action, ACT_WAIT));
    }
}
END_TEST

/* I1, L2: what takes write access away interrupts everything that does not. */
START_TEST(safety_interrupts)
{
    for (int action = 0; action < ACT_MAX; action++) {
        if (action != ACT_FENCE)
            ck_assert(action_interrupts((enum action)action, ACT_FENCE));
        if (action != ACT_FENCE && action != ACT_DEMOTE && action != ACT_ABANDON)
            ck_assert(action_interrupts((enum action)action, ACT_DEMOTE));
    }
}
END_TEST

/* S4: between its write of /sync and pg_promote a promotion gives way to nothing but safety. */
START_TEST(promotion_gives_way_to_safety_only)
{
    for (int action = 0; action < ACT_MAX; action++) {
        bool safety = action == ACT_FENCE || action == ACT_DEMOTE;
        ck_assert_int_eq(action_interrupts(ACT_ACQUIRE, (enum action)action), safety);
        ck_assert_int_eq(action_interrupts(ACT_PROMOTE, (enum action)action), safety);
    }
}
END_TEST

/* G2: a checkpoint before a restart, an initdb or a copy of the data may take longer than the stop's
 * budget: none of them holds it up. */
START_TEST(stop_waits_for_nothing_long)
{
    static const enum action stops[] = { ACT_HANDOVER, ACT_LEAVE, ACT_STOPPED };
    static const enum action longest[] = { ACT_BOOTSTRAP, ACT_CLONE,   ACT_RECLONE,
                                           ACT_REWIND,    ACT_RESTART, ACT_POST_PROMOTION };
    for (size_t i = 0; i < sizeof(stops) / sizeof(stops[0]); i++)
        for (size_t k = 0; k < sizeof(longest) / sizeof(longest[0]); k++)
            ck_assert(action_interrupts(longest[k], stops[i]));
}
END_TEST

/* Nobody waits in circles: of two actions at most one interrupts the other. */
START_TEST(no_circles)
{
    for (int a = 0; a < ACT_MAX; a++)
        for (int b = 0; b < ACT_MAX; b++)
            ck_assert(!action_interrupts((enum action)a, (enum action)b) ||
                      !action_interrupts((enum action)b, (enum action)a));
}
END_TEST

/* S5: the checkpoint before a switchover or a restart may take minutes, and its standby may die meanwhile. */
START_TEST(checkpoint_gives_way_to_commits)
{
    ck_assert(plan_is_preempted(ACT_HANDOVER, STEP_CHECKPOINT, ACT_SYNC_REMOVE));
    ck_assert(plan_is_preempted(ACT_RESTART, STEP_CHECKPOINT, ACT_SYNC_REMOVE));
    ck_assert(plan_is_preempted(ACT_HANDOVER, STEP_CHECKPOINT, ACT_SYNC_WAKE));
    ck_assert(!plan_is_preempted(ACT_HANDOVER, STEP_STOP_FAST, ACT_SYNC_WAKE));
    ck_assert(!plan_is_preempted(ACT_HANDOVER, STEP_STOP_FAST, ACT_SYNC_REMOVE));
    ck_assert(!plan_is_preempted(ACT_RESTART, STEP_STOP_FAST, ACT_SYNC_REMOVE));
    ck_assert(!plan_is_preempted(ACT_HANDOVER, STEP_CHECKPOINT, ACT_SYNC_ADD));
}
END_TEST

/* What pg_rewind leaves when it is cut short can only be replaced. */
START_TEST(stop_waits_for_a_rewind)
{
    ck_assert(!plan_is_preempted(ACT_REWIND, STEP_REWIND, ACT_STOPPED));
    ck_assert(plan_is_preempted(ACT_REWIND, STEP_REACH_LEADER, ACT_STOPPED));
    ck_assert(plan_is_preempted(ACT_REWIND, STEP_REWIND, ACT_FENCE));
    ck_assert(plan_is_preempted(ACT_RECLONE, STEP_BASE_BACKUP, ACT_STOPPED));
}
END_TEST

/* Adds a line if `wanted` interrupts other plans at this step than its level alone would. */
static void add_step_exception(struct text *table, enum step_kind step, enum action wanted)
{
    int differing = 0, interrupted = 0;
    for (enum action running = ACT_WAIT + 1; running < ACT_MAX; running++) {
        bool interrupts = plan_is_preempted(running, step, wanted);
        interrupted += interrupts;
        differing += interrupts != action_interrupts(running, wanted);
    }
    if (differing == 0)
        return;
    ck_assert(interrupted == 0 || interrupted == ACT_MAX - 1);
    text_addf(table, "step \"%s\": %s interrupted by \"%s\"\n", step_name(step),
              interrupted > 0 ? "always" : "never", action_name(wanted));
}

/* Together with interruptions.txt, this file lists every case of preemption. */
START_TEST(exceptions_to_the_levels)
{
    struct text table = text_new(LIMIT_FILE);
    for (enum step_kind step = 0; step < STEP_MAX; step++)
        for (enum action wanted = ACT_WAIT; wanted < ACT_MAX; wanted++)
            add_step_exception(&table, step, wanted);
    const struct decision stalled = { .action = ACT_WAIT, .preempts = true };
    for (enum action running = ACT_WAIT + 1; running < ACT_MAX; running++)
        if (!decision_preempts(&stalled, running))
            text_addf(&table, "plan \"%s\": not interrupted for a stalled server\n",
                      action_name(running));
    golden_compare("interruption-exceptions.txt", text_str(&table));
    text_done(&table);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/preempt");
    TCase *tests = tcase_create("preempt");
    tcase_add_test(tests, interruptions);
    tcase_add_test(tests, nothing_interrupts_itself);
    tcase_add_test(tests, safety_interrupts);
    tcase_add_test(tests, promotion_gives_way_to_safety_only);
    tcase_add_test(tests, stop_waits_for_nothing_long);
    tcase_add_test(tests, no_circles);
    tcase_add_test(tests, checkpoint_gives_way_to_commits);
    tcase_add_test(tests, stop_waits_for_a_rewind);
    tcase_add_test(tests, exceptions_to_the_levels);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
